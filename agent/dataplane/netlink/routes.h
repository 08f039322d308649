// Queries the routes of a namespace to find the devices through which its traffic leaves.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

struct Route {
  unsigned device = 0;
  bool gateway = false;   // the route has a gateway
  bool one_host = false;  // a host route (/32 or /128)
};

// Lists the unicast routes of all tables, once for each device that they use. Omits link-local routes.
Result<std::vector<Route>> list_routes(NetlinkSocket& socket);

// Lists, in order, the subnets whose addresses are all local: prefixes on loopback, and `local` routes in the local
// table. Omits single addresses and 127.0.0.0/8. The socket must come from NetlinkSocket::open_for_all().
Result<std::vector<IpPrefix>> list_local_networks(NetlinkSocket& socket);

struct WaySearch {
  unsigned vrf = 0;                 // index of the VRF device whose table to use; 0 = no VRF
  std::optional<IpAddress> source;  // source address, for policy routing
};
// Returns the devices that the kernel would use to reach an address: several for a multipath route, and none if the
// address is unreachable or local.
Result<std::set<unsigned>> find_ways(NetlinkSocket& socket, const IpAddress& address, const WaySearch& search = {});

// Returns whether there is a route to the address and all of its next hops are gateways.
Result<bool> is_behind_gateway(NetlinkSocket& socket, const IpAddress& address);

// find_gateways() has an entry for each address, with the gateways that packets to it may take: those of its
// default-VRF routes, also from the `own` addresses, and those of its best route in each table of policy routing.
using GatewaysByAddress = std::map<IpAddress, std::set<IpAddress>>;
Result<GatewaysByAddress> find_gateways(NetlinkSocket& socket, const std::set<IpAddress>& addresses,
                                        const std::vector<IpAddress>& own);

// Describes the default-VRF route to the address: "eth0 via 10.0.0.1", "eth0+eth1" for a multipath route, or "none".
Result<std::string> describe_way(NetlinkSocket& socket, const std::vector<Link>& links, const IpAddress& address);

// Sorts the addresses into sets that the kernel routes alike, because the same routes and rules match them. One lookup
// then answers for a whole set.
Result<std::vector<std::set<IpAddress>>> group_by_routes(NetlinkSocket& socket, const std::set<IpAddress>& addresses);

// list_ways() maps each outgoing device to the addresses that it leads to. It tries the VRFs for an address that has no
// other route, and includes the routes for packets from each of the node's `own` addresses.
using Ways = std::map<unsigned, std::set<IpAddress>>;
Result<Ways> list_ways(NetlinkSocket& socket, const std::vector<Link>& links, const std::set<IpAddress>& addresses,
                       const std::vector<IpAddress>& own = {});

}  // namespace zq
