#include "results/compare/compared_runs.h"

#include <gmock/gmock.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "results/compare/comparison_json.h"
#include "results/compare/comparison_text.h"
#include "results/store/stored_result.h"
#include "tests/support/golden.h"
#include "tests/support/zonequake.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq::comparison {
namespace {

using test::RecordedSeries;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class ComparedRuns : public RecordedSeries {
 protected:
  Comparison compare(const std::vector<std::string>& arguments) {
    auto comparison = compare_runs(store(), arguments);
    if (comparison) return std::move(*comparison);
    ADD_FAILURE() << comparison.error().message;
    return {};
  }
};

const ComparedQuantity* find(const Comparison& comparison, const std::string& id) {
  for (const ComparedQuantity& quantity : comparison.experiments.at(0).quantities) {
    if (quantity.quantity.id == id) return &quantity;
  }
  return nullptr;
}

TEST_F(ComparedRuns, ASlowerVersionIsNamed) {
  record_versions({"3.4", "3.5"}, 7, [](std::size_t version, double noise) {
    return RunAs{.unreachable_after = version == 0 ? 3 + noise : 8 + noise};
  });
  const Comparison comparison = compare({"etcd=3.4", "etcd=3.5"});
  ASSERT_THAT(comparison.experiments, SizeIs(1));
  EXPECT_THAT(comparison.experiments[0].warnings, IsEmpty());
  const ComparedQuantity* const time = find(comparison, "time.zone-is-given-up");
  ASSERT_NE(time, nullptr);
  EXPECT_EQ(time->differences.at(0).word, DifferenceClass::kRegression);
  EXPECT_NEAR(time->differences[0].shift.median, 5, 0.3);
  EXPECT_TRUE(comparison.has(DifferenceClass::kRegression));
  EXPECT_FALSE(comparison.has(DifferenceClass::kImprovement));
  const auto document = nlohmann::json::parse(comparison_json(comparison));
  EXPECT_EQ(document["experiments"][0]["quantities"][0]["sides"][1]["values"].size(), 7U);
}

TEST_F(ComparedRuns, GoldenLossOnBothSides) {
  record_versions({"3.4", "3.5"}, 7, [](std::size_t, double noise) {
    return RunAs{.verdict = RunVerdict::kFailed, .unreachable_after = 3 + noise, .lost = 450};
  });
  const Comparison comparison = compare({"etcd=3.4", "etcd=3.5"});
  EXPECT_EQ(comparison.verdict(true), RunVerdict::kFailed);
  EXPECT_EQ(comparison.verdict(false), RunVerdict::kPassed);
  test::expect_golden("compare-failures.txt", render_comparison(comparison, 80, false));
}

TEST_F(ComparedRuns, CountOnlyTheFailuresOfWhatIsCompared) {
  for (const char* const release : {"1", "2"}) record({.release = release});
  record({.release = "2", .cluster = "other", .verdict = RunVerdict::kFailed, .unreachable_after = std::nullopt});
  const std::vector<std::string> sides{"release=1", "release=2"};
  EXPECT_THAT(render_comparison(compare(sides), 80, false),
              testing::ContainsRegex("^0 regressions.*Not compared.*FAIL"));
  EXPECT_THAT(compare_runs(store(), sides, "three").value().not_compared, IsEmpty());
  EXPECT_FALSE(compare_runs(store(), sides, "four"));
}

TEST_F(ComparedRuns, TellHowManyAreRead) {
  for (const char* const release : {"1", "1", "2", "3"}) record({.release = release});
  const std::vector<std::string> sides{"release=1", "release=2"};
  std::string told;
  const auto tell = [&](std::size_t done, std::size_t all) { told += fmt::format("{}/{} ", done, all); };
  ASSERT_TRUE(compare_runs(store(), sides, "", tell));
  EXPECT_EQ(told, "0/3 1/3 2/3 ");
}

TEST_F(ComparedRuns, AStepOfSurviveIsTheSameInEveryVersion) {
  record({.release = "1", .text = "old", .path = "survive-zone-a.toml"});
  record({.release = "2", .text = "new", .path = "survive-isolate-zone-a.toml"});
  EXPECT_THAT(compare({"release=1", "release=2"}).experiments.at(0).warnings, testing::Contains(HasSubstr("totals")));
}

TEST_F(ComparedRuns, AnInvariantCanRegressWithoutAnExpectation) {
  record_versions({"3.4", "3.5"}, 5, [](std::size_t version, double) { return RunAs{.lost = version == 0 ? 7 : 0}; });
  EXPECT_EQ(compare({"etcd=3.4", "etcd=3.5"}).verdict(true), RunVerdict::kPassed);
  EXPECT_TRUE(compare({"etcd=3.5", "etcd=3.4"}).has(DifferenceClass::kRegression));
}

TEST_F(ComparedRuns, ExcludingARunHidesItsLatenessButNotItsLostWrites) {
  record({.release = "1"});
  record({.release = "2", .unreachable_after = {}, .cpu_wait = 0.6, .lost = 3});
  const Comparison comparison = compare({"release=1", "release=2"});
  ASSERT_THAT(comparison.failures, SizeIs(1));
  EXPECT_EQ(comparison.failures[0].id, "invariant.writes-lost");
  EXPECT_EQ(comparison.verdict(true), RunVerdict::kFailed);
}

TEST_F(ComparedRuns, ExcludingARunDoesNotHideTheWrongWritesOfAService) {
  record({.release = "1"});
  record({.release = "2", .verdict = RunVerdict::kFailed, .cpu_wait = 0.6});
  std::vector<Check> verdicts(2);
  verdicts[0] = Check::of(CheckKind::kService, "shop", Question::kDuringFault);
  verdicts[1] = Check::of(CheckKind::kService, "shop", Question::kWrites);
  verdicts[0].verdict = verdicts[1].verdict = VerdictKind::kRefuted;
  ASSERT_TRUE(store().put_verdicts(store().runs({}).value().front().id, verdicts));
  const Comparison comparison = compare({"release=1", "release=2"});
  ASSERT_THAT(comparison.failures, SizeIs(1));
  EXPECT_EQ(comparison.failures[0].id, "expectation.shop.writes");
  EXPECT_EQ(comparison.verdict(true), RunVerdict::kFailed);
}

TEST_F(ComparedRuns, InconclusiveRunsDoNotPassByBeingAlike) {
  record_versions({"3.4", "3.5"}, 5, [](std::size_t, double) { return RunAs{.verdict = RunVerdict::kInconclusive}; });
  EXPECT_EQ(compare({"etcd=3.4", "etcd=3.5"}).verdict(true), RunVerdict::kInconclusive);
}

TEST_F(ComparedRuns, TheUsersOwnSignalsAreComparedWithoutAnExpectationOfThem) {
  for (const double gone : {2.5, 12.0}) {
    record({.release = gone < 5 ? "1" : "2", .shop_gone = gone});
  }
  const Comparison comparison = compare({"release=1", "release=2"});
  const ComparedQuantity* const gone = find(comparison, "signal.shop.unhealthy-in-fault");
  ASSERT_NE(gone, nullptr);
  EXPECT_EQ(gone->sides, (std::vector<std::vector<Value>>{{{.value = 2.5}}, {{.value = 12}}}));
}

TEST_F(ComparedRuns, TheClusterFileSaysWhichWayTheNumberOfAnOwnSignalIsWorse) {
  const auto word_for_fewer = [&](const std::string& name, const std::string& keys) {
    const std::string file = "[[signal]]\nname = \"orders\"\n" + keys;
    for (int i = 0; i < 6; ++i) {
      record({.release = name + "1", .orders = 100 + i, .cluster_text = file});
      record({.release = name + "2", .orders = 50 + i, .cluster_text = file});
    }
    const Comparison comparison = compare({"release=" + name + "1", "release=" + name + "2"});
    const ComparedQuantity* const orders = find(comparison, "signal.orders.value-in-fault");
    return orders == nullptr ? DifferenceClass::kNoEvidence : orders->differences.at(0).word;
  };
  EXPECT_EQ(word_for_fewer("floor", "at_least = 1"), DifferenceClass::kRegression);
  EXPECT_EQ(word_for_fewer("ceiling", "at_most = 500"), DifferenceClass::kImprovement);
  EXPECT_EQ(word_for_fewer("neither", ""), DifferenceClass::kRegression);
}

TEST_F(ComparedRuns, GoldenDataForTheWebPagesTests) {
  for (const double unreachable_after : {3.0, 8.0, 9.0, 3.5, 4.0, 8.5}) {
    record({.release = unreachable_after < 5 ? "6" : "7", .unreachable_after = unreachable_after});
  }
  record({.release = "7", .verdict = RunVerdict::kFailed, .unreachable_after = {}});
  auto document = nlohmann::json::parse(comparison_json(compare({"release=6", "release=7"})));
  document["zonequake_version"] = "0";
  test::expect_golden("compared.json", document.dump(1) + "\n", "results/report/web/test");
}

TEST_F(ComparedRuns, TheJsonIsThatOfThePublishedSchema) {
  record_versions({"3.4", "3.5", "3.6"}, 6, [](std::size_t version, double noise) {
    RunAs run{.unreachable_after = 3 + 4 * static_cast<double>(version) + noise, .shop_gone = 2};
    if (version == 1 && noise > 0.3) run.unreachable_after.reset();
    return run;
  });
  record({.release = "1", .verdict = RunVerdict::kInvalid});
  record({.release = "1", .text = "only here"});
  record({.release = "1", .verdict = RunVerdict::kFailed, .unreachable_after = {}});
  record({.release = "2", .shop_gone = 2});
  for (const auto& arguments : {std::vector<std::string>{"etcd=3.4", "etcd=3.5", "etcd=3.6"}, {"19..21", "22"}}) {
    const std::string file = path() + ".json";
    std::ofstream(file) << comparison_json(compare(arguments));
    const auto valid = e2e::run_to_end({ZQ_SOURCE_DIR "/tests/unit/results/report/validate_json",
                                        ZQ_SOURCE_DIR "/results/comparison.schema.json", file},
                                       std::chrono::seconds(60));
    EXPECT_EQ(valid.exit_code, 0) << valid.err;
  }
}

TEST_F(ComparedRuns, ASingleSideIsASeries) {
  record({});
  record({.unreachable_after = 4});
  record({.verdict = RunVerdict::kAborted});
  const Comparison series = compare({"last:3"});
  ASSERT_THAT(series.experiments, SizeIs(1));
  EXPECT_THAT(series.experiments[0].sides.at(0).left_out, SizeIs(1));
  const ComparedQuantity* const time = find(series, "time.zone-is-given-up");
  ASSERT_NE(time, nullptr);
  EXPECT_EQ(time->summaries.at(0).median, 3.5);
  EXPECT_THAT(time->differences, IsEmpty());
  EXPECT_EQ(compare({"3"}).not_compared.at(0).why, "A has no usable run (1 aborted)");
}

TEST_F(ComparedRuns, RunsThatSayNothingAreCountedApart) {
  record({.release = "1"});
  record({.release = "2"});
  record({.release = "2", .verdict = RunVerdict::kAborted});
  record({.release = "2", .verdict = RunVerdict::kInvalid});
  record({.release = "2", .cpu_wait = 0.6});
  const Comparison comparison = compare({"release=1", "release=2"});
  ASSERT_THAT(comparison.experiments, SizeIs(1));
  const Side& side = comparison.experiments[0].sides[1];
  EXPECT_THAT(side.runs, SizeIs(1));
  ASSERT_THAT(side.left_out, SizeIs(3));
  EXPECT_EQ(side.left_out[0].why, "aborted");
  EXPECT_EQ(side.left_out[2].why, "short of CPU");
  EXPECT_THAT(side.left_out[2].runs, ElementsAre(5));
}

// The new release has no data, which does not show that it is healthy.
TEST_F(ComparedRuns, AnExpectationThatIsNoLongerDecidedIsNotTheSame) {
  for (int i = 0; i < 7; ++i) {
    record({.release = "1"});
    record({.release = "2", .verdict = RunVerdict::kInconclusive, .judged = false});
  }
  const Comparison comparison = compare({"release=1", "release=2"});
  EXPECT_FALSE(comparison.is_conclusive());
  const std::string text = render_comparison(comparison, 80, false);
  EXPECT_THAT(text, HasSubstr("7 unknown"));
  EXPECT_THAT(text, HasSubstr("cannot be"));
  EXPECT_THAT(text, testing::Not(HasSubstr("had the same result")));
}

// Releases 1 and 2 have runs enough, all alike.
class Doubts : public ComparedRuns {
 protected:
  void record_alike(double shop_gone_in_1 = 0, double shop_gone_in_2 = 0) {
    for (int i = 0; i < 5; ++i) {
      record({.release = "1", .shop_gone = shop_gone_in_1});
      record({.release = "2", .shop_gone = shop_gone_in_2});
    }
  }
  std::vector<std::string> doubts(const std::vector<std::string>& arguments = {"release=1", "release=2"}) {
    const Comparison comparison = compare(arguments);
    EXPECT_EQ(comparison.is_conclusive(), comparison.doubts().empty());
    EXPECT_EQ(render_comparison(comparison, 80, false).find("been missed") == std::string::npos,
              comparison.is_conclusive());
    return comparison.doubts();
  }
};

TEST_F(Doubts, AreAboutAnExperimentThatTheNewerSideLacks) {
  record_alike();
  EXPECT_THAT(doubts(), IsEmpty());
  record({.release = "2", .text = "with a comment", .verdict = RunVerdict::kFailed});
  EXPECT_THAT(doubts(), IsEmpty()) << "what is new cannot have become worse";
  record({.release = "1", .text = "without"});
  EXPECT_THAT(doubts(), ElementsAre(HasSubstr("B has no run of it")));
}

TEST_F(Doubts, AreAboutNewFailuresThatAreNotSignificantYet) {
  record_alike();
  record_alike();
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(doubts(), IsEmpty());
    record({.release = "1"});
    record({.release = "2", .verdict = RunVerdict::kFailed, .unreachable_after = {}});
  }
  EXPECT_THAT(doubts(), ElementsAre(HasSubstr("more frequent")));
  EXPECT_THAT(doubts({"release=2", "release=1"}), IsEmpty());
}

