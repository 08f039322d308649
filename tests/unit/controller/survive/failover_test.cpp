// Which stores `zonequake failover` finds, and which steps they get.
#include <gmock/gmock.h>

#include "controller/platforms/compose/cluster.h"
#include "controller/run/offline_plan.h"
#include "controller/run/services/service_progress.h"
#include "controller/survive/failover/store_search.h"
#include "controller/survive/steps.h"
#include "controller/survive/survive_plan.h"
#include "controller/survive/url_services.h"
#include "controller/systems/files.h"
#include "tests/unit/results/traffic/sampled_project.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

// Knows a server by its port, which the real one does not.
class ServersOnUsualPorts final : public FailoverMeans {
 public:
  Status check(const Cluster& /*cluster*/) const override { return {}; }
  Result<ServerFacts> inspect(const Cluster& /*cluster*/, const Node& /*node*/,
                              const std::set<std::uint16_t>& ports) const override {
    if (ports.contains(5432)) return ServerFacts{StoreProtocol::kPostgres};
    return ServerFacts{ports.contains(6379) ? StoreProtocol::kRedis : StoreProtocol::kUnknown};
  }
  Result<std::unique_ptr<StoreImitation>> imitate(const Cluster& /*cluster*/, const Node& /*store*/,
                                                  const Failover& /*failover*/) const override {
    return fail(ErrorCode::kUnavailable, "nothing runs");
  }
  Result<std::unique_ptr<MessageGate>> open_gate(const Cluster& /*cluster*/, const Node& /*store*/) const override {
    return fail(ErrorCode::kUnavailable, "nothing runs");
  }
};

class FailoverSteps : public testing::Test {
 protected:
  FailoverSteps() {
    nlohmann::json model{{"name", "shop"}};
    for (const char* const service : {"web", "api", "db", "cache", "stats", "cron"})
      model["services"][service] = {{"image", "any"}, {"networks", {{"default", nullptr}}}};
    cluster_ = compose::cluster_of("compose.yaml", "name = \"shop\"\n[compose]\nfiles = [\"compose.yaml\"]\n",
                                   {.model = model.dump()}, compose::planned_containers(model), {"http://web/"})
                   .value();
    cluster_.services = services_for_urls(cluster_, {"http://web/"}).value();
  }

  // The requests use db through api, and only keep a connection to cache. Only cron uses stats.
  Result<FoundStores> find(const std::vector<std::string>& names, std::uint32_t queries = 10) const {
    std::map<std::string, std::string> zones;
    for (const Node& node : cluster_.nodes) zones[node.name] = "b";
    test::SampledProject project(zones);
    project.enter_at("web-1", 80);
    for (const auto& [from, to, port] : {std::tuple("web-1", "api-1", 8000),
                                         {"api-1", "db-1", 5432},
                                         {"api-1", "cache-1", 6379},
                                         {"cron-1", "stats-1", 5432}}) {
      project.listen(to, static_cast<std::uint16_t>(port), "server");
      project.call(from, to, static_cast<std::uint16_t>(port), {});
    }
    for (ConnectionGroup& group : project.run().connections.groups) {
      if (group.peer_node == "cache-1" || (group.peer_node == "db-1" && queries == 0)) group.sent = group.received = 0;
    }
    return find_used_stores(cluster_, stores_named(cluster_, names).value(), project.run(), ServersOnUsualPorts());
  }

  Result<std::vector<SurviveStep>> steps(const FailoverSpec& failover, const std::string& fault = "all") const {
    return survive_steps(cluster_, {.faults = {fault}, .failover = failover}, {.found = {stores_}});
  }

  std::vector<std::string> summary_of(const FailoverSpec& failover) const {
    std::vector<std::string> lines;
    for (const auto all = steps(failover).value(); const SurviveStep& step : all) {
      const auto away = [&] { return format_duration(step.experiment.failovers().at(0)->lasts.value()); };
      lines.push_back(
          fmt::format("{} {} {}", step.place, step.fault,
                      step.why_not.empty() ? fmt::format("{} {}", away(), fmt::join(step.like, "+")) : "left out"));
    }
    return lines;
  }

