// Reads the kernel's ARP and IPv6 neighbour tables.
#pragma once

#include <linux/neighbour.h>

#include <cstdint>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

using Mac = std::vector<std::uint8_t>;

struct Neighbour {
  IpAddress address;
  ndmsg entry{};
  Mac mac;  // empty = unknown

  [[nodiscard]] bool pending() const { return (entry.ndm_state & (NUD_INCOMPLETE | NUD_PROBE)) != 0; }
  // Returns whether the kernel resolved the neighbour entry dynamically, as opposed to a static entry.
  [[nodiscard]] bool learnt() const { return !mac.empty() && (entry.ndm_state & (NUD_PERMANENT | NUD_NOARP)) == 0; }
};

// Lists the entries of all devices.
Result<std::vector<Neighbour>> list_neighbours(NetlinkSocket& socket);

}  // namespace zq
