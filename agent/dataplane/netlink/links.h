// Network devices of a namespace, as far as the gate cares.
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

// Namespaces have ids by which another one knows them: here always the one of the socket that asks.
inline constexpr int kNoNetns = -1;

// What stands ahead of a packet on a device.
enum class Framing {
  kEthernet,
  kBare,  // nothing, as on most tunnels
  kOther,
};

struct Link {
  unsigned index = 0;
  std::string name;
  unsigned flags = 0;  // IFF_*
  std::uint32_t mtu = 0;
  unsigned master = 0;  // 0 = none
  // The device that this one sits on, or a veth's other end; 0 = none or in another namespace.
  unsigned lower = 0;
  bool lower_away = false;    // it is in another namespace:
  int away_netns = kNoNetns;  // the id of that
  unsigned away_index = 0;    // its index there
  Framing framing = Framing::kEthernet;
  std::optional<IpAddress> by_hardware;     // see address_by_hardware()
  std::string kind;                         // "" for physical ones and loopback
  std::vector<IpAddress> far_ends;          // outer addresses of a tunnel that the gate cannot read
  std::vector<std::uint32_t> xdp_programs;  // ids, each once
  std::uint64_t rx_packets = 0, tx_packets = 0, rx_dropped = 0, tx_dropped = 0;
};

// Returns the link-local address that follows from a device's hardware address (RFC 4291, appendix A).
[[nodiscard]] IpAddress address_by_hardware(const std::array<std::uint8_t, 6>& hardware);

// Ordered by index, as the functions below want them.
Result<std::vector<Link>> list_links(NetlinkSocket& socket);
// Lists the links of another namespace, without their counters.
Result<std::vector<Link>> list_links_of(NetlinkSocket& socket, int netns);
[[nodiscard]] const Link* find_link(const std::vector<Link>& links, unsigned index);
// Whether the frames of this device are its master's, as those of a bridge's port; a VRF leaves its
// devices what is theirs.
[[nodiscard]] bool is_port(const std::vector<Link>& links, unsigned index);
// The head of a request about one. Of its flags those in `change` are set to `flags` (IFF_*).
[[nodiscard]] ifinfomsg link_header(unsigned index, unsigned flags = 0, unsigned change = 0);

}  // namespace zq
