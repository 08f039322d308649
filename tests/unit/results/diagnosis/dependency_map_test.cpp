#include "results/diagnosis/dependency_map.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "results/diagnosis/dependency_text.h"

namespace zq {
namespace {

// A node's address is its name.
class DependencyMapTest : public testing::Test {
 protected:
  using Pairs = std::multiset<std::string>;  // "CLIENT>SERVER"

  void listens(const Party& server, std::uint16_t port) {
    seen_.samples.push_back({.node = server.node});
    seen_.listeners.push_back({.node = server.node, .owner = server.owner, .port = port});
  }

  ConnectionGroup& calls(const Party& client, const std::string& address, std::uint16_t port) {
    seen_.samples.push_back({.node = client.node});
    seen_.groups.push_back({.node = client.node, .owner = client.owner, .address = address, .port = port});
    if (sources_.zones.contains(address)) seen_.groups.back().peer_node = address;
    return seen_.groups.back();
  }

  // Every zone has an app and a database. All apps use the database in zone a, and prices, which only zone b has.
  void add_shop() {
    listens({"b1", "prices"}, 9000);
    for (const auto& [node, zone] : sources_.zones) {
      seen_.entries.push_back({.service = "shop", .address = node, .port = 80, .node = node});
      listens({node, "app"}, 80);
      listens({node, "db"}, 5432);
      calls({node, "app"}, "a1", 5432);
      calls({node, "app"}, "b1", 9000);
      if (zone != "a") calls({node, "db"}, "a1", 5432);
    }
  }

  [[nodiscard]] Pairs pairs(bool in_one_zone = false) const {
    const DependencyMap map = DependencyMap::of(sources_);
    Pairs found;
    for (const MapDependency& dependency : map.dependencies) {
      if (in_one_zone && dependency.only_zone.empty()) continue;
      found.insert(map.components[dependency.client].name + ">" + map.components[dependency.server].name);
    }
    return found;
  }

