// Where real systems behave unlike the DC/OS multi-datacenter guide (experiments/guide/deviations.toml). An expectation
// that is refuted exactly as a deviation describes, on an affected version, gets the result `known-deviation`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "experiments/format/cluster/settings.h"
#include "experiments/format/cluster/versions.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

struct Deviation {
  std::string id;
  std::string system;
  AffectedVersions versions;
  std::vector<std::string> experiments;
  std::string expectation;
  Expectation instead;  // the actual behaviour; empty `during` = the expectation's phase
  std::string note;
  Position position;
  ModeCondition condition = {};
};

// Both read a file of known deviations. The error lists every problem, one "FILE:LINE:COLUMN: message" per line.
Result<std::vector<Deviation>> load_deviations(const std::string& path, const KnownKinds& kinds);
Result<std::vector<Deviation>> parse_deviations(const std::string& text, const std::string& path,
                                                const KnownKinds& kinds);

}  // namespace zq
