#include "controller/cli/series_screen.h"

#include <fmt/chrono.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "results/compare/comparison_text.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {
namespace {

std::string describe_time_left(std::optional<Nanos> left) {
  if (!left) return "";
  const std::time_t end = (wall_now_ns() + left->count()) / std::nano::den;
  return fmt::format("; about {} min left, until {:%a %H:%M %Z}",
                     std::chrono::ceil<std::chrono::minutes>(*left).count(), fmt::localtime(end));
}

Table::Cell verdicts_cell(const SeriesEntry& entry) {
  VerdictCounts counts;
  for (const SeriesRun& run : entry.runs)
    ++counts[{run.outcome.verdict, verdict_word(run.outcome.verdict, run.outcome.reason)}];
  std::vector<std::string> verdicts;
  Style style = Style::kGood;
  for (const auto& [shown, count] : counts) {
    const auto& [verdict, word] = shown;
    verdicts.push_back(count == 1 ? std::string(word) : fmt::format("{} x {}", count, word));
    style = word == to_string(verdict) ? style_of(verdict) : Style::kWarning;
  }
  return {"verdicts", fmt::to_string(fmt::join(verdicts, ", ")), style};
}

}  // namespace

void SeriesScreen::print(const std::string& paragraph) const {
  print_now(outputs_.terminal, hanging("", paragraph, terminal_width(fd_)));
}

Status SeriesScreen::start() {
  if (series_.plan().resume)
    print(fmt::format("{} of {} runs are reused from an unfinished command with this setup", series_.done(),
                      series_.planned()));
  for (const SeriesEntry& entry : series_.entries()) {
    for (const SeriesRun& run : entry.runs) {
      if (!series_.plan().compares) ZQ_RETURN_IF_ERROR(outputs_.files.add(store_, run.outcome.id));
    }
  }
  outputs_.files.write_so_far();
  return {};
}

RunListener* SeriesScreen::begins(const SeriesEntry& entry) {
  const Experiment& experiment = entry.request.experiment;
  std::string title = experiment.title;
  if (outputs_.at_once > 1) {
    print("started: " + title);
    return &side_by_side_.emplace_back(*this, title);
  }
  const std::string position = fmt::format("[{} of {}] ", series_.done() + 1, series_.planned());
  if (series_.plan().compares) {
    print(position + "variant " + entry.request.options.labels.at(kVariantLabel) +
          describe_time_left(series_.time_left()));
  } else if (series_.planned() > 1) {
    title.insert(0, position);
  }
  terminal_.emplace(outputs_.terminal, title);
  if (outputs_.page == nullptr) return &*terminal_;
  return &live_.emplace(*outputs_.page, experiment, entry.request.target.cluster(), *terminal_);
}

Status SeriesScreen::ended(const SeriesEntry& entry, const SeriesRun& run) {
  const RunId id = run.outcome.id;
  if (live_) live_->over(run.outcome);
  live_.reset();
  terminal_.reset();
  if (run.retry != SeriesRun::Retry::kNone) {
    const bool was_busy = run.retry == SeriesRun::Retry::kBusyMachine;
    print(fmt::format("run {}: {}; repeating it on a new testbed", id,
                      was_busy ? "the machine was too busy to decide it" : run.outcome.reason));
    return {};
  }
  if (outputs_.at_once > 1) {
    std::optional<Nanos> left = series_.time_left();
    if (left) *left /= static_cast<Nanos::rep>(std::clamp<std::size_t>(series_.most_at_once(), 1, outputs_.at_once));
    print(fmt::format("[{} of {}] run {} {}: {}{}", series_.done(), series_.planned(), id,
                      verdict_word(run.outcome.verdict, run.outcome.reason), entry.request.experiment.title,
                      left > std::chrono::minutes(1)
                          ? fmt::format("; {} min left", std::chrono::ceil<std::chrono::minutes>(*left).count())
                          : ""));
  } else if (outputs_.is_brief) {
    print(fmt::format("run {}: {}", id, verdict_word(run.outcome.verdict, run.outcome.reason)));
  } else {
    ZQ_TRY(const std::string report,
           render_run(store_, id, {}, outputs_.invocation, wants_color(fd_), terminal_width(fd_)));
    print_now(outputs_.terminal, "\n" + report + (series_.planned() > 1 ? "\n" : ""));
  }
  if (series_.plan().compares) {
    if (!run.left_out.empty()) print(fmt::format("run {} does not count ({})", id, run.left_out));
  } else if (!entry.is_skipped) {
    ZQ_RETURN_IF_ERROR(outputs_.files.add(store_, id));
    outputs_.files.write_so_far();
  }
  return {};
}

void SeriesScreen::show_table() const {
  print_now(outputs_.terminal, series_table(series_, mono_now() - began_, terminal_width(fd_), wants_color(fd_)));
}

Status SeriesScreen::show_overview(std::span<const OverviewRow> rows) const {
  ZQ_TRY(const Table table, overview_table(rows, series_, store_));
  print_now(outputs_.terminal, "\n" + table.render(terminal_width(fd_), wants_color(fd_)));
  return {};
}

void SeriesScreen::show_comparison(const ComparedVariants& compared, RunVerdict verdict) {
  constexpr std::size_t kWidthInFiles = 100;
  outputs_.files.add_comparison(verdict, render_comparison(compared.comparison, kWidthInFiles, false));
  print_now(outputs_.terminal, render_comparison(compared.comparison, terminal_width(fd_), wants_color(fd_)));
  print_now(outputs_.terminal,
            fmt::format("\nComparison {}. For a web page, run:\n  {} report {}{}\n",
                        styled(to_string(verdict), style_of(verdict), wants_color(fd_)), outputs_.invocation.program,
                        fmt::join(compared.selectors, " "), outputs_.invocation.options));
}

std::string series_table(const RunSeries& series, Nanos elapsed, std::size_t width, bool color) {
  if (series.entries().size() * series.plan().repeat < 2) return "";
  const auto whole = [](Nanos time) { return format_duration(std::chrono::duration_cast<std::chrono::seconds>(time)); };
  Table table;
  std::vector<std::string> skipped;
  std::set<RunId> short_of_cpu;
  for (const SeriesEntry& entry : series.entries()) {
    const std::string name = std::filesystem::path(entry.request.experiment.path).stem();
    const std::string& cluster = entry.request.target.cluster().name;
    if (entry.is_skipped) skipped.push_back(fmt::format("{} cannot run on {}", name, cluster));
    for (const SeriesRun& run : entry.runs) {
      if (run.short_of_cpu) short_of_cpu.insert(run.outcome.id);
    }
    if (entry.runs.empty()) continue;
    table.add({{"cluster", cluster},
               {"experiment", name},
               verdicts_cell(entry),
               {"took", whole(entry.took()), Style::kPlain, Table::Align::kRight}});
  }
  std::string total = fmt::format("{} of {} runs in {}", series.done(), series.planned(), whole(elapsed));
  if (series.done() < series.planned()) total += fmt::format("; not run: {}", series.planned() - series.done());
  if (!short_of_cpu.empty())
    total += fmt::format("; short of CPU: {} (run {})", short_of_cpu.size(), fmt::join(short_of_cpu, ", "));
  if (!skipped.empty()) total += fmt::format("; skipped: {}", fmt::join(skipped, ", "));
  return table.render(width, color) + hanging("  ", total, width);
}

}  // namespace zq
