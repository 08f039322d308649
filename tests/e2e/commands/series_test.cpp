// `run` with one experiment on several clusters or variants.
#include <gmock/gmock.h>
#include <signal.h>

#include "agent/os/file.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;
using testing::IsEmpty;

class TwoClusters : public testing::Test {
 protected:
  [[nodiscard]] std::vector<std::string> command(const std::string& duration) const {
    return one_.run_command(one_.file("e.toml", partition_experiment(duration)), {"--cluster", other_.cluster_file()});
  }

  [[nodiscard]] std::vector<RunRecord> runs() const { return value_of(one_.store().runs({})); }

  // Expects a clean machine, once the command has ended.
  void expect_nothing_left() const {
    EXPECT_THAT(one_.leftovers(), IsEmpty());
    EXPECT_THAT(other_.leftovers(), IsEmpty());
  }

  Workspace one_{"bare-3-zones.toml"}, other_{"bare-3-zones.toml"};
};

TEST_F(TwoClusters, RunOneAfterTheOther) {
  const Finished done = run_to_end(command("5s"), seconds(120));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  const auto runs = this->runs();
  ASSERT_EQ(runs.size(), 2U);
  EXPECT_NE(runs[0].cluster_name, runs[1].cluster_name);
  EXPECT_LT(runs[1].ended_wall_ns, runs[0].started_wall_ns);
  EXPECT_THAT(done.out, HasSubstr("2 of 2 runs in "));
  expect_nothing_left();
}

using Variants = TwoClusters;

TEST_F(Variants, RunOnTheirOwnClustersAndEndWithTheComparison) {
  const std::string junit = one_.file("junit.xml", "");
  const Finished done = run_to_end(one_.run_command(one_.file("e.toml", partition_experiment("3s")),
                                                    {"--variant", "old=" + one_.cluster_file(), "--variant",
                                                     "new=" + other_.cluster_file(), "--junit", junit}),
                                   seconds(240));
  EXPECT_EQ(done.exit_code, 2) << "one run each is too few: " << done.out << done.err;
  EXPECT_THAT(done.out, HasSubstr("report variant=old variant=new"));
  EXPECT_THAT(value_of(read_file(junit)), HasSubstr("<error type=\"inconclusive\""));
  for (const RunRecord& run : runs())
    EXPECT_EQ(run.cluster_name, (run.labels.at("variant") == "old" ? one_ : other_).name());
  expect_nothing_left();
}

TEST_F(TwoClusters, AnInterruptSkipsTheSecond) {
  Running running(command("60s"));
  ASSERT_TRUE(running.wait_for_output("partition for", seconds(90))) << running.output();
  running.signal(SIGINT);
  EXPECT_EQ(running.wait(seconds(60)).exit_code, 3);
  const auto runs = this->runs();
  ASSERT_EQ(runs.size(), 1U);
  EXPECT_EQ(runs[0].verdict, RunVerdict::kAborted);
  expect_nothing_left();
}

}  // namespace
}  // namespace zq::e2e
