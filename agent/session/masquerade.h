// Detects connections that escape a fault on pods. The gate recognises a pod by its address, and does not see that
// address if the node translates it, as masquerading, node ports and host ports do.
#pragma once

#include <string>
#include <vector>

#include "agent/api/arm_codec.h"
#include "agent/base/schedule.h"
#include "agent/dataplane/netlink/conntrack.h"

namespace zq {

// Describes the first connection that a fault should affect, but on whose packets no address of the fault's pods
// appears. Returns an empty list if there is none.
[[nodiscard]] std::vector<std::string> find_masqueraded(const std::vector<TranslatedConnection>& connections,
                                                        const ArmOrder& order,
                                                        const std::vector<MappedPrefix>& address_map,
                                                        const PodAddresses& pods,
                                                        const std::vector<ScheduleEntry>& faults);

}  // namespace zq
