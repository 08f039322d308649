// Verdicts on bounds that rest on the assumed default of an option.
#include <gmock/gmock.h>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

JudgeContext with_origin(SettingOrigin origin, const std::string& bound = "reschedule_max",
                         std::optional<double> maximum = {}) {
  ClusterSettings settings;
  settings["db"].bounds[bound]["lease_ms"] = origin;
  if (maximum) settings["db"].maxima[bound] = *maximum;
  JudgeContext around = context();
  around.variables.emplace(bound, 20);
  around.maxima = plausible_maxima(around.variables, settings);
  around.assumptions = assumptions_by_variable(settings);
  return around;
}

JudgeContext with_maximum(double seconds) { return with_origin(SettingOrigin::kAssumed, "reschedule_max", seconds); }

// The phase lasts from 10 s to 50 s, and the bound is 20 s with the default.
TEST(AssumedBound, IsMissedOnlyBeyondItsPlausibleMaximum) {
  const Expectation expectation = eventually("sum(app.answers) >= 1", "reschedule_max");
  EXPECT_EQ(judge(expectation, holds_from(29), with_maximum(25)).code, VerdictCode::kHeld);
  EXPECT_EQ(judge(expectation, holds_from(34), with_maximum(25)).code, VerdictCode::kAssumption);
  const Verdict late = judge(expectation, holds_from(38), with_maximum(25));
  EXPECT_EQ(late.code, VerdictCode::kLate);
  EXPECT_EQ(late.bound, 25);
  EXPECT_EQ(judge(expectation, holds_from(60), with_maximum(39)).code, VerdictCode::kNeverHeld);
  EXPECT_EQ(judge(expectation, holds_from(60), with_maximum(41)).code, VerdictCode::kAssumption) << "not observed";
}

TEST(AssumedBound, InAConditionMustFailWithEveryPlausibleValue) {
  const auto code = [](const char* condition, double value) {
    return judge(always(condition), {instance("1", "a1", {{0, value}})}, with_maximum(25)).code;
  };
  EXPECT_EQ(code("sum(app.answers) <= reschedule_max", 24), VerdictCode::kAssumption);
  EXPECT_EQ(code("sum(app.answers) <= reschedule_max", 26), VerdictCode::kViolated);
  EXPECT_EQ(code("sum(app.answers) >= reschedule_max", 1), VerdictCode::kAssumption);
}

TEST(AssumedBound, InAPhaseLengthExcusesOnlyTheTimeThatThePhaseCouldGain) {
  JudgeContext around = with_maximum(25);
  around.lengths["baseline"] = number("2 * reschedule_max");
  EXPECT_EQ(judge(always("sum(app.answers) >= 1"), holds_from(19), around).code, VerdictCode::kAssumption);
  EXPECT_EQ(judge(always("sum(app.answers) >= 1"), holds_from(25), around).code, VerdictCode::kViolated);
}

TEST(AssumedBound, WithoutARecordedMaximumCanBeMetButNotMissed) {
  const Expectation expectation = eventually("sum(app.answers) >= 1", "reschedule_max");
  const JudgeContext assumed = with_origin(SettingOrigin::kAssumed);
  EXPECT_EQ(judge(expectation, holds_from(20), assumed).code, VerdictCode::kHeld);
  for (const double from : {40, 60}) {
    const Verdict missed = judge(expectation, holds_from(from), assumed);
    EXPECT_EQ(missed.code, VerdictCode::kAssumption);
    EXPECT_THAT(missed.evidence, testing::HasSubstr("lease_ms"));
    for (const SettingOrigin known : {SettingOrigin::kLive, SettingOrigin::kUser})
      EXPECT_EQ(judge(expectation, holds_from(from), with_origin(known)).kind, VerdictKind::kRefuted);
  }
  EXPECT_EQ(judge(eventually("sum(app.answers) >= 1", "20s"), holds_from(40), assumed).code, VerdictCode::kLate);
}

TEST(AssumedBound, InAPhaseLengthCountsOnlyWhereItActsAsALimit) {
  const Expectation expectation = always("sum(app.answers) >= 1");
  const std::vector<Series> dip{instance("1", "a1", {{0, 1}, {20, 0}, {30, 1}})};
  JudgeContext around = with_origin(SettingOrigin::kAssumed);
  around.lengths["baseline"] = around.lengths["partition"] = number("reschedule_max");
  EXPECT_EQ(judge(expectation, holds_from(20), around).code, VerdictCode::kAssumption);
  EXPECT_EQ(judge(expectation, dip, around).code, VerdictCode::kViolated);
  around = with_origin(SettingOrigin::kAssumed, "safe_cut_max", 25);
  around.lengths["partition"] = number("safe_cut_max");
  EXPECT_EQ(judge(expectation, dip, around).code, VerdictCode::kAssumption);
}

}  // namespace
}  // namespace zq::test
