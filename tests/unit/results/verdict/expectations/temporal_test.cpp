// Verdicts of always and never on small histories.
#include <gmock/gmock.h>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

// ---- always

TEST(Always, HoldsThroughout) {
  const Verdict verdict = judge(always("sum(app.answers) >= 2"),
                                {instance("1", "a1", {{0, 1}}), instance("2", "b1", {{0, 1}, {20, 2}, {30, 1}})});
  EXPECT_EQ(verdict.kind, VerdictKind::kConfirmed);
  EXPECT_EQ(verdict.expectation, "it");
  EXPECT_EQ(verdict.measured, 2);
  EXPECT_EQ(verdict.bound, 2);
  EXPECT_EQ(verdict.margin, 0);
  EXPECT_EQ(verdict.unit, "");
  EXPECT_THAT(verdict.evidence,
              HasSubstr("sum(app.answers) = 2 (expected >= 2) was the closest to the limit, at +0s; the condition "
                        "held throughout 'partition' (40s)"));
}

TEST(Always, IsRefutedByTheFirstViolation) {
  const Verdict verdict =
      judge(always("sum(app.answers) >= 3"),
            {instance("1", "a1", {{0, 1}}), instance("2", "b1", {{0, 1}, {11.2, 0}, {20, 1}, {30, 0}}),
             instance("3", "b2", {{0, 1}, {30, 0}})});
  EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
  EXPECT_EQ(verdict.at, at(11.2));
  EXPECT_EQ(verdict.measured, 1);
  EXPECT_EQ(verdict.bound, 3);
  EXPECT_EQ(verdict.margin, -2);
  EXPECT_EQ(verdict.evidence,
            "sum(app.answers) = 2 (expected >= 3) from +1.2s to +10s (8.8s): "
            "app.answers{app=web,instance=2,node=b1,zone=b} went from 1 to 0 at +1.2s; at worst, "
            "sum(app.answers) = 1 (expected >= 3), at +20s");
}

TEST(Always, LooksOnlyAtItsPhase) {
  const std::vector<Series> all{instance("1", "a1", {{0, 0}, {10, 1}, {50, 0}})};
  EXPECT_EQ(judge(always("sum(app.answers) == 1"), all).kind, VerdictKind::kConfirmed);
  const std::vector<Series> late{instance("1", "a1", {{0, 0}, {10.001, 1}, {50, 0}})};
  const Verdict verdict = judge(always("sum(app.answers) == 1"), late);
  EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
  EXPECT_EQ(verdict.at, at(10));
  EXPECT_THAT(verdict.evidence, HasSubstr("began with 0 at -10s"));
}

TEST(Never, OverlapThatTwoClocksReportedIsNoneWithinTheirUncertainty) {
  const auto leader = [](const std::string& node, const Points& points) {
    return series("master.leads", {{"node", node}}, points);
  };
  const auto judged = [&](double uncertainty, double second_from) {
    JudgeContext around = context();
    around.uncertainty = from_seconds(uncertainty);
    return judge(never("sum(master.leads) > 1"),
                 {leader("a1", {{0, 1}, {30, 0}}), leader("b1", {{0, 0}, {second_from, 1}})}, around);
  };
  EXPECT_EQ(judged(0, 29.7).kind, VerdictKind::kRefuted);
  EXPECT_EQ(judged(0.2, 29.7).kind, VerdictKind::kRefuted);
  const Verdict open = judged(0.5, 29.7);
  EXPECT_EQ(open.kind, VerdictKind::kInconclusive);
  EXPECT_EQ(open.code, VerdictCode::kClockUncertainty);
  EXPECT_EQ(judged(0.5, 30.2).kind, VerdictKind::kConfirmed);
}

// b1 is first seen leading at 29.9 s, and a1 is first seen not leading at 30 s.
TEST(Overlap, CountsOnlyIfAQueryConfirmedTheOldValueAfterTheNewOneBegan) {
  const auto judged = [](const Expectation& expectation, double a1_last_seen_leading) {
    std::vector<Series> all{series("master.leads", {{"node", "a1"}}, {{0, 1}, {30, 0}}),
                            series("master.leads", {{"node", "b1"}}, {{0, 0}, {29.9, 1}})};
    all[0].segments[0].last = at(a1_last_seen_leading);
    return judge(expectation, all).kind;
  };
  const Expectation never_two = never("sum(master.leads) > 1");
  const Expectation once_two = once("sum(master.leads) > 1", "30s");
  const Expectation soon_one = eventually("sum(master.leads) <= 1", "5s");
  EXPECT_EQ(judged(never_two, 29.95), VerdictKind::kRefuted);
  EXPECT_EQ(judged(once_two, 29.95), VerdictKind::kConfirmed);
  EXPECT_EQ(judged(soon_one, 29.95), VerdictKind::kRefuted);
  for (const Expectation& expectation : {never_two, once_two, soon_one})
    EXPECT_EQ(judged(expectation, 29.5), VerdictKind::kInconclusive);
}

