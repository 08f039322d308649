#include "agent/load/service/timing.h"

#include <algorithm>
#include <utility>

namespace zq {

RequestTimes::RequestTimes(MonoTime start, double rate, std::uint32_t seed) : random_(seed) { set_rate(start, rate); }

void RequestTimes::set_rate(MonoTime from, double rate) {
  if (std::exchange(rate_, rate) == rate) return;
  start_ = from;
  slot_ = 0;
  next_ = MonoTime::max();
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
