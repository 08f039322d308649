#include "controller/platforms/compose/copy.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include "agent/base/assert.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "controller/platforms/compose/own_container.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/link_image.h"

namespace zq::compose {
namespace {

using nlohmann::json;

constexpr Nanos kUpTimeout = std::chrono::hours(1);  // it may pull and build images
constexpr Nanos kHealthTimeout = std::chrono::minutes(5);
constexpr Nanos kEnginePoll = std::chrono::milliseconds(500);
constexpr int kRemovalAttempts = 20;
// Marks what may be removed, since a project of the user could have the name of the copy.
constexpr const char* kCopyLabel = "zonequake.copy";
constexpr std::array kObjectKinds{"container", "network", "volume"};

// Docker accepts these keys only for the container that owns the network.
constexpr std::array kNetworkKeys{"networks",    "network_mode", "ports",         "expose",     "hostname",
                                  "domainname",  "dns",          "dns_opt",       "dns_search", "extra_hosts",
                                  "mac_address", "links",        "external_links"};

std::string holder_image(const std::string& project) { return project + ":holder"; }
std::string holder_service(const std::string& service, unsigned number) {
  return fmt::format("{}-{}-holder", service, number);
}
// Each replica joins another holder, so it must be a service of its own.
std::string replica_service(const Container& container) {
  return container.number == 1 ? container.service : fmt::format("{}.{}", container.service, container.number);
}

class ModelCopier {
 public:
  ModelCopier(const Cluster& cluster, std::string project)
      : cluster_(cluster),
        project_(std::move(project)),
        original_(parse_exact_json(cluster.compose()->model)),
        copy_(original_),
        containers_(planned_containers(original_)) {}

  json run() {
    copy_["name"] = project_;
    for (const char* const kind : {"networks", "volumes"}) {
      if (!copy_.contains(kind)) continue;
      for (const auto& entry : copy_[kind].items()) {
        if (is_external(entry.value())) continue;
        entry.value()["labels"][kCopyLabel] = project_;
        entry.value()["name"] = project_ + "_" + entry.key();
        if (entry.value().contains("driver_opts")) entry.value()["driver_opts"].erase("com.docker.network.bridge.name");
      }
    }
    for (const auto& entry : copy_["services"].items()) adapt(entry.key(), entry.value());
    const json adapted = copy_["services"];
    for (const Container& container : containers_) {
      if (!container.node.empty()) add_replica(container, adapted[container.service]);
    }
    for (json& service : copy_["services"]) {
      service["labels"][kCopyLabel] = project_;
      service["cgroup_parent"] = (cluster_.compose()->has_systemd_cgroups ? "" : "/") + cgroup_of_copy(project_);
    }
    return copy_;
  }

 private:
  // Makes the changes that every service needs, even one that is on no node.
  void adapt(const std::string& name, json& service) const {
    service.erase("container_name");  // a stopped container of the user may have it
    service.erase("profiles");        // the model has only the active ones
    if (!cluster_.testbed->publishes_ports) service.erase("ports");
    service["labels"][kRoleLabel] = "job";
    service["logging"] = {{"driver", "json-file"}, {"options", {{"max-size", "50m"}, {"max-file", "2"}}}};
    const std::string image = image_in_copy(original_, name, project_);
    if (image != text_at(service, {"image"})) service["pull_policy"] = service.contains("build") ? "build" : "never";
    service["image"] = image;
    if (service.contains("build")) service["build"].erase("tags");
    // The model keeps an optional dependency on a service of an inactive profile.
    for (const auto& need : members_at(original_, {"services", name, "depends_on"}).items()) {
      if (json_at(original_, {"services", need.key()}) == nullptr) service["depends_on"].erase(need.key());
    }
    for (const Container& other : containers_) {
      const json* const need = json_at(service, {"depends_on", other.service});
      if (need != nullptr && !other.node.empty()) service["depends_on"][replica_service(other)] = *need;
    }
    if (!service.contains("links")) return;
    for (json& link : service["links"]) {
      const std::string text = text_at(link, {}), target = text.substr(0, text.find(':'));
      const auto linked = std::ranges::find(containers_, target, &Container::service);
      if (linked != containers_.end() && linked->owns_network)
        link = holder_service(target, 1) + ":" + text.substr(text.find(':') + 1);
    }
  }

  void add_replica(const Container& container, json service) {
    service.erase("scale");
    if (service.contains("deploy")) service["deploy"].erase("replicas");
    if (container.number > 1 && service.erase("build") > 0) service["pull_policy"] = "never";
    service["labels"].erase(kRoleLabel);
    service["labels"].update(identity_of(container));
    const Container& owner = *std::ranges::find(containers_, container.node, &Container::name);
    const std::string holder = holder_service(owner.service, owner.number);
    if (container.owns_network) copy_["services"][holder] = take_network(container, service);
    service["network_mode"] = "service:" + holder;
    add_jobs_for_hooks(container, service);
    copy_["services"][replica_service(container)] = std::move(service);
  }

