// The answer of `zonequake survive`: the runs in which a cluster lost its zones, side by side. It only lays out their
// verdicts.
#pragma once

#include "experiments/format/experiment/survive_spec.h"
#include "results/traffic/risks.h"
#include "results/report/run_report.h"
#include "results/report/services/app_summary.h"
#include "results/report/services/predicted_survival.h"
#include "results/report/services/service_summary.h"
#include "results/report/services/verdict_scope.h"

namespace zq {

struct SurvivalRun : ZoneCase {
  RunId id = 0;  // 0 if it was not run
  RunVerdict verdict = RunVerdict::kInconclusive;
  std::vector<ServiceSummary> services = {};
  std::set<std::string> failed = {};    // the workloads and restarts that failed, and the services of none
  std::vector<std::string> notes = {};  // why it did not pass, and all that qualifies its verdict
  std::string proof = {};               // see ReportModel::fault_summary()
  Nanos fault_lasted = {};
  std::vector<ExplainedFailure> diagnoses = {};
  std::vector<AppSummary> apps = {};
  bool spared_nodes = false;  // `scope` names them
  std::vector<Risk> risks = {};
  VerdictScope scope = {};
  std::set<std::string> undeclared = {};  // the addresses that need a declaration
  std::set<std::string> nodes = {};       // those that the fault took away or slowed down
  // The nodes that led each system when the fault began, and at the end of the run.
  std::multimap<std::string, std::string> leaders = {}, last_leaders = {};
  std::set<std::string> with_wrong_writes = {};  // the services whose writes failed the run
  std::set<std::string> restarted = {};          // the instances
  std::set<std::string> not_restarted = {};      // those that did not serve again
  std::string why_not = {};                      // why an optional step was left out; a pass does not need it
  std::string accepted = {};                     // the user's reason, if all that has not passed is accepted

  // Returns the systems whose leader the fault hit.
  [[nodiscard]] std::vector<std::string> leaders_hit() const;
  // `accepted` has the reasons of the services that accept a failure. No service can accept wrong writes.
  [[nodiscard]] static SurvivalRun of(const ZoneCase& step, const RunReport& report,
                                      const std::map<std::string, std::string>& accepted = {});
};

// The table of the faults or of the workloads by places, or that of one service, with a row for each run.
struct SurvivalTable {
  std::string heading;
  std::vector<std::vector<Table::Cell>> rows = {};
  std::vector<std::string> notes = {};  // what it cannot show, and where `predicted` differs from it

  // Renders the rows and the notes.
  [[nodiscard]] std::string render(std::size_t width, bool color) const;
  [[nodiscard]] nlohmann::json json() const;
};

struct Survival {
  SurviveSpec spec;
  std::string cluster;
  std::vector<std::string> services;
  std::vector<SurvivalRun> runs = {};
  std::string ended = {};  // the error that ended the command early
  PredictedSurvival predicted = {};
  std::string cluster_file = {};          // empty if the cluster has none
  std::vector<std::string> zones = {};    // those in which an address can be placed
  std::vector<std::string> skipped = {};  // the places that have no step
  std::vector<std::string> untried = {};  // the built-in faults that were not chosen
  // The applications with several instances of which none was restarted, if any other was.
  std::vector<std::string> never_restarted = {};
  std::map<std::string, std::string> not_judged = {};  // see Cluster

  [[nodiscard]] std::vector<std::string> faults() const;
  // Returns SurvivalRun::restarted of all runs.
  [[nodiscard]] std::set<std::string> restarted() const;
  // One failure answers the question. A pass needs every planned run.
  [[nodiscard]] RunVerdict verdict() const;
  // Returns whether it has failed, but each run has either passed or is accepted.
  [[nodiscard]] bool is_accepted() const;
  // Returns "shop does not survive the loss of zone a".
  [[nodiscard]] std::string headline() const;
  // For several faults, that is only table_of_faults(). Otherwise it leaves out a service that no run has measured
  // during a fault, and those of workloads unless they have writes.
  [[nodiscard]] std::vector<SurvivalTable> tables() const;
  // Returns the systems that had a leader, each with the faults that never hit it, if there are any.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> leaders_never_lost() const;
  // Returns the weightiest kMaxRisks of all runs, as sentences.
  [[nodiscard]] std::vector<std::string> risks() const;
  [[nodiscard]] VerdictScope scope() const;
  // Returns a sentence and the lines or options that would declare the undeclared addresses, or nothing.
  [[nodiscard]] std::string declarations() const;

  // It ends with the scope.
  [[nodiscard]] std::string text(std::size_t width, bool color) const;
  // Returns `Survival` of web/src/survival.ts, without the pages of the runs.
  [[nodiscard]] nlohmann::json json() const;
};

}  // namespace zq