TEST_F(Doubts, AreAboutTheNewestOfASeries) {
  record_alike();
  const std::vector<std::string> series{"release=1", "release=2", "release=3"};
  record({.release = "3", .text = "another"});
  EXPECT_THAT(doubts(series), ElementsAre(HasSubstr("C has no usable run")));
  record({.release = "3", .verdict = RunVerdict::kAborted});
  EXPECT_THAT(doubts(series), ElementsAre(HasSubstr("C has no usable run")));
  record({.release = "3"});
  EXPECT_THAT(doubts(series), ElementsAre(HasSubstr("too few runs")));
}

TEST_F(Doubts, AreAboutRunsThatALimitEnded) {
  record_alike();
  record({.release = "2", .verdict = RunVerdict::kAborted, .end_cause = FindingCode::kStopped});
  EXPECT_THAT(doubts(), IsEmpty());
  for (const FindingCode cause : {FindingCode::kAbortLimit, FindingCode::kAbortLimit, FindingCode::kQuorumLost}) {
    record({.release = "2", .verdict = RunVerdict::kAborted, .end_cause = cause});
  }
  EXPECT_THAT(doubts(), ElementsAre(HasSubstr("ended 3 runs of B")));
  EXPECT_THAT(doubts({"release=2", "release=1"}), IsEmpty());
  EXPECT_EQ(compare({"release=2"}).ended_by_limit, 3U);
}