TEST(Always, IsInconclusiveForAViolationAtTheEdgeWithinUncertainty) {
  JudgeContext around = context();
  around.uncertainty = from_seconds(0.01);
  const auto kind = [&](const Points& points) {
    return judge(always("sum(app.answers) == 1"), {instance("1", "a1", points)}, around).kind;
  };
  EXPECT_EQ(kind({{0, 0}, {10.01, 1}}), VerdictKind::kInconclusive);
  EXPECT_EQ(kind({{0, 1}, {49.99, 0}}), VerdictKind::kInconclusive);
  EXPECT_EQ(kind({{0, 0}, {10.02, 1}}), VerdictKind::kRefuted);
  EXPECT_EQ(kind({{0, 1}, {30, 0}, {30.005, 1}}), VerdictKind::kRefuted);
}

TEST(Always, IsInconclusiveWhereItIsBlind) {
  const Verdict stale = judge(always("sum(app.answers) == 1"), {instance("1", "a1", {{0, 1}}, 20)});
  EXPECT_EQ(stale.kind, VerdictKind::kInconclusive);
  EXPECT_EQ(stale.at, at(20) + from_seconds(1) / 3);
  EXPECT_EQ(stale.measured, 1);
  EXPECT_THAT(stale.evidence, AllOf(HasSubstr("is unknown from +10.333s to the end of 'partition' (29.667s)"),
                                    HasSubstr("app.answers{app=web,instance=1,node=a1,zone=a} was 1 until +10.333s and "
                                              "has had no data since")));

  const Verdict reported = judge(always("sum(app.answers) == 1"), {instance("1", "a1", {{0, std::nullopt}, {20, 1}})});
  EXPECT_EQ(reported.kind, VerdictKind::kInconclusive);
  EXPECT_THAT(reported.evidence, HasSubstr("never had data"));

  const Verdict silent = judge(always("sum(app.answers{app=web}) == 0"), {});
  EXPECT_EQ(silent.kind, VerdictKind::kInconclusive);
  EXPECT_EQ(silent.measured, std::nullopt);
  EXPECT_THAT(silent.evidence, HasSubstr("no series matches sum(app.answers{app=web})"));
}

TEST(Always, IsRefutedInSpiteOfBlindness) {
  const std::vector<Series> all{instance("1", "a1", {{0, 1}, {12, std::nullopt}, {20, 1}, {40, 0}, {41, 1}})};
  const Verdict verdict = judge(always("sum(app.answers) == 1"), all);
  EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
  EXPECT_EQ(verdict.at, at(40));
}

TEST(Always, AddsUpViolationAndBlindness) {
  // 3 s of violation and 3 s of blindness may have been 6 s of violation.
  const std::vector<Series> all{instance("1", "a1", {{0, 1}, {20, 0}, {23, std::nullopt}, {26, 1}})};
  EXPECT_EQ(judge(tolerating(5, always("sum(app.answers) == 1")), all).kind, VerdictKind::kInconclusive);
  EXPECT_EQ(judge(tolerating(7, always("sum(app.answers) == 1")), all).kind, VerdictKind::kConfirmed);
  EXPECT_EQ(judge(tolerating(2, always("sum(app.answers) == 1")), all).kind, VerdictKind::kRefuted);
}

TEST(Always, TakesUnknownMembersForWhatTheyMayBe) {
  const std::vector<Series> all{instance("1", "a1", {{0, 2}}), instance("2", "b1", {{0, std::nullopt}})};
  const Verdict enough = judge(always("sum(app.answers) >= 2"), all);
  EXPECT_EQ(enough.kind, VerdictKind::kConfirmed);
  EXPECT_THAT(enough.evidence, HasSubstr("is at least 2 (expected >= 2)"));
  EXPECT_EQ(judge(always("sum(app.answers) >= 3"), all).kind, VerdictKind::kInconclusive);
  const Verdict too_many = judge(always("sum(app.answers) < 2"), all);
  EXPECT_EQ(too_many.kind, VerdictKind::kRefuted);
  EXPECT_THAT(too_many.evidence, HasSubstr("is at least 2 (expected < 2)"));
}

