#include "controller/fleet/pushed_paths.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

using namespace std::chrono_literals;

class PushedPathsTest : public ::testing::Test {
 protected:
  void push(NodeId node, Nanos due, Nanos late = {}) {
    const Nanos offset = 1h * (node + 1);
    zonequake::PathsReply reply;
    reply.set_due_ns(due.count());
    reply.set_at_mono_ns(to_ns(kOrigin + due + late + offset));
    paths_.add(node, reply, {.offset = offset});
  }
  // Returns the number of agents in each snapshot, by its time.
  using Taken = std::map<Nanos, std::size_t>;
  Taken take(Nanos now) {
    Taken taken;
    for (const auto& [at, snapshot] : paths_.take(kOrigin + now, /*agents=*/2))
      taken[at - kOrigin] = snapshot.answers();
    return taken;
  }

  static constexpr MonoTime kOrigin{100s};
  PushedPaths paths_{Cluster{}, kOrigin, /*beat_interval=*/1s};
};

TEST_F(PushedPathsTest, ReturnsASnapshotOnceWhenItIsComplete) {
  push(0, 1s);
  EXPECT_EQ(take(1500ms), Taken{});
  push(1, 1s);
  EXPECT_EQ(take(1500ms), (Taken{{1s, 2}}));
  EXPECT_EQ(take(9s), Taken{});
}

TEST_F(PushedPathsTest, KeepsTheOrderAndGivesUpOnAMissingAgent) {
  push(0, 1s);
  push(0, 2s);
  push(1, 2s);
  EXPECT_EQ(take(2500ms), Taken{});
  EXPECT_EQ(take(2s + PushedPaths::kGrace), (Taken{{1s, 1}, {2s, 2}}));
  push(1, 1s);
  EXPECT_EQ(take(9s), Taken{}) << "series must not go back in time";
}

TEST_F(PushedPathsTest, CountersOfAStalledAgentAreMissing) {
  push(0, 1s);
  push(1, 1s, PushedPaths::kLatestReading + 1ms);
  EXPECT_EQ(take(9s), (Taken{{1s, 1}}));
}

TEST_F(PushedPathsTest, DoesNotGrowWhileNothingIsTaken) {
  for (int second = 1; second <= 1000; ++second) push(0, second * 1s);
  EXPECT_LT(take(2000s).size(), 10U);
}

}  // namespace
}  // namespace zq
