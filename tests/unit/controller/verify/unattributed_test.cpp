#include "controller/verify/unattributed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/api/address_codec.h"

namespace zq {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

zonequake::Unattributed& by_device(zonequake::EvidenceReply& reply, const char* device) {
  zonequake::Unattributed& told = *reply.add_unattributed();
  told.set_device(device);
  return told;
}

void add_stranger(zonequake::Unattributed& told, const char* address, std::uint64_t packets) {
  zonequake::Unattributed::Stranger& stranger = *told.add_strangers();
  stranger.set_address(to_wire(*IpAddress::parse(address)));
  stranger.set_packets(packets);
  told.set_stranger_packets(told.stranger_packets() + packets);
}

TEST(UnattributedTraffic, NamesTheStrangersOfTheMostPacketsAndWhereTheyPassed) {
  UnattributedTraffic traffic;
  traffic.add("a1", {});
  EXPECT_THAT(traffic.lines(), IsEmpty());
  zonequake::EvidenceReply a1, b1;
  zonequake::Unattributed& front = by_device(a1, "eth0");
  add_stranger(front, "10.80.2.2", 700);
  add_stranger(front, "10.0.0.53", 900);
  add_stranger(by_device(a1, "eth1"), "10.80.2.2", 3300);
  add_stranger(by_device(b1, "eth0"), "10.80.2.2", 711);
  traffic.add("a1", a1);
  traffic.add("b1", b1);
  EXPECT_THAT(traffic.lines(),
              ElementsAre(HasSubstr(
                  "5611 packets passed from and to addresses that no node had then, while "
                  "faults were in force: 10.80.2.2 (4711 by eth1 of a1, eth0 of b1, eth0 of a1), "
                  "10.0.0.53 (900 by eth0 of a1)")));
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven), IsEmpty());
}

// Pods whose networks overlap another's are in no book: a cut does not stop them.
TEST(UnattributedTraffic, WhoeverWasLeftOutOfTheBookLeavesTheFaultOpen) {
  const std::set<IpPrefix> left_out{*IpPrefix::parse("10.244.0.0/16"),
                                    *IpPrefix::parse("10.244.1.0/24")};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reply;
  zonequake::Unattributed& told = by_device(reply, "eth0");
  add_stranger(told, "10.0.0.53", 900);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, {}, left_out).texts(FindingEffect::kUnproven), IsEmpty());
  add_stranger(told, "10.244.1.2", 5);
  add_stranger(told, "10.244.2.2", 7);
  traffic.add("b1", reply);
  EXPECT_THAT(traffic.findings({}, {}, left_out).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("12 packets passed by eth0 of b1 from and to 10.244.0.0/16")));
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven), IsEmpty());
}

// A worker that joined after the file was written: a cut of its zone does not stop it.
TEST(UnattributedTraffic, WhoeverBelongsToASystemAndNotToTheFileLeavesTheFaultOpen) {
  Cluster cluster;
  cluster.path = "prod.toml";
  const std::map<IpAddress, std::string> unlisted{
      {*IpAddress::parse("10.2.0.23"), "swarm lists b3"},
      {*IpAddress::parse("10.2.0.24"), "swarm lists b4"}};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reply;
  zonequake::Unattributed& told = by_device(reply, "eth0");
  add_stranger(told, "10.0.0.53", 900);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, cluster, {}, unlisted).texts(FindingEffect::kUnproven),
              IsEmpty());
  add_stranger(told, "10.2.0.23", 7);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, cluster, {}, unlisted).texts(FindingEffect::kUnproven),
              ElementsAre(AllOf(HasSubstr("swarm lists b3 at 10.2.0.23, which prod.toml does not"),
                                HasSubstr("7 packets"), HasSubstr("eth0 of a1"))));
}

TEST(UnattributedTraffic, PacketsToManyLeaveTheFaultOpenWhereSomebodyCannotTreatThem) {
  Cluster cluster;
  for (const char* name : {"a1", "b1", "c1"}) cluster.nodes.emplace_back().name = name;
  Plan plan;
  for (NodeId node = 0; node < 3; ++node) {
    plan.groups.push_back({node});
    plan.programmes.push_back({.node = node, .group = node, .entries = {}, .path_targets = {}});
  }
  UnattributedTraffic traffic;
  zonequake::EvidenceReply told;
  by_device(told, "eth0").set_group_packets(5);
  by_device(told, "eth1").set_group_packets(7);
  traffic.add("a1", told);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven), IsEmpty())
      << "all receivers do";
  plan.untreated = {{0, 1, "no agent"}, {0, 2, "no netem"}, {1, 2, "no netem"}};
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven),
              ElementsAre(AllOf(HasSubstr("12 packets went from a1 to multicast groups"),
                                HasSubstr("at b1 (no agent), c1 (no netem)"))));
}

TEST(UnattributedTraffic, OnlyRoutableMulticastCanReachANodeBehindARouter) {
  Cluster cluster;
  for (const char* name : {"a1", "db"}) cluster.nodes.emplace_back().name = name;
  Plan plan;
  plan.groups = {{0}, {1}};
  plan.programmes.resize(2);
  plan.untreated = {{0, 1, "no agent"}};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply told;
  told.add_routed_groups(1);
  zonequake::Unattributed& by_eth0 = by_device(told, "eth0");
  by_eth0.set_group_packets(5);
  traffic.add("a1", told);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).codes(), IsEmpty());
  by_eth0.set_routable_group_packets(2);
  traffic.add("a1", told);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("2 packets went from a1")));
}

TEST(UnattributedTraffic, ATunnelThatNobodyProbedLeavesAnImpairmentOpen) {
  UnattributedTraffic traffic;
  zonequake::EvidenceReply told;
  by_device(told, "tun0").set_tunnelled_packets(5);
  traffic.add("a1", told);
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("5 packets that were to be impaired went through tun0 of a1")));
}

TEST(Ungated, CardsLeaveOpenTheFaultsThatAreAboutTheirNode) {
  Plan plan;
  plan.programmes.resize(2);
  plan.programmes[1].entries.emplace_back();
  EXPECT_THAT(assess_ungated(plan, {{0, "net1 of a1"}}).texts(FindingEffect::kUnproven), IsEmpty());
  EXPECT_THAT(
      assess_ungated(plan, {{0, "net1 of a1"}, {1, "net1 of b1"}}).texts(FindingEffect::kUnproven),
      ElementsAre(HasSubstr("of their own: net1 of b1; exempt")));
}

TEST(UnattributedTraffic, WhatCannotBeReadLeavesTheFaultOpen) {
  UnattributedTraffic traffic;
  zonequake::EvidenceReply told;
  zonequake::Unattributed& by_eth0 = by_device(told, "eth0");
  by_eth0.set_unreadable_packets(7);
  by_eth0.set_unreadable_protocol(0x8847);
  traffic.add("a1", told);
  by_eth0.set_hidden_packets(3);
  by_eth0.set_hidden_protocol(50);
  traffic.add("b1", told);
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("14 packets that no gate can read (EtherType 0x8847) passed by "
                                    "eth0 of a1, eth0 of b1"),
                          HasSubstr("3 packets hid their ports (IP protocol 50) from the gates on "
                                    "eth0 of b1")));
}

}  // namespace
}  // namespace zq
