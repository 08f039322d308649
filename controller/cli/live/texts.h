// Renders the runs in progress as Prometheus metrics. Does no I/O.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "controller/cli/live/runs.h"
#include "controller/run/judging.h"

namespace zq {

struct LiveView {
  LiveRuns::Moment moment;
  std::vector<Standing> standings;  // current status of each expectation; empty if unknown
};

// Returns the metrics in the Prometheus text exposition format.
[[nodiscard]] std::string live_metrics(std::span<const LiveView> views, MonoTime now);
inline constexpr const char* kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

}  // namespace zq
