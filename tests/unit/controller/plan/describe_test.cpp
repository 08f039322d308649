#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "results/records/recorded_plan.h"
#include "tests/support/golden.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)

struct Example {
  Cluster cluster = three_zones();
  Experiment experiment;
  Plan plan;
};

Example example() {
  Example result;
  add_system(result.cluster, "zk", "role:master");
  result.experiment =
      experiment({phase("partition", "60s",
                        {fault(FaultKind::kPartition, "cut", "!cut"), fault(FaultKind::kOneWay, "zone:a", "zone:c")}),
                  phase("failure", "90s", {fault(ProcessVerb::kKill, "cut", {}, Nanos{500'000'000})})});
  result.experiment.select.push_back({"cut", selector("zone:b")});
  auto plan = plan_of(result.cluster, result.experiment);
  if (!plan) ADD_FAILURE() << plan.error().message;
  if (plan) result.plan = *std::move(plan);
  return result;
}

TEST(DescribePlan, GoldenPlan) {
  const Example it = example();
  test::expect_golden("plan.txt", describe_plan(it.plan, it.cluster, it.experiment));
}

TEST(DescribePlan, JsonHoldsThePlausibleMaximaWhichOlderPlansLack) {
  const Example it = example();
  const SystemSettings zk{.bounds = {{"start_max", {{"start_ms", SettingOrigin::kAssumed}}}},
                          .maxima = {{"start_max", 9}}};
  auto document = nlohmann::json::parse(plan_to_json(it.plan, it.cluster, {{"zk", zk}}));
  EXPECT_EQ(RecordedPlan::parse(document.dump()).settings.at("zk").maxima, zk.maxima);
  document.erase("plausible_maxima");
  const RecordedPlan older = RecordedPlan::parse(document.dump());
  EXPECT_TRUE(older.unreadable.empty());
  EXPECT_GT(plausible_maxima({{"start_max", 1}}, older.settings).at("start_max"), 86'400);
}

TEST(DescribePlan, JsonHoldsTheWholePlan) {
  const Example it = example();
  const auto document = nlohmann::json::parse(plan_to_json(it.plan, it.cluster));
  EXPECT_EQ(document["groups"].size(), 3U);
  EXPECT_EQ(document["groups"][1]["nodes"], (std::vector<std::string>{"b1", "b2"}));
  for (const auto& entry : document["groups"][1]["schedule"]) {
    EXPECT_EQ(entry["windows"], nlohmann::json::parse(R"([{"from_ns": 0, "until_ns": 60000000000}])"));
    EXPECT_EQ(entry["segments"], nlohmann::json::parse(R"([{"from_ns": 0, "until_ns": 60000000000,
                                                           "scope": {}, "treatment": "drop"}])"));
  }
  ASSERT_EQ(document["groups"][1]["schedule"].size(), 4U);
  EXPECT_EQ(document["groups"][1]["schedule"][2]["direction"], "ingress");
  EXPECT_EQ(document["groups"][1]["schedule"][1]["peer"], 2);
  EXPECT_EQ(document["processes"], nlohmann::json::parse(R"([{"what": "kill", "nodes": ["b1", "b2"],
      "system": "", "hook": "", "at_ns": 60500000000, "undo_at_ns": 150000000000}])"));
  EXPECT_EQ(document["address_map"].size(), 6U);
  EXPECT_EQ(document["address_map"][2]["prefix"], "10.66.2.1");
  EXPECT_EQ(document["address_map"][2]["group"], 1);
  EXPECT_EQ(document["phases"][2]["down"], (std::vector<std::string>{"b1", "b2"}));
  EXPECT_EQ(document["phases"][2]["kill_after_ns"], 500'000'000);
  EXPECT_EQ(document["selections"]["cut"], (std::vector<std::string>{"b1", "b2"}));
  EXPECT_EQ(document["path_targets"]["a1"], (std::vector<std::string>{"a2", "b1", "b2", "c1", "c2"}));
  EXPECT_EQ(document["blast"]["pairs_impaired"], 20);
  EXPECT_EQ(document["blast"]["quorum_at_risk"], (std::vector<std::string>{"zk"}));
  EXPECT_EQ(document["fault_end_ns"], 150'000'000'000);
}

// "everything dropped" would mislead without the list of exemptions.
TEST(DescribePlan, NamesWhatNoFaultTouches) {
  Example it = example();
  it.cluster.exempt = {
      {.prefix = std::nullopt, .protocol = "tcp", .port = 22, .why = "the operators' way in", .position = {}}};
  EXPECT_THAT(describe_plan(it.plan, it.cluster, it.experiment),
              testing::HasSubstr("everything dropped\n  exempt from all faults: tcp port 22 "
                                 "(the operators' way in)\n"));
  EXPECT_EQ(nlohmann::json::parse(plan_to_json(it.plan, it.cluster)).at("exempt").at(0),
            "tcp port 22 (the operators' way in)");
}

TEST(DescribePlan, LongListsAreCutShort) {
  Cluster cluster = three_zones();
  for (unsigned i = 3; i < 20; ++i) {
    add_node(cluster, fmt::format("a{}", i), "a", {"agent"}, {fmt::format("10.66.1.{}", i)});
  }
  const Experiment quiet = experiment({});
  const auto plan = plan_of(cluster, quiet);
  ASSERT_TRUE(plan);
  const std::string text = describe_plan(*plan, cluster, quiet);
  EXPECT_THAT(text, testing::HasSubstr("a1, a2, b1, b2, c1, c2, a3, a4 and 15 more"));
  EXPECT_THAT(text, testing::HasSubstr("  no packets are affected\n"));
}

