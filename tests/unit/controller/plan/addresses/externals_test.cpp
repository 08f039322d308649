// Subnets, externals and `outside` as sides of faults, from the files' text to what a gate drops.
#include <gmock/gmock.h>

#include "agent/base/prefix_map.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_check.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

constexpr const char* kWithExternals = R"(name = "lab"
[testbed]
recipe = "bare"
[[region]]
name = "r"
[[region.zone]]
name = "a"
subnets = ["10.66.1.0/24"]
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"] },
        { name = "a2", addresses = ["10.66.1.2"] }]
[[region.zone]]
name = "b"
subnets = ["10.66.0.0/16"]
node = [{ name = "b1", addresses = ["10.66.2.1"] }]
[[region.zone]]
name = "c"
node = [{ name = "c1", addresses = ["10.66.3.1"] }]
[[external]]
name = "lb"
addresses = ["10.66.1.99"]
[[external]]
name = "db"
addresses = ["10.66.1.200"]
zone = "c"
)";

// Returns, for a1, b1 and c1, the addresses whose packets their gates treat on the way out, or the error.
std::string lost_by_nodes(const std::string& fault, const std::string& select = "") {
  const auto cluster = parse_cluster(kWithExternals, "cluster.toml");
  if (!cluster) return message_with_code(cluster.error());
  const auto experiment =
      parse_experiment("title = 't'\n" + select + "\n[[phase]]\nname = 'baseline'\nlasts = '5s'\n" +
                           "[[phase]]\nname = 'off'\nlasts = '10s'\n[[phase.fault]]\n" + fault +
                           "\n[[phase]]\nname = 'recovery'\nlasts = '5s'\n[[expect]]\nid = 'x'\nduring = 'off'\n"
                           "always = 'max(net.reachable) == 1'\n",
                       "experiment.toml");
  if (!experiment) return message_with_code(experiment.error());
  if (const Status fits = check_against(*experiment, *cluster); !fits) return message_with_code(fits.error());
  const auto plan = test::plan_of(*cluster, *experiment);
  if (!plan) return message_with_code(plan.error());
  EXPECT_THAT(describe_plan(*plan, *cluster, *experiment), testing::HasSubstr("external lb"));
  EXPECT_THAT(plan_to_json(*plan, *cluster), testing::HasSubstr("external lb"));
  PrefixMap<GroupId> groups;
  for (const MappedPrefix& entry : plan->address_map) groups.set(entry.prefix, entry.group);
  std::string text;
  for (const NodeId node : {0U, 2U, 3U}) {
    text += (text.empty() ? "" : "; ") + cluster->nodes[node].name + ":";
    for (const auto& [name, address] :
         {std::pair("a2", "10.66.1.2"), std::pair("in-a", "10.66.1.50"), std::pair("in-b", "10.66.7.50"),
          std::pair("lb", "10.66.1.99"), std::pair("db", "10.66.1.200"), std::pair("customer", "10.99.0.1")}) {
      const GroupId* const listed = groups.find(*IpAddress::parse(address));
      if (listed == nullptr && plan->external_ids.outside == 0) continue;
      const GroupId peer = listed != nullptr ? *listed : plan->external_ids.outside;
      if (test::find_entry(plan->schedules[node], Direction::kEgress, peer) == nullptr) continue;
      text += std::string(" ") + name;
    }
  }
  return text;
}

std::string partition_of(const std::string& sides, const std::string& more = "") {
  return lost_by_nodes("kind = 'partition'\nbetween = [" + sides + "]\n" + more);
}

TEST(Externals, TheLongestPrefixDecidesAndAnExternalWithoutAZoneLosesTheIsolatedSide) {
  const std::string expected = "a1: in-b lb db; b1: a2 in-a; c1: a2 in-a";
  EXPECT_EQ(partition_of("'zone:a', '!zone:a'"), expected);
  EXPECT_EQ(partition_of("'zone:b | zone:c', 'zone:a'"), expected);
  EXPECT_EQ(partition_of("'node:a1', '!node:a1'"), "a1: a2 in-a in-b lb db; b1:; c1:");
}

TEST(Externals, TheExperimentCanKeepOneReachable) {
  const std::string sides = "'zone:a', '!zone:a'";
  EXPECT_EQ(partition_of(sides, "externals = { lb = 'reachable' }"), "a1: in-b db; b1: a2 in-a; c1: a2 in-a");
  EXPECT_EQ(partition_of(sides, "externals = 'zone:a'"), "a1: in-b db; b1: a2 in-a lb; c1: a2 in-a lb");
  EXPECT_THAT(partition_of(sides, "externals = { db = 'reachable' }"),
              test::is_refusal(RefusalCode::kClusterUnusable, "'db'"));
  EXPECT_THAT(partition_of(sides, "externals = 'zone:b'"), testing::HasSubstr("is not a side"));
}

