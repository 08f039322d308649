#include "controller/cli/gameday/timer_calls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/inputs.h"
#include "controller/cli/results_access.h"
#include "controller/gameday/lock.h"
#include "controller/gameday/starts.h"
#include "controller/gameday/timer_units.h"
#include "results/store/game_days.h"
#include "tests/support/harness.h"
#include "tests/unit/controller/cli/command_call.h"

namespace zq {
namespace {

using testing::_;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr const char* kMuchLater = "2099-01-06 10:00";

// A game day that starts each minute, and a systemctl that only says yes.
class TimerCalls : public testing::Test {
 protected:
  TimerCalls() {
    program("systemctl", "echo active");
    program("notify", "cat >" + folder_.path().string() + "/notified");
    std::filesystem::create_directories(folder_.path() / "units");
    std::string experiment = read_file(ZQ_SOURCE_DIR "/experiments/examples/reject.toml").value_or("");
    replace_all(experiment, "\"15s\"", "\"2m\"");
    std::ofstream(folder_.path() / "cut.toml") << experiment;
    set("PATH", folder_.path().string() + ":" + std::getenv("PATH"));
    set("XDG_STATE_HOME", folder_.path());
    set("ZONEQUAKE_DB", folder_.path() / "results.db");
    set("SYSTEMD_UNIT_PATH", folder_.path() / "units");
  }
  ~TimerCalls() override {
    for (const auto& [name, before] : before_)
      before.empty() ? ::unsetenv(name.c_str()) : ::setenv(name.c_str(), before.c_str(), 1);
  }

