// Compares the zones that systems report for nodes with the cluster file.
#include "controller/systems/topology_labels.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "experiments/format/refusal.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

using nlohmann::json;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// Zones a, b and c of three nodes each, whose tables are on lines 10, 20 ... of cluster.toml.
class TopologyLabelsTest : public ::testing::Test {
 protected:
  TopologyLabelsTest() {
    cluster_.regions = {"r1"};
    cluster_.nodes.clear();
    for (const std::string zone : {"a", "b", "c"}) {
      for (int i = 1; i <= 3; ++i) {
        const auto id = cluster_.nodes.size() + 1;
        cluster_.nodes.push_back(make_node(zone + std::to_string(i), zone, {"agent"}, "10.66.0." + std::to_string(id)));
        cluster_.nodes.back().position = {"cluster.toml", static_cast<std::uint32_t>(10 * id), 3};
      }
    }
  }

  // `zones` of all nodes, in their order.
  [[nodiscard]] static std::vector<TopologyClaim> say(const std::vector<std::string>& zones) {
    std::vector<TopologyClaim> claims;
    for (const std::string& zone : zones) {
      const auto node = static_cast<NodeId>(claims.size());
      claims.push_back({"swarm", node, {.by = "label", .zone = zone, .region = ""}});
    }
    return claims;
  }
  [[nodiscard]] std::vector<std::string> misplaced(const std::vector<std::string>& zones) const {
    std::vector<std::string> names;
    for (const MisplacedNode& mismatch : find_misplaced(cluster_, say(zones))) {
      names.push_back(cluster_.nodes[mismatch.claim.node].name);
    }
    return names;
  }
  [[nodiscard]] std::string refusal(const std::vector<std::string>& zones) const {
    const Status checked = check_topology_labels(cluster_, say(zones));
    if (checked) return "";
    EXPECT_EQ(checked.error().refusal, RefusalCode::kClusterDiffers);
    return checked.error().message;
  }

  Cluster cluster_ = swarm_cluster();
};

TEST_F(TopologyLabelsTest, TheSameNamesAgreeAndNamelessNodesSayNothing) {
  EXPECT_THAT(misplaced({"a", "a", "a", "b", "b", "b", "c", "c", "c"}), IsEmpty());
  EXPECT_THAT(misplaced({"a", "", "a", "", "", "", "c", "c", "c"}), IsEmpty());
  EXPECT_THAT(misplaced({}), IsEmpty());
}

TEST_F(TopologyLabelsTest, ADifferenceNamesBothClaimsAndThePlaceInTheFile) {
  EXPECT_THAT(refusal({"a", "a", "a", "b", "b", "c", "b", "c", "c"}),
              AllOf(HasSubstr("swarm says b3 is in zone c, cluster.toml:60:3 says b"),
                    HasSubstr("swarm says c1 is in zone b, cluster.toml:70:3 says c"), Not(HasSubstr("zone_names"))));
}

// Two zones that were mixed up as a whole are no matter of names: they are the file's own.
TEST_F(TopologyLabelsTest, ExchangedZonesAreADifference) {
  EXPECT_EQ(misplaced({"a", "a", "a", "c", "c", "c", "b", "b", "b"}).size(), 6U);
  EXPECT_EQ(misplaced({"e-1a", "e-1a", "e-1a", "e-1c", "e-1c", "e-1c", "e-1b", "e-1b", "e-1b"}).size(), 6U);
}

TEST_F(TopologyLabelsTest, OtherNamesForTheSameZonesAgree) {
  const std::vector<std::string> named{"e-1a", "e-1a", "e-1a", "e-1b", "e-1b", "e-1b", "e-1c", "e-1c", "e-1c"};
  EXPECT_THAT(misplaced(named), IsEmpty());
  EXPECT_THAT(misplaced({"x", "x", "x", "y", "y", "y", "z", "z", "z"}), IsEmpty());
  // A single letter in common does not make names alike.
  EXPECT_THAT(misplaced({"gamma", "gamma", "gamma", "alpha", "alpha", "alpha", "z", "z", "z"}), IsEmpty());
}

