// Finds out which alerts fired in a recorded run, and when.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/time.h"
#include "results/verdict/proofs/proofs.h"

namespace zq {

struct RunReport;  // results/report/run_report.h

// What one alerting rule did between the start of the first fault and the end of the run.
struct AlertResult {
  enum class State { kFired, kPreexisting, kUnknown, kQuiet };
  std::string signal, alertname, severity;
  State state = State::kUnknown;
  std::optional<Nanos> after = {};  // from the start of the first fault until it was seen firing
  bool has_gap = false;             // data is missing, so it may have fired earlier
};

struct Alerts {
  std::vector<AlertResult> rules;  // those that fired come first, in the order of time
  std::string summary;             // sentences; empty if there are no rules
};

// Returns whether find_alerts() needs the signal's series.
[[nodiscard]] bool is_alert_signal(std::string_view signal);
// Returns no rules unless one of the faults began.
[[nodiscard]] Alerts find_alerts(const RunReport& report, const std::vector<FaultProof>& faults);
// Returns the key "alerts" of results/run.schema.json.
[[nodiscard]] nlohmann::json alerts_json(const Alerts& alerts);

}  // namespace zq
