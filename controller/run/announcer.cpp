#include "controller/run/announcer.h"

#include <utility>

namespace zq {

Announcer::Announcer(RunListener& to) : to_(to), thread_([this](const std::stop_token& stop) { work(stop); }) {}

void Announcer::put(std::function<void()> deliver, bool is_tick) {
  const MutexLock lock(mutex_);
  if (is_tick && !news_.empty() && news_.back().is_tick) news_.pop_back();
  news_.push_back({.deliver = std::move(deliver), .is_tick = is_tick});
  changed_.notify_all();
}

void Announcer::work(const std::stop_token& stop) {
  MutexLock lock(mutex_);
  // A stop request ends the loop only once the queue is empty.
  while (changed_.wait(lock, stop, [this]() ZQ_REQUIRES(mutex_) { return !news_.empty(); })) {
    const News next = std::move(news_.front());
    news_.pop_front();
    lock.unlock();
    trap_exceptions(next.deliver);
    lock.lock();
  }
}

}  // namespace zq
