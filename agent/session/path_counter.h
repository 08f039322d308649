// Reads the path counters at the instants that heartbeats name, and keeps them for the next heartbeat reply.
#pragma once

#include <deque>
#include <functional>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/os/thread.h"

namespace zq {

class PathCounter {
 public:
  // Fails while the node is not armed. Another thread calls it.
  using Measure = std::function<Result<zonequake::PathsReply>(const zonequake::PathsRequest&)>;
  explicit PathCounter(Measure measure) : measure_(std::move(measure)) {}

  // Moves the counters that were read so far into `reply`. Counting starts with the first heartbeat that requests it.
  void answer(const zonequake::Beat& beat, zonequake::BeatReply& reply);

 private:
  void count(const std::stop_token& stop);

  const Measure measure_;
  Mutex mutex_;
  zonequake::Beat latest_ ZQ_GUARDED_BY(mutex_);
  std::deque<zonequake::PathsReply> counted_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;
};

}  // namespace zq
