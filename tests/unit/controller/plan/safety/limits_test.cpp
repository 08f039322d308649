#include "controller/plan/safety/limits.h"

#include <gmock/gmock.h>

#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Experiment cut_once(std::vector<Fault> faults) { return experiment({phase("cut", "5s", std::move(faults))}); }

std::vector<std::string> zones_cut(std::vector<Fault> faults) {
  const Cluster cluster = three_zones();
  const auto plan = plan_of(cluster, cut_once(std::move(faults)));
  if (!plan) ADD_FAILURE() << plan.error().message;
  return plan ? plan->blast.zones_cut : std::vector<std::string>{};
}

std::vector<std::string> at_risk(const Cluster& cluster, const Experiment& experiment) {
  const auto plan = plan_of(cluster, experiment);
  if (!plan) ADD_FAILURE() << plan.error().message;
  return plan ? plan->blast.quorum_at_risk : std::vector<std::string>{"no plan"};
}

TEST(Blast, ZonesCutAreThoseOfTheSmallerSide) {
  EXPECT_THAT(zones_cut({fault(FaultKind::kPartition, "!zone:b", "zone:b")}), ElementsAre("b"));
  EXPECT_THAT(zones_cut({fault(FaultKind::kOneWay, "zone:a | zone:b", "zone:c")}), ElementsAre("c"));
  EXPECT_THAT(zones_cut({fault(FaultKind::kPartition, "zone:c", "zone:a")}), ElementsAre("c"));
  EXPECT_THAT(zones_cut({fault(FaultKind::kPartition, "zone:c", "node:a2")}), ElementsAre("a"));
  EXPECT_THAT(zones_cut({fault(FaultKind::kPartition, "node:b1", "node:b2")}), ElementsAre("b"));
  EXPECT_THAT(
      zones_cut({fault(FaultKind::kPartition, "zone:a", "zone:b"), fault(FaultKind::kPartition, "zone:a", "zone:c"),
                 fault(FaultKind::kPartition, "zone:b", "zone:c")}),
      ElementsAre("a", "b"));
  Fault lossy = fault(FaultKind::kImpair, "zone:a", "zone:b | zone:c");
  lossy.impairments.resize(1);
  lossy.impairments[0].loss = {LossModel::Kind::kRandom, {0.29}};
  EXPECT_THAT(zones_cut({lossy}), IsEmpty());
  lossy.impairments[0].loss = {LossModel::Kind::kRandom, {0.3}};
  EXPECT_THAT(zones_cut({lossy}), ElementsAre("a"));
}

TEST(Blast, OfTwoZonesTheOneThatIsTakenIsCut) {
  Cluster cluster = empty_testbed("two");
  add_zone(cluster, "a");
  add_zone(cluster, "b");
  add_node(cluster, "a1", "a", {"agent"}, {"10.66.1.1"});
  add_node(cluster, "a2", "a", {"agent"}, {"10.66.1.2"});
  add_node(cluster, "b1", "b", {"agent"}, {"10.66.2.1"});
  for (const auto& [first, second] : {std::pair("zone:a", "zone:b"), std::pair("zone:b", "zone:a")}) {
    const auto plan = plan_of(cluster, cut_once({fault(FaultKind::kPartition, first, second)}));
    ASSERT_TRUE(plan);
    ASSERT_THAT(plan->blast.zones_cut, testing::SizeIs(1));
    EXPECT_EQ("zone:" + plan->blast.zones_cut.front(), first);
  }
}

TEST(Blast, OfThreeEqualSidesAllAreCut) {
  Fault apart = fault(FaultKind::kPartition, "zone:a", "zone:b");
  apart.more = {selector("zone:c")};
  EXPECT_THAT(zones_cut({apart}), ElementsAre("a", "b", "c"));
  apart = fault(FaultKind::kPartition, "node:a1", "node:a2");
  apart.more = {selector("!zone:a")};
  EXPECT_THAT(zones_cut({apart}), ElementsAre("a"));
}

