// Splits an expectation about apps, so that one workload cannot make up for another in a sum. See "In experiments" in
// docs/kubernetes.md.
#pragma once

#include "results/verdict/expectations/judge.h"

namespace zq {

// Returns the values with which the condition compares the label `app`.
[[nodiscard]] std::set<std::string> apps_named(const Expression& condition);

// Returns the values of JudgeContext::subject with which to judge the expectation, or nothing if it is judged as a
// whole. The list is empty if the expectation applies to no app of the run.
[[nodiscard]] std::optional<std::vector<std::string>> subjects_of(const Expectation& expectation,
                                                                  const JudgeContext& context,
                                                                  std::span<const Series> series);

// Returns false if that list is empty. Such an expectation gets no verdict.
[[nodiscard]] inline bool applies_to_run(const Expectation& expectation, const JudgeContext& context,
                                         std::span<const Series> series) {
  const auto subjects = subjects_of(expectation, context, series);
  return !subjects || !subjects->empty();
}

}  // namespace zq
