// Services in a run's verdict and in each format of its report.
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/run_summary.h"
#include "results/report/services/survival.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/verdict.h"
#include "tests/unit/results/report/summary_fixture.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"
#include "tests/unit/results/verdict/workloads/ready_pods.h"

namespace zq {
namespace {

using test::kFault;
using test::kSecond;
using test::shop_down;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;

// Zone b is lost for 60 s, and the recovery lasts as long.
void add_run(Survival& survival, const ZoneCase& step, RunReport run, const Acceptances& accepts = {}) {
  run.run.started_wall_ns = 1;
  survival.spec.accepts_probes = true;
  survival.add_step(step, run, accepts);
  survival.steps.back().hit_used_program = true;  // these runs have no connections
  survival.runs.push_back(SurvivalRun::of(survival.steps.back(), run));
}

void add_missing_run(Survival& survival, const ZoneCase& step) {
  survival.steps.push_back({step});
  survival.runs.push_back({{step}});
}

Survival answer_without_b(const RunReport& run) {
  Survival survival{{.cluster = "prod", .services = {"shop"}}};
  add_run(survival, {"b"}, run);
  return survival;
}

class ServicesInReports : public test::SummaryTest {
 protected:
  void SetUp() override {
    SummaryTest::SetUp();
    run_ = report(RunVerdict::kPassed);
    run_.events.clear();
    run_.phases[1].until_mono_ns = run_.phases[2].from_mono_ns = kFault + 60 * kSecond;
    run_.phases[2].until_mono_ns = kFault + 120 * kSecond;
    run_.plan = RecordedPlan();
    run_.plan.faults.push_back(
        {.kind = "partition", .phase = "partition", .packets = true, .until_ns = 60 * kSecond, .lost = {"b1"}});
    run_.plan.services = {test::shop_service()};
  }

  void send(const test::ShopFailure& fails) { run_.requests = test::shop_traffic(run_.plan.services[0], 120, fails); }

  // Judges the run, and returns its verdict followed by the codes of its records.
  std::vector<std::string> judged() {
    const Judgement judgement = judge_run(run_, Experiment{}, {});
    run_.run.verdict = judgement.verdict;
    run_.verdicts = judgement.records;
    run_.result = judgement.result.value();
    std::vector<std::string> codes{std::string(to_string(judgement.verdict))};
    for (const Check& result : judgement.records) codes.emplace_back(to_string(result.code));
    return codes;
  }

  std::vector<std::string> formats() const {
    return {render_summary(run_, {}), render_markdown(run_), junit_suite(run_, nullptr)};
  }

