#include "results/report/report_model.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/run_summary.h"
#include "tests/unit/results/report/summary_fixture.h"

namespace zq {
namespace {

using test::kFault;
using test::kSecond;
using testing::AllOf;
using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// Node b1 is partitioned from a1 and a2 for 60 s, and the recovery lasts 30 s.
class ModelTest : public test::SummaryTest {
 protected:
  void SetUp() override {
    SummaryTest::SetUp();
    run_ = report(RunVerdict::kPassed);
    run_.width = kWholeLines;
    run_.verdicts.pop_back();
    run_.phases[1].until_mono_ns = run_.phases[2].from_mono_ns = kFault + 60 * kSecond;
    run_.phases[2].until_mono_ns = kFault + 90 * kSecond;
    plan("partition", "b1", 0);
  }

  void plan(const std::string& kind, const std::string& hit, int from) {
    run_.plan.faults.push_back({.kind = kind,
                                .phase = "partition",
                                .index = run_.plan.faults.size(),
                                .packets = kind == "partition",
                                .processes = kind != "partition",
                                .nodes = {hit},
                                .hit = {hit},
                                .from_ns = from * kSecond,
                                .until_ns = 60 * kSecond});
    if (kind == "partition") return;
    run_.processes.push_back(
        {.node = hit, .step = kind, .target = "x", .planned_mono_ns = kFault + from * kSecond, .done_mono_ns = kFault});
  }

  // Returns the status of each fault, with this finding beside those of the run.
  std::string statuses(const std::optional<RunFinding>& finding = {}) const {
    RunReport with = run_;
    if (finding) with.events.push_back(finding_event(kFault, *finding));
    std::string text;
    for (const FaultProof& proof : make_report_model(test::evaluated(with)).proofs) {
      text += fmt::format("{}{}", text.empty() ? "" : " ", to_string(proof.status));
    }
    return text;
  }

  // Each value lasts from its second after T to the next.
  void observe(const std::string& signal, const Labels& labels,
               const std::vector<std::pair<double, std::optional<double>>>& values) {
    Series series{.signal = signal, .labels = labels, .stale_after = std::chrono::seconds(1), .segments = {}};
    const auto at = [](double second) { return mono_from_ns(kFault) + from_seconds(second); };
    for (std::size_t i = 0; i < values.size(); ++i) {
      const double next = i + 1 < values.size() ? values[i + 1].first : 91;
      series.segments.push_back({at(values[i].first), at(next - 0.1), values[i].second});
    }
    run_.series.push_back(std::move(series));
  }

  // Returns the violations of what was observed since the last call.
  std::vector<std::string> violations() {
    std::vector<std::string> texts;
    for (const auto& violation : make_report_model(test::evaluated(run_)).invariants.violations)
      texts.push_back(violation.text);
    run_.series.clear();
    return texts;
  }

  std::vector<std::string> all_formats() const {
    return {render_summary(test::evaluated(run_), {}), render_markdown(test::evaluated(run_)),
            junit_suite(test::evaluated(run_)), model_json(make_report_model(test::evaluated(run_))).dump()};
  }

