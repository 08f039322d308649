#include "agent/dataplane/netlink/routes.h"

#include <fmt/ranges.h>
#include <linux/fib_rules.h>
#include <linux/nexthop.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>

#include "agent/base/ip.h"
#include "agent/base/prefix_map.h"

namespace zq {
namespace {

using RouteAttributes = Attributes<RTA_MAX + 1>;

bool names_gateway(const RouteAttributes& attributes) {
  return attributes[RTA_GATEWAY] != nullptr || attributes[RTA_VIA] != nullptr;
}

// Calls `take` for each next hop of a route, with its device and its attributes.
void for_each_hop(const RouteAttributes& route, const std::function<void(unsigned, const RouteAttributes&)>& take) {
  if (const std::uint32_t device = route.u32(RTA_OIF); device != 0) {
    take(device, route);
  }
  nlattr* multipath = route[RTA_MULTIPATH];
  if (multipath == nullptr) return;
  auto left = static_cast<std::size_t>(nla_len(multipath));
  const auto* hop = static_cast<const rtnexthop*>(nla_data(multipath));
  while (left >= sizeof *hop && hop->rtnh_len >= sizeof *hop && hop->rtnh_len <= left) {
    RouteAttributes attributes;
    nla_parse(attributes.by_type, RTA_MAX, reinterpret_cast<nlattr*>(const_cast<rtnexthop*>(hop + 1)),
              static_cast<int>(hop->rtnh_len - sizeof *hop), nullptr);
    take(static_cast<unsigned>(hop->rtnh_ifindex), attributes);
    const std::size_t step = std::min<std::size_t>(RTNH_ALIGN(hop->rtnh_len), left);
    left -= step;
    hop = reinterpret_cast<const rtnexthop*>(reinterpret_cast<const char*>(hop) + step);
  }
}

// Returns whether the error of a route lookup means that the address is unreachable.
bool means_unreachable(int error) {
  return error == ENETUNREACH || error == EHOSTUNREACH || error == EACCES || error == EINVAL || error == ENETDOWN;
}

// Passes the route for the address to `take`, unless the address is unreachable or local.
Status look_up(NetlinkSocket& socket, const IpAddress& address, const WaySearch& search,
               const std::function<void(const RouteAttributes&)>& take) {
  NetlinkMessage message(RTM_GETROUTE, 0);
  rtmsg header{};
  header.rtm_family = static_cast<unsigned char>(address.is_v4() ? AF_INET : AF_INET6);
  header.rtm_dst_len = static_cast<unsigned char>(address.is_v4() ? 32 : 128);
  if (search.source) header.rtm_src_len = header.rtm_dst_len;
  // Request the route itself instead of one resolved path, so that a multipath route lists all its devices.
  header.rtm_flags = RTM_F_FIB_MATCH;
  message.header(header);
  message.put_address(RTA_DST, address);
  if (search.source) message.put_address(RTA_SRC, *search.source);
  if (search.vrf != 0) message.put(RTA_OIF, search.vrf);
  const NetlinkAnswer answer = socket.request(message, [&](const nlmsghdr* received) {
    if (received->nlmsg_type != RTM_NEWROUTE) return;
    if (static_cast<const rtmsg*>(nlmsg_data(received))->rtm_type == RTN_LOCAL) return;
    take(RouteAttributes::of(received, sizeof(rtmsg)));
  });
  if (means_unreachable(answer.error)) return {};
  return answer.status("cannot look up the route to " + address.to_string());
}

// Returns the gateway of a next hop. RTA_VIA has one of another address family than the route's.
std::optional<IpAddress> gateway_of_hop(const RouteAttributes& hop) {
  const std::vector<std::uint8_t> via = hop.bytes(RTA_VIA);
  if (via.size() <= sizeof(sa_family_t)) return hop.address(RTA_GATEWAY);
  return decode_address(std::span(via).subspan(sizeof(sa_family_t)));
}

// The gateways of each object of `ip nexthop`, by its ID. A route may have only that ID.
using NexthopObjects = std::map<std::uint32_t, std::set<IpAddress>>;

Result<NexthopObjects> list_nexthop_objects(NetlinkSocket& socket) {
  NexthopObjects objects;
  std::set<std::pair<std::uint32_t, std::uint32_t>> memberships;
  const auto take = [&](const nlmsghdr* header) {
    if (header->nlmsg_type != RTM_NEWNEXTHOP) return;
    const auto attributes = Attributes<NHA_MAX + 1>::of(header, sizeof(nhmsg));
    const std::uint32_t id = attributes.u32(NHA_ID);
    if (const auto gateway = attributes.address(NHA_GATEWAY)) objects[id].insert(*gateway);
    const std::vector<std::uint8_t> entries = attributes.bytes(NHA_GROUP);
    for (std::size_t at = 0; at + sizeof(nexthop_grp) <= entries.size(); at += sizeof(nexthop_grp)) {
      nexthop_grp entry{};
      std::memcpy(&entry, &entries[at], sizeof entry);
      memberships.emplace(id, entry.id);
    }
  };
  NetlinkMessage message(RTM_GETNEXTHOP, 0);
  message.header(nhmsg{});
  const NetlinkAnswer answer = socket.dump(message, [] {}, take);
  ZQ_RETURN_IF_ERROR(answer.status("cannot list next hops"));
  for (const auto& [group, member] : memberships) objects[group].insert(objects[member].begin(), objects[member].end());
  return objects;
}

std::set<IpAddress> gateways_of_route(const RouteAttributes& route, const NexthopObjects& objects) {
  if (const auto object = objects.find(route.u32(RTA_NH_ID)); object != objects.end()) return object->second;
  std::set<IpAddress> gateways;
  for_each_hop(route, [&](unsigned /*device*/, const RouteAttributes& hop) {
    if (const auto gateway = gateway_of_hop(hop)) gateways.insert(*gateway);
  });
  return gateways;
}

// Returns the gateways of the best route to each address in each table but the main one. A rule may choose such a
// table by a packet's port, mark or user, which a lookup of the address does not know.
Result<GatewaysByAddress> find_policy_gateways(NetlinkSocket& socket, const std::set<IpAddress>& addresses,
                                               const NexthopObjects& objects) {
  struct BestRoute {
    int prefix_length = -1;
    std::set<IpAddress> gateways;
  };
  std::map<std::pair<IpAddress, std::uint32_t>, BestRoute> best;  // by address and table
  const auto take = [&](const nlmsghdr* header) {
    const auto* route = static_cast<const rtmsg*>(nlmsg_data(header));
    if (header->nlmsg_type != RTM_NEWROUTE) return;
    if (route->rtm_table == RT_TABLE_MAIN || route->rtm_table == RT_TABLE_LOCAL) return;
    const auto attributes = RouteAttributes::of(header, sizeof(rtmsg));
    const auto first = attributes.address(RTA_DST);  // absent for a default route
    for (const IpAddress& address : addresses) {
      if (route->rtm_family != (address.is_v4() ? AF_INET : AF_INET6)) continue;
      if (first && network_around(address, route->rtm_dst_len).address() != *first) continue;
      // The kernel lists the routes of one prefix by ascending metric.
      BestRoute& known = best[{address, attributes.u32(RTA_TABLE)}];
      if (route->rtm_dst_len > known.prefix_length)
        known = {route->rtm_dst_len, gateways_of_route(attributes, objects)};
    }
  };
  NetlinkMessage message(RTM_GETROUTE, 0);
  message.header(rtmsg{});
  const NetlinkAnswer answer = socket.dump(message, [&] { best.clear(); }, take);
  ZQ_RETURN_IF_ERROR(answer.status("cannot list routes"));
  GatewaysByAddress found;
  for (auto& [key, route] : best) found[key.first].merge(route.gateways);
  return found;
}

}  // namespace

Result<std::vector<Route>> list_routes(NetlinkSocket& socket) {
  NetlinkMessage message(RTM_GETROUTE, 0);
  message.header(rtmsg{});
  std::vector<Route> routes;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { routes.clear(); },
      [&](const nlmsghdr* header) {
        if (header->nlmsg_type != RTM_NEWROUTE) return;
        const auto* route = static_cast<const rtmsg*>(nlmsg_data(header));
        const bool v4 = route->rtm_family == AF_INET;
        if (route->rtm_type != RTN_UNICAST || (!v4 && route->rtm_family != AF_INET6)) return;
        const auto attributes = RouteAttributes::of(header, sizeof(rtmsg));
        const auto destination = attributes.address(RTA_DST);     // absent for a default route
        if (destination && destination->is_link_local()) return;  // every device has such a route
        const bool one_host = route->rtm_dst_len == (v4 ? 32 : 128);
        for_each_hop(attributes, [&](unsigned device, const RouteAttributes& hop) {
          routes.push_back({device, names_gateway(hop), one_host});
        });
      });
  ZQ_RETURN_IF_ERROR(answer.status("cannot list routes"));
  return routes;
}

