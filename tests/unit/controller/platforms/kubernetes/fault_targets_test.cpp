#include "controller/platforms/kubernetes/api/fault_targets.h"

#include "tests/unit/controller/platforms/kubernetes/recorded.h"

namespace zq::kubernetes {
namespace {

TEST(TolerationOfNodeLoss, IsTheShorterOneOfAPodThatAnEvictionStops) {
  const auto of_pod = [](const char* pod) { return toleration_of_node_loss(nlohmann::json::parse(pod)); };
  EXPECT_EQ(of_pod("{}"), 0.0);
  EXPECT_EQ(of_pod(R"({"spec": {"tolerations": [
    {"key": "node.kubernetes.io/not-ready", "tolerationSeconds": 5},
    {"operator": "Exists", "tolerationSeconds": 60}]}})"),
            5.0);
  EXPECT_EQ(of_pod(R"({"spec": {"tolerations": [{"operator": "Exists"}]}})"), std::nullopt);
  EXPECT_EQ(of_pod(R"({"status": {"phase": "Succeeded"}})"), std::nullopt);
  EXPECT_EQ(of_pod(R"({"metadata": {"annotations": {"kubernetes.io/config.mirror": "1"}}})"), std::nullopt);
}

using PodPlacementReading = RecordedCluster;

TEST_F(PodPlacementReading, FindsNodesByAddressAndFallsBackToTheAppsNamespaces) {
  Cluster cluster = discovered(listing());
  cluster.apps[0].name_space = "shop";
  cluster.apps[0].selector = "app=web";
  set("nodes", "b1", "/metadata/name", "renamed");
  const json pod = json::parse(R"({"metadata": {"namespace": "shop", "name": "web", "labels": {"app": "web"}},
                                   "spec": {"nodeName": "renamed"}})");
  std::map<std::string, json> allowed{{"/api/v1/nodes", all("nodes")}};
  const auto read = [&] {
    return read_pod_placement(cluster, [&](const std::string& path, const auto& visit) -> Status {
      if (!allowed.contains(path)) return fail(ErrorCode::kRefused, "status 403");
      for (const json& item : allowed[path]) visit(item);
      return {};
    });
  };
  EXPECT_FALSE(read());
  allowed["/api/v1/namespaces/shop/pods"] = json::array({pod});
  EXPECT_EQ(read()->incomplete, "status 403");
  ASSERT_EQ(read()->app_nodes().size(), 1U);
  EXPECT_EQ(cluster.nodes[*read()->app_nodes().begin()].name, "b1");
  allowed["/api/v1/pods"] = json::array({pod});
  allowed["/api/v1/pods"][0]["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z";
  EXPECT_EQ(read()->incomplete, "");
  EXPECT_TRUE(read()->app_nodes().empty());
}

TEST_F(PodPlacementReading, KnowsTheNameServersOfCoreDnsChart) {
  const json pod =
      json::parse(R"({"metadata": {"namespace": "kube-system", "name": "dns", "labels": {"k8s-app": "coredns"}}})");
  const auto placement = read_pod_placement(discovered(listing()), [&](const std::string& path, const auto& visit) {
    if (path == "/api/v1/pods") visit(pod);
    return Status();
  });
  EXPECT_TRUE(placement.value().workloads.at("kube-system/dns").is_name_server);
}

}  // namespace
}  // namespace zq::kubernetes
