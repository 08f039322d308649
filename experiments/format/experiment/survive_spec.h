// What `zonequake survive`, or such a step of a game day, does to a cluster. See docs/reference/survive.md.
#pragma once

#include <string>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// How long to measure after the recovery time. With the default objective, a fault then outlasts the many timers of one
// minute, after which caches expire and proxies try a lost server again.
inline constexpr Nanos kTimeToMeasure = std::chrono::seconds(45);

struct SurviveSpec {
  static constexpr const char* kIsolate = "isolate";
  static constexpr const char* kDown = "down";
  static constexpr const char* kSlow = "slow";
  [[nodiscard]] static std::vector<std::string> faults() { return {kIsolate, kDown, kSlow}; }

  std::string fault = kIsolate;
  std::vector<std::string> zones = {};  // empty = all
  bool regions = false;                 // the regions of those zones are lost as a whole
  Nanos measure = kTimeToMeasure;       // each fault lasts at least this much longer than the recovery time
  bool replacements = false;            // each fault lasts until the scheduler can have replaced the lost instances

  [[nodiscard]] std::string level() const { return regions ? "region" : "zone"; }
  // Returns the word for the fault in "the loss of zone a".
  [[nodiscard]] std::string event() const {
    return fault == kDown ? "power failure" : fault == kSlow ? "slowdown" : "loss";
  }
  // Returns the name of the experiment for one zone or region, such as "survive-isolate-zone-a".
  [[nodiscard]] std::string name_for(const std::string& place) const {
    return "survive-" + fault + "-" + level() + "-" + place;
  }
};

}  // namespace zq