Result<std::vector<IpPrefix>> list_local_networks(NetlinkSocket& socket) {
  rtmsg filter{};
  filter.rtm_table = RT_TABLE_LOCAL;
  filter.rtm_type = RTN_LOCAL;
  std::set<IpPrefix> networks;
  // Query IPv4 and IPv6 separately: a dump of all address families includes some that do not support dump filters.
  for (const int family : {AF_INET, AF_INET6}) {
    filter.rtm_family = static_cast<unsigned char>(family);
    NetlinkMessage message(RTM_GETROUTE, 0);
    message.header(filter);
    const NetlinkAnswer answer = socket.dump(
        message, [] {},
        [&](const nlmsghdr* header) {
          const auto* route = static_cast<const rtmsg*>(nlmsg_data(header));
          if (header->nlmsg_type != RTM_NEWROUTE || route->rtm_family != family) return;
          const auto first = RouteAttributes::of(header, sizeof(rtmsg)).address(RTA_DST);
          if (!first || first->means_this_machine() || first->is_link_local()) return;
          const IpPrefix network = network_around(*first, route->rtm_dst_len);
          if (!network.is_host()) networks.insert(network);
        });
    // ENOENT is no error: the local routing table does not exist until it has a route.
    if (answer.error != ENOENT) ZQ_RETURN_IF_ERROR(answer.status("cannot list local routes"));
  }
  return std::vector<IpPrefix>(networks.begin(), networks.end());
}

