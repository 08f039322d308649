// Tests merging the replies of systems and agents into a cluster file that parses back to the same cluster.
#include "controller/inspect/discover/draft.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/systems/files.h"
#include "controller/systems/topology_labels.h"

namespace zq {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

IpAddress ip(const std::string& text) { return *IpAddress::parse(text); }

Member member(const std::string& name, const std::string& address, std::vector<std::string> roles,
              const std::string& zone = "", const std::string& region = "") {
  Member added;
  added.name = name;
  if (!address.empty()) added.addresses.push_back(ip(address));
  added.roles = std::move(roles);
  if (!zone.empty()) added.where.push_back({.by = "label", .zone = zone, .region = region});
  return added;
}

SystemSource source(const std::string& argument) {
  const auto parsed = parse_source(argument);
  EXPECT_TRUE(parsed) << parsed.error().message;
  return parsed.value_or(SystemSource());
}

std::vector<AgentNode> agents() {
  return {{"m1", "unix:/run/m1.sock", {ip("10.9.0.1"), ip("10.1.0.1")}},
          {"a1", "unix:/run/a1.sock", {ip("10.1.0.2")}},
          {"b1", "unix:/run/b1.sock", {ip("10.2.0.1")}}};
}

std::vector<ListedSystem> a_swarm() {
  return {{source("swarm=unix:/run/docker.sock"),
           {member("m1", "10.1.0.1", {"master", "scheduler"}, "a", "east"),
            member("a1.example.org", "10.1.0.2", {"agent"}, "a", "east"),
            member("b1", "10.2.0.1", {"agent"}, "b", "east")}}};
}

TEST(Draft, IsAClusterFileThatReadsBackAsTheSame) {
  const std::string text = cluster_text(make_draft(agents(), a_swarm(), {}), "prod", "a test");
  const auto cluster = parse_cluster(text, "prod.toml");
  ASSERT_TRUE(cluster) << cluster.error().message << "\n" << text;
  EXPECT_EQ(cluster->name, "prod");
  ASSERT_EQ(cluster->nodes.size(), 3U);
  EXPECT_THAT(names_of(cluster->zones), ElementsAre("a", "b"));
  EXPECT_THAT(cluster->regions, ElementsAre("east"));
  const Node& m1 = *cluster->find_node("m1");
  EXPECT_EQ(m1.zone, "a");
  EXPECT_EQ(m1.agent, "unix:/run/m1.sock");
  EXPECT_THAT(m1.roles, ElementsAre("master", "scheduler"));
  // The node gets the address at which the system reaches it, not the first that it has.
  ASSERT_EQ(m1.addresses.size(), 1U);
  EXPECT_EQ(m1.addresses[0].to_string(), "10.1.0.1");
  EXPECT_EQ(cluster->find_node("a1")->zone, "a") << "named by its agent, joined by its address";
  ASSERT_EQ(cluster->systems.size(), 1U);
  EXPECT_EQ(cluster->systems[0].nodes.text(), "all");
  EXPECT_EQ(cluster->systems[0].endpoint, "unix:/run/docker.sock");
  ASSERT_EQ(cluster->exempt.size(), 1U);
  EXPECT_EQ(cluster->exempt[0].port, 22);
}

TEST(Draft, AnUnknownValueIsRefusedWithItsLine) {
  const std::vector<ListedSystem> listed{
      {source("etcd=http://10.1.0.1:2379"),
       {member("e1", "10.1.0.1", {"coordinator"}), member("", "10.2.0.7", {"coordinator"})}}};
  const std::string text = cluster_text(make_draft({}, listed, {}), "store", "a test");
  const auto refused = parse_cluster(text, "store.toml");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::kInput);
  EXPECT_THAT(refused.error().message,
              AllOf(HasSubstr("store.toml:7:9: the name of this region is still to be filled in"),
                    HasSubstr("store.toml:10:9: the name of this zone is still to be filled in"),
                    HasSubstr("the agent address of 'e1' is still to be filled in"),
                    HasSubstr("the agent address of '10.2.0.7'")));
}

