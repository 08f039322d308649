#include "controller/cli/variants/series.h"

#include <fmt/chrono.h>
#include <fmt/ranges.h>

#include <set>

#include "controller/cli/run_series.h"
#include "controller/cli/terminal.h"
#include "controller/cli/variants.h"
#include "results/compare/comparison_text.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {
namespace {

class VariantRuns {
 public:
  VariantRuns(const VariantSeries& series, const Store& store)
      : series_(series),
        store_(store),
        order_(series.experiments.size(), series.sides.size(), series.repeat),
        runs_(series.sides.size()) {}

  Status take_recorded();
  Status run_missing();
  [[nodiscard]] Result<ComparedVariants> compare() const;

 private:
  [[nodiscard]] const std::string& name(std::size_t variant) const {
    return series_.sides[variant].labels.at(kVariantLabel);
  }
  void print(const std::string& line) const {
    print_now(series_.out, hanging("", line, terminal_width(::fileno(series_.out))));
  }
  [[nodiscard]] std::string estimate() const;

  const VariantSeries& series_;
  const Store& store_;
  VariantOrder order_;
  // The runs of each variant. Those that do not count are included, because the comparison must mention them.
  std::vector<std::set<RunId>> runs_;
  std::vector<std::string> abandoned_;
};

Status VariantRuns::take_recorded() {
  for (std::size_t experiment = 0; experiment < series_.experiments.size(); ++experiment) {
    for (std::size_t variant = 0; variant < runs_.size(); ++variant) {
      const VariantSeries::Side& side = series_.sides[variant];
      ZQ_TRY(const std::vector<RunRecord> recorded,
             runs_alike(store_, series_.experiments[experiment], side.cluster, side.labels));
      for (const RunRecord& run : recorded) {
        runs_[variant].insert(run.id);
        ZQ_TRY(const std::string why, comparison::why_left_out(store_, run));
        const Nanos took{run.ended_wall_ns.value_or(run.started_wall_ns) - run.started_wall_ns};
        if (why.empty()) order_.add({experiment, variant}, true, took);
      }
    }
  }
  print(fmt::format("{} of {} runs are already recorded", order_.done(), order_.requested()));
  return {};
}

std::string VariantRuns::estimate() const {
  const std::optional<Nanos> left = order_.time_left();
  if (!left) return "";
  const std::time_t end = (wall_now_ns() + left->count()) / std::nano::den;
  return fmt::format("; about {} min left, until {:%a %H:%M %Z}",
                     std::chrono::ceil<std::chrono::minutes>(*left).count(), fmt::localtime(end));
}

Status VariantRuns::run_missing() {
  while (const auto turn = order_.next()) {
    print(
        fmt::format("[{} of {}] variant {}{}", order_.done() + 1, order_.requested(), name(turn->variant), estimate()));
    const MonoTime began = mono_now();
    const Result<RunOutcome> outcome = series_.run(*turn);
    if (series_.stop.stop_requested()) {
      return fail(ErrorCode::kCancelled, "stopped after {} of {} runs; repeat the command with --resume to continue",
                  order_.done(), order_.requested());
    }
    if (!outcome || outcome->unfit) {
      return fail(outcome ? ErrorCode::kInput : outcome.error().code, "cannot run the variant {}: {}",
                  name(turn->variant), outcome ? outcome->reason : outcome.error().message);
    }
    ZQ_TRY(const RunRecord run, store_.run(outcome->id));
    ZQ_TRY(const std::string why, comparison::why_left_out(store_, run));
    runs_[turn->variant].insert(run.id);
    order_.add(*turn, why.empty(), mono_now() - began);
    if (order_.is_abandoned(turn->experiment)) {
      abandoned_.push_back(
          fmt::format("{}: {} runs in a row of the variant {} did not count (run {}: {}); remove the cause, "
                      "and repeat the command with --resume",
                      run.title, VariantOrder::kMostTries, name(turn->variant), run.id, why));
    } else if (!why.empty()) {
      print(fmt::format("run {} does not count ({}) and is replaced", run.id, why));
    }
    print("");
  }
  return {};
}

Result<ComparedVariants> VariantRuns::compare() const {
  std::vector<std::string> selectors, names;
  for (std::size_t variant = 0; variant < runs_.size(); ++variant) {
    if (runs_[variant].empty()) return fail(ErrorCode::kUnavailable, "cannot compare: {}", fmt::join(abandoned_, "\n"));
    names.push_back(fmt::format("{}={}", kVariantLabel, name(variant)));
    // Other commands may have used the same name for other programs.
    const RunFilter filter{.labels = {{kVariantLabel, name(variant)}}, .caveat = {}, .limit = RunFilter::kAll};
    ZQ_TRY(const std::vector<RunRecord> named, store_.runs(filter));
    selectors.push_back(named.size() == runs_[variant].size() ? names.back()
                                                              : fmt::format("{}", fmt::join(runs_[variant], ",")));
  }
  ZQ_TRY(comparison::Comparison found, comparison::compare_runs(store_, selectors, false));
  found.arguments = std::move(names);
  found.incomplete = abandoned_;
  return ComparedVariants{std::move(found), std::move(selectors)};
}

}  // namespace

Result<ComparedVariants> compare_variants(const VariantSeries& series, const Store& store) {
  VariantRuns runs(series, store);
  if (series.resume) ZQ_RETURN_IF_ERROR(runs.take_recorded());
  ZQ_RETURN_IF_ERROR(runs.run_missing());
  return runs.compare();
}

void report_variants(const ComparedVariants& compared, RunVerdict verdict, const Invocation& own, std::FILE* out,
                     ResultFiles& files) {
  constexpr std::size_t kWidthInFiles = 100;
  files.add_comparison(verdict, render_comparison(compared.comparison, kWidthInFiles, false));
  const int fd = ::fileno(out);
  print_now(out, render_comparison(compared.comparison, terminal_width(fd), wants_color(fd)));
  print_now(out, fmt::format("\nComparison {}. For a web page, run:\n  {} report {}{}\n",
                             styled(to_string(verdict), style_of(verdict), wants_color(fd)), own.program,
                             fmt::join(compared.selectors, " "), own.options));
}

}  // namespace zq
