#include "results/report/services/zone_tables.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "results/records/rounded.h"
#include "results/verdict/services/service_verdict.h"

namespace zq {
namespace {

// Returns the workloads as the first run with a fault has summarized them.
std::span<const AppSummary> apps_in(const Survival& survival) {
  std::span<const AppSummary> apps;
  for (const SurvivalRun& run : survival.runs) {
    if (!run.apps.empty() && (apps.empty() || apps.front().result.stages.empty())) apps = run.apps;
  }
  return apps;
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
  if (survival.has_leaders()) table.rows.push_back(row_of_leaders(survival, places));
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

// Returns the worst stage with or without a fault, or one that shows as "-".
StageRow worst_stage_row(std::span<const StageRow> rows, bool has_fault) {
  const StageRow* worst = nullptr;
  for (const StageRow& row : rows) {
    if (row.result.stage.has_fault != has_fault || row.result.stage.lacks_store) continue;
    if (worst == nullptr || stage_severity(row.result) > stage_severity(worst->result)) worst = &row;
  }
  if (worst != nullptr) return *worst;
  StageRow none;
  none.failed = none.recovery = none.p99 = "-";
  return none;
}

// Nothing else would tell the row of a longer repeat from that of the first try.
std::string place_in_row(const Survival& survival, const SurvivalRun& run) {
  const auto is_first_try = [&](const SurvivalRun& other) {
    return other.where() == run.where() && other.failover == run.failover && other.verdict == RunVerdict::kPassed &&
           other.fault_lasted + std::chrono::minutes(1) < run.fault_lasted;
  };
  return run.where() + (run.failover.empty() ? "" : ", " + run.label) +
         (std::ranges::any_of(survival.runs, is_first_try) ? " for " + rounded(run.fault_lasted) : "");
}

std::vector<Table::Cell> survival_row(const Survival& survival, const SurvivalRun& run,
                                      std::span<const StageRow> stages) {
  const StageRow during = worst_stage_row(stages, true), after = worst_stage_row(stages, false);
  std::string place = place_in_row(survival, run), healed = after.recovery;
  // Its numbers may look good, and yet show nothing.
  if (run.verdict != RunVerdict::kPassed && run.verdict != RunVerdict::kFailed)
    place += fmt::format(" ({})", !run.was_run() ? std::string_view("not run") : to_string(run.verdict));
  if (after.result.outcome == ObjectiveOutcome::kMet)
    healed = after.result.recovered_after > Nanos{} ? "ok after " + after.recovery : "ok";
  if (!run.accepted.empty()) place += " (accepted)";
  const bool is_damaged = !run.not_whole.empty() && after.style() != Style::kBad;
  if (is_damaged) healed = *run.not_whole.begin() + " not back";
  return {{(run.fault == ZoneCase::kIsolate ? "lost " : "") + survival.spec.noun_of(run), place},
          {"failed requests", during.failed, Style::kPlain, Table::Align::kRight},
          {"recovered after", during.recovery, during.style()},
          {"p99 then", during.p99},
          {"after the heal", healed, is_damaged ? Style::kBad : after.style()}};
}

}  // namespace

std::vector<SurvivalTable> tables_of_zones(const Survival& survival) {
  std::vector<SurvivalTable> all;
  if (const auto apps = apps_in(survival); !apps.empty() && !apps.front().result.stages.empty())
    all.push_back(table_of_apps(survival, apps));
  const std::vector<std::string> without_row = survival.services_without_workload();
  for (const std::string& service : survival.services) {
    if (!contains(without_row, service) && !survival.has_writes(service)) continue;
    SurvivalTable table;
    for (const SurvivalRun& run : survival.runs) {
      std::span<const StageRow> stages;
      WriteSummary writes;
      for (const ServiceSummary& summary : run.services) {
        if (summary.service.name != service || summary.rows.empty()) continue;
        table.heading = summary.heading;
        stages = summary.rows;
        writes = summary.writes;
      }
      std::vector<Table::Cell>& row = table.rows.emplace_back(survival_row(survival, run, stages));
      if (survival.has_leaders()) row.emplace(row.begin() + 1, "leader", leaders_cell(run.leaders_hit()));
      if (!survival.has_writes(service)) continue;
      row.erase(row.end() - 2);  // the latency makes room
      row.emplace_back("writes kept", writes.cell.empty() ? "-" : writes.cell, writes.style);
    }
    if (!table.heading.empty()) all.push_back(std::move(table));
  }
  return all;
}

}  // namespace zq
