#include "agent/dataplane/gate/uplink.h"

#include <net/if.h>

#include <algorithm>
#include <set>

#include "agent/dataplane/gate/placement.h"
#include "agent/dataplane/gate/wireguard_watch.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/routes.h"

namespace zq {
namespace {

std::set<unsigned> indexes_of(const std::vector<Uplink>& uplinks) {
  std::set<unsigned> indexes;
  for (const Uplink& uplink : uplinks) indexes.insert(uplink.index);
  return indexes;
}

// Returns whether packets from this node's own containers or VMs may arrive on a gated device.
bool may_have_containers(const Surroundings& around, const Link& gated, bool is_only_gate) {
  const std::vector<Link>& links = around.links;
  if (gated.kind == "bridge") return true;
  if (gated.kind == "veth" || gated.kind == "netkit" || gated.kind == "tun") {
    const bool has_gateway = std::ranges::any_of(around.routes, [&](const Route& route) {
      return route.device == gated.index && route.gateway && !route.one_host;
    });
    if (is_port(links, gated.index) || !(is_only_gate || has_gateway)) return true;
  }
  // Packets from a container's macvlan to the node's own macvlan arrive through the NIC.
  return std::ranges::any_of(links, [&](const Link& link) {
    return (link.kind == "macvlan" || link.kind == "ipvlan") && link.lower != 0 &&
           way_out(links, {gated.index}, link.index) == WayOut::kGated;
  });
}

// Reads the node's devices and its routes. Leaves the routes empty if no peer is reachable.
Result<Surroundings> read_surroundings(NetlinkSocket& socket, const std::vector<IpAddress>& peers) {
  Surroundings around;
  around.nodes = {peers.begin(), peers.end()};
  ZQ_TRY(around.links, list_links(socket));
  ZQ_TRY(const auto groups, group_by_routes(socket, around.nodes));
  Ways ways;
  for (const std::set<IpAddress>& group : groups) {
    ZQ_TRY(const Ways of_first, list_ways(socket, around.links, {*group.begin()}));
    for (const auto& [way, first] : of_first) ways[way].insert(group.begin(), group.end());
  }
  if (ways.empty()) return around;
  for (const auto& [way, reached] : ways) {
    around.ways.insert(way);
    const auto link = std::ranges::find(around.links, way, &Link::index);
    if (link->kind != "wireguard") continue;
    ZQ_TRY(const auto ends, wireguard_ends(*link, reached, around.nodes));
    link->far_ends.assign(ends.begin(), ends.end());
  }
  ZQ_TRY(around.routes, list_routes(socket));
  return around;
}

}  // namespace

bool has_gone(const Uplink& uplink) {
  char name[IF_NAMESIZE];
  return uplink.may_go && ::if_indextoname(uplink.index, name) == nullptr;
}

Result<std::vector<Uplink>> resolve_uplinks(const std::vector<IpAddress>& peers) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const Surroundings around, read_surroundings(socket, peers));
  std::vector<Uplink> uplinks;
  if (around.ways.empty()) return uplinks;
  const std::set<unsigned> gates = place_gates(around);
  for (const unsigned index : gates) {
    const bool is_used = std::ranges::any_of(
        around.ways, [&](unsigned way) { return way_out(around.links, {index}, way) != WayOut::kUngated; });
    const Link& link = *find_link(around.links, index);
    uplinks.push_back({.device = link.name,
                       .index = index,
                       .may_go = !is_used,
                       .from_outside = !may_have_containers(around, link, gates.size() == 1)});
  }
  return uplinks;
}

Result<std::vector<Backstop>> resolve_backstops(const std::vector<Uplink>& uplinks, const std::vector<IpAddress>& peers,
                                                const std::set<IpAddress>& probed) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  std::vector<Backstop> backstops;
  // First check whether any tunnel could need a drop-only gate: most nodes have none, and route lookups are slow.
  Surroundings any_way;
  ZQ_TRY(any_way.links, list_links(socket));
  for (const Link& link : any_way.links) any_way.ways.insert(link.index);
  if (place_backstops(any_way, indexes_of(uplinks)).empty()) return backstops;
  ZQ_TRY(const Surroundings around, read_surroundings(socket, peers));
  ZQ_TRY(const Ways of_probes, list_ways(socket, around.links, probed));
  for (const unsigned index : place_backstops(around, indexes_of(uplinks))) {
    const bool is_probed = std::ranges::any_of(
        of_probes, [&](const auto& way) { return way_out(around.links, {index}, way.first) == WayOut::kGated; });
    backstops.push_back({{.device = find_link(around.links, index)->name, .index = index, .may_go = true}, is_probed});
  }
  return backstops;
}

Result<std::map<IpAddress, std::string>> ungated_ways(const std::vector<Uplink>& uplinks,
                                                      const std::vector<IpAddress>& peers,
                                                      const std::vector<IpAddress>& own) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  const std::set<unsigned> gates = indexes_of(uplinks);
  std::map<unsigned, WayOut> known;
  std::map<IpAddress, std::string> ungated;
  for (const IpAddress& peer : peers) {
    ZQ_TRY(const auto ways, list_ways(socket, links, {peer}, own));
    for (const auto& [way, reached] : ways) {
      const auto [entry, is_new] = known.try_emplace(way);
      if (is_new) entry->second = way_out(links, gates, way);
      if (entry->second == WayOut::kUngated) ungated[peer] = find_link(links, way)->name;
    }
  }
  return ungated;
}

Result<bool> is_in_tunnel(const std::vector<Uplink>& uplinks, const IpAddress& peer) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  ZQ_TRY(const auto ways, list_ways(socket, links, {peer}));
  return std::ranges::any_of(
      ways, [&](const auto& way) { return way_out(links, indexes_of(uplinks), way.first) == WayOut::kTunnel; });
}

}  // namespace zq
