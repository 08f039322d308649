// The address map of a run, which every agent receives: the group of each address prefix, the exemptions from faults,
// and the targets of a node's path probes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/base/ip.h"

namespace zq {

inline constexpr std::size_t kMaxExemptions = 32;

struct MappedPrefix {
  IpPrefix prefix;
  std::uint32_t group = 0;
  std::uint8_t network = 0;  // which of its node's networks it is in, from 1; 0 = none
  bool operator==(const MappedPrefix&) const = default;
};

// The numbers of the address groups that contain no nodes. They come after the groups of nodes, so 0 can mean "none".
struct ExternalGroups {
  std::uint32_t first = 0;
  // The group of all unicast addresses that the address map does not list.
  std::uint32_t outside = 0;
  // The group of packets that a node forwards between other nodes, and of its multicasts and broadcasts. The only fault
  // for this group is a drop, which imitates a node without power.
  std::uint32_t forwarded = 0;

  [[nodiscard]] bool contains(std::uint32_t group) const { return first != 0 && group >= first; }
  bool operator==(const ExternalGroups&) const = default;
};

// Traffic that faults do not affect. A packet must match all fields. The address may be the source or the destination.
// The port is the server's port: a client that happens to use the same port number does not match. ICMPv6 neighbour
// discovery is always exempt. Later fragments of a datagram are treated like the first, unless they arrive before it.
struct GateExemption {
  IpPrefix prefix;  // length 0 matches the whole address family; see any_address
  bool any_address = true;
  std::uint8_t protocol = 0;  // IPPROTO_*; 0 = any
  std::uint16_t port = 0;     // 0 = any
  bool operator==(const GateExemption&) const = default;
};

struct PathTarget {
  std::string node;
  IpAddress address;
  std::uint32_t group = 0;
  bool agentless = false;      // the target has no agent and is probed with ICMP echo requests
  std::uint16_t tcp_port = 0;  // if not 0: probe with TCP connection attempts instead of ICMP
  bool operator==(const PathTarget&) const = default;
};

// The addresses of the pods that network faults select, each with the pod_set_bit() of its sets. No bit means that the
// address may belong to another pod by now: faults spare it, and its traffic makes the run invalid.
using PodAddresses = std::map<IpAddress, std::uint8_t>;

// The difference between two address maps.
struct AddressMapChange {
  std::vector<MappedPrefix> put;  // prefixes that are new or have a new group or network
  std::vector<IpPrefix> gone;
  PodAddresses pods = {};  // all of them, not a difference
  bool operator==(const AddressMapChange&) const = default;
};
[[nodiscard]] AddressMapChange change_between(std::vector<MappedPrefix> from, std::vector<MappedPrefix> to);
// Applies the change to the address map and returns the result, sorted by prefix.
[[nodiscard]] std::vector<MappedPrefix> with_change(std::vector<MappedPrefix> address_map,
                                                    const AddressMapChange& change);

// Returns the SHA-256, in hex, of the sorted address map. Each entry is encoded as its 16-byte address, its mapped
// prefix length (1 byte), its network (1 byte) and its group (3 bytes, big endian).
[[nodiscard]] std::string hash_address_map(const std::vector<MappedPrefix>& address_map);

}  // namespace zq
