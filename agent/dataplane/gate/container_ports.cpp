#include "agent/dataplane/gate/container_ports.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <map>
#include <set>
#include <thread>

#include "agent/base/prefix_map.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/placement.h"
#include "agent/dataplane/netlink/addresses.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/neighbour_table.h"
#include "agent/os/clocks.h"
#include "agent/os/socket_address.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr Nanos kTimeLimit = std::chrono::milliseconds(500);
constexpr Nanos kPortPollInterval = std::chrono::milliseconds(20);
constexpr std::uint16_t kDiscardPort = 9;
// Above this number of neighbour entries (gc_thresh1), the kernel starts to evict those of other programs.
constexpr std::size_t kQueriedAtOnce = 100;
// Large routing tables change constantly, so DeviceWatch uses at most 1/kWatchShare of a CPU.
constexpr int kWatchShare = 20;

// Returns the bridge ports that lack a gate, on bridges where another port's traffic passes a gate.
std::set<unsigned> find_container_ports(const std::vector<Link>& links, const std::set<unsigned>& gates) {
  std::set<unsigned> joined;  // bridges with a port whose traffic passes a gate
  std::map<unsigned, unsigned> inside;
  for (const Link& port : links) {
    const Link* const bridge = find_link(links, port.master);
    if (bridge == nullptr || bridge->kind != "bridge") continue;
    const WayOut way = way_out(links, gates, port.index);
    if (way == WayOut::kGated) joined.insert(bridge->index);
    if (way == WayOut::kUngated) inside.emplace(port.index, bridge->index);
  }
  std::set<unsigned> container_ports;
  for (const auto& [port, bridge] : inside) {
    if (joined.contains(bridge)) container_ports.insert(port);
  }
  return container_ports;
}

// Returns the nodes that are on a directly attached subnet.
Result<std::vector<IpAddress>> find_near(NetlinkSocket& socket, const std::vector<Link>& links,
                                         const std::vector<IpAddress>& nodes) {
  ZQ_TRY(const auto own, list_addresses(socket, links));
  PrefixMap<bool> networks;
  for (const AssignedAddress& address : own) {
    networks.set(network_around(address.address, address.length), true);
  }
  std::vector<IpAddress> near;
  std::ranges::copy_if(nodes, std::back_inserter(near),
                       [&](const IpAddress& node) { return networks.find(node) != nullptr; });
  return near;
}

using Neighbours = std::map<IpAddress, Neighbour>;

// Returns the kernel's neighbour table entries for these addresses.
Result<Neighbours> find_neighbours(NetlinkSocket& socket, const std::set<IpAddress>& nodes) {
  ZQ_TRY(const std::vector<Neighbour> all, list_neighbours(socket));
  Neighbours neighbours;
  for (const Neighbour& neighbour : all) {
    if (nodes.contains(neighbour.address)) neighbours.insert_or_assign(neighbour.address, neighbour);
  }
  return neighbours;
}

// Updates or deletes a neighbour entry; `type` is RTM_*. Errors are ignored, because the entry may have expired.
void change_neighbour(NetlinkSocket& socket, int type, const IpAddress& address, const ndmsg& entry) {
  NetlinkMessage message(type, type == RTM_NEWNEIGH ? NLM_F_REPLACE : 0);
  message.header(entry);
  message.put_address(NDA_DST, address);
  (void)socket.request(message);
}

// Sends an empty datagram, which makes the kernel resolve the address by ARP or neighbour discovery.
Status trigger_resolution(const IpAddress& node) {
  const UniqueFd fd(::socket(node.is_v4() ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!fd) return fail_errno(errno, "cannot open a socket");
  const SocketAddress to = socket_address(node, kDiscardPort);
  (void)::sendto(fd.get(), nullptr, 0, MSG_DONTWAIT, reinterpret_cast<const sockaddr*>(&to.storage), to.length);
  return {};
}

// Resolves all addresses and returns the MAC addresses of the nodes that reply in time. The replies also refresh the
// bridge's forwarding table, which drops a host after a few minutes of silence.
Result<std::map<IpAddress, Mac>> resolve_macs(NetlinkSocket& socket, const std::set<IpAddress>& nodes, MonoTime until) {
  ZQ_TRY(const Neighbours before, find_neighbours(socket, nodes));
  for (const IpAddress& node : nodes) {
    const auto known = before.find(node);
    if (known != before.end() && known->second.learnt()) {
      ndmsg entry = known->second.entry;
      entry.ndm_state = NUD_PROBE;
      change_neighbour(socket, RTM_NEWNEIGH, node, entry);
    } else {
      ZQ_RETURN_IF_ERROR(trigger_resolution(node));
    }
  }
  Neighbours neighbours;
  for (bool is_last = false;;) {
    ZQ_TRY(neighbours, find_neighbours(socket, nodes));
    const bool pending =
        std::ranges::any_of(neighbours, [](const auto& neighbour) { return neighbour.second.pending(); });
    if (!pending || is_last) break;
    std::this_thread::sleep_for(kPortPollInterval);
    is_last = mono_now() >= until;
  }
  std::map<IpAddress, Mac> macs;
  for (const auto& [address, neighbour] : neighbours) {
    if (!neighbour.mac.empty()) macs.emplace(address, neighbour.mac);
    if (!before.contains(address)) {
      change_neighbour(socket, RTM_DELNEIGH, address, neighbour.entry);
    }
  }
  return macs;
}

// Returns the bridges' forwarding tables: the ports on which each MAC address was last seen.
Result<std::map<Mac, std::set<unsigned>>> list_heard(NetlinkSocket& socket) {
  NetlinkMessage message(RTM_GETNEIGH, 0);
  ndmsg table{};
  table.ndm_family = AF_BRIDGE;
  message.header(table);
  std::map<Mac, std::set<unsigned>> heard;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { heard.clear(); },
      [&](const nlmsghdr* header) {
        const auto* entry = static_cast<const ndmsg*>(nlmsg_data(header));
        const auto attributes = Attributes<NDA_MAX + 1>::of(header, sizeof(ndmsg));
        heard[attributes.bytes(NDA_LLADDR)].insert(static_cast<unsigned>(entry->ndm_ifindex));
      });
  ZQ_RETURN_IF_ERROR(answer.status("cannot list the bridge forwarding tables"));
  return heard;
}

