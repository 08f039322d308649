// Tests changes to the address map of an attached gate.
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

TEST(AddressMap, HostsComeAndGoWhileACutIsInForce) {
  const TwoNodes nodes;
  add_address(nodes.b, "up0", "10.66.0.9/24");
  add_address(nodes.b, "up0", "fd66::9/64");
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(30s)));
  check(gate.load(cut(1)));
  for (const auto& [from, to] : {std::pair(TwoNodes::kA4, "10.66.0.9"), std::pair(TwoNodes::kA6, "fd66::9")}) {
    SCOPED_TRACE(to);
    const UdpSocket a(nodes.a, from, 7100);
    const UdpSocket b(nodes.b, to, 7100);
    const auto reaches = [&, target = to](std::chrono::milliseconds within) {
      EXPECT_EQ(a.send(target, 7100), 0);
      return b.receive(within);
    };
    EXPECT_TRUE(reaches(5s)) << "not in the address map";
    check(gate.change_address_map({.put = {{prefix(to), 1}}, .gone = {}}));
    EXPECT_FALSE(reaches(100ms)) << "of the group that is cut";
    check(gate.change_address_map({.put = {{prefix(to), 0}}, .gone = {}}));
    EXPECT_TRUE(reaches(5s)) << "moved to the node's own group";
    check(gate.change_address_map({.put = {{prefix(to), 1}}, .gone = {}}));
    EXPECT_FALSE(reaches(100ms)) << "and back";
    check(gate.change_address_map({.put = {}, .gone = {prefix(to)}}));
    EXPECT_TRUE(reaches(5s)) << "gone";
    check(gate.change_address_map({.put = {}, .gone = {prefix(to)}}));
  }
}

TEST(AddressMap, HasRoomForAThousandAddressesMoreAndSaysWhenItIsFull) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  const auto add = [&](const char* format, unsigned from, unsigned until) {
    AddressMapChange change;
    for (unsigned i = from; i < until; ++i) {
      change.put.push_back({prefix(fmt::format(fmt::runtime(format), i / 250, i % 250)), 1});
    }
    return gate.change_address_map(change);
  };
  // Addresses that are far from each other take the most room.
  constexpr auto kFar4 = "2{}.{}.0.1", kHost6 = "fd67::{}:{}";
  for (const char* const format : {kFar4, kHost6}) {
    check(add(format, 0, 1000));
    check(add(format, 0, 1000));
  }
  EXPECT_THAT(error_of(add(kFar4, 1000, 2000)), testing::HasSubstr("no room for 2"));
  EXPECT_THAT(error_of(add(kHost6, 1000, 1001)), testing::HasSubstr("zq_hosts6"));
  check(gate.change_address_map({.put = {{prefix("fd68::1"), 1}}, .gone = {prefix("fd67::0:0")}}));
}

TEST(AddressMap, ChangesHostsOnly) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  const auto refused = testing::HasSubstr("10.67.0.0/16 is not a host address");
  EXPECT_THAT(error_of(gate.change_address_map({.put = {{prefix("10.67.0.0/16"), 1}}, .gone = {}})), refused);
  EXPECT_THAT(error_of(gate.change_address_map({.put = {}, .gone = {prefix("10.67.0.0/16")}})), refused);
  EXPECT_THAT(error_of(gate.change_address_map({.put = {{prefix("10.67.0.1"), 2}}, .gone = {}})),
              testing::HasSubstr("10.67.0.1 is in group 2"));
}

}  // namespace
}  // namespace zq::test
