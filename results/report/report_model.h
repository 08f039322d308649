// Everything that the reports state about a run. The terminal, HTML, JUnit, Markdown and JSON lay out
// this model and decide nothing themselves, so they cannot disagree.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "results/diagnosis/diagnosis_text.h"
#include "results/records/findings.h"
#include "results/report/alerts.h"
#include "results/report/services/app_summary.h"
#include "results/report/services/service_summary.h"
#include "results/report/services/verdict_scope.h"
#include "results/report/verdict_text.h"
#include "results/store/store.h"
#include "results/traffic/risks.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/proofs/proofs.h"

namespace zq {

struct ExpectationResult {
  Check record;
  VerdictDisplay display;
};

struct ReportModel {
  std::string score;  // "1 of 3 expectations did not hold"
  // The reason for the verdict, unless the expectations explain it, and the codes of the findings that prevent a pass,
  // beginning with the finding that ended the run early, if there is one.
  std::string reason;
  std::vector<std::string> codes;
  // Sentences that qualify the verdict and are never left out: expected outages, known deviations, findings that are
  // notes, changed sysctls, a lack of CPU, an earlier verdict, and the lines of `risks` and `scope`.
  std::vector<std::string> remarks;
  std::vector<Risk> risks;
  VerdictScope scope;
  std::string versions;  // "etcd 3.4.23, agent 0.1.0"
  Findings findings;
  std::vector<FaultProof> proofs;
  // Sentences on what the packet filters and process faults did, and on the time afterwards: the nodes' networks, and
  // how long the recovery was observed.
  std::string injected, cleanup;
  std::optional<bool> restored;  // All nodes' networks are as before; empty if not verified.
  // The reportable expectations, in the experiment's order. A run that ended early has only those that had failed by
  // then, and an invalid run has none.
  std::vector<ExpectationResult> expectations;
  std::vector<std::string> new_in_logs;  // sentences on what was logged while expectations failed
  Invariants invariants;
  Alerts alerts;
  std::vector<ServiceSummary> services;
  std::vector<AppSummary> apps;
  std::vector<ExplainedFailure> diagnoses;

  // Returns `injected` and `cleanup` as one paragraph.
  [[nodiscard]] std::string fault_summary() const;
};

// Returns the remark about a risk.
[[nodiscard]] inline std::string risk_remark(const Risk& risk) { return "Risk: " + risk.text(); }

// Builds the model of a recorded run. It has no side effects.
[[nodiscard]] ReportModel make_report_model(const RunReport& report);
// These merge the violations, and the events of one phase, that many nodes of a large cluster repeat; see Digest.
[[nodiscard]] std::vector<InvariantViolation> merged_violations(const RunReport& report, const ReportModel& model);
[[nodiscard]] std::vector<EventRecord> merged_events(const RunReport& report);
// Returns the key "report" of results/run.schema.json.
[[nodiscard]] nlohmann::json model_json(const ReportModel& model);

}  // namespace zq
