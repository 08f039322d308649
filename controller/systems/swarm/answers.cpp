#include "controller/systems/swarm/answers.h"

#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/json.h"

namespace zq {
namespace {

using nlohmann::json;

std::optional<double> nanoseconds(const json& root, JsonPath path) {
  const auto value = json_number(root, path);
  if (!value || *value < 0) return std::nullopt;
  return *value / 1e9;
}

// Adds the IP address in text such as "10.66.1.1", "10.66.1.1:2377" or "[fd66::1]:2377".
void add_address(std::vector<IpAddress>& addresses, const std::string& text) {
  auto address = IpAddress::parse(text);
  if (!address) address = IpAddress::parse(host_of_address(text));
  if (address) addresses.push_back(*address);
}

std::optional<SwarmMember> read_member(const json& node) {
  const auto id = json_string(node, {"ID"});
  const auto state = json_string(node, {"Status", "State"});
  if (!id || !state) return std::nullopt;
  SwarmMember member;
  member.id = *id;
  member.hostname = text_at(node, {"Description", "Hostname"});
  add_address(member.addresses, text_at(node, {"ManagerStatus", "Addr"}));
  add_address(member.addresses, text_at(node, {"Status", "Addr"}));
  if (*state == "ready") member.healthy = true;
  if (*state == "down" || *state == "disconnected") member.healthy = false;
  member.leader = json_bool(node, {"ManagerStatus", "Leader"}).value_or(false);
  member.manager = json_string(node, {"Spec", "Role"}) == "manager";
  member.takes_tasks = json_string(node, {"Spec", "Availability"}).value_or("active") == "active";
  member.labels = json_texts(node, {"Spec", "Labels"});
  return member;
}

std::optional<SwarmTask> read_swarm_task(const json& task) {
  const auto service = json_string(task, {"ServiceID"});
  const auto state = json_string(task, {"Status", "State"});
  if (!service || !state) return std::nullopt;
  // Swarm keeps the last reported state of the tasks on an unreachable node. They stop counting as running when their
  // desired state changes.
  const std::string wanted = json_string(task, {"DesiredState"}).value_or("running");
  const bool stopping = *state == "running" && (wanted == "shutdown" || wanted == "remove");
  return SwarmTask{*service, text_at(task, {"NodeID"}), stopping ? "stopping" : *state};
}

std::optional<SwarmService> read_service(const json& service) {
  const auto id = json_string(service, {"ID"});
  const auto name = json_string(service, {"Spec", "Name"});
  if (!id || !name) return std::nullopt;
  return SwarmService{*id, *name, nanoseconds(service, {"Spec", "TaskTemplate", "RestartPolicy", "Delay"}),
                      nanoseconds(service, {"Spec", "TaskTemplate", "ContainerSpec", "StopGracePeriod"}),
                      json_at(service, {"Spec", "Mode", "Global"}) != nullptr};
}

std::optional<SwarmContainer> read_container(const json& container) {
  const auto state = json_string(container, {"State"});
  if (!state) return std::nullopt;
  return SwarmContainer{text_at(container, {"Labels", "com.docker.swarm.service.name"}), *state};
}

}  // namespace

std::optional<std::vector<SwarmMember>> parse_swarm_nodes(const std::string& body) {
  return read_all(parse_json(body), {}, read_member);
}

std::optional<std::vector<SwarmTask>> parse_swarm_tasks(const std::string& body) {
  return read_all(parse_json(body), {}, read_swarm_task);
}

std::optional<std::vector<SwarmService>> parse_swarm_services(const std::string& body) {
  return read_all(parse_json(body), {}, read_service);
}

std::optional<SwarmInfo> parse_swarm_info(const std::string& body) {
  const json root = parse_json(body);
  const auto version = json_string(root, {"ServerVersion"});
  if (!version) return std::nullopt;
  SwarmInfo info{*version, std::nullopt};
  const auto error = json_string(root, {"Swarm", "Error"});
  const json* const spec = json_at(root, {"Swarm", "Cluster", "Spec"});
  if (error.value_or("").empty() && spec != nullptr && spec->is_object()) {
    info.spec = SwarmInfo::Spec{nanoseconds(*spec, {"Dispatcher", "HeartbeatPeriod"}),
                                json_number(*spec, {"Raft", "ElectionTick"})};
  }
  return info;
}

std::optional<std::vector<SwarmContainer>> parse_swarm_containers(const std::string& body) {
  return read_all(parse_json(body), {}, read_container);
}

}  // namespace zq
