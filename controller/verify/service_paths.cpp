#include "controller/verify/service_paths.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "agent/base/list.h"
#include "controller/plan/addresses/externals.h"
#include "controller/verify/undeclared.h"

namespace zq {
namespace {

// DHCP, NTP and DHCPv6, which carry no requests.
constexpr std::array<std::uint16_t, 5> kManagementPorts{67, 68, 123, 546, 547};
constexpr std::uint16_t kSshPort = 22;

std::string describe_service_address(const ServiceAddress& target) {
  return fmt::format("service '{}' at {}", target.service, target.address.to_string());
}

Findings bypass_findings(const std::set<std::string>& texts) {
  Findings findings;
  for (const std::string& text : texts) findings.add({FindingCode::kServiceAroundFault, text});
  return findings;
}

// What the first side of a fault has besides nodes with agents.
struct UnfilteredPart {
  std::set<std::string> zones;
  std::set<GroupId> groups;
  std::vector<IpPrefix> hosts;  // in which a backend may run
};

UnfilteredPart unfiltered_part(const Cluster& cluster, const Plan& plan, const NodeSet& side,
                               const std::vector<ServiceAddress>& targets) {
  UnfilteredPart part;
  for (const NodeId id : side) {
    const Node& node = cluster.nodes[id];
    part.zones.insert(node.zone);
    if (node.has_agent()) continue;
    part.groups.insert(plan.schedules[id].group);
    part.hosts.insert(part.hosts.end(), node.addresses.begin(), node.addresses.end());
  }
  part.groups.merge(externals_in(plan, part.zones));
  for (const External& external : cluster.externals) {
    if (part.zones.contains(external.zone))
      part.hosts.insert(part.hosts.end(), external.addresses.begin(), external.addresses.end());
  }
  // A balancer with an address in each zone is not its own backend.
  for (const ServiceAddress& target : targets)
    std::erase_if(part.hosts, [&](const IpPrefix& host) { return host.contains(target.address); });
  for (const Zone& zone : cluster.zones) {
    if (part.zones.contains(zone.name)) part.hosts.insert(part.hosts.end(), zone.subnets.begin(), zone.subnets.end());
  }
  return part;
}

// Describes the declared hosts without an agent that survive a fault, and may forward requests to any address. A
// service's nodes may call any of them.
std::vector<std::string> unfiltered_survivors(const Cluster& cluster, const Plan& plan, const UnfilteredPart& lost) {
  std::vector<std::string> hosts;
  const auto has_agent = [&](NodeId id) { return cluster.nodes[id].has_agent(); };
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    if (!has_agent(id) && !lost.groups.contains(plan.schedules[id].group))
      hosts.push_back("node " + cluster.nodes[id].name);
  }
  for (const External& external : cluster.externals) {
    const bool is_filtered = external.backends && std::ranges::all_of(*external.backends, has_agent);
    if (!is_filtered && !lost.zones.contains(external.zone))
      hosts.push_back(fmt::format("external '{}'", external.name));
  }
  return hosts;
}

// Describes the services' programs that run where no agent filters packets. They may connect to any address.
std::vector<std::string> unfiltered_programs(const Cluster& cluster, const Plan& plan) {
  std::vector<std::string> programs;
  for (const ServiceSpec& service : cluster.services) {
    const bool is_at_controller = service.from_controller || service.from.empty();
    if (!service.command.empty() && is_at_controller && !plan.controller)
      programs.push_back(fmt::format("the program of service '{}' at the controller", service.name));
  }
  return programs;
}

}  // namespace

Findings assess_undeclared_services(const Plan& plan, const std::vector<ServiceAddress>& addresses) {
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  std::set<std::string> texts;
  for (const ServiceAddress& target : addresses) {
    // The controller's loopback is often a tunnel, as that of `kubectl port-forward`.
    const bool is_node = target.address.means_this_machine() ? !target.from_controller : target.was_on_node;
    if (is_node || groups.find(target.address) != nullptr) continue;
    texts.insert(describe_service_address(target) +
                 " is on no node; if that address forwards requests to the nodes, declare it as [[external]] in the "
                 "cluster file");
  }
  return bypass_findings(texts);
}

Findings assess_unfiltered_services(const Cluster& cluster, const Plan& plan,
                                    const std::vector<ServiceAddress>& addresses) {
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  std::set<std::string> texts;
  for (const PlannedFault& fault : plan.faults) {
    if (!fault.packets || fault.sides.empty()) continue;
    const UnfilteredPart lost = unfiltered_part(cluster, plan, fault.sides.front(), addresses);
    std::vector<std::string> senders = unfiltered_programs(cluster, plan);
    std::ranges::move(unfiltered_survivors(cluster, plan, lost), std::back_inserter(senders));
    for (const ServiceAddress& target : addresses) {
      const GroupId* const group = groups.find(target.address);
      if (group == nullptr || plan.has_agent(*group)) continue;
      const std::string what = describe_service_address(target);
      if (!lost.groups.contains(*group)) {
        const bool is_in_subnets =
            *group >= plan.groups.size() + cluster.externals.size();  // see add_external_groups()
        if (is_in_subnets) senders.push_back(what);
      } else if (target.from_controller) {
        texts.insert(fmt::format("the controller could still reach {}, as neither has an agent", what));
      }
    }
    if (lost.hosts.empty()) continue;
    for (const std::string& sender : senders) {
      texts.insert(
          fmt::format("{} could still reach {}, as neither has an agent", sender, lost.hosts.front().to_string()));
    }
  }
  return bypass_findings(texts);
}

Findings assess_exempt_services(const Plan& plan, const std::vector<UsedExemption>& used,
                                const std::vector<ServiceAddress>& addresses) {
  // Its source address is not known, so any exemption may be for it.
  const bool controller_sends = std::ranges::any_of(addresses, &ServiceAddress::from_controller);
  std::set<std::string> texts;
  const auto is_lost = [&](const std::string& node) {
    return std::ranges::any_of(plan.faults, [&](const PlannedFault& fault) { return fault.lost.contains(node); });
  };
  for (const UsedExemption& use : used) {
    const Exemption& exemption = use.exemption;
    if (contains(kManagementPorts, exemption.port)) continue;
    // An operator's login comes from outside, whereas a tunnel for requests has an end on a surviving node.
    if (exemption.port == kSshPort && std::ranges::all_of(use.nodes, is_lost)) continue;
    const auto is_covered = [&](const MappedPrefix& entry) { return exemption.prefix->overlaps(entry.prefix); };
    if (exemption.prefix && !controller_sends && std::ranges::none_of(plan.address_map, is_covered)) continue;
    texts.insert(fmt::format("requests may have passed through the exemption for {}", exemption.to_string()));
  }
  return bypass_findings(texts);
}

}  // namespace zq
