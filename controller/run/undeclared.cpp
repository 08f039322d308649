#include "controller/run/undeclared.h"

#include <fmt/ranges.h>

#include "agent/api/address_codec.h"
#include "agent/base/list.h"
#include "agent/base/prefix_map.h"
#include "agent/base/text.h"
#include "agent/os/names.h"
#include "controller/plan/addresses/address_moves.h"
#include "controller/plan/scope_facts.h"
#include "controller/verify/exempted.h"
#include "results/verdict/scope/service_paths.h"

namespace zq {
namespace {

constexpr Nanos kTargetsTimeout = std::chrono::seconds(2);
constexpr std::chrono::milliseconds kListenFor = std::chrono::seconds(3);
constexpr Nanos kListenTimeout = kListenFor + std::chrono::seconds(10);

struct ResolvedTarget : SignalHub::Target {
  IpAddress address;
};

// Returns an entry for each address of each target. A host name is looked up where its query runs.
std::vector<ResolvedTarget> resolve_targets(const RunContext& run, const std::vector<SignalHub::Target>& targets) {
  std::vector<ResolvedTarget> resolved;
  std::vector<std::vector<std::string>> names(run.cluster.nodes.size());
  std::vector<std::string> own_names;
  for (const SignalHub::Target& target : targets) {
    if (const auto address = IpAddress::parse(target.host)) {
      resolved.push_back({target, *address});
    } else if (is_host_name(target.host)) {
      add_once(target.node == kController ? own_names : names[target.node], target.host);
    }
  }
  const auto add = [&](NodeId node, const std::string& name, const IpAddress& address) {
    for (const SignalHub::Target& target : targets) {
      if (target.node == node && target.host == name) resolved.push_back({target, address});
    }
  };
  for (const FoundName& found : look_up_names(own_names, kTargetsTimeout)) {
    for (const IpAddress& address : found.addresses) add(kController, found.name, address);
  }
  const auto replies = run.fleet.look_up(names, kTargetsTimeout);
  for (NodeId node = 0; node < replies.size(); ++node) {
    if (!replies[node]) continue;
    for (const zonequake::HostName& found : replies[node]->names()) {
      for (const std::string& text : found.addresses()) {
        if (const auto address = IpAddress::parse(text)) add(node, found.name(), *address);
      }
    }
  }
  return resolved;
}

std::vector<UsedAddress> entry_addresses(const RunContext& run, const Plan& plan) {
  std::vector<SignalHub::Target> targets = run.hub.targets();
  std::erase_if(targets, [](const SignalHub::Target& target) { return target.service.empty(); });
  std::vector<UsedAddress> all;
  for (const ResolvedTarget& target : resolve_targets(run, targets)) {
    all.push_back({.address = target.address,
                   .user = fmt::format("service '{}'", target.service),
                   .is_entry = true,
                   .from_controller = target.node == kController && !plan.controller});
  }
  return all;
}

// A new address of a name with a zone stays undeclared, because the faults have not applied to it.
void follow_names_without_zone(const RunContext& run, std::vector<UsedAddress>& used) {
  for (std::size_t index = 0; index < run.cluster.externals.size(); ++index) {
    const External& external = run.cluster.externals[index];
    if (!external.zone.empty() || external.names.empty()) continue;
    std::vector<SignalHub::Target> targets;
    for (const std::string& name : names_of(external.names)) {
      targets.push_back({kController, name, ""});
      for (const SignalHub::Target& own : run.hub.targets()) {
        if (lower_case(own.host) == name) targets.push_back(own);
      }
    }
    for (const ResolvedTarget& found : resolve_targets(run, targets)) {
      for (UsedAddress& use : used) {
        if (use.address == found.address) use.external = index;
      }
    }
  }
}

ServicePaths observe_service_paths(const RunContext& run, const Plan& plan, const NameServers& name_servers,
                                   const AddressFollower& addresses, const ObservedTraffic& traffic) {
  ServicePaths paths{entry_addresses(run, plan)};
  std::ranges::move(used_by_services(run.cluster, plan, traffic), std::back_inserter(paths.used));
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  std::erase_if(paths.used, [&](const UsedAddress& use) {
    if (groups.find(use.address) != nullptr) return false;
    if (use.address.means_this_machine()) return !use.from_controller;
    // A node replaces a cluster IP by the address of a pod before the packet reaches its gate.
    return addresses.moves().was_on_node(use.address) ||
           (!use.from_controller && run.cluster.cluster_ips.contains(use.address));
  });
  follow_names_without_zone(run, paths.used);
  for (const std::set<IpAddress>& servers : name_servers) paths.name_servers.insert(servers.begin(), servers.end());
  ExemptedTraffic exempted;
  for (const auto& [node, reply] : traffic.counters) exempted.add(run.cluster.nodes[node].name, reply);
  paths.exemptions = exempted.used(run.cluster);
  paths.entries = count_entry_traffic(run.cluster, plan, traffic);
  return paths;
}

}  // namespace

QueryTargets find_query_targets(const RunContext& run) {
  QueryTargets targets;
  for (const ResolvedTarget& target : resolve_targets(run, run.hub.targets()))
    targets.emplace(target.address, target.use);
  return targets;
}

Findings find_undeclared(const RunContext& run, const Plan& plan, const AddressFollower& addresses,
                         const std::map<NodeId, zonequake::EvidenceReply>& counters) {
  UndeclaredTraffic traffic;
  for (const auto& [node, reply] : counters) traffic.add(node, reply);
  std::vector<UndeclaredAddress> found = traffic.on_both_sides(plan);
  std::vector<UndeclaredAddress> clients = traffic.clients_of_isolated_nodes(plan);
  // Packet filters see a virtual IP as undeclared (not in the cluster file) while it moves or spans a partition.
  const auto is_virtual = [&](const auto& target) { return addresses.moves().was_on_node(target.address); };
  std::erase_if(found, is_virtual);
  std::erase_if(clients, is_virtual);
  if (found.empty() && clients.empty()) return {};
  QueryTargets targets = find_query_targets(run);
  std::erase_if(targets, [&](const auto& target) { return addresses.moves().was_on_node(target.first); });
  Findings findings = assess_undeclared(run.cluster, found, targets);
  findings.merge(assess_clients(run.cluster, plan, clients, targets));
  // The rule for services names what matters of the other addresses.
  if (run.experiment.verify.service_paths) findings.take(FindingEffect::kNote);
  return findings;
}

ScopeFacts observe_scope(const RunContext& run, const Preparation& preparation, const AddressFollower& addresses,
                         const ObservedTraffic& traffic) {
  std::optional<ServicePaths> paths;
  if (run.experiment.verify.service_paths)
    paths = observe_service_paths(run, preparation.plan, preparation.name_servers, addresses, traffic);
  return scope_facts(run.cluster, preparation.plan, traffic.placement, std::move(paths));
}

Status require_service_paths(const RunContext& run, const Preparation& preparation, const AddressFollower& addresses,
                             const RecordedConnections& connections) {
  ScopeFacts facts = observe_scope(run, preparation, addresses, {connections, preparation.pods.placement});
  const std::vector<std::string> texts = assess_service_paths(facts).findings.texts(FindingEffect::kInconclusive);
  if (texts.empty()) return {};
  run.recorder.put_scope(std::move(facts));  // the answer names the addresses to declare
  return run.log.end_with({FindingCode::kNotReady, fmt::format("{}; no fault was injected", fmt::join(texts, "; "))});
}

Result<std::vector<std::vector<IpAddress>>> listen_to_nodes(const RunContext& run) {
  run.listener.step(fmt::format("watching the nodes' traffic for {}", format_duration(kListenFor)));
  const std::vector<NodeDiagnosis> nodes = run.fleet.describe(kListenTimeout, kListenFor);
  if (const auto problems = common_obstacles(nodes); !problems.empty()) {
    return fail(ErrorCode::kUnavailable, "cannot watch the nodes' traffic: {}", problems.front());
  }
  std::vector<std::vector<IpAddress>> far_ends(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (const std::string& bytes : nodes[i].reply.talks_to()) {
      ZQ_TRY(const IpAddress address, read_address(bytes, "talks_to"));
      far_ends[i].push_back(address);
    }
  }
  return far_ends;
}

std::vector<UndeclaredAddress> find_undeclared(const Cluster& cluster, const Plan& plan, const Inventories& inventories,
                                               const std::vector<std::vector<IpAddress>>& far_ends) {
  PrefixMap<bool> known;
  for (const MappedPrefix& entry : plan.address_map) known.set(entry.prefix, true);
  for (const Exemption& exemption : cluster.exempt) {
    if (exemption.prefix && exemption.port == 0) known.set(*exemption.prefix, true);
  }
  const AddressMoves held(cluster, attribute_containers(cluster, inventories));
  UndeclaredTraffic traffic;
  for (NodeId node = 0; node < far_ends.size(); ++node) {
    for (const IpAddress& address : far_ends[node]) {
      if (known.find(address) == nullptr && !held.was_on_node(address)) traffic.add(node, address);
    }
  }
  return traffic.on_both_sides(plan);
}

}  // namespace zq
