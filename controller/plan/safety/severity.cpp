#include "controller/plan/safety/severity.h"

#include <algorithm>

namespace zq {

bool PartitionThreshold::is_reached_by(const std::vector<const Impairment*>& impairments) const {
  constexpr double kRoundingOfShares = 1e-9;
  double lost = 0;
  Nanos delayed{};
  for (const Impairment* impairment : impairments) {
    if (impairment->gray > 0) return true;
    if (impairment->rate_bps > 0 && impairment->rate_bps <= rate_bps) return true;
    lost = together::either(lost, together::either(impairment->missing_share(), impairment->corrupt));
    delayed += impairment->delay + impairment->jitter;
  }
  return lost + kRoundingOfShares >= loss || delayed >= delay;
}

PartitionThreshold partition_threshold(const std::map<std::string, double>& bounds) {
  using std::chrono::milliseconds;
  PartitionThreshold threshold;
  for (const auto& [name, seconds] : bounds) {
    if (name != "election_max" && !name.ends_with(".election_max")) continue;
    const Nanos eighth = std::chrono::floor<milliseconds>(from_seconds(seconds / 8));
    threshold.delay = std::clamp<Nanos>(eighth, milliseconds(1), threshold.delay);
  }
  return threshold;
}

}  // namespace zq