TEST(Draft, HintsSupplyUnknownZonesAndRegions) {
  const std::vector<ListedSystem> listed{
      {source("etcd=http://10.1.0.1:2379"),
       {member("m1", "10.1.0.1", {"coordinator"}), member("b1", "10.2.0.1", {"coordinator"})}}};
  const DraftHints hints{.zones = {{*IpPrefix::parse("10.1.0.0/16"), "a"}, {*IpPrefix::parse("10.2.0.0/16"), "b"}},
                         .region = "east"};
  const std::string text = cluster_text(make_draft(agents(), listed, hints), "store", "a test");
  const auto cluster = parse_cluster(text, "store.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->find_node("a1")->zone, "a") << "of no system, but its agent reported its address";
  EXPECT_EQ(cluster->find_node("b1")->zone, "b");
  EXPECT_EQ(cluster->systems[0].endpoint, "http://{ip}:2379");
  EXPECT_EQ(cluster->systems[0].nodes.text(), "role:coordinator");
}

// Containers may have addresses that look like those of another zone.
TEST(Draft, IsInTheZoneOfTheAddressAtWhichANodeIsReached) {
  const std::vector<AgentNode> nodes{{"b1", "unix:/b1.sock", {ip("10.2.0.5"), ip("10.1.7.1")}},
                                     {"a1", "unix:/a1.sock", {ip("192.168.0.1"), ip("10.1.0.1")}}};
  const DraftHints hints{.zones = {{*IpPrefix::parse("10.1.0.0/16"), "a"}, {*IpPrefix::parse("10.2.0.0/16"), "b"}},
                         .region = "east"};
  const Draft draft = make_draft(nodes, {}, hints);
  ASSERT_EQ(draft.nodes.size(), 2U);
  EXPECT_EQ(draft.nodes[0].name + " in " + draft.nodes[0].zone, "a1 in a");
  EXPECT_EQ(draft.nodes[1].name + " in " + draft.nodes[1].zone, "b1 in b");
  EXPECT_THAT(draft.notes,
              ElementsAre("b1 is placed in zone b by its address 10.2.0.5, although its address 10.1.7.1 matches "
                          "zone a"));
}

TEST(Draft, SystemsAreJoinedByAddressAndKeepTheirOwnNodes) {
  auto listed = a_swarm();
  // Names that differ, an address in common; and a scheduler that knows where its apps run.
  listed.push_back({source("mesos=http://10.1.0.1:5050"),
                    {member("ip-10-1-0-1", "10.1.0.1", {"master"}), member("", "10.2.0.1", {"agent"})}});
  listed.push_back({source("marathon=http://10.1.0.1:8080"),
                    {member("", "10.1.0.1", {"scheduler"}), member("", "10.2.0.1", {"agent"})}});
  const Draft draft = make_draft(agents(), listed, {});
  ASSERT_EQ(draft.nodes.size(), 3U);
  const auto cluster = parse_cluster(cluster_text(draft, "both", "a test"), "both.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  const auto nodes_of = [&](const char* system) {
    return cluster->find_system(system)->nodes.resolve(*cluster, {}, nullptr)->size();
  };
  EXPECT_EQ(nodes_of("mesos"), 2U);
  EXPECT_EQ(nodes_of("marathon"), 1U);
}

// Names that cluster files do not take, and one zone name in two regions.
TEST(Draft, NamesAreMadeToFit) {
  const std::vector<ListedSystem> listed{
      {source("mesos=http://10.1.0.1:5050"),
       {member("Node_1", "10.1.0.1", {"agent"}, "aws/us-west-2a", "aws/us-west-2"),
        member("", "fd66::1", {"agent"}, "one", "x"), member("", "10.1.0.3", {"agent"}, "one", "y")}}};
  const Draft draft = make_draft({}, listed, {});
  ASSERT_EQ(draft.nodes.size(), 3U);
  EXPECT_EQ(draft.nodes[0].name, "node-1");
  EXPECT_EQ(draft.nodes[0].zone, "aws-us-west-2a");
  EXPECT_EQ(draft.nodes[1].name, "fd66--1");
  EXPECT_EQ(draft.nodes[1].zone, "x-one");
  EXPECT_EQ(draft.nodes[2].zone, "y-one");
}

// Machines that were never renamed, of one system and of two.
TEST(Draft, TheSameNameAtAnotherAddressIsAnotherNode) {
  const std::vector<ListedSystem> listed{
      {source("swarm=unix:/run/docker.sock"),
       {member("debian", "10.1.0.50", {"agent"}, "a", "r"), member("debian", "10.2.0.50", {"agent"}, "b", "r")}},
      {source("nomad=unix:/run/nomad.sock"), {member("m1", "", {"master"}), member("b1", "10.9.9.9", {"agent"})}}};
  const Draft draft = make_draft(agents(), listed, {});
  std::map<std::string, std::string> zones;
  for (const DraftNode& node : draft.nodes) {
    ASSERT_LE(node.addresses.size(), 1U) << node.name;
    for (const IpAddress& address : node.addresses) zones[address.to_string()] = node.zone;
  }
  EXPECT_EQ(zones.at("10.1.0.50"), "a");
  EXPECT_EQ(zones.at("10.2.0.50"), "b");
  EXPECT_EQ(draft.nodes.size(), 6U) << "b1 has another address than its namesake with an agent";
  EXPECT_TRUE(zones.contains("10.9.0.1")) << "m1 is the one that its agent calls so";
}

TEST(Draft, ARegionThatCouldBeOneOfTwoIsFilledIn) {
  const std::vector<ListedSystem> listed{
      {source("mesos=http://10.1.0.1:5050"),
       {member("w1", "10.1.0.1", {"agent"}, "a", "east"), member("w2", "10.2.0.1", {"agent"}, "a", "west"),
        member("w3", "10.3.0.1", {"agent"}, "a"), member("w4", "10.4.0.1", {"agent"}, "b", "west"),
        member("w5", "10.5.0.1", {"agent"}, "b")}}};
  std::map<std::string, std::string> places;
  for (const DraftNode& node : make_draft({}, listed, {}).nodes) {
    places[node.name] = node.region + "/" + node.zone;
  }
  EXPECT_EQ(places["w2"], "west/west-a");
  EXPECT_EQ(places["w3"], "/a");
  EXPECT_EQ(places["w5"], "west/b");
}

// A cluster file that discover writes must agree with the systems that it was written from.
TEST(Draft, IsWhereTheSystemsSayThatNodesAre) {
  const std::vector<std::vector<std::pair<const char*, const char*>>> clouds{
      {{"east", "a"}, {"east", "b"}, {"west", "a"}, {"west", "b"}},
      {{"aws/us-west-2", "aws/us-west-2a"}, {"aws/us-east-1", "aws/us-east-1a"}},
      {{"eu", "1"}, {"us", "1"}, {"us", "2"}, {"ap", "2"}}};
  for (const auto& places : clouds) {
    ListedSystem listed{source("mesos=http://10.0.0.1:5050"), {}};
    for (std::size_t i = 0; i < 3 * places.size(); ++i) {
      const auto& [region, zone] = places[i % places.size()];
      listed.members.push_back(
          member("", fmt::format("10.0.0.{}", i + 1), {i == 0 ? "master" : "agent"}, zone, region));
    }
    std::string text = cluster_text(make_draft({}, {listed}, {}), "x", "a test");
    replace_all(text, "agent = \"?\"", "agent = \"none\"");
    const auto cluster = parse_cluster(text, "x.toml");
    ASSERT_TRUE(cluster) << cluster.error().message;
    for (Member& member : listed.members) {
      for (NodeId id = 0; id < cluster->nodes.size(); ++id) {
        if (cluster->nodes[id].host(true) == member.addresses.front()) member.node = id;
      }
    }
    const Status same = check_topology_labels(*cluster, claims_of("mesos", listed.members));
    EXPECT_TRUE(same) << same.error().message;
  }
}

TEST(Draft, AnAddressThatMayBeVirtualIsFilledIn) {
  Inventory inventory;
  for (const auto& [address, device] : std::map<std::string, std::string>{
           {"10.1.0.5", "eth0"}, {"10.1.0.9", "eth0"}, {"fd66::9", "eth0"}, {"10.0.0.1", "br0"}}) {
    inventory.addresses.push_back({ip(address), device});
  }
  const AgentNode node = agent_node("a1", "unix:/a1.sock", inventory, {"eth0"});
  EXPECT_EQ(node.addresses.front(), ip("10.1.0.5"));
  const ListedSystem by_name{source("swarm=unix:/run/docker.sock"), {member("a1", "", {"agent"}, "a", "r")}};
  const std::string text = cluster_text(make_draft({node}, {by_name}, {}), "x", "a test");
  EXPECT_THAT(text, AllOf(HasSubstr("addresses = [\"?\"]"), HasSubstr("# its own address is 10.1.0.5 or 10.1.0.9\n")));
  const auto refused = parse_cluster(text, "x.toml");
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message, HasSubstr("x.toml:"));
  // A system that reaches the node at one of the addresses decides which is its own.
  const ListedSystem reached{source("etcd=http://{ip}:1"), {member("a1", "10.1.0.9", {"agent"})}};
  EXPECT_THAT(make_draft({node}, {by_name, reached}, {}).nodes[0].addresses, ElementsAre(ip("10.1.0.9")));
}

