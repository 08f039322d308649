#include "results/compare/quantities.h"

#include <gmock/gmock.h>

#include "results/compare/compared_runs.h"

namespace zq::comparison {
namespace {

using testing::Contains;
using testing::IsEmpty;
using testing::Not;

MonoTime second(double seconds) { return MonoTime{from_seconds(seconds)}; }

// A value from each second on, up to the next one or to the end of the record.
struct Change {
  double from, value;
};
Series signal(const std::string& name, Labels labels, const std::vector<Change>& changes) {
  Series series{name, std::move(labels), std::chrono::hours(1), {}};
  for (const auto& [from, value] : changes) {
    if (!series.segments.empty()) series.segments.back().last = second(from) - Nanos{1};
    series.segments.push_back({.from = second(from), .last = second(100), .value = value});
  }
  return series;
}

// Zone c of three is cut off from second 10 to 70; the record ends at 100.
class GeneralQuantities : public testing::Test {
 protected:
  [[nodiscard]] std::optional<double> value(const std::string& id) const { return measured(id).value; }
  [[nodiscard]] Value measured(const std::string& id) const {
    const std::vector<Value> values = measured_run().general;
    const auto quantities = general_quantities();
    const auto found = std::ranges::find(quantities, id, &Quantity::id);
    EXPECT_NE(found, quantities.end()) << id;
    return values.at(static_cast<std::size_t>(found - quantities.begin()));
  }
  [[nodiscard]] MeasuredRun measured_run() const {
    JudgeContext context;
    context.variables["replicas"] = 2;
    context.phases = {
        {"baseline", second(0), second(10)}, {"cut", second(10), second(70)}, {"recovery", second(70), second(100)}};
    std::vector<NodeRecord> nodes(2);
    nodes[0].name = "a1";
    nodes[0].zone = "a";
    nodes[1].name = "c1";
    nodes[1].zone = "c";
    return measure_run(context, {"c"}, nodes, series_);
  }

