// Runs as the XML that CI servers read test results from (Jenkins, GitLab, GitHub's actions).
#pragma once

#include <set>
#include <span>
#include <string>

#include "results/report/run_report.h"

namespace zq {

// One <testsuite> for the run: a <testcase> for the run itself, which an invalid or aborted one fails
// with an <error>, and one for each prediction that counts. Refuted is a <failure>, inconclusive an <error>, or
// <skipped> in a run that failed anyway. The `type` of each is its code.
// Servers keep one test case of each class and name, so no two are equal: a class that is in `classes` already gets "-2",
// "-3" and so on, and is added to them. Names are the same in every invocation, so that servers can compare.
[[nodiscard]] std::string junit_suite(const RunReport& report,
                                      std::set<std::string>* classes = nullptr);
// One with an <error> for what ended a command, or kept it from running anything.
[[nodiscard]] std::string junit_suite(const Error& error, std::set<std::string>* classes = nullptr);
// The whole document.
[[nodiscard]] std::string junit_document(std::span<const std::string> suites);

}  // namespace zq
