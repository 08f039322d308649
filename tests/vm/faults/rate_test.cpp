// Compares requested rate limits with TCP's goodput.
#include <fmt/core.h>

#include "tests/vm/faults/boundary.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;

class Rate : public OnPath {};

// The cap counts whole frames, so that payload is at most 95.6 % (IPv4) or 94.3 % (IPv6) of it.
TEST_P(Rate, GoodputIsJustBelowTheCap) {
  struct Case {
    std::uint64_t bps;
    Nanos lead, span;
  };
  Boundary boundary(GetParam());
  for (const auto& [bps, lead, span] : {Case{1'000'000, 2s, 6s}, Case{10'000'000, 1s, 4s}, Case{100'000'000, 1s, 2s}}) {
    boundary.impair(capped(bps));
    double share = 0;
    // A busy machine may keep the sender from filling the pipe, so one that stays empty is filled
    // anew; nothing excuses more than the cap.
    for (int attempt = 1; attempt <= 3 && share < 0.9; ++attempt) {
      const double goodput = boundary.goodput(lead, span);
      share = goodput / static_cast<double>(bps);
      fmt::print("{} rate {}: goodput {:.2f} Mbit/s = {:.1f} % of the cap\n", to_string(GetParam()), format_rate(bps),
                 goodput / 1e6, share * 100);
      EXPECT_LE(share, 1.0);
    }
    EXPECT_GE(share, 0.9);
  }
  boundary.heal();
  EXPECT_GT(boundary.goodput(200ms, 500ms), 120e6);
}
ZQ_ON_ALL_PATHS(Rate);

}  // namespace
}  // namespace zq::test
