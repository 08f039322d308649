#include "controller/run/signals/adapter_queue.h"

#include "controller/run/clock.h"

namespace zq {

void AdapterQueue::post(Job job, std::size_t bytes) {
  MutexLock lock(mutex_);
  if (done_ == 0 && jobs_.empty() && std::this_thread::get_id() == owner_ && adapters_.try_lock()) {
    const MutexLock round(adapters_, std::adopt_lock);
    lock.unlock();
    trap_exceptions(job);
    return trap_exceptions(publish_);
  }
  has_overflowed_ = has_overflowed_ || bytes_ + bytes > kMostBytes;
  if (has_overflowed_ && bytes > 0) return;
  bytes_ += bytes;
  jobs_.push_back({std::move(job), bytes, real_clock.now()});
  changed_.notify_all();
}

void AdapterQueue::catch_up() {
  MutexLock lock(mutex_);
  changed_.wait(lock, [this, posted = done_ + jobs_.size()]() ZQ_REQUIRES(mutex_) { return done_ >= posted; });
}

Nanos AdapterQueue::lag() const {
  const MutexLock lock(mutex_);
  return jobs_.empty() ? Nanos{} : real_clock.now() - jobs_.front().since;
}

bool AdapterQueue::has_overflowed() const {
  const MutexLock lock(mutex_);
  return has_overflowed_;
}

void AdapterQueue::work(const std::stop_token& stop) {
  constexpr Nanos kLongestRound = std::chrono::milliseconds(200);
  // The pause lets jobs share one wake-up, and lets other threads lock the adapters.
  constexpr Nanos kBetweenRounds = std::chrono::milliseconds(20);
  MutexLock lock(mutex_);
  while (!stop.stop_requested() && changed_.wait(lock, stop, [this]() ZQ_REQUIRES(mutex_) { return !jobs_.empty(); })) {
    const std::size_t waiting = jobs_.size();
    lock.unlock();
    MutexLock round(adapters_);
    std::size_t taken = 0;
    for (const MonoTime end = real_clock.now() + kLongestRound; taken < waiting && real_clock.now() < end;) {
      lock.lock();
      const Job job = std::move(jobs_[taken].job);
      bytes_ -= jobs_[taken++].bytes;
      lock.unlock();
      trap_exceptions(job);
    }
    trap_exceptions(publish_);
    round.unlock();
    lock.lock();
    jobs_.erase(jobs_.begin(), jobs_.begin() + static_cast<std::ptrdiff_t>(taken));
    done_ += taken;
    lock.unlock();
    changed_.notify_all();
    real_clock.sleep_for(kBetweenRounds);
    lock.lock();
  }
}

}  // namespace zq
