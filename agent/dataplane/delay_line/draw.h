// Draws random packet delays with the algorithm of sch_netem, so that an experiment behaves the same on every kernel.
#pragma once

#include <cstdint>
#include <random>
#include <vector>

#include "agent/base/impairment.h"
#include "agent/base/time.h"

namespace zq {

// The delay settings of one traffic class (the packets that share an impairment).
struct LineDelay {
  std::int64_t delay_ns = 0;
  std::int64_t jitter_ns = 0;
  std::uint32_t correlation = 0;    // correlation of successive delays, scaled to 2^32 - 1
  std::vector<std::int16_t> table;  // netem distribution table; empty = uniform
};
[[nodiscard]] LineDelay line_delay(const Impairment& impairment);

using LineRandom = std::mt19937;  // uniform 32-bit numbers

// The previous random number of a traffic class, which correlated delays depend on.
struct LineDrawState {
  std::uint32_t last = 0;
};

// Returns the delay of the next packet in ns. The result is never negative.
[[nodiscard]] std::int64_t draw_delay(const LineDelay& delay, LineDrawState& state, LineRandom& random);

}  // namespace zq
