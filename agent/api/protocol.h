// What both sides of agent.proto must agree on besides the messages.
#pragma once

#include <chrono>
#include <cstdint>

#include "agent/base/time.h"

namespace zq {

// The version that both sides must speak.
inline constexpr std::uint32_t kProtocol = 8;

// Bounds of how long a lease lasts, and of how long a node waits for a silent controller. A shorter one would
// end faults whenever a machine is busy.
inline constexpr Nanos kShortestLease = std::chrono::milliseconds(200);
inline constexpr Nanos kLongestLease = std::chrono::minutes(1);
inline constexpr Nanos kLongestOrphan = std::chrono::hours(1);

}  // namespace zq
