// Tests the cluster files of `zonequake discover kubernetes`.
#include "agent/base/list.h"
#include "controller/platforms/kubernetes/current_nodes.h"
#include "tests/unit/controller/platforms/kubernetes/recorded.h"

namespace zq::kubernetes {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using KubernetesDiscovery = RecordedCluster;

TEST_F(KubernetesDiscovery, FindsZonesRolesAndTheLoadBalancer) {
  const Cluster cluster = discovered(listing());
  EXPECT_THAT(names_of(cluster.zones), ElementsAre("a", "b", "c"));
  EXPECT_THAT(cluster.find_node("m1")->roles, ElementsAre("master", "scheduler"));
  EXPECT_THAT(cluster.find_node("b1")->roles, ElementsAre("agent"));
  ASSERT_THAT(names_of(cluster.externals), ElementsAre("api-load-balancer"));
  EXPECT_THAT(cluster.externals[0].addresses, ElementsAre(*IpPrefix::parse("10.97.0.1")));
  EXPECT_EQ(cluster.systems.at(0).options.at("namespace"), "default");
  EXPECT_EQ(cluster.apps.at(0).replicas, 6U);
}

TEST_F(KubernetesDiscovery, TakesTheAgentsFromTheDaemonSet) {
  Listing from = listing();
  EXPECT_THAT(draft_of(from, {})->notes, ElementsAre(HasSubstr("helm install")));
  EXPECT_EQ(discovered(from).find_node("m1")->agent, "10.66.1.1:7667");
  set("pods", "zonequake-agent", "/spec/containers/0/ports/0/containerPort", 17000);
  from.agents = named("pods", "zonequake-agent");
  EXPECT_EQ(discovered(from).find_node("b1")->agent, "10.66.2.1:17000");
  EXPECT_EQ(discovered(from).find_node("m1")->agent, kNoAgent);
}

TEST_F(KubernetesDiscovery, ListsPodPrefixesOnlyOnRequest) {
  set("nodes", "b1", "/spec/podCIDRs", json::array({"10.71.0.0/24"}));
  EXPECT_EQ(discovered(listing()).find_node("b1")->addresses.size(), 1U);
  EXPECT_THAT(discovered(listing(), {.zones = {}, .region = "", .pod_cidrs = true}).find_node("b1")->addresses,
              Contains(*IpPrefix::parse("10.71.0.0/24")));
}

TEST_F(KubernetesDiscovery, AManagedControlPlaneIsExternal) {
  hide_master();
  EXPECT_THAT(names_of(discovered(listing()).externals), ElementsAre("api-servers", "api-load-balancer"));
  EXPECT_THAT(names_of(draft_of(listing(), {}, {*IpPrefix::parse("10.97.0.0/24")})->externals),
              ElementsAre("api-servers"));
}

TEST_F(KubernetesDiscovery, ATunnelOrANodeIsNoLoadBalancer) {
  Listing from = listing();
  for (const char* const address : {"10.66.1.1", "127.0.0.1"}) {
    from.api_hosts = {{address, {*IpAddress::parse(address)}}};
    EXPECT_TRUE(discovered(from).externals.empty());
  }
  EXPECT_THAT(draft_of(from, {})->notes, Contains(HasSubstr("[[external]]")));
}

TEST_F(KubernetesDiscovery, AcceptsTheNamesAndAddressesOfClouds) {
  label("b1", fields::kZoneKey, "Uocm_PHX-AD-1");
  label("c1", fields::kZoneKey, "0");
  set("nodes", "c1", "/status/addresses/0/address", "fd66::3");
  set("nodes", "b1", "/status/addresses/-", {{"type", "InternalIP"}, {"address", "10.66.2.9"}});
  set("nodes", "b1", "/metadata/name", "ip-10-66-2-1.ap-southeast-2.compute.internal");
  const Cluster cluster = discovered(listing());
  EXPECT_THAT(names_of(cluster.zones), ElementsAre("0", "a", "uocm-phx-ad-1"));
  EXPECT_EQ(cluster.find_node("c1")->agent, "[fd66::3]:7667");
  EXPECT_EQ(cluster.find_node("ip-10-66-2-1.ap-southeast-2.compute.internal")->networks(), 1);
}

TEST_F(KubernetesDiscovery, ANodeWithoutLabelsAddsNoRegion) {
  set("nodes", "c1", "/metadata/labels", json::object());
  EXPECT_THAT(discovered(listing()).regions, ElementsAre("local"));
  EXPECT_EQ(discovered(listing()).find_node("c1")->zone, "no-zone-local");
  EXPECT_THAT(draft_of(listing(), {})->notes, Contains(HasSubstr(fields::kZoneKey)));
  const DraftHints hints{{{*IpPrefix::parse("10.66.3.0/24"), "c"}}, ""};
  EXPECT_EQ(discovered(listing(), hints).find_node("c1")->zone, "c");
}

TEST_F(KubernetesDiscovery, WindowsAndFargateNodesAreExternal) {
  label("a1", "kubernetes.io/os", "windows");
  label("c1", "eks.amazonaws.com/compute-type", "fargate");
  const Cluster cluster = discovered(listing());
  EXPECT_THAT(names_of(cluster.nodes), ElementsAre("m1", "b1"));
  EXPECT_EQ(cluster.externals.at(0).addresses.size(), 2U);
  EXPECT_EQ(cluster.externals.at(0).zone, "");
  label("", "kubernetes.io/os", "windows");
  EXPECT_FALSE(draft_of(listing(), {}));
}

TEST_F(KubernetesDiscovery, AWorkerThatIsNotReadyIsExternalUnlessItIsKept) {
  set("nodes", "c1", "/status/conditions", json::array());
  set("nodes", "b1", "/spec/unschedulable", true);
  EXPECT_THAT(names_of(discovered(listing()).nodes), testing::UnorderedElementsAre("a1", "m1", "b1"));
  DraftHints hints;
  hints.keeps = [](const std::string& name) { return name == "c1"; };
  EXPECT_EQ(discovered(listing(), hints).nodes.size(), 4U);
}

TEST_F(KubernetesDiscovery, AMasterThatIsNotReadyIsLeftOutOnlyIfItStillCountsForTheQuorum) {
  set("nodes", "m1", "/status/conditions", json::array());
  EXPECT_THAT(names_of(discovered(listing()).nodes), ElementsAre("a1", "b1", "c1"));
  label("m1", "node-role.kubernetes.io/control-plane", nullptr);
  EXPECT_THAT(names_of(discovered(listing()).nodes), Contains("m1"));
  EXPECT_THAT(draft_of(listing(), {})->notes, Contains(HasSubstr("prevents runs")));
}

TEST(NodesFrom, ClientsStayOnTheirNodesWhenOthersLeave) {
  const auto cluster_of = [](const std::vector<std::string>& names) {
    Cluster cluster;
    for (const std::string& name : names) cluster.nodes.emplace_back().name = name;
    return cluster;
  };
  Cluster last = cluster_of({"a", "b", "c"}), current = cluster_of({"c"}), without = cluster_of({"a"});
  last.services.emplace_back().from = {1, 2};
  ASSERT_TRUE(keep_services(last, current));
  EXPECT_EQ(current.services.at(0).from, NodeSet{0});
  EXPECT_FALSE(keep_services(last, without));
}

TEST(NodesFrom, MistakesHaveAPosition) {
  const std::string file = "nodes_from = 'k'\n[[system]]\nname = 'k'\n";
  EXPECT_THAT(with_current_nodes(file + "kind = 'swarm'", "f").error().message, HasSubstr("f:1:"));
  EXPECT_THAT(with_current_nodes(file + "kind = 'kubernetes'\n[[region]]", "f").error().message, HasSubstr("f:5:"));
}

}  // namespace
}  // namespace zq::kubernetes
