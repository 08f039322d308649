// Shows the runs of a series on the terminal, on the live page and in the result files.
#pragma once

#include <list>

#include "controller/campaign/overview.h"
#include "controller/campaign/series.h"
#include "controller/cli/live/runs.h"
#include "controller/cli/result_files.h"
#include "controller/cli/terminal.h"
#include "results/report/run_summary.h"

namespace zq {

class SeriesScreen final : public SeriesListener {
 public:
  struct Outputs {
    std::FILE* terminal;
    LiveRuns* page;  // may be null
    ResultFiles& files;
    Invocation invocation;
    bool is_brief = false;    // a run ends with one line instead of its summary
    std::size_t at_once = 1;  // with more runs than one at a time, each only begins and ends with a line
  };

  // All arguments must outlive the screen. Variants add only their comparison to the files, since it alone passes or
  // fails.
  SeriesScreen(const RunSeries& series, const Store& store, Outputs outputs)
      : series_(series), store_(store), outputs_(std::move(outputs)) {}

  // Shows the runs that the series has resumed.
  Status start();
  RunListener* begins(const SeriesEntry& entry) override;
  Status ended(const SeriesEntry& entry, const SeriesRun& run) override;
  // Prints series_table().
  void show_table() const;
  // Prints overview_table(), and fails like it.
  Status show_overview(std::span<const OverviewRow> rows) const;
  // Shows the comparison, its verdict and the command for its web page.
  void show_comparison(const ComparedVariants& compared, RunVerdict verdict);

 private:
  // Shows what is certain to go wrong in one of several runs, which may be long before its end.
  class TroubleOfRun final : public RunListener {
   public:
    TroubleOfRun(const SeriesScreen& screen, std::string title) : screen_(screen), title_(std::move(title)) {}
    void trouble(const std::string& text) override { screen_.print(title_ + ": " + text); }

   private:
    const SeriesScreen& screen_;
    std::string title_;
  };

  void print(const std::string& paragraph) const;

  const RunSeries& series_;
  const Store& store_;
  const Outputs outputs_;
  const int fd_ = ::fileno(outputs_.terminal);
  const MonoTime began_ = mono_now();
  std::optional<TerminalListener> terminal_;
  std::optional<LiveListener> live_;  // passes the progress on to `terminal_`
  std::list<TroubleOfRun> side_by_side_;
};

// Returns a table of verdicts and durations by cluster and experiment, followed by the total time and the runs that
// were short of CPU, skipped or not run. Returns "" for a single run.
[[nodiscard]] std::string series_table(const RunSeries& series, Nanos elapsed, std::size_t width, bool color);

}  // namespace zq
