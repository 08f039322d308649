// Joins the samples of all nodes into links between programs. The diagnosis and the dependency map both build on them.
//
// This folder works out what the sampled connections show: links between programs, the paths of requests, risks and
// lasting damage.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "agent/api/task_owner.h"
#include "results/records/connections.h"
#include "results/records/recorded_plan.h"

namespace zq {

// An owner of sockets on a node. An empty node is outside the cluster, and an empty owner is unknown.
struct Party {
  std::string node = {}, owner = {};

  // A pod has a network namespace of its own, so even its closed sockets have their owner.
  [[nodiscard]] bool is_pod() const { return owner.starts_with(std::string(kPodOwner) + " "); }
  [[nodiscard]] bool is_task() const { return owner.starts_with(std::string(kTaskOwner) + " "); }
  [[nodiscard]] bool is_of_user() const { return !owner.empty() && owner != kOwnPrograms; }
  auto operator<=>(const Party&) const = default;
};

// A server that took over from a suspect's peer.
struct NewLeader {
  std::string node;
  Nanos after{};  // since the start of the faults
};

// A port of a server, as packets between nodes name it. For kUnix, the address is a path.
struct ServerPort {
  SocketKind kind = SocketKind::kTcp;
  std::string address = {};
  std::uint16_t port = 0;
  auto operator<=>(const ServerPort&) const = default;
};

// All that one party's node saw of its connections with one peer.
struct PartyLink {
  Party party, peer;
  bool inbound = false;  // `party` is the server
  ServerPort to = {};    // if `inbound`, the address is that of the peer
  // They point into the argument of party_links(). One sample may have several.
  std::vector<const ConnectionGroup*> groups = {};
  std::vector<const ConnectionGroup*> at_server = {};  // the inbound groups of the same connections
};

// Returns the links ordered by party. Sockets without an owner count for the only owner on their node that ever used
// their destination, or else their port, unless that is a pod or they lead to the entry of a service. Those to a
// translated entry count for kOwnPrograms. A connection that only its server saw also yields a link from its client's
// node, without groups, so the links that are not inbound are the whole graph within the cluster. Its address is empty
// if no node saw it.
[[nodiscard]] std::vector<PartyLink> party_links(const RecordedConnections& connections);

// Returns a link without groups to each address of the service. Its party is kOwnPrograms on no node.
[[nodiscard]] std::vector<PartyLink> entry_links(const RecordedConnections& connections, const std::string& service);
// Returns the parties in the cluster to which the service's clients connect, also through NAT.
[[nodiscard]] std::set<Party> entry_parties(const RecordedConnections& connections, const std::string& service);

// Returns whether a program of the user accepts TCP connections there, and not only on loopback.
[[nodiscard]] bool listens_to_other_hosts(const ListenerRecord& listener);
// Returns whether `owner` may get the requests of a service on that port.
[[nodiscard]] bool may_bring_requests(SocketKind kind, std::uint16_t port, const std::string& owner);
// Returns the servers that get such connections over an inbound link that `is_caller` accepts.
[[nodiscard]] std::set<Party> servers_called_from(std::span<const PartyLink> links,
                                                  const std::function<bool(const PartyLink&)>& is_caller);

// The consumers of a broker get at least this many messages for each request that needs them.
inline constexpr double kShareOfConsumer = 0.1;

// How a party is reached from an entry.
struct PartyReach {
  unsigned guesses = 0;  // steps on the way that requests need not take, such as to a socket without an owner
  unsigned hops = 0;
  auto operator<=>(const PartyReach&) const = default;
};
// Follows the links from clients to servers, but not onward from the nodes in `lost`.
[[nodiscard]] std::map<Party, PartyReach> reached_parties(std::span<const PartyLink> links,
                                                          const std::set<Party>& entries,
                                                          const std::set<std::string>& lost = {});

// Listeners on the same port are instances of one server, unless their programs are known to differ.
[[nodiscard]] inline bool may_be_same_program(const std::string& program, const std::string& other) {
  return program.empty() || other.empty() || program == other;
}

// Tells which pairs of nodes one fault came between, whatever its ports are.
class FaultDivide {
 public:
  explicit FaultDivide(const RecordedFault& fault);
  // A fault of processes or of DNS separates its targets, as peers, from every node.
  [[nodiscard]] bool separates(const std::string& node, const std::string& peer) const;

 private:
  std::set<std::string> hit_;
  bool harms_servers_;
  std::map<std::string, std::size_t> side_of_;
};

}  // namespace zq
