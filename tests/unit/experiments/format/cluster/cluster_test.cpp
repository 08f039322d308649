#include "experiments/format/cluster/cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "agent/base/scope.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"
#include "experiments/format/cluster/cluster_parse.h"
#include "tests/unit/experiments/test_files.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;
using testing_files::example_cluster;

TEST(ClusterFile, HoldsRegionsZonesAndNodesInFileOrder) {
  const Cluster cluster = example_cluster();
  EXPECT_EQ(cluster.name, "example");
  EXPECT_THAT(cluster.regions, ElementsAre("west", "east"));
  ASSERT_EQ(cluster.zones.size(), 3U);
  EXPECT_EQ(cluster.zones[2].name, "c");
  EXPECT_EQ(cluster.zones[2].region, "east");
  std::vector<std::string> names;
  for (const Node& node : cluster.nodes) names.push_back(node.name);
  EXPECT_THAT(names, ElementsAre("m1", "m2", "m3", "b1", "b2", "c1", "c2.example"));
  EXPECT_EQ(cluster.nodes[3].zone, "b");
  EXPECT_EQ(cluster.nodes[3].region, "west");
}

TEST(ClusterFile, ANodeHasRolesAddressesLabelsAndAnAgent) {
  const Cluster cluster = example_cluster();
  const Node& m1 = cluster.nodes[0];
  EXPECT_THAT(m1.roles, ElementsAre("master", "scheduler"));
  EXPECT_TRUE(m1.has_role("scheduler"));
  EXPECT_FALSE(m1.has_role("agent"));
  EXPECT_EQ(m1.addresses.size(), 3U);
  EXPECT_EQ(m1.host(true), *IpAddress::parse("10.66.1.1"));
  EXPECT_EQ(m1.host(false), *IpAddress::parse("fd66:1::1"));
  EXPECT_EQ(cluster.nodes[1].host(false), std::nullopt);
  EXPECT_EQ(m1.networks(), 1);
  EXPECT_THAT(m1.labels, ElementsAre(Pair("disk", "ssd"), Pair("rack", "4")));
  EXPECT_EQ(m1.agent, "");
  EXPECT_EQ(cluster.nodes[1].agent, "unix:/run/zonequake-m2.sock");
  EXPECT_EQ(cluster.nodes[6].agent, "[fd66:3::2]:4270");
  EXPECT_EQ(m1.position.to_string(), "/files/clusters/example.toml:12:1");
}

TEST(ClusterFile, HostAddressesOfEachFamilyCountTheNetworks) {
  Node node;
  for (const char* text : {"fd66::1", "10.0.1.0/24", "10.0.0.1", "fd66::2", "10.0.0.2"}) {
    node.addresses.push_back(IpPrefix::parse(text).value());
  }
  EXPECT_THAT(node.address_networks(), ElementsAre(1, 0, 1, 2, 2));
  for (unsigned host = 3; host <= kMaxNetworks + 1U; ++host) {
    node.addresses.push_back(IpPrefix::parse(fmt::format("10.0.0.{}", host)).value());
  }
  EXPECT_EQ(node.address_networks().back(), 0) << "beyond the last network";
  EXPECT_EQ(node.networks(), kMaxNetworks);
}

