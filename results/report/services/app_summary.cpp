#include "results/report/services/app_summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "results/records/enum_names.h"
#include "results/report/run_report.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

const char* why_no_requests(NoRequests why) {
  switch (why) {
    case NoRequests::kNoPort:
      return "no port";
    case NoRequests::kNoService:
      return "no Service";
    case NoRequests::kHeadless:
      return "a headless Service";
    case NoRequests::kNoProbe:
      return "no readiness probe";
    case NoRequests::kExecProbe:
      return "an exec probe";
    case NoRequests::kPortNotExposed:
      return "no Service exposes its probe's port";
    case NoRequests::kMixedProbes:
      return "its Service's pods have different probes";
    case NoRequests::kProbeSecret:
      return "its probe has credentials";
    case NoRequests::kMeshedTcp:
      return "a TCP probe, which its mesh would answer";
    case NoRequests::kNeedsClientPods:
      return "its Service admits only certain pods";
    case NoRequests::kNodeLocal:
      return "a node-local Service";
    case NoRequests::kNetworkPolicy:
      return "a NetworkPolicy closes its Service to our clients";
    case NoRequests::kUnanswered:
      return "its Service failed our requests even before the fault";
    case NoRequests::kNotReady:
      break;
  }
  return "no ready pod at the start";
}

std::string outage_seconds(Nanos time) { return fmt::format("{:.0f} s", std::max(1.0, to_seconds(time))); }

// The requests to a workload's services while faults were in force.
struct RequestsUnderFault {
  Nanos outage{};
  bool has_missed = false;
  bool has_met = false;
};

RequestsUnderFault requests_under_fault(const PlannedApp& app, std::span<const ServiceSummary> services) {
  RequestsUnderFault worst;
  for (const ServiceSummary& summary : services) {
    if (!contains(app.services, summary.service.name)) continue;
    for (const StageRow& row : summary.rows) {
      if (!row.result.stage.tests_survival()) continue;
      worst.outage = std::max(worst.outage, row.result.outage);
      worst.has_met |= row.result.outcome == ObjectiveOutcome::kMet;
      worst.has_missed |= row.result.outcome == ObjectiveOutcome::kMissed;
    }
  }
  return worst;
}

std::string cell_of_app(const AppSummary& summary, const AppStage& pods, const RequestsUnderFault& requests) {
  const bool may_be_longer = pods.outage > requests.outage && pods.unobserved >= std::chrono::seconds(1);
  const std::string time = (may_be_longer ? ">= " : "") + outage_seconds(summary.outage);
  const bool had_outage = summary.outage > Nanos{};
  if (summary.standing == AppSummary::Standing::kSurvived) {
    if (!had_outage) return summary.result.app.services.empty() ? "ready" : "ok";
    return fmt::format("{} for {}", pods.outage > Nanos{} ? "down" : "errors", time);
  }
  if (pods.outcome == AppOutcome::kBrokenBefore) return "broken before";
  if (summary.standing == AppSummary::Standing::kUndecided && pods.outcome == AppOutcome::kClosed) return "closed";
  if (summary.standing == AppSummary::Standing::kUndecided && pods.outcome == AppOutcome::kNoMajority)
    return "no majority";
  if (summary.standing == AppSummary::Standing::kUndecided)
    return had_outage ? "inconclusive, " + time : "inconclusive";
  if (pods.outcome == AppOutcome::kDown) return "DOWN " + time;
  if (requests.has_missed) return had_outage ? "FAILING " + time : "FAILING";
  if (pods.outcome == AppOutcome::kRestarted) return "RESTARTING";
  return pods.outcome == AppOutcome::kNotReplaced ? "NOT REPLACED" : "NOT RECOVERED";
}

