#include "agent/api/moved_addresses.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

TEST(MovedAddressesTest, ReplacesOnlyWholeAddressesAndEachOnlyOnce) {
  const MovedAddresses moved{{"10.98.0.1", "10.98.0.2"}, {"10.98.0.2", "10.98.0.1"}, {"fd66::1", "fd66::9"}};
  EXPECT_EQ(with_moved("10.98.0.1,http://10.98.0.2:80 [fd66::1]:80", moved),
            "10.98.0.2,http://10.98.0.1:80 [fd66::9]:80");
  const std::string others = "10.98.0.12 110.98.0.1 fd66::1a fd66::1:2";
  EXPECT_EQ(with_moved(others, moved), others);
}

}  // namespace
}  // namespace zq