TEST(Always, ComparesWithTheEndOfTheBaseline) {
  const std::vector<Series> all{instance("1", "b1", {{0, 5}, {9, 2}, {10, 3}, {30, 2}})};
  EXPECT_EQ(judge(always("sum(app.answers{zone=cut}) >= baseline"), all).kind, VerdictKind::kConfirmed);
  EXPECT_EQ(judge(always("baseline <= sum(app.answers{zone=cut})"), all).kind, VerdictKind::kConfirmed);
  const Verdict verdict = judge(always("sum(app.answers{zone=cut}) > baseline"), all);
  EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
  EXPECT_EQ(verdict.bound, 2);
  EXPECT_THAT(verdict.evidence, HasSubstr("sum(app.answers{zone=cut}) = 2 (expected > baseline, which is 2)"));
  EXPECT_EQ(judge(always("sum(app.answers) < 2 * baseline(max(app.answers))"), all).kind, VerdictKind::kConfirmed);
}

TEST(Always, IsInconclusiveWithoutABaseline) {
  JudgeContext around = context();
  around.phases.erase(around.phases.begin());
  const std::vector<Series> all{instance("1", "b1", {{0, 1}})};
  const Verdict verdict = judge(always("sum(app.answers) >= baseline"), all, around);
  EXPECT_EQ(verdict.kind, VerdictKind::kInconclusive);
  EXPECT_THAT(verdict.evidence, HasSubstr("the baseline is unknown"));
}

TEST(Always, IsInconclusiveWhenThePhaseNeverRan) {
  Expectation expectation = always("sum(app.answers) == 1");
  expectation.during = "elsewhere";
  const std::vector<Series> all{instance("1", "b1", {{0, 1}})};
  EXPECT_THAT(judge(expectation, all).evidence, HasSubstr("phase 'elsewhere' never ran"));
  EXPECT_EQ(judge(expectation, all).kind, VerdictKind::kInconclusive);
  JudgeContext around = context();
  around.phases[1].until = around.phases[1].from;
  EXPECT_THAT(judge(always("sum(app.answers) == 1"), all, around).evidence, HasSubstr("phase 'partition' never ran"));
}

TEST(Always, NamesAnUnknownVariable) {
  const Verdict verdict = judge(always("sum(app.answers) >= replica"), {instance("1", "b1", {{0, 1}})});
  EXPECT_EQ(verdict.kind, VerdictKind::kInconclusive);
  EXPECT_EQ(verdict.expectation, "it");
  EXPECT_THAT(verdict.evidence, HasSubstr("x.toml:1:21: the cluster's systems provide no bound or "
                                          "variable 'replica'; did you mean 'replicas'?"));
}

TEST(Tolerate, BoundsTheTotalOfViolations) {
  const std::vector<Series> all{instance("1", "a1", {{0, 1}, {20, 0}, {22, 1}, {25, 0}, {27, 1}, {30, 0}, {32, 1}})};
  Expectation expectation = always("sum(app.answers) == 1");
  const Verdict over = judge(tolerating(5, expectation), all);
  EXPECT_EQ(over.kind, VerdictKind::kRefuted);
  EXPECT_EQ(over.code, VerdictCode::kOverTolerance);
  EXPECT_EQ(over.violations, 3);
  EXPECT_EQ(over.violated_seconds, 6);
  EXPECT_THAT(over.evidence, HasSubstr("3 violations lasted 6s in total, and 5s is tolerated"));
  const Verdict within = judge(tolerating(6, expectation), all);
  EXPECT_EQ(within.kind, VerdictKind::kConfirmed);
  EXPECT_EQ(within.violated_seconds, 6);
  expectation.tolerate.share = 0.14;  // of 40 s
  EXPECT_EQ(judge(expectation, all).kind, VerdictKind::kRefuted);
  expectation.tolerate.share = 0.16;
  EXPECT_EQ(judge(expectation, all).kind, VerdictKind::kConfirmed);
}