TEST(ClusterFile, SystemsAppsAndExemptions) {
  const Cluster cluster = example_cluster();
  ASSERT_EQ(cluster.systems.size(), 2U);
  EXPECT_EQ(cluster.systems[0].kind, "swarm");
  EXPECT_EQ(cluster.systems[0].nodes.text(), "role:master | role:agent");
  EXPECT_EQ(cluster.systems[0].endpoint, "unix:{dir}/docker.sock");
  EXPECT_THAT(cluster.systems[0].options,
              ElementsAre(Pair("debug", "false"), Pair("dispatcher_heartbeat", "1s"), Pair("retries", "2")));
  ASSERT_EQ(cluster.apps.size(), 2U);
  EXPECT_EQ(cluster.apps[0].replicas, 3U);
  EXPECT_EQ(cluster.apps[0].port_first, 18080);
  EXPECT_EQ(cluster.apps[0].port_last, 18089);
  EXPECT_EQ(cluster.apps[1].replicas, 1U);
  EXPECT_EQ(cluster.apps[1].port_first, 18090);
  EXPECT_EQ(cluster.apps[1].port_last, 18090);
  EXPECT_THAT(cluster.apps[1].labels, ElementsAre(Pair("spread", "zone")));
  ASSERT_EQ(cluster.exempt.size(), 2U);
  EXPECT_EQ(cluster.exempt[0].protocol, "tcp");
  EXPECT_EQ(cluster.exempt[0].port, 22);
  EXPECT_EQ(cluster.exempt[0].prefix, std::nullopt);
  EXPECT_EQ(cluster.exempt[1].prefix, *IpPrefix::parse("10.99.0.0/16"));
}

TEST(ClusterFile, ChecksRunOnAllAgentsAndQueriesOnTheController) {
  const std::string more = R"(
[[signal]]
name = "here"
command = ["./orders", "{a}"]
[[signal]]
name = "everywhere"
tcp = "[fd66:1::1]:5432"
)";
  const auto cluster = parse_cluster(testing_files::read("example_cluster.toml") + more, "/x/a.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  ASSERT_EQ(cluster->signals.size(), 4U);
  const SignalSpec& shop = cluster->signals[0];
  EXPECT_EQ(shop.http, "http://10.66.1.1:8080/health");
  EXPECT_THAT(shop.from, ElementsAre(0, 1, 2, 3, 4));
  EXPECT_EQ(shop.every, std::chrono::milliseconds(500));
  EXPECT_EQ(shop.timeout, std::chrono::seconds(1));
  EXPECT_FALSE(shop.has_value());
  const SignalSpec& errors = cluster->signals[1];
  EXPECT_EQ(errors.query, "sum(errors_total{job=\"shop\"})");
  EXPECT_THAT(errors.from, testing::IsEmpty());
  EXPECT_EQ(errors.at_most, 5);
  EXPECT_EQ(errors.at_least, std::nullopt);
  EXPECT_THAT(cluster->signals[2].command, ElementsAre("/x/orders", "{a}"));
  EXPECT_THAT(cluster->signals[2].from, testing::IsEmpty());
  EXPECT_EQ(cluster->signals[3].from.size(), cluster->nodes.size());
}

