// Tests the assignment of faults to nodes, capability checks, and process faults.
#include <gmock/gmock.h>

#include "agent/base/capability.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)
using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

Experiment during(std::vector<Fault> faults) {
  return experiment({phase("x", "10s", std::move(faults)), phase("y", "10s")});
}

Fault impair(const Impairment& impairment, std::string_view a = "zone:a", std::string_view b = "zone:b") {
  Fault result = fault(FaultKind::kImpair, a, b);
  result.impairments = {impairment};
  return result;
}

Impairment delayed() {
  Impairment impairment;
  impairment.delay = 10ms;
  return impairment;
}

Cluster without_agents(const std::string& zone) {
  Cluster cluster = three_zones();
  for (Node& node : cluster.nodes) {
    if (node.zone == zone) node.agent = kNoAgent;
  }
  return cluster;
}

TEST(Placement, TheReceiverDoesItWhereTheSenderHasNoAgent) {
  const Cluster cluster = without_agents("b");
  const auto plan = plan_of(cluster, during({impair(delayed())}));
  ASSERT_TRUE(plan) << plan.error().message;
  const NodeSchedule& a = plan->schedules[0];
  ASSERT_EQ(a.entries.size(), 2U);
  for (const ScheduleEntry& entry : a.entries) {
    ASSERT_EQ(entry.segments.size(), 1U);
    EXPECT_EQ(entry.segments[0].treatment, Treatment::kImpair);
  }
  EXPECT_FALSE(plan->schedules[2].has_agent);
  EXPECT_THAT(plan->schedules[2].entries, IsEmpty());
  EXPECT_THAT(plan->schedules[2].path_targets, IsEmpty());
  EXPECT_THAT(a.path_targets, testing::Contains(2));
  EXPECT_THAT(describe_plan(*plan, cluster, during({})),
              HasSubstr("group 1 has no agent: receivers filter its packets"));
}

TEST(Placement, NodesWithAndWithoutAnAgentAreNoGroup) {
  Cluster cluster = three_zones();
  cluster.nodes[3].agent = kNoAgent;  // b2
  const auto plan = plan_of(cluster, during({fault(FaultKind::kPartition, "zone:a", "zone:b")}));
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_NE(plan->schedules[2].group, plan->schedules[3].group);
}

TEST(Placement, OneSideMustHaveAnAgent) {
  Cluster cluster = without_agents("b");
  cluster.nodes[0].agent = kNoAgent;  // a1
  const auto plan = plan_of(cluster, during({fault(FaultKind::kPartition, "zone:a", "zone:b")}));
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, ErrorCode::kInput);
  EXPECT_THAT(message_with_code(plan.error()),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "experiment.toml:20:1", "a1", "b1, b2"));
}

TEST(Placement, ACrossSectionIsDividedOverTheSendersAndTheirPeers) {
  Fault fault = impair({}, "zone:a", "zone:b | zone:c");
  fault.cross_section_bps = 80'000'000;
  // The other fault puts b and c into separate groups.
  const auto plan = plan_of(three_zones(), during({fault, impair(delayed(), "zone:b", "zone:c")}));
  ASSERT_TRUE(plan) << plan.error().message;
  const auto rate = [&](NodeId node, NodeId peer) {
    const ScheduleEntry* entry = find_entry(plan->schedules[node], Direction::kEgress, plan->schedules[peer].group);
    return plan->impairments[entry->segments[0].impairment].rate_bps;
  };
  EXPECT_EQ(rate(0, 2), 20'000'000U);  // 2 senders x 2 groups of peers
  EXPECT_EQ(rate(0, 4), 20'000'000U);
  EXPECT_EQ(rate(2, 0), 20'000'000U);  // 4 senders
  fault.cross_section_bps = 20'000;
  const auto small = plan_of(three_zones(), during({fault}));
  ASSERT_FALSE(small);
  EXPECT_THAT(message_with_code(small.error()), test::is_refusal(RefusalCode::kFaultNotEnforceable, "5000 bit/s"));
}