  void set(const std::string& name, const std::string& value) {
    const char* const before = std::getenv(name.c_str());
    before_.emplace(name, before == nullptr ? "" : before);
    ::setenv(name.c_str(), value.c_str(), 1);
  }
  void program(const std::string& name, const std::string& command) const {
    std::ofstream(folder_.path() / name) << "#!/bin/sh\n" << command << "\n";
    std::filesystem::permissions(folder_.path() / name, std::filesystem::perms(0755));
  }
  // Writes a game day and returns its path.
  std::string game_day(const std::string& more, const std::string& schedule = "*:*") const {
    const std::string path = folder_.path() / "day.toml";
    std::ofstream(path) << "title = \"Quarterly\"\ncluster = \"bare-3x2\"\ntimezone = \"UTC\"\n"
                           "schedule = \""
                        << schedule << "\"\n"
                        << more
                        << "\n[[experiment]]\nrun = \"cut.toml\"\n"
                           "[[notice]]\ncommand = [\"./notify\"]\n";
    return game_day_path(path);
  }
  static test::Called schedule(const std::string& path, const std::vector<std::string>& more = {}) {
    std::vector<std::string> words{"schedule", path};
    words.insert(words.end(), more.begin(), more.end());
    return test::call_command(add_schedule_command, words);
  }
  static std::string list_as_json() { return test::call_command(add_schedule_command, {"schedule", "--json"}).out; }
  // Returns a file that says something else now than when its timer was set, some hours ago.
  std::string edited_day(const std::string& from, const std::string& to) const {
    const std::string path = game_day("", from);
    const test::Called set = schedule(path);
    EXPECT_EQ(set.exit_code, 0) << set.err;
    EXPECT_TRUE(record_start(default_db(), {.path = path, .event = StartEvent::kScheduled, .at = hours_ago()}));
    return game_day("missed = \"run\"", to);
  }
  static std::chrono::sys_seconds hours_ago() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()) - std::chrono::hours(3);
  }
  static std::string in_a_month() {
    return format_wall(wall_now_ns() + 30 * 24 * 3600 * std::int64_t{1'000'000'000}).substr(0, 10);
  }
  nlohmann::json reported() const { return parse_json(read_file(folder_.path() / "notified").value_or("null")); }
  // Returns the reasons of the history's starts that began nothing.
  static std::vector<std::string> history(const std::string& path) {
    std::vector<std::string> reasons;
    const auto store = Store::open(std::getenv("ZONEQUAKE_DB"));
    if (!store) return {store.error().message};
    const auto all_days = game_days(*store);
    for (const GameDayRecord& day : *all_days) {
      EXPECT_EQ(day.path, path);
      reasons.push_back(day.reason);
    }
    return reasons;
  }
  static std::vector<StartRecord> records(const std::string& path) {
    return recorded_starts(default_db(), path).value_or(std::vector<StartRecord>{});
  }

  const query_test::TempDir folder_;

 private:
  std::map<std::string, std::string> before_;
};

TEST_F(TimerCalls, AStartThatIsDueBeginsAndItsEndIsRecorded) {
  const std::string path = game_day("");
  EXPECT_EQ(begin_scheduled(path), 0);
  set("SERVICE_RESULT", "success");
  set("EXIT_CODE", "exited");
  set("EXIT_STATUS", "1");
  EXPECT_EQ(end_scheduled(path), 0);
  const auto after = records(path);
  ASSERT_EQ(after.size(), 2U);
  EXPECT_EQ(after[0].event, StartEvent::kStarted);
  EXPECT_EQ(after[1].exit_code, 1);
  EXPECT_TRUE(reported().is_null());  // the game day reports its own end
}

TEST_F(TimerCalls, TheEndOfAGameDayThatWasScheduledAgainMeanwhileIsRecorded) {
  const std::string path = game_day("");
  EXPECT_EQ(begin_scheduled(path), 0);
  ASSERT_EQ(schedule(path).exit_code, 0);
  set("SERVICE_RESULT", "success");
  set("EXIT_STATUS", "1");
  EXPECT_EQ(end_scheduled(path), 0);
  EXPECT_EQ(records(path).back().event, StartEvent::kEnded);
  const auto listed = parse_json(list_as_json());
  ASSERT_THAT(listed, SizeIs(1));
  EXPECT_THAT(listed[0]["last_text"].dump(), HasSubstr(": failed"));
}

TEST_F(TimerCalls, AStartThatWindowsForbidGetsATimeOfItsOwn) {
  const std::string path = game_day("missed = \"run\"\n[[allowed]]\nfirst = " + in_a_month());
  EXPECT_EQ(begin_scheduled(path), 100) << "no success of the service, which 1 is";
  const auto after = records(path);
  ASSERT_EQ(after.size(), 1U);
  EXPECT_EQ(after[0].event, StartEvent::kPutOff);
  ASSERT_TRUE(after[0].until);
  EXPECT_THAT(read_file(folder_.path() / "units" / (timer_name(path) + ".timer.d/put-off.conf")).value_or(""),
              HasSubstr(fmt::format("OnCalendar=@{}\n", after[0].until->time_since_epoch().count())));
  ASSERT_TRUE(reported().is_object());
  EXPECT_EQ(reported().at("headline"), "Quarterly was put off");
}

// The experiment takes two minutes, and the window less than one.
TEST_F(TimerCalls, AStartThatHasTooLittleTimeIsPutOff) {
  const std::int64_t now = wall_now_ns(), minute = 60 * std::int64_t{1'000'000'000};
  const std::string path =
      game_day(fmt::format("missed = \"run\"\n[[allowed]]\nfrom = \"{}\"\nto = \"{}\"\n[[allowed]]\nfirst = {}",
                           format_wall(now).substr(11, 5), format_wall(now + minute).substr(11, 5), in_a_month()));
  EXPECT_EQ(begin_scheduled(path), 100);
  ASSERT_THAT(records(path), SizeIs(1));
  EXPECT_EQ(records(path).front().event, StartEvent::kPutOff);
}

TEST_F(TimerCalls, AStartThatWasPutOffStaysSoWhenItIsScheduledAgain) {
  const std::string path = game_day("missed = \"run\"\n[[allowed]]\nfirst = " + in_a_month());
  ASSERT_EQ(schedule(path).exit_code, 0);
  ASSERT_TRUE(record_start(default_db(), {.path = path, .event = StartEvent::kScheduled, .at = hours_ago()}));
  EXPECT_EQ(begin_scheduled(path), 100);
  const auto until = records(path).back().until;
  ASSERT_TRUE(until);
  const test::Called again = schedule(path);
  EXPECT_EQ(again.exit_code, 0) << again.err;
  EXPECT_THAT(again.out, HasSubstr("The postponed start takes place on"));
  EXPECT_EQ(records(path).back().until, until);
  EXPECT_TRUE(std::filesystem::exists(folder_.path() / "units" / (timer_name(path) + ".timer.d/put-off.conf")));
  ASSERT_EQ(schedule(path, {"--remove"}).exit_code, 0);
  ASSERT_EQ(schedule(path).exit_code, 0);
  EXPECT_FALSE(records(path).back().until) << "that was taken off";
}

TEST_F(TimerCalls, AStartWhileItIsRunningIsSkippedOrPostponed) {
  std::string path = game_day("");
  const auto lock = lock_game_day(path);
  ASSERT_TRUE(lock) << lock.error().message;
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_EQ(records(path).back().event, StartEvent::kSkipped);
  EXPECT_EQ(reported().at("details").at("why"), "the game day is already running");
  ASSERT_TRUE(record_start(default_db(), {.path = path, .event = StartEvent::kScheduled, .at = hours_ago()}));
  path = game_day("missed = \"run\"");
  EXPECT_EQ(begin_scheduled(path), 100);
  const StartRecord later = records(path).back();
  EXPECT_EQ(later.event, StartEvent::kPutOff);
  EXPECT_EQ(later.until, later.at + std::chrono::minutes(10));
}

// Its timer starts it on days that the file no longer has.
TEST_F(TimerCalls, AnEditedScheduleBeginsNothingBeforeItsTimerHasIt) {
  const std::string path = edited_day("*:*", kMuchLater);
  const auto listed = parse_json(list_as_json());
  ASSERT_THAT(listed, SizeIs(1));
  EXPECT_TRUE(listed[0]["next"].is_null());
  EXPECT_THAT(listed[0]["next_text"].dump(), HasSubstr("timer still has '*:* UTC'"));
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_EQ(records(path).back().event, StartEvent::kSkipped);
  ASSERT_TRUE(reported().is_object());
  EXPECT_THAT(reported().at("text").dump(), HasSubstr("zonequake gameday schedule " + path));
}

TEST_F(TimerCalls, AStartThatTheTimerAndTheEditedFileHaveBegins) {
  EXPECT_EQ(begin_scheduled(edited_day("*:*", "*:0/1")), 0);
}

// systemd also calls soon after each boot.
TEST_F(TimerCalls, WhatIsNotDueByTheTimerIsNoStart) {
  const std::string path = edited_day(kMuchLater, "*:*");
  const std::size_t before = records(path).size();
  EXPECT_EQ(begin_scheduled(path), 100);
  game_day("missed = \"perhaps\"");
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_THAT(records(path), SizeIs(before));
  EXPECT_THAT(history(path), IsEmpty());
  EXPECT_TRUE(reported().is_null());
}

TEST_F(TimerCalls, TheServiceHasTheTimeZoneOfTheCaller) {
  set("TZ", "America/New_York");
  const test::Called shown = schedule(game_day(""), {"--dry-run"});
  EXPECT_EQ(shown.exit_code, 0) << shown.err;
  EXPECT_THAT(shown.out, HasSubstr("Environment=\"TZ=America/New_York\"\n"));
}

// No ExecStopPost= runs then.
TEST_F(TimerCalls, AMachineThatDiedIsReportedOnceAfterItsBoot) {
  const std::string path = game_day("", kMuchLater);
  for (const StartEvent event : {StartEvent::kStarted, StartEvent::kScheduled}) {
    ASSERT_TRUE(record_start(default_db(), {.path = path, .event = event, .at = hours_ago()}));
  }
  EXPECT_EQ(begin_scheduled(path), 100) << "nothing begins";
  EXPECT_EQ(records(path).back().event, StartEvent::kEnded);
  ASSERT_TRUE(reported().is_object());
  EXPECT_EQ(reported().at("headline"), "Quarterly ended without a result");
  std::filesystem::remove(folder_.path() / "notified");
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_TRUE(reported().is_null());
}

// The timer was removed during the game day, so the end of the start was not recorded.
TEST_F(TimerCalls, AGameDayWhoseHistoryHasItsEndDidNotDie) {
  const std::string path = game_day("", kMuchLater);
  ASSERT_TRUE(record_start(default_db(), {.path = path, .event = StartEvent::kStarted, .at = hours_ago()}));
  auto store = Store::open(std::getenv("ZONEQUAKE_DB"));
  ASSERT_TRUE(store) << store.error().message;
  GameDayRecord day;
  day.path = path;
  day.started_wall_ns = wall_now_ns();
  day.ended_wall_ns = day.started_wall_ns + 1;
  day.end = GameDayEnd::kCompleted;
  ASSERT_TRUE(put_game_day(*store, day));
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_EQ(records(path).back().event, StartEvent::kEnded);
  EXPECT_TRUE(reported().is_null());
}

TEST_F(TimerCalls, AControllerThatDiesIsReported) {
  const std::string path = game_day("");
  EXPECT_EQ(begin_scheduled(path), 0);
  set("SERVICE_RESULT", "oom-kill");
  set("EXIT_CODE", "killed");
  set("EXIT_STATUS", "KILL");
  EXPECT_EQ(end_scheduled(path), 0);
  ASSERT_TRUE(reported().is_object());
  EXPECT_EQ(reported().at("headline"), "Quarterly ended without a result");
  EXPECT_EQ(reported().at("details").at("why"), "oom-kill, KILL");
}

// A hook has switched a node off, and it does not switch on again automatically.
TEST_F(TimerCalls, WhatADeadControllerLeftToBeDoneByHandIsReported) {
  const std::string path = game_day("");
  EXPECT_EQ(begin_scheduled(path), 0);
  {
    auto store = Store::open(std::getenv("ZONEQUAKE_DB"));
    ASSERT_TRUE(store) << store.error().message;
    RunRecord run;
    run.boot_id = "another";
    run.started_wall_ns = wall_now_ns() - 3600 * std::int64_t{1'000'000'000};
    const auto id = store->begin_run(run);
    ASSERT_TRUE(id) << id.error().message;
    ASSERT_TRUE(store->put_process(
        *id, {.node = "m1", .step = "hook power", .target = "power off", .began_mono_ns = 1, .undo = "power on m1"}));
    GameDayRecord day;
    day.started_wall_ns = run.started_wall_ns;
    day.path = path;
    day.controller.boot_id = "another";
    day.experiments.emplace_back().began_wall_ns = run.started_wall_ns;
    day.experiments.front().run_wall_ns = run.started_wall_ns;
    ASSERT_TRUE(put_game_day(*store, day));
  }
  set("SERVICE_RESULT", "oom-kill");
  set("EXIT_CODE", "killed");
  set("EXIT_STATUS", "KILL");
  EXPECT_EQ(end_scheduled(path), 0);
  ASSERT_TRUE(reported().is_object());
  EXPECT_THAT(reported().at("lines").dump(), HasSubstr("does that with: power on m1"));
}

// The history must show these starts, which otherwise appear in mails and the journal only.
TEST_F(TimerCalls, StartsThatBeginNothingAreInTheHistory) {
  const std::string path = game_day("[[blocked]]\ncalendar = \"none.ics\"");
  EXPECT_EQ(begin_scheduled(path), 255);
  EXPECT_THAT(history(path), ElementsAre(HasSubstr("none.ics")));

  game_day("missed = \"perhaps\"");
  EXPECT_EQ(begin_scheduled(path), 255);
  EXPECT_THAT(history(path), ElementsAre(HasSubstr("'perhaps'"), _));

  constexpr std::int64_t kHour = 3600 * std::int64_t{1'000'000'000};
  std::string due = format_wall(wall_now_ns() - kHour).substr(0, 19);
  due.replace(10, 1, " ");
  game_day("", due);
  ASSERT_TRUE(record_start(default_db(), {.path = path, .event = StartEvent::kScheduled, .at = hours_ago()}));
  EXPECT_EQ(begin_scheduled(path), 100);
  EXPECT_THAT(history(path), ElementsAre(HasSubstr("was skipped: this machine was off"), _, _));
}

TEST_F(TimerCalls, AGameDayThatCouldNotRunIsInTheHistory) {
  const std::string path = game_day("");
  EXPECT_EQ(begin_scheduled(path), 0);
  EXPECT_THAT(history(path), IsEmpty()) << "that is for the game day itself";
  set("SERVICE_RESULT", "exit-code");
  set("EXIT_CODE", "exited");
  set("EXIT_STATUS", "64");
  EXPECT_EQ(end_scheduled(path), 0);
  EXPECT_THAT(history(path), ElementsAre(HasSubstr("exit code 64")));
}

// systemd takes 255 for a failure, and any other code for a plain no.
TEST_F(TimerCalls, AFileThatCannotBeReadFailsTheService) {
  EXPECT_EQ(begin_scheduled(game_day("missed = \"perhaps\"")), 255);
  EXPECT_EQ(end_scheduled(game_day("")), 0);  // nothing had begun
}

TEST_F(TimerCalls, AreListedFromTheResultsFileOfTheirTimer) {
  const std::string path = game_day(""), db = folder_.path() / "other.db";
  ASSERT_EQ(schedule(path, {"--db", db}).exit_code, 0);
  ASSERT_TRUE(record_start(db, {.path = path, .event = StartEvent::kSkipped, .at = hours_ago(), .why = "holidays"}));
  EXPECT_THAT(list_as_json(), HasSubstr("skipped, holidays"));
  EXPECT_THAT(records(path), IsEmpty());
}

TEST_F(TimerCalls, NeedSystemdAndNameTheCommandForOtherSchedulers) {
  program("systemctl", "exit 1");
  const std::string path = game_day("");
  const test::Called refused = schedule(path);
  EXPECT_EQ(refused.exit_code, 2);
  EXPECT_THAT(refused.err, HasSubstr(" --yes --db "));
  EXPECT_THAT(records(path), IsEmpty());
}

}  // namespace
}  // namespace zq
