// What `zonequake survive`, or such a step of a game day, does to a cluster. See docs/reference/survive.md.
#pragma once

#include <string>
#include <vector>

namespace zq {

struct SurviveSpec {
  static constexpr const char* kIsolate = "isolate";
  static constexpr const char* kDown = "down";
  static constexpr const char* kSlow = "slow";
  [[nodiscard]] static std::vector<std::string> faults() { return {kIsolate, kDown, kSlow}; }

  std::string fault = kIsolate;
  std::vector<std::string> zones = {};  // empty = all
  bool regions = false;                 // the regions of those zones are lost as a whole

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
