#include "controller/gameday/timer_units.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/gameday/schedule.h"
#include "controller/run/tool.h"
#include "controller/site/files.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPrefix = "zonequake-gameday-";
constexpr std::string_view kFirstLine = "# Written by zonequake gameday schedule for ";
constexpr std::string_view kDatabaseLine = "\n# Results: ";
constexpr std::string_view kTimerSuffix = ".timer";
constexpr Nanos kSystemdTimeout = std::chrono::seconds(30);

std::string unit_folder() {
  const char* const path = std::getenv("SYSTEMD_UNIT_PATH");
  const std::string folders = path == nullptr ? "" : path;
  return folders.empty() ? "/etc/systemd/system" : folders.substr(0, folders.find(':'));
}
std::string unit_file(const std::string& path, std::string_view suffix) {
  return fmt::format("{}/{}{}", unit_folder(), timer_name(path), suffix);
}

// Escapes text for one line of a unit file, where "%" starts a specifier.
std::string unit_text(std::string text) {
  std::ranges::replace_if(text, [](unsigned char letter) { return letter < ' '; }, ' ');
  replace_all(text, "%", "%%");
  return text;
}
// Quotes an argument for ExecStart= and Environment=.
std::string unit_word(std::string word) {
  replace_all(word, "\\", "\\\\");
  replace_all(word, "\"", "\\\"");
  replace_all(word, "\n", "\\n");
  return "\"" + unit_text(std::move(word)) + "\"";
}
// Quotes a command argument, in which "$" would start a variable.
std::string command_word(std::string word) {
  replace_all(word, "$", "$$");
  return unit_word(std::move(word));
}

// Returns the game day path from a unit's first line, or "" if zonequake did not write the unit.
std::string game_day_of(const std::string& unit_path) {
  const std::string text = read_file(unit_path).value_or("");
  if (!text.starts_with(kFirstLine)) return "";
  return text.substr(kFirstLine.size(), text.find('\n') - kFirstLine.size());
}

// Returns the rest of the line after `key` in the installed timer, or "" if there is none.
std::string timer_value(const std::string& path, std::string_view key) {
  const std::string timer = read_file(unit_file(path, kTimerSuffix)).value_or("");
  const std::size_t found = timer.find(key), begin = found + key.size();
  return found == std::string::npos ? "" : timer.substr(begin, timer.find('\n', begin) - begin);
}

// Fails if the unit directory is not writable, or if existing units belong to something else.
Status check_ours(const std::string& path) {
  if (::access(unit_folder().c_str(), W_OK) != 0) {
    return fail(ErrorCode::kInput, "cannot write systemd units to {}; run this command as root", unit_folder());
  }
  for (const char* const suffix : {".timer", ".service"}) {
    const std::string file = unit_file(path, suffix);
    if (!testbed::path_exists(file) || game_day_of(file) == path) continue;
    return fail(ErrorCode::kRefused, "cannot change {}: zonequake did not write it for this game day", file);
  }
  return {};
}

Status write_unit(const std::string& file, const std::string& text) {
  ZQ_RETURN_IF_ERROR(testbed::write_file(file, text));
  std::error_code error;  // systemd warns about units that are not world-readable
  fs::permissions(file, fs::perms(0644), error);
  return {};
}

Status systemctl(std::vector<std::string> argv) {
  argv.insert(argv.begin(), "systemctl");
  if (const auto done = run_tool(argv, kSystemdTimeout); !done)
    return fail(ErrorCode::kUnavailable, "{} {}: {}", argv[0], argv[1], done.error().message);
  return {};
}

// Removes the timer's last trigger time. systemd keeps it after removal and would run a missed start immediately.
void forget_last_start(const std::string& timer) {
  // Without D-Bus, systemctl cannot clean the state, so remove the stamp file (systemd.timer(5)) if it exists.
  if (!systemctl({"clean", "--what=state", timer}))
    static_cast<void>(remove_file("/var/lib/systemd/timers/stamp-" + timer));
}

Status remove_files(const std::string& path) {
  ZQ_RETURN_IF_ERROR(testbed::remove_tree(unit_file(path, ".timer.d")));
  ZQ_RETURN_IF_ERROR(remove_file(unit_file(path, ".timer")));
  return remove_file(unit_file(path, ".service"));
}

}  // namespace

std::string game_day_path(const std::string& file) {
  std::error_code error;
  // Make the path absolute first: weakly_canonical() leaves a relative path unchanged if no part of it exists.
  const fs::path whole = fs::weakly_canonical(fs::absolute(file, error), error);
  return error ? file : whole.string();
}

std::string timer_name(const std::string& path) {
  std::string stem = fs::path(path).stem().string();
  std::ranges::replace_if(stem, [](unsigned char letter) { return std::isalnum(letter) == 0; }, '-');
  constexpr std::size_t kLongestStem = 100;  // unit names are limited to 255 bytes
  return fmt::format("{}{}-{:016x}", kPrefix, stem.substr(0, kLongestStem), short_hash(path));
}