TEST(Placement, ZoneDownCutsTheZoneFromAllAndFromItself) {
  const Cluster cluster = three_zones();
  const auto plan = plan_of(cluster, during({fault(FaultKind::kZoneDown, "zone:b", {}, 2s)}));
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_EQ(plan->groups.size(), 2U);
  const NodeSchedule& b = plan->schedules[2];
  ASSERT_EQ(b.entries.size(), 8U) << "both groups, the outside and forwarded packets, both ways";
  for (const ScheduleEntry& entry : b.entries) {
    EXPECT_THAT(cut_windows(entry.segments), ElementsAre(Window{2s, 10s}));
  }
  ASSERT_EQ(plan->processes.size(), 1U);
  EXPECT_EQ(plan->processes[0].verb, ProcessVerb::kKill);
  EXPECT_EQ(plan->processes[0].at, 2s);
  EXPECT_EQ(plan->processes[0].undo_at, 10s);
  EXPECT_THAT(plan->phases[1].down, ElementsAre(2, 3));
  EXPECT_EQ(plan->phases[1].kill_after, 2s);
  EXPECT_EQ(plan->blast.pairs_impaired, 18U);  // 2 x 4 both ways, and 2 within
  EXPECT_THAT(plan->blast.zones_cut, ElementsAre("b"));
}

TEST(Placement, TooManyQueuesAreRefused) {
  Cluster cluster = three_zones();
  // 20 peers that are all treated differently, in 60 steps each.
  std::vector<Fault> faults;
  for (unsigned i = 0; i < 20; ++i) {
    add_node(cluster, fmt::format("c{}", i + 3), "c", {"agent"}, {fmt::format("10.67.0.{}", i)});
    Fault ramp = impair({}, "node:a1", fmt::format("node:c{}", i + 3));
    ramp.impairments.clear();
    for (unsigned step = 1; step <= 60; ++step) {
      ramp.impairments.emplace_back().delay = std::chrono::milliseconds(step);
    }
    faults.push_back(std::move(ramp));
  }
  const auto plan = plan_of(cluster, during(std::move(faults)));
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, ErrorCode::kRefused);
  EXPECT_THAT(message_with_code(plan.error()), test::is_refusal(RefusalCode::kExperimentTooLarge, "a1", "1200 queues"));
}

std::string lacking(const std::vector<Fault>& faults, const std::set<std::string>& present,
                    const Cluster& cluster = three_zones()) {
  const Experiment experiment = during(faults);
  const std::vector<std::set<std::string>> capabilities(cluster.nodes.size(), present);
  const auto plan = make_plan({cluster, experiment, {}, nullptr, capabilities});
  if (plan) return "";
  EXPECT_EQ(plan.error().code, ErrorCode::kRefused) << plan.error().message;
  return message_with_code(plan.error());
}

TEST(Capabilities, NodesThatLosePacketsByBeingArmedAreNamed) {
  const Cluster cluster = three_zones();
  const Experiment experiment = during({fault(FaultKind::kPartition, "zone:a", "zone:b")});
  std::vector<std::set<std::string>> capabilities(cluster.nodes.size(), {capability::kGate, capability::kTcx});
  const auto describe = [&] {
    const auto plan = make_plan({cluster, experiment, {}, nullptr, capabilities});
    return plan ? describe_plan(*plan, cluster, experiment) : message_with_code(plan.error());
  };
  EXPECT_THAT(describe(), Not(HasSubstr("Attaching")));
  capabilities[1].erase(capability::kTcx);
  EXPECT_THAT(describe(), HasSubstr("\nAttaching the packet filter\n  a2: the kernel lacks tcx"));
}

TEST(Capabilities, AreNamedWithNodeAndPurpose) {
  using namespace capability;  // NOLINT(google-build-using-namespace)
  const std::vector<Fault> delay{impair(delayed())};
  EXPECT_EQ(lacking(delay, {kGate, kQueues, kNetem}), "");
  EXPECT_EQ(lacking(delay, {kGate, kDelayLine}), "");
  EXPECT_THAT(lacking(delay, {kGate, kQueues, kHtb}),
              test::is_refusal(RefusalCode::kCapabilityMissing, "a1, a2, b1, b2: no netem", "no delay-line", "sends"));
  EXPECT_THAT(lacking(delay, {kGate, kDelayLine}, without_agents("b")),
              test::is_refusal(RefusalCode::kCapabilityMissing, "a1, a2: no netem,", "receives"));
  Impairment rate;
  rate.rate_bps = 1'000'000;
  EXPECT_EQ(lacking({impair(rate)}, {kGate, kQueues, kHtb}), "");
  EXPECT_THAT(lacking({impair(rate)}, {kGate, kQueues}),
              test::is_refusal(RefusalCode::kCapabilityMissing, "no htb", "rate"));
  EXPECT_THAT(lacking({impair(rate)}, {kGate, kHtb}),
              test::is_refusal(RefusalCode::kCapabilityMissing, "no queues", "rate"));
  Impairment corrupt;
  corrupt.corrupt = 0.1;
  EXPECT_THAT(lacking({impair(corrupt)}, {kGate, kDelayLine}),
              test::is_refusal(RefusalCode::kCapabilityMissing, "no netem", "corrupt"));
  Impairment loss;
  loss.loss = {LossModel::Kind::kRandom, {0.1}};
  EXPECT_EQ(lacking({impair(loss)}, {kGate}), "");
  Fault reject = fault(FaultKind::kPartition, "zone:a", "zone:b");
  EXPECT_EQ(lacking({reject}, {kGate}), "");
  reject.reject = true;
  EXPECT_THAT(lacking({reject}, {kGate}),
              test::is_refusal(RefusalCode::kCapabilityMissing, "no reject", "reject = true"));
}

