#include "agent/dataplane/netlink/addresses.h"

#include <linux/if_addr.h>
#include <linux/rtnetlink.h>

#include <array>

namespace zq {
namespace {

bool is_loopback(const IpAddress& address) {
  if (address.is_v4()) return address.v4_bytes()[0] == 127;
  constexpr std::array<std::uint8_t, 16> kOne{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
  return address.bytes() == kOne;
}

// An optimistic address is usable while duplicate address detection is still running.
bool is_in_use(unsigned flags) {
  if ((flags & IFA_F_DADFAILED) != 0) return false;
  return (flags & IFA_F_TENTATIVE) == 0 || (flags & IFA_F_OPTIMISTIC) != 0;
}

Result<std::vector<AssignedAddress>> dump_addresses(NetlinkSocket& socket, const std::vector<Link>& links,
                                                    const NetlinkMessage& message) {
  std::vector<AssignedAddress> addresses;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { addresses.clear(); },
      [&](const nlmsghdr* header) {
        if (header->nlmsg_type != RTM_NEWADDR) return;
        const auto* info = static_cast<const ifaddrmsg*>(nlmsg_data(header));
        if (!is_in_use(info->ifa_flags)) return;
        const auto attributes = Attributes<IFA_MAX + 1>::of(header, sizeof(ifaddrmsg));
        // On point-to-point links, IFA_ADDRESS is the peer's address.
        const int own = attributes[IFA_LOCAL] != nullptr ? IFA_LOCAL : IFA_ADDRESS;
        const auto address = attributes.address(own);
        if (!address || is_loopback(*address)) return;
        if (address->is_link_local() && is_port(links, info->ifa_index)) return;
        addresses.push_back({*address, info->ifa_index, info->ifa_prefixlen});
      });
  ZQ_RETURN_IF_ERROR(answer.status("cannot list addresses"));
  return addresses;
}

}  // namespace

Result<std::vector<AssignedAddress>> list_addresses(NetlinkSocket& socket, const std::vector<Link>& links) {
  NetlinkMessage message(RTM_GETADDR, 0);
  message.header(ifaddrmsg{});
  return dump_addresses(socket, links, message);
}

Result<std::vector<AssignedAddress>> list_addresses_of(NetlinkSocket& socket, const std::vector<Link>& links,
                                                       int netns) {
  NetlinkMessage message(RTM_GETADDR, 0);
  message.header(ifaddrmsg{}).put(IFA_TARGET_NETNSID, netns);
  return dump_addresses(socket, links, message);
}

}  // namespace zq
