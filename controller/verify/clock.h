// Estimates the offset and drift of an agent's clock relative to the controller's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "agent/base/time.h"

namespace zq {

// At `instant` on the controller's clock, the agent's monotonic clock equals the controller's plus `offset`, within
// `uncertainty`. Because clocks drift, the uncertainty grows with the distance from `instant`.
struct ClockEstimate {
  Nanos offset{};
  Nanos uncertainty{};
  MonoTime instant{};
  double drift = 0;  // rate of change of the offset: 1e-6 is 1 ppm
  double drift_uncertainty = 0;

  [[nodiscard]] ClockEstimate at(MonoTime other) const;
};

struct ClockExchange {
  std::int64_t sent_ns = 0;             // controller clock
  std::int64_t remote_received_ns = 0;  // agent clock
  std::int64_t remote_sent_ns = 0;      // agent clock
  std::int64_t received_ns = 0;         // controller clock
};

// Estimates a remote monotonic clock from timestamped exchanges, as NTP does. An exchange gives the offset to within
// half its RTT. The drift is assumed constant over the recent exchanges and is measured from two of them.
class ClockFilter {
 public:
  static constexpr std::size_t kRecent = 64;
  // Largest drift between two clocks, assumed until it is measured: the kernel slews a clock by up
  // to 500 ppm (adjtimex(2)), and crystals add to it.
  static constexpr double kMaxDrift = 600e-6;

  // Adds a timestamp exchange. If drift cannot explain its offset, a clock stalled or jumped; older ones are discarded.
  void add(const ClockExchange& exchange);
  // Returns the sum of the remote clock's jumps, positive if it moved ahead. Jumps below kSmallestJump are ignored,
  // because fast slewing looks the same.
  [[nodiscard]] Nanos jumped() const { return jumped_; }
  static constexpr Nanos kSmallestJump = std::chrono::milliseconds(50);
  // Returns the estimate of the clock offset at `instant` (controller's clock), or nothing before the first add(). It
  // is the best one for instants from the latest exchange on.
  [[nodiscard]] std::optional<ClockEstimate> estimate(MonoTime instant) const;

 private:
  struct OffsetSample {
    std::int64_t instant_ns;  // midway between request and reply, on the controller's clock
    std::int64_t offset_ns;
    std::int64_t uncertainty_ns;
  };
  struct Drift {
    double rate = 0;
    double uncertainty = kMaxDrift;
  };
  [[nodiscard]] Drift drift() const;

  std::deque<OffsetSample> recent_;
  std::optional<ClockEstimate> best_;
  Nanos jumped_{};
};

}  // namespace zq