  RunReport run_;
};

TEST_F(ServicesInReports, AnOutageWithinTheObjectivePassesAndIsShown) {
  send(shop_down(0, 3));
  EXPECT_THAT(judged(), ElementsAre("passed", "held", "held"));
  EXPECT_EQ(run_.verdicts.at(0).measured, 3.0);
  EXPECT_THAT(formats(), Each(testing::AllOf(HasSubstr("60 of 1,200"), HasSubstr("99%"))));
  const nlohmann::json stage = model_json(make_report_model(run_)).at("services").at(0).at("stages").at(0);
  EXPECT_EQ(stage.at("recovered_after_ns").get<std::int64_t>(), 3 * kSecond);
  EXPECT_EQ(stage.at("lost_zones").dump(), R"(["b"])");
  const nlohmann::json steps = traffic_for_page(run_).at(0).at("steps");
  EXPECT_EQ(steps.at(11).dump() + steps.at(12).dump(), "[4,4][0,2]");
}

// The shop serves every request, and reads back one write of each second.
class WritesInReports : public ServicesInReports {
 protected:
  void SetUp() override {
    ServicesInReports::SetUp();
    run_.plan.services[0].checks_writes = true;
    send(shop_down(0, 0));
    for (std::int64_t at = kFault; at < kFault + 100 * kSecond; at += kSecond) {
      writes().push_back({.service = "shop",
                          .node = "a1",
                          .unique = std::to_string(at),
                          .from_mono_ns = at,
                          .until_mono_ns = at + kSecond / 10,
                          .must_be_read = true,
                          .copies = 1});
    }
  }
  std::vector<ServiceWrite>& writes() { return run_.service_writes; }
};

TEST_F(WritesInReports, OneWrongWriteFailsTheRun) {
  const std::vector<ServiceWrite> right = writes();
  const std::map<std::string, std::function<void(ServiceWrite&)>> flaws{
      {"1 of 100 acknowledged writes was gone", [](ServiceWrite& write) { write.copies = 0; }},
      {"more than once", [](ServiceWrite& write) { write.outcome = WriteOutcome::kUnanswered, write.copies = 2; }},
      {"1 refused write took effect", [](ServiceWrite& write) { write.outcome = WriteOutcome::kRefused; }},
      {"another one already had", [](ServiceWrite& write) { write.repeats = "number 17"; }},
      {"only some reads", [](ServiceWrite& write) { write.is_partly_found = true; }},
      {"wrong data", [](ServiceWrite& write) { write.outcome = WriteOutcome::kWrongData; }}};
  for (const auto& [text, spoil] : flaws) {
    writes() = right;
    spoil(writes()[70]);
    EXPECT_THAT(judged(), ElementsAre("failed", "held", "held", "violated")) << text;
    const Survival survival = answer_without_b(run_);
    EXPECT_EQ(survival.headline(), text.ends_with("gone") ? "shop does not keep its writes through the loss of zone b"
                                                          : "shop has wrong data after the loss of zone b");
    EXPECT_THAT(survival.text(200, false), testing::AllOf(HasSubstr(text), HasSubstr("10 s after the heal")));
    EXPECT_THAT(junit_suite(run_, nullptr), HasSubstr(text));
  }
}

TEST_F(WritesInReports, AnEarlierWriteMustBeInReachOnceTheServiceHasRecovered) {
  writes().front().reach = WriteReach::kMissed;
  EXPECT_THAT(judged(), ElementsAre("failed", "held", "held", "violated"));
  run_.plan.services[0].allowed_loss = std::chrono::hours(1);
  EXPECT_EQ(judged().front(), "failed") << "the writes that it covers are not read";
  writes().front().copies = 0;
  EXPECT_EQ(judged().front(), "failed") << "nor does it cover one that is also gone after the heal";
}

TEST_F(WritesInReports, ReadsThatFailAreAnOutageAndNoLoss) {
  writes().front().reach = WriteReach::kUnanswered;
  EXPECT_THAT(judged(), ElementsAre("failed", "held", "held", "objective-missed"));
  EXPECT_EQ(answer_without_b(run_).headline(), "shop does not survive the loss of zone b");
}

TEST_F(WritesInReports, AStepOfSurviveCannotPassUnlessTheSurvivorsHaveShownTheEarlierWrites) {
  const auto verdict_of_writes = [&] {
    return check_services(run_, judge_services(run_), /*is_zone_test=*/true).back().verdict;
  };
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kInconclusive);
  writes().front().reach = WriteReach::kFound;
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kConfirmed);
  RecordedFault later = run_.plan.faults.at(0);
  later.from_ns = later.until_ns - 1;
  run_.plan.faults.push_back(later);
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kConfirmed) << "the same nodes again";
  run_.plan.faults.back().lost = {"c1"};
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kInconclusive) << "its survivors were never asked";
  run_.plan.faults.pop_back();
  writes().front().reach.reset();
  run_.plan.expects_outage = true;
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kConfirmed) << "a brief loss has no time for that";
  run_.events.push_back(finding_event(kFault, {FindingCode::kMilderThanPowerLoss, "unsynced writes were kept"}));
  EXPECT_EQ(verdict_of_writes(), VerdictKind::kInconclusive);
}

TEST_F(WritesInReports, APassSaysSoUnlessTheSurvivorsHaveFoundAllEarlierWrites) {
  const auto not_checked = [&] {
    EXPECT_EQ(judged().front(), "passed");
    return make_report_model(run_).scope.not_checked;
  };
  const auto says_so = testing::Contains(HasSubstr("had the earlier writes of shop"));
  EXPECT_THAT(not_checked(), says_so);
  writes()[0].reach = WriteReach::kFound;
  writes()[1].reach = WriteReach::kUnread;
  EXPECT_THAT(not_checked(), says_so);
  run_.plan.services[0].allowed_loss = std::chrono::seconds(5);
  writes()[70].copies = 0;
  EXPECT_THAT(not_checked(), says_so) << "also beside a loss that is allowed";
  writes()[1].reach = WriteReach::kFound;
  EXPECT_THAT(not_checked(), testing::Not(says_so));
}

TEST_F(WritesInReports, TheWorkloadThatAnswersIsNotBlamedForLostWrites) {
  run_.plan.apps = {test::planned_workload("front")};
  run_.plan.apps[0].services = {"shop"};
  run_.series = {test::app_series(signals::kAppReady, {{"app", "front"}, {"node", "a1"}}, 1),
                 test::app_series(signals::kAppDesired, {{"app", "front"}}, 1)};
  writes()[70].copies = 0;
  ASSERT_EQ(judged().front(), "failed");
  const Survival survival = answer_without_b(run_);
  EXPECT_EQ(survival.headline(), "shop does not keep its writes through the loss of zone b");
  EXPECT_EQ(survival.tables().at(0).rows.at(0).at(1).text, "ok");
  EXPECT_THAT(survival.text(80, false), HasSubstr("writes kept"));
}

