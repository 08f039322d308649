#include "controller/systems/swarm/facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "agent/base/text.h"
#include "controller/systems/common/json.h"
#include "controller/systems/swarm/answers.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr double kNano = 1e9;
constexpr double kMebibyte = 1024.0 * 1024.0;
constexpr std::string_view kLabel = "node.labels.";
constexpr std::string_view kEngineLabel = "engine.labels.";
constexpr const char* kIoLabel = "ZONEQUAKE_IO_INTENSIVE";

Resources resources_of(const json* spec) {
  Resources resources;
  if (spec == nullptr) return resources;
  resources.cpus = json_number(*spec, {"NanoCPUs"}).value_or(0) / kNano;
  resources.memory_mib = json_number(*spec, {"MemoryBytes"}).value_or(0) / kMebibyte;
  return resources;
}

// Returns the member attribute that a constraint's key means. Swarm ignores case, except in the name of a label.
std::string attribute_of_key(std::string_view key) {
  std::string lower = lower_case(key);
  if (lower.starts_with(kLabel)) return std::string(key.substr(kLabel.size()));
  if (lower.starts_with(kEngineLabel)) return fmt::format("{}{}", kEngineLabel, key.substr(kEngineLabel.size()));
  return lower;
}

// Parses a constraint such as "node.labels.zone == a". Its value is in lower case, as those of the attributes are.
std::optional<PlacementConstraint> read_constraint(const std::string& text) {
  const auto at = text.find("!=") != std::string::npos ? text.find("!=") : text.find("==");
  if (at == std::string::npos) return std::nullopt;
  PlacementConstraint constraint;
  constraint.field = attribute_of_key(trim(std::string_view(text).substr(0, at)));
  constraint.op = text[at] == '!' ? "IS_NOT" : "IS";
  constraint.value = lower_case(trim(std::string_view(text).substr(at + 2)));
  return constraint;
}

// Nodes name their architecture as uname does, and images as Go does.
std::string go_architecture(const std::string& name) {
  if (name == "x86_64") return "amd64";
  return name == "aarch64" ? "arm64" : name;
}

bool runs_platform(const MemberFacts& member, const json& platform) {
  const std::string os = text_at(platform, {"OS"}), architecture = go_architecture(text_at(platform, {"Architecture"}));
  return (os.empty() || os == member.attributes.at("node.platform.os")) &&
         (architecture.empty() || architecture == go_architecture(member.attributes.at("node.platform.arch")));
}

// Returns whether a task in this state has not ended, so that swarmkit counts it against its node's resources.
bool holds_resources(const std::string& state) {
  static const std::set<std::string> kEnded{"complete", "shutdown", "failed", "rejected", "remove", "orphaned"};
  return !kEnded.contains(state);
}

class Reader {
 public:
  Reader(std::string system, Facts& facts) : system_(std::move(system)), facts_(facts) {}

  void members(const json& nodes, const FindSwarmNode& node_of) {
    const auto parsed = parse_swarm_nodes(nodes.dump());
    if (!parsed || parsed->size() != nodes.size()) return;
    for (std::size_t i = 0; i < nodes.size(); ++i) member(nodes[i], (*parsed)[i], node_of);
  }

  // Adds the apps to the facts. Call it after members().
  void apps(const json& services, const json& tasks) {
    for (const json& service : services) read_service(service);
    for (const json& task : tasks) read_task(task);
    for (AppFacts& app : apps_) {
      if (global_.contains(app.id)) {
        app.instances = static_cast<unsigned>(app.running_on.size());
        app.reschedules = false;  // a global service's tasks never move
      }
      for (const auto& [port, users] : apps_of_host_port_) {
        if (users.size() > 1 && users.contains(app.id))
          app.unknown.push_back("it competes with another service for the host port " + port);
      }
      facts_.apps.push_back(std::move(app));
    }
  }

 private:
  void member(const json& node, const SwarmMember& known, const FindSwarmNode& node_of) {
    MemberFacts& member = facts_.members.emplace_back();
    member.system = system_;
    member.id = known.id;
    member.hostname = known.hostname;
    member.node = node_of(known.hostname, known.addresses);
    member.attributes = json_texts(node, {"Spec", "Labels"});
    for (const auto& [name, value] : json_texts(node, {"Description", "Engine", "Labels"}))
      member.attributes[std::string(kEngineLabel) + name] = value;
    member.attributes["node.id"] = known.id;
    member.attributes["node.hostname"] = known.hostname;
    member.attributes["node.role"] = text_at(node, {"Spec", "Role"});
    member.attributes["node.platform.os"] = text_at(node, {"Description", "Platform", "OS"});
    member.attributes["node.platform.arch"] = text_at(node, {"Description", "Platform", "Architecture"});
    for (auto& [name, value] : member.attributes) value = lower_case(value);
    member.active = known.healthy == true && json_string(node, {"Spec", "Availability"}) == "active";
    member.advertised = known.addresses;
    std::sort(member.advertised.begin(), member.advertised.end());
    member.advertised.erase(std::unique(member.advertised.begin(), member.advertised.end()), member.advertised.end());
    // A manager that listens on all addresses reports 0.0.0.0.
    std::erase(member.advertised, IpAddress::from_v4(0));
    if (const json* const total = json_at(node, {"Description", "Resources"})) {
      member.total = member.unused = resources_of(total);
    }
    if (json_at(node, {"ManagerStatus"}) != nullptr && member.node) manager(member, known.leader);
  }

