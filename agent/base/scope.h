// Selects the packets between two groups of nodes to which a fault applies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace zq {

struct PortRange {
  std::uint16_t first = 0;
  std::uint16_t last = 0;  // inclusive
  auto operator<=>(const PortRange&) const = default;
};

inline constexpr std::uint16_t kDnsPort = 53;

inline constexpr std::size_t kMaxPortRanges = 8;  // total of the three port lists of a Scope
// Nodes can be connected by several networks. A node's first host address of each family is in network 1, its second in
// network 2, and so on. Prefixes and addresses beyond this limit belong to no network.
inline constexpr std::uint8_t kMaxNetworks = 8;
inline constexpr std::uint8_t kMaxPodSets = 8;  // different selections of pods in one run

// The range of Scope::larger_than in bytes. Ordinary node-to-node probes are below the minimum, even in tunnels.
inline constexpr std::uint16_t kLeastSizeLimit = 500;
inline constexpr std::uint16_t kGreatestSizeLimit = 16'000;

// Returns whether the protocol has ports at the same offset as TCP: TCP, UDP, SCTP, UDP-Lite and DCCP do.
[[nodiscard]] bool has_ports(std::uint8_t protocol);

// A packet selector that matches all packets by default. A packet must match one range of every non-empty port list.
// Later fragments of a datagram inherit the ports of the first; if they arrive before it, no port list matches them.
struct Scope {
  // IPPROTO_*; 0 = any. IPPROTO_ICMP matches ICMP and ICMPv6, except for neighbour discovery.
  std::uint8_t protocol = 0;
  std::vector<PortRange> ports;  // source or destination port
  std::vector<PortRange> source_ports;
  std::vector<PortRange> destination_ports;
  std::uint8_t network = 0;  // 1..kMaxNetworks: the network of either address; 0 = any
  // Matches IP packets that have more bytes than this on the wire, IP header included; 0 = any.
  std::uint16_t larger_than = 0;
  // Matches packets from or to a pod of this set (see PodAddresses): 1..kMaxPodSets; 0 = any packet.
  std::uint8_t pod_set = 0;
  std::string pods = {};  // describes `pod_set` in messages

  // Returns whether the scope has no condition other than `larger_than`.
  [[nodiscard]] bool all_flows() const {
    return protocol == 0 && network == 0 && pod_set == 0 && ports.empty() && source_ports.empty() &&
           destination_ports.empty();
  }
  [[nodiscard]] bool everything() const { return all_flows() && larger_than == 0; }
  auto operator<=>(const Scope&) const = default;
};

// Returns the bit that stands for a Scope::pod_set, or 0 for none.
[[nodiscard]] constexpr std::uint8_t pod_set_bit(std::size_t set) {
  return static_cast<std::uint8_t>((1U << set) >> 1U);
}

// Formats the scope: "all", "tcp ports 2181,2888-3888", "udp from 5000 to 53", "packets over 1400 bytes".
[[nodiscard]] std::string to_string(const Scope& scope);

}  // namespace zq
