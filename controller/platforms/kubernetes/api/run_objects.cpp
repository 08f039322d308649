#include "controller/platforms/kubernetes/api/run_objects.h"

#include <absl/time/clock.h>

#include <thread>

#include "agent/base/text.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/options.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/objects.h"
#include "results/store/identity.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;

constexpr Nanos kRetryInterval = std::chrono::milliseconds(500);
constexpr Nanos kClearTimeout = std::chrono::seconds(60);
constexpr Nanos kDeployTimeout = std::chrono::seconds(120);
// A run holds the nodes at the latest this long after it has created the ConfigMap.
constexpr Nanos kLongestStart = kClearTimeout + kDeployTimeout + std::chrono::seconds(120);

// The annotations of the ConfigMap that identify its creator, so that the next command need not wait for a killed one.
constexpr const char *kPidKey = "zonequake/pid", *kStartKey = "zonequake/start-ticks", *kBootKey = "zonequake/boot-id";

ProcessIdentity creator_of(const json& config_map) {
  auto notes = json_texts(config_map, {"metadata", "annotations"});
  return {.pid = parse_integer<std::int64_t>(notes[kPidKey]).value_or(0),
          .start_ticks = parse_integer<std::uint64_t>(notes[kStartKey]).value_or(0),
          .boot_id = notes[kBootKey]};
}

Result<json> get_agents(const Client& client, const SystemSpec& system) {
  return client.get(collection_path("apps/v1", option_text(system, "namespace"), "daemonsets/zonequake-agent"));
}

Result<CanaryImage> find_canary_image(const Client& client, const SystemSpec& system) {
  if (std::string name = option_text(system, "canary_image"); !name.empty()) return CanaryImage{name};
  const auto agents = get_agents(client, system);
  if (!agents) {
    return fail(ErrorCode::kInput,
                "cannot find an image for the canaries: {}; install zonequake's Helm chart, or set "
                "the option canary_image of system '{}'",
                agents.error().message, system.name);
  }
  const json& containers = json_list(*agents, {"spec", "template", "spec", "containers"});
  return CanaryImage{containers.empty() ? "" : json_string(containers.front(), {"image"}).value_or(""),
                     json_list(*agents, {"spec", "template", "spec", "imagePullSecrets"})};
}

// Returns the most specific of the messages with which Kubernetes explains the state of a pod or ReplicaSet.
std::string explanation_of(const json& object) {
  std::string message;
  for (const json& condition : json_list(object, {"status", "conditions"}))
    message = json_string(condition, {"message"}).value_or(message);
  for (const json& container : json_list(object, {"status", "containerStatuses"}))
    message = json_string(container, {"state", "waiting", "message"}).value_or(message);
  return message;
}

std::string clients_path(const char* api_version, const std::string& name_space, const std::string& resource) {
  return collection_path(api_version, name_space,
                         fmt::format("{}?labelSelector={}%3D{}", resource, kCanaryLabel, kClientLabelValue));
}

Status delete_object(const Client& client, const std::string& path) {
  const auto deleted = client.send("DELETE", path, {{"propagationPolicy", "Background"}});  // a Job would leave its pod
  if (deleted || deleted.error().code == ErrorCode::kNotFound) return {};
  return std::unexpected(deleted.error());
}

}  // namespace

RunObjects::RunObjects(Client client, const Cluster& cluster, std::stop_token stop)
    : client_(std::move(client)),
      cluster_(cluster),
      system_(*pod_system(cluster)),
      own_namespace_(option_text(system_, "namespace")),
      stop_(std::move(stop)) {
  for (const AppSpec& app : cluster.apps) {
    if (app.system == system_.name && app.is_canary()) canaries_.push_back(app);
  }
  for (const ServiceSpec& service : cluster.services) {
    if (!service.client_pods) continue;
    auto& [pods, nodes] = clients_[service.client_pods->name_space];
    pods = *service.client_pods;
    nodes.merge(client_nodes(cluster, service));
  }
}

