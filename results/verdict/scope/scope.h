// Decides what a run's faults have left out. A service that meets its objective has shown nothing about such a part.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "results/records/findings.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

struct ScopeResult {
  std::vector<RunFinding> findings = {};  // what prevents a pass, and what is never lost
  std::set<std::string> undeclared = {};  // the addresses whose zones the user has to give
};

// A run that ended before its faults gets no findings, as its reason has them.
[[nodiscard]] ScopeResult judge_scope(const RecordedRun& recorded);

}  // namespace zq
