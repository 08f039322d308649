#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/verify/evidence.h"
#include "results/records/records.h"

namespace zq {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

constexpr std::int64_t kMillisecond = 1'000'000;
constexpr std::int64_t kFaultAt = 1'000'000 * kMillisecond;

// Times relative to the window's start; 0 = never.
FaultEvidenceRecord window(const std::string& node, zonequake::FlowDirection direction, std::int64_t from,
                           std::int64_t last_passed, std::int64_t first_dropped) {
  FaultEvidenceRecord record;
  record.node = node;
  record.reported.set_direction(direction);
  record.reported.set_from_mono_ns(from);
  if (last_passed != 0) record.reported.set_last_passed_mono_ns(from + last_passed);
  if (first_dropped != 0) record.reported.set_first_dropped_mono_ns(from + first_dropped);
  return record;
}

TEST(FaultStart, ANodeIsTheNearestOfItsDirectionsToItsOwnWindow) {
  const FaultStart start =
      fault_start(mono_from_ns(kFaultAt),
                  {window("a1", zonequake::EGRESS, kFaultAt, -4 * kMillisecond, 3 * kMillisecond),
                   window("a1", zonequake::INGRESS, kFaultAt, -1 * kMillisecond, 5 * kMillisecond),
                   // Its clock is known to 20 us only.
                   window("b1", zonequake::EGRESS, kFaultAt + 20'000, -2 * kMillisecond, 4 * kMillisecond)});
  ASSERT_THAT(start.nodes, SizeIs(2));
  EXPECT_EQ(start.nodes[0].last_passed, Nanos{-1 * kMillisecond});
  EXPECT_EQ(start.nodes[0].first_dropped, Nanos{3 * kMillisecond});
  EXPECT_EQ(start.nodes[1].first_dropped, Nanos{4 * kMillisecond});
  EXPECT_EQ(start.spread, Nanos{kMillisecond});
  EXPECT_EQ(start.largest_gap, Nanos{6 * kMillisecond});
  EXPECT_EQ(start.to_string(), "first drops spread over 1ms on 2 nodes; largest gap between packets around T 6ms");
}

TEST(FaultStart, LaterWindowsDoNotCount) {
  const auto later =
      window("a1", zonequake::EGRESS, kFaultAt + 5000 * kMillisecond, -1 * kMillisecond, 70 * kMillisecond);
  EXPECT_THAT(fault_start(mono_from_ns(kFaultAt), {later}).nodes, IsEmpty());
  const FaultStart start =
      fault_start(mono_from_ns(kFaultAt), {later, window("a1", zonequake::EGRESS, kFaultAt, 0, 2 * kMillisecond)});
  EXPECT_EQ(start.spread, Nanos{0});
  EXPECT_FALSE(start.largest_gap);
}

TEST(FaultStart, WithoutADropThereIsNoSpread) {
  const FaultStart start =
      fault_start(mono_from_ns(kFaultAt), {window("a1", zonequake::EGRESS, kFaultAt, -1 * kMillisecond, 0)});
  EXPECT_THAT(start.nodes, SizeIs(1));
  EXPECT_FALSE(start.spread);
  EXPECT_EQ(start.to_string(), "no packet was dropped at the fault's start (T)");
}

PathRecord counted(std::uint64_t sent, std::uint64_t received) {
  PathRecord path;
  path.sent = sent;
  path.received = received;
  return path;
}

TEST(PathPasses, NinetyPercentOrAllButTwo) {
  EXPECT_TRUE(path_passes(counted(100, 90)));
  EXPECT_FALSE(path_passes(counted(100, 89)));
  EXPECT_TRUE(path_passes(counted(5, 3)));
  EXPECT_FALSE(path_passes(counted(5, 2)));
  EXPECT_FALSE(path_passes(counted(2, 0)));
  EXPECT_FALSE(path_passes(counted(0, 0)));
}

}  // namespace
}  // namespace zq
