// Summarises what a cluster's agents report about other users: the run that uses the cluster, and halts.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "controller/verify/diagnosis.h"

namespace zq {

// A halt by `zonequake halt`.
struct ClusterHalt {
  std::string why, by;
  std::int64_t at_wall_ns = 0;  // on this machine's clock
  bool is_lifted = false;
};

struct ClusterUse {
  std::string holder;              // the run that uses nodes, and its operator; empty if none
  std::vector<ClusterHalt> halts;  // the latest halt of each node that was ever halted
};

// Summarises the agents' replies. `now_wall_ns` is the time at which they replied.
[[nodiscard]] ClusterUse cluster_use(std::span<const NodeDiagnosis> nodes, std::int64_t now_wall_ns);

}  // namespace zq
