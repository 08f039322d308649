// Which processes of a testbed a fault of one system acts on.
#include <gmock/gmock.h>

#include <filesystem>

#include "agent/base/capability.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/systems/built_in_clusters.h"
#include "tests/support/refusal.h"

namespace zq {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;

Cluster read_cluster(const std::string& name) {
  auto cluster = load_built_in_cluster(name);
  if (!cluster) ADD_FAILURE() << cluster.error().message;
  return cluster.value_or(Cluster{});
}

// What a testbed of that cluster would run, beside its agents.
std::vector<Site::ProcessInfo> processes_of(const Cluster& cluster) {
  const auto recipe = testbed::load_recipe(cluster.testbed->recipe);
  if (!recipe) ADD_FAILURE() << recipe.error().message;
  std::vector<Site::ProcessInfo> processes;
  for (const Node& node : cluster.nodes) processes.push_back({node.name, kTestbedAgent});
  if (!recipe) return processes;
  for (const testbed::ProcessRecipe& process : recipe->processes) {
    const auto nodes = process.on.resolve(cluster, {}, nullptr);
    if (!nodes) ADD_FAILURE() << nodes.error().message;
    for (const NodeId node : nodes.value_or(NodeSet{})) {
      processes.push_back({cluster.nodes[node].name, process.name, process.system});
    }
  }
  return processes;
}

std::vector<std::set<std::string>> all_can_freeze(const Cluster& cluster) {
  return {cluster.nodes.size(), {capability::kFreezer}};
}

TEST(TestbedTargets, ReachEverySystemOfEveryClusterThatIsShipped) {
  int checked = 0;
  for (const std::string& name : built_in_clusters()) {
    SCOPED_TRACE(name);
    const Cluster cluster = read_cluster(name);
    if (!cluster.testbed) continue;
    const auto capabilities = all_can_freeze(cluster);
    const FindTargets find = targets_of_testbed(cluster, processes_of(cluster), capabilities);
    for (const SystemSpec& system : cluster.systems) {
      const auto nodes = system.nodes.resolve(cluster, {}, nullptr);
      ASSERT_TRUE(nodes) << nodes.error().message;
      for (const NodeId node : *nodes) {
        const auto targets = find(node, system.name);
        ASSERT_TRUE(targets) << targets.error().message;
        EXPECT_THAT(*targets, Not(IsEmpty())) << system.name;
        ++checked;
      }
    }
  }
  EXPECT_GT(checked, 100);
}

TEST(TestbedTargets, AreTheProcessesOfTheSystemAlone) {
  const Cluster cluster = read_cluster("mesos-t1");
  const auto capabilities = all_can_freeze(cluster);
  const FindTargets find = targets_of_testbed(cluster, processes_of(cluster), capabilities);
  const auto reached = [&](const char* system) {
    std::vector<std::string> names;
    const auto targets = find(0, system);
    if (!targets) return std::vector<std::string>{targets.error().message};
    for (const ProcessTarget& target : *targets) {
      EXPECT_EQ(target.cgroup, "zonequake/mesos-t1/nodes/m1" + (target.process.empty() ? "" : "/" + target.process));
      names.push_back(target.process);
    }
    return names;
  };
  EXPECT_THAT(reached("mesos"), ElementsAre("mesos-master"));
  EXPECT_THAT(reached("coordinator"), ElementsAre("zookeeper"));
  EXPECT_THAT(reached("marathon"), ElementsAre("marathon"));
  EXPECT_THAT(reached(""), ElementsAre("")) << "all of the node's";
}

// A fault of all processes would pass for one of the system's.
TEST(TestbedTargets, AreNotGuessed) {
  const Cluster cluster = read_cluster("zookeeper-3");
  const auto capabilities = all_can_freeze(cluster);
  const FindTargets find = targets_of_testbed(cluster, {{cluster.nodes[0].name, "server", "server"}}, capabilities);
  const auto unknown = find(0, "zookeeper");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, ErrorCode::kInput);
  EXPECT_THAT(message_with_code(unknown.error()),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "system = \"zookeeper\""));
  EXPECT_EQ(find(1, "zookeeper").error().code, ErrorCode::kNotFound) << "nothing runs there";
}

}  // namespace
}  // namespace zq