TEST_F(WritesInReports, TheHeadlineNamesAServiceOnceForEachZone) {
  writes()[70].copies = 0;
  ASSERT_EQ(judged().front(), "failed");
  Survival survival = answer_without_b(run_);
  Survival several = survival;
  several.services.emplace_back("cart");
  several.steps.front().with_wrong_writes.insert("cart");
  several.steps.front().with_missing_writes.insert("cart");
  EXPECT_EQ(several.headline(), "shop and cart do not keep their writes through the loss of zone b");
  survival.steps.front().failed = {"shop"};
  EXPECT_EQ(survival.headline(), "shop does not survive the loss of zone b");
  EXPECT_THAT(survival.text(200, false), HasSubstr("was gone after the heal"));
}

TEST_F(WritesInReports, APassNeedsEveryAcknowledgedWriteReadBackInASteadyCluster) {
  writes()[1] = {.service = "shop", .node = "a1", .unique = "unanswered", .outcome = WriteOutcome::kUnanswered};
  writes()[2].outcome = WriteOutcome::kUnanswered;
  writes()[2].copies = 0;
  EXPECT_EQ(judged().front(), "passed");
  writes()[3].copies.reset();
  EXPECT_EQ(judged().front(), "inconclusive");
  writes()[3].copies = 1;
  run_.events.push_back(finding_event(kFault, {FindingCode::kWritersStoppedEarly, "not steady"}));
  EXPECT_EQ(judged().front(), "inconclusive");
  EXPECT_EQ(make_report_model(run_).services.at(0).writes.cell, "unknown");
  run_.events.clear();
  writes().clear();
  EXPECT_EQ(judged().front(), "inconclusive");
}

TEST_F(WritesInReports, ThatAreNotConfirmedHaveTheirTrueCause) {
  const auto evidence = [this] {
    EXPECT_NE(judged().front(), "passed");
    EXPECT_EQ(make_report_model(run_).services.at(0).writes.cell, "unknown");
    return run_.verdicts.back().evidence;
  };
  writes()[3].copies.reset();
  run_.run.verdict = RunVerdict::kInconclusive;
  EXPECT_THAT(evidence(), HasSubstr("reads failed"));
  run_.run.end_cause = FindingCode::kStopped;
  EXPECT_THAT(evidence(), HasSubstr("the run ended before"));
  writes()[3].detail = "it has no mark";
  EXPECT_THAT(evidence(), testing::EndsWith(": it has no mark"));
}

TEST_F(WritesInReports, AnAllowedLossIsMeasuredAndIncludesTheLostZone) {
  run_.plan.services[0].allowed_loss = std::chrono::seconds(5);
  writes()[0].copies = writes()[4].copies = 0;
  writes()[4].node = "b1";
  EXPECT_EQ(judged().front(), "passed");
  EXPECT_THAT(junit_suite(run_, nullptr),
              testing::AllOf(HasSubstr("window of 4.1 s"), HasSubstr("1 of them came from clients in the lost zone")));
  writes()[2].copies = 2;
  EXPECT_EQ(judged().front(), "failed");
  writes()[2].copies = 1;
  writes()[5].copies = 0;
  EXPECT_EQ(judged().front(), "failed");
}

TEST_F(ServicesInReports, APassThatNoticedNothingNamesTheSourceAddressesAsItsLimit) {
  for (const double outage : {0.0, 3.0}) {
    send(shop_down(0, outage));
    EXPECT_EQ(judged().front(), "passed");
    for (const std::string& text : formats()) EXPECT_EQ(text.find("source addresses") != text.npos, outage == 0);
  }
}

TEST_F(ServicesInReports, AMissFailsTheRunWithAnExample) {
  send(shop_down(0, 60));
  run_.failed_requests = {{"shop", "b1", false, kFault, FailureCause::kResponse, 500},
                          {"shop", "a1", false, kFault, FailureCause::kResponse, 503, "", "no order of alice"}};
  EXPECT_THAT(judged(), ElementsAre("failed", "objective-missed", "held"));
  EXPECT_EQ(run_.verdicts.at(0).at_mono_ns, kFault + 30 * kSecond);
  EXPECT_THAT(run_.verdicts.at(0).evidence, HasSubstr("503"));
  EXPECT_THAT(formats(), Each(testing::Not(HasSubstr("alice"))));
  EXPECT_THAT(formats(), Each(HasSubstr("1,200 of 1,200")));
  expect_fits(render_summary(run_, {}), kSummaryLines, 80);
}

TEST_F(ServicesInReports, EveryFormatShowsTheFirstSuspectOfAMiss) {
  run_.connections.entries = {{"shop", "10.66.0.2", 8080, "b1"}};
  const auto outputs = [&](double outage) {
    send(shop_down(0, outage));
    judged();
    const Survival survival = answer_without_b(run_);
    std::vector<std::string> all = formats();
    all.insert(all.end(), {model_json(make_report_model(run_)).dump(), survival.text(80, false),
                           render_markdown(survival), survival.json().dump()});
    return all;
  };
  EXPECT_THAT(outputs(60), Each(testing::AllOf(HasSubstr("b1:8080"), HasSubstr("single-zone"))));
  EXPECT_THAT(outputs(3), Each(testing::Not(HasSubstr("single-zone"))));
}

