#include "controller/cli/gameday/schedule_command.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <map>

#include "agent/base/shell_word.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/gameday/schedule_list.h"
#include "controller/cli/gameday/timer_calls.h"
#include "controller/cli/inputs.h"
#include "controller/gameday/cron.h"
#include "controller/gameday/notice.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/starts.h"
#include "controller/gameday/timer_units.h"
#include "controller/gameday/windows.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/gameday/timezone.h"
#include "results/report/table.h"
#include "results/server/server.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kInEnvironment = "env:";

struct ScheduleArguments {
  std::string file, database = default_db(), environment_file;
  bool remove = false, list = false, dry_run = false, json = false;
  bool due = false, ended = false;  // called by the service
};

// What this command has and a start by systemd needs. Nothing of it is a secret: everybody can read units.
std::map<std::string, std::string> kept_environment(const ScheduleArguments& arguments) {
  std::map<std::string, std::string> kept{{"ZONEQUAKE_DB", fs::absolute(arguments.database)}};
  for (const char* const name :
       {"HOME", "PATH", "SUDO_GID", "SUDO_UID", "SUDO_USER", "TZ", "TZDIR", "XDG_STATE_HOME"}) {
    if (const char* const value = std::getenv(name)) kept.emplace(name, value);
  }
  for (const char* const name : {"ZONEQUAKE_DATA", "ZONEQUAKE_IDENTITY"}) {
    if (const char* const path = std::getenv(name)) kept.emplace(name, fs::absolute(path));
  }
  return kept;
}

// The variables that the files have secrets in, and what needs each.
std::map<std::string, std::string> secret_variables(const GameDay& day, const Cluster& cluster) {
  std::map<std::string, std::string> needed;
  const auto add = [&](std::string_view word, const std::string& who) {
    const std::string_view reference = secret_reference_in(word);
    if (reference.starts_with(kInEnvironment))
      needed.emplace(reference.substr(kInEnvironment.size()), who);
  };
  for (const GameDayNotice& notice : day.notices) add(notice.secret, notice.position.to_string());
  for (const SystemSpec& system : cluster.systems)
    add(system.access.credentials, system.position.to_string());
  for (const SignalSpec& signal : cluster.signals) {
    add(signal.access.credentials, signal.position.to_string());
    for (const std::string& word : signal.command) add(word, signal.position.to_string());
  }
  for (const HookSpec& hook : cluster.hooks) {
    for (const std::string& word : hook.run) add(word, hook.position.to_string());
    for (const std::string& word : hook.undo) add(word, hook.position.to_string());
    for (const std::string& word : hook.witness) add(word, hook.position.to_string());
    for (const auto& [name, value] : hook.env) add(value, hook.position.to_string());
  }
  return needed;
}

Status check_secrets(const PlannedGameDay& planned, const std::string& environment_file) {
  std::string text;
  if (!environment_file.empty()) {
    ZQ_TRY(text, read_file(environment_file));
  }
  const std::vector<std::string_view> lines = lines_of(text);
  for (const auto& [name, who] : secret_variables(planned.day, planned.cluster)) {
    const bool given = std::ranges::any_of(
        lines, [&](std::string_view line) { return line.starts_with(name + "="); });
    if (given) continue;
    return fail(
        ErrorCode::kInput,
        "{}: a secret is in the variable {}, which a start by systemd does not have; refer to "
        "it as \"file:/PATH\", or say --environment-file FILE with {}=... in it",
        who, name, name);
  }
  return {};
}

// For a machine without systemd.
Error cron_instead(const GameDay& day, const std::string& path, const TimerCaller& caller,
                   std::chrono::sys_seconds now) {
  const std::string command = fmt::format("ZONEQUAKE_DB={} {} gameday run {} --yes",
                                          shell_word(caller.environment.at("ZONEQUAKE_DB")),
                                          shell_word(caller.program), shell_word(path));
  const auto line = cron_line(day, command, machine_timezone(), now);
  return {ErrorCode::kUnavailable,
          "systemd does not run this machine, so that nothing was scheduled. " +
              (line ? fmt::format("cron can start the game day; it does not make up for what it "
                                  "misses. A line for root's crontab, on the clock of {}:\n{}",
                                  machine_timezone(), *line)
                    : fmt::format(
                          "cron cannot say '{}' on the clock of {}. Whatever starts the game day "
                          "instead calls, as root:\n{}",
                          day.schedule, day.timezone, command))};
}

// The record of a timer that is installed now. What was put off stays so where it only replaces another.
Result<StartRecord> timer_record(const GameDay& day, const std::string& path,
                                 std::chrono::sys_seconds now) {
  ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(path));
  StartRecord record{.path = path, .event = StartEvent::kScheduled, .at = now};
  const bool is_put_off = !before.empty() && before.back().until;
  if (is_put_off && day.missed == MissedStart::kRun && !timer_expression(path).empty()) {
    record.due = before.back().due;
    record.until = before.back().until;
  }
  return record;
}