TEST(Draft, AnEndpointIsGeneralOnlyAtTheAddressThatThePlaceholderStandsFor) {
  std::vector<DraftNode> nodes(1);
  nodes[0].name = "m1";
  nodes[0].addresses = {ip("10.1.0.1"), ip("10.9.0.1")};
  EXPECT_EQ(general_endpoint("http://10.1.0.1:5050", nodes), "http://{ip}:5050");
  EXPECT_EQ(general_endpoint("http://10.9.0.1:5050", nodes), "http://10.9.0.1:5050");
  EXPECT_EQ(general_endpoint("http://m1:5050", nodes), "http://{name}:5050");
  EXPECT_EQ(general_endpoint("http://m1/m1", nodes), "http://{name}/m1");
}

TEST(Draft, AUselessAddressBelongsToNoNode) {
  const std::vector<ListedSystem> listed{
      {source("swarm=unix:/run/docker.sock"),
       {member("m1", "0.0.0.0", {"master"}, "a", "r"), member("a1", "0.0.0.0", {"agent"}, "a", "r")}}};
  EXPECT_EQ(make_draft({}, listed, {}).nodes.size(), 2U);
}

TEST(Source, SaysWhatItIsAndWhatElseItNeeds) {
  const SystemSource secured =
      source("etcd=https://10.1.0.1:2379,credentials=env:ETCD,tls_verify=false,heartbeat_ms=50");
  EXPECT_EQ(secured.endpoint, "https://10.1.0.1:2379");
  const Draft draft = make_draft(agents(), {{secured, {member("m1", "10.1.0.1", {"coordinator"}, "a", "r")}}},
                                 {.zones = {{*IpPrefix::parse("10.0.0.0/8"), "a"}}, .region = "r"});
  const auto cluster = parse_cluster(cluster_text(draft, "x", "a test"), "x.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->systems[0].access.credentials, "env:ETCD");
  EXPECT_FALSE(cluster->systems[0].access.tls_verify);
  EXPECT_EQ(cluster->systems[0].options.at("heartbeat_ms"), "50");
  for (const char* const wrong : {"http://10.1.0.1:2379", "etcd", "etcd=", "etdc=http://x:1", "etcd=http://x:1,y"}) {
    const auto refused = parse_source(wrong);
    ASSERT_FALSE(refused) << wrong;
    EXPECT_EQ(refused.error().code, ErrorCode::kInput);
  }
}

}  // namespace
}  // namespace zq
