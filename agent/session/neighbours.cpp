#include "agent/session/neighbours.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cerrno>
#include <map>
#include <optional>

#include "agent/base/prefix_map.h"
#include "agent/dataplane/netlink/neighbour_table.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/netlink/routes.h"
#include "agent/os/clocks.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr Nanos kLongestListening = std::chrono::seconds(10);
constexpr std::size_t kMostFarEnds = 4096;

using IpHeader = std::array<std::uint8_t, 64>;  // fits the longest IPv4 header and two ports

bool has_tcp_port(const IpHeader& header, const std::set<std::uint32_t>& ports) {
  const bool v4 = header[0] / 16 == 4;
  if ((v4 ? header[9] : header[6]) != IPPROTO_TCP) return false;
  const std::size_t tcp = v4 ? (header[0] % 16U) * 4U : 40U;
  return ports.contains(boost::endian::load_big_u16(&header[tcp])) ||
         ports.contains(boost::endian::load_big_u16(&header[tcp + 2]));
}

// Returns the remote address of a unicast IP packet.
std::optional<IpAddress> far_end_of(const IpHeader& header, const sockaddr_ll& link) {
  if (link.sll_pkttype == PACKET_BROADCAST || link.sll_pkttype == PACKET_MULTICAST) return {};
  const bool sent = link.sll_pkttype == PACKET_OUTGOING;
  if (link.sll_protocol == htons(ETH_P_IP) && header[16] < 224) {
    return decode_address(std::span(header).subspan(sent ? 16U : 12U, 4));
  }
  if (link.sll_protocol == htons(ETH_P_IPV6) && header[24] != 0xff) {
    return decode_address(std::span(header).subspan(sent ? 24U : 8U, 16));
  }
  return {};
}

// Maps each neighbour to the declared external addresses that have the same MAC address on its link.
Result<GatewaysByAddress> find_external_aliases(NetlinkSocket& socket, const ArmOrder& order) {
  PrefixMap<bool> is_external;
  for (const MappedPrefix& entry : order.address_map)
    is_external.set(entry.prefix, order.external.contains(entry.group));
  struct Interface {
    std::set<IpAddress> addresses, externals;
    bool has_node = false;
  };
  std::map<std::pair<int, Mac>, Interface> interfaces;
  ZQ_TRY(const std::vector<Neighbour> neighbours, list_neighbours(socket));
  for (const Neighbour& neighbour : neighbours) {
    if (neighbour.mac.empty() || (neighbour.entry.ndm_state & NUD_NOARP) != 0) continue;
    Interface& interface = interfaces[{neighbour.entry.ndm_ifindex, neighbour.mac}];
    interface.addresses.insert(neighbour.address);
    const bool* const external = is_external.find(neighbour.address);
    if (external == nullptr) continue;
    if (!*external) interface.has_node = true;
    ZQ_TRY(const bool routed, is_behind_gateway(socket, neighbour.address));
    if (*external && !routed) interface.externals.insert(neighbour.address);
  }
  GatewaysByAddress aliases;
  for (const auto& [key, interface] : interfaces) {
    // Some clouds give all neighbours one MAC address, which then identifies no machine.
    if (interface.has_node) continue;
    for (const IpAddress& address : interface.addresses)
      aliases[address].insert(interface.externals.begin(), interface.externals.end());
  }
  return aliases;
}

// Adds the declared addresses of the machines that take the packets for `destination`. A route may name a gateway by
// another address, such as a link-local one, or name none if the gateway answers by proxy ARP.
std::set<IpAddress> with_aliases(std::set<IpAddress> gateways, const IpAddress& destination,
                                 const GatewaysByAddress& aliases) {
  const std::set<IpAddress> neighbours = gateways.empty() ? std::set{destination} : gateways;
  for (const IpAddress& neighbour : neighbours) {
    if (const auto found = aliases.find(neighbour); found != aliases.end())
      gateways.insert(found->second.begin(), found->second.end());
  }
  gateways.erase(destination);
  return gateways;
}

}  // namespace

Result<std::set<std::uint32_t>> find_routed_groups(const ArmOrder& order) {
  std::set<std::uint32_t> groups;
  for (const PathTarget& target : order.targets) {
    if (target.agentless) groups.insert(target.group);
  }
  if (groups.empty()) return groups;
  ZQ_TRY(auto socket, NetlinkSocket::open());
  for (const MappedPrefix& entry : order.address_map) {
    if (!groups.contains(entry.group)) continue;
    ZQ_TRY(const bool routed, is_behind_gateway(socket, entry.prefix.address()));
    if (!routed) groups.erase(entry.group);
  }
  return groups;
}

Result<std::vector<NextHop>> find_next_hops(const ArmOrder& order, const std::set<IpAddress>& undeclared) {
  std::map<std::uint32_t, std::set<IpAddress>> by_group;
  by_group[order.groups] = undeclared;
  for (const PathTarget& target : order.targets) by_group[target.group].insert(target.address);
  for (const MappedPrefix& entry : order.address_map) {
    if (order.external.contains(entry.group)) by_group[entry.group].insert(entry.prefix.address());
  }
  ZQ_TRY(auto socket, NetlinkSocket::open());
  std::set<IpAddress> all;
  for (const auto& [group, destinations] : by_group) all.insert(destinations.begin(), destinations.end());
  ZQ_TRY(const GatewaysByAddress gateways, find_gateways(socket, all, order.own));
  ZQ_TRY(const GatewaysByAddress aliases, find_external_aliases(socket, order));
  std::vector<NextHop> hops;
  for (const auto& [group, destinations] : by_group) {
    std::set<IpAddress> known;
    for (const IpAddress& destination : destinations) {
      for (const IpAddress& gateway : with_aliases(gateways.at(destination), destination, aliases)) {
        if (known.insert(gateway).second) hops.push_back({gateway, destination});
      }
    }
  }
  return hops;
}

Result<std::set<IpAddress>> listen_for_far_ends(const std::vector<Uplink>& uplinks, Nanos duration,
                                                const std::set<std::uint32_t>& exempt_ports) {
  const UniqueFd fd(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ALL)));
  if (!fd) return fail_errno(errno, "cannot capture packets on the node's interfaces");
  std::set<IpAddress> far_ends;
  const MonoTime until = mono_now() + std::min(duration, kLongestListening);
  while (mono_now() < until && far_ends.size() < kMostFarEnds) {
    pollfd readable{.fd = fd.get(), .events = POLLIN, .revents = 0};
    if (::poll(&readable, 1, poll_timeout(until)) <= 0) continue;
    IpHeader header{};
    sockaddr_ll link{};
    socklen_t size = sizeof link;
    if (::recvfrom(fd.get(), header.data(), header.size(), MSG_DONTWAIT, reinterpret_cast<sockaddr*>(&link), &size) <
            0 ||
        std::ranges::count(uplinks, static_cast<unsigned>(link.sll_ifindex), &Uplink::index) == 0) {
      continue;
    }
    if (has_tcp_port(header, exempt_ports)) continue;
    if (const auto address = far_end_of(header, link)) far_ends.insert(*address);
  }
  return far_ends;
}

}  // namespace zq