TEST_F(ServicesInReports, TheMarkdownOfARunRepeatsNothingOfItsAnswer) {
  run_.connections.entries = {{"shop", "10.66.0.2", 8080, "b1"}};
  send(shop_down(0, 60));
  judged();
  const Survival survival = answer_without_b(run_);
  for (const char* const part : {"| failed requests |", "single-zone"}) {
    EXPECT_THAT(markdown_section(run_).text, HasSubstr(part));
    EXPECT_THAT(markdown_section(run_, &survival).text, testing::Not(HasSubstr(part)));
  }
}

TEST_F(ServicesInReports, AMissNeedsAProvenFaultAndEnoughCpu) {
  send(shop_down(0, 60));
  Series waited{.signal = signals::kCpuWait, .labels = {}, .stale_after = std::chrono::seconds(1), .segments = {}};
  for (const double at : {0.0, 60.0}) waited.segments.push_back({test::shop_time(at), test::shop_time(at), at * 0.6});
  run_.series = {waited};
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "short-of-cpu", "held"));
  run_.series.clear();
  run_.evidence.clear();
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "fault-unproven", "held"));
}

TEST_F(ServicesInReports, SimilarPagesAloneNeitherFailNorPass) {
  send(shop_down(0, 60));
  run_.failed_requests = {{"shop", "a1", false, kFault, FailureCause::kTimeout},
                          {"shop", "b1", false, kFault + 40 * kSecond, FailureCause::kTimeout},
                          {"shop", "a1", false, kFault + 40 * kSecond, FailureCause::kSimilarPage}};
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "similar-page", "held"));
  run_.failed_requests.push_back({"shop", "a1", false, kFault + 45 * kSecond, FailureCause::kPage});
  EXPECT_EQ(judged().front(), "failed");
}

TEST_F(ServicesInReports, AStallOfAClientExplainsFailuresOnlyOnATestbed) {
  send(shop_down(32, 40));
  std::ranges::find(run_.requests, test::shop_time(32), &RequestInterval::from)->unknown = 1;
  EXPECT_EQ(judged().at(1), "objective-missed");
  run_.series = {{.signal = signals::kCpuWait, .labels = {}, .stale_after = {}, .segments = {}}};
  EXPECT_EQ(judged().at(1), "short-of-cpu");
  EXPECT_THAT(formats(), Each(testing::AllOf(HasSubstr("short of CPU"), testing::Not(HasSubstr("failing at")))));
}

TEST_F(ServicesInReports, ABriefStallOfTheTestbedExplainsOnlyTheFailuresNearIt) {
  Series waited{.signal = signals::kCpuWait, .labels = {}, .stale_after = std::chrono::seconds(1), .segments = {}};
  for (int at = 0; at <= 60; ++at)
    waited.segments.push_back({test::shop_time(at), test::shop_time(at), std::clamp(at - 32.0, 0.0, 3.0)});
  run_.series = {waited};
  const auto with_outage = [&](double from, double until) {
    send(shop_down(from, until));
    return judged().at(1);
  };
  EXPECT_EQ(with_outage(32, 40), "short-of-cpu");
  EXPECT_EQ(with_outage(32, 60), "objective-missed");
  EXPECT_EQ(with_outage(46, 54), "objective-missed");
  EXPECT_EQ(with_outage(0, 3), "held");
}

TEST_F(ServicesInReports, AFaultThatEndedEarlyShowsOnlyAMiss) {
  run_.events.push_back({kFault, EventKind::kEarlyEnd, "", "a service had missed its objective"});
  send(shop_down(0, 0));
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "phase-too-short", "held"));
  send(shop_down(0, 60));
  EXPECT_THAT(judged(), ElementsAre("failed", "objective-missed", "held"));
}

TEST_F(ServicesInReports, AnExpectedOutageIsShownAndMustEnd) {
  run_.plan.expects_outage = true;
  send(shop_down(0, 62));
  EXPECT_THAT(judged(), ElementsAre("passed", "held"));
  EXPECT_THAT(formats(), Each(HasSubstr("1,200 of 1,200")));
  EXPECT_THAT(markdown_section(run_).row, HasSubstr("1,200 of 1,200"));
  send(shop_down(0, 120));
  EXPECT_THAT(judged(), ElementsAre("failed", "objective-missed"));
}

