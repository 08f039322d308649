#include "controller/campaign/overview.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

// The results of the runs that belong to one row.
class RowResults {
 public:
  void add(const std::string& experiment, const RunOutcome& outcome, const std::vector<Check>& verdicts) {
    const bool deviates = passed_with_loss(outcome.verdict, outcome.reason) ||
                          std::ranges::count(verdicts, VerdictKind::kKnownDeviation, &Check::verdict) > 0;
    if (outcome.verdict == RunVerdict::kPassed) {
      ++(deviates ? deviated_ : passed_);
    } else {
      ++(outcome.verdict == RunVerdict::kFailed ? failed_ : undecided_);
    }
    for (const Check& verdict : verdicts) {
      if (!verdict.is_confirmed() || !verdict.measured) continue;
      double& longest = seconds_[fmt::format("{}/{}", experiment, verdict.expectation)];
      longest = std::max(longest, *verdict.measured);
    }
  }

  void add_without_run() { ++not_run_; }

  [[nodiscard]] Table::Cell counts() const {
    std::vector<std::string> parts;
    for (const auto& [count, word] : {std::pair{failed_, "failed"}, std::pair{undecided_, "inconclusive"},
                                      std::pair{deviated_, "deviated"}, std::pair{passed_, "passed"}}) {
      if (count > 0) parts.push_back(fmt::format("{} {}", count, word));
    }
    if (parts.empty()) return {"runs", "not run", Style::kFaint};
    if (not_run_ > 0) parts.push_back(fmt::format("{} not run", not_run_));
    const Style style = failed_ > 0 ? Style::kBad : undecided_ + deviated_ > 0 ? Style::kWarning : Style::kGood;
    return {"runs", fmt::to_string(fmt::join(parts, ", ")), style};
  }

  [[nodiscard]] Table::Cell time(const OverviewRow& row) const {
    const auto source =
        std::ranges::find_if(row.measured_by, [&](const std::string& name) { return seconds_.contains(name); });
    if (source == row.measured_by.end()) return {"measured", ""};
    return {"measured", fmt::format("{:.1f} s until {}", seconds_.at(*source), row.time)};
  }

 private:
  unsigned failed_ = 0, undecided_ = 0, deviated_ = 0, passed_ = 0, not_run_ = 0;
  std::map<std::string, double> seconds_;  // by EXPERIMENT/EXPECTATION
};

}  // namespace

Result<GuideIndex> load_built_in_guide() {
  return load_guide((std::filesystem::path(data_dir()) / "guide" / "guide.toml").string());
}

Result<Table> overview_table(std::span<const OverviewRow> rows, const RunSeries& series, const Store& store) {
  Table table;
  for (const OverviewRow& row : rows) {
    RowResults results;
    for (const SeriesEntry& entry : series.entries()) {
      const Experiment& experiment = entry.request.experiment;
      if (!contains(row.caveats, experiment.caveat)) continue;
      if (entry.runs.empty()) results.add_without_run();
      for (const SeriesRun& run : entry.runs) {
        ZQ_TRY(const std::vector<Check> verdicts, store.verdicts(run.outcome.id));
        results.add(std::filesystem::path(experiment.path).stem(), run.outcome, verdicts);
      }
    }
    table.add({{"caveat of the DC/OS guide", row.title}, results.counts(), results.time(row)});
  }
  return table;
}

}  // namespace zq
