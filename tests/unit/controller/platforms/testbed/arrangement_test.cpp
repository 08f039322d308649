#include "controller/platforms/testbed/arrangement.h"

#include <gmock/gmock.h>

#include "controller/systems/built_in_clusters.h"

namespace zq::testbed {
namespace {

std::vector<AppSpec> arranged_apps(const std::string& name, Arrangement arrangement, bool deploys_anew = true) {
  const Cluster cluster = load_built_in_cluster(name).value();
  Recipe recipe = load_recipe(cluster.testbed->recipe, cluster.testbed->parameters).value();
  if (!deploys_anew) recipe.before_run.clear();
  return arrange_apps(cluster, recipe, arrangement);
}

TEST(Arrangement, CrowdedCanariesLeaveOnePlaceFree) {
  const AppSpec on_four_agents = arranged_apps("mesos-t1", Arrangement::kCrowded).front();
  EXPECT_EQ(on_four_agents.replicas, 7U);
  EXPECT_EQ(on_four_agents.labels.at("share"), "40");
  const std::vector<AppSpec> pods = arranged_apps("kubernetes-apps", Arrangement::kCrowded);
  EXPECT_THAT(pods.at(0).options.at("cpu"), testing::EndsWith("00m"));
  EXPECT_FALSE(pods.at(1).options.contains("cpu"));
}

TEST(Arrangement, TiedCanariesRunInTheFirstZoneWithoutMasters) {
  EXPECT_EQ(arranged_apps("mesos-t1", Arrangement::kTied).front().labels.at("tied_to"), "b");
  EXPECT_EQ(arranged_apps("kubernetes-t1", Arrangement::kTied).front().options.at("zone"), "b");
  EXPECT_TRUE(arranged_apps("mesos-t2", Arrangement::kTied).front().labels.empty());
}

TEST(Arrangement, LeavesAppsThatTheRecipeDeploysOnlyOnce) {
  EXPECT_EQ(arranged_apps("mesos-t1", Arrangement::kCrowded, false).front().replicas, 6U);
}

}  // namespace
}  // namespace zq::testbed
