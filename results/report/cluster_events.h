// What the cluster did during a run, derived from the changes of its signals.
#pragma once

#include "results/report/run_report.h"

namespace zq {

struct ClusterEvent {
  MonoTime at;                     // when a probe first saw it
  std::vector<std::string> nodes;  // all to which the same happened within a second
  std::string text;
};

// Returns the elections, the members marked unreachable, and the servers and instances that started or stopped, in
// order of time. The text says so if a change was found only after a time without data.
[[nodiscard]] std::vector<ClusterEvent> cluster_events(const RunReport& report);

}  // namespace zq