TEST_F(ServicesInReports, APassWarnsOfTheHangingConnectionsOfClientsThatCount) {
  using std::chrono::seconds;
  for (const auto& [node, lasts, warns] :
       {std::tuple("a1", seconds(999), true), {"a1", seconds(4), false}, {"b1", seconds(999), false}}) {
    send(shop_down(0, 10));
    for (RequestInterval& interval : run_.requests) {
      if (interval.node == node) interval.hanging_ns = std::min(to_ns(interval.until()) - kFault, Nanos(lasts).count());
    }
    EXPECT_THAT(judged(), ElementsAre("passed", "held", "held"));
    for (const std::string& text : formats()) EXPECT_EQ(text.find("hanging") != text.npos, warns) << text;
  }
}

TEST_F(ServicesInReports, APassSaysWhichPageWasTestedAndAtWhichRate) {
  send(shop_down(0, 0));
  run_.events.push_back({kFault, EventKind::kOtherPage, "", "http://shop/login"});
  judged();
  EXPECT_THAT(formats(), Each(testing::AllOf(HasSubstr("/login"), HasSubstr("At 20 requests"))));
}

TEST_F(ServicesInReports, ASilentClientIsLeftOutOnlyIfItsNodeLeftAndOthersRemain) {
  send(shop_down(0, 0));
  const std::vector<PlannedClient> others = run_.plan.services[0].clients;
  run_.plan.services[0].clients.push_back({"a2", "a", 5, 5});
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "not-observed", "not-observed"));
  run_.events.push_back(finding_event(kFault, {FindingCode::kNodeLost, "a2 left", "a2"}));
  EXPECT_THAT(judged(), ElementsAre("passed", "held", "held"));
  for (const PlannedClient& other : others)
    run_.events.push_back(finding_event(kFault, {FindingCode::kNodeLost, other.node + " left", other.node}));
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "not-observed", "not-observed"));
}

TEST_F(ServicesInReports, AZoneThatStillHasNodesNeedsAClient) {
  send(shop_down(0, 0));
  run_.plan.services[0].clients.push_back({"d1", "d", 5, 5});
  run_.events.push_back(finding_event(kFault, {FindingCode::kNodeLost, "d1 left", "d1"}));
  NodeRecord& node = run_.nodes.emplace_back();
  node.name = "d1";
  node.zone = "d";
  EXPECT_THAT(judged(), ElementsAre("passed", "held", "held"));
  node.name = "d2";
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "not-observed", "not-observed"));
}

TEST_F(ServicesInReports, ARunThatJudgedNothingDoesNotPass) {
  run_.plan.services.clear();
  EXPECT_THAT(judged(), ElementsAre("inconclusive"));
}

TEST_F(ServicesInReports, SurvivalNeedsAPassForEveryZoneAndNamesTheFailures) {
  Survival survival{{.cluster = "prod", .services = {"shop"}}};
  const auto lose = [&](const std::string& zone, double outage) {
    send(shop_down(0, outage));
    judged();
    add_run(survival, {zone}, run_);
    return survival.verdict();
  };
  EXPECT_EQ(survival.verdict(), RunVerdict::kInconclusive);
  EXPECT_EQ(lose("a", 3), RunVerdict::kPassed);
  EXPECT_THAT(survival.headline(), testing::EndsWith("zone a for 1m00s"));
  add_missing_run(survival, {"c"});
  EXPECT_EQ(survival.verdict(), RunVerdict::kInconclusive);
  EXPECT_THAT(survival.headline(), testing::EndsWith("zone c"));
  EXPECT_EQ(lose("b", 62), RunVerdict::kFailed);
  EXPECT_THAT(survival.runs.back().failed, ElementsAre("shop"));
  EXPECT_THAT(survival.headline(), testing::EndsWith("zone b"));
  const std::vector<std::string> outputs{survival.text(80, false), render_markdown(survival), survival.json().dump()};
  EXPECT_THAT(outputs,
              Each(testing::AllOf(HasSubstr("60 of 1,200"), HasSubstr("1,200 of 1,200"), HasSubstr("not run"))));
  expect_fits(outputs.front(), kSummaryLines + 1, 80);
  EXPECT_THAT(junit_suite(survival), HasSubstr("1,200 of 1,200")) << "it has the table of each service";
}

TEST_F(ServicesInReports, SurvivalSaysWhyGoodNumbersDoNotPass) {
  send(shop_down(0, 0));
  run_.events.push_back(finding_event(kFault, {FindingCode::kServiceAroundFault, "through 10.66.9.9"}));
  EXPECT_THAT(judged(), ElementsAre("inconclusive", "held", "held"));
  run_.run.reason = judge_run(run_, Experiment{}, {}).reason;
  const Survival survival = answer_without_b(run_);
  EXPECT_EQ(survival.verdict(), RunVerdict::kInconclusive);
  EXPECT_THAT(survival.text(80, false), HasSubstr("10.66.9.9"));
}

class FaultsInReports : public WritesInReports {
 protected:
  void add(const ZoneCase& step, const test::ShopFailure& fails,
           const std::map<std::string, std::string>& accepted = {}) {
    send(fails);
    judged();
    ++run_.run.id;
    add_run(survival_, step, run_, accepted);
  }
  std::vector<std::string> row(std::size_t index) const {
    std::vector<std::string> texts;
    const SurvivalTable table = survival_.tables().at(0);
    for (const Table::Cell& cell : table.rows.at(index)) texts.push_back(cell.text);
    return texts;
  }

