#include "controller/systems/marathon/answers.h"

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/common/text.h"
#include "experiments/format/cluster/versions.h"

namespace zq {
namespace {

using nlohmann::json;

std::optional<double> milliseconds_at(const json& root, JsonPath path) {
  const auto value = json_number(root, path);
  return value ? std::optional<double>(*value / 1000) : std::nullopt;
}

std::optional<unsigned> small_count_at(const json& root, JsonPath path) {
  const double value = json_number(root, path).value_or(-1);
  return value >= 0 && value <= 1e6 ? std::optional(static_cast<unsigned>(value)) : std::nullopt;
}

std::optional<std::uint16_t> port_number_at(const json& root, JsonPath path) {
  const auto number = small_count_at(root, path);
  return number && *number < 65536 ? std::optional(static_cast<std::uint16_t>(*number)) : std::nullopt;
}

std::vector<std::string> string_list_at(const json& root, JsonPath path) {
  std::vector<std::string> texts;
  for (const json& entry : json_list(root, path)) {
    if (entry.is_string()) texts.push_back(entry.get<std::string>());
  }
  return texts;
}

// Returns the object at the path, or null JSON, in which all accessors find nothing.
const json& part_at(const json& root, JsonPath path) {
  static const json nothing;
  const json* const found = json_at(root, path);
  return found != nullptr && found->is_object() ? *found : nothing;
}

std::string absolute_id(const json& definition) {
  const std::string id = text_at(definition, {"id"});
  return id.empty() || id.starts_with('/') ? id : "/" + id;
}

// Tasks on the host network report the agent's address, and bridged tasks reuse the same addresses on every node.
enum class TaskNetwork { kHost, kBridge, kOwn };

TaskNetwork task_network(const json& definition) {
  for (const json& network : json_list(definition, {"networks"})) {
    if (json_string(network, {"mode"}) == "container") return TaskNetwork::kOwn;
    if (json_string(network, {"mode"}) == "container/bridge") return TaskNetwork::kBridge;
  }
  const std::string docker = text_at(definition, {"container", "docker", "network"});  // before 1.5
  if (docker == "USER" || part_at(definition, {"ipAddress"}).is_object()) return TaskNetwork::kOwn;
  return docker == "BRIDGE" ? TaskNetwork::kBridge : TaskNetwork::kHost;
}

void add_task_address(MarathonTask& task, TaskNetwork network, const std::string& text) {
  const auto address = IpAddress::parse(text);
  if (address && network == TaskNetwork::kOwn) task.addresses.push_back(*address);
  if (address && network == TaskNetwork::kHost && task.host_address.empty()) task.host_address = text;
}

void add_requested(Resources& sum, const json& requested) {
  sum.cpus += json_number(requested, {"cpus"}).value_or(0);
  sum.memory_mib += json_number(requested, {"mem"}).value_or(0);
  sum.disk_mib += json_number(requested, {"disk"}).value_or(0);
  sum.gpus += json_number(requested, {"gpus"}).value_or(0);
}

void add_marathon_port(MarathonApp& app, const json& entry, std::optional<std::uint16_t> container,
                       std::optional<std::uint16_t> host) {
  const json* const protocols = json_at(entry, {"protocol"});  // "udp,tcp" for an app, a list for a pod
  const bool tcp = protocols == nullptr || protocols->empty() || protocols->dump().find("tcp") != std::string::npos;
  if (host.value_or(0) != 0) app.fixed_ports.push_back(*host);
  if (host) ++app.each.ports;
  if (tcp && app.port == 0) app.port = container.value_or(0);
}

void read_app_ports(MarathonApp& app, const json& entry) {
  const json* mappings = json_array(entry, {"container", "portMappings"});
  if (mappings == nullptr) mappings = &json_list(entry, {"container", "docker", "portMappings"});  // before 1.5
  for (const json& mapping : *mappings) {
    auto host = port_number_at(mapping, {"hostPort"});
    if (!host && task_network(entry) == TaskNetwork::kBridge) host = 0;
    add_marathon_port(app, mapping, port_number_at(mapping, {"containerPort"}), host);
  }
  for (const json& port : json_list(entry, {"ipAddress", "discovery", "ports"}))  // before 1.5
    add_marathon_port(app, port, port_number_at(port, {"number"}), std::nullopt);
  if (!mappings->empty()) return;
  // Without requirePorts, these numbers are only for load balancers.
  const bool fixed = json_bool(entry, {"requirePorts"}).value_or(false);
  for (const json& port : json_list(entry, {entry.contains("portDefinitions") ? "portDefinitions" : "ports"})) {
    const auto number = port.is_object() ? port_number_at(port, {"port"}) : port_number_at(port, {});
    add_marathon_port(app, port, std::nullopt, fixed && number ? *number : std::uint16_t{0});
  }
}

void read_marathon_volumes(MarathonApp& app, const json& volumes) {
  for (const json& volume : volumes) {
    app.resident |= part_at(volume, {"persistent"}).is_object();
    app.external_volumes |= part_at(volume, {"external"}).is_object();
    const bool is_host_path = text_at(volume, {app.pod ? "host" : "hostPath"}).starts_with('/');
    app.local_volumes |= is_host_path && text_at(volume, {"mode"}) != "RO";
  }
  app.local_volumes |= app.resident;
}

// Marathon before 1.4 has no unreachableStrategy and replaces tasks immediately.
std::optional<MarathonApp::Unreachable> read_unreachable_strategy(const json& parent) {
  if (json_string(parent, {"unreachableStrategy"})) return std::nullopt;
  return MarathonApp::Unreachable{json_number(parent, {"unreachableStrategy", "inactiveAfterSeconds"}).value_or(0),
                                  json_number(parent, {"unreachableStrategy", "expungeAfterSeconds"}).value_or(0)};
}

void add_health_check(MarathonApp& app, const json& entry) {
  MarathonHealthCheck& check = app.health_checks.emplace_back();
  const std::string protocol = json_string(entry, {"protocol"}).value_or("HTTP");
  check.run_by_leader = !app.pod && (protocol == "HTTP" || protocol == "HTTPS" || protocol == "TCP");
  check.interval = json_number(entry, {"intervalSeconds"}).value_or(check.interval);
  check.timeout = json_number(entry, {"timeoutSeconds"}).value_or(check.timeout);
  check.max_failures = small_count_at(entry, {"maxConsecutiveFailures"}).value_or(check.max_failures);
}

std::optional<bool> passes_all(const std::vector<bool>& results, std::size_t checks) {
  if (std::find(results.begin(), results.end(), false) != results.end()) return false;
  return checks > 0 && results.size() >= checks ? std::optional(true) : std::nullopt;
}

MarathonTask read_marathon_task(const json& entry, const MarathonApp& app, TaskNetwork network) {
  MarathonTask task;
  task.id = text_at(entry, {"id"});
  task.host = text_at(entry, {"host"});
  task.agent = text_at(entry, {"slaveId"});
  task.state = task_state_name(text_at(entry, {"state"}));
  task.region = text_at(entry, {"region"});
  task.zone = text_at(entry, {"zone"});
  for (const json& address : json_list(entry, {"ipAddresses"}))
    add_task_address(task, network, text_at(address, {"ipAddress"}));
  std::vector<bool> results;
  for (const json& result : json_list(entry, {"healthCheckResults"})) {
    if (const auto alive = json_bool(result, {"alive"})) results.push_back(*alive);
  }
  task.healthy = passes_all(results, app.health_checks.size());
  return task;
}

// Reads what the definitions of apps and pods have in common.
MarathonApp read_run_spec(const json& definition, std::optional<unsigned> instances) {
  MarathonApp app;
  app.path = absolute_id(definition);
  app.instances = instances.value_or(0);
  app.malformed = app.path.empty() || !instances;
  app.role = text_at(definition, {"role"});
  app.labels = json_texts(definition, {"labels"});
  app.has_env = definition.contains("env") && !definition["env"].empty();
  return app;
}

// Reads the tasks under `key`, which Marathon may omit if there are none.
template <class Read>
void read_marathon_tasks(MarathonApp& app, const json& entry, const char* key, TaskNetwork network, Read read) {
  app.malformed |= entry.contains(key) && json_array(entry, {key}) == nullptr;
  for (const json& listed : json_list(entry, {key})) {
    MarathonTask task = read(listed, app, network);
    if (task.id.empty()) task.state.clear();
    app.malformed |= task.state.empty();
    app.tasks.push_back(std::move(task));
  }
}

std::optional<MarathonApp> read_marathon_app(const json& entry) {
  MarathonApp app = read_run_spec(entry, small_count_at(entry, {"instances"}));
  add_requested(app.each, entry);
  app.accepted_roles = string_list_at(entry, {"acceptedResourceRoles"});
  app.unreachable = read_unreachable_strategy(entry);
  app.kill_grace = json_number(entry, {"taskKillGracePeriodSeconds"});
  for (const json& constraint : json_list(entry, {"constraints"})) {
    const std::vector<std::string> parts = string_list_at(constraint, {});
    if (parts.size() >= 2) app.constraints.push_back({parts[0], parts[1], parts.size() > 2 ? parts[2] : ""});
  }
  app.resident = part_at(entry, {"residency"}).is_object();
  read_marathon_volumes(app, json_list(entry, {"container", "volumes"}));
  read_app_ports(app, entry);
  for (const json& check : json_list(entry, {"healthChecks"})) add_health_check(app, check);
  read_marathon_tasks(app, entry, "tasks", task_network(entry), read_marathon_task);
  return app;
}

std::string state_of_containers(const json& instance) {
  std::set<std::string> states;
  for (const json& container : json_list(instance, {"containers"}))
    states.insert(task_state_name(text_at(container, {"status"})));
  // An instance that has never got an offer has no containers.
  const std::string status = text_at(instance, {"status"});
  if (states.empty()) return status == "PENDING" || status == "TERMINAL" ? "scheduled" : "";
  if (states.contains("unreachable")) return "unreachable";
  for (const char* const harmless : {"finished", "running"}) {
    if (states.size() > 1) states.erase(harmless);
  }
  return *states.begin();
}

MarathonTask read_pod_instance(const json& entry, const MarathonApp& pod, TaskNetwork network) {
  MarathonTask task;
  task.id = text_at(entry, {"id"});
  task.host = text_at(entry, {"agentHostname"});
  task.agent = text_at(entry, {"agentId"});
  task.state = state_of_containers(entry);
  task.region = text_at(entry, {"agentRegion"});
  task.zone = text_at(entry, {"agentZone"});
  for (const json& joined : json_list(entry, {"networks"})) {
    for (const std::string& address : string_list_at(joined, {"addresses"})) add_task_address(task, network, address);
  }
  std::vector<bool> results;
  for (const json& container : json_list(entry, {"containers"})) {
    for (const json& condition : json_list(container, {"conditions"})) {
      if (text_at(condition, {"name"}) == "healthy") results.push_back(text_at(condition, {"value"}) == "true");
    }
  }
  task.healthy = passes_all(results, pod.health_checks.size());
  return task;
}

void read_pod_container(MarathonApp& pod, const json& container) {
  add_requested(pod.each, part_at(container, {"resources"}));
  if (const auto grace = json_number(container, {"lifecycle", "killGracePeriodSeconds"}))
    pod.kill_grace = std::max(pod.kill_grace.value_or(0), *grace);
  for (const json& port : json_list(container, {"endpoints"}))
    add_marathon_port(pod, port, port_number_at(port, {"containerPort"}), port_number_at(port, {"hostPort"}));
  const json& check = part_at(container, {"healthCheck"});
  if (check.is_object()) add_health_check(pod, check);
}

std::optional<MarathonApp> read_marathon_pod(const json& entry) {
  const json& spec = part_at(entry, {"spec"});
  MarathonApp pod = read_run_spec(spec, small_count_at(spec, {"scaling", "instances"}));
  pod.pod = true;
  add_requested(pod.each, part_at(spec, {"executorResources"}));
  const json& scheduling = part_at(spec, {"scheduling"});
  pod.accepted_roles = string_list_at(scheduling, {"placement", "acceptedResourceRoles"});
  pod.unreachable = read_unreachable_strategy(scheduling);
  for (const json& rule : json_list(scheduling, {"placement", "constraints"}))
    pod.constraints.push_back({text_at(rule, {"fieldName"}), text_at(rule, {"operator"}), text_at(rule, {"value"})});
  read_marathon_volumes(pod, json_list(spec, {"volumes"}));
  for (const json& container : json_list(spec, {"containers"})) read_pod_container(pod, container);
  read_marathon_tasks(pod, entry, "instances", task_network(spec), read_pod_instance);
  // Like those of apps, such instances count only in the queue.
  std::erase_if(pod.tasks, [](const MarathonTask& task) { return task.state == "scheduled"; });
  return pod;
}

}  // namespace

std::optional<std::string> parse_marathon_leader(const std::string& body) {
  return json_string(parse_json(body), {"leader"});
}

bool says_there_is_no_leader(const std::string& body) {
  return json_string(parse_json(body), {"message"}) == "There is no leader";  // LeaderResource.scala
}

std::optional<MarathonInfo> parse_marathon_info(const std::string& body) {
  const json root = parse_json(body);
  const auto version = json_string(root, {"version"});
  if (!version) return std::nullopt;
  MarathonInfo info;
  info.version = *version;
  info.framework = text_at(root, {"frameworkId"});
  if (const auto numbers = version_numbers(*version); numbers.size() >= 3)
    info.release = MarathonRelease{numbers[0], numbers[1], numbers[2]};
  info.leader = text_at(root, {"leader"});
  const json& config = part_at(root, {"marathon_config"});
  info.mesos_leader = text_at(config, {"mesos_leader_ui_url"});
  info.mesos_role = text_at(config, {"mesos_role"});
  info.checkpoint = json_bool(config, {"checkpoint"});
  info.failover_timeout = json_number(config, {"failover_timeout"});
  info.reconciliation = milliseconds_at(config, {"reconciliation_interval"});
  info.scale_apps = milliseconds_at(config, {"scale_apps_interval"});
  info.elected_prepare = milliseconds_at(config, {"on_elected_prepare_timeout"});
  info.revive = milliseconds_at(config, {"min_revive_offers_interval"});
  info.zookeeper = text_at(root, {"zookeeper_config", "zk"});
  info.zk_session = milliseconds_at(root, {"zookeeper_config", "zk_session_timeout"});
  return info;
}

std::optional<MarathonApp> parse_marathon_app(const std::string& body) {
  const json root = parse_json(body);
  const json& app = part_at(root, {"app"});
  return absolute_id(app).empty() ? std::nullopt : read_marathon_app(app);
}

std::optional<std::vector<MarathonApp>> parse_marathon_apps(const std::string& body) {
  return read_all(parse_json(body), {"apps"}, read_marathon_app);
}

std::optional<std::vector<MarathonApp>> parse_marathon_pods(const std::string& body) {
  return read_all(parse_json(body), {}, read_marathon_pod);
}

std::optional<std::set<std::string>> parse_marathon_deployments(const std::string& body) {
  const json root = parse_json(body);
  if (!root.is_array()) return std::nullopt;
  std::set<std::string> paths;
  for (const json& deployment : root) {
    for (const char* const key : {"affectedApps", "affectedPods"}) {
      for (const std::string& path : string_list_at(deployment, {key})) paths.insert(path);
    }
  }
  return paths;
}

std::optional<MarathonQueue> parse_marathon_queue(const std::string& body) {
  const json root = parse_json(body);
  const json* const list = json_array(root, {"queue"});
  if (list == nullptr) return std::nullopt;
  MarathonQueue waiting;
  for (const json& entry : *list) {
    const auto count = json_number(entry, {"count"});
    const std::string path = absolute_id(part_at(entry, {entry.contains("pod") ? "pod" : "app"}));
    if (!count || *count < 0 || path.empty()) return std::nullopt;
    MarathonQueued& queued = waiting[path];  // since 1.9, an app has one entry for each role
    queued.count += *count;
    queued.delay = std::max(queued.delay, json_number(entry, {"delay", "timeLeftSeconds"}).value_or(0));
    for (const json& step : json_list(entry, {"processedOffersSummary", "rejectSummaryLastOffers"})) {
      if (const unsigned declined = small_count_at(step, {"declined"}).value_or(0); declined > 0)
        queued.declined[text_at(step, {"reason"})] += declined;
    }
  }
  return waiting;
}

std::optional<MarathonEvent> parse_marathon_event(const std::string& body) {
  const json root = parse_json(body);
  const auto text = json_string(root, {"data"});
  if (!text) return std::nullopt;
  const json data = parse_json(*text);
  MarathonEvent event;
  event.instance = text_at(data, {"instanceId"});
  replace_all(event.instance, ".marathon-", ".");  // in old versions, the task of "web.marathon-UUID" is "web.UUID"
  event.condition = text_at(data, {"condition"});
  return event;
}

}  // namespace zq
