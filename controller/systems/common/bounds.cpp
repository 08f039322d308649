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

Adapter::Bound from_option(std::string_view what, const Options& options, const std::string& key) {
  const double seconds = options.seconds(key);
  const SettingOrigin origin = options.origin(key);
  return {seconds,
          fmt::format("{} {}", what, seconds_text(seconds)),
          {{key, origin}},
          seconds * (plausible_factor(origin) - 1)};
}

Adapter::Bound operator+(const Adapter::Bound& first, const Adapter::Bound& second) {
  Adapter::Bound sum{first.seconds + second.seconds, first.derivation + " + " + second.derivation, first.origins};
  sum.origins.insert(second.origins.begin(), second.origins.end());
  sum.leeway = first.leeway + second.leeway;
  return sum;
}

Bounds with_leeway(Bounds bounds, const Bounds& slowest) {
  for (auto& [name, bound] : bounds) bound.leeway = slowest.at(name).maximum() - bound.seconds;
  return bounds;
}

void merge_cautiously(Bounds& bounds, const Bounds& more) {
  for (const auto& [name, bound] : more) {
    Adapter::Bound& kept = bounds.emplace(name, bound).first->second;
    const SettingOrigins both = (kept + bound).origins;  // an assumed value may have lost only because it is wrong
    const double maximum = std::max(kept.maximum(), bound.maximum());
    if (is_earliest_reaction(name) ? bound.seconds < kept.seconds : bound.seconds > kept.seconds) kept = bound;
    kept.origins = both;
    kept.leeway = maximum - kept.seconds;
  }
}

}  // namespace zq
