// Tests how addresses are assigned to nodes, and the messages about addresses that move.
#include "controller/plan/addresses/address_map.h"

#include <gmock/gmock.h>

#include "controller/plan/addresses/address_moves.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Had = std::vector<std::pair<std::string, std::string>>;  // address, device

std::shared_ptr<const Inventory> inventory(const Had& had) {
  Inventory made;
  made.revision = 1;
  for (const auto& [address, device] : had) {
    made.addresses.push_back({IpAddress::parse(address).value_or(IpAddress{}), device});
  }
  std::ranges::sort(made.addresses);
  return std::make_shared<const Inventory>(std::move(made));
}

// three_zones(): every node is a group of its own and has on eth0 what the file lists.
struct Nodes {
  Cluster cluster = three_zones();
  std::vector<std::uint32_t> groups{0, 1, 2, 3, 4, 5};
  std::vector<Had> had;

  Nodes() {
    for (const zq::Node& node : cluster.nodes) {
      had.push_back({{node.addresses.front().to_string(), "eth0"}});
    }
  }
  [[nodiscard]] Inventories inventories() const {
    Inventories all;
    for (const Had& holding : had) all.push_back(inventory(holding));
    return all;
  }
  // "ADDRESS GROUP", "ADDRESS GROUP/NETWORK" where that is not the first.
  [[nodiscard]] std::vector<std::string> address_map(const Inventories& reported) const {
    std::vector<std::string> lines;
    const auto address_map = make_address_map(cluster, groups, attribute_containers(cluster, reported));
    if (!address_map) return {address_map.error().message};
    for (const MappedPrefix& entry : *address_map) {
      lines.push_back(fmt::format("{} {}{}", entry.prefix.to_string(), entry.group,
                                  entry.network == 1 ? "" : fmt::format("/{}", entry.network)));
    }
    return lines;
  }
  [[nodiscard]] std::string claims() const { return claims(inventories()); }
  [[nodiscard]] std::string claims(const Inventories& reported) const {
    const Status checked = check_claims(cluster, attribute_containers(cluster, reported));
    return checked ? "" : message_with_code(checked.error());
  }
  [[nodiscard]] std::vector<std::string> differences(const Inventories& reported) const {
    return describe_differences(cluster, attribute_containers(cluster, reported));
  }
};

TEST(AddressMap, HasWhatTheAgentsReportAndTheFileForTheRest) {
  Nodes nodes;
  const std::vector<std::string> file{"10.66.1.1 0", "10.66.1.2 1", "10.66.2.1 2",
                                      "10.66.2.2 3", "10.66.3.1 4", "10.66.3.2 5"};
  EXPECT_EQ(nodes.address_map({}), file);
  EXPECT_EQ(nodes.address_map(nodes.inventories()), file);

  nodes.had[2].emplace_back("10.60.0.9", "eth0");  // listed nowhere
  nodes.had[2].emplace_back("10.60.0.10", "lo");   // a service's, in no network
  nodes.had[2].emplace_back("fe80::9", "eth0");
  nodes.had[0].emplace_back("172.17.0.1", "docker0");  // on two machines
  nodes.had[3].emplace_back("172.17.0.1", "docker0");
  nodes.had[5].clear();  // behind a translation: it has something else
  nodes.had[5].emplace_back("192.168.7.7", "eth0");
  Inventories reported = nodes.inventories();
  reported[4] = nullptr;  // without an agent
  EXPECT_THAT(nodes.address_map(reported),
              ElementsAre("10.60.0.9 2", "10.60.0.10 2/0", "10.66.1.1 0", "10.66.1.2 1", "10.66.2.1 2", "10.66.2.2 3",
                          "10.66.3.1 4", "10.66.3.2 5", "192.168.7.7 5/0", "fe80::9 2"));
}

TEST(AddressMap, GivesAnAddressTheNetworkOfItsDevice) {
  Nodes nodes;
  nodes.cluster.nodes[0].addresses.push_back(*IpPrefix::parse("10.67.0.1"));
  nodes.had[0] = {{"10.66.1.1", "eth0"}, {"10.67.0.1", "eth1"}, {"10.67.0.100", "eth1"}};
  EXPECT_THAT(nodes.address_map(nodes.inventories()), Contains("10.67.0.100 0/2"));
  nodes.had[0] = {{"10.66.1.1", "eth0"}, {"10.67.0.1", "eth0"}, {"10.67.0.100", "eth0"}};
  EXPECT_THAT(nodes.address_map(nodes.inventories()), Contains("10.67.0.100 0/0")) << "its device is in both";
}

