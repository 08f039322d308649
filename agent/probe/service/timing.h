// When and on which connection a service's client sends, and how it notices a stall. No class here reads a clock.
#pragma once

#include <cstdint>
#include <random>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// One random time in each slot of 1/rate seconds. A fixed interval could stay in step with a round-robin balancer, and
// a Poisson process would have gaps of any length.
class RequestTimes {
 public:
  RequestTimes(MonoTime start, double rate, std::uint32_t seed);

  [[nodiscard]] MonoTime next() const { return next_; }  // MonoTime::max() if the rate is 0
  void advance();

 private:
  MonoTime start_, next_ = MonoTime::max();
  double rate_;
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

// Lets the kept-alive connections take turns, also those that hang: choosing an idle one would hide a proxy that leaves
// some sessions on a lost server. Only a lone slow request does not hold up others, as one failure decides nothing.
class PoolTurns {
 public:
  static constexpr Nanos kLoneWithin = std::chrono::seconds(5);
  // Longer than the usual server timeout of 30 s, and short enough for a dead session to fail a default run.
  static constexpr Nanos kLongestSkip = std::chrono::seconds(35);

  PoolTurns(std::size_t connections, MonoTime start) : skipped_until_(connections), last_failure_(start) {}

  // Returns the number of the connection for the next request.
  [[nodiscard]] std::size_t next(MonoTime now);
  // Takes every failure of the client. One that closely follows another ends all skipping.
  void note_failure(MonoTime now);
  // Skips the connection that still waits for the latest failed request, if that was a lone one. Returns whether so.
  bool skip_if_lone(std::size_t connection);
  void resume(std::size_t connection) { skipped_until_[connection] = {}; }

 private:
  std::vector<MonoTime> skipped_until_;
  std::size_t turn_ = 0;
  MonoTime last_failure_;
  bool was_lone_ = false;
};

}  // namespace zq