TEST_F(TopologyLabelsTest, ANodeOnTheWrongSideIsFoundUnderOtherNames) {
  EXPECT_THAT(misplaced({"x", "x", "x", "y", "y", "z", "z", "z", "z"}), ElementsAre("b3"));
  EXPECT_THAT(refusal({"x", "x", "x", "y", "y", "z", "z", "z", "z"}),
              AllOf(HasSubstr("b3 is in zone z (its name for c), cluster.toml:60:3 says b"),
                    HasSubstr(R"(options = { zone_names = "z=b, z=c" } of system 'swarm')")));
  // The system has two zones where the file has one.
  EXPECT_THAT(misplaced({"x", "x", "x", "y", "y", "w", "z", "z", "z"}), ElementsAre("b3"));
  EXPECT_THAT(refusal({"x", "x", "x", "y", "y", "w", "z", "z", "z"}),
              HasSubstr("b3 is in zone w (its name for b is y)"));
  // The system has one zone where the file has three.
  EXPECT_EQ(misplaced({"x", "x", "x", "x", "x", "x", "x", "x", "x"}).size(), 6U);
}

TEST_F(TopologyLabelsTest, TheOptionSaysWhatNamesMean) {
  auto& options = cluster_.systems[0].options;
  const std::vector<std::string> halves{"x", "x", "x", "y", "y", "w", "z", "z", "z"};
  options["zone_names"] = "y=b, w=b";
  EXPECT_THAT(misplaced(halves), IsEmpty());
  options["zone_names"] = "y=a, w=b";
  EXPECT_THAT(misplaced(halves), ElementsAre("b1", "b2"));
  options["zone_names"] = "none";
  EXPECT_THAT(misplaced({"c", "c", "c", "a", "a", "a", "a", "b", "b"}), IsEmpty());
}

TEST_F(TopologyLabelsTest, AnOptionThatNamesNoZoneIsRefused) {
  auto& options = cluster_.systems[0].options;
  options["zone_names"] = "x=d";
  const auto unknown = make_adapter(cluster_, cluster_.systems[0]);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, ErrorCode::kInput);
  EXPECT_THAT(unknown.error().message, AllOf(HasSubstr("test.toml:7:3"), HasSubstr("zone 'd'")));
  options["zone_names"] = "x";
  const auto no_pair = make_adapter(cluster_, cluster_.systems[0]);
  ASSERT_FALSE(no_pair);
  EXPECT_THAT(no_pair.error().message, HasSubstr("east-1a=a"));
}

TEST_F(TopologyLabelsTest, RegionsAreComparedToo) {
  cluster_.regions = {"r1", "r2"};
  for (std::size_t i = 6; i < 9; ++i) cluster_.nodes[i].region = "r2";
  auto claims = say({"a", "a", "a", "b", "b", "b", "c", "c", "c"});
  for (TopologyClaim& claim : claims) claim.where.region = cluster_.nodes[claim.node].region;
  EXPECT_TRUE(check_topology_labels(cluster_, claims));
  claims[8].where.region = "r1";
  const Status checked = check_topology_labels(cluster_, claims);
  ASSERT_FALSE(checked);
  EXPECT_THAT(checked.error().message, HasSubstr("swarm says c3 is in region r1, cluster.toml:90:3 says r2"));
}

// Zone names are unique in a cluster file, but in a system only within a region.
TEST_F(TopologyLabelsTest, ZonesOfTwoRegionsMayHaveTheSameName) {
  const std::vector<std::string> listed{"a", "west-a", "north-a"};
  const std::vector<std::string> regions{"east", "west", "north"};
  cluster_.regions = regions;
  cluster_.zones.clear();
  for (std::size_t i = 0; i < 3; ++i) cluster_.zones.push_back({listed[i], regions[i], {}});
  for (std::size_t i = 0; i < 9; ++i) {
    cluster_.nodes[i].zone = listed[i / 3];
    cluster_.nodes[i].region = regions[i / 3];
  }
  auto claims = say(std::vector<std::string>(9, "a"));
  const auto refused = check_topology_labels(cluster_, claims);
  ASSERT_FALSE(refused) << "without regions it is one zone";
  EXPECT_TRUE(refused.error().code == ErrorCode::kRefused);
  for (TopologyClaim& claim : claims) claim.where.region = cluster_.nodes[claim.node].region;
  EXPECT_THAT(find_misplaced(cluster_, claims), IsEmpty());
  // The zones agree even if regions have other names in the system.
  for (TopologyClaim& claim : claims) claim.where.region = "eu/" + claim.where.region;
  EXPECT_THAT(find_misplaced(cluster_, claims), IsEmpty());
  claims[8].where.region = claims[0].where.region;
  EXPECT_THAT(find_misplaced(cluster_, claims), testing::SizeIs(testing::Ge(1U)));
}

