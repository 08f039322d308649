// Routes of a namespace, as far as they tell by which devices traffic leaves it.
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
  bool gateway = false;   // what it leads to is behind another router
  bool one_host = false;  // it leads to a single address
};

// The unicast routes of every table, once for each device that they use. Those to link-local
// addresses, which every device has, are left out.
Result<std::vector<Route>> list_routes(NetlinkSocket& socket);

// The networks of which every address is this node's, ordered: those of addresses on loopback, and routes of type
// `local` in the table of that name. Not single addresses, nor 127.0.0.0/8. The socket is one for_all.
Result<std::vector<IpPrefix>> list_local_networks(NetlinkSocket& socket);

struct WaySearch {
  unsigned vrf = 0;  // the device of a VRF in whose table to look; 0: as for any program
  std::optional<IpAddress> source;  // the address of this node that packets come from
};
// Which devices the kernel would use to an address: several where it spreads packets over them, none
// when there is no way or the address is this node's own.
Result<std::set<unsigned>> find_ways(NetlinkSocket& socket, const IpAddress& address,
                                     const WaySearch& search = {});

// Whether there is a route to the address, and each of its paths leads through a gateway.
Result<bool> is_behind_gateway(NetlinkSocket& socket, const IpAddress& address);

// The route that any program's packets to the address take: "eth0 via 10.0.0.1", "eth0+eth1" of a
// multipath route, "none".
Result<std::string> describe_way(NetlinkSocket& socket, const std::vector<Link>& links,
                                 const IpAddress& address);

// Which devices lead to the addresses, and to which of them each does: in a VRF, where other programs have
// no way there. What is sent from one of the node's `own` addresses may go another way; it counts too.
using Ways = std::map<unsigned, std::set<IpAddress>>;
Result<Ways> list_ways(NetlinkSocket& socket, const std::vector<Link>& links,
                       const std::set<IpAddress>& addresses,
                       const std::vector<IpAddress>& own = {});

}  // namespace zq