  Survival survival_{{.cluster = "prod", .services = {"shop"}}};
};

TEST_F(FaultsInReports, ShareOneTableInEveryFormat) {
  add({"a"}, shop_down(0, 3));
  add({"b"}, shop_down(0, 0));
  add({"a", "lossy"}, shop_down(0, 60));
  add({"b", "lossy"}, shop_down(60, 120));
  add({"a", "link", "", "b"}, shop_down(0, 40));
  EXPECT_THAT(row(0), ElementsAre("isolate", "ok after 3 s", "ok"));
  EXPECT_THAT(row(1), ElementsAre("lossy", "100% failed", "healed: 100% failed"));
  EXPECT_THAT(row(2), ElementsAre("link to b", "back after 40 s", "-"));
  EXPECT_EQ(survival_.headline(), "shop survives 1 of 3 zone faults, but not lossy or link");
  for (const std::string& shown :
       {survival_.text(80, false), render_markdown(survival_), junit_suite(survival_), survival_.json().dump()})
    EXPECT_THAT(shown, HasSubstr("back after 40 s"));
  EXPECT_THAT(survival_.text(200, false), HasSubstr("lossy in zone a (likewise lossy in b)"));
}

TEST_F(FaultsInReports, TheHeadlineBlamesOnlyTheServicesThatFailed) {
  survival_.services.emplace_back("cart");
  add({"b"}, shop_down(0, 0));
  add({"b", "lossy"}, shop_down(0, 60));
  EXPECT_THAT(survival_.headline(), testing::AllOf(HasSubstr("shop"), testing::Not(HasSubstr("cart"))));
}

TEST_F(FaultsInReports, APassNamesWhatWasLeftOutAndNeedsAllElse) {
  add({"b"}, shop_down(0, 0));
  add_missing_run(survival_, {"b", "down"});
  EXPECT_EQ(survival_.verdict(), RunVerdict::kInconclusive);
  survival_.steps.back().why_not = survival_.runs.back().why_not = "it needs node_kills";
  survival_.untried = {"flap"};
  EXPECT_EQ(survival_.verdict(), RunVerdict::kPassed);
  EXPECT_EQ(survival_.headline(), "shop survives 1 zone fault, without down");
  survival_.spec.zones = {"b"};
  EXPECT_EQ(survival_.headline(), "shop survives 1 zone fault in zone b, without down");
  EXPECT_THAT(survival_.text(200, false),
              testing::AllOf(HasSubstr("down in b (it needs node_kills)"), HasSubstr("the faults flap")));
  EXPECT_THAT(junit_suite(survival_), HasSubstr("<skipped message=\"it needs node_kills"));
}

TEST_F(FaultsInReports, TheScopeNamesAFaultOnlyWhereItRan) {
  add({"a"}, shop_down(0, 60));
  add({"b"}, shop_down(0, 60));
  add({"a", "lossy"}, shop_down(0, 60));
  add_missing_run(survival_, {"b", "lossy"});  // as after Ctrl-C
  EXPECT_THAT(survival_.scope().tested, testing::StartsWith("lossy in zone a; isolate in zone a and b, one at a time"));
  EXPECT_EQ(survival_.headline(), "shop survives 0 of 2 zone faults: not isolate or lossy");
  survival_.steps.pop_back();
  survival_.runs.pop_back();
  add({"b", "lossy"}, shop_down(0, 0));
  EXPECT_THAT(survival_.scope().tested, testing::StartsWith("isolate, lossy in zone a and b, one at a time"));
}

// An earlier fault may have moved the leader out of the zone, after which the others test much less.
TEST_F(FaultsInReports, EachFaultMustHitTheLeader) {
  add({"b"}, shop_down(0, 0));
  add({"b", "flap"}, shop_down(0, 0));
  survival_.steps[0].leaders = {{"redis", "b1"}};
  survival_.steps[1].leaders = {{"redis", "c1"}};
  EXPECT_THAT(survival_.headline(), testing::EndsWith("but the leader of redis (under flap) was never lost"));
}

TEST_F(FaultsInReports, OnlyTheOutageOfTheAcceptingServiceIsAccepted) {
  add({"b", "flap"}, shop_down(0, 60), {{"shop", "OPS-1"}});
  EXPECT_EQ(survival_.verdict(), RunVerdict::kFailed);
  EXPECT_TRUE(survival_.is_accepted());
  run_.answer = survival_;
  EXPECT_THAT(junit_suite(run_), testing::AllOf(HasSubstr("failures=\"0\""), HasSubstr("OPS-1")));
  add({"b", "lossy"}, shop_down(0, 60), {{"cart", "OPS-2"}});
  EXPECT_FALSE(survival_.is_accepted());
  writes()[70].copies = 0;
  add({"b", "blip"}, shop_down(0, 0), {{"shop", "OPS-3"}});
  EXPECT_THAT(row(2), ElementsAre("blip", "1 write lost"));
}