Result<TimerUnits> timer_units(const GameDay& day, const std::string& path, const TimerCaller& caller) {
  const std::string& database = caller.environment.at("ZONEQUAKE_DB");
  if ((path + database).find('\n') != std::string::npos)
    return fail(ErrorCode::kInput, "cannot schedule a game day: a path contains a line break");
  ZQ_TRY(const std::string expression, calendar_expression(day));
  const std::string comment = fmt::format("{}{}{}{}\n", kFirstLine, path, kDatabaseLine, database);
  const std::string title = unit_text(day.title);
  const std::string program = command_word(caller.program), file = command_word(path);

  TimerUnits units{.name = timer_name(path), .timer = {}, .service = {}};
  // Persistent= is set even if missed starts are skipped, because the service must run to record that. OnActiveSec=
  // runs it after each boot to detect a crash during a game day. `--due` decides whether a game day starts.
  units.timer = comment + fmt::format(
                              "[Unit]\n"
                              "Description={}: schedule (zonequake)\n\n"
                              "[Timer]\n"
                              "OnCalendar={}\n"
                              "OnActiveSec=1min\n"
                              "AccuracySec=1s\n"
                              "Persistent=true\n\n"
                              "[Install]\n"
                              "WantedBy=timers.target\n",
                              title, unit_text(expression));
  std::string environment;
  for (const auto& [name, value] : caller.environment)
    environment += fmt::format("Environment={}\n", unit_word(name + "=" + value));
  // The "-" prefix ignores missing paths, so that `--due` and `--ended` still run and can report the problem.
  if (!caller.environment_file.empty())
    environment += fmt::format("EnvironmentFile=-{}\n", unit_text(caller.environment_file));
  units.service = comment + fmt::format(
                                "[Unit]\n"
                                "Description={0} (zonequake)\n"
                                "Wants=network-online.target\n"
                                "After=network-online.target\n"
                                "# A timer that hits the start rate limit would never start the service again.\n"
                                "StartLimitIntervalSec=0\n\n"
                                "[Service]\n"
                                "Type=exec\n"
                                "{1}"
                                "WorkingDirectory=-{2}\n"
                                "ExecCondition={3} gameday schedule {4} --due\n"
                                "ExecStart={3} gameday run {4} --yes\n"
                                "ExecStopPost={3} gameday schedule {4} --ended\n"
                                "# Exit codes 1 to 3 are verdicts, not failures of the service.\n"
                                "SuccessExitStatus=1 2 3\n"
                                "# Send SIGTERM only to the controller, so that it can heal the cluster.\n"
                                "KillMode=mixed\n"
                                "TimeoutStartSec=3min\n"
                                "TimeoutStopSec=3min\n",
                                title, environment, unit_text(fs::path(path).parent_path()), program, file);
  return units;
}

bool has_systemd() { return run_tool({"systemctl", "show", "--property=Version"}, kSystemdTimeout).has_value(); }

Status install_timer(const TimerUnits& units, const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_ours(path));
  const std::string timer = units.name + ".timer";
  const auto install = [&]() -> Status {
    ZQ_RETURN_IF_ERROR(write_unit(unit_file(path, ".service"), units.service));
    ZQ_RETURN_IF_ERROR(write_unit(unit_file(path, ".timer"), units.timer));
    ZQ_RETURN_IF_ERROR(systemctl({"daemon-reload"}));
    ZQ_RETURN_IF_ERROR(systemctl({"stop", timer}));
    forget_last_start(timer);
    return systemctl({"enable", "--now", timer});
  };
  Status installed = install();
  if (installed) return {};
  static_cast<void>(remove_files(path));
  static_cast<void>(systemctl({"daemon-reload"}));
  return std::unexpected(std::move(installed).error().with_context("the game day is not scheduled"));
}

Status remove_timer(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_ours(path));
  const std::string timer = timer_name(path) + ".timer";
  if (!testbed::path_exists(unit_file(path, ".timer"))) return fail(ErrorCode::kNotFound, "{} is not scheduled", path);
  if (!has_systemd()) return remove_files(path);
  ZQ_RETURN_IF_ERROR(systemctl({"disable", "--now", timer}));
  forget_last_start(timer);
  ZQ_RETURN_IF_ERROR(remove_files(path));
  return systemctl({"daemon-reload"});
}

Status add_start(const std::string& path, std::chrono::sys_seconds at) {
  ZQ_RETURN_IF_ERROR(check_ours(path));
  ZQ_RETURN_IF_ERROR(
      write_unit(unit_file(path, ".timer.d/put-off.conf"),
                 fmt::format("{}{}\n[Timer]\nOnCalendar=@{}\n", kFirstLine, path, at.time_since_epoch().count())));
  return systemctl({"daemon-reload"});
}

std::string timer_expression(const std::string& path) { return timer_value(path, "\nOnCalendar="); }

std::string timer_database(const std::string& path) { return timer_value(path, kDatabaseLine); }

std::string timer_differs(const GameDay& day, const std::string& path) {
  const std::string its = timer_expression(path);
  if (its.empty() || its == calendar_expression(day).value_or("")) return "";
  return fmt::format(
      "the systemd timer still has '{}' as its schedule; to apply the game day file's schedule, run as root: zonequake "
      "gameday schedule {}",
      its, shell_word(path));
}

std::vector<std::string> scheduled_game_days() {
  std::vector<std::string> paths;
  for (const std::string& name : testbed::list_directory(unit_folder())) {
    if (!name.starts_with(kPrefix) || !name.ends_with(kTimerSuffix)) continue;
    const std::string path = game_day_of(unit_folder() + "/" + name);
    if (!path.empty()) paths.push_back(path);
  }
  return paths;
}

std::string unit_state(const std::string& path, const std::string& kind) {
  auto state =
      run_tool({"systemctl", "show", "--property=ActiveState", "--value", fmt::format("{}.{}", timer_name(path), kind)},
               kSystemdTimeout);
  return state ? std::string(state->substr(0, state->find('\n'))) : "";
}

}  // namespace zq