Result<int> schedule_game_day(const ScheduleArguments& arguments, const std::string& path) {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  ZQ_TRY(const PlannedGameDay planned, plan_game_day(arguments.file));
  const GameDay& day = planned.day;
  const Nanos lasts = planned.experiments.front().lasts;
  if (day.schedule.empty()) {
    return fail(
        ErrorCode::kInput,
        "{} does not say when it starts; add a line like schedule = \"Tue 10:00\" at its beginning",
        arguments.file);
  }
  if (ResultsServer::is_address(arguments.database))
    return fail(ErrorCode::kInput,
                "--db takes a file here; zonequake push copies runs to a server");
  ZQ_CHECK(check_windows(day, now));
  ZQ_CHECK(check_lengths(planned, now));
  // Without systemd there may be nobody who knows what the schedule means.
  if (Status possible = check_schedule(day, now, lasts);
      !possible && possible.error().code != ErrorCode::kUnavailable) {
    return tl::unexpected(std::move(possible).error());
  }
  std::error_code error;
  TimerCaller caller{.program = fs::read_symlink("/proc/self/exe", error),
                     .environment = kept_environment(arguments),
                     .environment_file = {}};
  if (!arguments.environment_file.empty())
    caller.environment_file = fs::absolute(arguments.environment_file);
  if (!arguments.dry_run && !has_systemd())
    return tl::unexpected(cron_instead(day, path, caller, now));
  ZQ_CHECK(check_secrets(planned, caller.environment_file));
  ZQ_CHECK(check_notices(day, /*now=*/false));
  ZQ_TRY(const TimerUnits units, timer_units(day, path, caller));
  ZQ_TRY(const StartRecord record, timer_record(day, path, now));
  ZQ_TRY(std::string starts, describe_starts(day, now, lengths_of(planned)));
  if (record.until) {
    starts += fmt::format("The start that was put off takes place on {}.\n",
                          local_time(day, std::max(now, *record.until)));
  }
  const std::size_t width = terminal_width();
  if (arguments.dry_run) {
    fmt::print("{0}.timer:\n\n{1}\n{0}.service:\n\n{2}\n{3}", units.name, units.timer,
               units.service, fold(starts, width));
    return kExitPassed;
  }
  // First: the record tells what was due since then.
  ZQ_CHECK(record_start(record));
  ZQ_CHECK(install_timer(units, path));
  fmt::print(
      "'{}' is scheduled.\n\n{}\n{}\nTo take it off again:\n  {}\n", day.title, fold(starts, width),
      hanging("",
              fmt::format("A start that windows forbid, or that this machine sleeps through, is "
                          "{}. `systemctl list-timers` also shows a start in a minute: that only "
                          "looks for what was missed.",
                          day.missed == MissedStart::kRun ? "made up for as soon as possible"
                                                          : "recorded and left out"),
              width),
      own_invocation(default_db())
          .command("gameday schedule --remove " + shell_word(arguments.file)));
  return kExitPassed;
}

Result<int> unschedule_game_day(const ScheduleArguments& arguments, const std::string& path) {
  const bool runs = unit_state(path, "service") == "active";
  ZQ_CHECK(remove_timer(path));
  fmt::print("{} is no longer scheduled\n", arguments.file);
  if (runs) fmt::print("It runs now, and goes on to its end; zonequake halt ends it.\n");
  return kExitPassed;
}

Result<int> work_on_schedule(const ScheduleArguments& arguments) {
  const std::string path = arguments.file.empty() ? "" : game_day_path(arguments.file);
  if (arguments.list) return list_scheduled(path, arguments.json);
  if (path.empty()) {
    return fail(ErrorCode::kInput,
                "say which game day: zonequake gameday schedule {}FILE; --list shows all",
                arguments.remove ? "--remove " : "");
  }
  if (arguments.due) return begin_scheduled(path);
  if (arguments.ended) return end_scheduled(path);
  return arguments.remove ? unschedule_game_day(arguments, path)
                          : schedule_game_day(arguments, path);
}

}  // namespace

void add_schedule_command(CLI::App& gameday, int& exit_code) {
  const auto arguments = std::make_shared<ScheduleArguments>();
  CLI::App* command = gameday.add_subcommand(
      "schedule", "Have systemd start a game day when its file says so; as root");
  command->footer(
      "Writes a timer and a service of systemd, and says when they start next. `schedule` in the file says when, its "
      "windows still hold, and `missed` says what becomes of a start that cannot take place.\n"
      "Exit code: 0 done, 2 systemd does not run this machine (the message says what to do), 64 bad input.\n\n"
      "Examples:\n"
      "zonequake gameday schedule quarterly.toml\n"
      "zonequake gameday schedule --list");
  command->add_option("file", arguments->file, "The game day's file");
  command->add_option("--db", arguments->database, kDbHelp)->capture_default_str();
  command
      ->add_option("--environment-file", arguments->environment_file,
                   "File with NAME=VALUE lines, for secrets that the files refer to as env:NAME")
      ->check(CLI::ExistingFile);
  CLI::Option* const remove =
      command->add_flag("--remove", arguments->remove, "Take everything off again");
  CLI::Option* const listed = command->add_flag(
      "--list", arguments->list, "Show what is scheduled, when next, and how the last one ended");
  CLI::Option* const dry =
      command->add_flag("--dry-run", arguments->dry_run, "Only print what would be written");
  command->add_flag("--json", arguments->json, "With --list: as JSON")->needs(listed);
  remove->excludes(listed, dry);
  listed->excludes(dry);
  // For the service, before it begins a game day and after it.
  command->add_flag("--due", arguments->due)->group("");
  command->add_flag("--ended", arguments->ended)->group("");
  on_call(command, arguments, exit_code, work_on_schedule);
}

}  // namespace zq
