// Puts the answer of `zonequake survive` into words: the runs in which a cluster lost its zones, side by side.
//
// This folder has the tables of a run's services and workloads, the text that presents the result of `survive`, and the
// table of outcomes that `zonequake check` predicts.
#pragma once

#include "results/answer/survive_answer.h"
#include "results/report/run_report.h"
#include "results/report/services/app_summary.h"
#include "results/report/services/predicted_survival.h"
#include "results/report/services/service_summary.h"
#include "results/report/services/survival_run.h"
#include "results/report/services/verdict_scope.h"
#include "results/traffic/risks.h"

namespace zq {

// The table of the faults or of the workloads by places, or that of one service, with a row for each run.
struct SurvivalTable {
  std::string heading;
  std::vector<std::vector<Table::Cell>> rows = {};
  std::vector<std::string> notes = {};  // what it cannot show, and where `predicted` differs from it

  // Renders the rows and the notes.
  [[nodiscard]] std::string render(std::size_t width, bool color) const;
  [[nodiscard]] nlohmann::json json() const;
};

struct Survival : SurviveAnswer {
  std::vector<SurvivalRun> runs = {};  // one for each of the `steps`
  PredictedSurvival predicted = {};
  std::vector<Survival> tried = {};  // one for each of the `fixes`

  // Reads the reports of the answer's runs.
  static Result<Survival> load(const Store& store, SurviveAnswer answer);

  [[nodiscard]] bool has_leaders() const;
  // Returns whether any run has checked the service's writes.
  [[nodiscard]] bool has_writes(const std::string& service) const;
  [[nodiscard]] std::string headline() const;
  // Returns table_of_failovers(), table_of_faults() for several faults, or else tables_of_zones().
  [[nodiscard]] std::vector<SurvivalTable> tables() const;
  // Returns the weightiest kMaxRisks of all runs, as sentences.
  [[nodiscard]] std::vector<std::string> risks() const;
  [[nodiscard]] VerdictScope scope() const;
  // Returns a sentence and the lines or options that would declare the undeclared addresses, or nothing.
  [[nodiscard]] std::string declarations() const;

  // It ends with the scope, and then the fixes.
  [[nodiscard]] std::string text(std::size_t width, bool color) const;
  // Returns `Survival` of web/src/survival.ts, without the pages of the runs.
  [[nodiscard]] nlohmann::json json() const;
};

// Returns the key "pages" of that document.
Result<nlohmann::json> pages_of_runs(const SurviveAnswer& answer, const Store& store, LogDetail detail);

}  // namespace zq
