#include <gmock/gmock.h>

#include "controller/gameday/runner.h"

namespace zq {
namespace {

using testing::SizeIs;

constexpr std::int64_t kHour = 3'600'000'000'000;

TEST(ClusterUse, KnowsHaltsByItsOwnClockAlsoOnceTheyAreLifted) {
  std::vector<NodeDiagnosis> nodes(3);
  for (const std::size_t i : {1U, 2U}) {
    zonequake::LastHalt& halt = *nodes[i].reply.mutable_last_halt();
    halt.set_why("checkout is slow");
    halt.set_by("ann");
    halt.set_ago_ns(static_cast<std::int64_t>(i) * kHour);
  }
  nodes[2].reply.set_halted("halted by ann at ...");
  const ClusterUse use = cluster_use(nodes, 5 * kHour);
  ASSERT_THAT(use.halts, SizeIs(2));
  EXPECT_EQ(use.halts[0].at_wall_ns, 4 * kHour);
  EXPECT_EQ(use.halts[0].by, "ann");
  EXPECT_TRUE(use.halts[0].is_lifted);
  EXPECT_EQ(use.halts[1].at_wall_ns, 3 * kHour);
  EXPECT_FALSE(use.halts[1].is_lifted);
}

TEST(ClusterUse, NamesARunThatHoldsAnyNode) {
  std::vector<NodeDiagnosis> nodes(2);
  EXPECT_EQ(cluster_use(nodes, 0).holder, "");
  nodes[1].reply.set_holder("prod-1 of bob");
  EXPECT_EQ(cluster_use(nodes, 0).holder, "prod-1 of bob");
}

}  // namespace
}  // namespace zq
