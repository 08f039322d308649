#include "controller/platforms/testbed/netlink.h"

#include <linux/if_addr.h>
#include <net/if.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/route/addr.h>
#include <netlink/route/link.h>
#include <netlink/route/link/veth.h>
#include <netlink/route/route.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace zq::testbed {
namespace {

using Link = std::unique_ptr<rtnl_link, FreedBy<rtnl_link_put>>;
using Address = std::unique_ptr<nl_addr, FreedBy<nl_addr_put>>;
using InterfaceAddress = std::unique_ptr<rtnl_addr, FreedBy<rtnl_addr_put>>;
using Route = std::unique_ptr<rtnl_route, FreedBy<rtnl_route_put>>;

Status check(int code, std::string_view what) {
  if (code >= 0) return {};
  return fail(ErrorCode::kKernel, "{}: {}", what, nl_geterror(code));
}

Result<int> index_of(const std::string& device) {
  const unsigned index = ::if_nametoindex(device.c_str());
  if (index != 0) return static_cast<int>(index);
  return fail_errno(errno, fmt::format("looking up network device {}", device));
}

Address to_nl(const IpAddress& address) {
  if (address.is_v4()) {
    const auto bytes = address.v4_bytes();
    return Address(nl_addr_build(AF_INET, bytes.data(), bytes.size()));
  }
  return Address(nl_addr_build(AF_INET6, address.bytes().data(), address.bytes().size()));
}

Result<InterfaceAddress> find_address(nl_sock* socket, const IpAddress& address) {
  nl_cache* listed = nullptr;
  ZQ_RETURN_IF_ERROR(check(rtnl_addr_alloc_cache(socket, &listed), "listing the addresses"));
  const std::unique_ptr<nl_cache, FreedBy<nl_cache_free>> cache(listed);
  const Address wanted = to_nl(address);
  for (nl_object* each = nl_cache_get_first(listed); each != nullptr; each = nl_cache_get_next(each)) {
    const nl_addr* const local = rtnl_addr_get_local(reinterpret_cast<rtnl_addr*>(each));
    const unsigned size = nl_addr_get_len(wanted.get());
    if (nl_addr_get_len(local) == size &&
        std::memcmp(nl_addr_get_binary_addr(local), nl_addr_get_binary_addr(wanted.get()), size) == 0)
      return InterfaceAddress(reinterpret_cast<rtnl_addr*>(nl_object_clone(each)));
  }
  return fail(ErrorCode::kNotFound, "no network device has the address {}", address.to_string());
}

InterfaceAddress request_for(int device, const IpAddress& address, int prefix_length) {
  const Address local = to_nl(address);
  nl_addr_set_prefixlen(local.get(), prefix_length);
  InterfaceAddress request(rtnl_addr_alloc());
  rtnl_addr_set_ifindex(request.get(), device);
  rtnl_addr_set_local(request.get(), local.get());  // a new request accepts any family
  // Duplicate address detection would keep an IPv6 address unusable for a second.
  if (!address.is_v4()) rtnl_addr_set_flags(request.get(), IFA_F_NODAD);
  return request;
}

}  // namespace

Result<Netlink> Netlink::connect() {
  Socket socket(nl_socket_alloc());
  if (!socket) return fail(ErrorCode::kKernel, "cannot allocate a netlink socket");
  ZQ_RETURN_IF_ERROR(check(nl_connect(socket.get(), NETLINK_ROUTE), "opening a netlink socket"));
  return Netlink(std::move(socket));
}

Status Netlink::add_bridge(const std::string& name) {
  const Link link(rtnl_link_alloc());
  rtnl_link_set_name(link.get(), name.c_str());
  ZQ_RETURN_IF_ERROR(check(rtnl_link_set_type(link.get(), "bridge"), "preparing a bridge"));
  return check(rtnl_link_add(socket_.get(), link.get(), NLM_F_CREATE | NLM_F_EXCL),
               fmt::format("creating bridge {}", name));
}

Status Netlink::add_veth(const std::string& name, const std::string& peer, int peer_netns) {
  const Link link(rtnl_link_veth_alloc());
  if (!link) return fail(ErrorCode::kKernel, "cannot allocate a veth request");
  rtnl_link_set_name(link.get(), name.c_str());
  const Link other(rtnl_link_veth_get_peer(link.get()));
  rtnl_link_set_name(other.get(), peer.c_str());
  rtnl_link_set_ns_fd(other.get(), peer_netns);
  return check(rtnl_link_add(socket_.get(), link.get(), NLM_F_CREATE | NLM_F_EXCL),
               fmt::format("creating veth pair {} and {}", name, peer));
}

