// Formats kernel network objects as canonical text without statistics or times, so equal objects give equal text.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/netlink/traffic_control.h"

namespace zq {

[[nodiscard]] std::string canonical_filter(const TcObject& filter, const std::string& device);

// Returns an unordered line for each qdisc, class and filter of a device. `qdiscs` lists those of all devices.
Result<std::vector<std::string>> queue_lines(NetlinkSocket& socket, unsigned index, const std::string& device,
                                             const std::vector<TcObject>& qdiscs);

// Returns one line for each uplink and shaping device and for each of their qdiscs, classes, filters and tcx programs.
// Equal dumps before and after a run show that the run left nothing behind.
Result<std::string> dump_network(const std::vector<Uplink>& uplinks);

// Like dump_network(), but covers all devices of the namespace, so that changes by other programs show too.
Result<std::string> dump_everything();

}  // namespace zq
