// Verdicts of runs on a testbed whose machine had no CPU for the nodes.
#include <gmock/gmock.h>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

// 8.7 s, of which 8 s are tolerated.
TEST(CpuWait, ExcusesWhatIsNotTolerated) {
  const auto judged = [](double waited, double tolerated) {
    return judge(tolerating(tolerated, always("sum(app.answers) == 1")),
                 {instance("1", "a1", {{0, 1}, {20, 0}, {28.7, 1}}),
                  series(signals::kCpuWait, {}, {{0, 50}, {29, 50 + waited}})});
  };
  const Verdict starved = judged(0.8, 8);
  EXPECT_EQ(starved.kind, VerdictKind::kInconclusive);
  EXPECT_THAT(starved.evidence,
              AllOf(HasSubstr("from +10s to +18.7s (8.7s)"), HasSubstr("were short of CPU for 800ms of that time")));
  EXPECT_EQ(judged(0.6, 8).kind, VerdictKind::kRefuted);
  EXPECT_EQ(judged(9, 0).kind, VerdictKind::kRefuted) << "nothing is forgiven";
}

// 10 s late. What the testbed's processes waited for before the phase does not excuse it.
TEST(CpuWait, ExcusesWhatCameNoMoreThanThatLate) {
  const auto judged = [](const Points& waited) {
    std::vector<Series> all = holds_from(60);
    all.push_back(series(signals::kCpuWait, {}, waited));
    return judge(through_recovery(eventually("sum(app.answers) >= 1", "40s")), all);
  };
  const Verdict starved = judged({{0, 5}, {9, 7}, {30, 12}, {60.5, 17}});
  EXPECT_EQ(starved.kind, VerdictKind::kInconclusive);
  EXPECT_THAT(starved.evidence,
              AllOf(HasSubstr("10s after the bound of 40s"), HasSubstr("were short of CPU for 10s of that time")));
  EXPECT_EQ(judged({{0, 0}, {9, 7}, {30, 12}, {60.5, 16.9}}).kind, VerdictKind::kRefuted);
}

// The record is 90 s long.
TEST(CpuWait, ExcusesWhatNeverCameFromHalfOfTheTimeOn) {
  const auto judged = [](double waited) {
    std::vector<Series> all = holds_from(60);
    all.push_back(series(signals::kCpuWait, {}, {{0, 5}, {10, 7}, {99, 7 + waited}}));
    return judge(through_recovery(eventually("sum(app.answers) >= 2", "10s")), all);
  };
  const Verdict starved = judged(45);
  EXPECT_EQ(starved.kind, VerdictKind::kInconclusive);
  EXPECT_THAT(starved.evidence, AllOf(HasSubstr("the condition did not hold at the end"),
                                      HasSubstr("were short of CPU for 45s of that time")));
  EXPECT_EQ(judged(44.9).kind, VerdictKind::kRefuted);
}

TEST(CpuWait, ExcusesALongViolationFromHalfOfTheTimeOn) {
  const auto judged = [](double waited, double tolerated) {
    return judge(
        tolerating(tolerated, always("sum(app.answers) == 1")),
        {instance("1", "a1", {{0, 1}, {12, 0}, {27, 1}}), series(signals::kCpuWait, {}, {{0, 50}, {28, 50 + waited}})});
  };
  EXPECT_EQ(judged(7.5, 2).kind, VerdictKind::kInconclusive);
  EXPECT_EQ(judged(7.4, 2).kind, VerdictKind::kRefuted);
  EXPECT_EQ(judged(15, 0).kind, VerdictKind::kRefuted) << "nothing is forgiven";
}

// 6 s in two violations, of which 5 are tolerated.
TEST(CpuWait, ExcusesATotalThatIsOverItsLimitByNoMore) {
  const auto code = [](const Expectation& expectation, double waited) {
    return judge(tolerating(5, expectation), {instance("1", "a1", {{0, 1}, {20, 0}, {23, 1}, {30, 0}, {33, 1}}),
                                              series(signals::kCpuWait, {}, {{0, 0}, {25, 0}, {34, waited}})})
        .code;
  };
  EXPECT_EQ(code(always("sum(app.answers) == 1"), 1), VerdictCode::kShortOfCpu);
  EXPECT_EQ(code(always("sum(app.answers) == 1"), 0.9), VerdictCode::kOverTolerance);
  EXPECT_EQ(code(eventually("sum(app.answers) == 1", "5s"), 1), VerdictCode::kShortOfCpu);
  EXPECT_EQ(code(eventually("sum(app.answers) == 1", "5s"), 0.9), VerdictCode::kRelapsed);
}

TEST(CpuWait, HidesNoKnownDeviation) {
  const Expectation expectation = eventually("sum(app.answers) >= 1", "10s");
  std::vector<Series> all = holds_from(21);
  all.push_back(series(signals::kCpuWait, {}, {{0, 0}, {22, 5}}));
  EXPECT_EQ(judge(expectation, all).kind, VerdictKind::kInconclusive);
  JudgeContext around = context();
  around.known_deviations = {{"late", expectation.id, eventually("sum(app.answers) >= 1", "12s")}};
  EXPECT_EQ(judge(expectation, all, around).kind, VerdictKind::kKnownDeviation);
  // Inconclusive for another reason: there is no data.
  EXPECT_EQ(judge(expectation, {instance("1", "a1", {{0, std::nullopt}})}, around).kind, VerdictKind::kInconclusive);
}

}  // namespace
}  // namespace zq::test
