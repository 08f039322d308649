// Who talked to whom, as the agents sampled it a few times in each phase. Times are on the controller's monotonic
// clock, and addresses are those of IpAddress::to_string().
//
// An owner is the name of what has a socket: its pod, task, container or unit, or else its program. It is the same for
// all worker processes, and after a restart. It is empty if unknown, as for a closed socket or a forwarded connection.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agent/api/protocol.h"  // kOwnPrograms
#include "results/records/enum_names.h"

namespace zq {

// Bounds the work of the controller and the size of a recorded run, whatever the size of the cluster.
inline constexpr std::size_t kMostSampledNodes = 200;

enum class SocketKind { kTcp, kUdp, kUnix };
[[nodiscard]] inline std::string_view to_string(SocketKind kind) { return enum_name(kind); }

// One sample of a node's sockets. Its groups and listeners have the same `node` and `at_mono_ns`. A node without a
// sample is unknown.
struct ConnectionSample {
  std::string node;
  std::int64_t at_mono_ns = 0;
  std::int64_t interval_ns = 0;           // since the previous sample; 0 in the first, whose counters are all 0
  std::uint32_t omitted = 0;              // the groups and listeners beyond the limits
  std::vector<std::string> missing = {};  // what the agent could not read, and why

  bool operator==(const ConnectionSample&) const = default;
};

// The sockets of one owner to one destination or, if `inbound`, from one peer to one of its ports.
struct ConnectionGroup {
  std::string node;
  std::int64_t at_mono_ns = 0;
  std::string owner = {};
  std::string program = {};  // the name of the process, if known
  SocketKind kind = SocketKind::kTcp;
  bool inbound = false;
  std::string address = {};         // of the peer, after this node's NAT; the listener's path for kUnix
  std::uint16_t port = 0;           // always that of the server
  std::string peer_node = {};       // the node that has the address, which may be this one; empty = outside
  std::string dialed_address = {};  // the destination before NAT, if that changed it
  std::uint16_t dialed_port = 0;

  // Sockets at the time of the sample.
  std::uint32_t established = 0;  // for UDP: connected
  std::uint32_t connecting = 0;   // in SYN_SENT
  std::uint32_t closed = 0;       // in any later state, such as TIME_WAIT
  std::uint32_t stalled = 0;      // established, and retransmitting or facing a closed window
  std::uint32_t awaiting = 0;     // established, not stalled, and without a reply to data that it sent over 1 s ago

  // Counters for the sample's interval.
  std::uint32_t opened = 0;              // sockets in any state that the previous sample did not have
  std::uint64_t sent = 0, received = 0;  // TCP segments with data, without retransmissions
  std::uint64_t dropped = 0;             // packets to the peer that the gate dropped or rejected
  std::uint64_t attempts = 0;            // of those: SYNs and UDP datagrams

  bool operator==(const ConnectionGroup&) const = default;
};

// The listening sockets of one owner on one port, or its unconnected UDP sockets on a port that is not ephemeral.
struct ListenerRecord {
  std::string node;
  std::int64_t at_mono_ns = 0;
  std::string owner = {}, program = {};
  SocketKind kind = SocketKind::kTcp;
  // Empty = all of the host. A wildcard in a container has the container's addresses, and kUnix has the path.
  std::vector<std::string> addresses = {};
  std::uint16_t port = 0;
  std::uint32_t queued = 0, backlog = 0;  // connections that wait to be accepted, and their limit
  std::uint32_t established = 0;          // connections to it, also those of the agent
  std::uint32_t unread = 0;               // those of them with data that the owner has not read

  bool operator==(const ListenerRecord&) const = default;
};

// An address to which the clients of a service connected, or tried to.
struct ServiceEntry {
  std::string service, address;
  std::uint16_t port = 0;
  std::string node = {};  // that has the address; empty = outside

  bool operator==(const ServiceEntry&) const = default;
};

// The records of each node are in order of time.
struct RecordedConnections {
  std::vector<ConnectionSample> samples = {};
  std::vector<ConnectionGroup> groups = {};
  std::vector<ListenerRecord> listeners = {};
  std::vector<ServiceEntry> entries = {};

  bool operator==(const RecordedConnections&) const = default;
};

}  // namespace zq
