#include "controller/platforms/compose/containers.h"

#include <absl/time/time.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/names.h"
#include "controller/systems/common/json.h"

namespace zq::compose {
namespace {

using nlohmann::json;

constexpr const char* kContainerZoneLabel = "topology.kubernetes.io/zone";
constexpr std::size_t kLongestName = 24;  // see testbed::check_name()

int integer_at(const json& root, JsonPath path, int otherwise = 0) {
  return static_cast<int>(json_number(root, path).value_or(otherwise));
}

void add_host_names(const json& names, Container& container) {
  for (const json& name : names) {
    if (const std::string text = text_at(name, {}); !text.empty()) container.host_names.insert(lower_case(text));
  }
}

// Collects containers, and finds the node of each.
class NetworkOwners {
 public:
  // `mode` is the container's network mode, and `as` that of others which join it, such as "service:db".
  void add(Container container, const std::string& mode, const std::string& as) {
    if (mode == "none") return;
    container.owns_network = mode != "host" && mode.find(':') == std::string::npos;
    by_mode_.emplace(as, containers_.size());
    modes_.push_back(mode);
    containers_.push_back(std::move(container));
  }

  std::vector<Container> finish() {
    for (Container& container : containers_) {
      // The services db-1 and db_1 would give their nodes one name.
      const std::string plain = plain_name(container.service, NameRule::kPlain);
      container.has_namesake =
          plain != container.service && std::ranges::any_of(containers_, [&](const Container& other) {
            return other.service != container.service && plain_name(other.service, NameRule::kPlain) == plain;
          });
      if (container.owns_network) container.node = container.name();
    }
    for (std::size_t i = 0; i < containers_.size(); ++i) {
      std::size_t owner = i;
      for (std::size_t hops = 0; hops < modes_.size() && by_mode_.contains(modes_[owner]); ++hops)
        owner = by_mode_.at(modes_[owner]);
      containers_[i].node = containers_[owner].node;
    }
    std::ranges::sort(containers_, {}, [](const Container& of) { return std::tie(of.service, of.number); });
    return std::move(containers_);
  }

