#include "agent/probe/service/timing.h"

#include <algorithm>

namespace zq {

RequestTimes::RequestTimes(MonoTime start, double rate, std::uint32_t seed)
    : start_(start), rate_(rate), random_(seed) {
  if (rate_ > 0) advance();
}

void RequestTimes::advance() {
  next_ = start_ + from_seconds((slot_ + std::uniform_real_distribution<double>()(random_)) / rate_);
  slot_ += 1;
}

void RunningClock::will_wait(MonoTime until) { expected_at_ = std::max(read_at_, until); }

Nanos RunningClock::read(MonoTime now) {
  running_ += std::min(now, expected_at_ + kThreadJitter) - read_at_;
  read_at_ = expected_at_ = now;
  return running_;
}

}  // namespace zq
