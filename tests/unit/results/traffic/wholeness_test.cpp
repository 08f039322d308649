#include "results/verdict/services/wholeness.h"

#include <gmock/gmock.h>

#include <random>

#include "results/diagnosis/diagnosis_text.h"
#include "results/traffic/lasting_damage.h"
#include "tests/unit/results/traffic/sampled_project.h"

namespace zq {
namespace {

using test::balanced_project;
using test::SampledProject;
using testing::ElementsAre;

std::vector<std::string> wholeness_of(SampledProject project) {
  std::vector<std::string> texts;
  for (const Check& check : check_wholeness(project.run()))
    texts.push_back(check.subject + " " + std::string(to_string(check.verdict)));
  return texts;
}

// Three members of a store, of which the apps use the second. The first listens until `listens_until`.
SampledProject project_with_store(int listens_until, std::uint32_t after, int end = SampledProject::kHeal + 152) {
  SampledProject project = balanced_project({{"vault1", "a"}, {"vault2", "b"}, {"vault3", "c"}}, {10, 0, 10}, end);
  for (const std::string member : {"vault1", "vault2", "vault3"})
    project.listen(member, 8201, "vault", SampledProject::kStart, member == "vault1" ? listens_until : end);
  project.call("app2", "vault2", 8201, {});
  project.call("vault2", "vault3", 8201, {});
  project.call("vault2", "vault1", 8201, {10, 0, after});
  return project;
}

TEST(Wholeness, HoldsIfAllIsAsBefore) {
  EXPECT_THAT(wholeness_of(balanced_project()), ElementsAre("cluster confirmed"));
  EXPECT_THAT(wholeness_of(project_with_store(1000, 10)), ElementsAre("cluster confirmed"));
}

TEST(Wholeness, AUsedServerMustListenAgainAndHaveItsPeers) {
  EXPECT_THAT(wholeness_of(project_with_store(0, 0)), ElementsAre("vault1 refuted"));
  EXPECT_THAT(wholeness_of(project_with_store(1000, 0)), ElementsAre("vault1 refuted"));
  EXPECT_THAT(wholeness_of(project_with_store(0, 0, 100)), ElementsAre("vault1 inconclusive")) << "it may be slow";
}

std::vector<ExplainedFailure> explain_damage(SampledProject project) {
  project.run().verdicts = check_wholeness(project.run());
  return explain_failures(project.run());
}

TEST(Wholeness, AServerThatStaysAwayIsExplainedByItsLogAndGetsNoRemedy) {
  EXPECT_THAT(explain_damage(project_with_store(1000, 10)), testing::IsEmpty());
  SampledProject project = project_with_store(0, 0);
  const std::string line = "error: the store is sealed";
  project.run().logs.patterns = {
      {"vault1", "vault1", "", "vault1", line, line, SampledProject::at(SampledProject::kHeal + 3), {1}}};
  const std::vector<ExplainedFailure> failures = explain_damage(project);
  ASSERT_EQ(failures.size(), 1U);
  EXPECT_EQ(failures[0].title, "Why vault1 is not whole again");
  EXPECT_THAT(failures[0].suspects.at(0).log, testing::HasSubstr("sealed"));
  EXPECT_EQ(failures[0].suspects.at(0).remedy, "");
}

TEST(Wholeness, AWorkerThatStillWaitsIsExplainedByItsConnection) {
  SampledProject project = balanced_project({{"worker", "b"}, {"queue", "a"}});
  project.listen("queue", 6379, "redis-server");
  project.call("app2", "queue", 6379, {});
  project.call("worker", "queue", 6379, {30, 0, 1});
  for (ConnectionGroup& group : project.run().connections.groups) {
    if (group.node != "worker" || group.at_mono_ns < SampledProject::at(0)) continue;
    group.sent = group.received = 0;
    group.stalled = 1;
  }
  project.run().failovers = {{"queue"}};
  EXPECT_EQ(explain_damage(project).at(0).diagnosis.suspects.at(0).kind, CauseKind::kDeadConnection);
}

TEST(Wholeness, APortThatOnlyTheLeaderHasMayMove) {
  for (const bool has_successor : {true, false}) {
    SampledProject project = project_with_store(1000, 10);
    project.listen("vault1", 2888, "vault", SampledProject::kStart, 0);
    project.call("vault2", "vault1", 2888, {10, 0, 0});
    if (has_successor) project.listen("vault3", 2888, "vault", 8);
    EXPECT_THAT(wholeness_of(project), ElementsAre(has_successor ? "cluster confirmed" : "vault1 refuted"));
  }
}

TEST(Wholeness, AServerThatNoRequestUsesMayStayAway) {
  SampledProject project = balanced_project({{"admin", "a"}, {"monitor", "b"}});
  project.listen("admin", 9000, "php", SampledProject::kStart, 0);
  project.call("monitor", "admin", 9000, {1, 0, 0});
  project.end_program("admin", InstanceTrouble::kCrash);
  EXPECT_THAT(wholeness_of(project), ElementsAre("cluster confirmed"));
}

TEST(Wholeness, ASurvivorMustNotCrashButAJobMayEnd) {
  const auto after_end = [](const std::string& node, InstanceTrouble trouble) {
    SampledProject project = balanced_project({{"job", "b"}}, {10, 0, 10}, 100);
    project.end_program(node, trouble);
    return wholeness_of(project);
  };
  EXPECT_THAT(after_end("job", InstanceTrouble::kCrash), ElementsAre("job refuted"));
  EXPECT_THAT(after_end("job", InstanceTrouble::kExit), ElementsAre("cluster confirmed"));
  EXPECT_THAT(after_end("job", InstanceTrouble::kRestart), ElementsAre("cluster confirmed"));
  EXPECT_THAT(after_end("app2", InstanceTrouble::kExit), ElementsAre("app2 refuted"));
}

TEST(Wholeness, AnInstanceGetsItsShareAgainUnlessItWasAStandbyOrItsCallersKeepTheirConnections) {
  EXPECT_THAT(wholeness_of(balanced_project({}, {10, 0, 1})), ElementsAre("app1 refuted"));
  EXPECT_THAT(wholeness_of(balanced_project({}, {1, 0, 0})), ElementsAre("cluster confirmed"));
  SampledProject pooled = balanced_project({}, {10, 0, 0});
  for (ConnectionGroup& group : pooled.run().connections.groups) group.opened = 0;
  EXPECT_THAT(wholeness_of(pooled), ElementsAre("cluster confirmed"));
}

TEST(Wholeness, AMemberThatIsTurnedAwayAgainAndAgainHasNoPeers) {
  SampledProject project = project_with_store(1000, 1);
  for (ConnectionGroup& group : project.run().connections.groups) {
    if (group.peer_node != "vault1" || group.at_mono_ns < SampledProject::at(0)) continue;
    group.opened = 1;
    group.established = 0;
    group.sent = group.received = 0;
  }
  EXPECT_THAT(wholeness_of(project), ElementsAre("vault1 refuted"));
}

TEST(Wholeness, TheFormerLeaderOfAPairNeedNotRejoin) {
  const auto after_failover = [](std::uint32_t moved, bool has_third) {
    SampledProject project = balanced_project({{"db1", "a"}, {"db2", "b"}, {"db3", "c"}});
    for (const char* const server : {"db1", "db2", "db3"}) project.listen(server, 5432, "postgres");
    project.call("app2", "db1", 5432, {10, 0, 10 - moved});
    project.call("app2", "db2", 5432, {0, moved, moved});
    project.call("db2", "db1", 5432, {10, 0, 0});
    if (has_third) project.call("db3", "db1", 5432, {10, 0, 0});
    return wholeness_of(project);
  };
  EXPECT_THAT(after_failover(10, false), ElementsAre("cluster confirmed"));
  EXPECT_THAT(after_failover(0, false), ElementsAre("db1 refuted")) << "it still leads, without a replica";
  EXPECT_THAT(after_failover(10, true), ElementsAre("db1 refuted")) << "a cluster takes its members back";
}

TEST(Wholeness, AWorkerMustConnectAgain) {
  for (const std::uint32_t after : {0U, 1U}) {
    SampledProject project = balanced_project({{"worker", "a"}, {"queue", "c"}});
    project.listen("queue", 6379, "redis-server");
    project.call("app2", "queue", 6379, {});
    project.call("worker", "queue", 6379, {30, 0, after});
    EXPECT_THAT(wholeness_of(project), ElementsAre(after == 0 ? "worker refuted" : "cluster confirmed"));
  }
}

TEST(Wholeness, AWorkerMustLeaveASilentConnectionAndAnOldPrimary) {
  const auto after_failover = [](const FailoverRecord& record, std::uint32_t replies) {
    SampledProject project = balanced_project({{"worker", "b"}, {"queue", "a"}});
    project.listen("queue", 6379, "redis-server");
    project.call("app2", "queue", 6379, {});
    project.call("worker", "queue", 6379, {30, 0, 1});
    for (ConnectionGroup& group : project.run().connections.groups) {
      if (group.node == "worker" && group.at_mono_ns > SampledProject::at(0)) group.sent = group.received = replies;
    }
    project.run().failovers = {record};
    return wholeness_of(project);
  };
  EXPECT_THAT(after_failover({"queue"}, 4), ElementsAre("cluster confirmed"));
  EXPECT_THAT(after_failover({"queue"}, 0), ElementsAre("worker refuted"));
  FailoverRecord demoted{"queue", {.moves_name = true, .resets_connections = true}};
  demoted.old_primary.last_refusals["worker"] = mono_from_ns(SampledProject::at(SampledProject::kHeal + 10));
  EXPECT_THAT(after_failover(demoted, 4), ElementsAre("cluster confirmed"));
  demoted.old_primary.last_refusals["worker"] = mono_from_ns(SampledProject::at(SampledProject::kHeal + 150));
  EXPECT_THAT(after_failover(demoted, 4), ElementsAre("worker refuted"));
}

TEST(Wholeness, AWorkerWithAnotherConnectionMustReturnToTheWorkThatItShared) {
  const auto with_second_worker = [](std::uint32_t before) {
    SampledProject project = balanced_project({{"worker1", "a"}, {"worker2", "b"}, {"queue", "c"}, {"locks", "c"}});
    project.listen("queue", 4222, "nats-server");
    project.call("app2", "queue", 4222, {});
    project.call("worker1", "queue", 4222, {10, 0, 0});
    project.call("worker1", "locks", 6379, {1, 0, 1});
    project.call("worker2", "queue", 4222, {before, 20, 20});
    return wholeness_of(project);
  };
  EXPECT_THAT(with_second_worker(10), ElementsAre("worker1 refuted"));
  EXPECT_THAT(with_second_worker(0), ElementsAre("cluster confirmed")) << "it led, and stands by now";
}

TEST(Wholeness, IsUndecidedIfAProgramHasEndedInsideAContainerThatTheRequestsUse) {
  for (const std::string node : {"app1", "app2", "admin"}) {
    SampledProject project = balanced_project({{"admin", "b"}});
    project.end_program(node, InstanceTrouble::kExit);
    project.run().instances.all.back().workload_kind = kProgramKind;
    project.run().instances.all.back().owner = "python3 in " + node;
    EXPECT_THAT(wholeness_of(project), ElementsAre(node == "admin" ? "cluster confirmed" : node + " inconclusive"));
  }
}

TEST(Wholeness, ClientsMayStickToTheServerThatTookThemOver) {
  SampledProject project = balanced_project({}, {10, 0, 0});
  for (ConnectionGroup& group : project.run().connections.groups) {
    if (group.at_mono_ns > SampledProject::at(0))
      group.sent = group.received = group.opened = SampledProject::kEach * (group.peer_node == "app2" ? 20 : 10);
  }
  EXPECT_THAT(wholeness_of(project), ElementsAre("cluster confirmed"));
}

// An agent that is lost takes all its samples of a time with it.
TEST(Wholeness, MissingSamplesNeverTurnDamageIntoAPass) {
  constexpr unsigned kSeed = 113;
  std::mt19937 random(kSeed);
  for (int round = 0; round < 60; ++round) {
    SampledProject project =
        round % 3 == 0 ? balanced_project({}, {10, 0, 0}) : project_with_store(round % 3 * 999 - 999, 0);
    RecordedConnections& connections = project.run().connections;
    for (std::size_t losses = 1 + (random() % 3); losses > 0; --losses) {
      const std::string node = project.run().nodes.at(random() % project.run().nodes.size()).name;
      const std::int64_t from = SampledProject::at(static_cast<double>(random() % 200) - 20);
      const auto is_missing = [&](const auto& record) { return record.node == node && record.at_mono_ns >= from; };
      std::erase_if(connections.samples, is_missing);
      std::erase_if(connections.groups, is_missing);
      std::erase_if(connections.listeners, is_missing);
    }
    EXPECT_THAT(wholeness_of(project), testing::Not(testing::Contains("cluster confirmed"))) << "round " << round;
  }
}

}  // namespace
}  // namespace zq