  void manager(const MemberFacts& member, bool leads) {
    facts_.voters.push_back({.system = system_, .node = *member.node});
    SchedulerFacts& scheduler = facts_.schedulers.emplace_back();
    scheduler.system = scheduler.name = system_;
    scheduler.where = member.hostname;
    scheduler.node = member.node;
    scheduler.leads = leads;
  }

  void read_service(const json& service) {
    const auto id = json_string(service, {"ID"});
    const auto name = json_string(service, {"Spec", "Name"});
    const json* const task = json_at(service, {"Spec", "TaskTemplate"});
    if (!id || !name || task == nullptr) return;
    AppFacts app;
    app.system = system_;
    app.id = *name;
    app.bound_to_volumes = false;
    app.instances = static_cast<unsigned>(json_number(service, {"Spec", "Mode", "Replicated", "Replicas"}).value_or(0));
    app.each = resources_of(json_at(*task, {"Resources", "Reservations"}));
    app.reschedules = json_string(*task, {"RestartPolicy", "Condition"}) != "none";
    app.io_intensive = json_string(service, {"Spec", "Labels", kIoLabel}) == "true";
    read_placement(*task, app);
    read_host_ports(service, app);
    // Read-only mounts hold no state of the app, so they do not count as local volumes.
    for (const json& mount : json_list(*task, {"ContainerSpec", "Mounts"})) {
      const auto type = json_string(mount, {"Type"});
      const bool reads = json_bool(mount, {"ReadOnly"}).value_or(false);
      if ((type == "bind" || type == "volume") && !reads) app.local_volumes = true;
    }
    if (json_at(service, {"Spec", "Mode", "Global"}) != nullptr) global_.insert(app.id);
    by_service_[*id] = apps_.size();
    apps_.push_back(std::move(app));
  }

  void read_placement(const json& task, AppFacts& app) const {
    for (const json& text : json_list(task, {"Placement", "Constraints"})) {
      auto constraint = read_constraint(text.is_string() ? text.get<std::string>() : "");
      if (constraint && constraint->field != "node.ip") {
        app.constraints.push_back(std::move(*constraint));
      } else {
        app.unknown.push_back("zonequake does not model its constraint " + text.dump());
      }
    }
    const auto most = json_number(task, {"Placement", "MaxReplicas"});
    if (most && *most > 0) app.constraints.push_back({"node.id", "MAX_PER", fmt::format("{:.0f}", *most)});
    if (!json_list(task, {"Resources", "Reservations", "GenericResources"}).empty())
      app.unknown.emplace_back("zonequake does not model its generic resources");
    const json& platforms = json_list(task, {"Placement", "Platforms"});
    for (const MemberFacts& member : facts_.members) {
      if (member.system != system_ || platforms.empty()) continue;
      if (std::ranges::none_of(platforms, [&](const json& platform) { return runs_platform(member, platform); }))
        app.excluded.insert(member.id);
    }
  }

  void read_host_ports(const json& service, AppFacts& app) {
    for (const json& port : json_list(service, {"Spec", "EndpointSpec", "Ports"})) {
      const double number = json_number(port, {"PublishedPort"}).value_or(0);
      if (json_string(port, {"PublishMode"}) != "host" || number == 0) continue;
      app.constraints.push_back({"node.id", "MAX_PER", "1"});
      apps_of_host_port_[fmt::format("{:.0f}/{}", number, text_at(port, {"Protocol"}))].insert(app.id);
    }
  }

  void read_task(const json& task) {
    const auto service = by_service_.find(text_at(task, {"ServiceID"}));
    const auto node = text_at(task, {"NodeID"});
    const auto state = text_at(task, {"Status", "State"});
    if (service == by_service_.end() || node.empty() || !holds_resources(state)) return;
    AppFacts& app = apps_[service->second];
    app.running_on.push_back(node);
    for (MemberFacts& member : facts_.members) {
      if (member.system != system_ || member.id != node || !member.unused) continue;
      member.unused->cpus -= app.each.cpus;
      member.unused->memory_mib -= app.each.memory_mib;
    }
    for (const json& network : json_list(task, {"NetworksAttachments"})) {
      // On the host network, the addresses belong to the node, not the task.
      if (json_string(network, {"Network", "Spec", "Name"}) == "host") continue;
      for (const json& address : json_list(network, {"Addresses"})) {
        const std::string text = address.is_string() ? address.get<std::string>() : "";
        if (const auto parsed = IpAddress::parse(text.substr(0, text.find('/')))) {
          app.addresses.push_back(*parsed);
        }
      }
    }
  }

  std::string system_;
  Facts& facts_;
  std::vector<AppFacts> apps_;
  std::map<std::string, std::size_t> by_service_;
  std::set<std::string> global_;
  std::map<std::string, std::set<std::string>> apps_of_host_port_;  // by "80/tcp"
};

}  // namespace

void add_swarm_facts(const std::string& system, const SwarmBodies& bodies, const FindSwarmNode& node_of, Facts& facts) {
  Reader reader(system, facts);
  const json nodes = parse_json(bodies.nodes), services = parse_json(bodies.services), tasks = parse_json(bodies.tasks);
  if (!nodes.is_array()) {
    facts.missing.push_back(system + ": no manager reported its nodes");
    return;
  }
  reader.members(nodes, node_of);
  if (!services.is_array() || !tasks.is_array()) {
    facts.missing.push_back(system + ": no manager reported its services and tasks");
    return;
  }
  reader.apps(services, tasks);
}

}  // namespace zq