TEST(Capabilities, OfProcessesOutsideATestbed) {
  using namespace capability;  // NOLINT(google-build-using-namespace)
  Cluster cluster = three_zones();
  cluster.testbed.reset();
  cluster.limits = {.max_zones_cut = 3U, .quorum_loss = true, .node_kills = true};
  add_system(cluster, "zk", "role:master");
  cluster.systems[0].units = {{"", "zookeeper.service"}};
  const Fault pause = fault(ProcessVerb::kPause, "node:b1");
  EXPECT_THAT(lacking({pause}, {kGate, kSystemd}, cluster),
              test::is_refusal(RefusalCode::kCapabilityMissing, "b1: no freezer", "pause"));
  EXPECT_THAT(lacking({pause}, {kGate, kFreezer}, cluster),
              test::is_refusal(RefusalCode::kCapabilityMissing, "b1: no systemd", "unit"));
  EXPECT_EQ(lacking({pause}, {kGate, kFreezer, kSystemd}, cluster), "");
  EXPECT_EQ(lacking({fault(ProcessVerb::kKill, "node:b1")}, {kGate, kSystemd}, cluster), "");
}

TEST(Capabilities, ClientsNeedTheirProgramWhereTheyRun) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  Experiment experiment = during({fault(FaultKind::kPartition, "zone:a", "zone:b")});
  std::vector<std::set<std::string>> capabilities(cluster.nodes.size(), {capability::kGate, capability::kLoadProgram});
  capabilities[0] = {capability::kGate};  // a1
  const auto refusal = [&](ExperimentClient client) {
    experiment.clients = {std::move(client)};
    const auto plan = make_plan({cluster, experiment, {}, nullptr, capabilities});
    return plan ? "" : message_with_code(plan.error());
  };
  ExperimentClient writes;
  writes.system = "zk";
  EXPECT_THAT(refusal(writes),
              test::is_refusal(RefusalCode::kCapabilityMissing, "a1: no zonequake-load", "[[client]]"));
  ExperimentClient bulk;
  bulk.kind = LoadKind::kBulk;
  bulk.from = selector("zone:a");
  bulk.to = selector("zone:b");
  EXPECT_THAT(refusal(bulk), test::is_refusal(RefusalCode::kCapabilityMissing, "a1: no zonequake-load", "[[client]]"));
  std::swap(bulk.from, bulk.to);
  EXPECT_EQ(refusal(bulk), "") << "the receiving agent needs nothing";
}

TEST(Processes, StepsHaveTheirUndoingAndNodesTogether) {
  Fault through = fault(ProcessVerb::kStop, "zone:a", {}, 1s);
  through.through = "y";
  Fault restart = fault(ProcessVerb::kRestart, "zone:c", {}, 3s);
  Fault pause = fault(ProcessVerb::kPause, "node:b1", {}, 2s);
  pause.lasts = 4s;
  const auto plan = plan_of(three_zones(), during({through, restart, pause}));
  ASSERT_TRUE(plan) << plan.error().message;
  ASSERT_EQ(plan->processes.size(), 3U);
  EXPECT_EQ(plan->processes[0].verb, ProcessVerb::kStop);
  EXPECT_THAT(plan->processes[0].nodes, ElementsAre(0, 1));
  EXPECT_EQ(plan->processes[0].undo_at, 20s);
  EXPECT_EQ(plan->processes[1].verb, ProcessVerb::kPause);
  EXPECT_EQ(plan->processes[1].undo_at, 6s);
  EXPECT_EQ(plan->processes[2].verb, ProcessVerb::kRestart);
  EXPECT_EQ(plan->processes[2].undo_at, plan->processes[2].at);
  EXPECT_THAT(plan->phases[1].down, ElementsAre(0, 1));
  EXPECT_THAT(plan->phases[2].down, ElementsAre(0, 1));
  EXPECT_EQ(plan->fault_end(), 20s);
}