TEST(Blast, MastersWithoutAnAdapterAreAQuorum) {
  Cluster cluster = three_zones();
  Experiment two_die = cut_once({fault(ProcessVerb::kKill, "node:a1 | node:b1")});
  Fault apart = fault(FaultKind::kPartition, "zone:a", "zone:b");
  apart.more = {selector("zone:c")};
  EXPECT_THAT(at_risk(cluster, two_die), ElementsAre("role:master"));
  EXPECT_THAT(at_risk(cluster, cut_once({apart})), ElementsAre("role:master"));
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a")})), IsEmpty());
  add_system(cluster, "store", "role:agent");
  EXPECT_THAT(at_risk(cluster, two_die), ElementsAre("role:master")) << "others vote in it";
  two_die.limits.quorum_loss = false;
  const auto refused = plan_of(cluster, two_die);
  ASSERT_FALSE(refused);
  EXPECT_THAT(message_with_code(refused.error()), test::is_refusal(RefusalCode::kQuorumAtRisk, "role:master"));
  add_system(cluster, "zk", "role:master");
  EXPECT_THAT(at_risk(cluster, cut_once({apart})), ElementsAre("store", "zk"));
}

TEST(Blast, TooManyZonesAreRefusedWithTheWayOut) {
  const Cluster cluster = three_zones();
  Experiment wide =
      cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a"), fault(FaultKind::kPartition, "zone:b", "!zone:b")});
  wide.limits.max_zones_cut = 1;
  const auto plan = plan_of(cluster, wide);
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, ErrorCode::kRefused);
  EXPECT_THAT(message_with_code(plan.error()), test::is_refusal(RefusalCode::kBeyondLimits, "2 zones (a, b)"));
  EXPECT_THAT(plan.error().message, HasSubstr("max_zones_cut = 2"));
  wide.limits.max_zones_cut = 2;
  EXPECT_TRUE(plan_of(cluster, wide));
  Experiment experiment = cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a")});
  experiment.limits.max_zones_cut = 0;
  EXPECT_THAT(message_with_code(plan_of(cluster, experiment).error()),
              test::is_refusal(RefusalCode::kBeyondLimits, "1 zone (a)"));
}

// A real cluster, whose experiments allow themselves everything.
class OwnersLimits : public testing::Test {
 protected:
  OwnersLimits() {
    cluster_.testbed.reset();
    add_system(cluster_, "zk", "role:master");
    cluster_.systems[0].units[""] = "zookeeper.service";
  }
  [[nodiscard]] std::string refusal(std::vector<Fault> faults) const {
    return test::refusal_of(plan_of(cluster_, cut_once(std::move(faults)), bounds_));
  }
  static Fault between_all_zones(const std::function<void(Impairment&)>& set) {
    Fault impaired = fault(FaultKind::kImpair, "zone:a", "zone:b");
    impaired.more = {selector("zone:c")};
    set(impaired.impairments.emplace_back());
    return impaired;
  }

  Cluster cluster_ = three_zones();
  std::map<std::string, double> bounds_{{"election_max", 30}, {"zk.election_max", 4}};
};

TEST_F(OwnersLimits, EachNeedsItsOwnPermission) {
  EXPECT_EQ(refusal({fault(FaultKind::kPartition, "zone:a", "!zone:a")}), "");
  const Fault kill_two = fault(ProcessVerb::kKill, "node:a1 | node:b1");
  EXPECT_THAT(refusal({kill_two}), test::is_refusal(RefusalCode::kQuorumAtRisk));
  EXPECT_FALSE(permits_quorum_loss(cluster_, cut_once({})));
  ASSERT_TRUE(add_limit_flags(cluster_, {.quorum_loss = true}));
  EXPECT_TRUE(permits_quorum_loss(cluster_, cut_once({})));
  EXPECT_THAT(refusal({kill_two}), test::exceeds("max_zones_cut"));
  ASSERT_TRUE(add_limit_flags(cluster_, {.max_zones_cut = 2U}));
  EXPECT_THAT(refusal({kill_two}), test::exceeds("node_kills"));
  Fault of_one_system = kill_two;
  of_one_system.system = "zk";
  EXPECT_EQ(refusal({of_one_system}), "");
  ASSERT_TRUE(add_limit_flags(cluster_, {.node_kills = true}));
  EXPECT_EQ(refusal({kill_two}), "");
}

