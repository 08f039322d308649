#include "controller/verify/unattributed.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "agent/api/address_codec.h"
#include "agent/base/prefix_map.h"
#include "agent/toml/hint.h"
#include "controller/plan/faults.h"
#include "controller/verify/path_matrix.h"

namespace zq {
namespace {

constexpr std::size_t kUndeclaredPeersShown = 10;
constexpr std::size_t kPlacesShown = 4;

// Lists the interfaces with the most packets first, and abbreviates the rest.
std::string some_places(std::vector<std::pair<std::uint64_t, std::string>> places) {
  std::ranges::stable_sort(places, std::ranges::greater{}, [](const auto& entry) { return entry.first; });
  std::vector<std::string> names;
  names.reserve(places.size());
  for (const auto& [packets, place] : places) names.push_back(place);
  return list_names(names, kPlacesShown);
}

}  // namespace

void UnattributedTraffic::PacketTally::add(const std::string& place, std::uint64_t more) {
  if (more == 0) return;
  packets += more;
  const auto known = std::ranges::find(places, place, [](const auto& entry) { return entry.second; });
  if (known == places.end()) {
    places.emplace_back(more, place);
  } else {
    known->first += more;
  }
}

void UnattributedTraffic::add(const std::string& node, const zonequake::EvidenceReply& reported) {
  for (const zonequake::Unattributed& of_uplink : reported.unattributed()) add_uplink(node, of_uplink);
  to_many_[node].routed_groups.insert(reported.routed_groups().begin(), reported.routed_groups().end());
}

void UnattributedTraffic::add_uplink(const std::string& node, const zonequake::Unattributed& reported) {
  const std::string place = fmt::format("{} of {}", reported.device(), node);
  if (reported.unreadable_packets() > 0) {
    unreadable_[reported.unreadable_protocol()].add(place, reported.unreadable_packets());
  }
  if (reported.hidden_packets() > 0) {
    hidden_[reported.hidden_protocol()].add(place, reported.hidden_packets());
  }
  tunnelled_.add(place, reported.tunnelled_packets());
  to_many_[node].packets += reported.group_packets();
  to_many_[node].routable += reported.routable_group_packets();
  of_undeclared_peers_ += reported.undeclared_packets();
  for (const zonequake::Unattributed::UndeclaredPeer& undeclared_peer : reported.undeclared_peers()) {
    if (const auto address = read_address(undeclared_peer.address(), "undeclared address")) {
      undeclared_peers_[*address].add(place, undeclared_peer.packets());
      if (!undeclared_peer.only_sent_to_nodes()) unfiltered_peers_.insert(*address);
    }
  }
}

Findings UnattributedTraffic::findings(const Plan& plan, const Cluster& cluster, const std::set<IpPrefix>& left_out,
                                       const std::map<IpAddress, std::string>& unlisted) const {
  Findings findings;
  for (const auto& [address, counted] : undeclared_peers_) {
    const auto member = unlisted.find(address);
    if (member == unlisted.end()) continue;
    findings.add(
        {FindingCode::kTrafficNotCovered,
         fmt::format("{} at {}, which is missing from {}: {} of its packets passed {} during the fault; "
                     "add it to the file as a node, or list its address under [[exempt]], which no fault affects",
                     member->second, address.to_string(), cluster.path, counted.packets, some_places(counted.places))});
  }
  for (const auto& [protocol, counted] : unreadable_) {
    findings.add({FindingCode::kTrafficNotReadable,
                  fmt::format("{} packets that the packet filter cannot parse (EtherType {:#06x}) passed {} during "
                              "the fault; their source and destination are unknown",
                              counted.packets, protocol, some_places(counted.places))});
  }
  for (const auto& [protocol, counted] : hidden_) {
    findings.add({FindingCode::kTrafficNotReadable,
                  fmt::format("{} packets with unreadable ports (IP protocol {}) passed {} during a fault on specific "
                              "ports, protocols or pods; it is unknown whether the fault should have hit them",
                              counted.packets, protocol, some_places(counted.places))});
  }
  if (tunnelled_.packets > 0) {
    findings.add({FindingCode::kTrafficNotReadable,
                  fmt::format("{} packets that should have been impaired passed {} in a tunnel that hides their ports "
                              "or their final destination; add the nodes' tunnel addresses to the cluster file as a "
                              "network, so that zonequake's probes test the tunnel, and apply the fault to all ports",
                              tunnelled_.packets, some_places(tunnelled_.places))});
  }
  findings.merge(find_multicast(plan, cluster, plan.untreated));
  PrefixMap<IpPrefix> hidden_homes;  // only the widest of nested networks, which sorts first
  for (const IpPrefix& home : left_out) {
    if (hidden_homes.find(home.address()) == nullptr) hidden_homes.set(home, home);
  }
  std::map<IpPrefix, PacketTally> of_homes;
  const bool all_have_gates = std::ranges::all_of(cluster.nodes, &Node::has_agent);
  for (const auto& [address, counted] : undeclared_peers_) {
    const IpPrefix* const home = hidden_homes.find(address);
    if (home == nullptr) continue;
    // Masquerading lets some packets out with a container's own address. The sender's gate has applied the faults to
    // them, because it knew their destination.
    if (all_have_gates && !unfiltered_peers_.contains(address)) continue;
    for (const auto& [packets, place] : counted.places) of_homes[*home].add(place, packets);
  }
  for (const auto& [home, counted] : of_homes) {
    findings.add({FindingCode::kTrafficNotCovered,
                  fmt::format("{} packets passed {} from or to {} during the fault and cannot be assigned to a node, "
                              "because several nodes use that range internally; if other nodes can reach these "
                              "addresses, list each node's part of the range in the cluster file",
                              counted.packets, some_places(counted.places), home.to_string())});
  }
  return findings;
}

Findings UnattributedTraffic::find_multicast(const Plan& plan, const Cluster& cluster,
                                             const std::vector<UntreatedMulticast>& untreated) const {
  Findings findings;
  const NodeIndex nodes(cluster);
  for (const auto& [name, sent] : to_many_) {
    const auto sender = nodes.find(name);
    std::vector<std::string> receivers;
    std::uint64_t packets = 0;
    for (const UntreatedMulticast& boundary : untreated) {
      if (!sender || plan.schedules[*sender].group != boundary.from) continue;
      const auto arriving = sent.routed_groups.contains(boundary.to) ? sent.routable : sent.packets;
      if (arriving == 0) continue;
      packets = std::max(packets, arriving);
      receivers.push_back(
          fmt::format("{} ({})", list_nodes(cluster, plan.groups[boundary.to], kPlacesShown), boundary.why));
    }
    if (receivers.empty()) continue;
    findings.add(
        {FindingCode::kTrafficNotCovered,
         fmt::format(
             "{} multicast or broadcast packets from {} were sent during the fault and cannot be "
             "filtered at {}; if no system needs them, exempt their ports from faults ([[exempt]] in the cluster file)",
             packets, name, fmt::join(receivers, ", ")),
         name});
  }
  return findings;
}

std::vector<std::string> UnattributedTraffic::lines() const {
  if (of_undeclared_peers_ == 0) return {};
  std::vector<std::pair<IpAddress, PacketTally>> most(undeclared_peers_.begin(), undeclared_peers_.end());
  std::ranges::stable_sort(most, std::ranges::greater{},
                           [](const auto& undeclared_peer) { return undeclared_peer.second.packets; });
  if (most.size() > kUndeclaredPeersShown) most.resize(kUndeclaredPeersShown);
  std::vector<std::string> names;
  names.reserve(most.size());
  for (const auto& [address, counted] : most) {
    names.push_back(fmt::format("{} ({} on {})", address.to_string(), counted.packets, some_places(counted.places)));
  }
  return {fmt::format("{} packets from or to undeclared addresses passed during the fault: {}", of_undeclared_peers_,
                      fmt::join(names, ", "))};
}

Findings assess_ungated(const Plan& plan, const std::set<std::pair<NodeId, std::string>>& ungated) {
  std::vector<std::string> nics;
  for (const auto& [node, nic] : ungated) {
    if (!plan.schedules[node].entries.empty()) nics.push_back(nic);
  }
  Findings findings;
  if (nics.empty()) return findings;
  findings.add({FindingCode::kTrafficNotCovered,
                fmt::format("faults cannot filter interfaces that belong directly to containers: {}; exempt their "
                            "addresses from faults ([[exempt]] in the cluster file) if no system needs them, or make "
                            "each container a node "
                            "with an agent",
                            join_first(std::move(nics), kPlacesShown))});
  return findings;
}

}  // namespace zq