TEST_F(FaultsInReports, AnAcceptedFailureDoesNotHideADoubtAboutTheRest) {
  run_.events.push_back(finding_event(kFault, {FindingCode::kServiceAroundFault, "through 10.66.9.9"}));
  add({"b", "flap"}, shop_down(0, 60), {{"shop", "OPS-1"}});
  EXPECT_EQ(survival_.verdict(), RunVerdict::kFailed);
  EXPECT_FALSE(survival_.is_accepted()) << "its writes may have bypassed the fault";
}

// "front" answers the service, and "cart" has a single pod and no service.
class WorkloadsInReports : public ServicesInReports {
 protected:
  void place_cart(const std::string& node, double ready = 1) {
    run_.plan.apps = {test::planned_workload("front"), test::planned_workload("cart")};
    run_.plan.apps[0].services = {"shop"};
    run_.plan.apps[0].has_sole_service = true;
    run_.plan.apps[1].no_requests = NoRequests::kNetworkPolicy;
    run_.series = {test::pods_ready_on(node, ready), test::app_series(signals::kAppDesired, {}, 1),
                   test::app_series(signals::kAppReady, {{"app", "front"}, {"node", "a1"}}, 1),
                   test::app_series(signals::kAppDesired, {{"app", "front"}}, 1)};
  }
  Survival answer() {
    judged();
    return answer_without_b(run_);
  }
  // Returns the verdict and the cells of both workloads.
  std::vector<std::string> cells() {
    const Survival survival = answer();
    const SurvivalTable table = survival.tables().at(0);
    return {std::string(to_string(survival.verdict())), table.rows.at(0).at(1).text, table.rows.at(1).at(1).text};
  }
};

TEST_F(WorkloadsInReports, EachHasItsOwnOutage) {
  send(shop_down(0, 12));
  place_cart("a1");
  EXPECT_THAT(cells(), ElementsAre("passed", "errors for 12 s", "ready"));
  place_cart("b1");
  EXPECT_THAT(cells(), ElementsAre("failed", "errors for 12 s", "DOWN 60 s"));
  EXPECT_THAT(answer().runs.at(0).failed, ElementsAre("cart"));
  EXPECT_EQ(answer().json().at("runs").at(0).at("workloads").at(1).at("outage_ns").get<std::int64_t>(), 60 * kSecond);
  for (const std::string& shown : {answer().text(80, false), render_markdown(answer()), render_summary(run_, {})})
    EXPECT_THAT(shown, testing::AllOf(HasSubstr("DOWN 60 s"), HasSubstr("NetworkPolicy")));
}

TEST_F(WorkloadsInReports, TheTableSaysWhereCheckWasWrong) {
  send(shop_down(0, 0));
  place_cart("b1");
  Survival survival = answer();
  const std::size_t caveats = survival.tables().at(0).notes.size();
  survival.predicted.workloads = {{.id = "cart", .name = "cart", .app = "cart"}};
  PredictedLoss& loss = survival.predicted.workloads[0].losses["b"];
  EXPECT_EQ(survival.tables().at(0).notes.size(), caveats + 1);
  loss.hazards = {LossHazard::kNoneLeft};
  EXPECT_EQ(survival.tables().at(0).notes.size(), caveats);
}

TEST_F(WorkloadsInReports, ReadyPodsDoNotMakeUpForFailedRequests) {
  place_cart("a1");
  send(shop_down(4, 60));
  EXPECT_THAT(cells(), ElementsAre("failed", "FAILING 56 s", "ready"));
  send(shop_down(60, 120));
  EXPECT_THAT(cells(), ElementsAre("failed", "NOT RECOVERED", "ready"));
}

TEST_F(WorkloadsInReports, TheHeadlineSaysWhatAPassLeavesOpen) {
  send(shop_down(0, 0));
  place_cart("a1");
  EXPECT_THAT(answer().headline(), testing::EndsWith("not real requests"));
  run_.plan.apps[0].has_own_requests = true;
  EXPECT_THAT(answer().headline(), testing::EndsWith("readiness was tested for cart"));
  run_.plan.apps.pop_back();
  EXPECT_THAT(answer().headline(), testing::EndsWith("for 1m00s"));
  run_.events.push_back(finding_event(kFault, {FindingCode::kNeverLost, "m1 (control plane)", "m1"}));
  EXPECT_THAT(answer().headline(), testing::EndsWith("never lost"));
}

