// Collects the operations of a workload's clients until they are reported. Thread-safe.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>

#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/operation.h"
#include "agent/base/time.h"

namespace zq {

// Returns kFail for kRefused, and kUnknown for any other error.
[[nodiscard]] OperationOutcome outcome_of(const Status& done);

class HistoryLog {
 public:
  // Gives the operation its sequence number and, unless it has one, its start, and records it as in progress.
  void begin(Operation& operation);
  // Sets and records the end and the outcome. Long texts are truncated.
  void finish(Operation& operation, const Status& done);
  // Returns the operations that are in progress or have ended since the last call, in order, up to about 500 kB.
  [[nodiscard]] nlohmann::json take_report();
  [[nodiscard]] bool empty() const;

 private:
  mutable Mutex mutex_;
  std::map<std::uint64_t, Operation> unreported_ ZQ_GUARDED_BY(mutex_);  // by sequence number
  std::uint64_t next_sequence_ ZQ_GUARDED_BY(mutex_) = 0;
};

}  // namespace zq
