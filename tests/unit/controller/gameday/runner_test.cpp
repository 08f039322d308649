#include "controller/gameday/runner.h"

#include <SQLiteCpp/Database.h>
#include <SQLiteCpp/Transaction.h>
#include <gmock/gmock.h>

#include "tests/unit/controller/gameday/played_day.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using test::kMinute;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class GameDayRun : public test::PlayedDay {
 protected:
  // Windows that are open between so many minutes after the start.
  void open_between(std::vector<std::pair<std::int64_t, std::int64_t>> windows) {
    const auto at = [](std::int64_t minutes) {
      return std::chrono::sys_seconds(std::chrono::seconds((kStart + minutes * kMinute) / test::kSecond));
    };
    world_.may_run = [=](std::chrono::sys_seconds now, Nanos lasts) -> Result<WindowAnswer> {
      for (const auto& [from, until] : windows) {
        if (std::max(now, at(from)) + lasts > at(until)) continue;
        return now < at(from) ? WindowAnswer{false, "blocked: lunch", at(from)} : WindowAnswer{true, "", at(until)};
      }
      return WindowAnswer{false, "it takes too long", std::nullopt};
    };
  }

  // Leaves the record of a controller that died in this experiment, or in the pause before it.
  void leave_interrupted_in(std::size_t experiment, bool begun = true) {
    GameDayRecord record = play();
    record.end = GameDayEnd::kRunning;
    record.ended_wall_ns.reset();
    record.controller.boot_id = "of a previous boot";
    for (std::size_t i = experiment; i < record.experiments.size(); ++i) {
      GameDayExperimentRecord& listed = record.experiments[i];
      listed.ended_wall_ns.reset();
      listed.run_wall_ns.reset();
      listed.verdict.reset();
      if (i > experiment || !begun) listed.began_wall_ns.reset();
    }
    ASSERT_TRUE(put_game_day(store_, record));
    listener_ = {};
    now_ += kMinute;
  }

  std::vector<GameDayRecord> recorded() { return game_days(store_).value_or(std::vector<GameDayRecord>{}); }
};

TEST_F(GameDayRun, EndsWithoutAPauseIfTheClusterWasNotRestored) {
  day_.experiments[0].pause = 30min;
  during_ = [this](std::size_t) { world_.restore = []() -> Status { return fail(ErrorCode::kUnavailable, "a1"); }; };
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kStopped);
  EXPECT_EQ(record.reason, "a1");
  EXPECT_FALSE(record.experiments.at(1).began_wall_ns);
  EXPECT_EQ(minutes_since_start(), 10);
}

TEST_F(GameDayRun, RunsOneAfterTheOtherAndRecordsIt) {
  day_.experiments[0].pause = 5min;
  day_.experiments[2].pause = 5min;
  outcomes_[1] = {.id = 0, .verdict = RunVerdict::kFailed, .reason = "refuted: x"};
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kCompleted) << "a failure ends nothing";
  EXPECT_THAT(listener_.reported,
              ElementsAre("began 0", "passed 0", "waits: pause", "began 1", "failed 1", "began 2", "passed 2"));
  EXPECT_EQ(minutes_since_start(), 35) << "nothing follows the last pause";
  ASSERT_THAT(recorded(), SizeIs(1));
  const GameDayRecord stored = recorded().front();
  EXPECT_EQ(stored.end, GameDayEnd::kCompleted);
  EXPECT_EQ(stored.started_wall_ns, kStart);
  EXPECT_EQ(stored.ended_wall_ns, now_);
  ASSERT_THAT(stored.experiments, SizeIs(3));
  EXPECT_EQ(stored.experiments[1].name, "two");
  EXPECT_EQ(stored.experiments[1].verdict, RunVerdict::kFailed);
  EXPECT_EQ(stored.experiments[1].run, 2);
}

// Copies and merges of the file lock it for a while.
TEST_F(GameDayRun, WaitsWhileTheResultsAreLocked) {
  const test::TemporaryDirectory folder;
  const std::string file = folder.file("results.db");
  store_ = std::move(*Store::open(file));
  store_.database().setBusyTimeout(1);
  SQLite::Database other(file, SQLite::OPEN_READWRITE);
  std::optional<SQLite::Transaction> lock;
  const auto run = world_.run;
  world_.run = [&](std::size_t experiment) {
    auto outcome = run(experiment);
    if (experiment == 1) lock.emplace(other, SQLite::TransactionBehavior::IMMEDIATE);
    return outcome;
  };
  asleep_ = [&] { lock.reset(); };
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, SizeIs(6));
}