TEST(Processes, ANodeIsActedUponByOneFaultAtATime) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "all");
  add_system(cluster, "etcd", "all");
  cluster.systems[1].kind = "etcd";
  const auto plan = [&](const Fault& first, const Fault& second) {
    const auto made = plan_of(cluster, during({first, second}));
    return made ? "planned" : message_with_code(made.error());
  };
  Fault kill = fault(ProcessVerb::kKill, "zone:b");
  Fault pause = fault(ProcessVerb::kPause, "node:b1", {}, 2s);
  EXPECT_THAT(plan(kill, pause), test::is_refusal(RefusalCode::kFaultsConflict, "b1"));
  kill.lasts = 2s;
  EXPECT_EQ(plan(kill, pause), "planned");
  kill.lasts.reset();
  kill.system = "zk";
  pause.system = "etcd";
  EXPECT_EQ(plan(kill, pause), "planned");
  pause.system = "zookeeper";  // the kind of the same
  EXPECT_THAT(plan(kill, pause), test::is_refusal(RefusalCode::kFaultsConflict, "b1"));
  // Equal ones are one.
  const Fault down = fault(FaultKind::kZoneDown, "zone:b");
  const auto twice = plan_of(cluster, during({fault(ProcessVerb::kKill, "node:b1"), down}));
  ASSERT_TRUE(twice) << twice.error().message;
  EXPECT_EQ(twice->processes.size(), 1U);
}

TEST(Processes, VotersWithoutAgentsAreNotUpUnlessNoFaultCanReachAnyVoter) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");  // a1, b1, c1
  const auto blast = [&] { return plan_of(cluster, during({fault(ProcessVerb::kPause, "node:a2")})).value().blast; };
  cluster.nodes[0].agent = cluster.nodes[2].agent = kNoAgent;
  EXPECT_THAT(blast().quorum_at_risk, testing::ElementsAre("zk"));
  cluster.nodes[4].agent = kNoAgent;
  EXPECT_THAT(blast().quorum_at_risk, testing::IsEmpty());
  EXPECT_THAT(blast().quorum_not_counted, testing::ElementsAre("zk"));
}

TEST(Processes, TheDeadDoNotVote) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");  // a1, b1, c1
  const auto at_risk = [&](std::vector<Fault> faults) {
    const auto plan = plan_of(cluster, during(std::move(faults)));
    EXPECT_TRUE(plan) << plan.error().message;
    return plan && !plan->blast.quorum_at_risk.empty();
  };
  EXPECT_FALSE(at_risk({fault(ProcessVerb::kPause, "node:a1")}));
  EXPECT_TRUE(at_risk({fault(ProcessVerb::kPause, "node:a1 | node:b1")}));
  EXPECT_TRUE(at_risk({fault(FaultKind::kZoneDown, "zone:a"), fault(ProcessVerb::kStop, "node:b1")}));
  EXPECT_TRUE(at_risk({fault(ProcessVerb::kRestart, "role:master")}));
  // The pauses do not overlap, as a pause ends on time; a restart counts until its phase ends.
  Fault first = fault(ProcessVerb::kPause, "node:a1");
  first.lasts = 2s;
  const Fault second = fault(ProcessVerb::kPause, "node:b1", {}, 3s);
  EXPECT_FALSE(at_risk({first, second}));
  EXPECT_TRUE(at_risk({fault(ProcessVerb::kRestart, "node:a1"), fault(ProcessVerb::kRestart, "node:b1", {}, 3s)}));
  // Any system may use the ports, but none depends on ICMP.
  Fault ports = fault(FaultKind::kPartition, "node:a1", "all & !node:a1");
  ports.scope.ports = {{2181, 2181}};
  Fault other = fault(FaultKind::kPartition, "node:b1", "all & !node:b1");
  EXPECT_TRUE(at_risk({ports, other}));
  ports.scope.ports.clear();
  ports.scope.protocol = 1;
  EXPECT_FALSE(at_risk({ports, other}));
  // A severe loss is a partition.
  Impairment all;
  all.loss = {LossModel::Kind::kRandom, {1}};
  EXPECT_TRUE(at_risk({impair(all, "node:a1", "all & !node:a1"), other}));
  all.loss.parameters[0] = 0.29;
  EXPECT_FALSE(at_risk({impair(all, "node:a1", "all & !node:a1"), other}));
}

