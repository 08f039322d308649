#include "results/verdict/services/suite.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"

namespace zq {

std::string describe_suite_failure(const SuiteRun& run) {
  constexpr std::size_t kTestsNamed = 10;
  if (run.broken.empty()) return fmt::format("it exited with {}", run.exit_code.value_or(0));
  return fmt::format("{} broke: {}", plural(run.broken.size(), "test"), join_and(run.broken, kTestsNamed));
}

std::vector<Check> check_suite(std::span<const SuiteRun> runs) {
  std::vector<Check> checks;
  for (const bool has_fault : {true, false}) {
    const auto last = std::ranges::find_last(runs, has_fault, &SuiteRun::has_fault);
    if (last.empty()) continue;
    const SuiteRun& run = last.front();
    Check& check = checks.emplace_back(
        Check::of(CheckKind::kService, "suite", has_fault ? Question::kSuiteDuringFault : Question::kSuiteAfterHeal));
    check.title = fmt::format("{} passed {}", kSuiteName, has_fault ? "during the fault" : "after the heal");
    check.definition = "it exits with 0 and reports no failed test, as it did before the fault";
    check.needed_cpu = {run.from, run.until};
    const std::string time = rounded(run.until - run.from);
    if (!run.exit_code) {
      check.decide(VerdictCode::kPhaseTooShort);
      check.evidence = fmt::format("it had not ended after {}; give its requests a timeout, or raise --measure", time);
    } else {
      check.decide(run.has_failed() ? VerdictCode::kViolated : VerdictCode::kHeld);
      check.evidence = run.has_failed() ? describe_suite_failure(run) : "it took " + time;
    }
  }
  return checks;
}

}  // namespace zq
