#include "controller/systems/marathon/workloads.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "tests/unit/controller/systems/mesos/mesos_support.h"

namespace zq::test::marathon_workloads {
namespace {

// /shop/web has a health check, and a healthy instance on each of two agents.
class MarathonWorkload : public testing::Test {
 protected:
  MarathonWorkload() {
    cluster_.apps[0].owner = {AppOwner::kGroupApp, "/shop/web"};
    adapter_ = make_adapter(cluster_, cluster_.systems[1]).value();
    report();
  }
  void report(NodeId leader = kM1, const char* query = "marathon/group-apps/shop") {
    samples_ = adapter_->interpret(answer(leader, query, R"({"apps":[)" + app_.dump() + "]}"));
    expect_known_names(samples_);
  }
  std::optional<double> on_first_agent(const char* signal) const {
    return value_of(samples_, signal, Labels{{"node", cluster_.nodes[kA1].name}});
  }
  bool has_restarts() const { return std::ranges::count(samples_, signals::kAppRestarts, &Sample::signal) > 0; }

  Cluster cluster_ = mesos_cluster({"web"});
  std::unique_ptr<Adapter> adapter_;
  std::vector<Sample> samples_;
  nlohmann::json app_ = nlohmann::json::parse(R"({"id":"/shop/web","instances":2,"healthChecks":[{"protocol":"HTTP"}],
    "unreachableStrategy":{"inactiveAfterSeconds":300,"expungeAfterSeconds":600},"tasks":[
    {"id":"1","host":"10.77.0.31","slaveId":"S1","state":"TASK_RUNNING","healthCheckResults":[{"alive":true}]},
    {"id":"2","host":"10.77.0.32","slaveId":"S2","state":"TASK_RUNNING","healthCheckResults":[{"alive":true}]}]})");
  nlohmann::json& task_ = app_["tasks"][0];
};

TEST_F(MarathonWorkload, IsReadyWhileItRunsAndIsHealthy) {
  EXPECT_EQ(value_of(samples_, signals::kAppDesired, {}), 2);
  EXPECT_EQ(on_first_agent(signals::kAppReady), 1);
  task_["state"] = "TASK_UNREACHABLE";
  report();
  EXPECT_EQ(on_first_agent(signals::kAppReady), 0);
  task_["state"] = "TASK_RUNNING";
  task_["healthCheckResults"][0] = {{"alive", false}, {"lastFailure", "2026-12-28T06:46:56.599Z"}};
  report();
  EXPECT_EQ(on_first_agent(signals::kAppReady), 0);
  task_.erase("state");
  report();
  EXPECT_EQ(on_first_agent(signals::kAppReady), std::nullopt);
  EXPECT_FALSE(has_restarts());
}

TEST_F(MarathonWorkload, KeepsItsInstancesThroughAnElection) {
  task_.erase("healthCheckResults");
  report(kM2);
  EXPECT_EQ(on_first_agent(signals::kAppReady), std::nullopt);
  EXPECT_FALSE(has_restarts());
  task_["id"] = "3";
  report(kM1);
  EXPECT_EQ(on_first_agent(signals::kAppReady), 0);
  EXPECT_EQ(on_first_agent(signals::kAppRestarts), 1);
}

TEST_F(MarathonWorkload, IsNotDownBecauseAPartitionedLeaderLostSightOfIt) {
  task_["healthCheckResults"][0] = {{"alive", false}, {"lastFailure", "2026-12-28T06:46:56.599Z"}};
  report();
  task_.erase("healthCheckResults");
  report(kM2);
  EXPECT_EQ(on_first_agent(signals::kAppReady), std::nullopt);
}

TEST_F(MarathonWorkload, DoesNotRestartWhenASurplusInstanceEnds) {
  app_["instances"] = 1;
  task_["state"] = "TASK_KILLING";
  report();
  EXPECT_FALSE(has_restarts());
}

TEST_F(MarathonWorkload, DesiresNothingOnceItIsDeleted) {
  app_["id"] = "/shop/other";
  report();
  EXPECT_EQ(value_of(samples_, signals::kAppDesired, {}), 0);
}

TEST_F(MarathonWorkload, IsPlacedOnceAllAppsAndPodsAreKnown) {
  report(kM1, "marathon/apps");
  EXPECT_NE(adapter_->placement().value().incomplete, "");
  adapter_->interpret(answer(kM1, "marathon/pods", "[]"));
  const PodPlacement placement = adapter_->placement().value();
  EXPECT_TRUE(placement.app_nodes().contains(kA1));
  EXPECT_EQ(placement.hosts.at(0).pods.at(0).toleration, 300);
  EXPECT_EQ(placement.hosts.at(0).pods.at(0).killed_after, 180);
}

TEST_F(MarathonWorkload, CountsOnceInMesosHoweverManyContainersItHas) {
  const auto mesos = make_adapter(cluster_, cluster_.systems[0]).value();
  nlohmann::json tasks, of_agent, event{{"type", "SUBSCRIBED"}};
  for (const char* const id : {"shop_web.instance-1.app", "shop_web.instance-1.proxy", "shop_web.instance-2.app"}) {
    tasks.push_back(nlohmann::json::parse(R"({"name":"c","state":"TASK_RUNNING","framework_id":{"value":"F"},
      "agent_id":{"value":"S1"}})"));
    tasks.back()["task_id"]["value"] = id;
  }
  of_agent["get_tasks"]["launched_tasks"] = event["subscribed"]["get_state"]["get_tasks"]["tasks"] = tasks;
  mesos->interpret(answer(kA1, "mesos/agent-id", R"({"get_agent":{"agent_info":{"id":{"value":"S1"}}}})"));
  const Labels there{{"zone", cluster_.nodes[kA1].zone}, {"state", "running"}};
  EXPECT_EQ(value_of(mesos->interpret(answer(kA1, "mesos/state", of_agent.dump())), signals::kAppInstances, there), 2);
  EXPECT_EQ(value_of(mesos->interpret(answer(kM1, "mesos/events", event.dump())), signals::kAppInstances, there), 2);
}

TEST_F(MarathonWorkload, HasOnlyItsOwnMesosTasks) {
  const AppNames names = AppNames::of_all_schedulers(cluster_);
  EXPECT_EQ(names.app_of_task("shop_web.instance-1._app.1", "web.shop"), "web");
  EXPECT_FALSE(names.app_of_task("shop_web.v2.instance-1._app.1", "web.v2.shop"));
  EXPECT_EQ(names.app_of_task("shop_web.04d809ca-55c7-4e4f-9eae-aecd3fa3db0a", "web.shop"), "web");
  EXPECT_FALSE(names.app_of_task("shop_web.v2.04d809ca-55c7-4e4f-9eae-aecd3fa3db0a", "web.v2.shop"));
  EXPECT_EQ(instance_of_task("shop_web.instance-1.proxy.1"), "shop_web.instance-1");
}

}  // namespace
}  // namespace zq::test::marathon_workloads
