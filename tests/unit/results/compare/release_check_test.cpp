#include "results/compare/release_check.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/os/file.h"
#include "results/compare/release_text.h"
#include "results/report/html.h"

namespace zq::comparison {
namespace {

class ReleaseChecks : public testing::Test {
 protected:
  struct ZoneRun {
    std::string zone, verdict = "passed", outcome = "met";
    int lost_writes = 0, recovery_s = 2;
  };

  static ZoneRun slow(const std::string& zone) { return {zone, "failed", "missed"}; }

  // It has only the keys that release 0.4 wrote too.
  static nlohmann::json answer_with(const std::vector<ZoneRun>& runs) {
    nlohmann::json answer =
        parse_json(R"({"format": "zonequake-survival", "level": "zone", "ended": "", "scope": {}})");
    for (const ZoneRun& run : runs) {
      answer["runs"].push_back(parse_json(fmt::format(
          R"({{"fault": "isolate", "place": "{0}", "title": "the loss of zone {0}", "not_run": "", "verdict": "{1}",
              "services": [{{"name": "<shop>", "writes": {{"lost": {3}, "wrong": {3}}}, "stages": [
                {{"has_fault": true, "outcome": "{2}", "expected": false, "recovered_after_ns": {4}000000000}}]}}]}})",
          run.zone, run.verdict, run.outcome, run.lost_writes, run.recovery_s)));
    }
    return answer;
  }

  static ReleaseCheck check(const std::vector<ZoneRun>& before, const std::vector<ZoneRun>& now) {
    return ReleaseCheck::of(ReleaseResults::of(answer_with(before)).value(),
                            ReleaseResults::of(answer_with(now)).value());
  }

  static Result<ReleaseResults> read(const std::string& text) {
    const UniqueFd file = memory_file("report", text).value();
    return read_release_results(fmt::format("/proc/self/fd/{}", file.get()));
  }
};

TEST_F(ReleaseChecks, DoNotCountAFailureThatTheUserAccepts) {
  nlohmann::json answer = answer_with({slow("a")});
  answer["runs"][0]["accepted"] = "reports may pause";
  const ReleaseResults now = ReleaseResults::of(answer).value();
  EXPECT_EQ(ReleaseCheck::of(ReleaseResults::of(answer_with({{"a"}})).value(), now).verdict(), RunVerdict::kPassed);
  EXPECT_THAT(ReleaseCheck::of(ReleaseResults::of(answer_with({slow("a")})).value(), now).repaired, testing::IsEmpty());
}

TEST_F(ReleaseChecks, SayWhatIsNewWhatIsRepairedAndWhatHasMoved) {
  const ReleaseCheck found =
      check({{"a"}, slow("b"), slow("c"), {"d"}}, {slow("a"), {"b"}, slow("c"), {.zone = "d", .recovery_s = 9}});
  EXPECT_EQ(found.verdict(), RunVerdict::kFailed);
  EXPECT_EQ(render_release_check(found, 100, false), R"(Against the baseline: 1 new failure, 1 repaired, 1 as before

Fails newly:
  - The loss of zone a: <shop> does not recover in time

Repaired:
  - The loss of zone b: <shop> does not recover in time

Fails as before:
  - The loss of zone c: <shop> does not recover in time

Times to recover (not yet significant, as one run of each cannot show that):
  - The loss of zone d: <shop> took 9 s instead of 2 s
)");
}

TEST_F(ReleaseChecks, PassKnownFailuresAndSlowerTimes) {
  EXPECT_EQ(check({slow("a"), {"b"}}, {slow("a"), {.zone = "b", .recovery_s = 20}}).verdict(), RunVerdict::kPassed);
}

TEST_F(ReleaseChecks, LetNoKnownFailureHideAnother) {
  EXPECT_EQ(check({slow("a")}, {{"a", "failed", "missed", 3}}).fails_newly.at(0).what, "<shop> loses writes");
  EXPECT_EQ(check({slow("a")}, {{"a", "failed"}}).verdict(), RunVerdict::kFailed) << "it fails for another reason";
  EXPECT_FALSE(check({{"a", "invalid", "missed"}}, {slow("a")}).fails_newly.at(0).was_tested);
  EXPECT_EQ(check({{"a"}}, {{"a"}, slow("a")}).verdict(), RunVerdict::kFailed) << "one of two runs is enough";
}

TEST_F(ReleaseChecks, DoNotPassWithoutAResultForEachStep) {
  EXPECT_EQ(check({{"a"}, {"b"}}, {{"a"}}).verdict(), RunVerdict::kInconclusive);
  const ReleaseCheck invalid = check({slow("a")}, {{"a", "invalid"}});
  EXPECT_EQ(invalid.verdict(), RunVerdict::kInconclusive);
  EXPECT_THAT(invalid.repaired, testing::IsEmpty());
}

TEST_F(ReleaseChecks, ReadAPageAndItsJsonAndNothingElse) {
  const std::string json = json_line(answer_with({slow("a")}));
  for (const std::string& text : {json, "\xEF\xBB\xBF" + json, html_page(json)})
    EXPECT_TRUE(read(text).value().steps.begin()->second.failed.at("<shop> does not recover in time"));
  for (const char* const text :
       {"", "[]", "<html>", R"({"format": "zonequake-run"})", R"({"format": "zonequake-survival"})"})
    EXPECT_THAT(read(text).error().message, testing::HasSubstr("no answer of `survive`")) << text;
}

}  // namespace
}  // namespace zq::comparison
