// Tests the summary of a single game day and the history of several.
#include "controller/gameday/history.h"

#include <gmock/gmock.h>

#include <fstream>

#include "agent/base/text.h"
#include "controller/gameday/history_text.h"
#include "controller/gameday/summary.h"
#include "results/report/table.h"
#include "tests/unit/controller/gameday/played_day.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using test::kMinute;
using test::kSecond;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

constexpr std::int64_t kDay = 24 * 60 * kMinute;
constexpr Nanos kQuarter = 90 * 24h;

// The game day's file exists, and its first experiment elects a leader within `elected_` seconds.
class History : public test::PlayedDay {
 protected:
  History() {
    day_.path = folder_.file("autumn.toml");
    write("");
    during_ = [this](std::size_t experiment) {
      if (experiment > 0) return;
      RunFilter newest;
      newest.limit = 1;
      Check verdict;
      verdict.expectation = "leader";
      verdict.title = "a leader again";
      verdict.definition = "eventually count(master.leads == 1) == 1";
      verdict.verdict = elected_ <= 45 ? VerdictKind::kConfirmed
                        : is_known_    ? VerdictKind::kKnownDeviation
                                       : VerdictKind::kRefuted;
      verdict.unit = "s";
      verdict.measured = elected_;
      verdict.bound = 45;
      ASSERT_TRUE(store_.put_verdicts(store_.runs(newest)->front().id, {&verdict, 1}));
    };
  }

  // `learned` is the first experiment's.
  void write(const std::string& learned) const {
    std::ofstream(day_.path) << "title = \"Autumn\"\ncluster = \"c.toml\"\ntimezone = \"UTC\"\n"
                                "[[experiment]]\nrun = \"one\"\nlearned = \""
                             << learned << "\"\n[[experiment]]\nrun = \"two\"\n[[experiment]]\nrun = \"three\"\n";
  }

  void play_on(std::int64_t day, double elected) {
    now_ = kStart + day * kDay;
    elected_ = elected;
    play();
  }

  GameDayHistory history() {
    auto all = game_day_histories(store_, day_.path, now_, kQuarter);
    if (!all || all->size() != 1) {
      ADD_FAILURE() << (all ? "not one" : all.error().message);
      return {};
    }
    return std::move(all->front());
  }

  std::string text() { return render_histories(store_, {history()}, /*whole=*/false, {}, 80, /*color=*/false); }

  test::TemporaryDirectory folder_;
  double elected_ = 15;
  bool is_known_ = false;  // that it may take longer
};

TEST_F(History, IsOfWhateverTheFileHasBeforeTheFirstGameDay) {
  const GameDayHistory history = this->history();
  EXPECT_THAT(history.days, IsEmpty());
  ASSERT_THAT(history.experiments, SizeIs(3));
  EXPECT_FALSE(history.experiments[0].overdue) << "the file may be minutes old";
  EXPECT_EQ(game_day_histories(store_, folder_.file("none.toml"), now_, kQuarter).error().code, ErrorCode::kInput);
  EXPECT_THAT(*game_day_histories(store_, std::nullopt, now_, kQuarter), IsEmpty());
}

TEST_F(History, ShowsHowEachExperimentWentAndWhatChanged) {
  play_on(0, 15);
  play_on(28, 40);
  const GameDayHistory history = this->history();
  EXPECT_THAT(history.days, SizeIs(2));
  ASSERT_THAT(history.experiments, SizeIs(3));
  const ExperimentHistory& first = history.experiments[0];
  EXPECT_EQ(first.title, "one");
  EXPECT_THAT(first.trials, SizeIs(2));
  EXPECT_THAT(first.changed, ElementsAre("a leader again: 40 s, previously 15 s"));
  EXPECT_FALSE(first.overdue);
  EXPECT_THAT(history.experiments[1].changed, IsEmpty());
  EXPECT_THAT(text(), AllOf(HasSubstr("verdicts  Dec 2026 ok, Jan 2027 ok\n"),
                            HasSubstr("changed   a leader again: 40 s, previously 15 s\n")));
}

TEST_F(History, SaysWhatDoesNotComeTrueAnyMore) {
  play_on(0, 15);
  play_on(28, 60);
  EXPECT_THAT(history().experiments[0].changed, testing::Contains("a leader again: is no longer met"));
}

TEST_F(History, ShowsKnownBugsOfRunsThatPassed) {
  is_known_ = true;
  play_on(0, 60);
  EXPECT_THAT(text(), HasSubstr("refuted by a known bug: a leader again: after 1m00s"));
  const auto document = histories_json(store_, {history()});
  EXPECT_EQ(document[0]["days"][0]["experiments"][0]["known_deviations"].size(), 1U);
}

TEST_F(History, RemindsOfWhatIsMissing) {
  play_on(0, 15);
  EXPECT_THAT(text(), HasSubstr("learned   no notes yet: add `learned` in autumn.toml, line 4\n"));
  write("The alert\\ncame late");
  EXPECT_THAT(text(), HasSubstr("learned   The alert came late\n")) << "it is read anew";
  now_ += 100 * kDay;
  EXPECT_TRUE(history().experiments[0].overdue);
  EXPECT_THAT(text(), HasSubstr("overdue   no valid run for too long\n"));
}