Status RunObjects::claim() const {
  ZQ_TRY(const ProcessIdentity self, own_identity());
  json own = run_config_map();
  own["metadata"]["annotations"] = {
      {kPidKey, std::to_string(self.pid)}, {kStartKey, std::to_string(self.start_ticks)}, {kBootKey, self.boot_id}};
  Status created = create(own);
  if (created || created.error().code != ErrorCode::kExists) return created;
  ZQ_TRY(const json other, client_.get(run_config_map_path(own_namespace_)));
  absl::Time since = absl::Now();
  absl::ParseTime(absl::RFC3339_full, text_at(other, {"metadata", "creationTimestamp"}), &since, nullptr);
  if (absl::ToChronoNanoseconds(absl::Now() - since) < kLongestStart && life_of(creator_of(other)) != Life::kGone) {
    return fail(ErrorCode::kRefused,
                "cannot start: another run has just created the ConfigMap {}/{}; if that run has "
                "crashed, run `zonequake canary remove --cluster {}`",
                own_namespace_, kRunConfigMap, cluster_.path);
  }
  // Of two runs that try this at once, one fails.
  const json unchanged{{"preconditions", {{"uid", text_at(other, {"metadata", "uid"})}}}};
  ZQ_RETURN_IF_ERROR(client_.send("DELETE", run_config_map_path(own_namespace_), unchanged));
  return create(own);
}

Status RunObjects::deploy() const {
  for (const AppSpec& app : cluster_.apps) {
    if (!app.selector.empty()) ZQ_RETURN_IF_ERROR(check_own_app(app));
  }
  for (const auto& [name_space, wanted] : clients_) ZQ_RETURN_IF_ERROR(deploy_clients(wanted.first, wanted.second));
  if (canaries_.empty()) return {};
  ZQ_TRY(const CanaryImage image, find_canary_image(client_, system_));
  ZQ_RETURN_IF_ERROR(delete_canaries());
  ZQ_RETURN_IF_ERROR(retry(kClearTimeout, [this] { return check_clear(); }));
  for (const AppSpec& app : canaries_) {
    ZQ_TRY(const auto objects, canary_objects(app, image, option_text(system_, "zone_label")));
    for (const json& object : objects) ZQ_RETURN_IF_ERROR(create(object));
  }
  return retry(kDeployTimeout, [this]() -> Status {
    for (const AppSpec& app : canaries_) ZQ_RETURN_IF_ERROR(check_ready(app));
    return {};
  });
}

Status RunObjects::remove() const {
  // After a run that ended early, the control plane may still be starting.
  return retry(kClearTimeout, [this]() -> Status {
    ZQ_RETURN_IF_ERROR(delete_canaries());
    for (const auto& [name_space, wanted] : clients_) ZQ_RETURN_IF_ERROR(delete_clients(name_space));
    return delete_object(client_, run_config_map_path(own_namespace_));
  });
}

Status RunObjects::create(json object) const {
  // Uninstalling the chart then also deletes what a crashed controller has left.
  if (auto agents = get_agents(client_, system_)) {
    json& owner = (*agents)["metadata"];
    object["metadata"]["ownerReferences"] = {
        {{"apiVersion", "apps/v1"}, {"kind", "DaemonSet"}, {"name", owner["name"]}, {"uid", owner["uid"]}}};
  }
  const std::string path =
      collection_path(object.at("apiVersion"), own_namespace_, lower_case(object.at("kind").get<std::string>()) + "s");
  auto created = client_.send("POST", path, object);
  if (!created && created.error().code == ErrorCode::kNotFound) {
    ZQ_RETURN_IF_ERROR(client_.send("POST", "/api/v1/namespaces", {{"metadata", {{"name", own_namespace_}}}}));
    created = client_.send("POST", path, object);
  }
  ZQ_RETURN_IF_ERROR(std::move(created));
  return {};
}

Status RunObjects::delete_canaries() const {
  for (const std::string& path : {collection_path("apps/v1", own_namespace_, "deployments"),
                                  collection_path("apps/v1", own_namespace_, "statefulsets"),
                                  collection_path("policy/v1", own_namespace_, "poddisruptionbudgets"),
                                  collection_path("v1", own_namespace_, "services")}) {
    ZQ_TRY(const json objects,
           client_.list(fmt::format("{}?labelSelector={}%3D{}", path, kCanaryLabel, kCanaryLabelValue)));
    for (const json& object : objects) {
      if (const auto name = json_string(object, {"metadata", "name"}))
        ZQ_RETURN_IF_ERROR(delete_object(client_, path + "/" + *name));
    }
  }
  return {};
}

Status RunObjects::deploy_clients(const ClientPods& pods, const NodeSet& nodes) const {
  ZQ_TRY(const CanaryImage image, find_canary_image(client_, system_));
  ZQ_RETURN_IF_ERROR(delete_clients(pods.name_space));
  // Those of the previous run have the same sockets.
  ZQ_RETURN_IF_ERROR(retry(kClearTimeout, [&] { return check_clients(pods.name_space, {}); }));
  std::set<std::string> jobs;
  for (const NodeId node : nodes) {
    ZQ_TRY(const json job, client_.send("POST", collection_path("batch/v1", pods.name_space, "jobs"),
                                        client_job(pods, cluster_.nodes[node].name, image)));
    jobs.insert(text_at(job, {"metadata", "name"}));
  }
  return retry(kDeployTimeout, [&] { return check_clients(pods.name_space, jobs); });
}

