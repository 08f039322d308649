#include "controller/verify/gateways.h"

#include "agent/api/address_codec.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

// Returns whether a route of b1 prevents a pass while `lost` is partitioned. a2 has no agent.
bool route_prevents_pass(const char* gateway, const char* destination, const char* lost = "zone:a") {
  constexpr NodeId kRoutedNode = 2;
  Cluster cluster = test::three_zones();
  cluster.nodes[1].agent = kNoAgent;
  cluster.zones[0].subnets = {IpPrefix::parse("10.66.1.0/24").value()};
  const Fault cut = test::fault(FaultKind::kPartition, lost, "zone:b | zone:c");
  const Plan plan = test::plan_of(cluster, test::experiment({test::phase("cut", "5s", {cut})})).value();
  std::map<NodeId, zonequake::EvidenceReply> counters;
  zonequake::EvidenceReply& reply = counters[kRoutedNode];
  auto& hop = *reply.add_next_hops();
  hop.set_gateway(to_wire(IpAddress::parse(gateway).value()));
  hop.set_destination(to_wire(IpAddress::parse(destination).value()));
  for (GroupId group = 0; group < plan.group_count(); ++group) {
    auto& counter = *reply.add_counters();
    counter.set_group(group);
    counter.set_passed_packets(1);
  }
  return !assess_gateways(cluster, plan, counters).codes().empty();
}

TEST(LostGateway, PreventsAPassIfItStillForwards) {
  EXPECT_TRUE(route_prevents_pass("10.66.1.2", "10.70.0.5"));
  EXPECT_TRUE(route_prevents_pass("10.66.1.254", "10.70.0.5"));
  EXPECT_TRUE(route_prevents_pass("10.66.1.1", "10.66.3.1")) << "a gate passes what it forwards between nodes";
}

TEST(LostGateway, IsHarmlessIfThePacketsAreDroppedOrStayOnTheirSide) {
  EXPECT_FALSE(route_prevents_pass("10.66.1.1", "10.70.0.5"));
  EXPECT_FALSE(route_prevents_pass("10.66.1.2", "10.70.0.5", "zone:a | outside"));
  EXPECT_FALSE(route_prevents_pass("10.66.1.2", "10.66.1.1"));
  EXPECT_FALSE(route_prevents_pass("10.66.3.1", "10.70.0.5"));
  EXPECT_FALSE(route_prevents_pass("10.66.2.254", "10.70.0.5"));
}

}  // namespace
}  // namespace zq
