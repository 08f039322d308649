// Lists the IP addresses of network namespaces.
#pragma once

#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

struct AssignedAddress {
  IpAddress address;
  unsigned device = 0;
  unsigned length = 0;  // prefix length: up to 32 for IPv4, up to 128 for IPv6
};

// Lists the addresses on all devices at which other machines can reach this one, including service addresses on
// loopback. Omits 127.0.0.0/8, ::1, tentative and duplicate IPv6 addresses, and the unused link-local addresses of
// bridge and bond ports, of which every container adds one. `links` must be those of the same namespace.
Result<std::vector<AssignedAddress>> list_addresses(NetlinkSocket& socket, const std::vector<Link>& links);
// Lists the addresses of another namespace. The socket must come from NetlinkSocket::open_for_all().
Result<std::vector<AssignedAddress>> list_addresses_of(NetlinkSocket& socket, const std::vector<Link>& links,
                                                       int netns);

}  // namespace zq
