#include "agent/dataplane/netlink/wireguard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::IsEmpty;
using testing::Pair;
using testing::UnorderedElementsAre;

IpAddress at(const char* text) { return *IpAddress::parse(text); }

TEST(OuterEnds, ThoseOfThePeerWithTheLongestPrefix) {
  const WireguardPeer hub{at("192.0.2.1"), {*IpPrefix::parse("10.0.0.0/8"), *IpPrefix::parse("::/0")}};
  const WireguardPeer node{at("192.0.2.2"), {*IpPrefix::parse("10.1.0.0/16")}};
  for (const auto& peers : {std::vector{hub, node}, std::vector{node, hub}}) {
    EXPECT_THAT(find_outer_ends(peers, {at("10.1.0.1"), at("10.2.0.1"), at("fd66::1"), at("11.0.0.1")}),
                UnorderedElementsAre(Pair(at("10.1.0.1"), at("192.0.2.2")), Pair(at("10.2.0.1"), at("192.0.2.1")),
                                     Pair(at("fd66::1"), at("192.0.2.1"))));
  }
}

TEST(OuterEnds, NoneOfAPeerThatWasNotHeardOf) {
  EXPECT_THAT(find_outer_ends({{std::nullopt, {*IpPrefix::parse("10.0.0.0/8")}}}, {at("10.1.0.1")}), IsEmpty());
}

}  // namespace
}  // namespace zq
