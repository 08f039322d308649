// Assesses the packets that passed the nodes' interfaces during a fault and belong to no known node. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent.pb.h"
#include "agent/base/ip.h"
#include "controller/verify/evidence.h"

namespace zq {

class UnattributedTraffic {
 public:
  void add(const std::string& node, const zonequake::EvidenceReply& reported);

  // Returns findings for unfiltered packets that a fault perhaps should have hit, which leaves the fault unproven.
  // `left_out` is Attribution::left_out: networks inside nodes that are not in the address map. `unlisted` has the
  // system members that are missing from the cluster file, as in "swarm lists b3".
  [[nodiscard]] Findings findings(const Plan& plan, const Cluster& cluster, const std::set<IpPrefix>& left_out,
                                  const std::map<IpAddress, std::string>& unlisted = {}) const;
  // Returns a finding for each node whose multicast may have escaped a fault. findings() includes Plan::untreated.
  [[nodiscard]] Findings find_multicast(const Plan& plan, const Cluster& cluster,
                                        const std::vector<UntreatedMulticast>& untreated) const;
  // Returns whether a gate passed packets of this undeclared address during a fault.
  [[nodiscard]] bool has_peer(const IpAddress& address) const { return undeclared_peers_.contains(address); }
  // Returns informational messages about the traffic of undeclared addresses.
  [[nodiscard]] std::vector<std::string> lines() const;

 private:
  struct PacketTally {
    std::uint64_t packets = 0;
    std::vector<std::pair<std::uint64_t, std::string>> places;  // "eth0 of a1"

    void add(const std::string& place, std::uint64_t more);
  };
  void add_uplink(const std::string& node, const zonequake::Unattributed& reported);

  std::map<std::uint32_t, PacketTally> unreadable_;  // by EtherType
  std::map<std::uint32_t, PacketTally> hidden_;      // by IP protocol
  struct SentToMany {
    std::uint64_t packets = 0, routable = 0;
    std::set<GroupId> routed_groups;  // agentless node groups that are behind a router
  };
  std::map<std::string, SentToMany> to_many_;  // multicast and broadcast, by sending node
  PacketTally tunnelled_;
  std::map<IpAddress, PacketTally> undeclared_peers_;
  std::set<IpAddress> unfiltered_peers_;  // those that did not only send to the addresses of nodes
  std::uint64_t of_undeclared_peers_ = 0;
};

// Returns a finding if a node with a network fault has container interfaces without our packet filter.
[[nodiscard]] Findings assess_ungated(const Plan& plan, const std::set<std::pair<NodeId, std::string>>& ungated);

}  // namespace zq
