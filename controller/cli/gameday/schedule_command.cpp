// `zonequake gameday schedule`: installs a systemd timer that starts a game day on its schedule.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/time.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/gameday/service_access.h"
#include "controller/cli/gameday/timer_calls.h"
#include "controller/cli/inputs.h"
#include "controller/cli/results_access.h"
#include "controller/cli/terminal.h"
#include "controller/gameday/notice.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/starts.h"
#include "controller/gameday/timer_units.h"
#include "controller/gameday/windows.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "results/report/table.h"
#include "results/server/server.h"

namespace zq {
namespace {

struct NextStart {
  std::optional<std::chrono::sys_seconds> at;
  std::string description;
};

NextStart next_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before) {
  const std::string state = unit_state(path, "timer");
  if (state.empty()) return {{}, "never: systemd is not running"};
  if (state != "active") {
    return {{},
            fmt::format(
                "never: the systemd timer is {0}; see `systemctl status {1}.timer {1}.service`, and restart it with "
                "`zonequake gameday schedule FILE`",
                state, timer_name(path))};
  }
  if (const std::string differs = timer_differs(day, path); !differs.empty()) return {{}, "unknown: " + differs};
  const auto starts = next_starts(day, this_second(), 1);
  if (!starts) return {{}, starts.error().message};
  NextStart next;
  if (!starts->empty()) next.at = starts->front();
  if (!before.empty() && before.back().until)
    next.at = std::min(next.at.value_or(*before.back().until), *before.back().until);
  if (!next.at) return {{}, "none: '" + day.schedule + "' has no future start"};
  next.description = local_time(day, *next.at);
  if (const auto answer = may_run(day, *next.at, first_lasts(path)); answer && !answer->open)
    next.description += ", " + answer->why;
  return next;
}

std::string result_of(const StartRecord& end) {
  constexpr std::array<const char*, 4> kByCode{"passed", "failed", "not run, invalid or inconclusive", "aborted"};
  if (!end.exit_code) return "ended by " + end.why;
  const auto code = static_cast<std::size_t>(*end.exit_code);
  return code < kByCode.size() ? kByCode.at(code) : fmt::format("could not run, exit code {}", code);
}

std::string last_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before) {
  const auto newest = std::views::reverse(before);
  const auto start = std::ranges::find_if(newest, [](const StartRecord& record) {
    return record.event != StartEvent::kScheduled && record.event != StartEvent::kEnded;
  });
  if (start == newest.end()) return "none yet";
  std::string description = local_time(day, start->at) + ": ";
  if (start->event != StartEvent::kStarted)
    return description + fmt::format("{}, {}", to_string(start->event), start->why);
  const auto end = std::ranges::find(newest.begin(), start, StartEvent::kEnded, &StartRecord::event);
  if (end != start) return description + result_of(*end);
  return description + (unit_state(path, "service") == "active" ? "running" : "interrupted");
}

// Prints the next start and the last result of each game day that has a systemd timer.
Result<int> list_scheduled(bool as_json) {
  std::string text;
  nlohmann::json all = nlohmann::json::array();
  for (const std::string& path : scheduled_game_days()) {
    ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(timer_database(path), path));
    const auto day = read_trusted_game_day(path);
    const NextStart next = day ? next_start(*day, path, before) : NextStart{{}, "never: " + day.error().message};
    const std::string title = day ? day->title : "";
    const std::string last = day ? last_start(*day, path, before) : "";
    const std::size_t width = terminal_width();
    text += hanging(text.empty() ? "" : "\n", title.empty() ? path : title, width);
    text += hanging("  next start  ", next.description, width);
    if (!last.empty()) text += hanging("  last start  ", last, width);
    if (!title.empty()) text += hanging("  file        ", path, width);
    nlohmann::json at = nullptr;
    if (next.at) at = format_wall(Nanos(next.at->time_since_epoch()).count());
    all.push_back({{"title", title},
                   {"path", path},
                   {"timer", timer_name(path) + ".timer"},
                   {"next", at},
                   {"next_text", next.description},
                   {"last_text", last}});
  }
  if (all.empty()) text = "no game day is scheduled\n";
  fmt::print("{}", as_json ? json_indented(all) + "\n" : text);
  return kExitPassed;
}

namespace fs = std::filesystem;