  // Compose would start a `pre_start` hook outside the sandbox, once for each replica, and without its network.
  void add_jobs_for_hooks(const Container& container, json& service) {
    const json hooks = json_list(service, {"pre_start"});
    service.erase("pre_start");
    for (std::size_t i = 0; i < hooks.size(); ++i) {
      const bool is_own = json_bool(hooks[i], {"per_replica"}).value_or(false);
      const std::string name =
          fmt::format("{}.pre-start-{}", is_own ? replica_service(container) : container.service, i + 1);
      if (!copy_["services"].contains(name)) copy_["services"][name] = job_for_hook(hooks[i], service);
      service["depends_on"][name] = {{"condition", "service_completed_successfully"}};
    }
  }

  static json job_for_hook(const json& hook, const json& service) {
    json job{{"labels", {{kRoleLabel, "job"}}}};
    for (const char* const key : {"image", "environment", "volumes", "network_mode", "depends_on", "logging"}) {
      if (service.contains(key)) job[key] = service[key];
    }
    if (service.contains("build") && !hook.contains("image")) job["pull_policy"] = "never";
    job.update(hook, /*merge_objects=*/true);
    job.erase("per_replica");
    return job;
  }

  static json identity_of(const Container& container) {
    return {{kServiceLabel, container.service}, {kNumberLabel, std::to_string(container.number)}};
  }

  // Moves the service's network settings to a new holder.
  json take_network(const Container& container, json& service) {
    // It runs the `sleep` that this process would, which needs no download.
    const std::optional<OwnContainer> own = OwnContainer::find();
    json holder{{"image", own ? own->image : holder_image(project_)},
                {"pull_policy", "never"},
                {"entrypoint", json::array({own ? "/bin/sleep" : "/usr/bin/sleep", "infinity"})},
                {"volumes", own ? json::array() : json::array({"/usr:/usr:ro"})},
                {"user", "65534"},
                {"cap_drop", json::array({"ALL"})},
                {"labels", identity_of(container)}};
    holder["labels"][kRoleLabel] = "holder";
    for (const char* const key : kNetworkKeys) {
      if (service.contains(key)) holder[key] = service[key];
      service.erase(key);
    }
    const std::string name =
        json_string(original_, {"services", container.service, "container_name"})
            .value_or(fmt::format("{}-{}-{}", text_at(original_, {"name"}), container.service, container.number));
    for (const std::string& network : names_of(container.networks)) {
      json& endpoint = holder["networks"][network];
      std::vector<std::string> aliases;
      for (const json& alias : json_list(endpoint, {"aliases"})) aliases.push_back(text_at(alias, {}));
      for (const std::string& alias : {container.service, name}) add_once(aliases, alias);
      endpoint["aliases"] = aliases;
      // Docker also resolves NAME.NETWORK, and the copy's network has another name.
      for (const std::string& alias : aliases)
        endpoint["aliases"].push_back(alias + "." + text_at(original_, {"networks", network, "name"}));
      pin_addresses(*cluster_.find_node(container.node), network, endpoint);
    }
    return holder;
  }

  void pin_addresses(const Node& node, const std::string& network, json& endpoint) {
    const auto known = cluster_.networks.find(project_ + "_" + network);
    if (known == cluster_.networks.end()) return;
    json config = json::array();
    for (const IpPrefix& subnet : known->second) {
      config.push_back(json::object({{"subnet", subnet.to_string()}}));
      for (const IpPrefix& host : node.addresses) {
        if (subnet.contains(host.address()))
          endpoint[host.is_v4() ? "ipv4_address" : "ipv6_address"] = host.address().to_string();
      }
    }
    json& ipam = copy_["networks"][network]["ipam"];
    if (!ipam.contains("config")) ipam["config"] = config;
  }

