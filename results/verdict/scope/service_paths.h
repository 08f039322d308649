// The rule of `[verify] service_paths`: all that the services use must have a zone or be declared independent of zones,
// and every path into the lost zone must have an agent at one end, or a hook that covers it. Otherwise a service that
// meets its objective has shown nothing.
#pragma once

#include "results/records/findings.h"
#include "results/records/scope.h"

namespace zq {

struct PathAssessment {
  Findings findings = {};               // what prevents a pass, and what is never lost
  std::set<IpAddress> undeclared = {};  // the addresses whose zones the user has to give
};

// Finds nothing without ScopeFacts::paths.
[[nodiscard]] PathAssessment assess_service_paths(const ScopeFacts& facts);

}  // namespace zq