Result<std::set<unsigned>> find_ways(NetlinkSocket& socket, const IpAddress& address, const WaySearch& search) {
  std::set<unsigned> devices;
  ZQ_RETURN_IF_ERROR(look_up(socket, address, search, [&](const RouteAttributes& route) {
    for_each_hop(route, [&](unsigned device, const RouteAttributes& /*hop*/) { devices.insert(device); });
  }));
  return devices;
}

Result<bool> is_behind_gateway(NetlinkSocket& socket, const IpAddress& address) {
  std::set<bool> hops;
  ZQ_RETURN_IF_ERROR(look_up(socket, address, {}, [&](const RouteAttributes& route) {
    for_each_hop(route, [&](unsigned /*device*/, const RouteAttributes& hop) { hops.insert(names_gateway(hop)); });
  }));
  return hops == std::set<bool>{true};
}

Result<GatewaysByAddress> find_gateways(NetlinkSocket& socket, const std::set<IpAddress>& addresses,
                                        const std::vector<IpAddress>& own) {
  ZQ_TRY(const NexthopObjects objects, list_nexthop_objects(socket));
  ZQ_TRY(GatewaysByAddress found, find_policy_gateways(socket, addresses, objects));
  for (const IpAddress& address : addresses) {
    std::set<IpAddress>& gateways = found[address];
    const auto take = [&](const RouteAttributes& route) { gateways.merge(gateways_of_route(route, objects)); };
    ZQ_RETURN_IF_ERROR(look_up(socket, address, {}, take));
    for (const IpAddress& source : own) {
      if (source.is_v4() != address.is_v4() || source.is_link_local()) continue;
      const WaySearch from_source{.vrf = 0, .source = source};
      ZQ_RETURN_IF_ERROR(look_up(socket, address, from_source, take));
    }
  }
  return found;
}

