// Collects the path counters that the agents of a large fleet push with their heartbeat replies. Thread-safe.
#pragma once

#include <map>

#include "agent/base/mutex.h"
#include "controller/verify/path_matrix.h"

namespace zq {

class PushedPaths {
 public:
  // A snapshot takes one round of heartbeats to arrive. This much later it is returned without the missing agents. In a
  // fault they are lost by then, so an agent that is only slow leaves no gap in the signals.
  static constexpr Nanos kGrace = std::chrono::seconds(2);
  // Counters that were read this much later than the others would look like loss, and count as missing.
  static constexpr Nanos kLatestReading = std::chrono::milliseconds(500);

  // The agents read their counters at every full second after `origin`.
  PushedPaths(const Cluster& cluster, MonoTime origin, Nanos beat_interval)
      : nodes_(cluster), origin_(origin), longest_wait_(beat_interval + kGrace) {}
  [[nodiscard]] MonoTime origin() const { return origin_; }

  void add(NodeId node, const zonequake::PathsReply& reply, const ClockEstimate& clock);
  // Returns the oldest snapshots, as far as they have the counters of `agents` agents or have waited for long enough.
  std::map<MonoTime, PathSnapshot> take(MonoTime now, std::size_t agents);

 private:
  // Replies wait in serialised form, because building a snapshot in one pass is several times cheaper.
  struct PushedReply {
    NodeId node;
    MonoTime at;
    ClockEstimate clock;
    std::string reply;
  };

  const NodeIndex nodes_;
  const MonoTime origin_;
  const Nanos longest_wait_;
  Mutex mutex_;
  std::map<MonoTime, std::vector<PushedReply>> open_ ZQ_GUARDED_BY(mutex_);
  MonoTime taken_until_ ZQ_GUARDED_BY(mutex_) = origin_;
};

}  // namespace zq
