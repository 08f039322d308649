// Lists the network devices of a namespace, with the properties that the gate needs.
#pragma once

#include <linux/rtnetlink.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

// Means "no namespace id". Namespace ids (nsid) are always relative to the namespace of the querying socket.
inline constexpr int kNoNetns = -1;

// The link-layer header of a device's packets.
enum class LinkFraming {
  kEthernet,
  kBare,  // no header, as on most tunnels
  kOther,
};

struct Link {
  unsigned index = 0;
  std::string name;
  unsigned flags = 0;  // IFF_*
  std::uint32_t mtu = 0;
  unsigned master = 0;  // 0 = none
  // The index of the parent device or of a veth's peer; 0 if there is none or it is in another namespace.
  unsigned lower = 0;
  bool lower_away = false;    // the parent or peer is in another namespace
  int away_netns = kNoNetns;  // the id of that namespace
  unsigned away_index = 0;    // the index of the parent or peer in that namespace
  LinkFraming framing = LinkFraming::kEthernet;
  std::optional<IpAddress> by_hardware;     // see address_by_hardware()
  std::string kind;                         // such as "veth"; "" for physical devices and loopback
  std::vector<IpAddress> far_ends;          // remote ends of a tunnel that our filter cannot parse
  std::vector<std::uint32_t> xdp_programs;  // distinct program ids
  std::uint64_t tx_dropped = 0;
};

// Returns the link-local address that follows from a device's hardware address (RFC 4291, appendix A).
[[nodiscard]] IpAddress address_by_hardware(const std::array<std::uint8_t, 6>& hardware);

// Lists the devices ordered by index, as find_link() and is_port() require.
Result<std::vector<Link>> list_links(NetlinkSocket& socket);
// Lists the links of another namespace, without their counters.
Result<std::vector<Link>> list_links_of(NetlinkSocket& socket, int netns);
[[nodiscard]] const Link* find_link(const std::vector<Link>& links, unsigned index);
// Returns whether the device is a port of a master that takes over its frames, such as a bridge or bond but not a VRF.
[[nodiscard]] bool is_port(const std::vector<Link>& links, unsigned index);
// Returns the header of a request about a device. The request sets the IFF_* bits in `change` to those in `flags`.
[[nodiscard]] ifinfomsg link_header(unsigned index, unsigned flags = 0, unsigned change = 0);

}  // namespace zq
