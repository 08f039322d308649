#include "agent/dataplane/gate/wireguard_watch.h"

#include <algorithm>

#include "agent/dataplane/netlink/routes.h"
#include "agent/dataplane/netlink/wireguard.h"

namespace zq {

Result<std::set<IpAddress>> wireguard_ends(const Link& device, const std::set<IpAddress>& reached,
                                           const std::set<IpAddress>& nodes) {
  ZQ_TRY(const auto peers, list_wireguard_peers(device.index));
  const auto ends = find_outer_ends(peers, reached);
  const auto leads_to_node = [&](const auto& end) { return nodes.contains(end.second); };
  const auto direct = std::ranges::find_if(ends, leads_to_node);
  const auto relayed = std::ranges::find_if_not(ends, leads_to_node);
  if (direct != ends.end() && relayed != ends.end()) {
    return fail(ErrorCode::kRefused,
                "WireGuard device {} reaches {} directly, but {} through {}, which is not a node's address, so a "
                "fault would miss one node or apply twice; if that address belongs to the second node, add it to the "
                "node in the cluster file",
                device.name, direct->first.to_string(), relayed->first.to_string(), relayed->second.to_string());
  }
  std::set<IpAddress> outer;
  for (const auto& [inner, end] : ends) outer.insert(end);
  return outer;
}

Result<WireguardWatch> WireguardWatch::open(const std::set<IpAddress>& nodes) {
  WireguardWatch watch;
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  const bool any = std::ranges::any_of(links, [](const Link& link) { return link.kind == "wireguard"; });
  if (!any) return watch;
  watch.nodes_ = nodes;
  ZQ_TRY(const Ways ways, list_ways(socket, links, nodes));
  for (const auto& [index, reached] : ways) {
    const Link& device = *find_link(links, index);
    if (device.kind != "wireguard") continue;
    ZQ_TRY(const auto ends, wireguard_ends(device, reached, nodes));
    const bool relayed = !ends.empty() && !nodes.contains(*ends.begin());
    watch.ways_.push_back({device, reached, relayed});
  }
  return watch;
}

Result<std::vector<std::string>> WireguardWatch::poll() const {
  std::vector<std::string> found;
  for (const Way& way : ways_) {
    ZQ_TRY(const auto peers, list_wireguard_peers(way.device.index));
    for (const auto& [inner, outer] : find_outer_ends(peers, way.reached)) {
      if (nodes_.contains(outer) != way.relayed) continue;
      found.push_back(fmt::format("the WireGuard endpoint for {} on {} changed to {}, {}", inner.to_string(),
                                  way.device.name, outer.to_string(),
                                  way.relayed ? "which is a node, so the tunnel's packets now pass the packet filter "
                                                "twice: on the WireGuard device and on the NIC"
                                              : "which is not a node, so the packet filter cannot attribute the "
                                                "tunnel's packets to a node and faults miss them"));
      break;
    }
  }
  return found;
}

}  // namespace zq