Uplink container_port_at(const std::vector<Link>& links, unsigned port) {
  return {.device = find_link(links, port)->name, .index = port, .is_container_port = true, .may_go = true};
}

Result<Surroundings> list_links_and_routes() {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  Surroundings around;
  ZQ_TRY(around.links, list_links(socket));
  ZQ_TRY(around.routes, list_routes(socket));
  return around;
}

}  // namespace

Result<std::map<IpAddress, Uplink>> find_container_nodes(const std::vector<Uplink>& uplinks,
                                                         const std::vector<IpAddress>& nodes) {
  std::set<unsigned> gates;
  for (const Uplink& uplink : uplinks) gates.insert(uplink.index);
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  const std::set<unsigned> container_ports = find_container_ports(links, gates);
  std::map<IpAddress, Uplink> containers;
  if (container_ports.empty()) return containers;
  ZQ_TRY(const auto near, find_near(socket, links, nodes));
  const MonoTime until = mono_now() + kTimeLimit;
  std::map<IpAddress, Mac> macs;
  for (std::size_t first = 0; first < near.size(); first += kQueriedAtOnce) {
    const auto begin = near.begin() + static_cast<std::ptrdiff_t>(first);
    const std::size_t count = std::min(kQueriedAtOnce, near.size() - first);
    const std::set<IpAddress> some(begin, begin + static_cast<std::ptrdiff_t>(count));
    ZQ_TRY(auto found, resolve_macs(socket, some, until));
    macs.merge(found);
  }
  ZQ_TRY(const auto heard, list_heard(socket));
  for (const auto& [address, mac] : macs) {
    const auto ports = heard.find(mac);
    if (ports == heard.end()) continue;
    for (const unsigned port : ports->second) {
      if (container_ports.contains(port)) containers.emplace(address, container_port_at(links, port));
    }
  }
  return containers;
}

Result<std::vector<Uplink>> find_container_ports(const std::vector<Uplink>& uplinks,
                                                 const std::vector<IpAddress>& nodes) {
  ZQ_TRY(const auto containers, find_container_nodes(uplinks, nodes));
  std::map<unsigned, Uplink> container_ports;
  for (const auto& [node, container_port] : containers) container_ports.emplace(container_port.index, container_port);
  std::vector<Uplink> found;
  for (const auto& [index, container_port] : container_ports) found.push_back(container_port);
  return found;
}

Result<DeviceWatch> DeviceWatch::open(const std::vector<Uplink>& uplinks) {
  ZQ_TRY(auto notices, Notices::open(RTMGRP_LINK | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE));
  DeviceWatch watch(std::move(notices));
  for (const Uplink& uplink : uplinks) {
    if (!uplink.is_container_port) watch.gates_.insert(uplink.index);
    watch.has_containers_ = watch.has_containers_ || uplink.is_container_port;
    watch.known_.insert(uplink.index);
  }
  ZQ_TRY(const Surroundings around, list_links_and_routes());
  watch.known_.merge(place_backstops(around, watch.gates_));
  if (watch.has_containers_) watch.known_.merge(find_container_ports(around.links, watch.gates_));
  return watch;
}

Result<DeviceWatch::Fresh> DeviceWatch::poll() {
  ZQ_TRY(const bool reported, notices_.any());
  changed_ = changed_ || reported;
  if (!changed_ || mono_now() < next_scan_) return Fresh{};
  changed_ = false;
  const Nanos before = thread_cpu_time();
  auto fresh = take_new();
  next_scan_ = mono_now() + kWatchShare * (thread_cpu_time() - before);
  return fresh;
}

Result<DeviceWatch::Fresh> DeviceWatch::take_new() {
  ZQ_TRY(const Surroundings around, list_links_and_routes());
  const auto uplink_at = [&](unsigned index) {
    return Uplink{.device = find_link(around.links, index)->name, .index = index, .may_go = true};
  };
  Fresh fresh;
  for (const unsigned nic : find_ways_out(around)) {
    if (!known_.insert(nic).second) continue;
    fresh.uplinks.push_back(uplink_at(nic));
    gates_.insert(nic);
  }
  for (const unsigned tunnel : place_backstops(around, gates_)) {
    if (known_.insert(tunnel).second) fresh.backstops.push_back({uplink_at(tunnel)});
  }
  if (!has_containers_) return fresh;
  for (const unsigned port : find_container_ports(around.links, gates_)) {
    if (known_.insert(port).second) fresh.uplinks.push_back(container_port_at(around.links, port));
  }
  return fresh;
}

}  // namespace zq
