// From Prometheus' responses to the verdict of an expected alert, and to the report.
#include "results/report/alerts.h"

#include <gtest/gtest.h>

#include "controller/plan/plan.h"
#include "controller/run/signals/series_memory.h"
#include "controller/systems/common/alert_rules.h"
#include "results/report/run_report.h"
#include "results/verdict/expectations/judge.h"

namespace zq::alerts_test {
namespace {

using namespace std::chrono_literals;
using enum VerdictKind;

constexpr MonoTime kFault{2500ms}, kEnd{12s};

// Returns a fault that isolates 10.66.1.1 from 10.66.2.1.
FaultOutlook loss_of_first_node() {
  Cluster cluster;
  cluster.nodes.resize(2);
  Plan plan;
  plan.groups = {{0}, {1}};
  plan.address_map = {{IpPrefix::parse("10.66.1.0/24").value(), 0}, {IpPrefix::parse("10.66.2.0/24").value(), 1}};
  plan.phases.emplace_back().from = 1min;
  PlannedFault& fault = plan.faults.emplace_back();
  fault.packets = true;
  fault.window.until = 1min;
  fault.impact.lost.insert(0);
  return {cluster, plan, kFault};
}

// Each letter is a second: inactive (.), pending, firing, error in the rule, no rule (-), no response (?), no poll ( ).
std::vector<Series> record(std::string_view polls, const char* prometheus = "10.66.2.1") {
  const std::map<char, const char*> states{{'.', "inactive"}, {'p', "pending"}, {'f', "firing"}, {'e', "firing"}};
  AlertRules rules;
  rules.expect_faults(loss_of_first_node());
  std::vector<Series> series;
  Answer answer;
  answer.observation.add_addresses(prometheus);
  for (const char poll : polls) {
    const std::string rule = !states.contains(poll)
                                 ? ""
                                 : fmt::format(R"({{"type":"alerting","name":"Down","state":"{}","health":"{}"}})",
                                               states.at(poll), poll == 'e' ? "err" : "ok");
    answer.observation.set_outcome(poll == '?' ? zonequake::Observation::FAILED : zonequake::Observation::ANSWER);
    answer.observation.set_body(R"({"status":"success","data":{"groups":[{"rules":[)" + rule + "]}]}}");
    const auto samples = poll == ' ' ? std::vector<Sample>{} : rules.interpret("alerts", answer);
    for (std::size_t i = 0; i < samples.size(); ++i) {
      if (i == series.size()) series.push_back({samples[i].signal, samples[i].labels, 3s, {}});
      append_sample(series[i], answer.at, samples[i].value, {});
    }
    answer.at += 1s;
  }
  return series;
}

VerdictKind verdict_of(Temporal temporal, const std::vector<Series>& series) {
  Expectation expectation;
  expectation.during = "fault";
  expectation.temporal = temporal;
  expectation.condition = Expression::parse_condition("max(alerts.firing{alertname=Down}) == 1", {}).value();
  if (temporal != Temporal::kNever) expectation.within = Expression::parse_number("6s", {}).value();
  JudgeContext context;
  context.phases = {{"baseline", {}, kFault}, {"fault", kFault, kEnd}};
  return judge_expectation(expectation, context, series).kind;
}

TEST(Alerts, DoNotPassIfOnlyTheLostZoneKnewOfThem) {
  EXPECT_EQ(verdict_of(Temporal::kOnce, record("....pffffffff", "10.66.1.1")), kInconclusive);
  EXPECT_EQ(verdict_of(Temporal::kOnce, record(".............", "10.66.1.1")), kRefuted);
  EXPECT_EQ(verdict_of(Temporal::kOnce, record("....pffffffff", "10.99.0.1")), kConfirmed);
}

TEST(Alerts, PassOnlyIfTheyWereSeenToFollowTheFault) {
  const std::string fired = "Alerts that fired since the fault began: Down ";
  const std::string before = "Alerts that were active before the fault: Down.";
  const std::string missing = "Alerts with missing data: Down.";
  const std::string quiet = "1 of 1 alerting rule did not fire in the 10 s observed.";
  const std::vector<std::tuple<const char*, VerdictKind, std::string>> cases{
      {"....pffffffff", kConfirmed, fired + "after 2.5 s."},
      {"f....ffffffff", kConfirmed, fired + "after 2.5 s."},
      {"....??fffffff", kConfirmed, fired + "within 3.5 s."},
      {"....    fffff", kConfirmed, fired + "within 5.5 s."},
      {"..........fff", kRefuted, fired + "after 7.5 s."},
      {".....pppppppp", kRefuted, quiet},
      {"fffffffffffff", kInconclusive, before},
      {"..pppffffffff", kInconclusive, before},
      {"fff..ffffffff", kInconclusive, before},
      {"...ffffffffff", kInconclusive, missing},
      {".????ffffffff", kInconclusive, missing},
      {"?????ffffffff", kInconclusive, missing},
      {"....?????????", kInconclusive, missing},
      {"....         ", kInconclusive, missing},
      {"....eeeeeeeee", kInconclusive, missing},
      {"....---------", kInconclusive, missing},
      {"?????????????", kInconclusive, ""},
  };
  for (const auto& [polls, verdict, summary] : cases) {
    SCOPED_TRACE(polls);
    RunReport report;
    report.series = record(polls);
    report.phases.emplace_back().until_mono_ns = to_ns(kEnd);
    EXPECT_EQ(verdict_of(Temporal::kOnce, report.series), verdict);
    EXPECT_EQ(verdict_of(Temporal::kEventually, report.series), verdict);
    EXPECT_EQ(verdict_of(Temporal::kNever, report.series) == kConfirmed, summary == quiet);
    FaultProof fault;
    fault.from_mono_ns = to_ns(kFault);
    EXPECT_EQ(find_alerts(report, {fault}).summary, "");
    fault.status = ProofStatus::kProven;
    EXPECT_EQ(find_alerts(report, {fault}).summary, summary);
  }
}

}  // namespace
}  // namespace zq::alerts_test
