// Tests whole game days: several experiments, a violated guard, and a controller that dies in the middle.
#include <gmock/gmock.h>
#include <signal.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>

#include "agent/base/text.h"
#include "results/store/game_days.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::AllOf;
using testing::Contains;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class GameDayOnATestbed : public testing::Test {
 protected:
  ~GameDayOnATestbed() override { std::filesystem::remove(open_); }

  // `more`: lines of the file beside its title and cluster.
  [[nodiscard]] std::vector<std::string> command(const std::string& more) const {
    const std::string file =
        work_.file("day.toml", "title = \"Day\"\ncluster = \"cluster.toml\"\ntimezone = \"UTC\"\n" + more);
    return {zonequake(), "gameday", "run", file, "--testbed", "--yes", "--db", work_.db()};
  }
  // Returns the table that makes the game day run the experiment.
  [[nodiscard]] std::string run(const std::string& name, const std::string& experiment) const {
    return "[[experiment]]\nrun = \"" + work_.file(name, experiment) + "\"\n";
  }
  [[nodiscard]] GameDayRecord only() const {
    const std::vector<GameDayRecord> days = value_of(game_days(work_.store()));
    EXPECT_THAT(days, SizeIs(1));
    return days.at(0);
  }

  // The shop is open while this file is there, which the hook `close` removes.
  const std::string open_ = std::filesystem::temp_directory_path() / ("zq-open-" + std::to_string(::getpid()));
  Workspace work_{"bare-3x2.toml", [this](std::string& text) {
                    text += "\n[[signal]]\nname = \"shop\"\nat_least = 1\ncommand = [\"/bin/cat\", \"" + open_ +
                            "\"]\n[[hook]]\nname = \"close\"\nrun = [\"/bin/rm\", \"-f\", \"" + open_ +
                            "\"]\nwitness = [\"/usr/bin/test\", \"!\", \"-e\", \"" + open_ + "\"]\n";
                  }};
};

TEST_F(GameDayOnATestbed, BeginsNothingWithoutItsGuard) {
  std::ofstream(open_) << "1";
  std::string closing = partition_experiment("5s");
  const std::string cut = "between = [\"cut\", \"!cut\"]\n";
  replace_all(closing, cut, cut + "[[phase.fault]]\nkind = \"hook\"\nnodes = \"node:b1\"\nhook = \"close\"\n");
  const std::string next = partition_experiment("5s") + "[steady]\nfor = \"1s\"\ntimeout = \"5s\"\n";
  const std::string guard = "[[guard]]\ntitle = \"the shop is open\"\nholds = \"min(shop.ok) == 1\"\nfor = \"1h\"\n";
  const Finished done = run_to_end(
      command(guard + run("closing.toml", closing) + run("next.toml", next) + run("last.toml", next)), seconds(180));
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;
  EXPECT_THAT(done.out, AllOf(HasSubstr("Blast radius of all"), HasSubstr("STOPPED  Day on "), HasSubstr("not run")));
  const GameDayRecord day = only();
  EXPECT_EQ(day.end, GameDayEnd::kStopped);
  EXPECT_THAT(day.reason, HasSubstr("the guard 'the shop is open' did not hold within 5s"));
  ASSERT_THAT(day.experiments, SizeIs(3));
  EXPECT_EQ(day.experiments[0].verdict, RunVerdict::kPassed) << day.experiments[0].reason;
  EXPECT_EQ(day.experiments[1].verdict, RunVerdict::kInvalid);
  EXPECT_FALSE(value_of(work_.store().run(2)).fault_mono_ns) << "nothing was impaired";
  EXPECT_FALSE(day.experiments[2].verdict);
  EXPECT_THAT(work_.leftovers(), IsEmpty());
}

// The fault's duration depends on a bound that only the live cluster provides.
TEST(GameDayWindow, IsNotOutlastedByAFault) {
  const Workspace work("etcd-1.toml");
  const auto in_minutes = [](int minutes) {
    const std::time_t at = std::time(nullptr) + 60 * minutes;
    std::tm utc{};
    ::gmtime_r(&at, &utc);
    return fmt::format("{:02}:{:02}", utc.tm_hour, utc.tm_min);
  };
  (void)work.file("long.toml", partition_experiment("max(5s, 980s - 32 * election_max)"));
  const std::string day =
      work.file("day.toml", fmt::format("title = \"Day\"\ncluster = \"cluster.toml\"\ntimezone = \"UTC\"\n"
                                        "[[blocked]]\nfrom = \"{}\"\nto = \"{}\"\nreason = \"release\"\n"
                                        "[[experiment]]\nrun = \"long.toml\"\n",
                                        in_minutes(5), in_minutes(60)));
  const Finished done =
      run_to_end({zonequake(), "gameday", "run", day, "--testbed", "--yes", "--db", work.db()}, seconds(180));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const RunRecord run = value_of(work.store().run(1));
  EXPECT_FALSE(run.fault_mono_ns) << "nothing was impaired";
  EXPECT_THAT(run.reason, HasSubstr("the game day's windows do not allow the fault"));
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

TEST_F(GameDayOnATestbed, GoesOnWhereItsControllerDied) {
  const std::string begin = "interrupted = \"continue\"\n" + run("first.toml", partition_experiment("7s"));
  const auto long_one = command(begin + run("second.toml", partition_experiment("60s")));
  {
    Running killed(long_one);
    ASSERT_TRUE(killed.wait_for_output("partition for 1m00s", seconds(120))) << killed.output();
    const Finished again = run_to_end(long_one, seconds(60));
    EXPECT_EQ(again.exit_code, 64);
    EXPECT_THAT(again.err, HasSubstr("is already running, in process "));
    killed.signal(SIGKILL);
  }
  const auto short_one = command(begin + run("second.toml", partition_experiment("7s")));
  const Finished done = run_to_end(short_one, seconds(180));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  const GameDayRecord day = only();
  EXPECT_EQ(day.end, GameDayEnd::kCompleted) << day.reason;
  EXPECT_THAT(day.events, Contains(Field(&GameDayEventRecord::text, HasSubstr("(run 2)"))));
  EXPECT_EQ(day.experiments[0].run, 1);
  EXPECT_EQ(day.experiments[1].run, 3);
  EXPECT_EQ(value_of(work_.store().run(2)).verdict, RunVerdict::kInterrupted);
  EXPECT_THAT(work_.leftovers(), IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
