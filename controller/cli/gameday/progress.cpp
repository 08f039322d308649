#include "controller/cli/gameday/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "agent/base/time.h"
#include "controller/cli/terminal.h"
#include "controller/gameday/summary.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {
namespace {

// Discards a run's progress messages, because the live screen already shows them.
class SilentListener final : public RunListener {
 public:
  void run_started(RunId /*run*/) override {}
  void step(const std::string& /*text*/) override {}
  void planned(const Plan& /*plan*/) override {}
  void phase(const std::string& /*name*/, Nanos /*planned*/) override {}
  void tick(const std::string& /*phase*/, Nanos /*elapsed*/, Nanos /*planned*/,
            const std::vector<Series>& /*series*/) override {}
  void trouble(const std::string& /*text*/) override {}
};

}  // namespace

GameDayProgress::GameDayProgress(std::FILE* out, const PlannedGameDay& planned, LiveRuns& runs, std::string db,
                                 std::vector<Deviation> deviations, std::stop_token stop)
    : out_(out),
      planned_(planned),
      stop_(std::move(stop)),
      color_(wants_color(::fileno(out))),
      runs_(runs),
      standings_(std::move(db), std::move(deviations)),
      screen_(can_paint(out) ? std::make_unique<LiveScreen>(out, [this] { return lines(); }) : nullptr) {}

void GameDayProgress::print(const std::string& line) {
  if (screen_) return screen_->print(line + "\n");
  print_now(out_, line + "\n");
}

void GameDayProgress::began(std::size_t experiment) {
  const MutexLock lock(mutex_);
  experiment_ = experiment;
  waits_for_.clear();
}

void GameDayProgress::ended(std::size_t /*experiment*/, const GameDayExperimentRecord& record) {
  const std::string verdict(record.verdict ? to_string(*record.verdict) : "not run");
  const Style style = record.verdict ? style_of(*record.verdict) : Style::kWarning;
  note(fmt::format("{}: {}", styled(verdict, style, color_), record.title));
}

void GameDayProgress::waits(const std::string& why, std::int64_t until_wall_ns) {
  {
    const MutexLock lock(mutex_);
    waits_for_ = why;
    until_wall_ns_ = until_wall_ns;
  }
  if (!screen_) {
    note(fmt::format("waiting until {}: {}", local_moment(planned_.day.timezone, until_wall_ns).whole, why));
  }
}

void GameDayProgress::note(const std::string& text) {
  print(fmt::format("{}  {}", local_moment(planned_.day.timezone, wall_now_ns()).time, text));
}

Result<RunOutcome> GameDayProgress::follow(std::size_t experiment,
                                           const std::function<Result<RunOutcome>(RunListener&)>& run) {
  const Experiment& its = planned_.experiments[experiment].experiment;
  std::unique_ptr<RunListener> printer = std::make_unique<SilentListener>();
  if (!screen_) {
    printer = std::make_unique<TerminalListener>(
        out_, fmt::format("[{} of {}] {}: {}", experiment + 1, planned_.experiments.size(), its.caveat, its.title));
  }
  LiveListener listener(runs_, its, planned_.cluster, *printer);
  Result<RunOutcome> outcome = run(listener);
  if (outcome) listener.over(*outcome);
  return outcome;
}

std::vector<std::string> GameDayProgress::lines() {
  MutexLock lock(mutex_);
  const std::size_t experiment = experiment_;
  const std::string waits_for = waits_for_;
  const Nanos left{std::max<std::int64_t>(until_wall_ns_ - wall_now_ns(), 0)};
  lock.unlock();
  std::vector<std::string> lines{
      "", fmt::format("{} on {}", styled(planned_.day.title, Style::kStrong, color_), planned_.cluster.name)};
  if (!waits_for.empty()) {
    lines.push_back(
        fmt::format("  {}: {} left", waits_for, format_duration(std::chrono::ceil<std::chrono::seconds>(left))));
  } else {
    lines.push_back(fmt::format("{} of {}: {}", experiment + 1, planned_.experiments.size(),
                                planned_.experiments[experiment].experiment.title));
    const std::vector<LiveRuns::Moment> moments = runs_.snapshots();
    if (!moments.empty() && !moments.back()->outcome) {
      const LiveView view{.moment = moments.back(), .standings = standings_.of(*moments.back())};
      std::ranges::move(live_lines(view, mono_now(), color_), std::back_inserter(lines));
    }
  }
  lines.emplace_back(stop_.stop_requested() ? "stopping: healing all faults and reverting all changes"
                                            : "press h or Ctrl-C to heal all faults and end the game day");
  return lines;
}

}  // namespace zq
