#include "controller/platforms/marathon/group_apps.h"

#include <gmock/gmock.h>

#include "agent/base/list.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"

namespace zq::test::group_apps {
namespace {

class GroupApps : public testing::Test {
 protected:
  Status discover(std::vector<std::string> groups) {
    SystemSpec& system = *std::ranges::find(cluster_.systems, "marathon", &SystemSpec::kind);
    system.groups = std::move(groups);
    return add_groups(cluster_, system, [&](const std::string& path) -> Result<std::string> {
      return path.starts_with("/v2/pods") ? pods_ : apps_;
    });
  }

  Cluster cluster_ = load_built_in_cluster("mesos-t1").value();  // has the canary /web
  std::string apps_ = R"({"apps":[{"id":"/web","instances":6,"tasks":[]},{"id":"/shopping","instances":1,"tasks":[]},
    {"id":"/shop/off","instances":0,"tasks":[]},
    {"id":"/shop/web","instances":2,"tasks":[{}],"healthChecks":[{"protocol":"HTTP"}]},
    {"id":"/shop/eu/db","instances":1,"tasks":[],"unreachableStrategy":"disabled"}]})";
  std::string pods_ = R"([{"id":"/shop/cart","spec":{"id":"/shop/cart","scaling":{"instances":1}},"instances":[]}])";
};

TEST_F(GroupApps, AreTheAppsAndPodsOfTheGroupAndItsSubgroups) {
  ASSERT_TRUE(discover({"/shop"}));
  ASSERT_THAT(names_of(cluster_.apps), testing::ElementsAre("web", "cart", "eu-db", "shop-web"));
  EXPECT_EQ(cluster_.apps[1].owner.kind, AppOwner::kGroupPod);
  EXPECT_TRUE(cluster_.apps[2].is_never_replaced);

  // The stored text has them as apps of the file.
  cluster_ = parse_cluster(cluster_.text, cluster_.path).value();
  ASSERT_TRUE(discover({"/"}));
  ASSERT_THAT(names_of(cluster_.apps), testing::ElementsAre("web", "cart", "eu-db", "shop-web", "shopping"));
  EXPECT_EQ(to_seconds(cluster_.apps[3].health_delay), 80);
  pods_ = "[]";
  EXPECT_FALSE(discover({}));
}

TEST_F(GroupApps, NeedAWorkloadAndCompleteLists) {
  EXPECT_FALSE(discover({"/sho"}));
  EXPECT_FALSE(discover({"/shop/off"}));
  pods_ = "[{}]";
  EXPECT_FALSE(discover({"/shop"}));
}

}  // namespace
}  // namespace zq::test::group_apps
