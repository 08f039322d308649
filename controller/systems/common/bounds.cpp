#include "controller/systems/common/bounds.h"

#include <algorithm>

namespace zq {

double longest_safe_partition(double deadline, double rto_max) {
  double pause = kTcpRtoMin;
  double last = 0;
  for (double at = pause; at < deadline; at += pause) {
    last = at;
    pause = std::min(2 * pause, rto_max);
    if (pause <= 0) break;
  }
  return last;
}

std::string seconds_text(double seconds) { return fmt::format("{:.6g}s", seconds); }

Adapter::Bound operator+(const Adapter::Bound& first, const Adapter::Bound& second) {
  return {first.seconds + second.seconds, fmt::format("{} + {}", first.derivation, second.derivation)};
}

void merge_cautiously(Bounds& bounds, const Bounds& more) {
  for (const auto& [name, bound] : more) {
    Adapter::Bound& kept = bounds.emplace(name, bound).first->second;
    // These two bounds are times before which no system reacts to a fault, so the smallest value applies.
    const bool least = name == "safe_cut_max" || name == "unreachable_min";
    if (least ? bound.seconds < kept.seconds : bound.seconds > kept.seconds) kept = bound;
  }
}

}  // namespace zq