TEST(Tolerate, CountsTimeWithoutDataAgainstAConfirmationOnly) {
  const std::vector<Series> all{instance("1", "a1", {{0, 1}, {20, 0}, {22, 1}, {30, std::nullopt}, {33, 1}})};
  const Expectation expectation = always("sum(app.answers) == 1");
  EXPECT_EQ(judge(tolerating(5, expectation), all).kind, VerdictKind::kConfirmed);
  EXPECT_EQ(judge(tolerating(4, expectation), all).code, VerdictCode::kNoData);
  EXPECT_EQ(judge(tolerating(1, expectation), all).kind, VerdictKind::kRefuted);
  EXPECT_EQ(judge(tolerating(99, expectation), {instance("1", "a1", {{0, std::nullopt}})}).code, VerdictCode::kNoData);
}

TEST(Through, ExtendsAnExpectationOverLaterPhases) {
  const std::vector<Series> all{instance("1", "a1", {{0, 1}, {70, 0}})};
  Expectation expectation = through_recovery(always("sum(app.answers) == 1"));
  EXPECT_EQ(judge(expectation, all).at, at(70));
  EXPECT_EQ(judge(expectation, all).kind, VerdictKind::kRefuted);
  JudgeContext around = context();
  around.phases.pop_back();
  EXPECT_EQ(judge(expectation, all, around).code, VerdictCode::kNotEvaluated);
}

// ---- never

TEST(Never, IsTheDualOfAlways) {
  const std::vector<Series> all{
      series("master.leads", {{"node", "a1"}}, {{0, 1}, {30, 0}}),
      series("master.leads", {{"node", "b1"}}, {{0, 0}, {27, 1}}),
  };
  const Verdict twice = judge(never("sum(master.leads) > 1"), all);
  EXPECT_EQ(twice.kind, VerdictKind::kRefuted);
  EXPECT_EQ(twice.at, at(27));
  EXPECT_EQ(twice.measured, 2);
  EXPECT_EQ(twice.bound, 1);
  EXPECT_EQ(twice.margin, -1);
  EXPECT_THAT(twice.evidence, HasSubstr("sum(master.leads) = 2 (expected <= 1) from +17s to +20s (3s): "
                                        "master.leads{node=b1} went from 0 to 1 at +17s"));
  EXPECT_EQ(judge(tolerating(4, never("sum(master.leads) > 1")), all).kind, VerdictKind::kConfirmed);
  EXPECT_EQ(judge(never("sum(master.leads) > 2"), all).kind, VerdictKind::kConfirmed);
  const std::vector<Series> blind{series("master.leads", {{"node", "a1"}}, {{0, 1}}),
                                  series("master.leads", {{"node", "b1"}}, {{0, 0}}, 20)};
  EXPECT_EQ(judge(never("sum(master.leads) > 1"), blind).kind, VerdictKind::kInconclusive);
}

// "Everything is read back" only says that the number can be trusted.
TEST(Never, NamesTheNumberAndNotTheFlagBesideIt) {
  const std::vector<Series> all{series("write.read_back", {{"node", "a1"}}, {{0, 0}, {30, 1}}),
                                series("write.lost", {{"node", "a1"}}, {{0, std::nullopt}, {30, 118}})};
  const Verdict verdict = judge(never("min(write.read_back) == 1 and sum(write.lost) > 0"), all);
  EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
  EXPECT_EQ(verdict.measured, 118);
  EXPECT_THAT(verdict.evidence, HasSubstr("sum(write.lost) = 118 (expected <= 0) from +20s"));
}

// ---- phases searched

TEST(Among, FindsTheFirstPhaseInWhichItDidNotHoldAndNeverFails) {
  Expectation expectation = tolerating(3, always("count(master.leads == 1) == 1"));
  expectation.during.clear();
  expectation.among = {"baseline", "partition", "recovery"};
  const auto leads = [](const Points& points) {
    return std::vector<Series>{series("master.leads", {{"node", "a1"}}, points)};
  };
  const Verdict found = judge(expectation, leads({{0, 1}, {20, 0}, {60, 1}}));
  EXPECT_EQ(found.kind, VerdictKind::kFound);
  EXPECT_EQ(found.at, at(20));
  EXPECT_THAT(found.held_in, testing::ElementsAre("baseline"));
  EXPECT_EQ(found.failed_in, "partition");
  EXPECT_THAT(found.evidence, AllOf(HasSubstr("held in baseline; did not hold in partition: "),
                                    HasSubstr("= 0 (expected == 1) from +10s")));
  EXPECT_EQ(judge(expectation, leads({{0, 1}})).evidence, "held in baseline, partition, recovery");
  const Verdict blind = judge(expectation, leads({{0, 1}, {20, std::nullopt}, {50, 0}}));
  EXPECT_EQ(blind.kind, VerdictKind::kFound);
  EXPECT_THAT(blind.evidence, AllOf(HasSubstr("unknown in partition: "), HasSubstr("did not hold in recovery: ")));
}