  const Cluster& cluster_;
  const std::string project_;
  const json original_;
  json copy_;
  const std::vector<Container> containers_;
};

Status compose_up(const ComposeSpec& spec, const json& model, const std::vector<std::string>& services, Call call) {
  call.input = model.dump();
  call.timeout = kUpTimeout;
  const std::string folder = std::filesystem::path(spec.files.front()).parent_path();
  std::vector<std::string> up{"--project-name", text_at(model, {"name"}), "--project-directory", folder, "--file", "-"};
  // The model has only the name of the variable that a secret comes from.
  for (const std::string& file : spec.env_files) {
    if (model.contains("secrets")) up.push_back("--env-file=" + file);
  }
  up.insert(up.end(), {"up", "--detach"});
  up.insert(up.end(), services.begin(), services.end());
  ZQ_RETURN_IF_ERROR(Engine{spec.engine}.compose(up, call));
  return {};
}

// `docker compose up --wait` would fail for each container that does its work and exits.
Status await_health(const Engine& engine, const std::string& project, const std::stop_token& stop) {
  for (const MonoTime deadline = mono_now() + kHealthTimeout; sleep_unless_stopped(kEnginePoll, stop);) {
    ZQ_TRY(const std::vector<Container> containers, read_containers(engine, project));
    bool is_settled = true;
    for (const Container& container : containers) {
      if (container.has_ended() && container.exit_code == 0) continue;
      if (container.has_ended())
        return fail(ErrorCode::kUnavailable, "{} has exited with code {}", container.name(), container.exit_code);
      const std::string& state = container.pid == 0 ? container.state : container.health;
      if (state.empty() || state == "healthy") continue;
      if (state == "unhealthy" || mono_now() > deadline)
        return fail(ErrorCode::kUnavailable, "{} is {}", container.name(), state);
      is_settled = false;
    }
    if (is_settled) return {};
  }
  return fail(ErrorCode::kCancelled, "stopped");
}

// Returns whether there was anything to remove.
Result<bool> remove_objects(const Engine& engine, const std::string& project, Status& removed) {
  bool found = false;
  const auto remove = [&](const std::vector<std::string>& arguments) {
    found = true;
    if (const auto done = engine.docker(arguments); !done) removed = std::unexpected(done.error());
  };
  for (const std::string kind : kObjectKinds) {
    ZQ_TRY(const std::vector<std::string> ids, engine.list(kind, project, kCopyLabel));
    // One at a time: Docker can miscount a network's endpoints, and then refuses to remove it (moby issue 42119).
    for (const std::string& id : ids) {
      std::vector<std::string> arguments{kind, "rm", id};
      if (kind == "container") arguments.emplace_back("-fv");
      remove(arguments);
    }
  }
  if (engine.docker({"image", "inspect", holder_image(project)})) remove({"image", "rm", holder_image(project)});
  return found;
}

}  // namespace

std::string image_in_copy(const json& model, const std::string& service, const std::string& project) {
  const auto image_of = [&](const std::string& name) {
    const std::string image =
        json_string(model, {"services", name, "image"}).value_or(text_at(model, {"name"}) + "-" + name);
    return image.substr(0, image.ends_with(":latest") ? image.rfind(':') : image.size());
  };
  if (json_at(model, {"services", service, "build"}) != nullptr) return project + "-build:" + service;
  for (const auto& other : members_at(model, {"services"}).items()) {
    if (other.value().contains("build") && image_of(other.key()) == image_of(service))
      return project + "-build:" + other.key();
  }
  return text_at(model, {"services", service, "image"});
}

std::string cgroup_of_copy(const std::string& project) {
  // systemd accepts only a slice, and takes each dash in its name for a level.
  std::string name = project;
  std::ranges::replace(name, '-', '_');
  return fmt::format("{}_{:04x}.slice", name, short_hash(project) & 0xffff);
}

json model_of_copy(const Cluster& cluster, const std::string& project) { return ModelCopier(cluster, project).run(); }

Status start_holders(const ComposeSpec& spec, const json& model, const Call& call) {
  const Engine engine{spec.engine};
  const std::string project = text_at(model, {"name"});
  for (const char* const kind : kObjectKinds) {
    ZQ_TRY(const auto foreign, engine.list(kind, project));
    if (foreign.empty()) continue;
    return fail(ErrorCode::kInput, "another project is called {}; set COMPOSE_PROJECT_NAME to a new name", project);
  }
  if (!OwnContainer::find())
    ZQ_RETURN_IF_ERROR(engine.docker({"import", "-", holder_image(project)}, {.input = link_image()}));
  std::vector<std::string> holders;
  for (const auto& entry : model["services"].items()) {
    if (text_at(entry.value(), {"labels", kRoleLabel}) == "holder") holders.push_back(entry.key());
  }
  ZQ_ASSERT(!holders.empty());  // or all services would start
  return compose_up(spec, model, holders, call);
}

Status start_programs(const ComposeSpec& spec, const json& model, const Call& call) {
  ZQ_RETURN_IF_ERROR(compose_up(spec, model, {}, call));
  return await_health({spec.engine}, text_at(model, {"name"}), call.stop);
}

Status remove_copy(const Engine& engine, const std::string& project) {
  Status removed;
  // The engine finishes the requests of an interrupted `docker compose up`, so objects may still appear or be in use.
  for (int attempt = 0; attempt < kRemovalAttempts; ++attempt) {
    ZQ_TRY(const bool found, remove_objects(engine, project, removed));
    if (!found) return {};
    (void)sleep_unless_stopped(kEnginePoll, {});
  }
  return removed;
}

}  // namespace zq::compose
