#include "agent/dataplane/delay_line/draw.h"

#include <algorithm>

namespace zq {
namespace {

constexpr std::int64_t kTableScale = 8192;  // NETEM_DIST_SCALE

std::uint32_t correlated(const LineDelay& delay, LineDrawState& state, LineRandom& random) {
  const std::uint64_t value = random();
  if (delay.correlation == 0) return static_cast<std::uint32_t>(value);
  const std::uint64_t rho = std::uint64_t{delay.correlation} + 1;
  const std::uint64_t mixed = value * ((1ULL << 32) - rho) + state.last * rho;
  state.last = static_cast<std::uint32_t>(mixed >> 32);
  return state.last;
}

}  // namespace

LineDelay line_delay(const Impairment& impairment) {
  LineDelay delay;
  delay.delay_ns = impairment.delay.count();
  delay.jitter_ns = impairment.jitter.count();
  delay.correlation = random_threshold(impairment.delay_correlation);
  delay.table = delay_table(impairment);
  return delay;
}

std::int64_t draw_delay(const LineDelay& delay, LineDrawState& state, LineRandom& random) {
  if (delay.jitter_ns == 0) return delay.delay_ns;
  const std::uint32_t number = correlated(delay, state, random);
  std::int64_t offset = 0;
  if (delay.table.empty()) {
    const double share = number / 4294967296.0;  // in [0, 1)
    offset = static_cast<std::int64_t>(2.0 * share * static_cast<double>(delay.jitter_ns)) - delay.jitter_ns;
  } else {
    const std::int64_t value = delay.table[number % delay.table.size()];
    offset = delay.jitter_ns / kTableScale * value + delay.jitter_ns % kTableScale * value / kTableScale;
  }
  return std::max<std::int64_t>(0, delay.delay_ns + offset);
}

}  // namespace zq