TEST(AddressMap, FollowsTheNodeThatHasAnAddressOfTheFile) {
  Nodes nodes;
  nodes.cluster.nodes[0].addresses.push_back(*IpPrefix::parse("10.60.0.100"));
  const auto owner = [&](const Inventories& reported) {
    for (const std::string& line : nodes.address_map(reported)) {
      if (line.starts_with("10.60.0.100 ")) return line.substr(12, 1);
    }
    return std::string("none");
  };
  EXPECT_EQ(owner(nodes.inventories()), "0") << "no node has it: as the file says";
  nodes.had[2].emplace_back("10.60.0.100", "eth0");
  EXPECT_EQ(owner(nodes.inventories()), "2");
  nodes.had[0].emplace_back("10.60.0.100", "eth0");
  EXPECT_EQ(owner(nodes.inventories()), "none") << "two have it";
  nodes.had[2].pop_back();
  EXPECT_EQ(owner(nodes.inventories()), "0");
}

TEST(AddressMap, GivesWhatNodesOfOneGroupShareToThatGroup) {
  Nodes nodes;
  nodes.groups = {0, 0, 1, 1, 2, 2};
  for (const NodeId node : {0U, 1U}) {
    nodes.had[node].emplace_back("10.60.0.1", "eth0");
    nodes.had[node].emplace_back("fe80::1", "eth0");
  }
  const std::vector<std::string> address_map = nodes.address_map(nodes.inventories());
  EXPECT_THAT(address_map, Contains("10.60.0.1 0"));
  EXPECT_THAT(address_map, testing::Not(Contains(HasSubstr("fe80::1"))));
}

TEST(AddressMap, HasNetworksThatAreLocalToOneNode) {
  const Nodes nodes;
  Inventories reported = nodes.inventories();
  const auto add = [&](NodeId node, const char* network) {
    Inventory with = *reported[node];
    with.local.push_back(*IpPrefix::parse(network));
    reported[node] = std::make_shared<const Inventory>(std::move(with));
  };
  add(0, "10.77.1.0/24");
  add(1, "10.66.0.0/16");  // others are there
  add(2, "10.78.0.0/16");
  add(3, "10.78.1.0/24");
  std::vector<std::string> expected = nodes.address_map(nodes.inventories());
  expected.emplace_back("10.77.1.0/24 0/0");
  EXPECT_EQ(nodes.address_map(reported), expected);
}

TEST(AddressMap, RefusesAFileThatGivesAnAddressToTheWrongNode) {
  Nodes nodes;
  EXPECT_EQ(nodes.claims(), "");
  std::swap(nodes.had[0], nodes.had[2]);
  EXPECT_THAT(nodes.claims(), AllOf(is_refusal(RefusalCode::kClusterDiffers, "10.66.1.1",
                                               "a1 (zone a, cluster.toml:10:1)", "b1 (zone b"),
                                    HasSubstr("10.66.2.1 is listed for node b1"), HasSubstr("a1 (zone a")));
  std::swap(nodes.had[0], nodes.had[2]);
  nodes.had[2].emplace_back("10.66.1.1", "lo");
  EXPECT_THAT(nodes.claims(), is_refusal(RefusalCode::kClusterDiffers, "b1 (zone b, cluster.toml:12:1)", "as well"));
  nodes.had[2].pop_back();

  nodes.cluster.nodes[5].addresses.push_back(*IpPrefix::parse("10.60.0.0/16"));
  nodes.cluster.nodes[5].addresses.push_back(*IpPrefix::parse("10.60.0.0/24"));
  nodes.had[5].emplace_back("10.60.9.9", "cni0");
  EXPECT_EQ(nodes.claims(), "") << "its own containers";
  nodes.had[1].emplace_back("10.60.9.8", "eth0");
  EXPECT_THAT(nodes.claims(), is_refusal(RefusalCode::kClusterDiffers, "10.60.9.8 of 10.60.0.0/16", "node c2"));

  const Inventories reported = nodes.inventories();
  const auto plan =
      make_plan({.cluster = nodes.cluster, .experiment = experiment({}), .variables = {}, .inventories = reported});
  ASSERT_FALSE(plan) << "before anything is cut";
  EXPECT_EQ(plan.error().code, ErrorCode::kRefused);
}

