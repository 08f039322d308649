#include "controller/platforms/testbed/cpu_wait.h"

#include <gtest/gtest.h>

namespace zq::testbed {
namespace {

using std::chrono::seconds;

TEST(OutsideCpuWait, LeavesOutTheWaitsAtAContainersOwnLimit) {
  OutsideCpuWait wait;
  EXPECT_EQ(wait.add(seconds(50), {{"web", seconds(20)}}), seconds(0));
  EXPECT_EQ(wait.add(seconds(53), {{"web", seconds(20)}}), seconds(3));
  EXPECT_EQ(wait.add(seconds(56), {{"web", seconds(25)}}), seconds(3)) << "each CPU counts its own throttling";
  EXPECT_EQ(wait.add(seconds(59), {{"web", seconds(26)}}), seconds(5));
  EXPECT_EQ(wait.add(seconds(61), {{"web", seconds(2)}}), seconds(5)) << "it has restarted";
}

}  // namespace
}  // namespace zq::testbed
