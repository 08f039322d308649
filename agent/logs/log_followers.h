// Follows logs during a run. A line gets the time at which it is read, so no format of timestamps is needed.
//
// This folder tails log files and systemd journals.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/mutex.h"
#include "agent/logs/log_source.h"

namespace zq {

// Thread-safe. The fault may have cut off a log's file system, so each name has a thread for which nothing waits, not
// even the destructor.
class LogFollowers {
 public:
  static constexpr std::size_t kMostNames = 32;
  static constexpr std::size_t kMostMatches = 16;  // files for one name with wildcards

  // Replaces the followed logs. A name is a unit, or an absolute path that may have wildcards. `rule` may be called
  // after this object is gone. Fails with kInput if there are too many names.
  Status follow(const std::vector<std::string>& names, const LogRule& rule);
  // Returns what has been read so far, and why a log could not be read.
  [[nodiscard]] zonequake::LogsReply report(const zonequake::LogsRequest& request) const;

 private:
  class Follower;
  mutable Mutex mutex_;
  std::vector<std::shared_ptr<Follower>> followers_ ZQ_GUARDED_BY(mutex_);
};

}  // namespace zq
