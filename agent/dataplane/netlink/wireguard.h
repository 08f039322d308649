// Reads the peers and endpoints of WireGuard devices through WireGuard's generic netlink family.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"

namespace zq {

struct WireguardPeer {
  std::optional<IpAddress> endpoint;  // outer address; unset until configured or learned
  std::vector<IpPrefix> allowed;      // the peer's AllowedIPs
};

// Lists the peers of a device in the calling thread's network namespace, or none if the device is gone.
Result<std::vector<WireguardPeer>> list_wireguard_peers(unsigned device);

// Maps each inner address to the endpoint of its peer. Omits addresses that have no peer or no endpoint yet.
[[nodiscard]] std::map<IpAddress, IpAddress> find_outer_ends(const std::vector<WireguardPeer>& peers,
                                                             const std::set<IpAddress>& inner);

}  // namespace zq
