// When a service's client sends, and how it notices a stall. No class here reads a clock.
#pragma once

#include <cstdint>
#include <random>

#include "agent/base/time.h"

namespace zq {

// One random time in each slot of 1/rate seconds. A fixed interval could stay in step with a round-robin balancer, and
// a Poisson process would have gaps of any length.
class RequestTimes {
 public:
  RequestTimes(MonoTime start, double rate, std::uint32_t seed);

  [[nodiscard]] MonoTime next() const { return next_; }  // MonoTime::max() if the rate is 0
  void advance();
  // Begins new slots at `from`, unless the rate stays the same.
  void set_rate(MonoTime from, double rate);

 private:
  MonoTime start_, next_ = MonoTime::max();
  double rate_ = 0;
  double slot_ = 0;
  std::mt19937 random_;
};

// A thread that is this much late has not stalled: timers round up to a millisecond, and a TLS handshake takes a few.
inline constexpr Nanos kThreadJitter = std::chrono::milliseconds(5);

// A clock that stops while its thread stalls, so that a service is not blamed for that time.
class RunningClock {
 public:
  explicit RunningClock(MonoTime start) : read_at_(start), expected_at_(start) {}

  // Announces a wait that ends at `until` at the latest. A stall before then goes unnoticed.
  void will_wait(MonoTime until);
  // Returns the time since the start, without stalls.
  Nanos read(MonoTime now);

 private:
  MonoTime read_at_, expected_at_;
  Nanos running_{};
};

}  // namespace zq
