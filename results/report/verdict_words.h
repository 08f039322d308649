// What became of one prediction, as people read it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "results/report/table.h"
#include "results/store/store.h"

namespace zq {

struct RunReport;  // results/report/run_report.h

struct VerdictWords {
  // "ok", "FAIL", "?" = nobody can tell, "bug" = a known one of the system's version, "->" = found
  // out, since nothing was predicted.
  std::string_view mark;
  Style style = Style::kPlain;
  std::string title;
  // "after 3.5 s", "4.3 s after the heal", "never below 2", "watched for 29 s"
  std::string measured;
  std::string bound;  // "at most 7.5 s", "at least 2"; empty where the title says it all
  std::optional<double> used = {};  // The share of its time bound that it took; 1 if it was late.
};
[[nodiscard]] VerdictWords in_words(const RunReport& report, const VerdictRecord& verdict);

// What the numbers are in of a statement that has to hold all the time: "ms", "Mbit/s", or "" where they count something.
[[nodiscard]] std::string unit_of_amounts(const VerdictRecord& verdict);

// "0.4 s", "29 s", "1m24s": as exact as people remember it.
[[nodiscard]] std::string rounded(Nanos duration);

}  // namespace zq