TEST_F(GameDayRun, BeginsNothingInAClosedWindow) {
  open_between({{30, 300}});
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kBlocked);
  EXPECT_EQ(record.reason, "blocked: lunch");
  EXPECT_THAT(listener_.reported, IsEmpty());
  ASSERT_THAT(recorded(), SizeIs(1));
  EXPECT_FALSE(recorded().front().experiments[0].began_wall_ns);
}

TEST_F(GameDayRun, WaitsForAWindowWhereItIsRequestedTo) {
  open_between({{30, 300}});
  const GameDayRecord record = play(/*waits=*/true);
  EXPECT_EQ(record.end, GameDayEnd::kCompleted);
  EXPECT_EQ(minutes_since_start(), 60);
  EXPECT_THAT(listener_.notes, ElementsAre("'one' cannot start: blocked: lunch"));
}

TEST_F(GameDayRun, WaitsForAWindowWhereTheFileMakesUpForMissedStarts) {
  open_between({{30, 300}});
  day_.missed = MissedStart::kRun;
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
}

TEST_F(GameDayRun, LeavesOutWhatWouldLastLongerThanTheWindow) {
  open_between({{0, 25}});
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kBlocked);
  EXPECT_EQ(record.reason, "it takes too long");
  EXPECT_THAT(listener_.reported, ElementsAre("began 0", "passed 0", "began 1", "passed 1"));
  EXPECT_FALSE(record.experiments[2].verdict);
}

// A release on Friday morning leaves ten minutes; Monday is free.
TEST_F(GameDayRun, WaitsPastWindowsThatAreTooShort) {
  open_between({{0, 15}, {30, 35}, {60, 300}});
  EXPECT_EQ(play(/*waits=*/true).end, GameDayEnd::kCompleted);
  EXPECT_GT(minutes_since_start(), 60);
}

TEST_F(GameDayRun, WaitsPastAWindowThatIsTooShortForWhatTheLiveClusterNeeds) {
  open_between({{0, 25}, {60, 300}});
  outcomes_[0] = {.id = 0, .verdict = RunVerdict::kInvalid, .reason = "too short", .not_allowed = 30min};
  during_ = [this](std::size_t) {
    if (minutes_since_start() >= 60) outcomes_.clear();
  };
  const GameDayRecord record = play(/*waits=*/true);
  EXPECT_EQ(record.end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, ElementsAre("began 0", HasSubstr("waits"), "began 0", "passed 0", "began 1",
                                              "passed 1", "began 2", "passed 2"));
}

TEST_F(GameDayRun, DoesNotWaitForWindowsThatAreAllTooShort) {
  open_between({{0, 5}, {60, 65}});
  EXPECT_EQ(play(/*waits=*/true).end, GameDayEnd::kBlocked);
  EXPECT_EQ(minutes_since_start(), 0);
}

TEST_F(GameDayRun, EndsIfTheWindowsCannotBeEvaluated) {
  world_.may_run = [](std::chrono::sys_seconds, Nanos) -> Result<WindowAnswer> {
    return fail(ErrorCode::kInput, "releases.ics cannot be read");
  };
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kStopped);
  EXPECT_EQ(record.reason, "releases.ics cannot be read");
  EXPECT_THAT(listener_.reported, IsEmpty());
}

TEST_F(GameDayRun, EndsWithAGuard) {
  outcomes_[1] = {.id = 0,
                  .verdict = RunVerdict::kAborted,
                  .reason = "the guard 'the shop sells' no longer holds",
                  .guard = "the shop sells"};
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kStopped);
  EXPECT_EQ(record.reason, "the guard 'the shop sells' no longer holds");
  EXPECT_THAT(listener_.reported, ElementsAre("began 0", "passed 0", "began 1", "aborted 1"));
}

TEST_F(GameDayRun, GoesOnAfterAnExperimentThatItsOwnLimitEnded) {
  outcomes_[1] = {.id = 0, .verdict = RunVerdict::kAborted, .reason = "the limit was reached"};
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, SizeIs(6));
}

TEST_F(GameDayRun, EndsAsHaltedWhenTheClusterIsHaltedInTheMiddle) {
  during_ = [this](std::size_t experiment) {
    if (experiment == 1) halt();
  };
  outcomes_[1] = {.id = 0, .verdict = RunVerdict::kInvalid, .reason = "the agent of a1 is gone"};
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kHalted);
  EXPECT_EQ(record.reason,
            "halted on Tue 22 December 2026, 10:10 UTC by ann: checkout is slow; 'zonequake halt --lift' "
            "allows runs again");
  EXPECT_FALSE(record.experiments[2].began_wall_ns);
}

