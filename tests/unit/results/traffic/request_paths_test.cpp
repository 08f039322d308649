#include "results/traffic/request_paths.h"

#include <gmock/gmock.h>

#include "agent/base/list.h"
#include "results/traffic/risks.h"
#include "tests/unit/results/traffic/sampled_project.h"

namespace zq {
namespace {

using test::balanced_project;
using test::SampledProject;
using testing::ElementsAre;
using testing::IsEmpty;

// `web` gets the requests and uses db2. `lost` is the only node of zone a.
SampledProject project_that_loses(const std::string& lost) {
  SampledProject project({{"web", "never-lost"}, {"db2", "b"}, {lost, "a"}});
  project.enter_at("web", 8000);
  project.listen("db2", 5432, "postgres");
  project.call("web", "db2", 5432, {});
  return project;
}

bool has_hit(SampledProject project) { return has_hit_used_program(project.run(), scene_after_heal(project.run())); }

std::set<std::string> balancers_of(SampledProject project) {
  return find_balancers(project.run(), scene_after_heal(project.run()));
}

std::vector<RiskKind> kinds_of_risks(SampledProject project) {
  std::vector<RiskKind> kinds;
  for (const Risk& risk : find_risks(project.run())) kinds.push_back(risk.kind);
  return kinds;
}

TEST(RequestPaths, AFaultMattersIfItTakesAUsedProgramOrItsReplicaOrPeer) {
  EXPECT_TRUE(has_hit(balanced_project()));
  SampledProject admin = project_that_loses("admin");
  admin.listen("admin", 9000, "php");
  EXPECT_FALSE(has_hit(admin));
  SampledProject replica = project_that_loses("db1");
  replica.listen("db1", 5432, "postgres");
  EXPECT_TRUE(has_hit(replica));
  SampledProject peer = project_that_loses("standby");
  peer.listen("standby", 5432, "postgres");
  peer.call("standby", "db2", 5432, {10, 0, 10});
  EXPECT_TRUE(has_hit(peer));
  SampledProject unsampled = balanced_project();
  unsampled.run().connections = {};
  EXPECT_FALSE(has_hit(unsampled));
}

TEST(RequestPaths, ABalancerConnectsToOnePortInSeveralZones) {
  EXPECT_THAT(balancers_of(balanced_project()), ElementsAre("proxy"));
  SampledProject project = project_that_loses("cache");
  project.run().plan.services.at(0).target = "redis://web:6379";
  project.listen("cache", 6379, "redis-server");
  project.call("web", "cache", 6379, {});
  EXPECT_THAT(balancers_of(project), IsEmpty());
  project.call("web", "db2", 6379, {0, 1, 0});
  EXPECT_THAT(balancers_of(project), ElementsAre("web")) << "a backup that only the fault shows";
  project.run().plan.services.at(0).target = "http://web/";
  EXPECT_THAT(balancers_of(project), IsEmpty()) << "Redis cannot answer its requests, so it is an application";
}

TEST(RequestPaths, AProxyIsFoundOnlyIfAServerBehindItWasLost) {
  const auto proxy_of = [](SampledProject project) {
    const ServiceStage& stage = project.run().result.services.at(0).stages.at(0).stage;
    return find_proxy_of_lost_server(project.run(), "shop", stage).value_or(Party()).node;
  };
  EXPECT_EQ(proxy_of(balanced_project()), "proxy");
  EXPECT_EQ(proxy_of(project_that_loses("admin")), "");
}

TEST(RisksOfPass, AWorkerThatDoesNothingButWaitIsToldFromOneThatGoesOn) {
  for (const bool has_other_work : {false, true}) {
    SampledProject project = balanced_project({{"queue1", "a"}, {"queue2", "b"}, {"worker", "b"}, {"mail", "c"}});
    for (const char* const queue : {"queue1", "queue2"}) project.listen(queue, 6379, "redis-server");
    project.call("app2", "queue1", 6379, {10, 0, 10});
    project.call("app2", "queue2", 6379, {0, 10, 0});
    project.call("worker", "queue1", 6379, {10, 0, 10}, SampledProject::Use::kKeptConnection,
                 [](ConnectionGroup& group) { group.established = 1; });
    if (has_other_work) project.call("worker", "mail", 25, {});
    EXPECT_THAT(kinds_of_risks(project), ElementsAre(has_other_work ? RiskKind::kStillWaiting : RiskKind::kOnlyWaited));
  }
}

TEST(RisksOfPass, AServerOnTheSamePortReplacesALostOneOnlyIfItDoesItsWork) {
  for (const std::uint32_t rate : {10U, 20U}) {
    SampledProject project = balanced_project({{"cache", "a"}, {"sessions", "b"}});
    for (const char* const server : {"cache", "sessions"}) project.listen(server, 6379, "redis-server");
    project.call("app2", "cache", 6379, {10, 0, 10}, SampledProject::Use::kKeptConnection,
                 [](ConnectionGroup& group) { group.dropped = group.attempts = 4; });
    project.call("app2", "sessions", 6379, {10, rate, 10});
    EXPECT_EQ(kinds_of_risks(project), rate == 10 ? std::vector{RiskKind::kStillWaiting} : std::vector<RiskKind>());
  }
}

TEST(RisksOfPass, AnInstanceThatIsOnlyCheckedIsReplacedEvenIfTheLoadHasFallen) {
  for (const std::uint64_t attempts : {1U, 10U}) {
    SampledProject project = balanced_project({{"search1", "a"}, {"search2", "b"}});
    for (const char* const server : {"search1", "search2"}) project.listen(server, 9200, "java");
    project.call("app2", "search1", 9200, {10, 0, 10}, SampledProject::Use::kKeptConnection,
                 [&](ConnectionGroup& group) { group.dropped = group.attempts = attempts * SampledProject::kEach; });
    project.call("app2", "search2", 9200, {10, 10, 10});
    EXPECT_EQ(kinds_of_risks(project), attempts == 1 ? std::vector<RiskKind>() : std::vector{RiskKind::kStillWaiting});
  }
}

TEST(RisksOfPass, CallsToALostPeerAreNoRisk) {
  for (const std::string program : {"beam.smp", "node"}) {
    SampledProject project = balanced_project({{"broker1", "a"}, {"broker2", "b"}});
    project.listen("broker1", 25672, "beam.smp");
    project.listen("broker2", 25672, program);
    project.call("app2", "broker2", 25672, {});
    project.call("broker2", "broker1", 25672, {10, 0, 10}, SampledProject::Use::kKeptConnection,
                 [](ConnectionGroup& group) { group.dropped = group.attempts = 4; });
    EXPECT_EQ(contains(kinds_of_risks(project), RiskKind::kStillWaiting), program == "node");
  }
}

TEST(RisksOfPass, ANewNeedOfTheLostZoneAndANewErrorCallForALongerFault) {
  SampledProject project = balanced_project({{"tokens", "a"}});
  const auto logs = [&](const std::string& node, std::size_t seconds = SampledProject::kHeal) {
    SampledProject logging = project;
    logging.call("proxy", "app1", 8000, {0, 0, 0}, SampledProject::Use::kKeptConnection,
                 [](ConnectionGroup& group) { group.dropped = group.attempts = 4; });
    logging.run().logs.patterns = {{.node = node,
                                    .source = "log",
                                    .owner = node,
                                    .example = "error: cannot renew the lease",
                                    .first_mono_ns = SampledProject::at(1),
                                    .counts = std::vector<std::uint32_t>(seconds, 1)}};
    return kinds_of_risks(logging);
  };
  EXPECT_THAT(logs("app2"), ElementsAre(RiskKind::kRepeatedError));
  EXPECT_THAT(logs("app2", SampledProject::kHeal + 150), ElementsAre(RiskKind::kLastingError));
  EXPECT_FALSE((Risk{RiskKind::kLastingError, "app2", ""}.may_fail_later()));
  EXPECT_THAT(logs("proxy"), IsEmpty()) << "it checks the health of a lost server";
  project.call("app2", "tokens", 443, {0, 0, 0}, SampledProject::Use::kKeptConnection,
               [](ConnectionGroup& group) { group.dropped = group.attempts = 4; });
  EXPECT_THAT(kinds_of_risks(project), ElementsAre(RiskKind::kKeptFailing));
}

}  // namespace
}  // namespace zq