TEST(DescribePlan, DescribesWhatIsBetweenTheZonesOfATestbedAnyway) {
  Cluster cluster = three_zones();
  const Experiment quiet = experiment({});
  const auto plan = plan_of(cluster, quiet);
  ASSERT_TRUE(plan);
  EXPECT_THAT(describe_plan(*plan, cluster, quiet), testing::Not(testing::HasSubstr("testbed")));
  Impairment far;
  far.delay = std::chrono::milliseconds(50);
  cluster.testbed = TestbedSpec{"recipe.toml", {{"a", "b", far, {}}}, {}};
  EXPECT_THAT(describe_plan(*plan, cluster, quiet), testing::HasSubstr("  a <-> b: delay 50ms\n"));
  const auto document = nlohmann::json::parse(plan_to_json(*plan, cluster));
  EXPECT_EQ(document["environment"], nlohmann::json::parse(R"([{"between": ["a", "b"], "impairment": "delay 50ms"}])"));
}

TEST(DescribePlan, DescribesWhatTheRunWritesAndLaunches) {
  Example it = example();
  EXPECT_THAT(describe_plan(it.plan, it.cluster, it.experiment), testing::Not(testing::HasSubstr("writes")));
  ExperimentClient writes;
  writes.system = "coordinator";
  ExperimentClient launches;
  launches.kind = LoadKind::kLaunches;
  launches.system = "zk";
  launches.every = std::chrono::seconds(1);
  launches.from = selector("zone:b");
  it.experiment.clients = {writes, launches};
  const std::string text = describe_plan(it.plan, it.cluster, it.experiment);
  EXPECT_THAT(text, testing::HasSubstr("\nValues that the run writes, reads back after the heal, and removes\n"
                                       "  one every 100ms into zk from each of a1, b1, c1\n\n"));
  EXPECT_THAT(text,
              testing::HasSubstr("  one every 1s through zk from each of b1, b2\n"
                                 "  each keeps at most 8 tasks of 16 MiB on an agent, and 25 % of its free room\n\n"));
}

TEST(DescribePlan, NamesBoundsThatEndAfterTheRecord) {
  Example it = example();
  Expectation bounded;
  bounded.id = "b-is-unreachable";
  bounded.during = "failure";
  bounded.temporal = Temporal::kEventually;
  bounded.within = seconds("unreachable_max + 80s");
  bounded.hold = std::chrono::seconds(30);
  it.experiment.expectations = {bounded};
  const Nanos left = it.plan.phases.back().until - it.plan.phases[2].from;
  const double fits = to_seconds(left) - 80;
  EXPECT_THAT(find_late_bounds(it.plan, it.experiment, {{"unreachable_max", fits}}), testing::IsEmpty());
  EXPECT_THAT(find_late_bounds(it.plan, it.experiment, {}), testing::IsEmpty()) << "the bound is unknown";
  EXPECT_THAT(find_late_bounds(it.plan, it.experiment, {{"unreachable_max", fits + 5}}),
              testing::ElementsAre(testing::HasSubstr(
                  "'b-is-unreachable' can be confirmed but never refuted: its time limit expires 5s after")));
}

TEST(EvaluateNumber, CalculatesAndRefusesWhatIsNotANumber) {
  const std::map<std::string, double> timers{{"lease", 2}};
  EXPECT_DOUBLE_EQ(*evaluate_number(seconds("lease * 3 + 1m - 500ms"), timers), 65.5);
  EXPECT_DOUBLE_EQ(*evaluate_number(seconds("min(lease, 1s) / 4"), timers), 0.25);
  EXPECT_DOUBLE_EQ(*evaluate_number(seconds("-lease + 5"), timers), 3);
  const auto zero = evaluate_number(seconds("1s / (lease - 2s)"), timers);
  ASSERT_FALSE(zero);
  EXPECT_EQ(zero.error().code, ErrorCode::kInput);
  EXPECT_THAT(zero.error().message, testing::HasSubstr("division by zero"));
  const auto signal = evaluate_number(seconds("1s + sum(app.answers)"), timers);
  ASSERT_FALSE(signal);
  EXPECT_EQ(signal.error().code, ErrorCode::kInput);
  EXPECT_THAT(signal.error().message, testing::HasSubstr("not known before the run"));
  const auto unknown = evaluate_number(seconds("1s + leese"), timers);
  ASSERT_FALSE(unknown);
  // The text starts at column 10 of the file.
  EXPECT_THAT(unknown.error().message, testing::HasSubstr("experiment.toml:9:15"));
  EXPECT_FALSE(evaluate_number(Expression{}, timers));
}

TEST(CheckTimes, FindsEachNameThatNoSystemProvides) {
  Experiment single = experiment({phase("cut", "leader_exit + 5s", {})});
  Expectation elected;
  elected.within = seconds("2 * elektion_max");
  single.expectations = {elected};
  EXPECT_THAT(bounds_of(single), testing::ElementsAre("elektion_max", "leader_exit"));
  EXPECT_TRUE(check_times(single, {{"elektion_max", 1}, {"leader_exit", 1}}));
  const Status mistyped = check_times(single, {{"election_max", 1}, {"leader_exit_max", 1}});
  ASSERT_FALSE(mistyped);
  EXPECT_EQ(mistyped.error().code, ErrorCode::kInput);
  EXPECT_THAT(mistyped.error().message, testing::HasSubstr("did you mean 'leader_exit_max'?"));
  // The text starts at column 10 of the file.
  EXPECT_THAT(mistyped.error().message,
              testing::HasSubstr("experiment.toml:9:14: the cluster's systems provide no bound or variable "
                                 "'elektion_max'; did you mean 'election_max'?"));
}

}  // namespace
}  // namespace zq
