#include "agent/connections/owners.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

TEST(OwnerOfEnvironment, IsTheAppOfATask) {
  using namespace std::string_view_literals;
  EXPECT_EQ(owner_of_environment("HOST=a1\0MARATHON_APP_ID=/shop/web\0PORT0=80\0"sv), "task /shop/web");
  EXPECT_EQ(owner_of_environment("OLD_MARATHON_APP_ID=/shop/web\0"sv), "");
}

TEST(OwnerOfCgroup, IsThePodContainerOrUnit) {
  const std::string id(64, 'c');
  EXPECT_EQ(owner_of_cgroup("/kubepods/burstable/pod1f0c2a9e-77aa/" + id), "pod 1f0c2a9e");
  EXPECT_EQ(owner_of_cgroup("/kubepods.slice/kubepods-pod1f0c2a9e_77aa.slice/crio-" + id), "pod 1f0c2a9e");
  EXPECT_EQ(owner_of_cgroup("/system.slice/docker-" + id + ".scope"), "container cccccccccccc");
  EXPECT_EQ(owner_of_cgroup("/system.slice/podcast.service/worker"), "podcast.service");
  EXPECT_EQ(owner_of_cgroup("/user.slice/user@1000.service/app.slice/web.service"), "web.service");
  EXPECT_EQ(owner_of_cgroup("/zonequake/shop/nodes/a1/app"), "app");
  for (const char* path : {"", "/", "/user.slice/session-3.scope", "/zonequake/shop/exec"}) {
    EXPECT_EQ(owner_of_cgroup(path), "") << path;
  }
}

}  // namespace
}  // namespace zq
