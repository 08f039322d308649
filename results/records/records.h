// Measurements of a run that the controller compares with the plan, stores and reports. All times are nanoseconds on
// the controller's monotonic clock. Packet counters are in gate_records.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace zq {

// The probe results of one directed path between two nodes before the faults, during one phase, or after the heal.
struct PathRecord {
  std::string stage;  // "before", "during:PHASE", "after"
  std::string from, to, address;
  bool expected_cut = false;
  std::uint64_t sent = 0, received = 0, sent_in_window = 0, received_in_window = 0;
  std::int64_t rtt_p50_ns = 0;  // median RTT of the probes sent during `stage`
  double allowed_loss = 0;      // fraction of probes that may be lost, including tolerance
  std::string tried = {};       // what was sent if not agent probes, such as "pings"; not stored
};

// The fraction of probes that a path without planned loss may lose, because occasional loss is normal.
inline constexpr double kAllowedLoss = 0.1;

// Returns whether the path's loss is acceptable: at most the planned loss, 10 % or two probes. Returns false if no
// probe arrived, unless total loss was planned.
[[nodiscard]] inline bool path_passes(const PathRecord& path) {
  const double allowed = std::max(path.allowed_loss, kAllowedLoss);
  if (path.received == 0) return allowed >= 1;
  const auto sent = static_cast<double>(path.sent);
  return static_cast<double>(path.received) >= sent * (1 - allowed) - 1e-6 || path.received + 2 >= path.sent;
}

// The requested and the measured value of one metric (like delay) between two nodes, before, during or after a fault.
struct MeasurementRecord {
  std::string stage;  // "before", "during:PHASE", "after"
  std::string from, to, address;
  std::string quantity;  // delay_ms, jitter_ms, loss, duplicate, reorder, rate_mbps
  double requested = 0;
  std::optional<double> measured = {};  // empty if too few probes arrived
  double low = 0, high = 0;             // tolerance range
  std::uint64_t samples = 0;
  std::string within = "unknown";  // within tolerance: "yes", "no", "unknown" (too few samples)
};

// One action of a run on a node: it kills, pauses, resumes or starts processes, or runs a hook (a user's command).
struct ProcessRecord {
  std::string node;
  std::string step;    // "kill", "pause", "resume", "start", "hook power", "hook power undo"
  std::string target;  // unit, cgroup, or the command
  std::int64_t planned_mono_ns = 0;
  std::optional<std::int64_t> began_mono_ns = {}, done_mono_ns = {};
  bool by_agent = false;  // the agent ran it, timed by the node's clock
  std::uint32_t processes = 0;
  std::string error = {}, output = {};
  std::string undo = {};  // the command line that reverts this step
  bool heals = false;     // it is a start, a resume or the undo of a hook

  static constexpr std::string_view kHookWitness = " witness";  // ends the name of a step that checks a hook's effect
  // The step that says when a machine was back with a new boot ID after a hook. It counts as healing.
  static constexpr std::string_view kBoot = "boot";
};

}  // namespace zq