// The members that each system reports.

std::vector<std::string> described(const std::vector<Member>& members) {
  std::vector<std::string> lines;
  for (const Member& member : members) {
    std::string line = member.name;
    for (const IpAddress& address : member.addresses) line += " " + address.to_string();
    for (const std::string& role : member.roles) line += " " + role;
    for (const TopologyLabels& where : member.where) {
      line += " " + where.by + ":" + where.region + "/" + where.zone;
    }
    lines.push_back(line);
  }
  return lines;
}

TEST(Members, OfASwarmAreItsNodesWithTheirLabels) {
  Cluster cluster = swarm_cluster();
  cluster.systems[0].options["zone_label"] = "dc";
  const auto adapter = adapter_of(cluster);
  json nodes = json::parse(fixture("swarm-nodes.json"));
  nodes[0]["Spec"]["Labels"] = {{"dc", "a"}, {"region", "r1"}, {"zone", "other"}};
  nodes[1]["Spec"]["Availability"] = "drain";
  // It left, and joined again as the second entry.
  json left = nodes[0];
  left["ID"] = "gone";
  left["Status"]["State"] = "down";
  left["Spec"]["Labels"] = {{"dc", "b"}};
  nodes.push_back(left);
  adapter->interpret(answer(0, "swarm/nodes", nodes.dump()));
  EXPECT_THAT(described(adapter->members()),
              ElementsAre("m1 10.98.0.1 master scheduler agent label:r1/a", "m2 10.98.1.2 master scheduler",
                          "m1 10.98.0.1 master scheduler"));
  EXPECT_TRUE(adapter->members().back().votes) << "it keeps its vote, but not its labels";
  EXPECT_EQ(adapter->members()[0].node, 0U);
}

TEST(Members, OfCoordinatorsAreThoseThatTheyAreConfiguredWith) {
  const auto etcd = adapter_of(coordinator_cluster("etcd", "http://{ip}:2379"));
  etcd->interpret(answer(0, "etcd/members", fixture("etcd-members.json")));
  EXPECT_THAT(described(etcd->members()), ElementsAre("n2 127.0.0.1 coordinator", "n1 127.0.0.1 coordinator"));
  const auto zookeeper = adapter_of(coordinator_cluster("zookeeper", "{ip}:2181"));
  zookeeper->interpret(answer(0, "zookeeper/conf", fixture("zookeeper-conf.txt")));
  EXPECT_THAT(described(zookeeper->members()),
              ElementsAre(" 10.66.1.1 coordinator", " 10.66.1.1 coordinator", " 127.0.0.1 coordinator"));
  const auto redis = adapter_of(coordinator_cluster("redis-sentinel", "{ip}:26379"));
  redis->interpret(answer(0, "redis-sentinel/master", fixture("redis-sentinel-master.json"), 0));
  redis->interpret(answer(0, "redis-sentinel/replicas", fixture("redis-sentinel-replicas.json"), 0));
  EXPECT_THAT(described(redis->members()),
              ElementsAre(" 10.66.1.1 coordinator", " 10.66.2.1 coordinator", " 10.66.3.1 coordinator"));
  const auto patroni = adapter_of(coordinator_cluster("patroni", "http://{ip}:8008"));
  json list = json::parse(fixture("patroni-cluster.json"));
  list["members"][0]["tags"] = {{"zone", "a"}};
  patroni->interpret(answer(0, "patroni/cluster", list.dump()));
  EXPECT_THAT(described(patroni->members()),
              ElementsAre("p1 10.66.1.1 coordinator label:/a", "p2 10.66.2.1 coordinator", "p3 10.66.3.1 coordinator"));
}