TEST_F(History, KeepsApartWhatAFileHasTwice) {
  day_.experiments[2].run = "one";
  outcomes_[2] = {.id = 0, .verdict = RunVerdict::kFailed, .reason = "refuted: leader"};
  play_on(0, 15);
  play_on(28, 15);
  std::ofstream(day_.path) << "title = \"Autumn\"\ncluster = \"c.toml\"\ntimezone = \"UTC\"\n"
                              "[[experiment]]\nrun = \"one\"\nlearned = \"Alerts are missed at night\"\n"
                              "[[experiment]]\nrun = \"two\"\n"
                              "[[experiment]]\nrun = \"one\"\nhypothesis = \"Again\"\nlearned = \"By day they do\"\n";
  const GameDayHistory history = this->history();
  ASSERT_THAT(history.experiments, SizeIs(3));
  const ExperimentHistory &first = history.experiments[0], &last = history.experiments[2];
  EXPECT_EQ(first.learned, "Alerts are missed at night");
  EXPECT_EQ(last.learned, "By day they do");
  EXPECT_EQ(last.hypothesis, "Again");
  ASSERT_THAT(first.trials, SizeIs(2));
  EXPECT_EQ(first.trials[1].verdict, RunVerdict::kPassed);
  ASSERT_THAT(last.trials, SizeIs(2));
  EXPECT_EQ(last.trials[1].verdict, RunVerdict::kFailed);
}

TEST_F(History, RemindsOfWhatWasPlannedLongAgoAndNeverRun) {
  world_.may_run = [](std::chrono::sys_seconds, Nanos) { return WindowAnswer{false, "closed", {}}; };
  play_on(0, 15);
  EXPECT_FALSE(history().experiments[0].overdue);
  play_on(100, 15);
  EXPECT_TRUE(history().experiments[0].overdue);
}

TEST_F(History, CallsNothingMissedThatRunsNowOrComesNext) {
  std::string seen;
  during_ = [&](std::size_t experiment) {
    if (experiment == 1) seen = text();
  };
  play_on(0, 15);
  EXPECT_THAT(seen, AllOf(HasSubstr("running "), HasSubstr("pending "), Not(HasSubstr("not run")),
                          Not(HasSubstr("never")), Not(HasSubstr("overdue"))));
}

TEST_F(History, FollowsAFileThatIsRenamed) {
  play_on(0, 15);
  const std::string before = day_.path;
  day_.path = folder_.file("fall.toml");
  std::filesystem::rename(before, day_.path);
  EXPECT_THAT(history().days, SizeIs(1));
  play_on(28, 15);
  EXPECT_THAT(history().experiments[0].trials, SizeIs(2));
  const auto all = game_day_histories(store_, std::nullopt, now_, kQuarter);
  ASSERT_TRUE(all);
  ASSERT_THAT(*all, SizeIs(1));
  EXPECT_EQ(all->front().path, day_.path);
  EXPECT_TRUE(game_day_histories(store_, before, now_, kQuarter)) << "its old name is known, too";

  std::filesystem::copy(day_.path, before);
  const auto apart = game_day_histories(store_, std::nullopt, now_, kQuarter);
  ASSERT_TRUE(apart);
  EXPECT_THAT(*apart, SizeIs(2)) << "two files with one title are two game days";
}

TEST_F(History, OutlivesTheFile) {
  play_on(0, 15);
  std::filesystem::remove(day_.path);
  const GameDayHistory history = this->history();
  EXPECT_THAT(history.unread, HasSubstr("autumn.toml"));
  EXPECT_EQ(history.title, "Autumn");
  EXPECT_THAT(history.experiments, SizeIs(3));
}

TEST_F(History, ShowsTheTimelineInTheGameDaysTimeZone) {
  day_.timezone = "Europe/Berlin";
  day_.experiments[0].pause = 5min;
  outcomes_[0] = {.id = 0, .verdict = RunVerdict::kFailed, .reason = "refuted: leader"};
  outcomes_[1] = {.id = 0,
                  .verdict = RunVerdict::kAborted,
                  .reason = "the guard 'the shop sells' no longer holds",
                  .guard = "the shop sells"};
  elected_ = 60;
  const GameDayRecord record = play();
  const std::string text = render_game_day(store_, record, 80, false);
  EXPECT_THAT(text, HasSubstr("STOPPED  Autumn on production in 25m"));
  EXPECT_THAT(text, HasSubstr("Reason: the guard 'the shop sells' no longer holds\n"));
  EXPECT_THAT(text, HasSubstr("  11:00  failed        one, run 1\n"));
  EXPECT_THAT(text, HasSubstr(" a leader again: after 1m00s, at most 45 s\n"));
  EXPECT_THAT(text, HasSubstr("  11:15  aborted       two, run 2\n"));
  EXPECT_THAT(text, HasSubstr("         not run       three\n"));
  for (const std::string_view line : lines_of(text)) EXPECT_LE(length(line), 80U) << line;
}

