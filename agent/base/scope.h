// Which packets between two groups of nodes a fault is about.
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

inline constexpr std::size_t kMaxPortRanges = 8;  // of a scope, all three lists together
// Nodes can be joined by several networks. A node's first host address of each family is in the
// first network, its second in the second, and so on. Addresses beyond the last network, and
// prefixes, are in none.
inline constexpr std::uint8_t kMaxNetworks = 8;

// The bounds of Scope::larger_than in bytes. Ordinary path probes are smaller than the least, also
// inside tunnels.
inline constexpr std::uint16_t kLeastSizeLimit = 500;
inline constexpr std::uint16_t kGreatestSizeLimit = 16'000;

// Whether packets of the protocol carry ports where TCP's do: TCP, UDP, SCTP, UDP-Lite, DCCP.
[[nodiscard]] bool has_ports(std::uint8_t protocol);

// The default is all packets. A packet matches when it is in one range of every list that is not
// empty. Later fragments of a datagram have the ports of the first, unless they overtake it: then a scope
// with ports does not match them.
struct Scope {
  // IPPROTO_*; 0 = any. IPPROTO_ICMP stands for ICMP of both families, neighbour discovery aside.
  std::uint8_t protocol = 0;
  std::vector<PortRange> ports;  // on either end of the packet
  std::vector<PortRange> source_ports;
  std::vector<PortRange> destination_ports;
  std::uint8_t network = 0;  // 1..kMaxNetworks: either end's address is in that one; 0 = any
  // Matches IP packets that have more bytes than this on the wire, IP header included; 0 = any.
  std::uint16_t larger_than = 0;

  // Whether it matches all packets, of any size or of the sizes that `larger_than` selects.
  [[nodiscard]] bool all_flows() const {
    return protocol == 0 && network == 0 && ports.empty() && source_ports.empty() &&
           destination_ports.empty();
  }
  [[nodiscard]] bool everything() const { return all_flows() && larger_than == 0; }
  auto operator<=>(const Scope&) const = default;
};

// "all", "tcp ports 2181,2888-3888", "udp from 5000 to 53", "tcp in network 2",
// "packets over 1400 bytes".
[[nodiscard]] std::string to_string(const Scope& scope);

}  // namespace zq
