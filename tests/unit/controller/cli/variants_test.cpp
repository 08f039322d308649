#include "controller/cli/variants.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "controller/cli/variants/series.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq {
namespace {

using std::chrono::minutes;
using testing::ElementsAre;
using testing::HasSubstr;

// Returns a letter for each run's variant, in lower case for the second experiment. An x in `results` marks a run that
// does not count.
std::string turns_of(VariantOrder order, const std::string& results = "") {
  std::string turns;
  while (const auto turn = order.next()) {
    order.add(*turn, turns.size() >= results.size() || results[turns.size()] != 'x', {});
    turns += (turn->experiment == 0 ? "ABC" : "abc")[turn->variant];
  }
  return turns;
}

TEST(VariantOrder, IsBalanced) {
  EXPECT_EQ(turns_of({1, 2, 4}), "ABBAABBA");
  EXPECT_EQ(turns_of({2, 3, 2}), "ABCabcCBAcba");
}

TEST(VariantOrder, ReplacesRunsButNotForever) {
  EXPECT_EQ(turns_of({1, 2, 2}, "xx...xx"), "AAABBAAA");
  EXPECT_EQ(turns_of({2, 2, 2}, ".xxx"), "ABBBabba");
}

TEST(VariantOrder, EstimatesFromEachVariantsRunsAndReplacements) {
  VariantOrder order(1, 2, 3);
  EXPECT_FALSE(order.time_left());
  order.add({0, 0}, true, minutes(1));
  EXPECT_EQ(order.time_left(), minutes(5));
  order.add({0, 1}, false, minutes(2));
  order.add({0, 1}, true, minutes(2));
  EXPECT_EQ(order.time_left(), minutes(10));
}

class Variants : public test::RecordedSeries {
 protected:
  static Result<std::vector<Variant>> parse(const std::vector<std::string>& texts, bool make = true) {
    TestbedArguments testbed;
    testbed.make = make;
    return parse_variants(texts, {"etcd-3"}, testbed);
  }

  // Compares five runs of each of two variants. The runs are recorded as `special_` says, or else pass.
  Result<ComparedVariants> compare(bool resume, const std::string& hash = "1") {
    std::vector<Experiment> experiments(1);
    experiments[0].title = "A zone is cut off";
    experiments[0].text = "x";
    Cluster cluster;
    cluster.name = cluster.text = "three";
    std::stop_source stop;
    VariantSeries series{
        .experiments = experiments, .repeat = 5, .resume = resume, .run = {}, .stop = stop.get_token()};
    series.sides.push_back({cluster, Variant{"old", "", {}, "1"}.labels_with({})});
    series.sides.push_back({cluster, Variant{"new", "", {}, hash}.labels_with({})});
    series.run = [&](VariantOrder::Turn turn) -> Result<RunOutcome> {
      RunAs run = special_[++runs_];
      run.labels = series.sides[turn.variant].labels;
      run.cluster_text = cluster.text;
      record(run);
      if (run.end_cause == FindingCode::kStopped) stop.request_stop();
      return RunOutcome{.id = runs_, .verdict = run.verdict, .reason = {}};
    };
    return compare_variants(series, store());
  }

  std::map<RunId, RunAs> special_;
  RunId runs_ = 0;
};

TEST_F(Variants, AreProgramsParametersOrClusters) {
  const std::string folder = path() + ".bin";
  std::filesystem::create_directory(folder);
  const std::vector<std::string> texts{"old=" + folder, "new=etcd-1", "new=pre_vote=false"};
  const std::vector<Variant> variants = parse(texts).value();
  ASSERT_EQ(variants.size(), 2U);
  EXPECT_EQ(variants[0].cluster, "etcd-3");
  EXPECT_EQ(variants[0].testbed.bin_dir, folder);
  EXPECT_EQ(variants[1].cluster, "etcd-1");
  EXPECT_THAT(variants[1].testbed.settings, ElementsAre("pre_vote=false"));
  EXPECT_EQ(parse(texts)->at(0).hash, variants[0].hash);
  std::ofstream(folder + "/etcd") << "another build";
  EXPECT_NE(parse(texts)->at(0).hash, variants[0].hash);
  EXPECT_NE(parse({"old=etcd-1", "new=pre_vote=true"})->at(1).hash, variants[1].hash);
  std::filesystem::remove_all(folder);
}

TEST_F(Variants, ThatWouldBeIgnoredAreRefused) {
  for (const char* const second : {"new", "new=", "a,b=/", "new=/no/such", "old=k=v"})
    EXPECT_FALSE(parse({"old=/", second})) << second;
  EXPECT_FALSE(parse({"old=/", "new=/", "new=/usr"}));
  EXPECT_FALSE(parse({"old=k=1", "new=k=2"}, false));
  EXPECT_TRUE(parse({"old=etcd-1", "new=etcd-3"}, false));
  EXPECT_FALSE(parse_variants({"old=etcd-1", "new=etcd-3"}, {"a", "b"}, {}));
}

TEST_F(Variants, ResumeOnlyTheRunsOfTheSameBuild) {
  special_[2].cpu_wait = 0.6;
  special_[5] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kStopped};
  ASSERT_EQ(compare(false).error().code, ErrorCode::kCancelled);
  const ComparedVariants resumed = compare(true).value();
  EXPECT_EQ(runs_, 12);
  EXPECT_EQ(resumed.comparison.verdict(true), RunVerdict::kPassed);
  EXPECT_THAT(resumed.selectors, ElementsAre("variant=old", "variant=new"));
  EXPECT_THAT(compare(true, "2").value().selectors, ElementsAre("variant=old", "13,14,15,16,17"));
  EXPECT_EQ(compare(false).value().selectors[0], "18,21,22,25,26");
}

TEST_F(Variants, DoNotPassByReplacingARunThatALimitEnded) {
  special_[2] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kAbortLimit};
  for (const bool resume : {false, true})
    EXPECT_EQ(compare(resume).value().comparison.verdict(true), RunVerdict::kInconclusive);
}

TEST_F(Variants, DoNotPassWithMissingRuns) {
  for (const RunId run : {10, 11, 12, 14, 15, 16}) special_[run].verdict = RunVerdict::kInvalid;
  EXPECT_THAT(compare(false).value().comparison.doubts(), ElementsAre(HasSubstr("3 runs in a row")));
  EXPECT_EQ(compare(true).value().comparison.verdict(true), RunVerdict::kPassed);
  EXPECT_EQ(compare(false).error().code, ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace zq
