// Turns a system's history into the availability and latency of each kind of operation on each node.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

// The operations of one kind by one client on one node.
struct Traffic {
  std::vector<const Operation*> operations = {};  // those that ended, by their start
  // 0 between the starts of two operations in a row that got no answer, and 1 otherwise. The last failure does not
  // count, since the store may have recovered during its timeout. It has no value while the client made no requests.
  Series served = {};
  // Likewise for operations that were much slower than in the baseline. It has a value only while `served` is 1.
  Series quick = {};
  std::optional<Nanos> usual = {};  // the median latency in the baseline

  // Returns the median duration of the operations that began in `time`, or 0.
  [[nodiscard]] Nanos median_in(const Stretches& time) const;
};

using TrafficKind = std::pair<ClientKind, OperationKind>;
// Every workload makes these on each of its nodes, without a pause.
inline constexpr TrafficKind kSteadyWrites{ClientKind::kWrites, OperationKind::kWrite};
using TrafficByNode = std::map<std::string, Traffic>;

// Leaves out events and the reading back at the end. The result points into the recorded run.
[[nodiscard]] std::map<TrafficKind, TrafficByNode> traffic_of(const Evaluation& run, const RecordedSystem& system);

}  // namespace zq::invariants
