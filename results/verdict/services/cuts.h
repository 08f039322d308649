// Judges the loss of single messages, and ties wrong writes to the cuts that caused them. The check of the writes
// itself is that of any run.
#pragma once

#include <string>
#include <vector>

#include "results/records/check.h"
#include "results/records/cuts.h"
#include "results/verdict/services/writes.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// Returns a check for each service that checks its writes.
[[nodiscard]] std::vector<Check> check_cuts(const RecordedRun& recorded);

// A cut after which something was wrong.
struct HarmfulCut {
  MessageCut cut;
  std::optional<WriteFlaw> flaw;  // empty if the service stopped serving

  // Returns "a write of shop takes effect twice if the reply to COMMIT is lost (exchange 3 of 3 with db)".
  [[nodiscard]] std::string text(const std::string& store) const;
};
// Returns those with the gravest flaw first, and of those first the ones that have landed. The run needs its result.
[[nodiscard]] std::vector<HarmfulCut> harmful_cuts(const RecordedRun& recorded);

}  // namespace zq