TEST_F(OwnersLimits, NoFlagRaisesThoseOfTheFile) {
  cluster_.limits = {.max_zones_cut = 2U, .quorum_loss = false, .node_kills = false, .evictions = false};
  EXPECT_FALSE(add_limit_flags(cluster_, {.max_zones_cut = 3U}));
  EXPECT_FALSE(add_limit_flags(cluster_, {.quorum_loss = true}));
  EXPECT_FALSE(add_limit_flags(cluster_, {.node_kills = true}));
  EXPECT_FALSE(add_limit_flags(cluster_, {.evictions = true}));
  ASSERT_TRUE(add_limit_flags(cluster_, {.max_zones_cut = 1U}));
  EXPECT_EQ(limits_of(cluster_).max_zones_cut, 1U);
}

TEST_F(OwnersLimits, ATestbedHasNoneUnlessItNamesAnAgent) {
  Cluster testbed = three_zones();
  EXPECT_TRUE(limits_of(testbed).quorum_loss);
  testbed.nodes[0].agent = "10.66.1.1:7667";
  EXPECT_FALSE(limits_of(testbed).quorum_loss);
}

TEST_F(OwnersLimits, AnImpairmentIsAPartitionFromItsThreshold) {
  using std::chrono::milliseconds;
  // Each sets a value that is `short_by` steps milder than the threshold.
  const std::vector<std::function<void(Impairment&, unsigned short_by)>> kinds{
      [](Impairment& it, unsigned short_by) { it.loss = {LossModel::Kind::kRandom, {(30 - short_by) / 100.0}}; },
      [](Impairment& it, unsigned short_by) { it.corrupt = (30 - short_by) / 100.0; },
      [](Impairment& it, unsigned short_by) { it.rate_bps = 500'000 + short_by; },
      [](Impairment& it, unsigned short_by) { it.delay = milliseconds(500 - short_by); }};
  for (const auto& set : kinds) {
    EXPECT_EQ(refusal({between_all_zones([&](Impairment& it) { set(it, 1); })}), "");
    EXPECT_THAT(refusal({between_all_zones([&](Impairment& it) { set(it, 0); })}),
                test::is_refusal(RefusalCode::kQuorumAtRisk));
  }
  const Fault half = between_all_zones([](Impairment& it) { it.delay = milliseconds(250); });
  EXPECT_THAT(refusal({half, half}), test::is_refusal(RefusalCode::kQuorumAtRisk));
}

TEST_F(OwnersLimits, AFaultThatOutlastsATolerationEvicts) {
  cluster_.systems[0].traits.pods = true;
  const Fault cut = fault(FaultKind::kPartition, "zone:a", "!zone:a");
  EXPECT_EQ(refusal({cut}), "");
  bounds_ = {{"unreachable_min", 2}, {"toleration", 3}};
  EXPECT_EQ(refusal({cut}), "");
  bounds_["toleration"] = 2;
  EXPECT_THAT(refusal({cut}), test::exceeds("evictions"));
  cluster_.limits.evictions = true;
  EXPECT_EQ(refusal({cut}), "");
}

TEST_F(OwnersLimits, AnEvictionThatCannotBeForeseenCountsAsOne) {
  cluster_.systems[0].traits.scheduler = true;
  const Fault cut = fault(FaultKind::kPartition, "zone:a", "!zone:a");
  EXPECT_THAT(refusal({cut}), test::exceeds("evictions"));
  EXPECT_EQ(refusal({between_all_zones([](Impairment& it) { it.delay = std::chrono::milliseconds(5); })}), "");
  cluster_.limits.evictions = true;
  EXPECT_EQ(refusal({cut}), "");
}

TEST(Quorum, OneOfThreeZonesMayGo) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a")})), IsEmpty());
  EXPECT_THAT(at_risk(cluster, cut_once({fault(ProcessVerb::kKill, "zone:a")})), IsEmpty());
  // A partial cut leaves a majority through the third zone.
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kPartition, "zone:a", "zone:b")})), IsEmpty());
}

TEST(Quorum, IsLostWhenNoSideKeepsAMajority) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a"),
                                         fault(FaultKind::kPartition, "zone:b", "zone:c")})),
              ElementsAre("zk"));
  // No two masters hear each other in a ring of one-way cuts.
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kOneWay, "zone:a", "zone:b"),
                                         fault(FaultKind::kOneWay, "zone:b", "zone:c"),
                                         fault(FaultKind::kOneWay, "zone:c", "zone:a")})),
              ElementsAre("zk"));
  EXPECT_THAT(at_risk(cluster, cut_once({fault(ProcessVerb::kKill, "zone:a | zone:b")})), ElementsAre("zk"));
  // One zone cut, another one killed.
  EXPECT_THAT(at_risk(cluster, cut_once({fault(FaultKind::kPartition, "zone:a", "!zone:a"),
                                         fault(ProcessVerb::kKill, "zone:c")})),
              ElementsAre("zk"));
}

