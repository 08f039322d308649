// Renders runs as JUnit XML, for CI servers such as Jenkins, GitLab and GitHub Actions.
#pragma once

#include <set>
#include <span>
#include <string>

#include "results/report/run_report.h"

namespace zq {

struct Survival;  // results/report/services/survival.h

// Returns a <testsuite> with a <testcase> for the run itself and one for each reported expectation. An invalid or
// aborted run is an <error>. A refuted expectation is a <failure>; an inconclusive one is an <error>, or <skipped> if
// the run failed anyway. The `type` attribute is the code. CI servers keep one test case per class and name, so a class
// that is already in `classes` gets the suffix "-2", "-3" and so on, and is added to the set. Names are stable between
// invocations. Failures that the run's answer accepts are <skipped>.
[[nodiscard]] std::string junit_suite(const RunReport& report, std::set<std::string>* classes = nullptr);
// Returns a <testsuite> with an <error> for an error that ended a command.
[[nodiscard]] std::string junit_suite(const Error& error, std::set<std::string>* classes = nullptr);
// Returns a <testsuite> whose first test case prints the headline, the table of faults and the scope. The others are
// the steps that were left out, as <skipped>. The suites of the runs decide, unless the answer has doubts.
[[nodiscard]] std::string junit_suite(const Survival& survival);
// Returns a <testsuite> for a comparison. Unless it passed, `text` is in a <failure> or, if inconclusive, an <error>.
[[nodiscard]] std::string junit_comparison(RunVerdict verdict, const std::string& text);
// Wraps the suites in an XML document.
[[nodiscard]] std::string junit_document(std::span<const std::string> suites);

}  // namespace zq