  RecordedConnections seen_;
  MapSources sources_{.connections = seen_, .zones = {{"a1", "a"}, {"b1", "b"}, {"c1", "c"}}};
};

TEST_F(DependencyMapTest, HasEachProgramOnceAndNotTheTracesOfOurClients) {
  add_shop();
  calls({"c1", ""}, "a1", 80);
  EXPECT_EQ(pairs(), (Pairs{"shop>app", "app>db", "app>prices", "db>db"}));
  EXPECT_EQ(DependencyMap::of(sources_).components.size(), 4U);
}

TEST_F(DependencyMapTest, DoesNotWarnOfNumberedReplicasOrOfWhatIsExcluded) {
  sources_.zones["m1"] = "never-lost";
  listens({"m1", "s3"}, 9000);
  listens({"a1", "redis1"}, 6379);
  listens({"b1", "redis2"}, 6379);
  for (const char* const server : {"a1", "b1"}) calls({"c1", "app"}, server, 6379);
  calls({"c1", "app"}, "m1", 9000);
  EXPECT_EQ(pairs(), (Pairs{"app>redis", "app>s3"}));
  EXPECT_EQ(pairs(/*in_one_zone=*/true), Pairs());
}

TEST_F(DependencyMapTest, FindsWhatIsUsedInOneZoneOnly) {
  add_shop();
  listens({"c1", "sidecar"}, 15000);
  calls({"c1", "app"}, "c1", 15000);
  calls({"c1", "app"}, "192.0.2.1", 443);
  calls({"c1", std::string(kOwnPrograms)}, "a1", 5432);
  EXPECT_EQ(pairs(/*in_one_zone=*/true), (Pairs{"app>db", "app>prices"}));

  listens({"c1", "prices"}, 9000);
  calls({"a1", "app"}, "c1", 9000);
  EXPECT_EQ(pairs(/*in_one_zone=*/true), Pairs{"app>db"});
}

TEST_F(DependencyMapTest, NamesTheZonesOfIdleReplicas) {
  listens({"a1", "db"}, 5432);
  listens({"c1", "db"}, 5432);
  listens({"c1", "db"}, 9187);
  calls({"c1", "monitor"}, "c1", 9187);
  calls({"b1", "app"}, "a1", 5432);
  const nlohmann::json only = dependency_map_json(DependencyMap::of(sources_), 1)["dependencies"][0]["only_zone"];
  EXPECT_EQ(only.at("zone"), "a");
  EXPECT_EQ(only.at("also_listens_in"), nlohmann::json::array({"c"}));
}

TEST_F(DependencyMapTest, SystemsThatFollowALeaderDependOnNoZone) {
  add_shop();
  sources_.system_ports = {5432};
  EXPECT_TRUE(pairs(/*in_one_zone=*/true).contains("app>db"));
  sources_.system_ports.insert(80);
  EXPECT_EQ(pairs(/*in_one_zone=*/true), Pairs{"app>prices"});
}

TEST_F(DependencyMapTest, MergesReplicasButNotServersOfOtherPorts) {
  const auto serve = [this](const Party& server, std::uint16_t port, const std::string& program) {
    listens(server, port);
    seen_.listeners.back().program = program;
    calls({"c1", "web"}, server.node, port);
  };
  serve({"a1", "pod 1f0c2a9e"}, 80, "nginx");
  serve({"b1", "pod 77d01b3c"}, 80, "nginx");
  serve({"c1", "docs.service"}, 80, "nginx");
  serve({"a1", "container 10.66.9.1"}, 5432, "");
  serve({"b1", "container 10.66.9.2"}, 5432, "");
  serve({"a1", "java"}, 8001, "java");
  serve({"b1", "java"}, 8002, "java");
  EXPECT_THAT(names_of(DependencyMap::of(sources_).components),
              testing::UnorderedElementsAre("web", "nginx", "docs.service", "container", "java", "java"));
}

TEST_F(DependencyMapTest, ANodeWithoutASampleIsNoDependencyOfItsOwn) {
  listens({"a1", "db"}, 5432);
  calls({"b1", "app"}, "a1", 5432);
  calls({"b1", "app"}, "c1", 5432);
  EXPECT_EQ(pairs(), Pairs{"app>db"});
  EXPECT_EQ(pairs(/*in_one_zone=*/true), Pairs{});
  EXPECT_EQ(DependencyMap::of(sources_).sampled_nodes, 2U);
}

TEST_F(DependencyMapTest, PutsTheSuspectFirstAndMarksTheRoutesAcrossTheFault) {
  add_shop();
  calls({"c1", "app"}, "a1", 5432).dropped = 7;
  RecordedFault& fault = sources_.faults.emplace_back();
  fault.packets = true;
  fault.sides.push_back({"a1"});
  fault.sides.push_back({"b1", "c1"});
  Suspect& suspect = sources_.diagnoses.emplace_back().suspects.emplace_back();
  suspect.parties.push_back({"c1", "app"});
  suspect.to = {SocketKind::kTcp, "a1", 5432};

  const DependencyMap map = DependencyMap::of(sources_);
  const MapDependency& first = map.dependencies.at(0);
  EXPECT_EQ(map.components[first.client].name, "app");
  EXPECT_EQ(first.suspect, 1U);
  EXPECT_EQ(first.dropped, 7U);
  EXPECT_TRUE(first.routes.at({"b", "a"}));
  EXPECT_FALSE(first.routes.at({"a", "a"}));
  EXPECT_FALSE(map.dependencies.at(1).suspect);
  EXPECT_EQ(dependency_map_json(map, 1)["omitted"], 3);
}

TEST_F(DependencyMapTest, ASuspectedClientMarksTheArrowToItsServer) {
  listens({"b1", "db"}, 5432);
  calls({"a1", "standby"}, "b1", 5432);
  calls({"b1", "db"}, "a1", 5432).inbound = true;
  Suspect& suspect = sources_.diagnoses.emplace_back().suspects.emplace_back();
  suspect.parties.push_back({"b1", "db"});
  suspect.inbound = true;
  suspect.to = {SocketKind::kTcp, "a1", 5432};
  EXPECT_EQ(pairs(), Pairs{"standby>db"});
  EXPECT_EQ(DependencyMap::of(sources_).dependencies.at(0).suspect, 1U);
}

TEST_F(DependencyMapTest, KnownPodsGoByTheirWorkloads) {
  sources_.instances.all = {{"cart-1", "shop", "Deployment", "cart", {"cart"}, "a1", "pod 1"},
                            {"db-0", "data", "StatefulSet", "db", {}, "b1", "pod 2"}};
  listens({"b1", "pod 2"}, 80);
  calls({"a1", "pod 1"}, "b1", 80);
  EXPECT_THAT(pairs(), testing::ElementsAre("cart>data/db"));
}

}  // namespace
}  // namespace zq