// Takes the standing from the stored verdicts, so that a table cannot contradict its run.
void read_app_verdicts(const RunReport& report, bool is_sound, AppSummary& summary) {
  bool has_any = false, has_failed = false;
  for (const Check& record : report.verdicts) {
    if (!is_about_workload(record, summary.result.app)) continue;
    has_any = true;
    if (record.is_confirmed()) continue;
    // What is undecided adds nothing to a failure.
    const bool is_refuted = record.is_refuted();
    if (has_failed && !is_refuted) continue;
    if (!has_failed && is_refuted) summary.details.clear();
    has_failed = is_refuted;
    std::string detail = record.evidence;
    if (record.kind == CheckKind::kService && summary.result.app.services.size() > 1)
      detail = fmt::format("at {}, {}", record.subject, detail);
    const bool is_after_heal = record.question == Question::kAfterHeal || record.question == Question::kReadyAfterHeal;
    if (is_after_heal && record.code != VerdictCode::kBrokenBefore) detail.insert(0, "after the heal, ");
    add_once(summary.details, detail);
  }
  if (has_failed && report.run.verdict != RunVerdict::kInvalid) summary.standing = AppSummary::Standing::kFailed;
  if (has_any && is_sound && summary.details.empty()) summary.standing = AppSummary::Standing::kSurvived;
}

nlohmann::json app_stage_json(const PlannedApp& app, const AppStage& result) {
  return {{"from_mono_ns", to_ns(result.stage.from)},
          {"until_mono_ns", to_ns(result.stage.until)},
          {"has_fault", result.stage.has_fault},
          {"outcome", to_string(result.outcome)},
          {"outage_ns", result.outage.count()},
          {"ready", result.ready},
          {"waiting", result.waiting},
          {"restarts", result.restarts},
          {"evidence", explain_app_stage(app, result)}};
}

std::vector<std::string> caveats_of_group(std::span<const AppSummary> apps) {
  std::vector<std::string> caveats, checked, unchecked, exempt;
  bool awaits_replacements = false;
  for (const AppSummary& summary : apps) {
    const PlannedApp& app = summary.result.app;
    if (app.is_in_group() && app.services.empty()) (app.has_health_check ? checked : unchecked).push_back(app.name);
    if (app.is_in_group() && !app.is_replaced) exempt.push_back(app.name);
    awaits_replacements |= app.replace_within.has_value();
  }
  if (!checked.empty()) {
    caveats.push_back(
        fmt::format("Only the scheduler's health checks were sent to {}. They can succeed while real requests fail.",
                    some_names(std::move(checked))));
  }
  if (!unchecked.empty()) {
    caveats.push_back(
        fmt::format("Without a health check, ready only means that a task ran: {}.", some_names(std::move(unchecked))));
  }
  if (!caveats.empty()) {
    caveats.back() +=
        " Requests that your load balancer sends to lost instances are not seen; pass its URLs to `zonequake survive` "
        "to measure them.";
  }
  if (awaits_replacements && !exempt.empty()) {
    caveats.push_back(fmt::format(
        "No replacements were required of {}, because of persistent volumes or a disabled unreachableStrategy.",
        some_names(std::move(exempt))));
  }
  return caveats;
}

}  // namespace

Style AppSummary::style() const {
  if (standing == Standing::kSurvived) return outage > Nanos{} ? Style::kPlain : Style::kGood;
  return standing == Standing::kFailed ? Style::kBad : Style::kWarning;
}

std::string AppSummary::judged_by() const {
  const PlannedApp& app = result.app;
  // Other workloads may answer the requests that this one has no pod for.
  const bool is_hidden =
      !app.has_sole_service && std::ranges::count(result.stages, AppOutcome::kDown, &AppStage::outcome) > 0;
  if (!app.services.empty() && !is_hidden) return app.has_own_requests ? "requests" : "probe";
  if (app.is_in_group()) return app.has_health_check ? "health check" : "task status";
  for (const AppStage& stage : result.stages) {
    if (std::ranges::any_of(stage.duties, [](const auto& duty) { return duty.first.is_lease; })) return "lease";
  }
  return std::ranges::any_of(result.stages, &AppStage::has_balancer) ? "endpoints" : "pod status";
}

std::map<AppDuty, DutyStage> AppSummary::duties() const {
  const AppStage* const worst = worst_app_stage(result, true);
  return worst != nullptr ? worst->duties : std::map<AppDuty, DutyStage>();
}

