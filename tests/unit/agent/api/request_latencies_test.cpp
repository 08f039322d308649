#include "agent/api/request_latencies.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

TEST(RequestLatencies, PercentilesSurvivePackingAtEveryScale) {
  for (const double step : {1e-6, 1e-3, 1.0}) {
    RequestLatencies sent, received;
    for (int i = 1; i <= 1000; ++i) sent.add(from_seconds(i * step));
    received.merge(sent.packed());
    for (const double share : {0.01, 0.5, 0.99, 1.0})
      EXPECT_NEAR(to_seconds(received.percentile(share).value()) / (1000 * step * share), 1, 0.045);
  }
}

TEST(RequestLatencies, ClampsWhatIsOutOfRange) {
  RequestLatencies latencies;
  EXPECT_FALSE(latencies.percentile(0.5));
  EXPECT_TRUE(latencies.packed().empty());
  latencies.add(Nanos::max());
  latencies.merge(std::vector<std::uint32_t>{0xffffffff, 1, 1});
  EXPECT_EQ(latencies.packed(), (std::vector<std::uint32_t>{255, 3}));
  latencies.add(Nanos{-1});
  EXPECT_EQ(latencies.packed().front(), 0U);
}

}  // namespace
}  // namespace zq
