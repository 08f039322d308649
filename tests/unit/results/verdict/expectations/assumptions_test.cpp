// Verdicts on bounds that rest on the assumed default of an option.
#include <gmock/gmock.h>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

JudgeContext with_origin(SettingOrigin origin, const std::string& bound = "reschedule_max") {
  ClusterSettings settings;
  settings["db"].bounds[bound]["lease_ms"] = origin;
  JudgeContext around = context();
  around.assumptions = assumptions_by_variable(settings);
  return around;
}

TEST(AssumedBound, CanBeMetButNotMissed) {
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
  around.length_variables["baseline"] = around.length_variables["partition"] = {"reschedule_max"};
  EXPECT_EQ(judge(expectation, holds_from(20), around).code, VerdictCode::kAssumption);
  EXPECT_EQ(judge(expectation, dip, around).code, VerdictCode::kViolated);
  around = with_origin(SettingOrigin::kAssumed, "safe_cut_max");
  around.length_variables["partition"] = {"safe_cut_max"};
  EXPECT_EQ(judge(expectation, dip, around).code, VerdictCode::kAssumption);
}

}  // namespace
}  // namespace zq::test