TEST(Externals, WithoutAClearlyIsolatedSideTheExperimentMustSay) {
  for (const char* sides : {"'zone:a', 'zone:b'", "'zone:a', 'zone:b', 'zone:c'"}) {
    EXPECT_THAT(partition_of(sides), test::is_refusal(RefusalCode::kClusterUnusable, "'lb'"));
  }
  EXPECT_EQ(partition_of("'zone:a', 'zone:b'", "externals = 'unreachable'"), "a1: in-b lb; b1: a2 in-a lb; c1:");
}

TEST(Externals, StayWithTheRestOfTwoZonesEvenIfThatHasFewerNodes) {
  Cluster cluster = test::three_zones();
  cluster.zones.pop_back();
  cluster.nodes.resize(3);
  cluster.externals.push_back({"lb", {*IpPrefix::parse("10.66.9.9")}});
  const Fault cut = test::fault(FaultKind::kPartition, "zone:a", "!zone:a");
  const Plan plan = test::plan_of(cluster, test::experiment({test::phase("cut", "5s", {cut})})).value();
  EXPECT_NE(test::find_entry(plan.schedules[0], Direction::kEgress, plan.external_ids.first), nullptr);
  EXPECT_EQ(test::find_entry(plan.schedules[2], Direction::kEgress, plan.external_ids.first), nullptr);
  EXPECT_THAT(plan.blast.zones_cut, testing::ElementsAre("a"));
  EXPECT_TRUE(plan.faults[0].impact.harmed.contains(0));
}

TEST(Externals, OnlyTheWordOutsideSelectsIt) {
  EXPECT_EQ(partition_of("'zone:a', 'outside'"), "a1: lb customer; b1:; c1:");
  EXPECT_EQ(partition_of("'outside', '!outside'"), "a1: lb customer; b1: lb customer; c1: lb customer");
  EXPECT_EQ(partition_of("'zone:a', 'all & !zone:a'"), partition_of("'zone:a', '!zone:a'"));
  EXPECT_EQ(lost_by_nodes("kind = 'one-way'\nfrom = 'zone:c'\nto = 'world'", "[select]\nworld = 'outside'"),
            "a1:; b1:; c1: lb customer");
  EXPECT_THAT(partition_of("'zone:a | outside', 'zone:b | outside'"),
              test::is_refusal(RefusalCode::kWrongSelection, "outside"));
  EXPECT_THAT(lost_by_nodes("kind = 'kill'\nnodes = 'zone:a | outside'"),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "'outside'"));
}

TEST(Externals, AZoneWithoutPowerLosesEverythingAndTakesItsExternalsAlong) {
  EXPECT_EQ(lost_by_nodes("kind = 'zone-down'\nnodes = 'zone:c'"), "a1: db; b1: db; c1: a2 in-a in-b lb db customer");
}

TEST(Externals, AnImpairmentInsideAZoneIncludesItsSubnets) {
  EXPECT_EQ(lost_by_nodes("kind = 'impair'\ninside = 'zone:a'\ndelay = '200ms'"), "a1: a2 in-a; b1:; c1:");
  EXPECT_THAT(lost_by_nodes("kind = 'impair'\ninside = 'node:c1'\ndelay = '200ms'"),
              test::is_refusal(RefusalCode::kFaultNotEnforceable));
}

TEST(Externals, APrefixHasOneOwner) {
  const auto error = [](const std::string& keys) {
    const auto cluster = parse_cluster(std::string(kWithExternals) + "[[external]]\nname = 'x'\n" + keys, "c.toml");
    return cluster ? std::string() : message_with_code(cluster.error());
  };
  EXPECT_EQ(error("addresses = ['0.0.0.0/0']\nbackends = 'zone:a'"), "");
  EXPECT_NE(error("addresses = ['10.9.0.1']\nbackends = 'zone:x'"), "");
  EXPECT_THAT(error("addresses = ['10.66.1.0/24']"), testing::HasSubstr("listed on line 8"));
  EXPECT_THAT(error("addresses = ['10.66.2.1']"), testing::HasSubstr("address of node 'b1'"));
  EXPECT_THAT(error("addresses = ['10.9.0.1']\nzone = 'x'"), testing::HasSubstr("zone 'x'"));
  EXPECT_THAT(error(""), testing::HasSubstr("addresses"));
}

}  // namespace
}  // namespace zq
