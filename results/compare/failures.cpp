#include "results/compare/failures.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/list.h"

namespace zq::comparison {

std::vector<Failure> failures_of(std::span<const MeasuredRun> runs) {
  std::vector<Failure> failures;
  const auto add = [&](RunId run, const Failure& failure) {
    auto same = std::ranges::find_if(
        failures, [&](const Failure& other) { return other.id == failure.id && other.fails_run == failure.fails_run; });
    if (same == failures.end()) same = failures.insert(same, failure);
    add_once(same->runs, run);
    same->of = runs.size();
  };
  for (const MeasuredRun& run : runs) {
    for (const InvariantViolation& violation : run.invariants.violations) {
      const InvariantType& type = type_of(violation.code);
      const bool is_expected = contains(run.expected_invariants, violation.code);
      if (type.of == InvariantClass::kNote && !is_expected) continue;
      add(run.id, {.id = fmt::format("invariant.{}", type.name),
                   .text = fmt::format("{} [{}]", violation.full_text(), type.name),
                   .fails_run = violation.fails_run() || is_expected});
    }
  }
  for (const MeasuredRun& run : runs) {
    for (const VerdictRecord& verdict : run.verdicts) {
      const bool is_known = verdict.verdict == to_string(VerdictKind::kKnownDeviation);
      if (!is_known && verdict.verdict != to_string(VerdictKind::kRefuted)) continue;
      add(run.id, {.id = "expectation." + verdict.expectation,
                   .text = fmt::format("The expectation \"{}\" did not hold{}", verdict.title,
                                       is_known ? " (a known deviation)" : ""),
                   .fails_run = !is_known});
    }
  }
  return failures;
}

}  // namespace zq::comparison
