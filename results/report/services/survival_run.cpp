#include "results/report/services/survival_run.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "results/report/report_model.h"
#include "results/store/run_verdict.h"
#include "results/verdict/services/suite.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

void add_notes_of_apps(SurvivalRun& run) {
  Nanos bridged{};
  for (const AppSummary& summary : run.apps) {
    const std::string& name = summary.result.app.name;
    const bool has_failed = summary.standing == AppSummary::Standing::kFailed;
    if (!summary.details.empty() && (has_failed || says_something(run.verdict)))
      run.notes.push_back(fmt::format("{}: {}", name, fmt::join(summary.details, "; ")));
    for (const auto& [duty, seen] : summary.duties()) {
      if (seen.is_vacated)
        run.notes.push_back(fmt::format(
            "{}: {} was empty after its last pod was promoted; if clients need it, add a replica, and pass its URL",
            name, duty.title()));
    }
    for (const AppStage& judged : summary.result.stages) {
      if (judged.outcome == AppOutcome::kNotObserved && summary.standing == AppSummary::Standing::kSurvived)
        run.notes.push_back(
            fmt::format("{}: only its requests were observed, not its {}s", name, summary.result.app.unit()));
      if (judged.is_bridged && summary.standing == AppSummary::Standing::kSurvived)
        bridged = std::max(bridged, judged.unobserved);
    }
  }
  if (bridged == Nanos{}) return;
  run.notes.push_back(
      fmt::format("the scheduler reported nothing for {:.0f} s, but the same instances ran before and after that",
                  to_seconds(bridged)));
}

void add_notes_of_checks(const ReportModel& model, SurvivalRun& run) {
  for (const auto& [check, display] : model.expectations) {
    if (check.is_refuted() && check.question == Question::kRestarted)
      run.notes.push_back(fmt::format("{} cannot start: {}", check.subject, check.evidence));
    if (check.is_refuted() && check.question == Question::kWhole)
      run.notes.push_back(fmt::format("{} is not whole again: {}", check.subject, check.evidence));
    if (check.is_refuted() && is_about_suite(check)) {
      const bool has_fault = check.question == Question::kSuiteDuringFault;
      run.notes.push_back(fmt::format("{} failed {}: {}", kSuiteName, has_fault ? "during the fault" : "after the heal",
                                      check.evidence));
    }
    if (check.is_refuted() && check.question == Question::kCuts)
      run.notes.push_back(fmt::format("{}: {}", check.subject, check.evidence));
    // The run did not wait for the programs of a service that had failed.
    if (check.question == Question::kWhole && run.verdict == RunVerdict::kFailed) continue;
    const auto is_its = [&its = check](const AppSummary& app) { return is_about_workload(its, app.result.app); };
    if (check.is_undecided() && std::ranges::none_of(run.apps, is_its))
      run.notes.push_back(fmt::format("cannot tell whether {}: {}", check.title, check.evidence));
  }
  for (const ServiceSummary& summary : model.services) {
    for (const StageRow& row : summary.rows) {
      if (run.failed.contains(summary.service.name) && !row.is_expected &&
          row.result.outcome == ObjectiveOutcome::kMissed)
        run.notes.push_back(fmt::format("{} {}: {}", summary.service.name, row.when, row.evidence));
    }
  }
}

}  // namespace

SurvivalRun SurvivalRun::of(const StepResult& step, const RunReport& report) {
  const ReportModel model = make_report_model(report);
  SurvivalRun run{step};
  run.services = model.services;
  run.proof = model.fault_summary();
  run.diagnoses = model.diagnoses;
  run.apps = model.apps;
  run.risks = model.risks;
  run.scope = model.scope;
  for (const FailoverRecord& store : report.failovers) run.forecasts.append_range(store.forecasts);
  // What an aborted run could not measure would only hide why it ended.
  if (run.verdict != RunVerdict::kAborted) run.notes = model.findings.texts(FindingEffect::kInconclusive);
  std::erase_if(run.notes, [&](const std::string& note) { return model.reason.find(note) != std::string::npos; });
  if (!model.reason.empty())
    run.notes.push_back(model.codes.empty() ? model.reason : fmt::format("{} [{}]", model.reason, model.codes.front()));
  add_notes_of_checks(model, run);
  add_notes_of_apps(run);
  for (const InvariantViolation& violation : merged_violations(report, model)) {
    if (type_of(violation.code).of != InvariantClass::kNote) run.notes.push_back(violation.full_text());
  }
  run.notes.insert(run.notes.end(), model.remarks.begin(), model.remarks.end());
  // The answer shows these once for all runs.
  for (const Risk& risk : model.risks) std::erase(run.notes, risk_remark(risk));
  for (const std::string& line : model.scope.lines()) std::erase(run.notes, line);
  if (!run.accepted.empty()) run.notes.insert(run.notes.begin(), "Accepted: " + run.accepted);
  return run;
}

}  // namespace zq
