// Computes what the plan's faults do to the probes of a path during an interval. It does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/verify/tolerance.h"

namespace zq {

// The probes of one directed path. A target without an agent is probed with ICMP echo or TCP connection attempts, and
// only the replies can be counted, so both directions affect the result.
struct ProbeFlow {
  NodeId from = 0;
  NodeId to = 0;
  std::uint16_t port = 0;  // used at both ends; for TCP, the receiver's port
  bool icmp = false;
  bool tcp = false;               // connection attempts or bulk data
  std::uint16_t source_port = 0;  // for TCP; 0 = unknown
  // The hash by which gray failures select connections (flow_number()). Unset if the TCP source port is unknown.
  std::optional<std::uint32_t> number = {};
};

// The requested state of a path during an interval. Values that change in the interval are ranges.
struct RequestedPath {
  bool impaired = false;
  bool cut = false;  // partitioned for the whole interval
  // The path cannot be evaluated: it is partitioned for part of the interval, flaps too slowly, has a hook active on
  // one end, or has a gray failure that may or may not hit this connection.
  bool mixed = false;
  Range delay_ms, loss, duplicate, reorder, corrupt, rate_bps;
  double mean_delay_ms = 0, mean_loss = 0;  // averaged over the interval
  double jitter_ms = 0;                     // the maximum
  double flapping = 0;                      // fraction of the time that a flapping fault is on
  Nanos longest_period{};                   // of the flapping faults
  // Set if exactly one impairment, and nothing else, is active for the whole interval.
  const Impairment* only = nullptr;
};

[[nodiscard]] RequestedPath requested_of(const Plan& plan, const ProbeFlow& flow, Nanos begin, Nanos end);
// Combines requested_of() for both directions of a round trip.
[[nodiscard]] RequestedPath requested_both_ways(const Plan& plan, const ProbeFlow& flow, Nanos begin, Nanos end);

// Returns whether a rate limit would delay or drop the probes, because they or the run's bulk data can saturate it.
// `probe_rate` is per second and target.
[[nodiscard]] bool probes_starve(const RequestedPath& requested, double probe_rate, bool with_bulk);

// Returns the largest share of connections that a gray failure hits on the probes' path, or 0 if there is none.
[[nodiscard]] double gray_share(const Plan& plan, const ProbeFlow& flow);

// An interval of a phase in which no fault changes, with margins at both ends. If no such interval is long enough, the
// window is the whole phase.
struct MeasureWindow {
  std::string stage;      // "during:PHASE", or "during:PHASE 1 of 3"
  Nanos from{}, until{};  // the measured interval, relative to the fault's start
  Nanos begin{}, end{};   // the same interval without the margins
};
// Time left unmeasured after a fault changes (plus the time for queues to drain), and before it, for agents to reply.
inline constexpr Nanos kMeasureSettle = std::chrono::milliseconds(300);
inline constexpr Nanos kMeasureTail = std::chrono::milliseconds(600);
inline constexpr Nanos kShortestMeasured = std::chrono::milliseconds(500);
[[nodiscard]] std::vector<MeasureWindow> measure_windows(const Plan& plan, const PlannedPhase& phase);

}  // namespace zq
