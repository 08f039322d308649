// Decouples a run from its listener. A paused terminal (Ctrl-S), a full pipe or a log on a hung disk blocks the
// announcer's thread, not the thread that controls the faults.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/os/thread.h"
#include "controller/run/runner.h"

namespace zq {

// Forwards all calls in order from its own thread. Of consecutive undelivered ticks, it keeps only the latest.
class Announcer final : public RunListener {
 public:
  // `to` must outlive the announcer, whose destructor waits until all queued calls are delivered.
  explicit Announcer(RunListener& to);

  void run_started(RunId run) override { forward(&RunListener::run_started, run); }
  void step(const std::string& text) override { forward(&RunListener::step, text); }
  void planned(const Plan& plan) override { forward(&RunListener::planned, plan); }
  void phase(const std::string& name, Nanos length) override { forward(&RunListener::phase, name, length); }
  void tick(const std::string& name, Nanos elapsed, Nanos length, const std::vector<Series>& series) override {
    put(std::bind_front(&RunListener::tick, &to_, name, elapsed, length, series), /*is_tick=*/true);
  }
  void trouble(const std::string& text) override { forward(&RunListener::trouble, text); }

 private:
  struct News {
    std::function<void()> deliver;
    bool is_tick = false;
  };
  void forward(auto call, const auto&... values) { put(std::bind_front(call, &to_, values...), false); }
  void put(std::function<void()> deliver, bool is_tick);
  void work(const std::stop_token& stop);

  RunListener& to_;
  Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<News> news_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
