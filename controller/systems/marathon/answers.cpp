#include "controller/systems/marathon/answers.h"

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/common/text.h"

namespace zq {
namespace {

using nlohmann::json;

std::optional<double> milliseconds_at(const json& root, JsonPath path) {
  const auto value = json_number(root, path);
  return value ? std::optional<double>(*value / 1000) : std::nullopt;
}

// Returns whether the app's tasks have their own addresses. Tasks on the host network report the agent's address, and
// bridged tasks reuse the same addresses on every node.
bool have_own_addresses(const json& app) {
  if (const json* const networks = json_array(app, {"networks"})) {
    return std::ranges::any_of(*networks,
                               [](const json& network) { return json_string(network, {"mode"}) == "container"; });
  }
  const json* const own = json_at(app, {"ipAddress"});  // before 1.5
  return (own != nullptr && own->is_object()) || json_string(app, {"container", "docker", "network"}) == "USER";
}

// Returns the first TCP port in the list, or 0.
std::uint16_t first_port(const json& list, std::string_view key) {
  for (const json& port : list) {
    const double number = json_number(port, {key}).value_or(0);
    const bool tcp = json_string(port, {"protocol"}).value_or("tcp").starts_with("tcp");
    if (tcp && number > 0 && number < 65536) return static_cast<std::uint16_t>(number);
  }
  return 0;
}

std::uint16_t own_port(const json& app) {
  // The last two JSON paths are where Marathon before 1.5 lists an app's ports.
  for (const std::uint16_t port : {first_port(json_list(app, {"container", "portMappings"}), "containerPort"),
                                   first_port(json_list(app, {"container", "docker", "portMappings"}), "containerPort"),
                                   first_port(json_list(app, {"ipAddress", "discovery", "ports"}), "number")}) {
    if (port != 0) return port;
  }
  return 0;
}

std::optional<MarathonTask> read_marathon_task(const json& entry, bool has_own_addresses) {
  const auto id = json_string(entry, {"id"});
  const auto state = json_string(entry, {"state"});
  if (!id || !state) return std::nullopt;
  MarathonTask task{*id, text_at(entry, {"host"}),   text_at(entry, {"slaveId"}), task_state_name(*state),
                    {},  text_at(entry, {"region"}), text_at(entry, {"zone"})};
  if (!has_own_addresses) return task;
  for (const json& address : json_list(entry, {"ipAddresses"})) {
    const auto parsed = IpAddress::parse(text_at(address, {"ipAddress"}));
    if (parsed) task.addresses.push_back(*parsed);
  }
  return task;
}

std::vector<PlacementConstraint> parse_constraints(const json& app) {
  std::vector<PlacementConstraint> result;
  for (const json& parts : json_list(app, {"constraints"})) {
    if (!parts.is_array() || parts.size() < 2 || !parts[0].is_string() || !parts[1].is_string()) {
      continue;
    }
    const bool has_value = parts.size() > 2 && parts[2].is_string();
    result.push_back(
        {parts[0].get<std::string>(), parts[1].get<std::string>(), has_value ? parts[2].get<std::string>() : ""});
  }
  return result;
}

// Returns whether the app has a persistent or host-path volume. External volumes do not count: they move with the app.
bool has_local_volumes(const json& app) {
  const json* const residency = json_at(app, {"residency"});
  if (residency != nullptr && residency->is_object()) return true;
  for (const json& volume : json_list(app, {"container", "volumes"})) {
    if (json_at(volume, {"persistent"}) != nullptr) return true;
    if (text_at(volume, {"hostPath"}).starts_with('/')) return true;
  }
  return false;
}

double ports_of(const json& app) {
  for (const char* const key : {"portDefinitions", "ports"}) {
    if (const json* const list = json_array(app, {key})) return static_cast<double>(list->size());
  }
  return 0;
}

std::optional<MarathonApp> parse_app(const json& entry) {
  const auto path = json_string(entry, {"id"});
  const auto instances = json_number(entry, {"instances"});
  if (!path || !instances || *instances < 0 || *instances > 1e6) return std::nullopt;
  MarathonApp app;
  const bool own_addresses = have_own_addresses(entry);
  for (const json& task_json : json_list(entry, {"tasks"})) {
    auto task = read_marathon_task(task_json, own_addresses);
    if (!task) return std::nullopt;
    app.tasks.push_back(std::move(*task));
  }
  app.path = path->starts_with('/') ? *path : "/" + *path;
  app.instances = static_cast<unsigned>(*instances);
  app.each = {json_number(entry, {"cpus"}).value_or(0), json_number(entry, {"mem"}).value_or(0),
              json_number(entry, {"disk"}).value_or(0), json_number(entry, {"gpus"}).value_or(0), ports_of(entry)};
  // Marathon before 1.4 has no unreachableStrategy and replaces tasks immediately.
  const json* const strategy = json_at(entry, {"unreachableStrategy"});
  if (strategy == nullptr || !strategy->is_string()) {
    app.unreachable =
        MarathonApp::Unreachable{json_number(entry, {"unreachableStrategy", "inactiveAfterSeconds"}).value_or(0),
                                 json_number(entry, {"unreachableStrategy", "expungeAfterSeconds"}).value_or(0)};
  }
  app.kill_grace = json_number(entry, {"taskKillGracePeriodSeconds"});
  app.constraints = parse_constraints(entry);
  app.local_volumes = has_local_volumes(entry);
  app.labels = json_texts(entry, {"labels"});
  app.port = own_port(entry);
  return app;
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
  info.checkpoint = json_bool(root, {"marathon_config", "checkpoint"});
  info.failover_timeout = json_number(root, {"marathon_config", "failover_timeout"});
  info.reconciliation = milliseconds_at(root, {"marathon_config", "reconciliation_interval"});
  info.scale_apps = milliseconds_at(root, {"marathon_config", "scale_apps_interval"});
  info.zk_session = milliseconds_at(root, {"zookeeper_config", "zk_session_timeout"});
  return info;
}

std::optional<MarathonApp> parse_marathon_app(const std::string& body) {
  const json root = parse_json(body);
  const json* const app = json_at(root, {"app"});
  return app == nullptr ? std::nullopt : parse_app(*app);
}

std::optional<std::vector<MarathonApp>> parse_marathon_apps(const std::string& body) {
  return read_all(parse_json(body), {"apps"}, parse_app);
}

std::optional<std::set<std::string>> parse_marathon_deployments(const std::string& body) {
  const json root = parse_json(body);
  if (!root.is_array()) return std::nullopt;
  std::set<std::string> paths;
  for (const json& deployment : root) {
    for (const json& app : json_list(deployment, {"affectedApps"})) {  // empty for pod deployments
      if (app.is_string()) paths.insert(app.get<std::string>());
    }
  }
  return paths;
}

std::optional<std::map<std::string, double>> parse_marathon_queue(const std::string& body) {
  const json root = parse_json(body);
  const json* const list = json_array(root, {"queue"});
  if (list == nullptr) return std::nullopt;
  std::map<std::string, double> waiting;
  for (const json& entry : *list) {
    const auto count = json_number(entry, {"count"});
    auto path = json_string(entry, {"app", "id"});
    if (!path) path = json_string(entry, {"pod", "id"});
    if (!count || *count < 0 || !path) return std::nullopt;
    waiting[path->starts_with('/') ? *path : "/" + *path] += *count;
  }
  return waiting;
}

std::optional<MarathonEvent> parse_marathon_event(const std::string& body) {
  const json root = parse_json(body);
  const auto type = json_string(root, {"event"});
  const auto text = json_string(root, {"data"});
  if (!type || !text) return std::nullopt;
  const json data = parse_json(*text);
  MarathonEvent event;
  event.type = *type;
  event.instance = text_at(data, {"instanceId"});
  event.app = text_at(data, {"runSpecId"});
  event.host = text_at(data, {"host"});
  event.condition = text_at(data, {"condition"});
  return event;
}

}  // namespace zq
