// Chooses the pairs of node groups whose throughput is measured, and computes how long that takes. It does no I/O.
#pragma once

#include <vector>

#include "controller/plan/plan.h"
#include "controller/verify/path_matrix.h"
#include "controller/verify/path_request.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

inline constexpr Nanos kThroughputTime = std::chrono::seconds(2);
// Extra time per measurement for connecting, for slow start behind queued data, and for the reply.
inline constexpr Nanos kThroughputPause = std::chrono::milliseconds(500);

// One direction between two groups of nodes that has a rate limit.
struct CappedBoundary {
  // The paths to measure, in the order of their senders. One is enough if each node has its own limit; if the senders
  // share the limit, all are measured at once.
  std::vector<PlannedPath> paths;
  double rate_bps = 0;  // the sum over `paths`
  // Another impairment may keep TCP below the limit.
  bool held_back = false;
};

// Finds the pairs of node groups with agents that are rate-limited during all of [begin, end). With `sum`, all
// senders of a pair are measured together.
[[nodiscard]] std::vector<CappedBoundary> find_capped_boundaries(const Cluster& cluster, const Plan& plan,
                                                                 std::uint16_t port, Nanos begin, Nanos end, bool sum);

// Returns the time for measuring this many pairs of node groups in turn, or as many as fit into `room`.
[[nodiscard]] Nanos throughput_time(std::size_t boundaries, Nanos room);

}  // namespace zq
