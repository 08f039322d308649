// The answer of `zonequake survive`: the runs in which a cluster lost its zones, side by side. It only lays out their
// verdicts.
#pragma once

#include "experiments/format/experiment/survive_spec.h"
#include "results/report/run_report.h"
#include "results/report/services/app_summary.h"
#include "results/report/services/predicted_survival.h"
#include "results/report/services/service_summary.h"

namespace zq {

struct SurvivalRun {
  std::string place;  // the zone or region
  RunId id = 0;       // 0 if it was not run
  RunVerdict verdict = RunVerdict::kInconclusive;
  std::vector<ServiceSummary> services = {};
  std::set<std::string> failed = {};    // the workloads that failed the run, and the services of none
  std::vector<std::string> notes = {};  // why it did not pass, and all that qualifies its verdict
  std::string proof = {};               // see ReportModel::fault_summary()
  Nanos fault_lasted = {};
  std::vector<ExplainedFailure> diagnoses = {};
  std::vector<AppSummary> apps = {};
  bool spared_nodes = false;  // `notes` names them

  [[nodiscard]] static SurvivalRun of(const std::string& lost, const RunReport& report);
};

// The table of the workloads by places, or that of one service, with a row for each run.
struct SurvivalTable {
  std::string heading;
  std::vector<std::vector<Table::Cell>> rows = {};
  std::vector<std::string> notes = {};  // what it cannot show, and where `predicted` differs from it
};

struct Survival {
  SurviveSpec spec;
  std::string cluster;
  std::vector<std::string> services;
  std::vector<SurvivalRun> runs = {};
  std::string ended = {};  // the error that ended the command early
  PredictedSurvival predicted = {};

  // One failure answers the question. A pass needs every planned run.
  [[nodiscard]] RunVerdict verdict() const;
  // Returns "shop does not survive the loss of zone a".
  [[nodiscard]] std::string headline() const;
  // Leaves out a service that no run has measured during a fault, and those of workloads.
  [[nodiscard]] std::vector<SurvivalTable> tables() const;

  [[nodiscard]] std::string text(std::size_t width, bool color) const;
  // Returns `Survival` of web/src/survival.ts, without the pages of the runs.
  [[nodiscard]] nlohmann::json json() const;
};

}  // namespace zq
