// Which stores `zonequake failover` finds, and which steps they get.
#include <gmock/gmock.h>

#include "controller/platforms/compose/cluster.h"
#include "controller/run/offline_plan.h"
#include "controller/run/services/service_progress.h"
#include "controller/survive/steps.h"
#include "controller/survive/url_services.h"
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
    return find_used_stores(cluster_, names, project.run(), ServersOnUsualPorts());
  }

  Result<std::vector<SurviveStep>> steps(const FailoverSpec& failover, const std::string& fault = "all") const {
    return failover_steps(cluster_, {.faults = {fault}, .failover = failover}, {.found = {stores_}});
  }

  std::vector<std::string> summary_of(const FailoverSpec& failover) const {
    std::vector<std::string> lines;
    for (const auto all = steps(failover).value(); const SurviveStep& step : all) {
      const Plan plan = plan_offline(step.experiment, cluster_, {}).value().plan;
      lines.push_back(fmt::format("{} {} {} {}", step.place, step.fault,
                                  format_duration(plan.faults.at(0).window.until),
                                  step.why_not.empty() ? fmt::to_string(fmt::join(step.like, "+")) : "left out"));
    }
    return lines;
  }

  Cluster cluster_;
  std::vector<UsedStore> stores_{{"db", "db-1", {StoreProtocol::kPostgres}}};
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
  EXPECT_THAT(check_store_names(cluster_, {"dbb"}).error().message, HasSubstr("'db'"));
}

TEST_F(FailoverSteps, HaveAnOldPrimaryOnlyWhereAStoreCanBeReadOnly) {
  stores_.push_back({"api", "api-1"});
  EXPECT_THAT(summary_of({}),
              ElementsAre("db name-moves 20s Aurora+RDS", "db same-address-silent 20s ", "db old-primary 20s Aurora",
                          "db same-address 20s Cloud SQL", "api name-moves 20s ", "api same-address-silent 20s ",
                          "api same-address 20s "));
  stores_.erase(stores_.begin());
  EXPECT_THAT(steps({}, "old-primary").error().message, HasSubstr("none of the chosen failovers applies to api"));
}

TEST_F(FailoverSteps, FollowTheProvidersThatOfferTheStore) {
  stores_.push_back({"cache", "cache-1", {StoreProtocol::kRedis}});
  EXPECT_THAT(summary_of({.providers = {"RDS"}}), ElementsAre("db name-moves 20s RDS"));
  EXPECT_THAT(summary_of({.providers = {"cloud-sql", "elasticache"}, .away = std::nullopt}),
              ElementsAre("db same-address 1m00s Cloud SQL", "cache old-primary 10s ElastiCache",
                          "cache name-moves 10s ElastiCache"));
  EXPECT_THAT(steps({.providers = {"arora"}}).error().message, HasSubstr("'aurora'"));
}

TEST_F(FailoverSteps, SayWhenANameCannotMove) {
  stores_.front().facts.why_name_stays = "its clients know its address";
  EXPECT_THAT(summary_of({}), ElementsAre("db name-moves 20s left out", "db same-address-silent 20s ",
                                          "db old-primary 20s left out", "db same-address 20s Cloud SQL"));
  EXPECT_THAT(steps({}, "name-moves").error().message, HasSubstr("its clients know its address"));
}

TEST_F(FailoverSteps, BeginTheTimeToRecoverWhenTheOldAnswerHasExpired) {
  for (const auto& [fault, from] : {std::pair("same-address", 20s), {"name-moves", 25s}, {"old-primary", 30s}}) {
    const Plan plan = plan_offline(steps({}, fault).value().at(0).experiment, cluster_, {}).value().plan;
    const std::vector<ServiceStage> stages = planned_stages(plan, MonoTime());
    ASSERT_EQ(stages.size(), 2U) << fault;
    EXPECT_TRUE(plan.expects_outage);
    EXPECT_EQ(stages.back().from, MonoTime() + from) << fault;
  }
}

TEST_F(FailoverSteps, AreNoZoneFaults) {
  for (const auto all = survive_steps(cluster_, {.faults = {"all"}}).value(); const SurviveStep& step : all)
    EXPECT_TRUE(step.experiment.failovers().empty()) << step.fault;
}

}  // namespace
}  // namespace zq