TEST(AddressMap, RefusesAnExternalWhoseAddressANodeOfAnotherZoneHas) {
  Nodes nodes;
  nodes.cluster.externals.push_back({.name = "db", .addresses = {*IpPrefix::parse("10.66.9.9")}, .zone = "a"});
  nodes.had[0].emplace_back("10.66.9.9", "eth0");
  EXPECT_EQ(nodes.claims(), "");
  std::swap(nodes.had[0].back(), nodes.had[2].emplace_back("10.66.9.8", "eth0"));
  EXPECT_THAT(nodes.claims(), is_refusal(RefusalCode::kClusterDiffers, "'db' in zone a", "b1 (zone b"));
  nodes.cluster.externals.back().zone.clear();
  EXPECT_EQ(nodes.claims(), "") << "a floating address";
}

TEST(AddressMap, DescribesWhatElseIsDifferent) {
  Nodes nodes;
  EXPECT_THAT(nodes.differences({}), IsEmpty());
  EXPECT_THAT(nodes.differences(nodes.inventories()), IsEmpty());
  for (Had& had : nodes.had) had.emplace_back("172.17.0.1", "docker0");
  for (Had& had : nodes.had) had.emplace_back("fe80::1", "docker0");
  nodes.had[2].front().first = "192.168.7.7";
  EXPECT_THAT(nodes.differences(nodes.inventories()),
              ElementsAre(HasSubstr("not on any node, which is correct only with NAT: "
                                    "10.66.2.1 of b1 (zone b, cluster.toml:12:1)"),
                          "on several nodes at once, and so assigned to no node if a fault treats those nodes "
                          "differently: 172.17.0.1 on a1, "
                          "a2, b1, b2, c1, c2"));
}

// Agents' reports on containers, by node. The number of a node's own namespace is 100 + its id.
struct Lived : Nodes {
  std::vector<std::vector<Container>> containers{cluster.nodes.size()};
  std::vector<std::vector<std::string>> inner{cluster.nodes.size()};
  std::vector<Had> seen{cluster.nodes.size()};

  void add(NodeId node, std::uint64_t netns, const std::string& address, const std::string& device = "br0") {
    containers[node].push_back({netns, {{*IpAddress::parse(address), device}}});
  }
  [[nodiscard]] Inventories reported() const {
    Inventories all = inventories();
    for (NodeId node = 0; node < all.size(); ++node) {
      if (!all[node]) continue;
      Inventory inventory = *all[node];
      inventory.netns = 100 + node;
      inventory.containers = containers[node];
      for (const std::string& network : inner[node]) inventory.inner.push_back(*IpPrefix::parse(network));
      for (const auto& [address, device] : seen[node]) {
        inventory.seen.push_back({*IpAddress::parse(address), device, {}});
      }
      all[node] = std::make_shared<const Inventory>(std::move(inventory));
    }
    return all;
  }
  [[nodiscard]] Attribution attributed() const { return attribute_containers(cluster, reported()); }
  [[nodiscard]] std::vector<std::string> left_out() const {
    std::vector<std::string> networks;
    for (const IpPrefix& network : attributed().left_out) networks.push_back(network.to_string());
    return networks;
  }
  // "ADDRESS GROUP..." of the address map; empty = it is not there.
  [[nodiscard]] std::string owner(const std::string& address) const {
    for (const std::string& line : address_map(reported())) {
      if (line.starts_with(address + " ")) return line.substr(address.size() + 1);
    }
    return "";
  }
};

TEST(Attribution, ContainersCountAsTheirNode) {
  Lived nodes;
  nodes.add(0, 1, "10.80.1.2", "cali0");
  nodes.add(2, 2, "10.66.2.101", "eth0");
  EXPECT_EQ(nodes.owner("10.80.1.2"), "0/0");
  EXPECT_EQ(nodes.owner("10.66.2.101"), "2") << "in the network of the interface that it uses";
  EXPECT_EQ(nodes.owner("10.66.1.1"), "0");
  AddressMoves moves(nodes.cluster, nodes.attributed());
  std::swap(nodes.containers[0], nodes.containers[4]);
  EXPECT_THAT(moves.update(nodes.attributed()), ElementsAre("10.80.1.2 moved from a1 (zone a) to c1 (zone c)"));
}