TEST(Processes, HooksAndSystemsAreLookedUp) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  Fault hook = fault(FaultKind::kHook, "zone:b");
  hook.hook = "power";
  const auto unknown = plan_of(cluster, during({hook}));
  ASSERT_FALSE(unknown);
  EXPECT_THAT(unknown.error().message, HasSubstr("experiment.toml:20:1: cluster 'three' has no"));
  cluster.hooks.push_back({.name = "power", .run = {"true"}, .undo = {}, .env = {}, .position = {}});
  const auto plan = plan_of(cluster, during({hook}));
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_EQ(plan->processes[0].hook, "power");
  Fault system = fault(ProcessVerb::kKill, "zone:b");
  system.system = "zookeeper";
  const auto killed = plan_of(cluster, during({system}));
  ASSERT_TRUE(killed) << killed.error().message;
  EXPECT_EQ(killed->processes[0].system, "zk");
  EXPECT_THAT(killed->processes[0].nodes, ElementsAre(2));
  EXPECT_THAT(killed->phases[1].down, IsEmpty()) << "the node is not dead, only one system is";
}

TEST(Times, AFaultFitsIntoItsPhases) {
  Fault late = fault(FaultKind::kPartition, "zone:a", "zone:b", 10s);
  const auto message = [](const Fault& fault) {
    const auto plan = plan_of(three_zones(), during({fault}));
    return plan ? "planned" : message_with_code(plan.error());
  };
  EXPECT_THAT(message(late), test::is_refusal(RefusalCode::kWrongTiming, "begins 10s", "'x'"));
  late.after = 5s;
  late.lasts = 6s;
  EXPECT_THAT(message(late), test::is_refusal(RefusalCode::kWrongTiming, "'x' ends 5s"));
  late.lasts = 5s;
  EXPECT_EQ(message(late), "planned");
  late.lasts.reset();
  late.through = "z";
  EXPECT_THAT(message(late), test::is_refusal(RefusalCode::kWrongTiming, "'z'"));
}

TEST(DiskStall, NeedsATestbedAndCostsAVoterButKillsNoNode) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  const Experiment stalls = during({fault(ProcessVerb::kDiskStall, "node:a1 | node:b1")});
  cluster.testbed.reset();
  EXPECT_FALSE(plan_of(cluster, stalls));
  cluster.testbed = TestbedSpec{.recipe = "recipe.toml"};
  const auto plan = plan_of(cluster, stalls);
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_FALSE(plan->blast.quorum_at_risk.empty());
  EXPECT_THAT(plan->blast.nodes_killed, IsEmpty());
}

TEST(DiskStall, OverlapsOnlyAPowerFailureThatEndsIt) {
  const Cluster cluster = three_zones();
  // The stall lasts from 4 s to 8 s.
  const auto allows = [&](auto kind, Nanos from, Nanos until) {
    Fault stall = fault(ProcessVerb::kDiskStall, "node:b1", {}, 4s), other = fault(kind, "node:b1", {}, from);
    stall.lasts = 4s;
    other.lasts = until - from;
    return plan_of(cluster, during({stall, other})).has_value();
  };
  EXPECT_TRUE(allows(FaultKind::kZoneDown, 5s, 8s));
  EXPECT_FALSE(allows(FaultKind::kZoneDown, 4s, 8s));
  EXPECT_FALSE(allows(FaultKind::kZoneDown, 5s, 7s));
  EXPECT_FALSE(allows(ProcessVerb::kKill, 5s, 8s));
  EXPECT_FALSE(allows(ProcessVerb::kPause, 5s, 8s));
  EXPECT_TRUE(allows(ProcessVerb::kKill, 8s, 9s));
  EXPECT_TRUE(allows(ProcessVerb::kKill, 0s, 2s));
  EXPECT_FALSE(allows(ProcessVerb::kKill, 0s, 4s));
  EXPECT_TRUE(allows(ProcessVerb::kPause, 0s, 4s));
}

}  // namespace
}  // namespace zq
