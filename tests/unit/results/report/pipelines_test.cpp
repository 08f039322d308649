// Reports for other programs must have the published format.
#include <gmock/gmock.h>

#include <fstream>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/base/text.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/run_json.h"
#include "results/report/run_summary.h"
#include "tests/support/golden.h"
#include "tests/support/zonequake.h"
#include "tests/unit/results/report/report_fixture.h"

namespace zq {
namespace {

using e2e::run_to_end;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kHere = ZQ_SOURCE_DIR "/tests/unit/results/report/";

class PipelinesTest : public test::ReportTest {
 protected:
  // Records a run that has a record of every kind.
  RunId complete() {
    const RunId run = recorded();
    QueueRecord queue{.node = "a1", .requested = "delay 50ms"};
    queue.reported.set_shaping_device("netem");
    EXPECT_TRUE(store().put_queues(run, {&queue, 1}));
    const MeasurementRecord measurement{
        .stage = "before", .from = "a1", .to = "b1", .address = "10.66.2.1", .quantity = "delay_ms", .requested = 50};
    EXPECT_TRUE(store().add_measurements(run, {&measurement, 1}));
    EXPECT_TRUE(store().put_process(run, {.node = "b1", .step = "kill", .target = "a.service"}));
    RunRecord planned = store().run(run).value();
    planned.plan_json = R"({"faults": [{"kind": "partition", "phase": "partition", "index": 0,
        "packets": true, "processes": false, "nodes": ["b1"], "hit": ["b1"], "from_ns": 0,
        "until_ns": 60000000000, "requests": []}]})";
    EXPECT_TRUE(store().update_run(planned));
    EXPECT_TRUE(store().add_event(run, finding_event(test::kFault, {FindingCode::kPathNotMeasured, "3 samples"})));
    EXPECT_TRUE(add(run, {"write.lost", {}, MonoTime{}, 3}));
    EXPECT_TRUE(add(run, sample(1, 2)));
    EXPECT_TRUE(add(run, sample(2, std::nullopt)));
    return run;
  }

  RunReport loaded(RunId run) {
    auto report = RunReport::load(store(), run);
    if (!report) ADD_FAILURE() << report.error().message;
    return report.value_or(RunReport{});
  }

  std::string written(const std::string& name, const std::string& text) {
    std::ofstream(folder_.file(name)) << text;
    return folder_.file(name);
  }

  void finish(RunId run, RunVerdict verdict, const std::string& reason) {
    EXPECT_TRUE(store().finish_run(run, verdict, reason));
  }

 private:
  test::TemporaryDirectory folder_;
};

TEST_F(PipelinesTest, TheJsonIsThatOfThePublishedSchema) {
  const RunId run = complete();
  for (const auto& text : {run_json(store(), run), export_json(store(), run)}) {
    ASSERT_TRUE(text) << text.error().message;
    const auto valid = run_to_end(
        {std::string(kHere) + "validate_json", ZQ_SOURCE_DIR "/results/run.schema.json", written("run.json", *text)},
        std::chrono::seconds(60));
    EXPECT_EQ(valid.exit_code, 0) << valid.err;
  }
}

TEST(PublishedSchema, DescribesInWholeSentences) {
  const std::function<void(const nlohmann::json&)> check = [&](const nlohmann::json& part) {
    if (!part.is_structured()) return;
    if (part.is_object() && part.contains("description")) {
      for (const char* const open : {":", ",", ";", " a", " and", " of", " or", " the", " to"}) {
        EXPECT_THAT(part["description"].get<std::string>(), Not(testing::EndsWith(open)));
      }
    }
    for (const nlohmann::json& inner : part) check(inner);
  };
  for (const char* const file :
       {ZQ_SOURCE_DIR "/results/run.schema.json", ZQ_SOURCE_DIR "/results/comparison.schema.json"}) {
    check(nlohmann::json::parse(std::ifstream(file)));
  }
}