TEST_F(GameDayRun, EndsWithAHaltInAPauseThatIsLiftedAtOnce) {
  day_.experiments[0].pause = 30min;
  std::int64_t halted_at = 0;
  asleep_ = [&] {
    if (halted_at > 0 || minutes_since_start() < 20) return;
    halt();
    resume();
    halted_at = now_;
  };
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kHalted);
  EXPECT_EQ(record.reason, "halted on Tue 22 December 2026, 10:20 UTC by ann: checkout is slow");
  EXPECT_LE(now_ - halted_at, 3 * test::kSecond);
}

TEST_F(GameDayRun, BeginsNothingWhereRunsAreForbiddenSinceBefore) {
  day_.timezone = "Europe/Berlin";
  halt();
  now_ += 60 * kMinute;
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kBlocked) << "the halt came before its start";
  EXPECT_EQ(record.reason,
            "the cluster was halted on Tue 22 December 2026, 11:00 CET by ann: checkout is slow; "
            "'zonequake halt --lift' allows runs again");
  resume();
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
}

TEST_F(GameDayRun, WaitsForOthersWhoUseTheCluster) {
  use_.holder = "prod-1 of bob";
  asleep_ = [this] {
    if (minutes_since_start() == 20) use_.holder.clear();
  };
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_EQ(minutes_since_start(), 50);
  EXPECT_THAT(listener_.notes, ElementsAre("'one' cannot start: the cluster is in use by run prod-1 of bob"));
}

TEST_F(GameDayRun, RunsAnExperimentAgainThatOthersCameBefore) {
  outcomes_[1] = {.id = 0, .verdict = RunVerdict::kInvalid, .reason = "a1 is held by run prod-1"};
  during_ = [this](std::size_t experiment) {
    if (experiment == 1) use_.holder = "prod-1";
  };
  asleep_ = [this] {
    during_ = nullptr;
    outcomes_.clear();
    use_.holder.clear();
  };
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kCompleted);
  EXPECT_EQ(record.experiments[1].verdict, RunVerdict::kPassed);
  EXPECT_THAT(listener_.reported,
              ElementsAre("began 0", "passed 0", "began 1", "waits: the cluster is in use by run prod-1", "began 1",
                          "passed 1", "began 2", "passed 2"));
}

TEST_F(GameDayRun, IsNotRunWhereOthersNeverLetGo) {
  use_.holder = "prod-1";
  EXPECT_EQ(play().end, GameDayEnd::kBlocked);
  EXPECT_EQ(minutes_since_start(), 60) << "no window ends";
  now_ = kStart;
  open_between({{0, 25}});
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kBlocked);
  EXPECT_EQ(record.reason, "the cluster is in use by run prod-1");
  EXPECT_EQ(minutes_since_start(), 15) << "later it would be too long for the window";
  EXPECT_THAT(listener_.reported, testing::Not(testing::Contains(HasSubstr("began"))));
}

TEST_F(GameDayRun, EndsWithItsUser) {
  during_ = [this](std::size_t) { stop_.request_stop(); };
  outcomes_[0] = {.id = 0, .verdict = RunVerdict::kAborted, .reason = "stopped by the user"};
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kHalted);
  EXPECT_EQ(record.reason, "stopped by the user");
  EXPECT_THAT(listener_.reported, ElementsAre("began 0", "aborted 0"));
}

TEST_F(GameDayRun, GoesOnWhereItWasInterruptedIfTheFileSaysSo) {
  leave_interrupted_in(1);
  day_.interrupted = AfterInterruption::kContinue;
  ASSERT_TRUE(interrupted_game_day(store_, day_, now_).value_or(std::nullopt));
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, ElementsAre("began 1", "passed 1", "began 2", "passed 2"));
  EXPECT_THAT(listener_.notes, ElementsAre(AllOf(HasSubstr("interrupted: its controller"), HasSubstr("during 'two'"),
                                                 HasSubstr("continuing with 'two'"))));
  EXPECT_THAT(recorded(), SizeIs(1)) << "it is the same game day";
}

TEST_F(GameDayRun, LetsTheClusterRecoverAlsoWhereItWasInterrupted) {
  day_.interrupted = AfterInterruption::kContinue;
  leave_interrupted_in(1);  // 31 minutes after the start
  day_.experiments[1].pause = 5min;
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_EQ(minutes_since_start(), 31 + 5 + 10 + 5 + 10);

  now_ = kStart + 24 * 60 * kMinute;
  day_.experiments[1].pause = 0min;
  leave_interrupted_in(1, /*begun=*/false);
  day_.experiments[0].pause = 40min;  // after the first, which took ten
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_EQ(minutes_since_start(), 24 * 60 + 10 + 40 + 10 + 10);
}

