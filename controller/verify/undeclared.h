// Finds the undeclared addresses that talk to both sides of a fault. Such an address belongs to no node, zone or
// [[external]], so the fault ignores its packets, and it can relay traffic around the fault. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent.pb.h"
#include "agent/base/ip.h"
#include "agent/base/prefix_map.h"
#include "controller/plan/plan.h"
#include "results/records/findings.h"

namespace zq {

// Maps the addresses that checks and systems' queries connect to onto their use: "the target of check 'shop'".
using QueryTargets = std::map<IpAddress, std::string>;

struct UndeclaredAddress {
  IpAddress address;
  NodeId first = 0, second = 0;  // two nodes that it talks to, with a fault between them
  bool relays = false;           // the address forwarded a payload from `first` to `second`
};

// Returns whether a fingerprint in zonequake::Unattributed is certainly that of a client's payload.
[[nodiscard]] bool is_client_payload(std::uint64_t fingerprint);

class UndeclaredTraffic {
 public:
  // Adds the traffic with undeclared addresses that the node's packet filter counted while faults were in force.
  void add(NodeId node, const zonequake::EvidenceReply& reply);
  // Notes that the node talks to the address.
  void add(NodeId node, const IpAddress& address) { talks_[address][node]; }

  // Returns, sorted, the addresses that talk to both sides of a fault that ignores them (see Plan::bypassable).
  [[nodiscard]] std::vector<UndeclaredAddress> on_both_sides(const Plan& plan) const;
  // Returns the addresses that send requests to nodes that a fault isolates, and talk to no node on the other side.
  // `first` and `second` are such a node.
  [[nodiscard]] std::vector<UndeclaredAddress> clients_of_isolated_nodes(const Plan& plan) const;

 private:
  struct Talk {
    std::set<std::uint64_t> sent, received;  // fingerprints of payloads
  };
  std::map<IpAddress, std::map<NodeId, Talk>> talks_;
};

// Returns a finding that prevents a pass for each address that relays traffic or that a check connects to, and one
// note that lists the other addresses.
[[nodiscard]] Findings assess_undeclared(const Cluster& cluster, const std::vector<UndeclaredAddress>& addresses,
                                         const QueryTargets& targets);

// Returns a finding that prevents a pass if a check or query connects to a non-node address while undeclared `clients`
// reach isolated nodes: a load balancer may connect to its backends from another address than the one it listens on.
[[nodiscard]] Findings assess_clients(const Cluster& cluster, const Plan& plan,
                                      const std::vector<UndeclaredAddress>& clients, const QueryTargets& targets);

}  // namespace zq