TEST(Quorum, FaultsAtDifferentTimesDoNotAddUp) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  EXPECT_THAT(at_risk(cluster, experiment({phase("first", "5s", {fault(FaultKind::kPartition, "zone:a", "!zone:a")}),
                                           phase("second", "5s", {fault(ProcessVerb::kKill, "zone:b")})})),
              IsEmpty());
}

TEST(Quorum, WhatIsBeingStartedAgainStillCountsAsDead) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  // a and b alternate: when b dies, a is only booting.
  EXPECT_THAT(at_risk(cluster, experiment({phase("one", "5s", {fault(ProcessVerb::kKill, "zone:a")}),
                                           phase("two", "5s", {fault(ProcessVerb::kKill, "zone:b", {}, 1_sec)})})),
              ElementsAre("zk"));
  EXPECT_THAT(
      at_risk(cluster, experiment({phase("one", "5s", {fault(ProcessVerb::kKill, "zone:a")}), phase("pause", "5s", {}),
                                   phase("two", "5s", {fault(ProcessVerb::kKill, "zone:b")})})),
      IsEmpty());
}

TEST(Quorum, CountsTheVotersOfEachSystem) {
  Cluster cluster = three_zones();
  add_system(cluster, "etcd", "role:agent");
  add_system(cluster, "elsewhere", "zone:b");
  EXPECT_THAT(at_risk(cluster, cut_once({fault(ProcessVerb::kKill, "node:a2 | node:c2")})), ElementsAre("etcd"));
  EXPECT_THAT(at_risk(cluster, cut_once({fault(ProcessVerb::kKill, "node:b1")})), ElementsAre("elsewhere"));
}

TEST(Quorum, AGrayFailureMayTakeTheConnectionsOfAnyVoters) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  Fault gray = fault(FaultKind::kImpair, "zone:a", "!zone:a");
  gray.impairments.resize(1);
  gray.impairments[0].gray = 0.1;
  EXPECT_THAT(at_risk(cluster, cut_once({gray})), IsEmpty());
  gray.a = selector("zone:b");
  gray.b = selector("zone:c");
  Fault other = gray;
  other.a = selector("zone:a");
  other.b = selector("!zone:a");
  EXPECT_THAT(at_risk(cluster, cut_once({gray, other})), ElementsAre("zk"));
}

TEST(Quorum, LossIsRefusedUnlessItIsMeant) {
  Cluster cluster = three_zones();
  add_system(cluster, "zk", "role:master");
  Experiment loss = cut_once({fault(ProcessVerb::kKill, "zone:a | zone:b")});
  loss.limits.quorum_loss = false;
  const auto plan = plan_of(cluster, loss);
  ASSERT_FALSE(plan);
  EXPECT_EQ(plan.error().code, ErrorCode::kRefused);
  EXPECT_THAT(message_with_code(plan.error()), test::is_refusal(RefusalCode::kQuorumAtRisk, "zk"));
  EXPECT_THAT(plan.error().message, HasSubstr("quorum_loss = true"));
  loss.limits.quorum_loss = true;
  EXPECT_TRUE(plan_of(cluster, loss));
}

TEST(Quorum, EndsEvenWhenEveryVoterIsAGroupOfItsOwn) {
  // 30 pairs of voters that do not hear each other: 30 of 60 is the most that are connected, in
  // 2^30 ways. A search without bounds would not come back.
  Cluster cluster = empty_testbed("clique");
  add_zone(cluster, "a");
  for (unsigned i = 0; i < 60; ++i) {
    add_node(cluster, fmt::format("n{}", i), "a", {"master"}, {fmt::format("10.66.0.{}", i + 1)});
  }
  add_system(cluster, "zk", "all");
  std::vector<Fault> faults;
  for (unsigned i = 0; i < 60; i += 2) {
    faults.push_back(fault(FaultKind::kOneWay, fmt::format("node:n{}", i), fmt::format("node:n{}", i + 1)));
  }
  EXPECT_THAT(at_risk(cluster, cut_once(std::move(faults))), ElementsAre("zk"));
}

}  // namespace
}  // namespace zq