TEST_F(GameDayRun, RemembersAnInterruptionAfterAStartThatBeganNothing) {
  leave_interrupted_in(1);
  GameDayRecord nothing;
  nothing.path = day_.path;
  nothing.started_wall_ns = now_;
  nothing.ended_wall_ns = now_;
  nothing.end = GameDayEnd::kStopped;
  ASSERT_TRUE(put_game_day(store_, nothing));
  EXPECT_TRUE(interrupted_game_day(store_, day_, now_).value_or(std::nullopt));
}

// The last that it wrote down itself is when the experiment began.
TEST_F(GameDayRun, WasAliveForAsLongAsItsRunWasRecorded) {
  leave_interrupted_in(1);
  const GameDayRecord day = recorded().front();
  RunRecord run;
  run.started_wall_ns = *day.experiments[1].began_wall_ns + test::kSecond;
  run.started_mono_ns = 5 * kMinute;
  run.controller_pid = day.controller.pid;
  run.controller_start_ticks = day.controller.start_ticks;
  run.boot_id = day.controller.boot_id;
  const RunId id = store_.begin_run(run).value();
  EventRecord event;
  event.at_mono_ns = run.started_mono_ns + 7 * kMinute;
  ASSERT_TRUE(store_.add_event(id, event));
  const auto interrupted = interrupted_game_day(store_, day_, now_).value_or(std::nullopt);
  ASSERT_TRUE(interrupted);
  EXPECT_EQ(interrupted->last_sign_wall_ns, run.started_wall_ns + 7 * kMinute);
}

TEST_F(GameDayRun, BeginsNothingOnceAfterAnInterruptionUnlessTheFileSaysSo) {
  leave_interrupted_in(1);
  const GameDayRecord record = play();
  EXPECT_EQ(record.end, GameDayEnd::kInterrupted);
  EXPECT_THAT(listener_.reported, IsEmpty());
  EXPECT_THAT(listener_.notes, ElementsAre(HasSubstr("no experiment was started now")));
  now_ += kMinute;
  EXPECT_EQ(play().end, GameDayEnd::kCompleted) << "the interruption was handled";
  EXPECT_THAT(listener_.reported, SizeIs(6));
  EXPECT_THAT(recorded(), SizeIs(2));
}

TEST_F(GameDayRun, SaysThatItWasInterruptedOnceTheNodesHaveHealed) {
  leave_interrupted_in(1);
  use_.holder = "autumn-1";
  const std::int64_t before = now_;
  asleep_ = [&] {
    if (now_ >= before + 8 * test::kSecond) use_.holder.clear();
  };
  EXPECT_EQ(play().end, GameDayEnd::kInterrupted);
  EXPECT_EQ(now_, before + 8 * test::kSecond);
  EXPECT_THAT(listener_.reported, ElementsAre("waits: the nodes are healing"));
}

TEST_F(GameDayRun, BeginsAnewADayAfterAnInterruption) {
  for (const auto interrupted : {AfterInterruption::kContinue, AfterInterruption::kStop}) {
    day_.interrupted = interrupted;
    leave_interrupted_in(1);
    now_ += 100 * 24 * 60 * kMinute;
    EXPECT_EQ(play().end, GameDayEnd::kCompleted);
    EXPECT_THAT(listener_.reported, SizeIs(6));
    EXPECT_THAT(listener_.notes, ElementsAre(HasSubstr("too long ago to continue")));
    const GameDayRecord before = recorded().at(1);
    EXPECT_EQ(before.end, GameDayEnd::kInterrupted);
    EXPECT_LE(*before.ended_wall_ns - before.started_wall_ns, 30 * kMinute) << "it did not last for months";
  }
}

TEST_F(GameDayRun, BeginsAnewOnceTheWindowOfAnInterruptionHasClosed) {
  GameDayWindow& window = day_.allowed.emplace_back();
  window.from = 10h;
  window.to = 11h;
  leave_interrupted_in(1);
  EXPECT_FALSE(interrupted_game_day(store_, day_, now_)->value().is_over);
  now_ = kStart + 61 * kMinute;
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, SizeIs(6));
}

TEST_F(GameDayRun, BeginsAnewWhereTheFileHasOtherExperimentsSinceItWasInterrupted) {
  leave_interrupted_in(2);
  day_.interrupted = AfterInterruption::kContinue;
  day_.experiments[0].run = "another";
  EXPECT_EQ(play().end, GameDayEnd::kCompleted);
  EXPECT_THAT(listener_.reported, SizeIs(6));
  ASSERT_THAT(recorded(), SizeIs(2));
  EXPECT_EQ(recorded().back().end, GameDayEnd::kInterrupted);
}

}  // namespace
}  // namespace zq
