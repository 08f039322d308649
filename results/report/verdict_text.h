// Formats the result of one expectation for reports.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "results/records/rounded.h"
#include "results/report/table.h"
#include "results/store/store.h"

namespace zq {

struct RunReport;  // results/report/run_report.h

struct VerdictDisplay {
  // One of "ok", "FAIL", "?" (inconclusive), "bug" (a known deviation) and "->" (the result of a search with `among`).
  std::string_view mark;
  Style style = Style::kPlain;
  std::string title;
  // For example "after 3.5 s", "4.3 s after the heal", "never below 2" or "held for 29 s".
  std::string measured;
  std::string bound;                // "at most 7.5 s", "at least 2"; empty if it adds nothing to the title
  std::optional<double> used = {};  // Measured time divided by the time limit; 1 if late.
};
[[nodiscard]] VerdictDisplay describe_verdict(const RunReport& report, const Check& verdict);

// Returns the unit of the values of an `always` or `never` expectation: "ms", "Mbit/s", or "" for a count.
[[nodiscard]] std::string unit_of_amounts(const Check& verdict);

}  // namespace zq
