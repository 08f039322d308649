#include "agent/os/clocks.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

using std::chrono::seconds;

TEST(Clocks, AreReadAtOneInstant) {
  const ClockReading first = read_clocks();
  const ClockReading second = read_clocks();
  EXPECT_LT(std::chrono::abs(second.wall - first.wall), kSmallestStep);
  EXPECT_GE(second.suspended, -kSmallestStep);
  // The readings before and after it enclose the instant, however long the test is held up.
  const Nanos before{wall_now_ns()};
  const Nanos wall = mono_now().time_since_epoch() + first.wall;
  const Nanos after{wall_now_ns()};
  EXPECT_GT(wall, before - seconds(1));
  EXPECT_LT(wall, after + seconds(1));
}

}  // namespace
}  // namespace zq
