#include <unistd.h>

#include <filesystem>
#include <optional>

#include "agent/base/json.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/inputs.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/terminal.h"
#include "controller/gameday/history.h"
#include "controller/gameday/history_text.h"
#include "controller/gameday/notice.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/windows.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "results/report/table.h"
#include "results/server/server.h"

namespace zq {
namespace {

struct GameDayPlanArguments {
  std::string file;
  ClusterLimits limits;
  bool json = false;
};

// Describes the next scheduled starts; empty if the file has no `schedule`. Needs systemd to parse the schedule.
Result<std::string> starts_of(const PlannedGameDay& planned, std::chrono::sys_seconds now) {
  const GameDay& day = planned.day;
  const Nanos lasts = planned.experiments.front().lasts;
  if (day.schedule.empty()) return "";
  const Status possible = check_schedule(day, now, lasts);
  if (!possible && possible.error().code == ErrorCode::kUnavailable)
    return "The game day's schedule was not checked: " + possible.error().message + "\n";
  if (!possible && possible.error().code == ErrorCode::kNotFound)
    return "The schedule has no future start: " + possible.error().message + "\n";
  ZQ_RETURN_IF_ERROR(possible);
  return describe_starts(day, now, lengths_of(planned));
}

Result<int> print_game_day(const GameDayPlanArguments& arguments) {
  ZQ_TRY(const PlannedGameDay planned, plan_game_day(arguments.file, arguments.limits));
  ZQ_RETURN_IF_ERROR(check_notices(planned.day, /*now=*/false));
  const auto now = this_second();
  ZQ_RETURN_IF_ERROR(check_lengths(planned, now));
  ZQ_TRY(const WindowAnswer window, may_run(planned.day, now, planned.experiments.front().lasts));
  ZQ_TRY(const std::string starts, starts_of(planned, now));
  if (arguments.json) {
    fmt::print("{}\n", json_indented(as_json(planned, window)));
  } else {
    fmt::print("{}", fold(describe(planned, window), terminal_width()));
    if (!starts.empty()) fmt::print("\n{}", fold(starts, terminal_width()));
  }
  return kExitPassed;
}

struct GameDayHistoryArguments {
  std::string db = default_db(), file, older_than = "90d";
  bool json = false, whole = false;
};

Result<int> print_history(const GameDayHistoryArguments& arguments) {
  if (ResultsServer::is_address(arguments.db)) {
    return fail(ErrorCode::kInput, "game days are not stored on a results server; pass an SQLite file with --db");
  }
  ZQ_TRY(const Nanos overdue, parse_age_of("--older-than", arguments.older_than));
  std::error_code error;
  if (!arguments.file.empty() && !std::filesystem::exists(arguments.db, error)) {
    ZQ_TRY(const GameDay day, read_trusted_game_day(game_day_file(arguments.file)));
    print_paragraph(fmt::format("{} has not been run yet, or its results are not in {}", day.title, arguments.db));
    return kExitPassed;
  }
  ZQ_TRY(const Store store, open_results(arguments.db, {}));
  std::optional<std::string> file;
  if (!arguments.file.empty()) file = game_day_file(arguments.file);
  ZQ_TRY(const std::vector<GameDayHistory> histories, game_day_histories(store, file, wall_now_ns(), overdue));
  if (arguments.json) {
    fmt::print("{}\n", json_indented(histories_json(store, histories)));
  } else {
    fmt::print("{}", render_histories(store, histories, arguments.whole, own_invocation(arguments.db), terminal_width(),
                                      wants_color(STDOUT_FILENO)));
  }
  return kExitPassed;
}

void add_gameday_plan(CLI::App& gameday, int& exit_code) {
  auto arguments = std::make_shared<GameDayPlanArguments>();
  CLI::App* plan = gameday.add_subcommand(
      "plan", "Validate a game day file, and show its faults, their targets and whether it may run now");
  plan->footer(
      "Does not contact the cluster. 'zonequake plan' shows a single experiment in more detail.\n"
      "Exit code: 0 planned, 64 bad input or an experiment exceeds its limits, 70 internal error.");
  plan->add_option("file", arguments->file, "Game day file, or the name of a built-in one")->required();
  plan->add_flag("--json", arguments->json, "Print as JSON");
  add_limit_options(*plan, arguments->limits);
  on_call(plan, arguments, exit_code, print_game_day);
}

void add_gameday_history(CLI::App& gameday, int& exit_code) {
  auto arguments = std::make_shared<GameDayHistoryArguments>();
  CLI::App* history = gameday.add_subcommand(
      "history", "Show past game days, the verdicts of each experiment over time, and the lessons learned");
  history->footer(
      "Lessons come from the `learned` key of each [[experiment]] in the current game day file. Changes are the "
      "differences between an experiment's last two runs, as computed by 'zonequake compare'. Times are in the "
      "file's time zone.\n\n"
      "Example:\n"
      "zonequake gameday history autumn.toml");
  history->add_option("file", arguments->file, "Only game days of this file; default: all");
  history->add_flag("--all", arguments->whole, "Show every game day in full, not only the newest ones");
  history
      ->add_option("--older-than", arguments->older_than,
                   "Flag experiments that have had no valid run for longer than this, such as 90d")
      ->capture_default_str();
  history->add_option("--db", arguments->db, kDbHelp);
  history->add_flag("--json", arguments->json, "Print as JSON, with all events");
  on_call(history, arguments, exit_code, print_history, report_results_error);
}

}  // namespace

void add_gameday_command(CLI::App& app, int& exit_code) {
  CLI::App* gameday = app.add_subcommand("gameday", "Run a series of experiments in agreed time windows");
  gameday->require_subcommand(1);
  gameday->footer("See 'zonequake help gameday' for the file format.");
  add_gameday_plan(*gameday, exit_code);
  add_gameday_run_command(*gameday, exit_code);
  add_schedule_command(*gameday, exit_code);
  add_gameday_history(*gameday, exit_code);
}

}  // namespace zq