struct ScheduleArguments {
  std::string file, database = default_db(), environment_file;
  bool remove = false, dry_run = false, json = false;
  bool due = false, ended = false;  // called by the service
  bool connect = false;             // called by check_service_access()
};

// Returns the environment variables to copy into the service. Unit files are world-readable, so none is a secret.
std::map<std::string, std::string> kept_environment(const ScheduleArguments& arguments) {
  std::map<std::string, std::string> kept{{"ZONEQUAKE_DB", fs::absolute(arguments.database)}};
  for (const char* const name :
       {"HOME", "KUBECONFIG", "PATH", "SUDO_GID", "SUDO_UID", "SUDO_USER", "TZ", "TZDIR", "XDG_STATE_HOME"}) {
    if (const char* const value = std::getenv(name)) kept.emplace(name, value);
  }
  for (const char* const name : {"ZONEQUAKE_DATA", "ZONEQUAKE_IDENTITY"}) {
    if (const char* const path = std::getenv(name)) kept.emplace(name, fs::absolute(path));
  }
  if (const auto identity = identity_of_sudo_user()) kept.emplace("ZONEQUAKE_IDENTITY", *identity);
  return kept;
}

Status check_secrets(const PlannedGameDay& planned, const std::string& environment_file) {
  ZQ_TRY(const auto given, read_environment_file(environment_file));
  for (const auto& [name, position] : secret_variables(planned.cluster, planned.day.notices)) {
    if (given.contains(name)) continue;
    return fail(ErrorCode::kInput,
                "{}: the systemd service cannot read the secret in variable {}; refer to it as \"file:/PATH\", or pass "
                "--environment-file FILE with a line {}=...",
                position.to_string(), name, name);
  }
  return {};
}

// Returns the record that logs the installation of a systemd timer. It keeps a start that the old timer had postponed.
Result<StartRecord> timer_record(const GameDay& day, const std::string& path, std::chrono::sys_seconds now) {
  ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(timer_database(path), path));
  StartRecord record{.path = path, .event = StartEvent::kScheduled, .at = now};
  const bool is_put_off = !before.empty() && before.back().until;
  if (is_put_off && day.missed == MissedStart::kRun) {
    record.due = before.back().due;
    record.until = before.back().until;
  }
  return record;
}

Result<int> schedule_game_day(const ScheduleArguments& arguments, const std::string& path) {
  const auto now = this_second();
  ZQ_TRY(const PlannedGameDay planned, plan_game_day(arguments.file));
  const GameDay& day = planned.day;
  const Nanos lasts = planned.experiments.front().lasts;
  if (day.schedule.empty()) {
    return fail(ErrorCode::kInput,
                "{} has no schedule; add a line such as schedule = \"Tue 10:00\" at the top of the file",
                arguments.file);
  }
  if (ResultsServer::is_address(arguments.database))
    return fail(ErrorCode::kInput,
                "a scheduled game day needs an SQLite file as --db; use 'zonequake db push' to copy runs to a server");
  ZQ_RETURN_IF_ERROR(check_windows(day, now));
  ZQ_RETURN_IF_ERROR(check_lengths(planned, now));
  // Parsing the game day's schedule needs systemd-analyze. A missing systemd is reported further down.
  if (Status possible = check_schedule(day, now, lasts);
      !possible && possible.error().code != ErrorCode::kUnavailable) {
    return std::unexpected(std::move(possible).error());
  }
  std::error_code error;
  TimerCaller caller{.program = fs::read_symlink("/proc/self/exe", error),
                     .environment = kept_environment(arguments),
                     .environment_file = {}};
  if (!arguments.environment_file.empty()) caller.environment_file = fs::absolute(arguments.environment_file);
  if (!arguments.dry_run && !has_systemd()) {
    return fail(ErrorCode::kUnavailable,
                "cannot schedule the game day: systemd is not running on this machine; have another scheduler run "
                "this as root:\n{} gameday run {} --yes --db {}",
                shell_word(caller.program), shell_word(path), shell_word(caller.environment.at("ZONEQUAKE_DB")));
  }
  ZQ_RETURN_IF_ERROR(check_secrets(planned, caller.environment_file));
  ZQ_RETURN_IF_ERROR(check_notices(day, /*now=*/false));
  ZQ_TRY(const TimerUnits units, timer_units(day, path, caller));
  ZQ_TRY(const StartRecord record, timer_record(day, path, now));
  ZQ_TRY(std::string starts, describe_starts(day, now, lengths_of(planned)));
  if (record.until) {
    starts += fmt::format("The postponed start takes place on {}, in an allowed time window.\n",
                          local_time(day, std::max(now, *record.until)));
  }
  const std::size_t width = terminal_width();
  if (arguments.dry_run) {
    fmt::print("{0}.timer:\n\n{1}\n{0}.service:\n\n{2}\n{3}", units.name, units.timer, units.service,
               fold(starts, width));
    return kExitPassed;
  }
  // A testbed has agents only while it is up, and they need no identity.
  if (!planned.cluster.testbed) ZQ_RETURN_IF_ERROR(check_service_access(caller, path));
  // Log the timer's installation first: only game day starts scheduled after the logged time count as due.
  ZQ_RETURN_IF_ERROR(record_start(arguments.database, record));
  ZQ_RETURN_IF_ERROR(install_timer(units, path));
  fmt::print("'{}' is scheduled.\n\n{}\n", day.title, fold(starts, width));
  print_paragraph(fmt::format(
      "A start that is outside the allowed windows, or is missed while this machine is off, is {}. `systemctl "
      "list-timers` also shows a start in one minute, which only checks for missed starts.",
      day.missed == MissedStart::kRun ? "run as soon as possible" : "recorded and skipped"));
  const std::string remove = "gameday schedule --remove " + shell_word(arguments.file);
  fmt::print("\nTo remove the schedule:\n  {}\n", own_invocation(default_db()).command(remove));
  return kExitPassed;
}

