#include "results/report/report_model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "results/records/digest.h"
#include "results/records/rounded.h"
#include "results/report/fault_text.h"
#include "results/report/log_text.h"
#include "results/report/run_report.h"
#include "results/store/recorded_context.h"
#include "results/verdict/expectations/judge.h"

namespace zq {
namespace {

std::size_t count_of(const ReportModel& model, VerdictKind kind) {
  return static_cast<std::size_t>(
      std::ranges::count(model.expectations, kind, [](const auto& expectation) { return expectation.record.verdict; }));
}

std::string score_of(const RunReport& report, const ReportModel& model) {
  const RunRecord& run = report.run;
  if (run.goes_on()) return "the run is still in progress";
  if (run.verdict == RunVerdict::kInvalid) return "the run is invalid, so the expectations were not judged";
  const std::size_t all = report.verdicts.size() - count_of(model, VerdictKind::kFound);
  std::vector<std::string> parts;
  const auto add = [&](VerdictKind kind, const char* what) {
    const std::size_t count = count_of(model, kind);
    if (count == 0) return;
    parts.push_back(all == 1 ? fmt::format("the expectation {}", what)
                             : fmt::format("{} expectations {}", some_of(count, all), what));
  };
  if (!says_something(run.verdict)) parts.emplace_back("the run did not reach its end");
  add(VerdictKind::kRefuted, "did not hold");
  add(VerdictKind::kInconclusive, "could not be decided");
  if (parts.empty()) add(VerdictKind::kConfirmed, "held");
  add(VerdictKind::kKnownDeviation, "did not hold, which is a known deviation");
  if (passed_with_loss(run.verdict, run.reason)) parts.push_back(run.reason);
  if (!model.codes.empty() && says_something(run.verdict)) {
    parts.emplace_back("findings prevent a pass");
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

bool is_about_alerts(const ExpectationResult& expectation) {
  const auto condition = Expression::parse_condition(expectation.record.condition, {});
  return condition && std::ranges::any_of(condition->signals(), is_alert_signal);
}

std::vector<std::string> remarks_of(const RunReport& report, const ReportModel& model) {
  std::vector<std::string> remarks = service_remarks(report, model.services);
  for (const auto& [record, display] : model.expectations) {
    if (record.verdict != VerdictKind::kKnownDeviation) continue;
    remarks.push_back(fmt::format("KNOWN DEVIATION{}{}: '{}' did not hold", record.deviation.empty() ? "" : " ",
                                  record.deviation, display.title));
  }
  for (const RunFinding& finding : Digest(report.nodes).merge(model.findings)) {
    if (finding.effect() != FindingEffect::kNote || VerdictScope::shows(finding.code)) continue;
    remarks.push_back(fmt::format("Note: {} [{}]", finding.text, to_string(finding.code)));
  }
  if (std::ranges::any_of(model.expectations, is_about_alerts))
    remarks.emplace_back("Note: this run shows whether alerts fired, not whether they were delivered");
  if (const Assumptions assumed = all_assumptions(report.plan.settings); !assumed.empty())
    remarks.push_back(fmt::format("Note: {}; set `options` in the cluster file", describe_assumptions(assumed)));
  if (const std::string unread = describe_unread_logs(report.logs);
      !unread.empty() && says_something(report.run.verdict))
    remarks.push_back("Note: " + unread);
  std::vector<std::string> sysctls;
  for (const SetupPart& part : report.run.setup) {
    if (part.kind == SetupKind::kSysctl) sysctls.push_back(part.describe());
  }
  if (!sysctls.empty()) remarks.push_back(fmt::format("Note: the testbed changed {}", fmt::join(sysctls, ", ")));
  if (ran_short_of_cpu(report.run, report.phases, report.series)) {
    remarks.emplace_back(
        "The testbed was short of CPU, so this run's times may be too long; `compare` and "
        "`run --resume` do not count it [short-of-cpu]");
  }
  if (!report.verdicts.empty() && report.verdicts.front().rules != kJudgeRules) {
    remarks.push_back(
        fmt::format("Judged by version {} of zonequake's evaluation rules; `zonequake judge` applies version {}",
                    report.verdicts.front().rules, kJudgeRules));
  }
  const auto judged = std::find_if(report.events.rbegin(), report.events.rend(),
                                   [](const auto& event) { return event.kind == EventKind::kJudged; });
  if (judged != report.events.rend()) remarks.push_back("Was " + judged->text);
  std::ranges::transform(model.risks, std::back_inserter(remarks), risk_remark);
  std::ranges::move(model.scope.lines(), std::back_inserter(remarks));
  return remarks;
}

// Returns a sentence on how long the run watched for a relapse, or nothing if it had no fault or did not reach its end.
std::string describe_recovery(const RunReport& report) {
  if (!says_something(report.run.verdict) || report.plan.faults.empty() || report.phases.empty()) return "";
  const PhaseRecord& last = report.phases.back();
  if (!last.from_mono_ns || !last.until_mono_ns) return "";
  return fmt::format("The recovery was observed for {}.", rounded(Nanos{*last.until_mono_ns - *last.from_mono_ns}));
}

// Returns whether nothing but its verdicts could keep the run from passing.
bool could_pass(const RunReport& report, const ReportModel& model) {
  return says_something(report.run.verdict) && !report.doubt_about_faults() &&
         !model.findings.has(FindingEffect::kInconclusive);
}

nlohmann::json finding_list(const Findings& findings) {
  nlohmann::json list = nlohmann::json::array();
  for (const RunFinding& finding : findings.all()) {
    list.push_back({{"code", to_string(finding.code)},
                    {"effect", to_string(finding.effect())},
                    {"node", finding.node},
                    {"phase", finding.phase},
                    {"text", finding.text}});
  }
  return list;
}

}  // namespace

std::string ReportModel::fault_summary() const { return cleanup.empty() ? injected : injected + " " + cleanup; }

ReportModel make_report_model(const RunReport& report) {
  const RunRecord& run = report.run;
  ReportModel model;
  model.findings = report.findings();
  model.proofs = report.result.proofs;
  model.injected = describe_injection(report, model.proofs);
  model.cleanup = describe_cleanup(report, model.restored);
  if (const std::string recovery = describe_recovery(report); !recovery.empty())
    model.cleanup += (model.cleanup.empty() ? "" : " ") + recovery;
  model.services = summarize_services(report);
  model.apps = summarize_apps(report, model.services, could_pass(report, model));
  model.diagnoses = explain_failures(report, report.log_detail);
  model.alerts = find_alerts(report, model.proofs);
  // Violations of an invalid run may have the same cause that made it invalid.
  if (run.verdict != RunVerdict::kInvalid) model.invariants = report.result.invariants;

  const bool was_ended = run.verdict == RunVerdict::kAborted || run.is_cut_short();
  for (const Check& verdict : report.verdicts) {
    if (says_something(run.verdict) || (was_ended && verdict.did_not_hold())) {
      model.expectations.push_back({verdict, describe_verdict(report, verdict)});
    }
  }
  if (!model.expectations.empty()) model.new_in_logs = describe_patterns_of_failures(report);

  if (run.end_cause) model.codes.emplace_back(to_string(*run.end_cause));
  for (const RunFinding& finding : model.findings.all()) {
    if (finding.effect() == FindingEffect::kNote) continue;
    add_once(model.codes, std::string(to_string(finding.code)));
  }
  const bool expectations_decide =
      run.verdict == RunVerdict::kFailed || run.verdict == RunVerdict::kPassed ||
      (run.verdict == RunVerdict::kInconclusive && !model.findings.has(FindingEffect::kUnproven) &&
       count_of(model, VerdictKind::kInconclusive) > 0);
  if (!expectations_decide) model.reason = run.reason;
  model.score = score_of(report, model);
  model.risks = find_risks(report);
  model.scope = VerdictScope::of(model.findings, model.services);
  model.remarks = remarks_of(report, model);
  std::vector<std::string> versions;
  for (const auto& [name, version] : run.versions) {
    if (!version.empty()) versions.push_back(fmt::format("{} {}", name, version));
  }
  model.versions = fmt::format("{}", fmt::join(versions, ", "));
  return model;
}

std::vector<InvariantViolation> merged_violations(const RunReport& report, const ReportModel& model) {
  return Digest(report.nodes).merge(model.invariants.violations, [](const InvariantViolation& violation) {
    return NodeMessage{violation.text, violation.node,
                       fmt::format("{} {}", to_string(violation.code), violation.system)};
  });
}

std::vector<EventRecord> merged_events(const RunReport& report) {
  std::size_t phase = 0;
  return Digest(report.nodes).merge(report.events, [&](const EventRecord& event) {
    if (event.kind == EventKind::kPhase) ++phase;
    const std::string_view kind = event.code ? to_string(*event.code) : to_string(event.kind);
    return NodeMessage{event.full_text(), event.node, fmt::format("{} {} {}", kind, phase, event.phase)};
  });
}

nlohmann::json model_json(const ReportModel& model) {
  using nlohmann::json;
  json proofs = json::array(), expectations = json::array(), violations = json::array();
  for (const FaultProof& proof : model.proofs) {
    proofs.push_back({{"name", proof.name()},
                      {"kind", proof.kind},
                      {"phase", proof.phase},
                      {"index", proof.index},
                      {"packets", proof.packets},
                      {"processes", proof.processes},
                      {"nodes", proof.nodes},
                      {"from_mono_ns", proof.began() ? json(proof.from_mono_ns) : json()},
                      {"until_mono_ns", proof.began() ? json(proof.until_mono_ns) : json()},
                      {"status", to_string(proof.status)},
                      {"findings", finding_list(proof.findings)}});
  }
  for (const auto& [record, display] : model.expectations) {
    expectations.push_back({{"expectation", record.expectation},
                            {"title", display.title},
                            {"verdict", to_string(record.verdict)},
                            {"code", to_string(record.code)},
                            {"measured", display.measured},
                            {"bound", display.bound},
                            {"used", or_null(display.used)}});
  }
  for (const InvariantViolation& violation : model.invariants.violations) {
    violations.push_back(violation_json(violation));
  }
  json held = json::array();
  for (const Invariant code : model.invariants.held) held.push_back(type_of(code).holds);
  return {{"score", model.score},
          {"reason", model.reason},
          {"codes", model.codes},
          {"remarks", model.remarks},
          {"new_in_logs", model.new_in_logs},
          {"findings", finding_list(model.findings)},
          {"proofs", std::move(proofs)},
          {"injected", model.injected},
          {"cleanup", model.cleanup},
          {"restored", or_null(model.restored)},
          {"expectations", std::move(expectations)},
          {"services", service_summaries_json(model.services)},
          {"workloads", app_summaries_json(model.apps)},
          {"diagnoses", diagnoses_json(model.diagnoses)},
          {"alerts", alerts_json(model.alerts)},
          {"violations", std::move(violations)},
          {"invariants_held", std::move(held)}};
}

}  // namespace zq