TEST_F(Doubts, AreAboutVerdictsOfAnotherExpectationUnderTheSameId) {
  for (int i = 0; i < 7; ++i) {
    record({.release = "1", .shop_gone = 2});
    record({.release = "2", .unreachable_after = {}, .shop_gone = 2, .judged_by = "max(master.leads) == 0 within 20s"});
  }
  const Comparison comparison = compare({"release=1", "release=2"});
  EXPECT_FALSE(comparison.has(DifferenceClass::kRegression));
  EXPECT_THAT(comparison.experiments.at(0).warnings, ElementsAre(HasSubstr("7 runs of B: judged again")));
  EXPECT_THAT(doubts(), ElementsAre(HasSubstr("\"zone is unreachable\" is not compared")));
}

TEST_F(Doubts, AreAboutWhatIsNoLongerMeasured) {
  record_alike(2, 0);
  EXPECT_THAT(doubts(), ElementsAre(testing::ContainsRegex("in no run of another: .*\"shop was unhealthy")));
  EXPECT_THAT(doubts({"release=2", "release=1"}), IsEmpty()) << "a new signal";
}

TEST_F(ComparedRuns, WhatAFaultDidThatIsNotProvenIsLeftOutWhole) {
  record({.release = "1"});
  record({.release = "2"});
  record({.release = "2", .verdict = RunVerdict::kInconclusive, .unproven = "no packet met it"});
  const Comparison comparison = compare({"release=1", "release=2"});
  const Side& side = comparison.experiments.at(0).sides.at(1);
  EXPECT_THAT(side.runs, SizeIs(1));
  ASSERT_THAT(side.left_out, SizeIs(1));
  EXPECT_EQ(side.left_out[0].why, "with a fault that is not proven");
}

