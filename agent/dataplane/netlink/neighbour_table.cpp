#include "agent/dataplane/netlink/neighbour_table.h"

#include <linux/rtnetlink.h>

namespace zq {

Result<std::vector<Neighbour>> list_neighbours(NetlinkSocket& socket) {
  NetlinkMessage message(RTM_GETNEIGH, 0);
  message.header(ndmsg{});
  std::vector<Neighbour> neighbours;
  const auto take = [&](const nlmsghdr* header) {
    const auto attributes = Attributes<NDA_MAX + 1>::of(header, sizeof(ndmsg));
    if (const auto address = attributes.address(NDA_DST))
      neighbours.push_back({*address, *static_cast<const ndmsg*>(nlmsg_data(header)), attributes.bytes(NDA_LLADDR)});
  };
  const NetlinkAnswer answer = socket.dump(message, [&] { neighbours.clear(); }, take);
  ZQ_RETURN_IF_ERROR(answer.status("cannot list neighbours"));
  return neighbours;
}

}  // namespace zq
