#include "experiments/format/cluster/inventory.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

using ::testing::HasSubstr;

constexpr const char* kSubnets = "[subnets]\na = [\"10.66.1.0/24\"]\nb = [\"10.66.2.0/24\"]\nd = [\"10.66.4.0/24\"]\n";

Cluster cluster_in_cloud() {
  Cluster cluster;
  for (const auto& [zone, address] : {std::pair("a", "10.66.1.1"), std::pair("b", "10.66.2.1")}) {
    cluster.zones.push_back({.name = zone, .region = "r", .position = {}});
    Node& node = cluster.nodes.emplace_back();
    node.name = std::string(zone) + "1";
    node.zone = zone;
    node.addresses = {*IpPrefix::parse(address)};
  }
  cluster.externals.push_back({"vpn", {*IpPrefix::parse("10.66.9.9")}});
  return cluster;
}

std::string external_table(const char* name, const char* address, const char* keys) {
  return fmt::format("[[external]]\nname = \"{}\"\naddresses = [\"{}\"]\n{}\n", name, address, keys);
}

TEST(Inventory, AddsSubnetsAndManagedParts) {
  Cluster cluster = cluster_in_cloud();
  const Status added =
      add_inventory(kSubnets + external_table("db", "10.66.2.200", "zone = 'b'\nkind = 'database'\nfails_over = true") +
                        external_table("nat", "10.66.1.4", "zone = 'a'\nbackends = ['10.66.2.0/24', '10.66.4.0/24']") +
                        external_table("balancer", "10.66.4.5", "zone = 'd'\nbackends = ['10.66.1.1', '10.66.2.77']"),
                    cluster);
  ASSERT_TRUE(added) << added.error().message;
  EXPECT_THAT(cluster.zones[1].subnets, testing::ElementsAre(*IpPrefix::parse("10.66.2.0/24")));
  ASSERT_EQ(cluster.externals.size(), 4U);
  EXPECT_TRUE(cluster.externals[1].fails_over);
  EXPECT_EQ(cluster.externals[1].kind, ExternalKind::kDatabase);
  EXPECT_EQ(cluster.externals[2].backends, NodeSet{1});
  EXPECT_EQ(cluster.externals[3].backends, std::nullopt) << "one of them has no agent";
  EXPECT_EQ(cluster.externals[3].zone, "") << "no step loses a zone without nodes";
}

TEST(Inventory, IsRejectedIfItIsRubbishOrContradictsTheCluster) {
  const std::vector<std::pair<std::string, const char*>> cases{
      {"<html>", "not valid TOML"},
      {"", "the address of no node"},
      {"[subnets]\na = ['10.77.0.0/16']", "the address of no node"},
      {"[subnets]\na = ['10.66.2.0/24']", "node b1 has an address in it and is in zone 'b'"},
      {"[subnets]\nus-east-1a = ['10.66.1.0/24']", "is in zone 'us-east-1a', but node a1"},
      {kSubnets + external_table("db", "10.66.2.200", "zone = 'a'"), "external 'db' has an address in it"},
      {kSubnets + external_table("db", "10.66.2.1", ""), "is an address of node 'b1'"},
      {kSubnets + external_table("db", "10.66.9.9", ""), "of the declared 'vpn'"},
      {kSubnets + external_table("db", "10.66.9.8", "kind = 'cache'"), "kind"},
      {kSubnets + std::string("[[hook]]\nname = 'x'\nrun = ['x']"), "hook"}};
  for (const auto& [output, message] : cases) {
    Cluster cluster = cluster_in_cloud();
    const Status added = add_inventory(output, cluster);
    ASSERT_FALSE(added) << output;
    EXPECT_THAT(added.error().message, HasSubstr(message));
    EXPECT_EQ(cluster.externals.size(), 1U);
  }
}

}  // namespace
}  // namespace zq