Result<std::string> describe_way(NetlinkSocket& socket, const std::vector<Link>& links, const IpAddress& address) {
  std::string text = "none";
  ZQ_RETURN_IF_ERROR(look_up(socket, address, {}, [&](const RouteAttributes& route) {
    std::vector<std::string> devices;
    for_each_hop(route, [&](unsigned device, const RouteAttributes& /*hop*/) {
      const Link* const link = find_link(links, device);
      devices.push_back(link == nullptr ? "?" : link->name);
    });
    text = fmt::format("{}", fmt::join(devices, "+"));
    if (const auto gateway = route.address(RTA_GATEWAY)) text += " via " + gateway->to_string();
  }));
  return text;
}

Result<std::vector<std::set<IpAddress>>> group_by_routes(NetlinkSocket& socket, const std::set<IpAddress>& addresses) {
  // A rule's message gives its destination as a route's does.
  static_assert(sizeof(fib_rule_hdr) == sizeof(rtmsg) && int{FRA_DST} == int{RTA_DST} &&
                offsetof(fib_rule_hdr, dst_len) == offsetof(rtmsg, rtm_dst_len));
  PrefixMap<IpPrefix> destinations;
  const auto take = [&](const nlmsghdr* header) {
    const auto* route = static_cast<const rtmsg*>(nlmsg_data(header));
    if (route->rtm_family != AF_INET && route->rtm_family != AF_INET6) return;
    const auto first = RouteAttributes::of(header, sizeof(rtmsg)).address(RTA_DST);  // absent for a default route
    if (!first) return;
    const IpPrefix destination = network_around(*first, route->rtm_dst_len);
    destinations.set(destination, destination);
  };
  for (const int type : {RTM_GETROUTE, RTM_GETRULE}) {
    NetlinkMessage message(type, 0);
    message.header(rtmsg{});
    const NetlinkAnswer answer = socket.dump(message, [] {}, take);
    // A kernel without policy routing has no rules.
    if (type == RTM_GETRULE && answer.error == EOPNOTSUPP) continue;
    ZQ_RETURN_IF_ERROR(answer.status("cannot list routes and rules"));
  }
  // Two prefixes are nested or apart, so the longest that contains an address determines all others that do.
  std::map<IpPrefix, std::set<IpAddress>> by_longest;
  for (const IpAddress& address : addresses) {
    const IpPrefix* const longest = destinations.find(address);
    by_longest[longest != nullptr ? *longest : network_around(address, 0)].insert(address);
  }
  std::vector<std::set<IpAddress>> groups;
  for (auto& [longest, group] : by_longest) groups.push_back(std::move(group));
  return groups;
}

Result<Ways> list_ways(NetlinkSocket& socket, const std::vector<Link>& links, const std::set<IpAddress>& addresses,
                       const std::vector<IpAddress>& own) {
  Ways ways;
  for (const IpAddress& address : addresses) {
    ZQ_TRY(auto found, find_ways(socket, address));
    for (const Link& link : links) {
      if (!found.empty()) break;
      if (link.kind != "vrf") continue;
      ZQ_TRY(found, find_ways(socket, address, {.vrf = link.index, .source = {}}));
    }
    for (const IpAddress& source : own) {
      if (source.is_v4() != address.is_v4() || source.is_link_local()) continue;
      ZQ_TRY(const auto more, find_ways(socket, address, {.vrf = 0, .source = source}));
      found.insert(more.begin(), more.end());
    }
    for (const unsigned way : found) ways[way].insert(address);
  }
  std::erase_if(ways, [&](const auto& way) {
    const Link* link = find_link(links, way.first);
    return link == nullptr || (link->flags & IFF_LOOPBACK) != 0;
  });
  return ways;
}

}  // namespace zq