Status Netlink::set_up(const std::string& device, const std::string& bridge) {
  ZQ_TRY(const int index, index_of(device));
  const Link change(rtnl_link_alloc());
  rtnl_link_set_ifindex(change.get(), index);
  if (!bridge.empty()) {
    ZQ_TRY(const int master, index_of(bridge));
    rtnl_link_set_master(change.get(), master);
  }
  rtnl_link_set_flags(change.get(), IFF_UP);
  return check(rtnl_link_change(socket_.get(), change.get(), change.get(), 0),
               fmt::format("bringing {} up{}{}", device, bridge.empty() ? "" : " in bridge ", bridge));
}

// libnl has no setter for this attribute.
Status Netlink::send_single_packets(const std::string& device) {
  ZQ_TRY(const int index, index_of(device));
  const std::string what = fmt::format("setting gso_max_segs of {}", device);
  const std::unique_ptr<nl_msg, FreedBy<nlmsg_free>> request(nlmsg_alloc_simple(RTM_SETLINK, 0));
  if (!request) return check(-NLE_NOMEM, what);
  ifinfomsg link{};
  link.ifi_index = index;
  ZQ_RETURN_IF_ERROR(check(nlmsg_append(request.get(), &link, sizeof link, NLMSG_ALIGNTO), what));
  ZQ_RETURN_IF_ERROR(check(nla_put_u32(request.get(), IFLA_GSO_MAX_SEGS, 1), what));
  ZQ_RETURN_IF_ERROR(check(nl_send_auto(socket_.get(), request.get()), what));
  return check(nl_wait_for_ack(socket_.get()), what);
}

Status Netlink::add_address(const std::string& device, const IpAddress& address, unsigned prefix_length) {
  ZQ_TRY(const int index, index_of(device));
  const InterfaceAddress request = request_for(index, address, static_cast<int>(prefix_length));
  return check(rtnl_addr_add(socket_.get(), request.get(), 0),
               fmt::format("adding {} to {}", address.to_string(), device));
}

Status Netlink::add_address_beside(const IpAddress& own, const IpAddress& added) {
  ZQ_TRY(const InterfaceAddress first, find_address(socket_.get(), own));
  const InterfaceAddress request =
      request_for(rtnl_addr_get_ifindex(first.get()), added, rtnl_addr_get_prefixlen(first.get()));
  // IPv6 would prefer the newest address as a source, unless it is deprecated.
  if (!added.is_v4()) rtnl_addr_set_preferred_lifetime(request.get(), 0);
  return check(rtnl_addr_add(socket_.get(), request.get(), NLM_F_REPLACE), "adding " + added.to_string());
}

Status Netlink::remove_address(const IpAddress& address) {
  ZQ_TRY(const InterfaceAddress found, find_address(socket_.get(), address));
  return check(rtnl_addr_delete(socket_.get(), found.get(), 0), "removing " + address.to_string());
}

Status Netlink::add_route(const std::string& device, const IpAddress& subnet, unsigned prefix_length,
                          const IpAddress& gateway) {
  ZQ_TRY(const int index, index_of(device));
  const int family = gateway.is_v4() ? AF_INET : AF_INET6;
  const Address to = to_nl(subnet);
  nl_addr_set_prefixlen(to.get(), static_cast<int>(prefix_length));
  const Address via = to_nl(gateway);

  const Route route(rtnl_route_alloc());
  rtnl_route_set_family(route.get(), static_cast<std::uint8_t>(family));
  rtnl_route_set_table(route.get(), RT_TABLE_MAIN);
  rtnl_route_set_scope(route.get(), RT_SCOPE_UNIVERSE);
  rtnl_route_set_protocol(route.get(), RTPROT_STATIC);
  const std::string what = fmt::format("adding the route to {}/{} via {} on {}", subnet.to_string(), prefix_length,
                                       gateway.to_string(), device);
  ZQ_RETURN_IF_ERROR(check(rtnl_route_set_dst(route.get(), to.get()), what));
  rtnl_nexthop* hop = rtnl_route_nh_alloc();  // the route takes ownership
  rtnl_route_nh_set_ifindex(hop, index);
  rtnl_route_nh_set_gateway(hop, via.get());
  rtnl_route_add_nexthop(route.get(), hop);
  return check(rtnl_route_add(socket_.get(), route.get(), NLM_F_CREATE | NLM_F_EXCL), what);
}

}  // namespace zq::testbed