TEST_F(WorkloadsInReports, EveryFormatOfTheAnswerHasItsScope) {
  send(shop_down(0, 3));
  place_cart("a1");
  run_.events.push_back(finding_event(kFault, {FindingCode::kNeverLost, "10.0.0.2 (resolver)"}));
  Survival survival = answer();
  survival.skipped = {"a", "c"};
  for (const std::string& shown :
       {survival.text(200, false), render_markdown(survival), junit_suite(survival), survival.json().dump()}) {
    EXPECT_THAT(shown, HasSubstr("Tested: the loss of zone b, for 1m00s, at "));
    EXPECT_THAT(shown, HasSubstr("Never lost: zone a and c; 10.0.0.2 (resolver)"));
    EXPECT_THAT(shown, HasSubstr("Not checked: a longer outage"));
  }
  EXPECT_THAT(survival.text(200, false), testing::EndsWith(survival.scope().lines().back() + "\n"));
  EXPECT_THAT(survival.headline(), testing::Not(HasSubstr("never lost"))) << "no node was spared";
}

TEST_F(WorkloadsInReports, APassSaysWhetherItHitTheLeader) {
  send(shop_down(0, 3));
  place_cart("a1");
  const Segment leads{test::shop_time(-9), test::shop_time(120), 1.0};
  run_.series.push_back({"coordinator.leads", {{"node", "a1"}, {"system", "etcd"}}, std::chrono::seconds(2), {leads}});
  EXPECT_THAT(answer().headline(), HasSubstr("but the leader of etcd was never lost"));
  EXPECT_EQ(answer().tables().at(0).rows.back().at(1).text, "-");
  run_.series.back().labels["node"] = "b1";
  EXPECT_THAT(answer().headline(), testing::Not(HasSubstr("never lost")));
  EXPECT_EQ(answer().tables().at(0).rows.back().at(1).text, "etcd");
}

TEST_F(WorkloadsInReports, AnUndeclaredAddressGetsTheLinesOrTheOptionToAdd) {
  send(shop_down(0, 3));
  place_cart("a1");
  EXPECT_EQ(answer().declarations(), "");
  run_.scope = ScopeFacts{.paths = ServicePaths{.used = {{*IpAddress::parse("10.2.0.200")}}}};
  Survival survival = answer();
  EXPECT_THAT(survival.text(80, false), HasSubstr("\n  --place 10.2.0.200=?\n"));
  survival.cluster_file = "prod.toml";
  EXPECT_THAT(survival.text(80, false), HasSubstr("\naddresses = [\"10.2.0.200\"]\nzone      = \"?\"\n"));
}

TEST_F(WorkloadsInReports, AFailureInTheBaselineLeavesOnlyItsWorkloadUntested) {
  place_cart("a1");
  run_.plan.services.clear();
  run_.plan.apps[0].no_requests = NoRequests::kUnanswered;
  run_.plan.apps[0].baseline_failure = "status 503";
  EXPECT_THAT(cells(), ElementsAre("inconclusive", "broken before", "ready"));
  EXPECT_THAT(answer().text(80, false), HasSubstr("503"));
  run_.plan.expects_outage = true;
  EXPECT_EQ(judged().front(), "inconclusive");
}

TEST_F(WorkloadsInReports, ReadyPodsWhoseProbesStillFailShowNothing) {
  send(shop_down(0, 0));
  place_cart("a1");
  run_.instances.all = {{.name = "cart-0", .apps = {"cart"}, .node = "a1", .was_ready = true}};
  run_.instances.events = {{0, InstanceTrouble::kReadiness, kFault, kFault + 20 * kSecond, 2}};
  EXPECT_EQ(cells().front(), "passed");
  run_.instances.events[0].last_mono_ns = kFault + 50 * kSecond;
  EXPECT_THAT(cells(), ElementsAre("inconclusive", "ok", "inconclusive"));
}

TEST_F(WorkloadsInReports, ALostCanaryFailsByItsPodsAlthoughItsServiceServes) {
  send(shop_down(0, 0));
  place_cart("b1");
  run_.plan.apps[1].services = {"shop"};
  EXPECT_THAT(cells(), ElementsAre("failed", "ok", "DOWN 60 s"));
  EXPECT_EQ(answer().tables().at(0).rows.at(1).back().text, "pod status");
  EXPECT_THAT(answer().runs.at(0).notes, testing::Contains(HasSubstr("kept serving")));
}

TEST_F(WorkloadsInReports, WhatWasNotShownHasNotSurvived) {
  send(shop_down(0, 0));
  place_cart("a1", 0);
  EXPECT_THAT(cells(), ElementsAre("inconclusive", "ok", "broken before"));
  place_cart("a1");
  run_.plan.faults[0].lost.insert("api");
  EXPECT_THAT(cells(), ElementsAre("inconclusive", "ok", "inconclusive"));
  run_.evidence.clear();
  EXPECT_THAT(cells(), ElementsAre("inconclusive", "inconclusive", "inconclusive"));
}

}  // namespace
}  // namespace zq