TEST_F(ComparedRuns, AFaultThatOnlyTheCountersLeaveUnprovenIsLeftOutToo) {
  record({.verdict = RunVerdict::kInconclusive});
  const RunRecord run = store().runs({}).value().front();
  EXPECT_EQ(why_left_out(store(), run).value(), "");
  RunResult result;
  result.proofs.emplace_back().status = ProofStatus::kUnproven;
  ASSERT_TRUE(put_result(store(), run.id, result));
  EXPECT_EQ(why_left_out(store(), run).value(), "with a fault that is not proven");
}

TEST_F(ComparedRuns, AnotherTextIsAnotherExperiment) {
  record({.release = "1", .text = "old"});
  record({.release = "2", .text = "new"});
  const Comparison comparison = compare({"release=1", "release=2"});
  EXPECT_THAT(comparison.experiments, IsEmpty());
  ASSERT_THAT(comparison.not_compared, SizeIs(2));
  EXPECT_THAT(comparison.not_compared[0].why, HasSubstr("B has no run of it"));
  EXPECT_THAT(comparison.not_compared[0].why, HasSubstr("different version of the experiment file"));
}

TEST_F(ComparedRuns, SidesOnSeveralClustersAreComparedClusterByCluster) {
  for (const char* const release : {"1", "2"}) {
    record({.release = release, .cluster = "here"});
    record({.release = release, .cluster = "there"});
  }
  EXPECT_THAT(compare({"release=1", "release=2"}).experiments, SizeIs(2));
  // Settings are compared by clusters of their own.
  const Comparison settings = compare({"1", "2"});
  ASSERT_THAT(settings.experiments, SizeIs(1));
  EXPECT_THAT(settings.experiments[0].warnings, testing::Contains(HasSubstr("different clusters")));
}

