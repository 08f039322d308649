#include "experiments/format/cluster/cluster.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/scope.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/cluster_parse.h"
#include "experiments/format/cluster/signal_parse.h"
#include "experiments/format/file_secrets.h"

namespace zq {

bool Node::has_role(const std::string& role) const { return contains(roles, role); }

std::optional<IpAddress> Node::host(bool v4) const {
  for (const IpPrefix& prefix : addresses) {
    if (prefix.is_host() && prefix.is_v4() == v4) return prefix.address();
  }
  return std::nullopt;
}

PlaceholderValues Node::placeholders() const {
  PlaceholderValues values{{"name", name}, {"zone", zone}, {"region", region}};
  if (const auto address = host(true) ? host(true) : host(false)) values["ip"] = address->to_string();
  return values;
}

std::vector<std::uint8_t> Node::address_networks() const {
  std::vector<std::uint8_t> networks;
  networks.reserve(addresses.size());
  std::uint8_t last_v4 = 0, last_v6 = 0;
  for (const IpPrefix& address : addresses) {
    std::uint8_t& last = address.is_v4() ? last_v4 : last_v6;
    const bool has_network = address.is_host() && last < kMaxNetworks;
    networks.push_back(has_network ? ++last : std::uint8_t{0});
  }
  return networks;
}

std::uint8_t Node::networks() const {
  const std::vector<std::uint8_t> all = address_networks();
  return all.empty() ? std::uint8_t{0} : *std::max_element(all.begin(), all.end());
}

std::string SystemSpec::unit_on(const Node& node) const {
  for (const auto& [role, unit] : units) {
    if (role.empty() || node.has_role(role)) return unit;
  }
  return traits.pods && cgroup.empty() ? "kubelet.service" : "";
}

std::uint16_t SystemSpec::endpoint_port() const {
  constexpr std::string_view kHost = "{ip}:";
  const std::size_t host = endpoint.find(kHost);
  if (host == std::string::npos) return 0;
  const std::string rest = endpoint.substr(host + kHost.size());
  return parse_integer<std::uint16_t>(rest.substr(0, rest.find('/'))).value_or(0);
}

std::set<std::uint16_t> SystemSpec::ports() const {
  std::set<std::uint16_t> all{endpoint_port()};
  for (const PeerPort& peer : traits.ports) all.insert(peer.port);
  all.erase(0);
  return all;
}

bool Cluster::is_real() const {
  return !testbed || is_attached() || (compose() != nullptr && !compose()->shared.empty()) ||
         std::ranges::any_of(nodes, [](const Node& node) { return node.has_agent() && !node.agent.empty(); });
}

const SystemSpec* Cluster::workload_system() const {
  const SystemSpec* found = nullptr;
  for (const SystemSpec& system : systems) {
    if (system.traits.workloads != nullptr && (found == nullptr || system.traits.workloads->has_api)) found = &system;
  }
  return found;
}

WorkloadTraits Cluster::workload_traits() const {
  const SystemSpec* const system = workload_system();
  return system != nullptr ? *system->traits.workloads : WorkloadTraits();
}

std::optional<IpAddress> Cluster::address_between(NodeId from, NodeId to, bool v4) const {
  if (networks.empty()) return nodes[from].host(v4) ? nodes[to].host(v4) : std::nullopt;
  for (const auto& [network, subnets] : networks) {
    for (const IpPrefix& subnet : subnets) {
      const auto is_inside = [&](const IpPrefix& host) {
        return host.is_v4() == v4 && subnet.contains(host.address());
      };
      const auto there = std::ranges::find_if(nodes[to].addresses, is_inside);
      if (there != nodes[to].addresses.end() && std::ranges::any_of(nodes[from].addresses, is_inside))
        return there->address();
    }
  }
  return std::nullopt;
}

std::optional<IpAddress> Cluster::address_between(NodeId from, NodeId to) const {
  const std::optional<IpAddress> v4 = address_between(from, to, true);
  return v4 ? v4 : address_between(from, to, false);
}

const Node* Cluster::find_node(const std::string& node) const {
  const auto found = std::ranges::find(nodes, node, &Node::name);
  return found == nodes.end() ? nullptr : &*found;
}

std::optional<ExternalKind> find_external_kind(std::string_view name) {
  const auto* const found = std::ranges::find(kExternalKindNames, name);
  if (found == kExternalKindNames.end()) return std::nullopt;
  return static_cast<ExternalKind>(found - kExternalKindNames.begin());
}

bool HookSpec::covers(const std::vector<IpPrefix>& addresses, std::optional<ExternalKind> kind) const {
  const auto is_covered = [this](const IpPrefix& address) {
    return std::ranges::any_of(covered_addresses, [&](const IpPrefix& prefix) {
      return prefix.contains(address.address()) && prefix.length() <= address.length();
    });
  };
  return std::ranges::count(covered_kinds, kind) > 0 ||
         (!addresses.empty() && std::ranges::all_of(addresses, is_covered));
}

const HookSpec* Cluster::find_hook(const std::string& wanted) const {
  const auto found = std::ranges::find(hooks, wanted, &HookSpec::name);
  return found == hooks.end() ? nullptr : &*found;
}

const SystemSpec* Cluster::find_system(const std::string& system) const {
  const auto found = std::ranges::find(systems, system, &SystemSpec::name);
  return found == systems.end() ? nullptr : &*found;
}

std::vector<std::string> Cluster::roles() const {
  std::set<std::string> names;
  for (const Node& node : nodes) names.insert(node.roles.begin(), node.roles.end());
  return {names.begin(), names.end()};
}

const std::string& Cluster::testbed_name() const { return testbed && !testbed->name.empty() ? testbed->name : name; }

std::string head_of(const Cluster& cluster) { return cluster.text.substr(0, cluster.text.rfind(kListedHeading)); }

void add_tables(Cluster& cluster, const std::string& tables) {
  cluster.text.insert(std::min(cluster.text.rfind(kListedHeading), cluster.text.size()), tables);
}

Result<const SystemSpec*> find_system_by(const Cluster& cluster, const std::string& name_or_kind) {
  if (const SystemSpec* named = cluster.find_system(name_or_kind)) return named;
  const SystemSpec* only = nullptr;
  for (const SystemSpec& system : cluster.systems) {
    if (!meets_need(system.kind, system.traits, name_or_kind)) continue;
    if (only != nullptr) {
      return fail(ErrorCode::kInput, "cluster '{}' has several systems of kind '{}'; use the name of one, '{}' or '{}'",
                  cluster.name, name_or_kind, only->name, system.name);
    }
    only = &system;
  }
  if (only != nullptr) return only;
  std::vector<std::string> known = names_of(cluster.systems);
  for (const SystemSpec& system : cluster.systems) add_once(known, system.kind);
  return fail(ErrorCode::kInput, "cluster '{}' has no system '{}'{}", cluster.name, name_or_kind,
              nearest_hint(name_or_kind, known, "it has"));
}

std::string Exemption::to_string() const {
  std::vector<std::string> words;
  if (!protocol.empty()) words.push_back(protocol);
  if (port != 0) words.push_back(fmt::format("port {}", port));
  if (prefix) words.push_back("address " + prefix->to_string());
  const std::string text = fmt::format("{}", fmt::join(words, " "));
  return why.empty() ? text : fmt::format("{} ({})", text, why);
}

Result<NodeSet> voters_of(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(NodeSet nodes, system.nodes.resolve(cluster, {}, nullptr));
  if (system.traits.voters == Voters::kAll) return nodes;
  if (system.traits.voters == Voters::kNone) return NodeSet{};
  if (system.is_in_pods()) return nodes;
  NodeSet masters = nodes;
  std::erase_if(masters, [&](NodeId id) { return !cluster.nodes[id].has_role("master"); });
  // The voters of a managed Kubernetes control plane are on none of the nodes.
  return masters.empty() && !system.traits.pods ? nodes : masters;
}

namespace {

// Falls back to the shipped recipe of the same name if the recipe file is missing from the cluster file's folder.
Status find_recipe(Cluster& cluster, const std::map<std::string, std::string>& recipes) {
  namespace fs = std::filesystem;
  const fs::path wanted = cluster.testbed->recipe;
  std::error_code error;
  if (fs::is_regular_file(wanted, error)) return {};
  const std::string name = wanted.extension() == ".toml" ? wanted.stem() : wanted.filename();
  const auto known = recipes.find(name);
  const fs::path beside = fs::absolute(cluster.path, error).lexically_normal().parent_path();
  if (known != recipes.end() && wanted.parent_path() == beside) {
    cluster.testbed->recipe = known->second;
    return {};
  }
  return fail(ErrorCode::kInput, "{}: there is no recipe file {}; 'recipe' is relative to the cluster file{}",
              cluster.testbed->position.to_string(), cluster.testbed->recipe,
              nearest_hint(name, names_of(recipes), "built-in recipes"));
}

template <class Step>
std::vector<Step*> with_their_parts(auto& steps) {
  std::vector<Step*> all;
  for (Step& step : steps) {
    all.push_back(&step);
    for (Step& part : step.read_back) all.push_back(&part);
    for (Step& part : step.remove) all.push_back(&part);
  }
  return all;
}

NodeSet nodes_that_reach(const Cluster& cluster, const ServiceSpec& service) {
  const auto found = cluster.callers.find(lower_case(parse_url(service.http + service.tcp).host));
  return found != cluster.callers.end() ? found->second : nodes_with_agents(cluster);
}

}  // namespace

bool ServiceSpec::checks_writes() const {
  const auto is_checked = [](const StepSpec& step) { return !step.read_back.empty() || !step.unique.empty(); };
  return !store.empty() || !operations.empty() || std::ranges::any_of(steps, is_checked);
}

Nanos ServiceSpec::deadline() const {
  Nanos all{};
  for (const StepSpec& step : steps) all += step.within > Nanos{} ? step.within : step.timeout;
  return steps.empty() ? timeout : all;
}

std::vector<const StepSpec*> ServiceSpec::all_steps() const { return with_their_parts<const StepSpec>(steps); }
std::vector<StepSpec*> ServiceSpec::all_steps() { return with_their_parts<StepSpec>(steps); }

NodeSet nodes_with_agents(const Cluster& cluster) {
  NodeSet nodes;
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    if (cluster.nodes[node].has_agent()) nodes.insert(node);
  }
  return nodes;
}