TEST(Failure, NamesTheSeriesThatViolateTheCondition) {
  // b1 and c1 stay down. a1 changes last, and recovers before the phase or in it.
  const auto expect_blame = [](const Expectation& expectation, double recovers) {
    const Verdict verdict =
        judge(expectation, {instance("1", "a1", {{0, 1}, {7, 0}, {recovers, 1}}), instance("2", "b1", {{0, 1}, {6, 0}}),
                            instance("3", "c1", {{0, 1}, {5, 0}})});
    EXPECT_EQ(verdict.kind, VerdictKind::kRefuted);
    EXPECT_THAT(verdict.deciding_series, HasSubstr("node=b1"));
    EXPECT_THAT(verdict.evidence,
                AllOf(HasSubstr("node=b1"), HasSubstr("node=c1"), testing::Not(HasSubstr("node=a1"))));
  };
  for (const char* text : {"min(app.answers) == 1", "0 < min(app.answers)", "sum(app.answers) >= 3",
                           "count(app.answers == 1) == 3", "count(app.answers == 0) < 1"}) {
    expect_blame(always(text), 8);
    expect_blame(eventually(text, "20s"), 15);
  }
  expect_blame(never("min(app.answers) == 0"), 8);
}

// ---- known deviations

TEST(KnownDeviation, IsWhatFailsExactlyAsRecorded) {
  JudgeContext around = context();
  around.known_deviations = {
      {"BUG-7", "other", always("sum(app.answers) >= 0")},
      {"BUG-8", "it", always("sum(app.answers) == 7")},
      {"BUG-9", "it", eventually("sum(app.answers) == 0", "30s")},
  };
  around.known_deviations.back().instead.title = "all instances stop";
  const Verdict known = judge(always("sum(app.answers) == 1"), {instance("1", "a1", {{0, 1}, {30, 0}})}, around);
  EXPECT_EQ(known.kind, VerdictKind::kKnownDeviation);
  EXPECT_EQ(known.margin, -1);
  EXPECT_EQ(known.deviation, "BUG-9");
  EXPECT_THAT(known.evidence, AllOf(HasSubstr("went from 1 to 0 at +20s"),
                                    HasSubstr("all instances stop; this is the known deviation BUG-9: ")));
  EXPECT_EQ(judge(always("sum(app.answers) == 1"), {instance("1", "a1", {{0, 1}, {30, 2}})}, around).kind,
            VerdictKind::kRefuted);
  EXPECT_EQ(judge(always("sum(app.answers) == 1"), {instance("1", "a1", {{0, 1}})}, around).kind,
            VerdictKind::kConfirmed);
}

TEST(KnownDeviation, ExcusesNoViolationThatBeginsAfterItsEnd) {
  for (const Expectation& instead : {eventually("sum(app.answers) >= 1", "10s"), once("sum(app.answers) == 2", "10s"),
                                     always("sum(app.answers) >= 1")}) {
    JudgeContext around = context();
    around.known_deviations = {{"BUG-7", "it", instead}};
    for (const char* text : {"sum(app.answers) == 1", "max(changes(app.answers)) == 0"}) {
      const Expectation expected = through_recovery(always(text));
      Points points{{0, 1}, {12, 2}, {15, 1}};
      EXPECT_EQ(judge(expected, {instance("1", "a1", points)}, around).kind, VerdictKind::kKnownDeviation) << text;
      points.emplace_back(70, 2);
      EXPECT_EQ(judge(expected, {instance("1", "a1", points)}, around).kind, VerdictKind::kRefuted) << text;
    }
  }
}

TEST(Verdicts, HaveNames) {
  EXPECT_EQ(to_string(VerdictKind::kConfirmed), "confirmed");
  EXPECT_EQ(to_string(VerdictKind::kRefuted), "refuted");
  EXPECT_EQ(to_string(VerdictKind::kInconclusive), "inconclusive");
  EXPECT_EQ(to_string(VerdictKind::kKnownDeviation), "known-deviation");
}

}  // namespace
}  // namespace zq::test
