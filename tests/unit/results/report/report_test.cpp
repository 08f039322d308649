#include "results/report/report.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "results/report/run_json.h"
#include "tests/support/golden.h"
#include "tests/unit/results/report/report_fixture.h"

namespace zq {
namespace {

using test::kFault;
using test::kSecond;
using test::ReportTest;
using testing::HasSubstr;
using testing::Not;

TEST_F(ReportTest, GoldenWholeRun) {
  const RunId run = recorded();
  test::expect_golden("show-all.txt", rendered(run));
}

TEST_F(ReportTest, SaysWhyARunIsInvalid) {
  const RunId run = recorded();
  ASSERT_TRUE(store().finish_run(run, RunVerdict::kInvalid, "the lease of b1 lapsed"));
  EXPECT_THAT(rendered(run), HasSubstr("verdict     invalid\n  because     the lease of b1 lapsed\n"));
}

TEST_F(ReportTest, TheNewestJudgingIsInTheHeader) {
  const RunId run = recorded();
  ASSERT_TRUE(store().add_event(
      run, {kFault + 200 * kSecond, EventKind::kJudged, "", "judged again under a.toml: passed -> failed"}));
  ASSERT_TRUE(store().add_event(
      run, {kFault + 300 * kSecond, EventKind::kJudged, "", "judged again under b.toml: failed -> passed"}));
  ASSERT_TRUE(store().finish_run(run, RunVerdict::kPassed, ""));
  EXPECT_THAT(rendered(run), HasSubstr("verdict     passed\n"
                                       "  judged by   rules 6\n"
                                       "              judged again under b.toml: failed -> passed\n"
                                       "  cluster "));
}

TEST_F(ReportTest, LeaksDeadPathsAndUntestedOnesAreNamed) {
  const RunId run = recorded();
  ASSERT_TRUE(store().add_paths(
      run, std::vector<PathRecord>{path("during:partition", "a2", "b1", true, 600, 2),
                                   path("after", "a2", "b1", false, 50, 7), path("before", "b1", "a1", false, 0, 0)}));
  const std::string text = rendered(run);
  EXPECT_THAT(text, HasSubstr("LEAK on 1 of 2 paths, 2/1200"));
  EXPECT_THAT(text, HasSubstr("LOST on 1 of 2 paths, 56/100"));
  EXPECT_THAT(text, HasSubstr("untested"));
}

TEST_F(ReportTest, WhatIsLeftOnANodeIsShown) {
  const RunId run = recorded();
  NodeRecord dirty = node("b1", "b", 1);
  dirty.dump_after = dirty.dump_before + "qdisc eth0 clsact handle ffff:0 parent ffff:fff1\n";
  NodeRecord unknown = node("a2", "a", 0);
  unknown.dump_after.clear();
  ASSERT_TRUE(store().put_nodes(run, std::vector<NodeRecord>{dirty, unknown}));
  EXPECT_THAT(rendered(run), HasSubstr("  identical on 1 of 3 nodes\n"
                                       "  b1: zonequake left changes behind\n"
                                       "    + qdisc eth0 clsact handle ffff:0 parent ffff:fff1\n"
                                       "  not captured on: a2\n"));
}

TEST_F(ReportTest, WhatOthersChangedIsNotCalledOurs) {
  const RunId run = recorded();
  NodeRecord changed = node("b1", "b", 1);
  changed.dump_before = "link eth0 index 2 mtu 1500\n";
  changed.dump_after = "link eth0 index 2 mtu 1400\n";
  ASSERT_TRUE(store().put_nodes(run, std::vector<NodeRecord>{changed}));
  EXPECT_THAT(rendered(run), HasSubstr("  b1: changed by other software\n"
                                       "    - link eth0 index 2 mtu 1500\n"
                                       "    + link eth0 index 2 mtu 1400\n"));
}

TEST_F(ReportTest, WindowsOfNodesWithOtherClocksAreOneWindow) {
  const RunId run = recorded();
  FaultEvidenceRecord other = evidence("a2", zonequake::EGRESS, 1, 100, 0, 5);
  other.reported.set_from_mono_ns(other.reported.from_mono_ns() + 35'000);
  other.reported.set_until_mono_ns(other.reported.until_mono_ns() + 35'000);
  auto all = store().evidence(run);
  ASSERT_TRUE(all);
  all->push_back(other);
  ASSERT_TRUE(store().put_evidence(run, *all));
  EXPECT_THAT(rendered(run), HasSubstr("all 3      1000"));
}

TEST_F(ReportTest, ManyEventsAreCutButViolationsStay) {
  const RunId run = recorded();
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(store().add_event(run, {kFault + (2 + i) * kSecond, EventKind::kNote, "", "tick"}));
  }
  const std::string text = rendered(run);
  EXPECT_THAT(text, HasSubstr("Events (the newest 60 of 102; --json has all)"));
  EXPECT_THAT(text, HasSubstr("lease lapsed"));
  EXPECT_THAT(text, Not(HasSubstr("steady")));
}

TEST_F(ReportTest, ARunThatIsNotThere) {
  const auto report = render_run(store(), 99, {}, {}, false);
  ASSERT_FALSE(report);
  EXPECT_EQ(report.error().code, ErrorCode::kNotFound);
  EXPECT_THAT(report.error().message, HasSubstr("there is no run 99"));
  EXPECT_FALSE(run_json(store(), 99));
}

TEST_F(ReportTest, ListOfRuns) {
  recorded();
  const auto runs = store().runs({});
  ASSERT_TRUE(runs);
  EXPECT_EQ(render_runs(*runs, false, 140),
            R"(  Run  Started               Took  Verdict  Title                              Cluster  Labels
  ---  --------------------  ----  -------  ---------------------------------  -------  ------------------------
    1  2026-11-24T22:30:31Z        running  An agent-only zone is partitioned  swarm-3  release=7, team=platform
)");
  EXPECT_EQ(render_runs({}, false, 100), "no runs\n");
}

TEST_F(ReportTest, RunsAreATableInEveryCommonTerminal) {
  RunRecord run = record();
  run.id = 123;
  run.verdict = RunVerdict::kInconclusive;
  run.ended_wall_ns = run.started_wall_ns + 26 * 60 * test::kSecond;
  run.labels["commit"] = "0f9d5a1c7e3b4f6a8d2c";
  for (std::size_t width = 80; width < 200; ++width) {
    const std::string text = render_runs(std::vector{run, run}, false, width);
    const auto lines = lines_of(text);
    ASSERT_THAT(lines.front(), testing::StartsWith("  Run  Started ")) << text;
    EXPECT_EQ(lines[2].find("inconclusive"), lines.front().find("Verdict")) << text;
    EXPECT_LE(lines.size(), 2 + 2 * 4U) << text;
    for (const std::string_view line : lines) EXPECT_LE(length(line), width) << text;
  }
}

TEST_F(ReportTest, JsonLeavesTextsAndSamplesOut) {
  const RunId run = recorded();
  const auto text = run_json(store(), run);
  ASSERT_TRUE(text);
  const auto document = nlohmann::json::parse(*text);
  EXPECT_EQ(document["verdicts"][0]["margin"], 27.75);
  EXPECT_EQ(document["nodes"][0]["dumps_equal"], true);
  EXPECT_FALSE(document["run"].contains("experiment_text"));
  EXPECT_FALSE(document.contains("series"));
  const auto runs = store().runs({});
  ASSERT_TRUE(runs);
  EXPECT_EQ(nlohmann::json::parse(runs_json(*runs))[0]["labels"]["team"], "platform");
}

}  // namespace
}  // namespace zq
