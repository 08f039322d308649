#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "results/compare/compared_runs.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq {
namespace {

using testing::HasSubstr;

class CompareCommand : public test::RecordedSeries {
 protected:
  // Calls `zonequake compare ARGUMENTS` on the test's store.
  [[nodiscard]] test::Called compare(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), {"compare", "--db", path()});
    return test::call_command(add_compare_command, std::move(arguments));
  }
};

TEST_F(CompareCommand, FailsPipelinesOnARegression) {
  record_versions({"3.4", "3.5"}, 7, [](std::size_t version, double noise) {
    return RunAs{.unreachable_after = version == 0 ? 3 + noise : 8 + noise};
  });
  const std::vector<std::string> worse{"etcd=3.4", "etcd=3.5"}, better{"etcd=3.5", "etcd=3.4"};
  const auto with = [](std::vector<std::string> arguments, const std::vector<std::string>& more) {
    arguments.insert(arguments.end(), more.begin(), more.end());
    return arguments;
  };
  const test::Called plain = compare(worse);
  EXPECT_EQ(plain.exit_code, kExitPassed);
  EXPECT_THAT(plain.out, HasSubstr("1 regression, 0 improvements"));
  EXPECT_EQ(compare(with(worse, {"--fail-on", "regression"})).exit_code, kExitFailed);
  EXPECT_EQ(compare(with(better, {"--fail-on", "regression"})).exit_code, kExitPassed);
  const auto json = nlohmann::json::parse(compare(with(worse, {"--json"})).out);
  EXPECT_EQ(json["format"], "zonequake-comparison");
  EXPECT_EQ(json["named"], 1);
}

TEST_F(CompareCommand, SilenceIsNoAnswerForAPipeline) {
  record({.release = "1"});
  record({.release = "2"});
  EXPECT_EQ(compare({"release=1", "release=2"}).exit_code, kExitPassed);
  EXPECT_EQ(compare({"release=1", "release=2", "--fail-on", "regression"}).exit_code, kExitUndecided);
}

TEST_F(CompareCommand, RunsThatAreAllAlikeAreAnAnswer) {
  for (int i = 0; i < 10; ++i) {
    record({.release = "1"});
    record({.release = "2"});
  }
  const std::vector<std::string> gate{"release=1", "release=2", "--fail-on", "regression"};
  EXPECT_EQ(compare(gate).exit_code, kExitPassed);
  record({.release = "2", .verdict = RunVerdict::kFailed, .unreachable_after = {}});
  EXPECT_EQ(compare(gate).exit_code, kExitPassed) << "one failure is not significant";
  EXPECT_EQ(compare({"release=1", "release=2", "--fail-on", "failure"}).exit_code, kExitFailed);
  // Of another experiment the new release has none that counts.
  record({.release = "1", .text = "y"});
  EXPECT_EQ(compare(gate).exit_code, kExitUndecided) << "it was not even tried";
  record({.release = "2", .text = "y", .verdict = RunVerdict::kAborted});
  EXPECT_EQ(compare(gate).exit_code, kExitUndecided);
}

TEST(Comparison, IsUndecidedIfAUsualQuantityHasTooFewRuns) {
  using comparison::DifferenceClass;
  const auto is_conclusive = [](const std::vector<DifferenceClass>& words, std::size_t measured = 1) {
    comparison::Comparison found;
    found.family.tested = 2;
    comparison::ComparedExperiment& experiment = found.experiments.emplace_back();
    experiment.sides.resize(2);
    for (comparison::Side& side : experiment.sides) side.runs.resize(4);
    for (const DifferenceClass word : words) {
      comparison::ComparedQuantity& quantity = experiment.quantities.emplace_back();
      quantity.summaries.resize(2);
      quantity.summaries[1].runs = measured;
      quantity.differences.push_back({.from = 0, .to = 1, .word = word});
    }
    return found.is_conclusive();
  };
  EXPECT_FALSE(is_conclusive({}));
  EXPECT_FALSE(is_conclusive({DifferenceClass::kTooFewRuns, DifferenceClass::kTooFewRuns}));
  EXPECT_TRUE(is_conclusive({DifferenceClass::kTooFewRuns, DifferenceClass::kNoEvidence}));
  EXPECT_FALSE(is_conclusive({DifferenceClass::kTooFewRuns, DifferenceClass::kNoEvidence}, 3));
}

TEST_F(CompareCommand, RefusesWhatNoRunIs) {
  record({.release = "1"});
  const test::Called finished = compare({"release=1", "release=3"});
  EXPECT_EQ(finished.exit_code, kExitBadInput);
  EXPECT_THAT(finished.err, HasSubstr("the values of release are 1"));
}

}  // namespace
}  // namespace zq