TEST_F(ComparedRuns, OneAfterTheOtherIsSaid) {
  record({.release = "1"});
  record({.release = "1"});
  record({.release = "2"});
  record({.release = "2"});
  EXPECT_THAT(compare({"release=1", "release=2"}).experiments.at(0).warnings, ElementsAre(HasSubstr("A ran before B")));
  EXPECT_THAT(compare({"release=2", "release=1"}).experiments.at(0).warnings, ElementsAre(HasSubstr("B ran before A")));
  EXPECT_THAT(compare({"1,4", "2,3"}).experiments.at(0).warnings, IsEmpty());
}

TEST_F(ComparedRuns, RunsThatEndedTheirFaultsEarlyAreMarked) {
  for (const char* const release : {"1", "2", "1"}) record({.release = release});
  ASSERT_TRUE(store().add_event(2, {1, EventKind::kEarlyEnd, "", "all was decided"}));
  EXPECT_THAT(compare({"release=1", "release=2"}).experiments.at(0).warnings,
              ElementsAre(HasSubstr("1 run of B: a phase ended early")));
}

TEST_F(ComparedRuns, DriftWithinASideIsSaidOfWhatIsNamed) {
  double at = 1;
  record_versions({"3.4", "3.5"}, 8, [&](std::size_t version, double) {
    at += 0.2;
    return RunAs{.unreachable_after = version == 0 ? at : at + 9};
  });
  const Comparison comparison = compare({"etcd=3.4", "etcd=3.5"});
  EXPECT_THAT(comparison.experiments.at(0).warnings,
              testing::Contains(HasSubstr("Within A, \"zone is unreachable\" rose from run to run")));
}

