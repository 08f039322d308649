#include "agent/load/service/timing.h"

#include <gtest/gtest.h>

#include <set>

namespace zq {
namespace {

using namespace std::chrono_literals;

TEST(RequestTimes, AreSpreadOverTheirSlots) {
  const MonoTime start{1h};
  RequestTimes times(start, 10, 1);
  std::set<std::int64_t> tenths;
  for (int slot = 0; slot < 1000; ++slot) {
    ASSERT_EQ((times.next() - start) / 100ms, slot);
    tenths.insert((times.next() - start) % 100ms / 10ms);
    times.advance();
  }
  EXPECT_EQ(tenths.size(), 10U);
  EXPECT_EQ(RequestTimes(start, 0, 1).next(), MonoTime::max());
}

TEST(RunningClock, CountsWaitsButNotStalls) {
  const MonoTime start{1h};
  RunningClock running(start);
  running.will_wait(start + 1s);
  EXPECT_EQ(running.read(start + 1001ms), 1001ms);
  running.will_wait(start + 2s);
  EXPECT_EQ(running.read(start + 10s), 2s + kThreadJitter);
  running.will_wait(start + 1min);
  EXPECT_EQ(running.read(start + 11s), 3s + kThreadJitter);
  EXPECT_EQ(running.read(start + 20s), 3s + 2 * kThreadJitter) << "the wait had ended early";
}

}  // namespace
}  // namespace zq