// Configured with names that are no node's, and "0.0.0.0" for itself: where a member answered, it is.
TEST(Members, AreTheNodesThatTheyAnswerOnWhateverTheyAreCalled) {
  const auto nodes_of = [](const Adapter& adapter) {
    std::vector<int> nodes;
    for (const Member& member : adapter.members()) {
      nodes.push_back(member.node ? static_cast<int>(*member.node) : -1);
    }
    return nodes;
  };
  const auto zookeeper = adapter_of(coordinator_cluster("zookeeper", "{ip}:2181"));
  for (const NodeId node : {0U, 1U}) {
    std::string conf = fmt::format("tickTime=2000\nserverId={}\nmembership: \n", node + 1);
    for (const NodeId other : {0U, 1U, 2U}) {
      const std::string host = other == node ? "0.0.0.0" : fmt::format("zk-{}.zk.svc", other);
      conf += fmt::format("server.{}={}:2888:3888:participant;0.0.0.0:2181\n", other + 1, host);
    }
    zookeeper->interpret(answer(node, "zookeeper/conf", conf, 0));
    if (node == 1) break;
    EXPECT_THAT(nodes_of(*zookeeper), ElementsAre(0, -1, -1));
  }
  EXPECT_THAT(nodes_of(*zookeeper), ElementsAre(0, 1, -1)) << "the third was not queried";
  Facts facts;
  zookeeper->add_facts(facts);
  EXPECT_THAT(facts.missing, ElementsAre(HasSubstr("its server zk-2.zk.svc matches no node")));

  const auto etcd = adapter_of(coordinator_cluster("etcd", "http://{ip}:2379"));
  const auto status = [&](NodeId node) {
    const json reported = {{"header", {{"member_id", std::to_string(70 + node)}}}, {"version", "3.5.0"}};
    etcd->interpret(answer(node, "etcd/status", reported.dump()));
  };
  status(0);
  json list = {{"members", json::array()}};
  for (const NodeId node : {0U, 1U, 2U}) {
    const std::string url = fmt::format("http://etcd-{}.etcd.svc:2380", node);
    list["members"].push_back({{"ID", std::to_string(70 + node)},
                               {"name", fmt::format("etcd-{}", node)},
                               {"isLearner", node == 2},
                               {"peerURLs", {url}}});
  }
  etcd->interpret(answer(0, "etcd/members", list.dump()));
  EXPECT_THAT(nodes_of(*etcd), ElementsAre(0, -1, -1));
  status(1);
  status(2);
  EXPECT_THAT(nodes_of(*etcd), ElementsAre(0, 1, 2)) << "in whatever order they answer";
  EXPECT_THAT(voters_reported_by(*etcd), ElementsAre(0, 1));
}

// The queries that are named for it exist, and read only.
TEST(Members, AreReportedByQueriesThatExist) {
  for (const SystemKind* const kind : system_kinds()) {
    EXPECT_EQ(kind->liveness_queries.empty(), kind->name == kApplicationKind) << kind->name;
    Cluster cluster = swarm_cluster();
    for (Node& node : cluster.nodes) node.roles = {"master", "scheduler", "coordinator", "agent"};
    SystemSpec& system = cluster.systems[0];
    system.name = system.kind = kind->name;
    const bool by_port = kind->endpoint.find("\"{ip}:") != std::string_view::npos;
    system.endpoint = by_port ? "{ip}:1" : "http://{ip}:1";
    std::set<std::string> ids;
    for (const NodeQuery& query : adapter_of(cluster)->queries()) ids.insert(query.query.id());
    for (const auto names : {kind->member_queries, kind->liveness_queries}) {
      for (const std::string_view name : names) {
        EXPECT_TRUE(ids.contains(fmt::format("{}/{}", kind->name, name))) << kind->name << " " << name;
      }
    }
  }
}

}  // namespace
}  // namespace zq::test
