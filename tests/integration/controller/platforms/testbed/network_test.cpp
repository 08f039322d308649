// /run/netns, which testbeds share: the first one mounts it, and the last one unmounts it.
#include "controller/platforms/testbed/network.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>

#include <barrier>
#include <filesystem>
#include <thread>
#include <vector>

#include "controller/site/files.h"

namespace zq::test {
namespace {

constexpr const char* kNetnsDir = "/run/netns";

// A machine that has no named network namespace yet, for the calling thread and those that
// it starts.
bool see_an_empty_run() {
  return ::unshare(CLONE_NEWNS) == 0 && ::mount("", "/", "none", MS_REC | MS_PRIVATE, nullptr) == 0 &&
         testbed::unmount_below("/run") && ::mount("run", "/run", "tmpfs", 0, nullptr) == 0 &&
         std::filesystem::create_directory("/run/zonequake");
}

void build_and_remove_at_once(std::size_t count) {
  std::barrier together(static_cast<std::ptrdiff_t>(count));
  std::vector<std::jthread> makers;
  for (std::size_t i = 0; i < count; ++i) {
    makers.emplace_back([&together, i] {
      const testbed::Layout layout{"net" + std::to_string(i)};
      together.arrive_and_wait();
      const Status built = testbed::build_network(layout, {}, {}, nullptr);
      EXPECT_TRUE(built) << built.error().message;
      const Status removed = testbed::remove_netns(layout.core_netns());
      EXPECT_TRUE(removed) << removed.error().message;
      testbed::release_netns_directory();
    });
  }
}

TEST(TestbedNetwork, LeavesNoMountWhenSeveralAreMadeAtOnce) {
  std::jthread([] {
    ASSERT_TRUE(see_an_empty_run()) << "this test needs root";
    for (int round = 0; round < 50; ++round) {
      build_and_remove_at_once(4);
      ASSERT_EQ(testbed::mounts_below(kNetnsDir), std::vector<std::string>()) << round;
      ASSERT_TRUE(std::filesystem::exists(kNetnsDir)) << "another mount namespace may have a mount on it";
    }
  });
}

}  // namespace
}  // namespace zq::test