  Cluster cluster_;
  std::vector<UsedStore> stores_{{"db", "db-1", ServerFacts{StoreProtocol::kPostgres}, false, "db"}};
};

TEST_F(FailoverSteps, AreForTheStoresThatTheRequestsUse) {
  const FoundStores found = find({}).value();
  EXPECT_THAT(names_of(found.stores), ElementsAre("db"));
  EXPECT_THAT(found.left_out.at("api"), HasSubstr("no known store"));
  EXPECT_THAT(found.left_out.at("cache"), HasSubstr("do not use it"));
  EXPECT_THAT(found.left_out.at("stats"), HasSubstr("do not use it"));
  EXPECT_THAT(find({}, 0).error().message, HasSubstr("the requests use no store"));
}

TEST_F(FailoverSteps, AreForAnyServerThatTheUserNames) {
  EXPECT_THAT(names_of(find({"api", "stats-1"}).value().stores), ElementsAre("api", "stats"));
  EXPECT_THAT(find({"cron"}).error().message, HasSubstr("no other container has called it"));
  EXPECT_THAT(stores_named(cluster_, {"dbb"}).error().message, HasSubstr("'db'"));
}

TEST_F(FailoverSteps, HaveAnOldPrimaryOnlyWhereAStoreCanBeReadOnly) {
  stores_.push_back({"api", "api-1", ServerFacts()});
  EXPECT_THAT(summary_of({}),
              ElementsAre("db name-moves 20s Aurora+RDS", "db same-address-silent 20s ", "db old-primary 20s Aurora",
                          "db same-address 20s Cloud SQL", "api name-moves 20s ", "api same-address-silent 20s ",
                          "api same-address 20s "));
  stores_.erase(stores_.begin());
  EXPECT_THAT(steps({}, "old-primary").error().message, HasSubstr("none of the chosen failovers applies to api"));
}

TEST_F(FailoverSteps, FollowTheProvidersThatOfferTheStore) {
  stores_.push_back({"cache", "cache-1", ServerFacts{StoreProtocol::kRedis}});
  EXPECT_THAT(summary_of({.providers = {"RDS"}}), ElementsAre("db name-moves 20s RDS"));
  EXPECT_THAT(summary_of({.providers = {"cloud-sql", "elasticache"}, .away = std::nullopt}),
              ElementsAre("db same-address 1m00s Cloud SQL", "cache old-primary 10s ElastiCache",
                          "cache name-moves 10s ElastiCache"));
  EXPECT_THAT(steps({.providers = {"arora"}}).error().message, HasSubstr("'aurora'"));
}

TEST_F(FailoverSteps, SayWhenANameCannotMove) {
  stores_.front().facts.value().why_name_stays = "its clients know its address";
  EXPECT_THAT(summary_of({}), ElementsAre("db name-moves left out", "db same-address-silent 20s ",
                                          "db old-primary left out", "db same-address 20s Cloud SQL"));
  EXPECT_THAT(steps({}, "name-moves").error().message, HasSubstr("its clients know its address"));
}

TEST_F(FailoverSteps, BeginTheTimeToRecoverWhenTheOldAnswerHasExpired) {
  for (const auto& [fault, from] : {std::pair("same-address", 20s), {"name-moves", 25s}, {"old-primary", 30s}}) {
    const Plan plan = plan_offline(steps({}, fault).value().at(0).experiment, cluster_, {}).value().plan;
    const std::vector<ServiceStage> stages = planned_stages(plan, MonoTime());
    ASSERT_EQ(stages.size(), 2U) << fault;
    EXPECT_TRUE(stages.front().lacks_store);
    EXPECT_EQ(stages.back().from, MonoTime() + from) << fault;
  }
}

