#include "controller/kubernetes/fault_targets.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace zq::kubernetes