TEST_F(PipelinesTest, TheXmlIsThatOfJUnit) {
  const RunId judged = complete();
  finish(judged, RunVerdict::kFailed, "refuted: apps-continue");
  Check open = verdicts().front();
  open.title = R"(a "title" <with> signs & more)";
  open.verdict = VerdictKind::kInconclusive;
  open.evidence = "unknown\x01\nfrom +1s on";
  auto all = verdicts();
  all.push_back(open);
  ASSERT_TRUE(store().put_verdicts(judged, all));
  const RunId invalid = recorded();
  finish(invalid, RunVerdict::kInvalid, "the lease of b1 lapsed");
  const std::vector suites{junit_suite(loaded(judged)), junit_suite(loaded(invalid)),
                           junit_suite(Error{ErrorCode::kInput, "there is no file \"x\""})};

  const auto valid = run_to_end({"/usr/bin/xmllint", "--noout", "--relaxng", std::string(kHere) + "junit.rng",
                                 written("junit.xml", junit_document(suites))},
                                std::chrono::seconds(60));
  EXPECT_EQ(valid.exit_code, 0) << valid.err;
  EXPECT_THAT(suites[0], AllOf(HasSubstr(R"(tests="4" failures="1" errors="0" skipped="1")"),
                               HasSubstr(R"(classname="swarm-3.t1-c2" name="apps kept running")"),
                               HasSubstr(R"(<failure type="violated" message="down to 2, at least 3">it was 2<)")));
  EXPECT_THAT(suites[1], AllOf(HasSubstr(R"(tests="1" failures="0" errors="1" skipped="0")"),
                               HasSubstr(R"(message="the lease of b1 lapsed")"), Not(HasSubstr("apps kept running"))));
  EXPECT_THAT(suites[2],
              AllOf(HasSubstr(R"(tests="1" failures="0" errors="1" skipped="0")"), HasSubstr("there is no file ")));
}

// CI servers keep one test case of each class and name, so a repeat would hide a failure.
TEST_F(PipelinesTest, NoTwoTestCasesHaveTheSameClassAndName) {
  const RunId run = recorded();
  ASSERT_TRUE(store().put_verdicts(run, [] {
    auto same = verdicts();
    same[1].title = same[0].title;
    return same;
  }()));
  finish(run, RunVerdict::kFailed, "refuted: apps-continue");
  std::set<std::string> classes, cases;
  std::string all;
  for (int repeat = 0; repeat < 3; ++repeat) {
    all += junit_suite(loaded(run), &classes) + junit_suite(Error{ErrorCode::kInput, "x"}, &classes);
  }
  for (const std::string_view line : lines_of(all)) {
    if (line.starts_with("    <testcase")) cases.emplace(line);
  }
  EXPECT_EQ(cases.size(), 3U * 4U) << all;
}

// An expectation that was refuted before the run was ended stays so; others remain open.
TEST_F(PipelinesTest, WhatFailedBeforeARunWasEndedIsReportedEverywhere) {
  const RunId run = recorded();
  const auto all = [&] {
    const RunReport report = loaded(run);
    return std::vector{junit_suite(report), render_markdown(report), render_summary(report, {})};
  };
  for (const RunVerdict ended : {RunVerdict::kAborted, RunVerdict::kInterrupted}) {
    finish(run, ended, "stopped by the user");
    EXPECT_THAT(all(), testing::Each(AllOf(HasSubstr("stopped by the user"), HasSubstr("apps kept running"),
                                           HasSubstr("it was 2"), Not(HasSubstr("copies ran in the other zones")))));
  }
  EXPECT_THAT(all().front(), HasSubstr(R"(tests="2" failures="1" errors="1" skipped="0")"));
  EXPECT_THAT(all().back(), HasSubstr("Before the run ended, 1 of 2 expectations did not hold:\n"));
  finish(run, RunVerdict::kInvalid, "the lease of b1 lapsed");
  EXPECT_THAT(all(), testing::Each(Not(HasSubstr("apps kept running"))));
}