// On 31 October 2027 clocks in Berlin go from 03:00 back to 02:00, at 01:00 UTC.
TEST_F(History, DistinguishesARepeatedHour) {
  day_.timezone = "Europe/Berlin";
  now_ = 1'824'943'800 * kSecond;  // 00:50 UTC
  const std::string text = render_game_day(store_, play(), 80, false);
  EXPECT_THAT(text, HasSubstr("  02:50  passed        one, run 1\n"
                              "  Sun 31 October 2027, CET\n"
                              "  02:00  passed        two, run 2\n"
                              "  02:10  "));
}

TEST_F(History, IsReportedInThreeLines) {
  elected_ = 60;
  outcomes_[0] = {.id = 0, .verdict = RunVerdict::kFailed, .reason = "refuted: leader"};
  const GameDayRecord record = play();
  const Outcome outcome = outcome_of(store_, record, "more is there");
  EXPECT_EQ(outcome.headline, "Autumn: 2 passed, 1 failed");
  ASSERT_THAT(outcome.lines, SizeIs(3));
  EXPECT_THAT(outcome.lines[0], HasSubstr("completed on production"));
  EXPECT_THAT(outcome.lines[1], HasSubstr("Refuted: a leader again"));
  EXPECT_EQ(outcome.lines[2], "more is there");
  EXPECT_EQ(outcome.details["end"], "completed");
  EXPECT_EQ(outcome.details["experiments"][0]["verdict"], "failed");
}

// The command, its history, mails and webhooks must all agree on this.
TEST_F(History, CallsNothingCompletedThatWasNotTried) {
  const auto reported = [this](const GameDayRecord& record) {
    const Outcome outcome = outcome_of(store_, record, "");
    return fmt::format("{}\n{}\n{}", render_game_day(store_, record, 200, false), fmt::join(outcome.lines, "\n"),
                       outcome.details.dump());
  };
  outcomes_[1] = {.id = 0, .verdict = RunVerdict::kInvalid, .reason = "the agent of a1 is gone"};
  EXPECT_THAT(reported(play()),
              AllOf(HasSubstr("COMPLETED WITH 1 OF 3 INVALID  Autumn"),
                    HasSubstr("\ncompleted with 1 of 3 invalid on production"),
                    HasSubstr("No expectation was refuted in the 2 of 3 experiments that were valid.")));
  outcomes_[0] = outcomes_[2] = outcomes_[1];
  EXPECT_THAT(reported(play()), AllOf(HasSubstr("INVALID  Autumn"), HasSubstr("\ninvalid on production"),
                                      HasSubstr("No expectation was tested."), HasSubstr(R"("invalid":3)")));
  use_.holder = "prod-1 of bob";
  EXPECT_THAT(reported(play()), AllOf(HasSubstr("NOT RUN  Autumn"), HasSubstr("\nnot run on production"),
                                      HasSubstr(": the cluster is in use by run prod-1 of bob"),
                                      HasSubstr("No expectation was tested."), HasSubstr(R"("end":"not run")")));
}

TEST_F(History, ClaimsNothingOfWhatWasNotFoundOut) {
  world_.may_run = [](std::chrono::sys_seconds, Nanos) { return WindowAnswer{false, "closed", {}}; };
  EXPECT_EQ(outcome_of(store_, play(), "").lines[1], "No expectation was tested.");
  world_.may_run = [](std::chrono::sys_seconds, Nanos) { return WindowAnswer{true, "", {}}; };
  EXPECT_EQ(outcome_of(store_, play(), "").lines[1], "No expectation was refuted.");
}

TEST_F(History, IsJsonForPrograms) {
  play_on(0, 15);
  const auto document = histories_json(store_, {history()});
  ASSERT_EQ(document.size(), 1U);
  EXPECT_EQ(document[0]["days"][0]["started"], "2026-12-22T10:00:00.000Z");
  EXPECT_EQ(document[0]["experiments"][0]["trials"][0]["verdict"], "passed");
  EXPECT_EQ(document[0]["experiments"][0]["trials"][0]["run"], 1);
}

TEST_F(History, GivesTheLessonOfSurviveToEachOfItsZones) {
  for (GameDayExperiment& listed : day_.experiments) listed.run = SurviveSpec().name_for({listed.run});
  play_on(0, 10);
  std::ofstream(day_.path)
      << "title = 'Autumn'\ncluster = 'c.toml'\n[[experiment]]\nsurvive = 'isolate'\nlearned = 'x'";
  EXPECT_THAT(game_day_histories(store_, day_.path, 0, kQuarter).value().at(0).experiments,
              AllOf(SizeIs(3), testing::Each(testing::Field(&ExperimentHistory::learned, "x"))));
}

}  // namespace
}  // namespace zq
