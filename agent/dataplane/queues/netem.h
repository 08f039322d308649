// Builds the netlink messages for netem and fq directly. libnl's netem builder overruns its buffer and does not support
// nanoseconds, and libnl has no builder for fq.
#pragma once

#include <cstdint>

#include "agent/base/impairment.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/queues/htb.h"
#include "agent/dataplane/queues/shaper_numbers.h"

namespace zq {

// netem keeps jitter in a signed 32-bit number of ns and silently clamps larger values.
inline constexpr Nanos kMaxNetemJitter = Nanos(0x7fffffff);

// Returns the longest time for which netem, or its user-space substitute (delay_line.h), holds a packet.
[[nodiscard]] Nanos longest_hold(const Impairment& impairment);

// Adds netem for corruption and reordering, and for delay unless fq does it. Our BPF filter does loss and duplication.
NetlinkAnswer add_netem(NetlinkSocket& socket, unsigned index, const QueueQdisc& qdisc, const Impairment& impairment,
                        const ShaperNumbers& numbers);

// Adds an fq qdisc that only holds each packet until the departure time set by the class filter (gate_jitter.h).
NetlinkAnswer add_fq(NetlinkSocket& socket, unsigned index, const QueueQdisc& qdisc, const ShaperNumbers& numbers);

}  // namespace zq