std::pair<std::string, Style> AppSummary::cell_of(const AppDuty& duty) const {
  const std::map<AppDuty, DutyStage> all = duties();
  if (!all.contains(duty) || standing == Standing::kUndecided) return {"inconclusive", Style::kWarning};
  const DutyStage& seen = all.at(duty);
  if (seen.is_down) return {"DOWN " + outage_seconds(seen.outage), Style::kBad};
  if (seen.is_vacated) return {"empty", Style::kWarning};
  if (seen.outage > Nanos{}) return {"down for " + outage_seconds(seen.outage), Style::kPlain};
  return {"ready", Style::kGood};
}

std::vector<AppSummary> summarize_apps(const RunReport& report, std::span<const ServiceSummary> services,
                                       bool is_sound) {
  std::vector<AppSummary> all;
  for (const AppResult& result : report.result.apps) {
    AppSummary summary{.result = result};
    read_app_verdicts(report, is_sound, summary);
    const AppStage* const worst = worst_app_stage(summary.result, true);
    const AppStage pods = worst != nullptr ? *worst : AppStage();
    const RequestsUnderFault requests = requests_under_fault(summary.result.app, services);
    summary.outage = std::max(pods.outage, requests.outage);
    if (pods.outcome == AppOutcome::kDown && !summary.result.app.has_sole_service && requests.has_met &&
        !requests.has_missed && summary.standing == AppSummary::Standing::kFailed)
      summary.details.emplace_back("its Service kept serving through other workloads");
    summary.cell = cell_of_app(summary, pods, requests);
    all.push_back(std::move(summary));
  }
  return all;
}

std::vector<std::string> app_caveats(std::span<const AppSummary> apps) {
  std::vector<std::string> caveats = caveats_of_group(apps), probed, reasons;
  std::map<std::optional<NoRequests>, std::vector<std::string>> unmeasured;
  for (const AppSummary& summary : apps) {
    const PlannedApp& app = summary.result.app;
    if (app.is_in_group() || app.is_shared) continue;
    if (app.services.empty() || closes_service(app.no_requests)) unmeasured[app.no_requests].push_back(app.name);
    if (!app.services.empty() && !app.has_own_requests) probed.push_back(app.name);
  }
  if (!probed.empty()) {
    caveats.push_back(
        fmt::format("Only the request of the readiness probe was sent to {}. It can succeed while real requests fail; "
                    "pass their URLs to `zonequake survive` to measure them.",
                    some_names(std::move(probed))));
  }
  for (const auto& [why, names] : unmeasured) {
    reasons.push_back(fmt::to_string(fmt::join(names, ", ")));
    if (why) reasons.back() += fmt::format(" ({})", why_no_requests(*why));
  }
  if (!reasons.empty()) {
    caveats.push_back(
        fmt::format("Not measured with requests: {}. A ready pod shows little: it may still fail at its work, and "
                    "requests that go to the lost pods are not seen.",
                    fmt::join(reasons, "; ")));
  }
  return caveats;
}

std::string render_apps(const RunReport& report, std::span<const AppSummary> apps) {
  if (apps.empty() || apps.front().result.stages.empty()) return "";
  Table table;
  for (const AppSummary& summary : apps) {
    table.add({{"Workload", summary.result.app.name},
               {"Result", summary.cell, summary.style()},
               {"Judged by", summary.judged_by()}});
  }
  std::string text = table.render(report.width, report.color);
  for (const std::string& caveat : app_caveats(apps)) text += hanging("", caveat, report.width);
  return text;
}

nlohmann::json app_summaries_json(std::span<const AppSummary> apps) {
  nlohmann::json all = nlohmann::json::array();
  for (const AppSummary& summary : apps) {
    const PlannedApp& app = summary.result.app;
    nlohmann::json stages = nlohmann::json::array(), no_requests;
    for (const AppStage& stage : summary.result.stages) stages.push_back(app_stage_json(app, stage));
    if (app.no_requests) no_requests = kNoRequestsNames.at(static_cast<std::size_t>(*app.no_requests));
    all.push_back({{"name", app.name},
                   {"kind", app.kind},
                   {"namespace", app.name_space},
                   {"shared", app.is_shared},
                   {"services", app.services},
                   {"no_requests", std::move(no_requests)},
                   {"judged_by", summary.judged_by()},
                   {"result", enum_name(summary.standing)},
                   {"outage_ns", summary.outage.count()},
                   {"stages", std::move(stages)}});
  }
  return all;
}

}  // namespace zq
