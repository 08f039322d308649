// The kinds of verdicts, and the codes that give the cause and the remedy of each.
#pragma once

#include <span>
#include <string_view>

namespace zq {

// kFound is the verdict of an expectation with `among`: it only reports in which phases it held, and cannot fail.
enum class VerdictKind { kConfirmed, kRefuted, kInconclusive, kKnownDeviation, kFound };
[[nodiscard]] std::string_view to_string(VerdictKind kind);

// The reason for a verdict.
enum class VerdictCode {
  kHeld,
  kViolated,
  kOverTolerance,
  kLate,
  kNeverHeld,
  kRelapsed,
  kNoData,
  kPhaseTooShort,
  kAlreadyTrue,
  kClockUncertainty,
  kShortOfCpu,
  kAssumption,
  kFaultUnproven,
  kNotEvaluated,
  kObjectiveMissed,
  kNotObserved,
  kSimilarPage,
  kPodsNotReady,
  kBrokenBefore,
  kNoMajority,
  kSearched,
};
struct VerdictCodeInfo {
  std::string_view name;  // must not change: it is stored, and users search for it
  VerdictKind kind;       // the verdict, unless a known bug of the system explains it
  std::string_view cause, remedy;
};
// Returns a row for each VerdictCode, in the order of the enumeration.
[[nodiscard]] std::span<const VerdictCodeInfo> verdict_codes();
[[nodiscard]] const VerdictCodeInfo& info_of(VerdictCode code);
[[nodiscard]] std::string_view to_string(VerdictCode code);
// Inverts to_string() for the store. The code of a newer version becomes kNotEvaluated.
void read_stored(std::string_view name, VerdictCode& code);

}  // namespace zq
