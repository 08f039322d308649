#include "controller/cli/gameday/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include "agent/base/time.h"
#include "controller/cli/terminal.h"
#include "controller/gameday/summary.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {

void GameDayProgress::print(const std::string& line) { print_now(out_, line + "\n"); }

void GameDayProgress::ended(std::size_t /*experiment*/, const GameDayExperimentRecord& record) {
  const std::string verdict(record.verdict ? to_string(*record.verdict) : "not run");
  const Style style = record.verdict ? style_of(*record.verdict) : Style::kWarning;
  note(fmt::format("{}: {}", styled(verdict, style, wants_color(::fileno(out_))), record.title));
}

void GameDayProgress::waits(const std::string& why, std::int64_t until_wall_ns) {
  note(fmt::format("waiting until {}: {}", local_moment(planned_.day.timezone, until_wall_ns).whole, why));
}

void GameDayProgress::note(const std::string& text) {
  print(fmt::format("{}  {}", local_moment(planned_.day.timezone, wall_now_ns()).time, text));
}

Result<RunOutcome> GameDayProgress::follow(std::size_t experiment,
                                           const std::function<Result<RunOutcome>(RunListener&)>& run) {
  const Experiment& its = planned_.experiments[experiment].experiment;
  TerminalListener printer(
      out_, fmt::format("[{} of {}] {}: {}", experiment + 1, planned_.experiments.size(), its.caveat, its.title));
  LiveListener listener(runs_, its, planned_.cluster, printer);
  Result<RunOutcome> outcome = run(listener);
  if (outcome) listener.over(*outcome);
  return outcome;
}

}  // namespace zq