TEST_F(FailoverSteps, CutMessagesOnlyAfterEnoughRequestsForAVerdict) {
  ServiceSpec& service = cluster_.services.at(0);
  service.steps.emplace_back().unique = {".body.id"};
  service.rate = 1;
  const Plan plan = plan_offline(steps({}, "lost-message").value().at(0).experiment, cluster_, {}).value().plan;
  EXPECT_EQ(plan.phases.back().until - plan.phases.back().from, 50s);
}

TEST_F(FailoverSteps, LeaveDoubledWritesUnjudgedUnlessTheReadBackCounts) {
  StepSpec& write = cluster_.services.at(0).steps.emplace_back();
  write.read_back.emplace_back();
  for (const char* const found : {"", ".body.copies"}) {
    write.found = found;
    SurviveAnswer answer{.spec = {.faults = {"lost-message"}, .failover = FailoverSpec()}};
    answer.steps.push_back(StepResult{steps({}, "lost-message").value().at(0)});
    ASSERT_TRUE(complete_answer(cluster_, answer));
    EXPECT_EQ(answer.not_judged.size(), write.found.empty() ? 1U : 0U);
  }
}

TEST_F(FailoverSteps, OfAManagedStoreComeWithTheLossOfItsZone) {
  const std::string zone = cluster_.find_node("db-1")->zone;
  SurviveSpec spec{.faults = {"isolate", "lossy"}, .managed = {{"db", ""}}};
  std::vector<std::string> failovers;
  for (const auto all = survive_steps(cluster_, spec, {.found = {stores_}}).value(); const SurviveStep& step : all) {
    EXPECT_EQ(step.experiment.failovers().size(), step.place == zone && step.fault == "isolate" ? 1U : 0U);
    if (!step.failover.empty()) failovers.push_back(step.failover);
  }
  EXPECT_THAT(failovers, ElementsAre("name-moves", "same-address-silent", "old-primary", "same-address"));

  spec = {.zones = {zone}, .managed = {{"db", "rds"}}};
  const std::vector<SurviveStep> steps = survive_steps(cluster_, spec, {.found = {stores_}}).value();
  ASSERT_EQ(steps.size(), 1U);
  const auto stages = planned_stages(plan_offline(steps[0].experiment, cluster_, {}).value().plan, MonoTime());
  ASSERT_EQ(stages.size(), 3U);
  EXPECT_TRUE(stages[0].lacks_store && stages[1].tests_survival());
  EXPECT_EQ(stages[1].from, MonoTime() + 25s);
  EXPECT_EQ(stages[1].until - stages[1].from, 30s + 45s) << "as without a failover";
  EXPECT_THAT(stages[1].lost,
              testing::AllOf(testing::Not(testing::IsEmpty()), testing::Not(testing::Contains("db-1"))));

  spec.managed["db"] = "azure";
  EXPECT_THAT(survive_steps(cluster_, spec, {.found = {stores_}}).error().message, HasSubstr("has no such store"));
}

constexpr const char* kStaging = R"(name = "staging"
service = [{ name = "web", http = "http://10.0.1.1/" }]
external = [{ name = "db", addresses = ["10.9.0.1"], kind = "database", zone = "a", backends = "none" },
            { name = "mail", addresses = ["10.9.0.2"] }]
[[region]]
name = "local"
zone = [{ name = "a", node = [{ name = "a1", addresses = ["10.0.1.1"], agent = "10.0.1.1:5798" }] },
        { name = "b", node = [{ name = "b1", addresses = ["10.0.2.1"], agent = "10.0.2.1:5798" }] }]
)";

std::vector<SurviveStep> steps_on_staging(const Cluster& cluster, const SurviveSpec& spec) {
  return survive_steps(cluster, spec, {.found = declared_stores(cluster, spec).value()}).value();
}

std::vector<Treatment> treatments_of(const Plan& plan, NodeId node, GroupId peer) {
  std::vector<Treatment> all;
  for (const FaultSegment& segment : plan.schedules[node].segments_for(Direction::kEgress, peer))
    all.push_back(segment.treatment);
  return all;
}