TEST(ClusterFile, ASystemSaysWhereItsCredentialsAre) {
  std::string text = testing_files::read("example_real_cluster.toml");
  text += "credentials = \"env:ETCD_2\"\nauth = \"dcos\"\nca = \"file:/etc/ca.pem\"\n";
  const auto cluster = parse_cluster(text, "real.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->systems[0].access.credentials, "");
  EXPECT_TRUE(cluster->systems[0].access.tls_verify);
  EXPECT_EQ(cluster->systems[1].access.credentials, "env:ETCD_2");
  EXPECT_EQ(cluster->systems[1].access.auth, "dcos");
  EXPECT_EQ(cluster->systems[1].access.ca, "/etc/ca.pem");
}

TEST(ClusterFile, WhatShouldBeAReferenceIsNotRepeated) {
  std::string text = testing_files::read("example_real_cluster.toml");
  text += "credentials = \"admin:hunter2\"\n";
  const auto cluster = parse_cluster(text, "real.toml");
  ASSERT_FALSE(cluster);
  EXPECT_THAT(cluster.error().message, testing::Not(HasSubstr("hunter2")));
}

TEST(ClusterFile, TheRecipeIsRelativeToTheFile) {
  EXPECT_EQ(example_cluster().testbed->recipe, "/files/recipes/swarm.toml");
}

TEST(ClusterFile, KeepsTheExactText) { EXPECT_EQ(example_cluster().text, testing_files::read("example_cluster.toml")); }

TEST(ClusterFile, FindsSystemsByNameOrByTheirOnlyKind) {
  const Cluster cluster = example_cluster();
  EXPECT_EQ(*find_system_by(cluster, "zk"), &cluster.systems[1]);
  EXPECT_EQ(*find_system_by(cluster, "zookeeper"), &cluster.systems[1]);
  const auto unknown = find_system_by(cluster, "swrm");
  ASSERT_FALSE(unknown);
  EXPECT_THAT(unknown.error().message, HasSubstr("did you mean 'swarm'?"));
  const auto real = parse_cluster(testing_files::read("example_real_cluster.toml"), "real.toml");
  ASSERT_TRUE(real) << real.error().message;
  EXPECT_FALSE(find_system_by(*real, "etcd"));
}

TEST(ClusterFile, VotersAreMastersOfASchedulerAndAllNodesOfACoordinator) {
  Cluster cluster = example_cluster();
  EXPECT_EQ(*voters_of(cluster, cluster.systems[0]), (NodeSet{0, 1, 2}));
  // m1 would be the only voter if being a master counted here.
  cluster.nodes[0].roles.emplace_back("coordinator");
  EXPECT_EQ(*voters_of(cluster, cluster.systems[1]), (NodeSet{0, 3, 5, 6}));
}

TEST(ClusterFile, ANodeMayListAHostAndThePrefixAroundIt) {
  const std::string text =
      testing_files::with(testing_files::read("example_cluster.toml"), "\"10.67.1.0/24\"", "\"10.66.1.0/31\"");
  EXPECT_TRUE(parse_cluster(text, "a.toml"));
  const auto shared = parse_cluster(testing_files::with(text, "10.66.1.0/31", "10.66.1.0/30"), "a");
  ASSERT_FALSE(shared);
  EXPECT_THAT(shared.error().message, HasSubstr("address 10.66.1.2 overlaps 10.66.1.0/30 of node 'm1' on line 18"));
}

TEST(ClusterFile, NamesAmongAddressesStandForWhatTheyAre) {
  std::string text = testing_files::with(testing_files::read("example_cluster.toml"), "\"10.67.1.0/24\"",
                                         "\"m1.example\", \"10.67.1.0/24\"");
  const auto look_up = [](const std::vector<std::string>& names) {
    EXPECT_THAT(names, testing::ElementsAre("m1.example"));
    return std::vector<FoundName>{
        {.name = names.front(), .addresses = {*IpAddress::parse("10.68.1.1"), *IpAddress::parse("fd68::1")}}};
  };
  const auto cluster = parse_cluster(text, "a.toml", known_kinds(), look_up);
  ASSERT_TRUE(cluster) << cluster.error().message;
  std::vector<std::string> addresses;
  for (const IpPrefix& address : cluster->nodes[0].addresses) addresses.push_back(address.to_string());
  EXPECT_THAT(addresses, testing::ElementsAre("10.66.1.1", "fd66:1::1", "10.68.1.1", "fd68::1", "10.67.1.0/24"));
  const auto unknown = parse_cluster(text, "a.toml", known_kinds(), [](const auto& names) {
    return std::vector<FoundName>{{.name = names.front(), .error = "no such name is known"}};
  });
  ASSERT_FALSE(unknown);
  EXPECT_THAT(unknown.error().message, HasSubstr("'m1.example' is not an IP address, and cannot be "
                                                 "resolved as a host name: no such name is known"));
  // Name servers give several in another order each time, and the order numbers the networks.
  const auto several = parse_cluster(text, "a.toml", known_kinds(), [](const auto& names) {
    return std::vector<FoundName>{
        {.name = names.front(), .addresses = {*IpAddress::parse("10.68.1.2"), *IpAddress::parse("10.68.1.1")}}};
  });
  ASSERT_FALSE(several);
  EXPECT_THAT(several.error().message,
              HasSubstr("'m1.example' resolves to several addresses, in no fixed order (10.68.1.1, "
                        "10.68.1.2)"));
  // It is another node's then.
  text = testing_files::with(text, "\"10.66.1.2\"", "\"10.66.1.2\", \"10.68.1.1\"");
  const auto twice = parse_cluster(text, "a.toml", known_kinds(), look_up);
  ASSERT_FALSE(twice);
  EXPECT_THAT(twice.error().message, HasSubstr("10.68.1.1 is already listed"));
}

TEST(TimedClusterFile, ManyAddressesAreCheckedQuickly) {
  std::string text = "name = 'big'\n[[region]]\nname = 'r'\n[[region.zone]]\nname = 'z'\n";
  for (int node = 0; node < 2000; ++node) {
    text += fmt::format("[[region.zone.node]]\nname = 'n{0}'\nagent = 'n{0}:1'\naddresses = ['10.{1}.{2}.1'", node,
                        node / 250, node % 250);
    for (int i = 0; i < 8; ++i) text += fmt::format(", 'fd66:{:x}:{:x}::/64'", node, i);
    text += "]\n";
  }
  const auto start = std::chrono::steady_clock::now();
  const auto cluster = parse_cluster(text, "big.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->nodes.size(), 2000U);
  // Comparing 18,000 addresses pair by pair takes minutes in a debug build.
  EXPECT_LT(std::chrono::steady_clock::now() - start, std::chrono::seconds(20));
}

TEST(TimedClusterFile, ManyRolesAndAppsAreCheckedQuickly) {
  std::string text =
      "name = 'big'\n[[region]]\nname = 'r'\n[[region.zone]]\nname = 'z'\n[[region.zone.node]]\n"
      "name = 'n'\nagent = 'none'\naddresses = ['10.66.1.1']\nroles = ['master'";
  for (int i = 0; i < 100'000; ++i) text += fmt::format(", 'role-{}'", i);
  text += "]\n[[system]]\nname = 's'\nkind = 'swarm'\nnodes = 'role:master'\nendpoint = 'http://{ip}'\n";
  for (int i = 1; i < 60'000; ++i) {
    text += fmt::format("[[app]]\nname = 'a{0}'\nsystem = 's'\nports = '{0}'\n", i);
  }
  const auto start = std::chrono::steady_clock::now();
  const auto cluster = parse_cluster(text, "big.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->nodes.front().roles.size(), 100'001U);
  EXPECT_LT(std::chrono::steady_clock::now() - start, std::chrono::seconds(20));
}

TEST(ClusterFile, SaysWhatTheEndpointOfEachKindIs) {
  for (const SystemKind* const kind : system_kinds()) {
    const auto lacks =
        parse_cluster(testing_files::read("example_cluster.toml") +
                          fmt::format("\n[[system]]\nname = 'more'\nkind = '{}'\nnodes = 'all'\n", kind->name),
                      "a.toml");
    // Kubernetes has a default, and an application is not queried.
    ASSERT_EQ(lacks.has_value(), kind->traits.pods || kind->name == kApplicationKind) << kind->name;
    if (lacks) continue;
    EXPECT_THAT(lacks.error().message, HasSubstr(fmt::format("has no 'endpoint'; expected {}", kind->endpoint)));
  }
}

TEST(ClusterFile, LoadingNeedsTheFileAndTheRecipe) {
  const auto missing = load_cluster("/nonexistent/cluster.toml");
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, ErrorCode::kInput);
  EXPECT_THAT(missing.error().message, HasSubstr("/nonexistent/cluster.toml: cannot be read: No such file"));
  const auto folder = load_cluster(ZQ_SOURCE_DIR);
  ASSERT_FALSE(folder);
  EXPECT_THAT(folder.error().message, HasSubstr("is a directory"));
  const auto endless = load_cluster("/dev/zero");
  ASSERT_FALSE(endless);
  EXPECT_THAT(endless.error().message, HasSubstr("is a device"));
  const auto no_recipe = load_cluster(testing_files::path_of("example_cluster.toml"));
  ASSERT_FALSE(no_recipe);
  EXPECT_THAT(no_recipe.error().message, HasSubstr("there is no recipe file "));
  const auto real = load_cluster(testing_files::path_of("example_real_cluster.toml"));
  EXPECT_TRUE(real) << real.error().message;
}

}  // namespace
}  // namespace zq