TEST(Attribution, NamesNicsOfContainersThatNoExemptionCovers) {
  Lived nodes;
  nodes.add(0, 7, "10.81.0.1");
  nodes.containers[0].back().ungated = {{*IpAddress::parse("10.81.0.1"), "net1"}};
  EXPECT_THAT(nodes.differences(nodes.reported()),
              ElementsAre(HasSubstr("cannot be verified: 10.81.0.1 on net1 of a container on a1")));
  nodes.cluster.exempt.emplace_back().prefix = *IpPrefix::parse("10.81.0.0/24");
  EXPECT_THAT(nodes.attributed().ungated, IsEmpty());
  nodes.cluster.exempt.clear();
  nodes.containers[0].back().netns = 101;
  EXPECT_THAT(nodes.attributed().ungated, IsEmpty()) << "it is a node, with gates of its own";
}

TEST(Attribution, LeavesOutNetworksThatSeveralNodesHaveInside) {
  Lived nodes;
  nodes.had[0].emplace_back("172.17.0.1", "docker0");
  nodes.inner[0] = {"10.80.1.0/24", "172.17.0.0/16"};
  nodes.add(0, 1, "172.17.0.2", "docker0");
  nodes.add(0, 2, "10.80.1.2", "cni0");
  EXPECT_EQ(nodes.owner("172.17.0.2"), "0/0") << "it may be routed";
  nodes.inner[2] = {"10.80.2.0/24", "172.17.128.0/17"};
  nodes.add(2, 3, "172.17.128.3", "docker0");
  nodes.add(2, 4, "10.80.2.2", "cni0");
  nodes.had[4].emplace_back("172.17.9.9", "eth0");
  EXPECT_EQ(nodes.owner("172.17.0.1"), "");
  EXPECT_EQ(nodes.owner("172.17.0.2"), "") << "the address is unique only by coincidence";
  EXPECT_EQ(nodes.owner("172.17.128.3"), "");
  EXPECT_EQ(nodes.owner("10.80.1.2"), "0/0");
  EXPECT_EQ(nodes.owner("10.80.2.2"), "2/0");
  EXPECT_EQ(nodes.owner("172.17.9.9"), "4") << "on a network that leads out";
  EXPECT_THAT(nodes.differences(nodes.reported()), IsEmpty());
  nodes.cluster.nodes[0].addresses.push_back(*IpPrefix::parse("172.17.0.2"));
  EXPECT_EQ(nodes.owner("172.17.0.2"), "0/2") << "the file says that it can be reached";
  EXPECT_EQ(nodes.owner("172.17.0.1"), "0/2") << "and so can its neighbours";
}

// Pods have a network of their own on each node, which all nodes have routes to.
TEST(Attribution, ABridgeThatWasLeftBehindTakesNothingFromRoutedPods) {
  Lived nodes;
  for (NodeId node = 0; node < nodes.cluster.nodes.size(); ++node) {
    const std::string network = fmt::format("10.244.{}.", node);
    nodes.had[node].emplace_back(network + "1", "cni0");
    nodes.inner[node] = {network + "0/24"};
    nodes.add(node, 10 + node, network + "2", "cni0");
  }
  nodes.had[3].emplace_back("10.244.0.1", "old0");
  nodes.inner[3].emplace_back("10.244.0.0/16");
  EXPECT_EQ(nodes.owner("10.244.0.2"), "0/0");
  EXPECT_EQ(nodes.owner("10.244.5.2"), "5/0");
  EXPECT_EQ(nodes.owner("10.244.0.1"), "0/0") << "others mean the pods' bridge";
  EXPECT_THAT(nodes.left_out(), IsEmpty());
  // Containers on both networks make the owner ambiguous, and the user must be warned.
  nodes.add(3, 99, "10.244.77.7", "old0");
  EXPECT_EQ(nodes.owner("10.244.5.2"), "");
  EXPECT_THAT(nodes.left_out(), AllOf(Contains("10.244.0.0/16"), Contains("10.244.5.0/24")));
}

