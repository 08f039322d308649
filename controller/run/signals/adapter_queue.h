// Runs the adapters' work in order on a thread of its own. A slow adapter then delays neither the thread that controls
// the faults, nor gRPC's threads, which also carry the heartbeats. Thread-safe.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <thread>

#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"

namespace zq {

class AdapterQueue {
 public:
  using Job = std::function<void()>;
  static constexpr std::size_t kMostBytes = std::size_t{512} << 20;

  // Jobs run in rounds. Each round holds `adapters`, and ends with a call of `publish`. Exceptions go to the
  // ExceptionTrap, and the queue continues, so that catch_up() still returns.
  AdapterQueue(Mutex& adapters, Job publish) : adapters_(adapters), publish_(std::move(publish)) {}

  // Queues a job that holds `bytes` of memory. Until another thread has posted one, the thread that created the queue
  // runs its jobs at once, so that a run with one thread is deterministic.
  void post(Job job, std::size_t bytes = 0);
  // Waits until the jobs that have been posted so far are done and published.
  void catch_up();
  // Returns the age of the oldest job that is not published yet, in real time.
  [[nodiscard]] Nanos lag() const;
  // Returns whether the jobs ever exceeded kMostBytes. All later ones that hold bytes were discarded, because after a
  // gap an agent's confirmation would renew a value that it has not observed.
  [[nodiscard]] bool has_overflowed() const;

 private:
  struct QueuedJob {
    Job job;
    std::size_t bytes = 0;
    MonoTime since;
  };
  void work(const std::stop_token& stop);

  Mutex& adapters_;
  const Job publish_;
  const std::thread::id owner_ = std::this_thread::get_id();
  mutable Mutex mutex_;  // never held while a queued job runs
  std::condition_variable_any changed_;
  std::deque<QueuedJob> jobs_ ZQ_GUARDED_BY(mutex_);  // includes those of the current round
  std::size_t bytes_ ZQ_GUARDED_BY(mutex_) = 0;
  std::size_t done_ ZQ_GUARDED_BY(mutex_) = 0;
  bool has_overflowed_ ZQ_GUARDED_BY(mutex_) = false;
  Thread thread_{[this](const std::stop_token& stop) { work(stop); }};
};

}  // namespace zq