 private:
  std::vector<Container> containers_;
  std::vector<std::string> modes_;
  std::map<std::string, std::size_t> by_mode_;
};

Container planned_container(const json& model, const std::string& name, unsigned number) {
  const json& service = members_at(model, {"services", name});
  const std::string stem = text_at(model, {"name"}) + "-" + name;
  Container container{.service = name, .number = number};
  container.zone = text_at(service, {"labels", kContainerZoneLabel});
  container.image = json_string(service, {"image"}).value_or(stem);
  const std::string own = json_string(service, {"container_name"}).value_or(fmt::format("{}-{}", stem, number));
  add_host_names(json::array({name, own, text_at(service, {"hostname"})}), container);
  for (const auto& network : members_at(service, {"networks"}).items()) {
    container.networks[network.key()];
    add_host_names(json_list(network.value(), {"aliases"}), container);
  }
  for (const json& port : json_list(service, {"ports"}))
    container.published[text_at(port, {"published"})] = std::to_string(integer_at(port, {"target"}));
  return container;
}

void read_network_settings(const json& object, Container& container) {
  std::string name = text_at(object, {"Name"});
  add_host_names(json::array({name.erase(0, 1), text_at(object, {"Config", "Hostname"})}), container);
  for (const auto& network : members_at(object, {"NetworkSettings", "Networks"}).items()) {
    add_host_names(json_list(network.value(), {"Aliases"}), container);
    for (const char* const key : {"Gateway", "IPv6Gateway"}) {
      if (const auto gateway = IpAddress::parse(text_at(network.value(), {key})))
        container.gateways.push_back(*gateway);
    }
    for (const auto& [address_key, length_key] :
         {std::pair("IPAddress", "IPPrefixLen"), std::pair("GlobalIPv6Address", "GlobalIPv6PrefixLen")}) {
      const auto address = IpAddress::parse(text_at(network.value(), {address_key}));
      if (!address) continue;
      const auto length = static_cast<unsigned>(integer_at(network.value(), {length_key}));
      container.networks[network.key()].push_back({*address, network_around(*address, length)});
      container.host_names.insert(address->to_string());
    }
  }
  for (const auto& port : members_at(object, {"NetworkSettings", "Ports"}).items()) {
    for (const json& binding : port.value()) {
      const std::string number = text_at(binding, {"HostPort"});
      container.published[number] = port.key().substr(0, port.key().find('/'));
      container.bindings.push_back({IpAddress::parse(text_at(binding, {"HostIp"})).value_or(IpAddress()),
                                    parse_port(number).value_or(0), port.key().ends_with("/udp")});
    }
  }
}

Container inspected_container(const json& object, std::map<std::string, std::string> labels) {
  labels.try_emplace(kServiceLabel, labels["com.docker.compose.service"]);
  labels.try_emplace(kNumberLabel, labels["com.docker.compose.container-number"]);
  Container container{.service = labels[kServiceLabel],
                      .number = parse_integer<unsigned>(labels[kNumberLabel]).value_or(1),
                      .zone = labels[kContainerZoneLabel],
                      .image = text_at(object, {"Image"}),
                      .id = text_at(object, {"Id"}),
                      .is_holder = labels[kRoleLabel] == "holder",
                      .state = text_at(object, {"State", "Status"}),
                      .health = text_at(object, {"State", "Health", "Status"}),
                      .pid = integer_at(object, {"State", "Pid"}),
                      .exit_code = integer_at(object, {"State", "ExitCode"}),
                      .restarts = integer_at(object, {"RestartCount"}),
                      .ran_out_of_memory = json_bool(object, {"State", "OOMKilled"}).value_or(false),
                      .restart = text_at(object, {"HostConfig", "RestartPolicy", "Name"}),
                      .log = text_at(object, {"LogPath"}),
                      .hosts = text_at(object, {"HostsPath"}),
                      .resolv_conf = text_at(object, {"ResolvConfPath"})};
  if (absl::Time finished;
      absl::ParseTime(absl::RFC3339_full, text_at(object, {"State", "FinishedAt"}), &finished, nullptr))
    container.finished_wall_ns = absl::ToUnixNanos(std::max(finished, absl::UnixEpoch()));
  if (container.restart.empty()) container.restart = "no";
  if (const int most = integer_at(object, {"HostConfig", "RestartPolicy", "MaximumRetryCount"}); most > 0)
    container.restart += fmt::format(":{}", most);
  read_network_settings(object, container);
  for (const json& mount : json_list(object, {"Mounts"})) {
    const std::string source = json_string(mount, {"Name"}).value_or(text_at(mount, {"Source"}));
    if (source.empty()) continue;  // a tmpfs
    container.mounts.push_back({source, text_at(mount, {"Destination"}), json_bool(mount, {"RW"}).value_or(true)});
  }
  return container;
}

Result<json> inspect_project(const Engine& engine, const std::string& project) {
  ZQ_TRY(std::vector<std::string> arguments, engine.list("container", project));
  if (arguments.empty()) return json::array();
  arguments.insert(arguments.begin(), "inspect");
  ZQ_TRY(const std::string printed, engine.docker(arguments));
  return parse_json(printed);
}

}  // namespace

const json& members_at(const json& root, JsonPath path) {
  static const json kNone = json::object();
  const json* const found = json_at(root, path);
  return found != nullptr && found->is_object() ? *found : kNone;
}

bool is_external(const json& object) { return json_bool(object, {"external"}).value_or(false); }

std::string Container::name() const {
  const std::string mark = has_namesake ? fmt::format("-{:04x}", short_hash(service) & 0xffff) : "";
  return short_name(fmt::format("{}{}-{}", service, mark, number));
}

bool limits_cpu(const nlohmann::json& model) {
  return std::ranges::any_of(members_at(model, {"services"}), [](const nlohmann::json& service) {
    return service.contains("cpus") || service.contains("cpu_quota") ||
           members_at(service, {"deploy", "resources", "limits"}).contains("cpus");
  });
}

std::string short_name(std::string_view text) {
  std::string name = plain_name(text, NameRule::kPlain);
  if (name.size() <= kLongestName) return name;
  const std::string suffix = fmt::format("-{:04x}", short_hash(text) & 0xffff);
  return name.substr(0, kLongestName - suffix.size()) + suffix;
}

std::vector<Container> planned_containers(const json& model) {
  std::set<std::string> jobs;
  for (const json& service : members_at(model, {"services"})) {
    for (const auto& needed : members_at(service, {"depends_on"}).items()) {
      if (text_at(needed.value(), {"condition"}) == "service_completed_successfully") jobs.insert(needed.key());
    }
  }
  NetworkOwners owners;
  for (const auto& entry : members_at(model, {"services"}).items()) {
    if (jobs.contains(entry.key()) || entry.value().contains("provider")) continue;
    const int replicas = integer_at(entry.value(), {"scale"}, integer_at(entry.value(), {"deploy", "replicas"}, 1));
    for (int number = 1; number <= replicas; ++number) {
      owners.add(planned_container(model, entry.key(), static_cast<unsigned>(number)),
                 text_at(entry.value(), {"network_mode"}), "service:" + entry.key());
    }
  }
  return owners.finish();
}

std::vector<Container> inspected_containers(const json& inspected) {
  NetworkOwners owners;
  for (const json& object : json_list(inspected, {})) {
    std::map<std::string, std::string> labels = json_texts(object, {"Config", "Labels"});
    if (labels["com.docker.compose.oneoff"] == "True" || labels[kRoleLabel] == "job") continue;
    owners.add(inspected_container(object, labels), text_at(object, {"HostConfig", "NetworkMode"}),
               "container:" + text_at(object, {"Id"}));
  }
  return owners.finish();
}

Result<std::vector<Container>> read_containers(const Engine& engine, const std::string& project) {
  return inspect_project(engine, project).transform(inspected_containers);
}

Result<std::vector<Container>> read_jobs(const Engine& engine, const std::string& project) {
  ZQ_TRY(const json inspected, inspect_project(engine, project));
  std::vector<Container> jobs;
  for (const json& object : json_list(inspected, {})) {
    std::map<std::string, std::string> labels = json_texts(object, {"Config", "Labels"});
    if (labels[kRoleLabel] == "job") jobs.push_back(inspected_container(object, labels));
  }
  return jobs;
}

}  // namespace zq::compose
