#include "agent/base/flow.h"

#include <gtest/gtest.h>
#include <netinet/in.h>

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace zq {
namespace {

IpAddress address(const char* text) { return *IpAddress::parse(text); }

// Connections of many clients to one service, as they follow each other in ports and addresses.
std::vector<Flow> many_flows() {
  std::vector<Flow> flows;
  for (std::uint32_t client = 0; client < 100; ++client) {
    for (std::uint16_t port = 40'000; port < 40'200; port = static_cast<std::uint16_t>(port + 2)) {
      flows.push_back({{IpAddress::from_v4(0x0a420001U + client), port}, {address("10.67.0.1"), 2181}, IPPROTO_TCP});
    }
  }
  return flows;
}

TEST(Flow, HasOneNumberInBothDirections) {
  for (const Flow& flow : many_flows()) {
    const Flow back{flow.second, flow.first, flow.protocol};
    ASSERT_EQ(flow_number(flow, 7), flow_number(back, 7));
  }
}

TEST(Flow, AGrayFailureTakesItsShareByProbability) {
  const std::vector<Flow> flows = many_flows();
  const auto count = static_cast<double>(flows.size());
  for (const std::uint32_t seed : {0U, 1U, 0x9e3779b1U}) {
    for (const double share : {0.01, 0.1, 0.5, 0.99}) {
      const auto taken = static_cast<double>(
          std::ranges::count_if(flows, [&](const Flow& flow) { return is_gray(flow_number(flow, seed), share); }));
      EXPECT_NEAR(taken / count, share, 4 * std::sqrt(share * (1 - share) / count)) << seed;
    }
  }
}

TEST(Flow, ALargerShareTakesTheSameAndMore) {
  for (const Flow& flow : many_flows()) {
    const std::uint32_t number = flow_number(flow, 7);
    ASSERT_TRUE(!is_gray(number, 0.2) || is_gray(number, 0.3));
    ASSERT_FALSE(is_gray(number, 0));
  }
}

TEST(Flow, EachSeedTakesOthers) {
  const std::vector<Flow> flows = many_flows();
  const auto both = std::ranges::count_if(
      flows, [](const Flow& flow) { return is_gray(flow_number(flow, 1), 0.5) && is_gray(flow_number(flow, 2), 0.5); });
  EXPECT_NEAR(static_cast<double>(both) / static_cast<double>(flows.size()), 0.25, 0.02);
}

}  // namespace
}  // namespace zq
