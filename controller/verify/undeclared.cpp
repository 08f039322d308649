#include "controller/verify/undeclared.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "agent/api/address_codec.h"
#include "agent/base/prefix_map.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

constexpr std::size_t kUndeclaredShown = 8;

// Maps the fingerprint of a payload to the nodes that saw it, keeping one node per node group.
using PayloadNodes = std::map<std::uint64_t, std::map<GroupId, NodeId>>;

bool is_request(std::uint64_t fingerprint) { return (fingerprint & 1U) == 0; }

// Returns a node of `from` and one of `to` that a fault separates.
std::optional<std::pair<NodeId, NodeId>> find_separated(const Plan& plan, const std::map<GroupId, NodeId>& from,
                                                        const std::map<GroupId, NodeId>& to) {
  for (const auto& [sender_group, sender] : from) {
    for (const auto& [receiver_group, receiver] : to) {
      if (plan.bypassable.contains({sender_group, receiver_group})) return {{sender, receiver}};
    }
  }
  return {};
}

std::optional<std::pair<NodeId, NodeId>> find_relayed(const Plan& plan, const PayloadNodes& sent,
                                                      const PayloadNodes& received) {
  for (const auto& [fingerprint, senders] : sent) {
    const auto arrived = received.find(fingerprint);
    if (arrived == received.end()) continue;
    // Servers that run the same program send equal responses, so equal responses do not prove that one was relayed.
    auto receivers = arrived->second;
    if (!is_request(fingerprint)) {
      std::erase_if(receivers, [&own = senders](const auto& receiver) { return own.contains(receiver.first); });
    }
    if (const auto pair = find_separated(plan, senders, receivers)) return pair;
  }
  return {};
}

}  // namespace

// A fingerprint that includes header fields does not tell a client from a server.
bool is_client_payload(std::uint64_t fingerprint) { return is_request(fingerprint) && fingerprint >> 63U == 0; }

void UndeclaredTraffic::add(NodeId node, const zonequake::EvidenceReply& reply) {
  for (const zonequake::Unattributed& uplink : reply.unattributed()) {
    for (const zonequake::Unattributed::UndeclaredPeer& undeclared_peer : uplink.undeclared_peers()) {
      const auto address = read_address(undeclared_peer.address(), "undeclared address");
      if (!address) continue;
      Talk& talk = talks_[*address][node];
      talk.sent.insert(undeclared_peer.sent().begin(), undeclared_peer.sent().end());
      talk.received.insert(undeclared_peer.received().begin(), undeclared_peer.received().end());
    }
  }
}

std::vector<UndeclaredAddress> UndeclaredTraffic::on_both_sides(const Plan& plan) const {
  // A load balancer may pass a request on from another address than the one at which it arrived.
  PayloadNodes requests;
  for (const auto& [address, talks] : talks_) {
    for (const auto& [node, talk] : talks) {
      for (const std::uint64_t payload : talk.received) {
        if (is_request(payload)) requests[payload].emplace(plan.schedules[node].group, node);
      }
    }
  }
  std::vector<UndeclaredAddress> found;
  for (const auto& [address, talks] : talks_) {
    std::map<GroupId, NodeId> nodes;
    PayloadNodes sent, received;
    for (const auto& [node, talk] : talks) {
      const GroupId group = plan.schedules[node].group;
      nodes.emplace(group, node);
      for (const std::uint64_t payload : talk.sent) sent[payload].emplace(group, node);
      for (const std::uint64_t payload : talk.received) received[payload].emplace(group, node);
    }
    auto relayed = find_relayed(plan, sent, received);
    if (!relayed) relayed = find_relayed(plan, sent, requests);
    if (const auto pair = relayed ? relayed : find_separated(plan, nodes, nodes)) {
      found.push_back({address, pair->first, pair->second, relayed.has_value()});
    }
  }
  return found;
}

std::vector<UndeclaredAddress> UndeclaredTraffic::clients_of_isolated_nodes(const Plan& plan) const {
  std::set<GroupId> open;  // groups that undeclared addresses still reach
  for (const auto& [sender, receiver] : plan.bypassable) open.insert(receiver);
  const auto is_isolated = [&](NodeId node) {
    return open.contains(plan.schedules[node].group) &&
           std::ranges::any_of(plan.faults, [&](const PlannedFault& fault) {
             return fault.packets && fault.impact.harmed.contains(node);
           });
  };
  std::vector<UndeclaredAddress> found;
  for (const auto& [address, talks] : talks_) {
    std::map<GroupId, NodeId> nodes;
    std::optional<NodeId> server;
    for (const auto& [node, talk] : talks) {
      nodes.emplace(plan.schedules[node].group, node);
      if (is_isolated(node) && std::ranges::any_of(talk.received, is_client_payload)) server = node;
    }
    if (server && !find_separated(plan, nodes, nodes)) found.push_back({address, *server, *server});
  }
  return found;
}

Findings assess_clients(const Cluster& cluster, const Plan& plan, const std::vector<UndeclaredAddress>& clients,
                        const QueryTargets& targets) {
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  const auto target = std::ranges::find_if(targets, [&](const auto& candidate) {
    const GroupId* const group = groups.find(candidate.first);
    return !candidate.first.means_this_machine() && (group == nullptr || plan.is_external(*group));
  });
  Findings findings;
  if (clients.empty() || target == targets.end()) return findings;
  findings.add({FindingCode::kPathAroundFault,
                fmt::format("{} is {}, and may have reached {} from the undeclared address {}; "
                            "if both addresses belong to one load balancer or proxy, declare all its addresses as one "
                            "[[external]] in the cluster file",
                            target->first.to_string(), target->second, cluster.nodes[clients.front().first].name,
                            clients.front().address.to_string())});
  return findings;
}

Findings assess_undeclared(const Cluster& cluster, const std::vector<UndeclaredAddress>& addresses,
                           const QueryTargets& targets) {
  Findings findings;
  std::vector<std::string> others;
  for (const UndeclaredAddress& found : addresses) {
    const std::string address = found.address.to_string();
    const std::string& first = cluster.nodes[found.first].name;
    const std::string& second = cluster.nodes[found.second].name;
    const auto target = targets.find(found.address);
    const char* const remedy = "declare it as [[external]] in the cluster file";
    if (found.relays) {
      findings.add(
          {FindingCode::kTrafficNotCovered, fmt::format("{0} relayed traffic from {1} to {2} around the fault; "
                                                        "{3}, or as an address of {2} if a router translates it",
                                                        address, first, second, remedy)});
    } else if (target != targets.end()) {
      findings.add(
          {FindingCode::kPathAroundFault, fmt::format("{} is {} and talks to both sides of the fault ({} and {}); {}",
                                                      address, target->second, first, second, remedy)});
    } else {
      others.push_back(fmt::format("{} ({} and {})", address, first, second));
    }
  }
  if (others.empty()) return findings;
  findings.add({FindingCode::kTrafficLeftOut, "undeclared addresses talk to both sides of the fault: " +
                                                  join_first(std::move(others), kUndeclaredShown)});
  return findings;
}

}  // namespace zq
