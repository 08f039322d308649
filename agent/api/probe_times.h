// What follows from how often a probe asks.
#pragma once

#include "agent.pb.h"
#include "agent/base/time.h"

namespace zq {

// Three intervals and a time-out without news: nobody knows any more what the probe would find.
[[nodiscard]] Nanos stale_after(const zonequake::Probe& probe);

// An attempt that takes this long is slow, whether it ends with an answer or with a timeout.
inline constexpr Nanos kSlowProbe = std::chrono::seconds(1);

// Returns how long a probe pauses after an attempt that took so long: 0 unless the probe `backs_off`
// and the attempt was slow. The pause is at most two intervals, so that the next result arrives
// before stale_after() has passed.
[[nodiscard]] Nanos back_off(const zonequake::Probe& probe, Nanos took);

}  // namespace zq
