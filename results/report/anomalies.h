// Finds what deserves attention in a run's signals, whatever its expectations are about. Anomalies
// never change a verdict.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "results/report/proofs.h"

namespace zq {

// In the order of their importance.
enum class AnomalyCode {
  kWritesLost,
  kNoInstance,
  kCheckSilent,
  kUnhealthyAtEnd,
  kUnhealthyWithoutFault,
  kInstancesAtEnd,
  kHealthyNodeUnreachable,
  kTwoLeaders,
  kNoService,
  kFewerInstances,
};
struct AnomalyType {
  std::string_view code, cause, remedy;
};
// Returns a row for each AnomalyCode, in the order of the enumeration.
[[nodiscard]] std::span<const AnomalyType> anomaly_types();
[[nodiscard]] std::string_view to_string(AnomalyCode code);

struct Anomaly {
  AnomalyCode code{};
  std::string text;  // A sentence with its numbers, without a final period.
  std::int64_t from_mono_ns = 0, until_mono_ns = 0;  // From its first to its last occurrence.
};

struct Anomalies {
  std::vector<Anomaly> found;  // The most important one comes first.
  // What was observed and did not happen, such as "no acknowledged write was lost".
  std::vector<std::string> absent;
};

// Returns whether find_anomalies() needs the series of this signal in RunReport::series.
[[nodiscard]] bool is_checked_for_anomalies(std::string_view signal);
// It is pure.
[[nodiscard]] Anomalies find_anomalies(const RunReport& report, std::span<const FaultProof> faults);

}  // namespace zq