TEST(Attribution, UnusedNetworksAreNotReported) {
  Lived nodes;
  nodes.inner[0] = nodes.inner[2] = {"172.17.0.0/16"};
  EXPECT_THAT(nodes.left_out(), IsEmpty());
  nodes.add(2, 1, "172.17.0.2", "docker0");
  EXPECT_THAT(nodes.left_out(), ElementsAre("172.17.0.0/16"));
  nodes.cluster.nodes[2].addresses.push_back(*IpPrefix::parse("172.17.0.0/16"));
  EXPECT_THAT(nodes.left_out(), IsEmpty()) << "the file says whose it is";
}

TEST(Attribution, AContainerThatIsANodeIsItsOwn) {
  Lived nodes;  // a1 is a machine on which a2, b1 with a container, and c2 without an agent run
  nodes.add(0, 101, "10.66.1.2");
  nodes.add(0, 102, "10.66.2.1");
  nodes.add(0, 7, "10.80.1.2");
  nodes.add(2, 7, "10.80.1.2");
  nodes.add(0, 8, "10.66.3.2");
  nodes.cluster.nodes[5].agent = kNoAgent;
  Inventories reported = nodes.reported();
  reported[5] = nullptr;
  EXPECT_EQ(nodes.claims(reported), "");
  EXPECT_THAT(nodes.address_map(reported), ElementsAre("10.66.1.1 0", "10.66.1.2 1", "10.66.2.1 2", "10.66.2.2 3",
                                                       "10.66.3.1 4", "10.66.3.2 5", "10.80.1.2 2/0"));
  for (Container& container : nodes.containers[0]) container.netns = 0;
  EXPECT_EQ(nodes.owner("10.66.2.1"), "2") << "also where its processes are hidden from a1";
}

// The host's gate passes packets of another group, because the container's own gate has filtered them.
TEST(Attribution, AContainerThatIsANodeSharesNoGroupWithItsMachine) {
  Lived nodes;  // a2 is on a1, c1 on a2 and so on a1; b1 is on a machine that is no node
  nodes.add(0, 101, "10.66.1.2");
  nodes.add(0, 104, "10.66.3.1");
  nodes.add(1, 104, "10.66.3.1");
  const auto groups = [&](const Experiment& experiment) {
    const auto plan = make_plan(
        {.cluster = nodes.cluster, .experiment = experiment, .variables = {}, .inventories = nodes.reported()});
    return plan ? plan->groups : std::vector<std::vector<NodeId>>{};
  };
  const Experiment nothing = experiment({phase("nothing", "30s")});
  const Experiment slow = experiment({phase("slow", "30s", {fault(FaultKind::kPartition, "node:a2", "!node:a2")})});
  EXPECT_THAT(groups(nothing), ElementsAre(ElementsAre(0, 2, 3, 5), ElementsAre(1), ElementsAre(4)));
  EXPECT_THAT(groups(slow), ElementsAre(ElementsAre(0), ElementsAre(1), ElementsAre(2, 3, 5), ElementsAre(4)))
      << "what others send to a2 passes a1, which treats only its own";
  nodes.containers[0].front().netns = 0;
  EXPECT_EQ(groups(nothing).size(), 3U) << "also where its processes are hidden from a1";
  nodes.add(1, 100, "10.66.1.1");
  EXPECT_THAT(groups(nothing), ElementsAre(ElementsAre(0, 1, 2, 3, 5), ElementsAre(4)))
      << "joined directly, each takes the other for its container";
}

TEST(Attribution, AVirtualMachineIsWhereItsPacketsComeFrom) {
  Lived nodes;
  nodes.seen[0] = {{"10.66.1.101", "eth0"}, {"10.66.2.1", "br0"}, {"10.80.1.2", "br0"}};
  nodes.add(2, 1, "10.80.1.2");
  EXPECT_EQ(nodes.owner("10.66.1.101"), "0");
  EXPECT_EQ(nodes.owner("10.66.2.1"), "2") << "a node whose machine this one is";
  EXPECT_EQ(nodes.owner("10.80.1.2"), "2/0") << "a container of that";
  nodes.inner[0] = nodes.inner[2] = {"172.17.0.0/16"};
  nodes.seen[0].emplace_back("172.17.0.2", "docker0");
  EXPECT_EQ(nodes.owner("172.17.0.2"), "0/0") << "it is routed: others have seen it";
  nodes.seen[4].emplace_back("10.66.1.101", "eth0");
  EXPECT_EQ(nodes.owner("10.66.1.101"), "") << "on its way, or in two places";
}