Result<int> unschedule_game_day(const ScheduleArguments& arguments, const std::string& path) {
  const bool runs = unit_state(path, "service") == "active";
  ZQ_RETURN_IF_ERROR(remove_timer(path));
  fmt::print("{} is no longer scheduled\n", arguments.file);
  if (runs) fmt::print("The game day is running now and will finish; to end it, run 'zonequake halt'.\n");
  return kExitPassed;
}

Result<int> work_on_schedule(const ScheduleArguments& arguments) {
  if (arguments.file.empty()) return list_scheduled(arguments.json);
  const std::string path = game_day_path(arguments.file);
  if (arguments.connect) return connect_as_service(path);
  if (arguments.due) return begin_scheduled(path);
  if (arguments.ended) return end_scheduled(path);
  return arguments.remove ? unschedule_game_day(arguments, path) : schedule_game_day(arguments, path);
}

}  // namespace

void add_schedule_command(CLI::App& gameday, int& exit_code) {
  const auto arguments = std::make_shared<ScheduleArguments>();
  CLI::App* command = gameday.add_subcommand(
      "schedule", "Install a systemd timer that starts a game day on its schedule; requires root");
  command->footer(
      "Connects to the agents as the service will, installs a systemd timer and service, and prints the next start "
      "times. The file's `schedule` key sets the "
      "times, its windows still apply, and `missed` decides whether a missed start is skipped or run later.\n"
      "Exit code: 0 done, 2 the service would not reach an agent, or systemd is not running, 64 bad input.\n\n"
      "Examples:\n"
      "zonequake gameday schedule quarterly.toml\n"
      "zonequake gameday schedule");
  CLI::Option* const file =
      command
          ->add_option("file", arguments->file,
                       "The game day's file; without it, list the scheduled ones with their next and last start")
          ->check([](const std::string& name) { return name.empty() ? "the name is empty" : ""; });
  command->add_option("--db", arguments->database, kDbHelp);
  command
      ->add_option("--environment-file", arguments->environment_file,
                   "File with NAME=VALUE lines, for secrets that the files refer to as env:NAME")
      ->check(CLI::ExistingFile)
      ->needs(file);
  CLI::Option* const remove =
      command->add_flag("--remove", arguments->remove, "Remove the timer and the service")->needs(file);
  command->add_flag("--dry-run", arguments->dry_run, "Print the unit files without installing them")
      ->needs(file)
      ->excludes(remove);
  command->add_flag("--json", arguments->json, "Print the list as JSON")->excludes(file);
  // Hidden options that the systemd service passes before and after a game day.
  command->add_flag("--due", arguments->due)->group("");
  command->add_flag("--ended", arguments->ended)->group("");
  command->add_flag("--connect", arguments->connect)->group("");  // see service_access.h
  on_call(command, arguments, exit_code, work_on_schedule);
}

}  // namespace zq