Status RunObjects::delete_clients(const std::string& name_space) const {
  ZQ_TRY(const json jobs, client_.list(clients_path("batch/v1", name_space, "jobs")));
  for (const json& job : jobs) {
    ZQ_RETURN_IF_ERROR(
        delete_object(client_, collection_path("batch/v1", name_space, "jobs/" + text_at(job, {"metadata", "name"}))));
  }
  return {};
}

// Succeeds if each of the Jobs has a ready pod, and there is no other.
Status RunObjects::check_clients(const std::string& name_space, const std::set<std::string>& jobs) const {
  ZQ_TRY(const json pods, client_.list(clients_path("v1", name_space, "pods")));
  for (const json& pod : pods) {
    const PodState state = PodState::parse(pod);
    if (state.state == "running" && jobs.contains(state.owner.name)) continue;
    return fail(ErrorCode::kUnavailable, "cannot start the clients: their pod {}/{} on {} stays {}; {}", name_space,
                state.name, state.node, state.state,
                explanation_of(pod).empty() ? "check that node" : explanation_of(pod));
  }
  if (pods.size() == jobs.size()) return {};
  const auto events = client_.list(collection_path("v1", name_space, "events?fieldSelector=reason%3DFailedCreate"));
  for (const json& event : events.value_or(json())) {
    if (jobs.contains(text_at(event, {"involvedObject", "name"})))
      return fail(ErrorCode::kInput, "cannot start the clients: {}", text_at(event, {"message"}));
  }
  return fail(ErrorCode::kUnavailable,
              "cannot start the clients: their Jobs have no pods; see `kubectl get events -n {}`", name_space);
}

Result<json> RunObjects::pods_of(const AppSpec& app) const {
  return client_.list(collection_path("v1", app.name_space, "pods?" + pods_query(app)));
}

Status RunObjects::check_own_app(const AppSpec& app) const {
  ZQ_TRY(const json pods, pods_of(app));
  if (pods.empty()) {
    return fail(ErrorCode::kInput, "{}: cannot observe app '{}': no pod in namespace {} matches '{}'",
                app.position.to_string(), app.name, app.name_space, app.selector);
  }
  return {};
}

// Old pods, and taints that the previous fault left, would keep the new pods from spreading evenly.
Status RunObjects::check_clear() const {
  for (const AppSpec& app : canaries_) {
    ZQ_TRY(const json pods, pods_of(app));
    if (pods.empty()) continue;
    return fail(ErrorCode::kUnavailable,
                "cannot deploy canary '{}': its previous pod on node {} does not end; check that node", app.name,
                PodState::parse(pods.front()).node);
  }
  ZQ_TRY(const json nodes, client_.list("/api/v1/nodes"));
  for (const json& object : nodes) {
    const NodeState node = NodeState::parse(object);
    if (node.taint_effects.empty() || cluster_.find_node(node.hosts.front()) == nullptr) continue;
    return fail(ErrorCode::kUnavailable,
                "cannot spread the canaries: node {} is not ready or out of service; repair it, or "
                "remove it from the cluster file",
                node.hosts.front());
  }
  return {};
}

Status RunObjects::check_ready(const AppSpec& app) const {
  ZQ_TRY(json objects, pods_of(app));
  const auto ready =
      std::ranges::count_if(objects, [](const json& pod) { return PodState::parse(pod).state == "running"; });
  if (ready == app.replicas) return {};
  if (objects.size() < app.replicas) {
    ZQ_TRY(objects, client_.list(collection_path("apps/v1", app.name_space, "replicasets?" + pods_query(app))));
  }
  std::string why;
  for (const json& object : objects) {
    if (why.empty()) why = explanation_of(object);
  }
  return fail(ErrorCode::kUnavailable,
              "cannot deploy canary '{}': {} of {} pods are ready after {}{}{}; see `kubectl get events -n {}`",
              app.name, ready, app.replicas, format_duration(kDeployTimeout), why.empty() ? "" : ": ", why,
              app.name_space);
}

Status RunObjects::retry(Nanos limit, const std::function<Status()>& attempt) const {
  for (const MonoTime deadline = mono_now() + limit;; std::this_thread::sleep_for(kRetryInterval)) {
    Status status = attempt();
    if (status || status.error().code != ErrorCode::kUnavailable || mono_now() > deadline) return status;
    if (stop_.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  }
}

}  // namespace zq::kubernetes
