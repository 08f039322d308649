#include "controller/platforms/testbed/disks.h"

#include <gtest/gtest.h>

#include "agent/os/disk.h"

namespace zq::testbed {
namespace {

TEST(DiskSizes, CannotFillTheMachine) {
  constexpr off_t kGibibyte = off_t{1} << 30;
  EXPECT_EQ(size_of_each_disk(1000 * kGibibyte, 3).value(), Disk::kLargest);
  EXPECT_EQ(size_of_each_disk(10 * kGibibyte, 3).value(), 3 * kGibibyte);
  EXPECT_FALSE(size_of_each_disk(kGibibyte, 3));
}

}  // namespace
}  // namespace zq::testbed