TEST_F(ComparedRuns, ARunCannotBeOnBothSides) {
  record({.release = "1"});
  record({.release = "2"});
  const auto refused = compare_runs(store(), std::vector<std::string>{"1..2", "release=2"});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, "cannot compare: run 2 is selected by both '1..2' and 'release=2'");
}

TEST_F(ComparedRuns, FitsIntoEightyColumns) {
  record_versions({"3.4", "3.5", "3.6"}, 6, [](std::size_t version, double noise) {
    RunAs run{.unreachable_after = 3 + 4 * static_cast<double>(version) + noise};
    if (version == 1 && noise > 0.3) run.unreachable_after.reset();
    return run;
  });
  for (const auto& arguments :
       {std::vector<std::string>{"etcd=3.4", "etcd=3.5"}, {"etcd=3.4", "etcd=3.5", "etcd=3.6"}}) {
    const std::string text = render_comparison(compare(arguments), 80, false);
    for (const std::string_view line : lines_of(text)) EXPECT_LE(line.size(), 80U) << text;
    EXPECT_THAT(text, HasSubstr("regression"));
    EXPECT_THAT(text, HasSubstr("false discovery rate"));
  }
}

TEST_F(ComparedRuns, GoldenComparison) {
  record_versions({"3.4", "3.5"}, 7, [](std::size_t version, double noise) {
    return RunAs{.unreachable_after = version == 0 ? 3 + noise : 8 + noise};
  });
  test::expect_golden("compare.txt", render_comparison(compare({"etcd=3.4", "etcd=3.5"}), 80, false));
}

TEST_F(ComparedRuns, ALongSeriesHasALineForEachSide) {
  record_versions({"1", "2", "3", "4", "5", "6", "7"}, 6, [](std::size_t version, double noise) {
    RunAs run{.unreachable_after = (version < 5 ? 3 : 8) + noise};
    if (version == 6 && noise > 0.3) run.unreachable_after.reset();
    return run;
  });
  const Comparison series = compare({"etcd=1", "etcd=2", "etcd=3", "etcd=4", "etcd=5", "etcd=6", "etcd=7"});
  const std::string text = render_comparison(series, 80, false);
  for (const std::string_view line : lines_of(text)) EXPECT_LE(line.size(), 80U) << text;
  EXPECT_THAT(text, testing::ContainsRegex("\n    E  3[.0-9]* s, [.0-9]+ to [.0-9]+\n    F  8"));
  EXPECT_THAT(text, HasSubstr("\n    E to F: regression"));
  EXPECT_THAT(render_comparison(series, 200, false), testing::ContainsRegex("Measured +A +B +C"));
}

}  // namespace
}  // namespace zq::comparison
