#include "agent/dataplane/gate/probe_balance.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

const IpAddress kPeer = IpAddress::from_v4(0x0a420002);
constexpr unsigned kNic = 2;
constexpr unsigned kOther = 3;

// Returns the imbalances of a peer with a hundred probes each way, which all came in by the NIC.
std::vector<Imbalance> with_sent(std::vector<ProbeCount> sent) {
  for (ProbeCount& count : sent) count.peer = kPeer;
  sent.push_back({.device = kNic, .direction = Direction::kIngress, .peer = kPeer, .seen = 101});
  return find_imbalances({{kPeer, {.sent = 100, .received = 100}}}, sent);
}

TEST(ProbeBalance, OnceIsRight) {
  EXPECT_THAT(with_sent({{.device = kNic, .seen = 103}}), IsEmpty());
  EXPECT_THAT(with_sent({{.device = kNic, .seen = 60}, {.device = kOther, .seen = 40}}), IsEmpty())
      << "the way has moved";
  EXPECT_THAT(with_sent({{.device = kNic, .seen = 50}, {.device = kOther, .seen = 51}}), IsEmpty())
      << "two NICs take turns";
}

TEST(ProbeBalance, TwiceNamesTheDevices) {
  const auto found = with_sent({{.device = kNic, .seen = 100}, {.device = kOther, .seen = 98}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found.front().peer, kPeer);
  EXPECT_EQ(found.front().direction, Direction::kEgress);
  EXPECT_THAT(found.front().devices, ElementsAre(kNic, kOther));
}

TEST(ProbeBalance, NeverMeansThatTheyGoAnotherWay) {
  for (const std::uint64_t seen : {0U, 10U}) {
    const auto found = with_sent({{.device = kNic, .seen = seen}});
    ASSERT_EQ(found.size(), 1U) << seen;
    EXPECT_THAT(found.front().devices, IsEmpty());
  }
  EXPECT_THAT(with_sent({{.device = kNic, .seen = 0, .veiled = 130}}), IsEmpty()) << "encrypted";
}

TEST(ProbeBalance, SaysNothingWithoutProbesBothWays) {
  for (const ProbeTraffic& traffic : {ProbeTraffic{.sent = 9, .received = 9}, ProbeTraffic{.sent = 900, .received = 0},
                                      ProbeTraffic{.sent = 0, .received = 900}}) {
    EXPECT_THAT(find_imbalances({{kPeer, traffic}}, {}), IsEmpty());
  }
}

}  // namespace
}  // namespace zq
