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
  zonequake::Unattributed& reported = *reply.add_unattributed();
  reported.set_device(device);
  return reported;
}

void add_undeclared_peer(zonequake::Unattributed& reported, const char* address, std::uint64_t packets) {
  zonequake::Unattributed::UndeclaredPeer& undeclared_peer = *reported.add_undeclared_peers();
  undeclared_peer.set_address(to_wire(*IpAddress::parse(address)));
  undeclared_peer.set_packets(packets);
  reported.set_undeclared_packets(reported.undeclared_packets() + packets);
}

TEST(UnattributedTraffic, NamesTheUndeclaredPeersOfTheMostPacketsAndWhereTheyPassed) {
  UnattributedTraffic traffic;
  traffic.add("a1", {});
  EXPECT_THAT(traffic.lines(), IsEmpty());
  zonequake::EvidenceReply a1, b1;
  zonequake::Unattributed& front = by_device(a1, "eth0");
  add_undeclared_peer(front, "10.80.2.2", 700);
  add_undeclared_peer(front, "10.0.0.53", 900);
  add_undeclared_peer(by_device(a1, "eth1"), "10.80.2.2", 3300);
  add_undeclared_peer(by_device(b1, "eth0"), "10.80.2.2", 711);
  traffic.add("a1", a1);
  traffic.add("b1", b1);
  EXPECT_THAT(traffic.lines(),
              ElementsAre(HasSubstr("5611 packets from or to undeclared addresses passed during "
                                    "the fault: 10.80.2.2 (4711 on eth1 of a1, eth0 of b1, eth0 of a1), "
                                    "10.0.0.53 (900 on eth0 of a1)")));
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven), IsEmpty());
}

// Pods whose networks overlap another's are not in the address map, so a partition does not stop them.
TEST(UnattributedTraffic, AnAddressOutsideTheAddressMapLeavesTheFaultOpen) {
  const std::set<IpPrefix> left_out{*IpPrefix::parse("10.244.0.0/16"), *IpPrefix::parse("10.244.1.0/24")};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reply;
  zonequake::Unattributed& reported = by_device(reply, "eth0");
  add_undeclared_peer(reported, "10.0.0.53", 900);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, {}, left_out).texts(FindingEffect::kUnproven), IsEmpty());
  add_undeclared_peer(reported, "10.244.1.2", 5);
  add_undeclared_peer(reported, "10.244.2.2", 7);
  traffic.add("b1", reply);
  EXPECT_THAT(traffic.findings({}, {}, left_out).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("12 packets passed eth0 of b1 from or to 10.244.0.0/16")));
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven), IsEmpty());
}

// A worker that joined after the file was written: a partition of its zone does not stop it.
TEST(UnattributedTraffic, APacketThatEscapesMasqueradingHasPassedItsSendersGate) {
  const std::set<IpPrefix> left_out{*IpPrefix::parse("10.69.0.0/24")};
  zonequake::EvidenceReply reply;
  zonequake::Unattributed& reported = by_device(reply, "eth0");
  add_undeclared_peer(reported, "10.69.0.2", 5);
  reported.mutable_undeclared_peers(0)->set_only_sent_to_nodes(true);
  UnattributedTraffic traffic;
  traffic.add("c1", reply);
  Cluster cluster;
  cluster.nodes.resize(2);
  EXPECT_THAT(traffic.findings({}, cluster, left_out).codes(), IsEmpty());
  cluster.nodes[0].agent = kNoAgent;
  EXPECT_THAT(traffic.findings({}, cluster, left_out).codes(), ElementsAre(FindingCode::kTrafficNotCovered));
}

