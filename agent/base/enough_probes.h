// How many path probes an agent needs to check that they pass its gate exactly once.
#pragma once

#include <cstdint>

namespace zq {

// Probes in flight make the socket and gate counters differ by a few, so smaller samples are not evaluated.
inline constexpr std::uint64_t kEnoughProbes = 20;

}  // namespace zq
