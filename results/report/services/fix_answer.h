// Puts the trials of `--fix` into words.
#pragma once

#include "results/report/services/survival.h"

namespace zq {

struct FixText {
  FixOutcome outcome = FixOutcome::kUndecided;
  std::string word, headline;        // "PROVEN", "with this change, web recovers when db fails over"
  std::vector<std::string> changes;  // a sentence for each
  SurvivalTable table;               // both results of each step; it has no rows if none was run
  std::string file;                  // sentences about the override; may be empty
};

// Returns one for each of the survival's `fixes`.
[[nodiscard]] std::vector<FixText> describe_fixes(const Survival& survival);

[[nodiscard]] std::string render_fix(const FixText& fix, std::size_t width, bool color);
// Returns the key "fixes" of Survival::json().
[[nodiscard]] nlohmann::json fixes_json(const Survival& survival);

}  // namespace zq