TEST(FailoverOnStaging, NeedsOnlyTheGatesOfTheClientsAndIsJudgedBeforeTheHeal) {
  const Cluster cluster = parse_cluster(kStaging, "staging.toml").value();
  SurvivePlan plan{{.faults = {"all"}, .failover = FailoverSpec()}};
  plan.facts.found = declared_stores(cluster, plan.spec).value();
  plan.steps = steps_on_staging(cluster, plan.spec);
  EXPECT_THAT(check_survive_plan(plan, cluster, nullptr).value(),
              testing::AllOf(HasSubstr("Not run: name-moves"), HasSubstr("Not run: old-primary"),
                             HasSubstr("holds its locks")));
  const Plan silent = plan_offline(plan.steps.at(1).experiment, cluster, {}).value().plan;
  EXPECT_THAT(treatments_of(silent, 1, silent.external_ids.first), ElementsAre(Treatment::kForget));
  EXPECT_THAT(treatments_of(silent, 1, silent.external_ids.first + 1), ElementsAre()) << "mail is no database";
  EXPECT_EQ(silent.fault_end(), 20s + 30s + 45s);
  EXPECT_EQ(planned_stages(silent, MonoTime()).at(1).from, MonoTime() + 20s);

  Cluster limited = cluster;
  limited.limits.max_fault_length = 1min;
  EXPECT_THAT(plan_offline(plan.steps.at(1).experiment, limited, {}).error().message, HasSubstr("max_fault_length"));
}

TEST(FailoverOnStaging, LeavesTheGateOfAStoreOnANodeAlone) {
  const Cluster cluster = parse_cluster(kStaging, "staging.toml").value();
  const auto steps = steps_on_staging(cluster, {.faults = {"same-address"}, .failover = FailoverSpec{{"b1"}}});
  const Plan plan = plan_offline(steps.at(0).experiment, cluster, {}).value().plan;
  EXPECT_THAT(treatments_of(plan, 0, plan.schedules[1].group), ElementsAre(Treatment::kForget));
  EXPECT_TRUE(plan.schedules[1].entries.empty());
}

TEST(FailoverOnStaging, KeepsAManagedStoreForTheSurvivorsOfItsZone) {
  const Cluster cluster = parse_cluster(kStaging, "staging.toml").value();
  const auto steps = steps_on_staging(cluster, {.zones = {"a"}, .managed = {{"10.9.0.1", "cloud-sql"}}});
  const Plan plan = plan_offline(steps.at(0).experiment, cluster, {}).value().plan;
  EXPECT_THAT(treatments_of(plan, 1, plan.external_ids.first), ElementsAre(Treatment::kForget));
  EXPECT_THAT(treatments_of(plan, 0, plan.external_ids.first), ElementsAre(Treatment::kDrop, Treatment::kForget));
  EXPECT_THAT(declared_stores(cluster, {.managed = {{"mail", ""}}}).error().message, HasSubstr("it has none"));
}

TEST(FailoverOnStaging, CutsNoNodeIfTheZoneHasOnlyTheStore) {
  const Cluster cluster = parse_cluster(kStaging, "staging.toml").value();
  const auto steps = steps_on_staging(cluster, {.zones = {"b"}, .managed = {{"b1", "cloud-sql"}}});
  const Plan plan = plan_offline(steps.at(0).experiment, cluster, {}).value().plan;
  EXPECT_THAT(treatments_of(plan, 0, plan.schedules[1].group), ElementsAre(Treatment::kForget));
  EXPECT_THAT(planned_stages(plan, MonoTime()).at(1).lost, testing::IsEmpty());
}

TEST_F(FailoverSteps, AreNoZoneFaults) {
  for (const auto all = survive_steps(cluster_, {.faults = {"all"}}).value(); const SurviveStep& step : all)
    EXPECT_TRUE(step.experiment.failovers().empty()) << step.fault;
}

}  // namespace
}  // namespace zq