TEST(UnattributedTraffic, AMemberMissingFromTheFileLeavesTheFaultOpen) {
  Cluster cluster;
  cluster.path = "prod.toml";
  const std::map<IpAddress, std::string> unlisted{{*IpAddress::parse("10.2.0.23"), "swarm lists b3"},
                                                  {*IpAddress::parse("10.2.0.24"), "swarm lists b4"}};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reply;
  zonequake::Unattributed& reported = by_device(reply, "eth0");
  add_undeclared_peer(reported, "10.0.0.53", 900);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, cluster, {}, unlisted).texts(FindingEffect::kUnproven), IsEmpty());
  add_undeclared_peer(reported, "10.2.0.23", 7);
  traffic.add("a1", reply);
  EXPECT_THAT(traffic.findings({}, cluster, {}, unlisted).texts(FindingEffect::kUnproven),
              ElementsAre(AllOf(HasSubstr("swarm lists b3 at 10.2.0.23, which is missing from prod.toml"),
                                HasSubstr("7 of its packets"), HasSubstr("eth0 of a1"))));
}

TEST(UnattributedTraffic, UnfilteredMulticastLeavesTheFaultOpen) {
  Cluster cluster;
  for (const char* name : {"a1", "b1", "c1"}) cluster.nodes.emplace_back().name = name;
  Plan plan;
  for (NodeId node = 0; node < 3; ++node) {
    plan.groups.push_back({node});
    plan.schedules.push_back({.node = node, .group = node, .entries = {}, .path_targets = {}});
  }
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reported;
  by_device(reported, "eth0").set_group_packets(5);
  by_device(reported, "eth1").set_group_packets(7);
  traffic.add("a1", reported);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven), IsEmpty()) << "all receivers do";
  plan.untreated = {{0, 1, "no agent"}, {0, 2, "no netem"}, {1, 2, "no netem"}};
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven),
              ElementsAre(AllOf(HasSubstr("12 multicast or broadcast packets from a1"),
                                HasSubstr("at b1 (no agent), c1 (no netem)"))));
}

TEST(UnattributedTraffic, OnlyRoutableMulticastCanReachANodeBehindARouter) {
  Cluster cluster;
  for (const char* name : {"a1", "db"}) cluster.nodes.emplace_back().name = name;
  Plan plan;
  plan.groups = {{0}, {1}};
  plan.schedules.resize(2);
  plan.untreated = {{0, 1, "no agent"}};
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reported;
  reported.add_routed_groups(1);
  zonequake::Unattributed& by_eth0 = by_device(reported, "eth0");
  by_eth0.set_group_packets(5);
  traffic.add("a1", reported);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).codes(), IsEmpty());
  by_eth0.set_routable_group_packets(2);
  traffic.add("a1", reported);
  EXPECT_THAT(traffic.findings(plan, cluster, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("2 multicast or broadcast packets from a1")));
}

TEST(UnattributedTraffic, AnUnprobedTunnelLeavesAnImpairmentOpen) {
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reported;
  by_device(reported, "tun0").set_tunnelled_packets(5);
  traffic.add("a1", reported);
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("5 packets that should have been impaired passed tun0 of a1")));
}

TEST(Ungated, NicsLeaveOpenTheFaultsThatAreAboutTheirNode) {
  Plan plan;
  plan.schedules.resize(2);
  plan.schedules[1].entries.emplace_back();
  EXPECT_THAT(assess_ungated(plan, {{0, "net1 of a1"}}).texts(FindingEffect::kUnproven), IsEmpty());
  EXPECT_THAT(assess_ungated(plan, {{0, "net1 of a1"}, {1, "net1 of b1"}}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("to containers: net1 of b1; exempt")));
}

TEST(UnattributedTraffic, WhatCannotBeReadLeavesTheFaultOpen) {
  UnattributedTraffic traffic;
  zonequake::EvidenceReply reported;
  zonequake::Unattributed& by_eth0 = by_device(reported, "eth0");
  by_eth0.set_unreadable_packets(7);
  by_eth0.set_unreadable_protocol(0x8847);
  traffic.add("a1", reported);
  by_eth0.set_hidden_packets(3);
  by_eth0.set_hidden_protocol(50);
  traffic.add("b1", reported);
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(traffic.findings({}, {}, {}).texts(FindingEffect::kUnproven),
              ElementsAre(HasSubstr("14 packets that the packet filter cannot parse (EtherType 0x8847) passed "
                                    "eth0 of a1, eth0 of b1"),
                          HasSubstr("3 packets with unreadable ports (IP protocol 50) passed "
                                    "eth0 of b1")));
}

}  // namespace
}  // namespace zq
