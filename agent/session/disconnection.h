// When a run's own faults disconnect a node from the controller, the agent continues without it: it records the counts
// of path probes (test packets between nodes) that the controller would have polled, and heals at the planned end.
//
// This is safe because the agent enters this mode only when the controller announces it. If the controller just falls
// silent, the run ends after the orphan timeout. The end time is fixed in advance and limited by the node's
// configuration. The kernel ends the faults at that time, even if the agent is dead or hung. The controller then has
// the orphan timeout to reconnect before the agent releases the run. The node's root user can end the run at any time,
// through the agent's socket or by stopping the agent.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq {

// A time at which the agent records its counts of path probes (test packets between nodes).
struct DueCount {
  Nanos at{};                      // since the start of the fault schedule
  std::uint32_t begins_stage = 0;  // 0 = none
};

class DisconnectionPlan {
 public:
  // Parses the message; `start` is the start of the fault schedule. Returns nullopt if the message does not list
  // `node`, and kInput if a time is out of order or out of range.
  static Result<std::optional<DisconnectionPlan>> read(const zonequake::Disconnection& message, const std::string& node,
                                                       MonoTime start);

  [[nodiscard]] MonoTime until() const { return until_; }
  // Starts the schedule for recording path probe counters: at the requested times, and at every full second.
  void begin(MonoTime now) { counted_ = now - start_ - std::chrono::seconds(1); }
  [[nodiscard]] MonoTime next_count() const;
  // Returns the next recording of path probe counters if it is due. Skips full seconds that were missed.
  std::optional<DueCount> take_count(MonoTime now);

 private:
  [[nodiscard]] std::vector<DueCount>::const_iterator next_requested() const;

  MonoTime start_, until_;
  std::vector<DueCount> requested_;  // sorted by time
  Nanos counted_{};                  // when path probe counts were last recorded
};

}  // namespace zq