NodeSet client_nodes(const Cluster& cluster, const ServiceSpec& service) {
  // More clients would each send too rarely to keep their connections in use.
  // Where each client measures the server on its own node, covering the nodes matters more.
  const std::size_t most_in_zone = (service.http + service.tcp).find('{') == std::string::npos ? 3 : 10;
  constexpr std::size_t kZonesWithMost = 4;
  const NodeSet allowed = service.from.empty() && service.command.empty() && !service.from_controller
                              ? nodes_that_reach(cluster, service)
                              : service.from;
  std::map<std::string, std::vector<NodeId>> zones;
  for (const NodeId node : allowed) {
    // A node of the control plane need not run kube-proxy.
    if (service.cluster_ip && service.from.empty() && !cluster.nodes[node].has_role("agent")) continue;
    zones[cluster.nodes[node].zone].push_back(node);
  }
  NodeSet sample;
  for (const auto& [zone, nodes] : zones) {
    const auto count = std::clamp<std::size_t>(kZonesWithMost * most_in_zone / zones.size(), 1, most_in_zone);
    // Files list similar nodes together, so the sample is spread over the list.
    for (std::size_t i = 0; i < count; ++i) sample.insert(nodes[i * nodes.size() / count]);
  }
  return sample;
}

Result<Cluster> load_cluster(const std::string& path, const KnownKinds& kinds,
                             const std::map<std::string, std::string>& recipes) {
  ZQ_TRY(std::string text, read_file_without_secrets(path));
  const auto look_up = [](const std::vector<std::string>& names) { return look_up_names(names, kLookUpTimeout); };
  ZQ_TRY(Cluster cluster, parse_cluster(std::move(text), path, kinds, look_up));
  ZQ_RETURN_IF_ERROR(refuse_health_checks(cluster));
  if (cluster.testbed) ZQ_RETURN_IF_ERROR(find_recipe(cluster, recipes));
  return cluster;
}

}  // namespace zq