  std::vector<Series> series_;
};

TEST_F(GeneralQuantities, WhatWasNotObservedHasNoValue) {
  for (const Quantity& quantity : general_quantities()) {
    EXPECT_EQ(measured(quantity.id), Value{}) << quantity.id;
  }
}

TEST_F(GeneralQuantities, EveryConditionIsRead) {
  for (const Quantity& quantity : general_quantities()) EXPECT_THAT(quantity.title, Not(IsEmpty()));
  EXPECT_THAT(general_signals(), Contains("member.state"));
  EXPECT_THAT(general_signals(), Contains("coordinator.leads"));
  EXPECT_THAT(general_signals(), Not(Contains("net.rtt_ms")));
}

TEST(EndedEarly, HasNoValueForWhatDependsOnTheLengthOfTheFaults) {
  MeasuredRun run{.verdicts = {},
                  .general = std::vector<Value>(general_quantities().size(), {.value = 7}),
                  .own = {{"shop", std::vector<Value>(5, {.value = 7})}}};
  run.general.front() = {.not_within = 60};  // until members are marked unreachable
  leave_out_totals(run);
  EXPECT_TRUE(run.general.front().record_ended);
  const auto of = [&](const std::string& id) {
    const auto found = std::ranges::find(general_quantities(), id, &Quantity::id);
    return run.general.at(static_cast<std::size_t>(found - general_quantities().begin())).value;
  };
  EXPECT_EQ(of("master-elected"), 7);
  EXPECT_EQ(of("duplicates"), 7);  // counts from the heal
  EXPECT_EQ(of("apps-missing"), std::nullopt);
  EXPECT_EQ(of("lost-writes"), std::nullopt);
  EXPECT_EQ(run.own.at("shop"), (std::vector<Value>{{}, {.value = 7}, {.value = 7}, {}, {.value = 7}}));
}

TEST_F(GeneralQuantities, TimesCountFromTheFaultAndFromTheHeal) {
  series_ = {
      signal("member.state", {{"node", "c1"}, {"zone", "c"}, {"seen_by", "a1"}}, {{0, 1}, {17.5, 0}, {72.25, 1}}),
      // Reports of the zone about itself do not count.
      signal("member.state", {{"node", "c1"}, {"zone", "c"}, {"seen_by", "c1"}}, {{0, 1}}),
      signal("coordinator.leads", {{"node", "c1"}, {"zone", "c"}}, {{0, 1}, {14, 0}}),
      signal("coordinator.leads", {{"node", "a1"}, {"zone", "a"}}, {{0, 0}, {13, 1}}),
      signal("app.answers", {{"zone", "a"}, {"instance", "1"}}, {{0, 1}}),
      signal("app.answers", {{"zone", "c"}, {"instance", "2"}}, {{0, 1}, {75, 0}}),
      signal("app.answers", {{"zone", "b"}, {"instance", "3"}}, {{30, 1}})};
  EXPECT_EQ(value("members-unreachable"), 7.5);
  EXPECT_EQ(value("coordinator-elected"), 3);
  EXPECT_EQ(value("two-coordinators"), 1);
  EXPECT_EQ(value("coordinator-leaderless"), 0);
  EXPECT_EQ(value("apps-rescheduled"), 20);
  EXPECT_EQ(value("members-returned"), 2.25);
  EXPECT_EQ(value("duplicates"), 5);  // not those during the partition
  EXPECT_EQ(value("apps-missing"), 0);
}

TEST_F(GeneralQuantities, AnElectionAfterTheHealIsNoFailover) {
  series_ = {signal("master.leads", {{"node", "a1"}, {"zone", "a"}}, {{0, 1}, {71, 0}, {73, 1}})};
  EXPECT_EQ(value("master-elected"), 0);
  EXPECT_EQ(value("master-leaderless"), 2);
}

TEST_F(GeneralQuantities, WhatNeverHappenedIsNotWithinTheRecord) {
  series_ = {signal("member.state", {{"node", "c1"}, {"zone", "c"}, {"seen_by", "a1"}}, {{0, 1}})};
  EXPECT_EQ(measured("members-unreachable"), (Value{.not_within = 90}));
}

TEST_F(GeneralQuantities, AnUnknownValueIsNotZero) {
  series_ = {signal("coordinator.serves", {{"node", "a1"}}, {{0, 1}})};
  EXPECT_EQ(value("coordinator-silent"), 0);
  series_.front().segments.push_back({second(40), second(40), std::nullopt});
  EXPECT_EQ(value("coordinator-silent"), std::nullopt);
}

TEST_F(GeneralQuantities, WhatStillHoldsAtTheEndIsALowerBound) {
  series_ = {signal("coordinator.serves", {{"node", "a1"}}, {{0, 1}, {80, 0}, {90, 1}, {95, 0}})};
  EXPECT_EQ(measured("coordinator-silent"), (Value{.value = 15, .record_ended = true}));
}

TEST_F(GeneralQuantities, LostWritesAreThoseAtTheEnd) {
  series_ = {signal("write.lost", {{"node", "a1"}}, {{0, 0}, {90, 2}}),
             signal("write.lost", {{"node", "c1"}}, {{0, 0}, {95, 1}}),
             signal("write.read_back", {{"node", "a1"}}, {{0, 0}, {96, 1}})};
  EXPECT_EQ(value("lost-writes"), 3);
  series_.back().segments.pop_back();  // not everything was read back
  EXPECT_EQ(value("lost-writes"), std::nullopt);
}

// Each node and the controller, which is in no zone, asks the service.
TEST_F(GeneralQuantities, OwnSignalsAreComparedByHowLongTheyWereUnhealthyAndHowFast) {
  series_ = {signal("shop.ok", {{"node", "a1"}, {"zone", "a"}}, {{0, 1}, {20, 0}, {50, 1}}),
             signal("shop.ok", {}, {{0, 1}, {45, 0}, {55, 1}}),
             // A zone that is cut off need not reach the service before the heal.
             signal("shop.ok", {{"node", "c1"}, {"zone", "c"}}, {{0, 1}, {10, 0}, {74, 1}}),
             signal("shop.latency_ms", {{"node", "a1"}, {"zone", "a"}},
                    {{0, 900}, {12, 3}, {14, 250}, {16, 3}, {18, 251}, {20, 4}})};
  const MeasuredRun run = measured_run();
  EXPECT_EQ(run.own.at("shop"), (std::vector<Value>{{.value = 35}, {.value = 4}, {.value = 4}, {}, {}}));

  std::vector<std::string> shown;
  MeasuredRun run_without = run;
  run_without.own.clear();
  const std::vector<std::vector<MeasuredRun>> sides{{run}, {run_without}};
  for (const QuantityValues& values : quantities_of(sides)) {
    if (!values.quantity.id.starts_with("signal.")) continue;
    EXPECT_EQ(values.sides[1], std::vector<Value>(1)) << "a run without the signal says nothing of it";
    shown.push_back(fmt::format("{}: {} {}", values.quantity.title, *values.sides[0][0].value, values.quantity.unit));
  }
  EXPECT_THAT(shown, testing::ElementsAre("shop was unhealthy outside the isolated zones during the fault: 35 s",
                                          "shop was unhealthy after the heal: 4 s",
                                          "shop latency during the fault, median: 4 ms"));
}

TEST_F(GeneralQuantities, TheNumberOfAnOwnSignalIsItsMeanOverTime) {
  series_ = {signal("errors.value", {}, {{0, 900}, {10, 30}, {16, 0}, {70, 2}})};
  EXPECT_EQ(measured_run().own.at("errors"), (std::vector<Value>{{}, {}, {}, {.value = 3}, {.value = 2}}));
}

Check verdict(const std::string& expectation, VerdictKind outcome, std::optional<double> measured,
              std::optional<double> bound, std::optional<double> watched = 100) {
  Check record;
  record.expectation = record.title = expectation;
  record.verdict = outcome;
  record.unit = watched ? "s" : "";
  record.measured = measured;
  record.bound = bound;
  if (measured && bound) record.margin = *bound - *measured;
  record.watched = watched;
  return record;
}

MeasuredRun run_with(std::vector<Check> verdicts) {
  return {.verdicts = std::move(verdicts), .general = std::vector<Value>(general_quantities().size()), .own = {}};
}

const QuantityValues* find(const std::vector<QuantityValues>& all, const std::string& id) {
  const auto found = std::ranges::find(all, id, [](const QuantityValues& values) { return values.quantity.id; });
  return found == all.end() ? nullptr : &*found;
}

TEST(Quantities, AnExpectationIsComparedByItsOutcomeAndItsTime) {
  const std::vector<std::vector<MeasuredRun>> sides{
      {run_with({verdict("up", VerdictKind::kConfirmed, 3.2504, 10)}),
       run_with({verdict("up", VerdictKind::kRefuted, 12, 10)})},
      {run_with({verdict("up", VerdictKind::kRefuted, {}, 10)}),
       run_with({verdict("up", VerdictKind::kInconclusive, {}, 10, 7)}),
       run_with({verdict("up", VerdictKind::kInconclusive, {}, 10)}), run_with({})}};
  const auto quantities = quantities_of(sides);
  const auto* const outcome = find(quantities, "expectation.up");
  ASSERT_NE(outcome, nullptr);
  EXPECT_EQ(outcome->sides[0], (std::vector<Value>{{.value = 0}, {.value = 1}}));
  EXPECT_EQ(outcome->sides[1], (std::vector<Value>{{.value = 1}, {}, {}, {}}));
  const auto* const time = find(quantities, "time.up");
  ASSERT_NE(time, nullptr);
  EXPECT_EQ(time->sides[0][0].value, 3.25);  // to the clock's resolution
  EXPECT_EQ(time->sides[0][1].value, 12);
  EXPECT_EQ(time->sides[1], (std::vector<Value>{{.not_within = 10}, {.not_within = 7, .record_ended = true}, {}, {}}));
}

TEST(Quantities, TimesOfZonequakeItselfAreLeftOut) {
  const auto is_timed = [](const std::string& condition) {
    Check record = verdict("it", VerdictKind::kConfirmed, 1, 10);
    record.condition = condition;
    const std::vector<std::vector<MeasuredRun>> sides{{run_with({record})}};
    return find(quantities_of(sides), "time.it") != nullptr;
  };
  EXPECT_FALSE(is_timed("min(increase(write.attempted{zone=cut})) >= 2"));
  EXPECT_FALSE(is_timed("min(net.reachable) == 1"));
  EXPECT_TRUE(is_timed("min(increase(write.acknowledged)) >= 2"));
  EXPECT_TRUE(is_timed("min(net.reachable) == 1 and min(master.serves) == 1"));
}

TEST(Failures, IncludeViolationsThatFailNoRunButNoNotes) {
  std::vector runs{run_with({verdict("up", VerdictKind::kKnownDeviation, {}, 10)})};
  runs[0].invariants.violations = {{.code = Invariant::kWritesLost, .text = "lost", .documented = "w=1"},
                                   {.code = Invariant::kNeedlessElection, .text = "deposed"},
                                   {.code = Invariant::kTwoLeaders, .text = "two"}};
  const std::vector<Failure> failures = failures_of(runs);
  ASSERT_EQ(failures.size(), 3U);
  EXPECT_EQ(failures[0].id, "invariant.writes-lost");
  EXPECT_EQ(failures[1].id, "invariant.needless-election");
  EXPECT_EQ(failures[2].id, "expectation.up");
  EXPECT_TRUE(std::ranges::none_of(failures, &Failure::fails_run));
  runs[0].expected_invariants = {Invariant::kNeedlessElection};
  EXPECT_TRUE(failures_of(runs).at(1).fails_run);
}

TEST(Quantities, WorstValuesAreComparedWhereTheBoundIsTheSame) {
  const auto side = [](double measured, double bound) {
    return std::vector{run_with({verdict("few", VerdictKind::kRefuted, measured, bound, std::nullopt)})};
  };
  const auto same = quantities_of(std::vector{side(3, 1), side(1, 1)});
  const auto* const worst = find(same, "worst.few");
  ASSERT_NE(worst, nullptr);
  EXPECT_TRUE(worst->quantity.more_is_worse);
  EXPECT_EQ(find(quantities_of(std::vector{side(3, 1), side(3, 2)}), "worst.few"), nullptr);
  EXPECT_EQ(find(quantities_of(std::vector{side(1, 1), side(1, 1)}), "worst.few"), nullptr);
}

TEST(Quantities, WorstValuesAreInTheUnitOfTheirExpectation) {
  const auto unit_of = [](CheckKind kind, const std::string& condition) {
    std::vector<std::vector<MeasuredRun>> sides;
    for (const double measured : {7.0, 129.0}) {
      Check slow = verdict("slow", VerdictKind::kRefuted, measured, 5, std::nullopt);
      slow.kind = kind;
      slow.condition = condition;
      sides.push_back({run_with({slow})});
    }
    return quantities_of(sides).back().quantity.unit;
  };
  EXPECT_EQ(unit_of(CheckKind::kAlways, "max(shop.latency_ms) < 5"), "ms");
  EXPECT_EQ(unit_of(CheckKind::kNever, "min(write.latency_ms) > 5"), "ms");
  EXPECT_EQ(unit_of(CheckKind::kAlways, "sum(app.answers) <= 5"), "");
}

TEST(Quantities, NameTheCoordinatorIfThereIsOnlyOne) {
  const auto title_with = [](std::set<std::string> coordinators) {
    MeasuredRun run = run_with({});
    run.general.assign(run.general.size(), Value{.value = 1});
    run.coordinators = std::move(coordinators);
    const std::vector<std::vector<MeasuredRun>> sides(2, std::vector<MeasuredRun>{run});
    return find(quantities_of(sides), "coordinator-silent")->quantity.title;
  };
  EXPECT_THAT(title_with({"redis"}), testing::HasSubstr("redis"));
  EXPECT_EQ(title_with({"etcd", "redis"}), title_with({}));
}

TEST(Quantities, CountFailedRequestsUnlessTheyAreIncomplete) {
  const auto measured = [](ObjectiveOutcome first) {
    ServiceResult shop{.service = {.name = "shop"}, .stages = {}};
    for (const ObjectiveOutcome outcome : {first, ObjectiveOutcome::kMet})
      shop.stages.push_back({.stage = {{}, {}, /*has_fault=*/true}, .outcome = outcome, .failed = 20});
    MeasuredRun run = run_with({});
    count_failed_requests({&shop, 1}, run);
    return run;
  };
  std::vector<MeasuredRun> runs{measured(ObjectiveOutcome::kMissed), measured(ObjectiveOutcome::kNotObserved),
                                measured(ObjectiveOutcome::kMissed)};
  leave_out_totals(runs.back());
  const std::vector<QuantityValues> quantities = quantities_of({&runs, 1});
  EXPECT_THAT(find(quantities, "failed.shop.during-fault")->sides.at(0),
              testing::ElementsAre(Value{.value = 40}, Value{}, Value{}));
}

TEST(Quantities, NothingIsComparedTwice) {
  const std::size_t unreachable_after = 0;
  ASSERT_EQ(general_quantities()[unreachable_after].id, "members-unreachable");
  const auto run = [&](double expectation_time, Value general) {
    MeasuredRun measured_run = run_with({verdict("given-up", VerdictKind::kConfirmed, expectation_time, 10)});
    measured_run.general[unreachable_after] = general;
    return std::vector{measured_run};
  };
  const auto has = [](const std::vector<std::vector<MeasuredRun>>& sides) {
    return find(quantities_of(sides), "members-unreachable") != nullptr;
  };
  EXPECT_FALSE(has({run(3, {.value = 3}), run(4, {.value = 4})}));
  EXPECT_TRUE(has({run(3, {.value = 3}), run(4, {.value = 5})}));
  // Only an expectation says that the event should have happened.
  EXPECT_FALSE(has({run(3, {.value = 3}), run(4, {.not_within = 60})}));
}

}  // namespace
}  // namespace zq::comparison
