// Compares the requested and the measured impairments of every impaired path in one interval of a run. It does no I/O.
#pragma once

#include <string>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/verify/evidence.h"
#include "controller/verify/path_matrix.h"
#include "results/records/records.h"

namespace zq {

struct MeasureSettings {
  Nanos delay_tolerance = std::chrono::milliseconds(5);  // plus 5 % of the requested delay
};

// The input of measure_requested(). `reference` has the counters of the stage "before"; `first` and `last` enclose the
// stage itself. The paths that are impaired in the stage are measured, or those that are ever impaired if the stage has
// no faults. Paths whose rate limit is too low for the probes are skipped.
struct MeasuredStage {
  const PathStage& stage;
  const PathSnapshot& reference;
  const PathSnapshot& first;
  const PathSnapshot& last;
};
[[nodiscard]] std::vector<MeasurementRecord> measure_requested(const MeasuredStage& measured, const Cluster& cluster,
                                                               const Plan& plan, const MeasureSettings& settings);

// Returns whether any impairment of the plan affects the path.
[[nodiscard]] bool ever_impaired(const Plan& plan, const PlannedPath& path, std::uint16_t port);

// A measured impairment out of tolerance makes the run invalid, and too few samples make it inconclusive.
[[nodiscard]] Findings assess_measurements(const std::vector<MeasurementRecord>& measurements);

// Sets the packet loss that each PathRecord may show to the upper tolerance of that path's loss measurement.
void allow_losses(std::vector<PathRecord>& records, const std::vector<MeasurementRecord>& measurements);

// Compares TCP goodput with a rate limit. It must be 90 to 100 % of the limit; with `held_back` it has no lower bound.
[[nodiscard]] MeasurementRecord throughput_record(const std::string& stage, const std::string& from,
                                                  const std::string& to, const std::string& address,
                                                  double requested_bps, double measured_bps, bool held_back);

}  // namespace zq