TEST(Attribution, RefusesAContainerThatHasTheAddressOfAnotherNode) {
  Lived nodes;
  nodes.add(0, 9, "10.66.2.1");
  EXPECT_THAT(nodes.claims(nodes.reported()),
              HasSubstr("10.66.2.1 is listed for node b1 (zone b, cluster.toml:12:1), but a1 (zone "
                        "a, cluster.toml:10:1) has it"));
}

TEST(AddressMoves, SayWhereAnAddressWentAndWhereItCameFrom) {
  Nodes nodes;
  nodes.had[0].emplace_back("10.60.0.100", "eth0");
  const auto now = [&] { return attribute_containers(nodes.cluster, nodes.inventories()); };
  AddressMoves moves(nodes.cluster, now());
  const auto news = [&] { return moves.update(now()); };
  EXPECT_THAT(news(), IsEmpty());

  nodes.had[0].pop_back();
  EXPECT_THAT(news(), ElementsAre("10.60.0.100 is no longer on any node, last on a1 (zone a)"));
  nodes.had[2].emplace_back("10.60.0.100", "eth0");
  EXPECT_THAT(news(), ElementsAre("10.60.0.100 moved from a1 (zone a) to b1 (zone b)"));
  nodes.had[0].emplace_back("10.60.0.100", "eth0");
  EXPECT_THAT(news(), ElementsAre("10.60.0.100 is on a1 (zone a) and b1 (zone b) at once, so "
                                  "it is assigned to no node"));
  nodes.had[2].pop_back();
  EXPECT_THAT(news(), ElementsAre("10.60.0.100 moved from b1 (zone b) to a1 (zone a)"));

  nodes.had[5].emplace_back("10.60.0.101", "eth0");
  nodes.had[5].emplace_back("fe80::5", "veth7");
  EXPECT_THAT(news(), ElementsAre("10.60.0.101 appeared on c2 (zone c)"));
}

TEST(AddressMap, InALargeClusterAListedPrefixStandsForTheContainersInIt) {
  Nodes nodes;
  nodes.cluster.nodes[0].addresses.push_back(IpPrefix::parse("10.70.0.0/24").value());
  const auto with_pods = [&](const Had& pods) {
    Inventory host = *inventory(nodes.had[0]);
    for (const auto& pod : pods) host.containers.push_back({7 + host.containers.size(), inventory({pod})->addresses});
    return host;
  };
  const Inventory two = with_pods({{"10.70.0.1", "cni0"}, {"10.70.0.2", "cni0"}});
  const auto is_alike = [&](const Had& pods) { return differ_within_prefixes(nodes.cluster, 0, two, with_pods(pods)); };
  Inventories reported = nodes.inventories();
  reported[0] = std::make_shared<const Inventory>(two);
  EXPECT_THAT(nodes.address_map(reported), Contains("10.70.0.2 0/0"));
  EXPECT_FALSE(is_alike({{"10.70.0.3", "cni0"}}));

  nodes.cluster.nodes.resize(100);
  EXPECT_THAT(nodes.address_map(reported),
              AllOf(Contains("10.70.0.0/24 0/0"), Contains("10.70.0.1 0/0"), testing::Not(Contains("10.70.0.2 0/0"))));
  EXPECT_TRUE(is_alike({{"10.70.0.3", "cni0"}}));
  EXPECT_FALSE(is_alike({{"10.71.0.3", "cni0"}})) << "outside the prefix";
  EXPECT_FALSE(is_alike({{"10.70.0.3", "eth0"}})) << "on the node's first network";
  reported[2] = inventory({{"10.70.0.2", "eth0"}});
  EXPECT_EQ(find_shared_addresses(nodes.cluster, attribute_containers(nodes.cluster, reported)).size(), 1U);
}

}  // namespace
}  // namespace zq::test