// All expectations held, but nothing proves that the fault was in force.
TEST_F(PipelinesTest, ARunWhoseFaultIsNotProvenIsNotGreen) {
  const RunId run = recorded();
  Check held = verdicts().front();
  held.verdict = VerdictKind::kConfirmed;
  ASSERT_TRUE(store().put_verdicts(run, std::vector{held}));
  finish(run, RunVerdict::kInconclusive, "14 packets that no gate can read");
  EXPECT_THAT(junit_suite(loaded(run)),
              testing::AllOf(testing::HasSubstr("errors=\"1\""),
                             testing::HasSubstr("message=\"14 packets that no gate can read\"")));
  EXPECT_THAT(render_markdown(loaded(run)), testing::HasSubstr("14 packets that no gate can read\n"));
}

TEST_F(PipelinesTest, TheXmlIsGreenOnlyWhereTheExitCodeIs) {
  Check open = verdicts().front();
  open.verdict = VerdictKind::kInconclusive;
  for (const RunVerdict verdict :
       {RunVerdict::kInconclusive, RunVerdict::kInvalid, RunVerdict::kAborted, RunVerdict::kInterrupted}) {
    const RunId run = recorded();
    ASSERT_TRUE(store().put_verdicts(run, std::vector{open}));
    finish(run, verdict, "inconclusive: " + open.expectation);
    EXPECT_THAT(junit_suite(loaded(run)), AllOf(HasSubstr(R"(errors="1" skipped="0")"), HasSubstr("<error ")))
        << to_string(verdict);
  }
}

TEST_F(PipelinesTest, AVerdictThatWasReplacedSaysSo) {
  const RunId run = recorded();
  ASSERT_TRUE(store().add_event(run, {test::kFault + test::kSecond, EventKind::kJudged, "",
                                      "judged again under mine.toml: failed -> passed", "sha256 12ab"}));
  finish(run, RunVerdict::kPassed, "");
  constexpr const char* kSaid = "judged again under mine.toml: failed -&gt; passed";
  EXPECT_THAT(junit_suite(loaded(run)), HasSubstr(kSaid));
  EXPECT_THAT(render_markdown(loaded(run)), HasSubstr("Was judged again under mine.toml: failed -\\> passed"));
}

TEST_F(PipelinesTest, TheMarkdownOfASeriesBeginsWithItsTotal) {
  const auto section = [&](RunVerdict verdict) {
    const RunId run = recorded();
    finish(run, verdict, "");
    return markdown_section(loaded(run));
  };
  const MarkdownSection passed = section(RunVerdict::kPassed), failed = section(RunVerdict::kFailed);
  const auto document = [](const std::vector<MarkdownSection>& sections) { return markdown_document(sections); };
  using testing::StartsWith;
  EXPECT_EQ(document({passed}), passed.text + "\n");
  EXPECT_THAT(document({passed, passed}), StartsWith("## ✅ 2 runs: 2 passed\n"));
  EXPECT_THAT(document({passed, failed}), AllOf(StartsWith("## ❌ 2 runs: 1 passed, 1 failed\n"), HasSubstr(passed.row),
                                                HasSubstr(failed.text), Not(HasSubstr(passed.text))));
  EXPECT_THAT(document({passed, section(RunVerdict::kInvalid)}), StartsWith("## ❔"));
  EXPECT_THAT(document({passed, passed, {"stopped"}}), AllOf(StartsWith("## ❔"), HasSubstr("stopped")));
}

TEST_F(PipelinesTest, GoldenMarkdownShowsWhatDidNotHoldAndFoldsTheRest) {
  const RunId run = recorded();
  finish(run, RunVerdict::kFailed, "refuted: apps-continue");
  test::expect_golden("run-failed-markdown.txt", render_markdown(loaded(run)));
  const RunId aborted = recorded();
  finish(aborted, RunVerdict::kAborted, "stopped by the user");
  EXPECT_THAT(render_markdown(loaded(aborted)), AllOf(HasSubstr("aborted"), HasSubstr("\n\nstopped by the user\n\n")));
}

}  // namespace
}  // namespace zq
