// Accounts for every packet that entered a delay queue.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "results/records/gate_records.h"

namespace zq {

// Compares the packets that entered a delay queue with those that left it. It counts packets as sent on the wire.
struct QueueBalance {
  std::string queue;  // "a1 egress to group 1: delay 50ms"
  std::uint64_t given = 0;
  std::uint64_t sent = 0, dropped = 0, excess = 0, discarded = 0, held = 0;  // held: still queued

  [[nodiscard]] bool balances() const { return given == sent + dropped + excess + discarded + held; }
  // Returns a text like "a1 egress to group 1: delay 50ms: 100 enqueued = 93 sent + 7 held".
  [[nodiscard]] std::string to_string() const;
};
// Counts the packets into and out of each delay queue of a finished run. Returns nothing if none was enqueued.
[[nodiscard]] std::vector<QueueBalance> balance_queues(const std::vector<FaultEvidenceRecord>& evidence,
                                                       const std::vector<QueueRecord>& queues);

}  // namespace zq
