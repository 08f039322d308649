#include "results/report/services/survival.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "results/records/roles.h"
#include "results/records/rounded.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/services/fault_table.h"
#include "results/verdict/workloads/app_verdict.h"
#include "results/verdict/services/service_verdict.h"

namespace zq {
namespace {

// Returns "the loss of zone a or b" for the runs that `is_meant` accepts, or nothing if there is none.
std::string losses_in(const Survival& survival, const std::function<bool(const SurvivalRun&)>& is_meant) {
  std::vector<std::string> places;
  for (const SurvivalRun& run : survival.runs) {
    if (is_meant(run)) add_once(places, run.where());
  }
  if (places.empty()) return "";
  const SurvivalRun& first = survival.runs.front();
  return fmt::format("{} {} {}", first.event, survival.spec.noun_of(first), join_or(places));
}

// Returns the workloads as the first run with a fault has summarized them.
std::span<const AppSummary> apps_in(const Survival& survival) {
  std::span<const AppSummary> apps;
  for (const SurvivalRun& run : survival.runs) {
    if (!run.apps.empty() && (apps.empty() || apps.front().result.stages.empty())) apps = run.apps;
  }
  return apps;
}

std::vector<PlannedApp> own_apps_in(const Survival& survival) {
  std::vector<PlannedApp> own;
  for (const AppSummary& summary : apps_in(survival)) {
    if (!summary.result.app.is_shared) own.push_back(summary.result.app);
  }
  return own;
}

std::vector<std::string> services_without_app(const Survival& survival) {
  std::vector<std::string> names = survival.services;
  for (const AppSummary& summary : apps_in(survival))
    std::erase_if(names, [&](const std::string& name) { return contains(summary.result.app.services, name); });
  return names;
}

std::string headline_of_failure(const Survival& survival) {
  std::vector<std::string> names = services_without_app(survival), parts;
  for (const AppSummary& summary : apps_in(survival)) add_once(names, summary.result.app.name);
  std::map<std::string, std::vector<std::string>> by_losses, by_losses_of_writes;
  for (const std::string& name : survival.services) {
    const auto losses = losses_in(survival, [&](const SurvivalRun& run) {
      return run.with_wrong_writes.contains(name) && !run.failed.contains(name);
    });
    if (!losses.empty()) by_losses_of_writes[losses].push_back(name);
  }
  for (const auto& [losses, who] : by_losses_of_writes) {
    parts.push_back(fmt::format("{} {} writes through {}", some_names(who),
                                who.size() == 1 ? "does not keep its" : "do not keep their", losses));
  }
  for (const SurvivalRun& run : survival.runs) {
    for (const std::string& instance : run.not_restarted) add_once(names, instance);
  }
  for (const std::string& name : names)
    by_losses[losses_in(survival, [&](const SurvivalRun& run) { return run.failed.contains(name); })].push_back(name);
  const auto failed_otherwise = [](const SurvivalRun& run) {
    return run.verdict == RunVerdict::kFailed && run.failed.empty() && run.with_wrong_writes.empty();
  };
  by_losses[losses_in(survival, failed_otherwise)].push_back("cluster " + survival.cluster);
  by_losses.erase("");
  for (const auto& [losses, who] : by_losses)
    parts.push_back(fmt::format("{} {} not survive {}", some_names(who), who.size() == 1 ? "does" : "do", losses));
  return fmt::to_string(fmt::join(parts, "; "));
}

// Returns "shop survives" or "all 5 workloads survive".
std::string who_survives(const Survival& survival) {
  std::vector<std::string> names = services_without_app(survival);
  const std::vector<PlannedApp> apps = own_apps_in(survival);
  const bool is_single = names.size() + apps.size() <= 1;
  if (!apps.empty())
    names.push_back(apps.size() == 1 ? apps.front().name : fmt::format("all {} workloads", apps.size()));
  if (names.empty()) names.push_back("cluster " + survival.cluster);
  return fmt::format("{} survive{}", join_and(names), is_single ? "s" : "");
}

// Returns "shop survives 9 of 11 zone faults, but not lossy or flap".
std::string headline_of_faults(const Survival& survival) {
  const auto faults_with = [&](const auto& is_meant) {
    std::vector<std::string> names;
    for (const SurvivalRun& run : survival.runs) {
      if (is_meant(run)) add_once(names, run.fault);
    }
    return names;
  };
  const auto tried = faults_with([](const SurvivalRun& run) { return run.why_not.empty(); });
  const auto left_out = faults_with([](const SurvivalRun& run) { return !run.why_not.empty(); });
  const auto open =
      faults_with([](const SurvivalRun& run) { return run.why_not.empty() && run.verdict != RunVerdict::kPassed; });
  const auto failed = faults_with([](const SurvivalRun& run) { return run.verdict == RunVerdict::kFailed; });
  const std::string who = who_survives(survival), level = survival.spec.level();
  std::vector<std::string> places;
  for (const SurvivalRun& run : survival.runs) add_once(places, run.place);
  const std::string where = survival.spec.zones.empty() ? "" : fmt::format(" in {} {}", level, join_and(places));
  const std::size_t undecided = open.size() - failed.size();
  if (!failed.empty()) {
    return fmt::format("{} {} of {} {} faults{}{} not {}{}", who, tried.size() - open.size(), tried.size(), level,
                       where, open.size() < tried.size() ? ", but" : ":", join_or(failed),
                       undecided > 0 ? fmt::format("; {} undecided", undecided) : "");
  }
  if (!open.empty()) return fmt::format("cannot tell whether {} {}{}", who, join_or(open), where);
  if (left_out.empty()) return fmt::format("{} all {} {} faults{}", who, tried.size(), level, where);
  return fmt::format("{} {}{}, without {}", who, plural(tried.size(), level + " fault"), where, join_and(left_out));
}

std::vector<std::string> name_spared_leaders(const Survival& survival) {
  std::vector<std::string> names;
  for (const auto& [system, faults] : survival.leaders_never_lost())
    names.push_back("the leader of " + system +
                    (survival.faults().size() > 1 ? " (under " + join_and(faults) + ")" : ""));
  return names;
}

// Many read only the headline, so it must say what a pass leaves open.
std::string limits_of_pass(const Survival& survival) {
  std::vector<std::string> spared = name_spared_leaders(survival);
  const bool has_nodes = std::ranges::any_of(survival.runs, &SurvivalRun::spared_nodes);
  if (has_nodes) spared.emplace_back("some nodes");
  std::string text = spared.empty() ? ""
                                    : fmt::format(", but {} {} never lost", join_and(spared),
                                                  has_nodes || spared.size() > 1 ? "were" : "was");
  if (const auto& names = survival.never_restarted; !names.empty()) {
    text += fmt::format(", {} {} {} never restarted", text.empty() ? "but" : "and", some_names(names),
                        names.size() == 1 ? "was" : "were");
  }
  if (!survival.not_judged.empty()) text += "; not judged: " + some_names(names_of(survival.not_judged));
  const std::vector<PlannedApp> apps = own_apps_in(survival);
  std::vector<std::string> shallow;
  for (const PlannedApp& app : apps) {
    if (!app.has_own_requests) shallow.push_back(app.name);
  }
  if (shallow.empty()) return text;
  if (shallow.size() == apps.size() && services_without_app(survival).empty())
    return text + "; only readiness was tested, not real requests";
  return text + "; only readiness was tested for " + some_names(std::move(shallow));
}

bool has_leaders(const Survival& survival) {
  return std::ranges::any_of(survival.runs, [](const SurvivalRun& run) { return !run.leaders.empty(); });
}

bool has_writes(const Survival& survival, const std::string& service) {
  return std::ranges::any_of(survival.runs, [&](const SurvivalRun& run) {
    return std::ranges::any_of(run.services, [&](const ServiceSummary& summary) {
      return summary.service.name == service && !summary.writes.cell.empty();
    });
  });
}

std::string leaders_cell(const std::vector<std::string>& systems) {
  return systems.empty() ? "-" : fmt::to_string(fmt::join(systems, ", "));
}

std::vector<Table::Cell> row_of_leaders(const Survival& survival, const std::vector<std::string>& places) {
  std::vector<Table::Cell> row{{"workload", "(leader hit)"}};
  for (const std::string& place : places) {
    std::vector<std::string> systems;
    for (const SurvivalRun& run : survival.runs) {
      for (const std::string& system : run.where() == place ? run.leaders_hit() : std::vector<std::string>())
        add_once(systems, system);
    }
    row.emplace_back(survival.spec.noun_of(survival.runs.front()) + " " + place, leaders_cell(systems));
  }
  row.emplace_back("judged by", "");
  return row;
}

std::multimap<std::string, std::string> leaders_at(const RunReport& report, std::int64_t mono_ns) {
  std::multimap<std::string, std::string> leaders;
  for (const HeldRole& role : roles_at(report.series, mono_from_ns(mono_ns))) {
    if (role.instances == 0) leaders.emplace(role.subject, role.place);
  }
  return leaders;
}

void add_run_scope(const RunReport& report, const ReportModel& model, SurvivalRun& run) {
  run.risks = model.risks;
  for (const Risk& risk : model.risks) std::erase(run.notes, risk_remark(risk));
  run.scope = model.scope;
  for (const std::string& line : model.scope.lines()) std::erase(run.notes, line);
  for (const EventRecord& event : report.events) {
    if (event.kind == EventKind::kUndeclared) run.undeclared.insert(event.text);
  }
  if (!report.run.fault_mono_ns) return;
  for (const RecordedFault& fault : report.plan.faults) {
    run.nodes.insert(fault.lost.begin(), fault.lost.end());
    run.nodes.insert(fault.degraded.begin(), fault.degraded.end());
    if (!run.other.empty()) run.nodes.insert(fault.nodes.begin(), fault.nodes.end());
  }
  run.leaders = leaders_at(report, *report.run.fault_mono_ns);
  run.last_leaders = leaders_at(report, report.end_of_phases_mono_ns());
}

// Returns "isolate, lossy in zone a and b; slow in zone a" for the faults that were injected.
std::string describe_injected(const Survival& survival) {
  std::map<std::string, std::set<std::string>> places_of;
  for (const SurvivalRun& run : survival.runs) {
    if (run.fault_lasted == Nanos{}) continue;
    places_of[run.fault].insert(run.place);
    if (!run.other.empty()) places_of[run.fault].insert(run.other);
  }
  std::map<std::set<std::string>, std::vector<std::string>> faults_in;
  for (const std::string& fault : survival.faults()) {
    if (places_of.contains(fault)) faults_in[places_of.at(fault)].push_back(fault);
  }
  std::vector<std::string> parts;
  parts.reserve(faults_in.size());
  for (const auto& [places, faults] : faults_in) {
    parts.push_back(fmt::format("{} in {} {}", fmt::join(faults, ", "), survival.spec.level(),
                                join_and({places.begin(), places.end()})));
  }
  return fmt::to_string(fmt::join(parts, "; "));
}

// Returns "the loss of zone a and b, one at a time, for 1m15s, at 30 requests a second".
std::string describe_tested(const Survival& survival) {
  const bool has_several = survival.faults().size() > 1;
  std::vector<std::string> places;
  std::set<Nanos> times;
  std::set<double> rates;
  bool are_journeys = true;
  for (const SurvivalRun& run : survival.runs) {
    if (run.fault_lasted == Nanos{}) continue;
    add_once(places, run.where());
    times.insert(run.fault_lasted);
    for (const ServiceSummary& summary : run.services) {
      rates.insert(summary.rate);
      are_journeys = are_journeys && summary.service.has_steps;
    }
  }
  if (places.empty()) return "nothing, as no fault was injected";
  const auto range = [](const std::string& least, const std::string& most) {
    return least == most ? least : least + " to " + most;
  };
  const SurvivalRun& first = survival.runs.front();
  const std::string what = has_several
                               ? describe_injected(survival)
                               : fmt::format("{} {} {}", first.event, survival.spec.noun_of(first), join_and(places));
  std::string text = fmt::format("{}{}, for {}", what, places.size() > 1 || has_several ? ", one at a time" : "",
                                 range(rounded(*times.begin()), rounded(*times.rbegin())));
  if (rates.empty()) return text + ", without requests";
  return fmt::format("{}, at {} {} a second{}", text,
                     range(fmt::format("{:g}", *rates.begin()), fmt::format("{:g}", *rates.rbegin())),
                     are_journeys ? "journeys" : "requests", survival.services.size() > 1 ? " to each service" : "");
}

// Returns the worst of the workload's results without the place, or null if there is none.
const AppSummary* worst_without(const Survival& survival, const std::string& place, const std::string& app) {
  const AppSummary* worst = nullptr;
  for (const SurvivalRun& run : survival.runs) {
    for (const AppSummary& summary : run.apps) {
      if (run.where() != place || summary.result.app.name != app || summary.result.stages.empty()) continue;
      if (worst == nullptr || std::pair(summary.standing, summary.outage) > std::pair(worst->standing, worst->outage))
        worst = &summary;
    }
  }
  return worst;
}

// A workload with one Service or Lease needs no second row for it.
void add_rows_of_duties(const Survival& survival, const std::vector<std::string>& places, const std::string& app,
                        SurvivalTable& table) {
  std::set<AppDuty> duties;
  for (const std::string& place : places) {
    const AppSummary* const worst = worst_without(survival, place, app);
    for (const auto& [duty, seen] : worst != nullptr ? worst->duties() : std::map<AppDuty, DutyStage>())
      duties.insert(duty);
  }
  if (duties.size() < 2) return;
  for (const AppDuty& duty : duties) {
    std::vector<Table::Cell>& row = table.rows.emplace_back();
    row.emplace_back("workload", "- " + duty.title());
    for (const std::string& place : places) {
      const AppSummary* const worst = worst_without(survival, place, app);
      const auto [text, style] =
          worst != nullptr ? worst->cell_of(duty) : std::pair(std::string("not run"), Style::kWarning);
      row.emplace_back(survival.spec.noun_of(survival.runs.front()) + " " + place, text, style);
    }
    row.emplace_back("judged by", duty.is_lease ? "lease" : "endpoints");
  }
}

SurvivalTable table_of_apps(const Survival& survival, std::span<const AppSummary> apps) {
  std::vector<std::string> places;
  for (const SurvivalRun& run : survival.runs) add_once(places, run.where());
  SurvivalTable table;
  std::set<Nanos> times;
  std::map<std::string, std::vector<std::string>> unforeseen;  // the failed workloads, by place
  for (const AppSummary& first : apps) {
    const PlannedApp& app = first.result.app;
    times.insert(app.recover_within);
    std::vector<Table::Cell>& row = table.rows.emplace_back();
    row.emplace_back("workload", app.is_shared ? app.name_space + "/" + app.name : app.name);
    const AppSummary* deciding = &first;
    for (const std::string& place : places) {
      const AppSummary* const worst = worst_without(survival, place, app.name);
      row.emplace_back(survival.spec.noun_of(survival.runs.front()) + " " + place,
                       worst != nullptr ? worst->cell : "not run", worst != nullptr ? worst->style() : Style::kWarning);
      if (worst == nullptr || worst->standing == AppSummary::Standing::kUndecided) continue;
      if (worst->standing > deciding->standing) deciding = worst;
      std::string difference =
          survival.predicted.difference(app.name, place, worst->standing == AppSummary::Standing::kSurvived);
      if (difference.empty()) continue;
      if (worst->standing == AppSummary::Standing::kFailed) {
        unforeseen[place].push_back(app.name);
      } else {
        table.notes.push_back(std::move(difference));
      }
    }
    row.emplace_back("judged by", deciding->judged_by());
    add_rows_of_duties(survival, places, app.name, table);
  }
  if (has_leaders(survival)) table.rows.push_back(row_of_leaders(survival, places));
  table.heading =
      fmt::format("Each workload must recover {}{}",
                  times.size() == 1 ? fmt::format("within {:.0f} s", to_seconds(*times.begin())) : "in its time",
                  survival.spec.replacements ? ", and get the replacements that its kind has" : "");
  // One lost dependency can fail many workloads.
  for (const auto& [place, names] : unforeseen) {
    table.notes.push_back(fmt::format("The placement of the {}s did not predict that {} failed without {} {}.",
                                      apps.front().result.app.unit(), fmt::join(names, ", "), survival.spec.level(),
                                      place));
  }
  std::ranges::move(app_caveats(apps), std::back_inserter(table.notes));
  return table;
}

void add_app_results(SurvivalRun& run) {
  Nanos bridged{};
  for (const AppSummary& summary : run.apps) {
    const std::string& name = summary.result.app.name;
    const bool has_failed = summary.standing == AppSummary::Standing::kFailed;
    if (has_failed) run.failed.insert(name);
    if (!summary.details.empty() && (has_failed || says_something(run.verdict)))
      run.notes.push_back(fmt::format("{}: {}", name, fmt::join(summary.details, "; ")));
    for (const auto& [duty, seen] : summary.duties()) {
      if (seen.is_vacated)
        run.notes.push_back(fmt::format(
            "{}: {} was empty after its last pod was promoted; if clients need it, add a replica, and pass its URL",
            name, duty.title()));
    }
    for (const AppStage& judged : summary.result.stages) {
      if (judged.stage.has_fault) run.fault_lasted = std::max(run.fault_lasted, judged.stage.until - judged.stage.from);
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

// Returns the user's reason, unless anything else is refuted or undecided. A restart belongs to no one service.
std::string reason_for_all(const RunReport& report, const SurvivalRun& run,
                           const std::map<std::string, std::string>& accepted) {
  if (run.verdict != RunVerdict::kFailed || accepted.empty() || !run.undeclared.empty()) return "";
  // Such a finding would keep the rest from passing, so what has held is undecided too.
  const bool is_in_doubt = findings_in(report.events).has(FindingEffect::kInconclusive);
  std::vector<std::string> reasons;
  for (const Check& record : report.verdicts) {
    if (record.is_confirmed() && !is_in_doubt) continue;
    const auto reason = record.question == Question::kRestarted
                            ? accepted.begin()
                            : accepted.find(record.subject);
    if (record.kind != CheckKind::kService || record.question == Question::kWrites || reason == accepted.end())
      return "";
    add_once(reasons, reason->second);
  }
  return fmt::to_string(fmt::join(reasons, "; "));
}

// Returns the notes that each of several runs has.
std::vector<std::string> notes_of_all(std::vector<SurvivalRun> runs) {
  std::erase_if(runs, [](const SurvivalRun& run) { return !run.why_not.empty(); });
  if (runs.size() < 2) return {};
  std::vector<std::string> common = runs.front().notes;
  for (const SurvivalRun& run : runs)
    std::erase_if(common, [&](const std::string& note) { return !contains(run.notes, note); });
  return common;
}

// Returns the worst stage with or without a fault, or one that shows as "-".
StageRow worst_stage_row(std::span<const StageRow> rows, bool has_fault) {
  const StageRow* worst = nullptr;
  for (const StageRow& row : rows) {
    if (row.result.stage.has_fault != has_fault) continue;
    if (worst == nullptr || stage_severity(row.result) > stage_severity(worst->result)) worst = &row;
  }
  if (worst != nullptr) return *worst;
  StageRow none;
  none.failed = none.recovery = none.p99 = "-";
  return none;
}

std::vector<Table::Cell> survival_row(const SurviveSpec& spec, const SurvivalRun& run,
                                      std::span<const StageRow> stages) {
  const StageRow during = worst_stage_row(stages, true), after = worst_stage_row(stages, false);
  std::string place = run.where(), healed = after.recovery;
  // Its numbers may look good, and yet show nothing.
  if (run.verdict != RunVerdict::kPassed && run.verdict != RunVerdict::kFailed)
    place += fmt::format(" ({})", run.id == 0 ? std::string_view("not run") : to_string(run.verdict));
  if (after.result.outcome == ObjectiveOutcome::kMet)
    healed = after.result.recovered_after > Nanos{} ? "ok after " + after.recovery : "ok";
  if (!run.accepted.empty()) place += " (accepted)";
  return {{(run.fault == ZoneCase::kIsolate ? "lost " : "") + spec.noun_of(run), place},
          {"failed requests", during.failed, Style::kPlain, Table::Align::kRight},
          {"recovered after", during.recovery, during.style()},
          {"p99 then", during.p99},
          {"after the heal", healed, after.style()}};
}

}  // namespace

SurvivalRun SurvivalRun::of(const ZoneCase& step, const RunReport& report,
                            const std::map<std::string, std::string>& accepted) {
  const ReportModel model = make_report_model(report);
  SurvivalRun run{step};
  run.id = report.run.id;
  run.verdict = report.run.verdict;
  run.services = model.services;
  run.proof = model.fault_summary();
  run.diagnoses = model.diagnoses;
  run.apps = model.apps;
  run.spared_nodes = std::ranges::any_of(model.findings.nodes(FindingCode::kNeverLost),
                                         [](const std::string& node) { return !node.empty(); });
  // What an aborted run could not measure would only hide why it ended.
  if (run.verdict != RunVerdict::kAborted) run.notes = model.findings.texts(FindingEffect::kInconclusive);
  std::erase_if(run.notes, [&](const std::string& note) { return model.reason.find(note) != std::string::npos; });
  if (!model.reason.empty())
    run.notes.push_back(model.codes.empty() ? model.reason : fmt::format("{} [{}]", model.reason, model.codes.front()));
  for (const auto& [record, display] : model.expectations) {
    if (record.is_refuted() && record.question == Question::kWrites) {
      run.with_wrong_writes.insert(record.subject);
      continue;
    }
    if (record.question == Question::kRestarted) run.restarted.insert(record.subject);
    if (record.is_refuted() && record.question == Question::kRestarted) {
      run.not_restarted.insert(record.subject);
      run.notes.push_back(fmt::format("{} cannot start: {}", record.subject, record.evidence));
    }
    const auto is_its = [&check = record](const AppSummary& app) { return is_about_workload(check, app.result.app); };
    if (std::ranges::any_of(run.apps, is_its)) continue;
    // Any other refuted verdict is among the violations.
    if (record.is_refuted() && record.kind == CheckKind::kService)
      run.failed.insert(record.subject);
    if (record.is_undecided())
      run.notes.push_back(fmt::format("cannot tell whether {}: {}", record.title, record.evidence));
  }
  for (const ServiceSummary& summary : model.services) {
    for (const StageRow& row : summary.rows) {
      const ServiceStage& stage = row.result.stage;
      if (stage.has_fault)
        run.fault_lasted = std::max(run.fault_lasted, stage.until - summary.rows.front().result.stage.from);
      if (run.failed.contains(summary.service.name) && row.result.outcome == ObjectiveOutcome::kMissed)
        run.notes.push_back(fmt::format("{} {}: {}", summary.service.name, row.when, row.evidence));
    }
  }
  add_app_results(run);
  for (const InvariantViolation& violation : merged_violations(report, model)) {
    if (type_of(violation.code).of != InvariantClass::kNote) run.notes.push_back(violation.full_text());
  }
  run.notes.insert(run.notes.end(), model.remarks.begin(), model.remarks.end());
  add_run_scope(report, model, run);
  run.accepted = reason_for_all(report, run, accepted);
  if (!run.accepted.empty()) run.notes.insert(run.notes.begin(), "Accepted: " + run.accepted);
  return run;
}

std::string SurvivalTable::render(std::size_t width, bool color) const {
  Table table;
  for (const std::vector<Table::Cell>& row : rows) table.add(row);
  std::string lines = table.render(width, color);
  for (const std::string& note : notes) lines += hanging("  - ", note, width);
  return lines;
}

nlohmann::json SurvivalTable::json() const {
  nlohmann::json listed = nlohmann::json::array();
  for (const std::vector<Table::Cell>& row : rows) {
    nlohmann::json cells = nlohmann::json::array();
    for (const Table::Cell& cell : row)
      cells.push_back({{"column", cell.title}, {"text", cell.text}, {"missed", cell.style == Style::kBad}});
    listed.push_back(std::move(cells));
  }
  return {{"heading", heading}, {"rows", std::move(listed)}, {"notes", notes}};
}

std::vector<std::string> Survival::faults() const {
  std::vector<std::string> names;
  for (const SurvivalRun& run : runs) add_once(names, run.fault);
  return names;
}

std::set<std::string> Survival::restarted() const {
  std::set<std::string> names;
  for (const SurvivalRun& run : runs) names.insert(run.restarted.begin(), run.restarted.end());
  return names;
}

std::vector<std::string> SurvivalRun::leaders_hit() const {
  std::vector<std::string> systems;
  for (const auto& [system, node] : leaders) {
    if (nodes.contains(node)) add_once(systems, system);
  }
  return systems;
}

std::map<std::string, std::vector<std::string>> Survival::leaders_never_lost() const {
  std::map<std::string, std::vector<std::string>> spared;
  for (const SurvivalRun& run : runs) {
    for (const auto& [system, node] : run.leaders) add_once(spared[system], run.fault);
  }
  for (const SurvivalRun& run : runs) {
    for (const std::string& system : run.leaders_hit()) std::erase(spared[system], run.fault);
  }
  std::erase_if(spared, [](const auto& entry) { return entry.second.empty(); });
  return spared;
}

std::vector<std::string> Survival::risks() const {
  std::map<Risk, std::string> places;
  for (const SurvivalRun& run : runs) {
    const std::string when = run.fault == ZoneCase::kIsolate ? "Without" : "With " + run.event;
    for (const Risk& risk : run.risks)
      places.try_emplace(risk, fmt::format("{} {} {}", when, spec.noun_of(run), run.where()));
  }
  std::vector<std::string> texts;
  for (const auto& [risk, place] : places) {
    if (texts.size() < kMaxRisks) texts.push_back(fmt::format("{}, {}", place, risk.text()));
  }
  return texts;
}

VerdictScope Survival::scope() const {
  VerdictScope all{.tested = describe_tested(*this)};
  if (std::ranges::all_of(runs, [](const SurvivalRun& run) { return run.fault_lasted == Nanos{}; })) return all;
  std::vector<std::string> places = skipped;
  for (const SurvivalRun& run : runs) add_once(places, run.place);
  for (const SurvivalRun& run : runs) {
    if (run.fault_lasted > Nanos{}) std::erase(places, run.place);
  }
  if (!places.empty()) all.never_lost.push_back(spec.level() + " " + join_and(places));
  std::ranges::move(name_spared_leaders(*this), std::back_inserter(all.never_lost));
  for (const SurvivalRun& run : runs) all.merge(run.scope);
  for (const auto& [what, why] : not_judged) all.not_judged.push_back(fmt::format("{} ({})", what, why));
  if (verdict() == RunVerdict::kFailed) return all;  // it stands, whatever else a test could show
  std::vector<std::string> open{"a longer outage, in which caches expire or queues fill (--measure)",
                                "what these requests did not use"};
  open.emplace_back(std::ranges::any_of(services, [this](const std::string& name) { return has_writes(*this, name); })
                        ? "replicas that these reads did not reach"
                        : "whether writes are kept (zonequake help steps)");
  if (!has_leaders(*this)) open.emplace_back("whether a leader was hit, as no [[system]] showed one");
  if (!restarted().empty()) open.push_back(fmt::format("a restart of anything but {}", fmt::join(restarted(), ", ")));
  if (!untried.empty()) open.push_back(fmt::format("the faults {} (--fault all)", fmt::join(untried, ", ")));
  all.not_checked.insert(all.not_checked.begin(), open.begin(), open.end());
  return all;
}

std::string Survival::declarations() const {
  std::set<std::string> addresses;
  for (const SurvivalRun& run : runs) addresses.insert(run.undeclared.begin(), run.undeclared.end());
  if (addresses.empty()) return "";
  std::string lines;
  for (const std::string& address : addresses) {
    if (cluster_file.empty()) {
      lines += fmt::format("  --place {}={}\n", address, kToFillIn);
      continue;
    }
    lines += fmt::format(
        "\n[[external]]\nname      = \"{}\"\naddresses = [\"{}\"]\nzone      = \"{}\"\n"
        "backends  = \"none\"    # only if it calls no other host; or list its nodes\n",
        plain_name("host-" + address, NameRule::kPlain), address, kToFillIn);
  }
  return fmt::format("Add this to {}, with the zone of each address ({}). If one is independent of zones, {}:\n{}",
                     cluster_file.empty() ? "the command" : cluster_file, join_or(zones),
                     cluster_file.empty() ? "write --exclude ADDRESS instead" : "remove its `zone`", lines);
}

RunVerdict Survival::verdict() const {
  for (const RunVerdict worst : {RunVerdict::kFailed, RunVerdict::kAborted, RunVerdict::kInvalid}) {
    if (std::ranges::count(runs, worst, &SurvivalRun::verdict) > 0) return worst;
  }
  const auto passed = std::ranges::count(runs, RunVerdict::kPassed, &SurvivalRun::verdict);
  return passed > 0 && passed == std::ranges::count(runs, "", &SurvivalRun::why_not) ? RunVerdict::kPassed
                                                                                     : RunVerdict::kInconclusive;
}

bool Survival::is_accepted() const {
  return verdict() == RunVerdict::kFailed && std::ranges::all_of(runs, [](const SurvivalRun& run) {
           return run.verdict == RunVerdict::kPassed || !run.accepted.empty() || !run.why_not.empty();
         });
}

std::string Survival::headline() const {
  const bool passed = verdict() == RunVerdict::kPassed;
  const char* const known = is_accepted() ? "; that is known and accepted" : "";
  if (faults().size() > 1) return headline_of_faults(*this) + (passed ? limits_of_pass(*this) : known);
  if (verdict() == RunVerdict::kFailed) return headline_of_failure(*this) + known;
  const std::string losses =
      losses_in(*this, [passed](const SurvivalRun& run) { return passed || run.verdict != RunVerdict::kPassed; });
  const std::string claim = who_survives(*this) + " " + losses;
  if (!passed) return "cannot tell whether " + claim;
  // A pass says nothing about a longer fault.
  const Nanos shortest = std::ranges::min_element(runs, {}, &SurvivalRun::fault_lasted)->fault_lasted;
  return fmt::format("{} for {}{}", claim, rounded(shortest), limits_of_pass(*this));
}

std::vector<SurvivalTable> Survival::tables() const {
  if (faults().size() > 1) return {table_of_faults(*this)};
  std::vector<SurvivalTable> all;
  if (const auto apps = apps_in(*this); !apps.empty() && !apps.front().result.stages.empty())
    all.push_back(table_of_apps(*this, apps));
  const std::vector<std::string> without_row = services_without_app(*this);
  for (const std::string& service : services) {
    if (!contains(without_row, service) && !has_writes(*this, service)) continue;
    SurvivalTable table;
    for (const SurvivalRun& run : runs) {
      std::span<const StageRow> stages;
      WriteSummary writes;
      for (const ServiceSummary& summary : run.services) {
        if (summary.service.name != service || summary.rows.empty()) continue;
        table.heading = summary.heading;
        stages = summary.rows;
        writes = summary.writes;
      }
      std::vector<Table::Cell>& row = table.rows.emplace_back(survival_row(spec, run, stages));
      if (has_leaders(*this)) row.emplace(row.begin() + 1, "leader", leaders_cell(run.leaders_hit()));
      if (!has_writes(*this, service)) continue;
      row.erase(row.end() - 2);  // the latency makes room
      row.emplace_back("writes kept", writes.cell.empty() ? "-" : writes.cell, writes.style);
    }
    if (!table.heading.empty()) all.push_back(std::move(table));
  }
  return all;
}

std::string Survival::text(std::size_t width, bool color) const {
  const std::string word = absl::AsciiStrToUpper(std::string(to_string(verdict())));
  std::string lines = hanging(word + "  ", headline(), width);
  lines.replace(0, word.size(), styled(word, style_of(verdict()), color));
  std::set<std::string> said;  // the notes that follow the headline
  for (const SurvivalRun& run : runs) {
    for (const ServiceSummary& summary : run.services) {
      if (summary.writes.sentences.empty() || faults().size() > 1) continue;
      said.insert(write_remark(summary));
      lines += "\n";
      if (runs.size() > 1 || services.size() > 1)
        lines += fmt::format("{}, {} {}:\n", summary.service.name, spec.noun_of(run), run.where());
      for (const std::string& sentence : summary.writes.sentences) lines += hanging("  - ", sentence, width);
    }
  }
  for (const SurvivalTable& table : tables())
    lines += "\n" + hanging("", table.heading + ":", width) + table.render(width, color);
  const std::vector<std::string> warnings = risks();
  if (!warnings.empty())
    lines += "\n" + styled("Risks that these requests did not notice:", Style::kWarning, color) + "\n";
  for (const std::string& risk : warnings) lines += hanging("  - ", risk, width);
  const std::vector<std::string> common = notes_of_all(runs);
  if (!common.empty()) lines += "\nAll runs:\n";
  for (const std::string& note : common) lines += hanging("  - ", note, width);
  for (const RunGroup& group : runs_by_cause(*this)) {
    std::vector<std::string> own = group.first->notes;
    std::erase_if(own, [&](const std::string& note) { return contains(common, note) || said.contains(note); });
    if (!own.empty()) lines += "\n" + hanging("", group.title + ":", width);
    for (const std::string& note : own) lines += hanging("  - ", note, width);
    lines += render_first_suspects(group.first->diagnoses, width);
  }
  if (!ended.empty()) lines += "\n" + hanging("Ended early: ", ended, width);
  if (const std::string missing = declarations(); !missing.empty()) {
    const std::size_t end = missing.find('\n');  // the rest is for pasting
    lines += "\n" + hanging("", missing.substr(0, end), width) + missing.substr(end + 1);
  }
  lines += "\nScope:\n";
  for (const std::string& line : scope().lines()) lines += hanging("  - ", line, width);
  return lines;
}

nlohmann::json Survival::json() const {
  nlohmann::json listed = nlohmann::json::array(), shown = nlohmann::json::array();
  for (const SurvivalRun& run : runs) {
    listed.push_back({{"fault", run.fault},
                      {"place", run.where()},
                      {"title", fmt::format("{} {} {}", run.event, spec.noun_of(run), run.where())},
                      {"result", cell_of_run(run).text},
                      {"not_run", run.why_not},
                      {"accepted", run.accepted},
                      {"run", run.id == 0 ? nlohmann::json() : nlohmann::json(run.id)},
                      {"verdict", run.id == 0 ? nlohmann::json() : nlohmann::json(to_string(run.verdict))},
                      {"services", service_summaries_json(run.services)},
                      {"workloads", app_summaries_json(run.apps)},
                      {"leaders_hit", run.leaders_hit()},
                      {"undeclared", run.undeclared},
                      {"notes", run.notes},
                      {"diagnoses", diagnoses_json(run.diagnoses)},
                      {"proof", run.proof}});
  }
  for (const SurvivalTable& table : tables()) shown.push_back(table.json());
  nlohmann::json explained = nlohmann::json::array();
  for (const RunGroup& group : runs_by_cause(*this))
    explained.push_back({{"run", group.first->id}, {"title", group.title}});
  const VerdictScope covered = scope();
  return {{"format", "zonequake-survival"},
          {"verdict", to_string(verdict())},
          {"headline", headline()},
          {"cluster", cluster},
          {"accepted", is_accepted()},
          {"faults", faults()},
          {"explained", std::move(explained)},
          {"level", spec.level()},
          {"runs", std::move(listed)},
          {"tables", std::move(shown)},
          {"ended", ended},
          {"risks", risks()},
          {"declarations", declarations()},
          {"scope",
           {{"tested", covered.tested},
            {"never_lost", covered.never_lost},
            {"blocked", covered.blocked},
            {"not_checked", covered.not_checked},
            {"not_judged", covered.not_judged},
            {"lines", covered.lines()}}}};
}

}  // namespace zq
