// Defects that the programs of the calibration cluster have on request; docs/testing.md explains each.
#pragma once

#include <set>
#include <string_view>

#include "agent/base/error.h"

namespace zq::calibration {

enum class Defect {
  kStaysLeader,  // masters and schedulers
  // Defects of masters.
  kWritesWithoutQuorum,
  kForgetsTasks,
  kNeverMarks,
  // Defects of agents.
  kKillsWithoutMaster,
  kWrongZone,
  // Defects of the platform's components.
  kRouterKeepsOldLeader,
  // Defects of schedulers.
  kNeverReschedules,
  kNeverTakesOver,
  kKeepsDuplicates,
  kReportsTarget,
};

class Defects {
 public:
  // "NAME[,NAME]"; kInput with the list of names that there are.
  static Result<Defects> parse(std::string_view text);
  [[nodiscard]] bool has(Defect defect) const { return all_.contains(defect); }

 private:
  std::set<Defect> all_;
};

}  // namespace zq::calibration
