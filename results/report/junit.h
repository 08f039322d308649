// Runs as the XML that CI servers read test results from (Jenkins, GitLab, GitHub's actions).
#pragma once

#include <span>
#include <string>

#include "results/report/run_report.h"

namespace zq {

// One <testsuite> for the run: a <testcase> for the run itself, which an invalid or aborted one fails
// with an <error>, and one for each prediction that counts. Refuted is a <failure>, inconclusive an <error>, or
// <skipped> in a run that failed anyway. Names are the same in every run, so that servers can compare.
[[nodiscard]] std::string junit_suite(const RunReport& report);
// One with an <error> for what ended a command, or kept it from running anything.
[[nodiscard]] std::string junit_suite(const Error& error);
// The whole document.
[[nodiscard]] std::string junit_document(std::span<const std::string> suites);

}  // namespace zq