  RunReport run_;
};

TEST_F(ModelTest, AFindingCountsAgainstTheFaultsThatItNames) {
  plan("stop", "a1", 0);
  plan("kill", "a2", 10);
  using enum FindingCode;
  EXPECT_EQ(statuses(), "proven proven proven");
  EXPECT_EQ(statuses({{kNoProcessWitness, "", "a1"}}), "proven unproven proven");
  EXPECT_EQ(statuses({{kNoProcessWitness, ""}}), "proven unproven unproven");
  EXPECT_EQ(statuses({{kNoProcessWitness, "", "", "partition", 2}}), "proven proven unproven");
  EXPECT_EQ(statuses({{kPartitionLeak, "", "a1"}}), "unproven proven proven");
  EXPECT_EQ(statuses({{kPathNotMeasured, "", "", "partition"}}), "incomplete proven proven");
  EXPECT_EQ(statuses({{kPathNotMeasured, "", "", "recovery"}}), "proven proven proven");
  EXPECT_EQ(statuses({{kAgentLost, "", "a1"}}), "unproven unproven unproven");
  EXPECT_EQ(statuses({{kObservationsLost, ""}}), "proven proven proven");
}

// The plan kills a node once for two faults that follow each other.
TEST_F(ModelTest, AFaultThatContinuesAnotherSharesItsStepAndItsFindings) {
  plan("kill", "a2", -5);
  plan("kill", "a2", 10);
  run_.processes.pop_back();
  EXPECT_EQ(statuses(), "proven proven proven");
  EXPECT_EQ(statuses({{FindingCode::kNoProcessWitness, "", "a2", "baseline"}}), "proven unproven unproven");
  run_.processes.push_back({.node = "a2", .step = "start", .target = "x", .planned_mono_ns = kFault, .heals = true});
  EXPECT_EQ(statuses(), "proven proven unproven");
}

TEST_F(ModelTest, APlanAloneProvesNothing) {
  plan("kill", "a2", 10);
  run_.run.end_cause = FindingCode::kStopped;
  EXPECT_EQ(statuses(), "incomplete incomplete");
  run_.phases[2].from_mono_ns = kFault + 5 * kSecond;
  EXPECT_EQ(statuses(), "incomplete not-injected");
  run_.phases[2].from_mono_ns = kFault + 60 * kSecond;
  run_.run.end_cause.reset();
  run_.processes[0].done_mono_ns.reset();
  run_.paths[1].received = 1;
  EXPECT_EQ(statuses(), "unproven unproven");
  run_.paths.clear();
  run_.processes.clear();
  run_.evidence[0].reported.set_passed_packets(1);
  EXPECT_EQ(statuses(), "unproven unproven");
  run_.evidence.clear();
  EXPECT_EQ(statuses(), "unproven unproven");
  run_.run.verdict = RunVerdict::kRunning;
  EXPECT_EQ(statuses(), "pending pending");
}

TEST_F(ModelTest, EveryFormatHasTheCodesAndWhatQualifiesAPass) {
  EXPECT_THAT(all_formats(), Each(AllOf(Not(HasSubstr("DEVIATION")), Not(HasSubstr("CPU")))));
  run_.verdicts[0].verdict = VerdictKind::kKnownDeviation;
  run_.verdicts[0].deviation = "etcd-no-prevote";
  observe(signals::kCpuWait, {}, {{0, 0}, {90, 80}});
  observe("write.lost", {}, {{70, 451}});
  EXPECT_THAT(all_formats(), Each(AllOf(HasSubstr("KNOWN DEVIATION etcd-no-prevote"), HasSubstr("short of CPU"),
                                        HasSubstr("451 acknowledged writes were lost"))));
  plan("stop", "a1", 0);
  run_.run.verdict = RunVerdict::kInconclusive;
  run_.run.reason = "it took 25s";
  run_.events.push_back(finding_event(kFault, {FindingCode::kNoProcessWitness, run_.run.reason, "a1"}));
  EXPECT_THAT(all_formats(), Each(AllOf(HasSubstr("no-process-witness"), HasSubstr("Not proven: stop in"))));
}

TEST_F(ModelTest, TheScoreCountsOnlyWhatWasConfirmedAsHeld) {
  using enum VerdictKind;
  const auto score = [&](const std::vector<VerdictKind>& kinds) {
    run_.verdicts.clear();
    for (const VerdictKind kind : kinds) run_.verdicts.push_back(verdict(kind, "", {}, {}));
    return make_report_model(test::evaluated(run_)).score;
  };
  EXPECT_EQ(score({kConfirmed}), "the expectation held");
  EXPECT_EQ(score({kConfirmed, kFound, kConfirmed}), "all 2 expectations held");
  EXPECT_EQ(score({kConfirmed, kKnownDeviation}),
            "1 of 2 expectations held; 1 of 2 expectations did not hold, which is a known deviation");
  EXPECT_EQ(score({kRefuted, kInconclusive, kConfirmed}),
            "1 of 3 expectations did not hold; 1 of 3 expectations could not be decided");
}

TEST_F(ModelTest, EveryNodeThatIsUnhealthyAfterTheHealIsNamedTheLongestFirst) {
  observe("nats.ok", {{"node", "a1"}}, {{-10, 1}, {62, 0}, {71, 1}});
  observe("nats.ok", {{"node", "b1"}}, {{-10, 1}, {2, 0}, {71, 1}});
  // This answer may be to a query from before the heal.
  observe("nats.ok", {{"node", "a2"}}, {{-10, 1}, {2, 0}, {60.5, 1}});
  observe("leads.value", {{"node", "a2"}}, {{-10, 0}});
  EXPECT_THAT(violations(), ElementsAre("Unhealthy while no fault was in force, first from the heal on: "
                                        "nats on b1 for 11 s; nats on a1 for 9 s"));
  observe("shop.ok", {}, {{-10, 1}, {5, std::nullopt}, {12, 0}});
  run_.events.push_back({kFault, EventKind::kUnhealthyAtEnd, "", "shop: status 500"});
  EXPECT_THAT(violations(),
              ElementsAre("Health checks had no data, first 5 s into the fault: shop for 7 s",
                          "Still unhealthy at the end, first 12 s into the fault: shop for 1m18s (shop: status 500)"));
  run_.events.push_back({kFault, EventKind::kSilent, "", "errors: refused"});
  EXPECT_THAT(violations(), ElementsAre("Signals had no data at the end: errors: refused"));
}

TEST_F(ModelTest, APassWithLostWritesIsNeverShownAsAPlainOne) {
  const MarkdownSection plain_pass = markdown_section(test::evaluated(run_));
  EXPECT_THAT(render_summary(test::evaluated(run_), {}), testing::StartsWith("PASSED  "));
  run_.run.reason = "3 acknowledged writes were lost";
  EXPECT_THAT(all_formats(), ElementsAre(testing::StartsWith("PASSED WITH LOSS  "), HasSubstr("passed with loss: "),
                                         HasSubstr("<skipped message=\"3 "), HasSubstr(run_.run.reason)));
  const std::vector<MarkdownSection> sections{plain_pass, markdown_section(test::evaluated(run_))};
  EXPECT_THAT(markdown_document(sections), HasSubstr("1 passed, 1 passed with loss"));
}

TEST_F(ModelTest, LeadersAndMembersAreCheckedWithoutAnExpectation) {
  const auto leads = [&](const char* name, double first, double change) {
    observe("master.leads", {{"node", name}, {"system", "etcd"}}, {{-10, first}, {change, 1 - first}});
  };
  leads("b1", 1, 15.4);
  leads("a1", 0, 15);
  EXPECT_THAT(violations(), ElementsAre("b1 and a1 both led etcd for 0.4 s, 15 s into the fault",
                                        HasSubstr("No unaffected node of etcd was the leader for 15 s")));
  leads("b1", 1, 15.05);  // last seen leading before a1 was first seen leading
  leads("a1", 0, 15);
  EXPECT_THAT(make_report_model(test::evaluated(run_)).invariants.held,
              testing::Not(testing::Contains(Invariant::kTwoLeaders)));
  EXPECT_THAT(violations(), ElementsAre(HasSubstr("No unaffected node of etcd was the leader")));
  const auto member = [&](const char* name, double from) {
    observe("member.state", {{"node", name}, {"seen_by", "a1"}}, {{-10, 1}, {3, 0}, {61, 1}, {from, 0}, {from + 2, 1}});
  };
  member("b1", 65);
  EXPECT_THAT(violations(), IsEmpty()) << "it had not been seen for long after its partition";
  member("b1", 80);
  member("a2", 65);
  EXPECT_THAT(violations(),
              ElementsAre("Marked unreachable without a fault, first 3 s into the fault: a2 for 1m00s; b1 for 2 s"));
}

TEST_F(ModelTest, InstancesAreCountedOnlyWhereTheyWereObserved) {
  run_.run.variables["replicas"] = 2;
  observe("app.answers", {{"node", "a1"}}, {{-10, 1}, {12, 0}, {15, 1}});
  observe("app.answers", {{"node", "b1"}}, {{-10, 1}, {20, 0}, {25, std::nullopt}});
  EXPECT_THAT(violations(), ElementsAre("No instance answered on the unaffected nodes for 3 s, 12 s into the fault",
                                        "At the end 1 of 2 requested instances answered"));
  observe("app.answers", {{"node", "a1"}}, {{-10, 1}, {12, std::nullopt}});
  observe("master.leads", {{"node", "a1"}}, {{-10, std::nullopt}});
  observe("write.lost", {}, {{-10, std::nullopt}});
  EXPECT_THAT(make_report_model(test::evaluated(run_)).invariants.held, IsEmpty());
  EXPECT_THAT(violations(), IsEmpty());
  observe("write.lost", {}, {{70, 0}});
  EXPECT_THAT(make_report_model(test::evaluated(run_)).invariants.held, Contains(Invariant::kWritesLost));
}

TEST_F(ModelTest, QuotesWhatWasLoggedWhileAnExpectationFailed) {
  const auto add_log = [&](const char* node, const char* text, int second, std::uint32_t lines) {
    run_.logs.patterns.push_back({node, "/log", "db", "", text, text, kFault + second * kSecond, {lines}});
  };
  add_log("a1", "voting", 1, 90);
  add_log("a1", "error <b>", 2, 10);
  add_log("a2", "error <b>", 2, 11);
  add_log("a1", "panic", 3, 1);
  add_log("a1", "fatal after the heal", 70, 5);
  Check& verdict = run_.verdicts.front();
  verdict.verdict = VerdictKind::kConfirmed;
  run_.verdicts.resize(1);
  EXPECT_THAT(make_report_model(test::evaluated(run_)).new_in_logs, IsEmpty());

  verdict.verdict = VerdictKind::kRefuted;
  verdict.during = verdict.through = run_.phases[1].name;
  EXPECT_THAT(make_report_model(test::evaluated(run_)).new_in_logs,
              ElementsAre(HasSubstr("panic"), AllOf(HasSubstr("error"), HasSubstr("21")), HasSubstr("voting")));
  EXPECT_THAT((std::vector{render_markdown(test::evaluated(run_)), junit_suite(test::evaluated(run_))}),
              Each(AllOf(HasSubstr("voting"), Not(HasSubstr("<b>")))));
}

}  // namespace
}  // namespace zq
