#include "results/report/services/survival.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "results/records/rounded.h"
#include "results/report/html.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/failover_answer.h"
#include "results/report/services/fault_table.h"
#include "results/report/services/fix_answer.h"
#include "results/report/services/zone_tables.h"

namespace zq {
namespace {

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
  return fmt::format("{}, at {} {}{} a second{}", text,
                     range(fmt::format("{:g}", *rates.begin()), fmt::format("{:g}", *rates.rbegin())),
                     are_journeys ? "journey" : "request", *rates.rbegin() == 1 ? "" : "s",
                     survival.services.size() > 1 ? " to each service" : "");
}

// Returns "zone a: app-1, redis-1 (placed by zonequake)" for each place that a fault has hit.
std::vector<std::string> describe_lost_places(const SurviveAnswer& answer) {
  constexpr std::size_t kNodesNamed = 8;
  std::map<std::string, std::set<std::string>> nodes_in;
  for (const StepResult& step : answer.steps) {
    if (step.fault_lasted > Nanos{} && step.other.empty())
      nodes_in[step.place].insert(step.nodes.begin(), step.nodes.end());
  }
  std::vector<std::string> texts;
  for (auto& [place, nodes] : nodes_in) {
    nodes.erase("");  // the controller
    std::vector<std::string> chosen;
    std::ranges::set_intersection(nodes, answer.placed, std::back_inserter(chosen));
    if (nodes.empty()) continue;
    texts.push_back(
        fmt::format("{} {} had {}", answer.spec.level(), place, join_and({nodes.begin(), nodes.end()}, kNodesNamed)));
    if (chosen.empty()) continue;
    texts.back() += chosen.size() == nodes.size() ? " (zonequake's choice)"
                                                  : fmt::format(" (zonequake chose {})", join_and(chosen, kNodesNamed));
  }
  return texts;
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

nlohmann::json harmful_cuts_json(const StepResult& step) {
  nlohmann::json cuts = nlohmann::json::array();
  for (const auto& [text, cut] : step.harmful_cuts) cuts.push_back({{"text", text}, {"cut", cut}});
  return cuts;
}

}  // namespace

Result<Survival> Survival::load(const Store& store, SurviveAnswer answer) {
  Survival survival{std::move(answer)};
  for (const StepResult& step : survival.steps) {
    SurvivalRun& run = survival.runs.emplace_back(SurvivalRun{step});
    if (step.id == 0) continue;
    ZQ_TRY(const RunReport report, RunReport::load(store, step.id));
    run = SurvivalRun::of(step, report);
  }
  for (const FixTrial& trial : survival.fixes) {
    SurviveAnswer changed = survival;
    changed.steps = trial.steps;
    changed.fixes.clear();
    ZQ_TRY(survival.tried.emplace_back(), load(store, std::move(changed)));
  }
  return survival;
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

bool Survival::has_leaders() const {
  return std::ranges::any_of(steps, [](const StepResult& step) { return !step.leaders.empty(); });
}

bool Survival::has_writes(const std::string& service) const {
  return std::ranges::any_of(runs, [&](const SurvivalRun& run) {
    return std::ranges::any_of(run.services, [&](const ServiceSummary& summary) {
      return summary.service.name == service && !summary.writes.cell.empty();
    });
  });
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
  if (spec.failover) return scope_of_failovers(*this);
  VerdictScope all{.tested = describe_tested(*this)};
  if (std::ranges::all_of(runs, [](const SurvivalRun& run) { return run.fault_lasted == Nanos{}; })) return all;
  all.held = describe_lost_places(*this);
  for (const SurvivalRun& run : runs) {
    if (run.stores.empty() || run.fault_lasted == Nanos{}) continue;
    add_once(all.held,
             fmt::format("{} failed over with {} {}, in an imitation, and the time to recover began when it was back",
                         join_and(run.stores), spec.level(), run.place));
  }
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
  open.emplace_back(std::ranges::any_of(services, [this](const std::string& name) { return has_writes(name); })
                        ? "replicas that these reads did not reach"
                        : "whether writes are kept (zonequake help steps)");
  if (!has_leaders()) open.emplace_back("whether a leader was hit, as no [[system]] showed one");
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

std::string Survival::headline() const { return headline_of(*this); }

std::vector<SurvivalTable> Survival::tables() const {
  if (spec.failover) return {table_of_failovers(*this)};
  return faults().size() > 1 ? std::vector{table_of_faults(*this)} : tables_of_zones(*this);
}

std::string Survival::text(std::size_t width, bool color) const {
  const std::string word = absl::AsciiStrToUpper(std::string(to_string(verdict())));
  std::string lines = hanging(word + "  ", headline(), width);
  lines.replace(0, word.size(), styled(word, style_of(verdict()), color));
  for (const std::string& doubt : describe_doubts(*this)) lines += "\n" + hanging("", doubt + ".", width);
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
  for (const FixText& fix : describe_fixes(*this)) lines += "\n" + render_fix(fix, width, color);
  return lines;
}

nlohmann::json Survival::json() const {
  nlohmann::json listed = nlohmann::json::array(), shown = nlohmann::json::array();
  for (const SurvivalRun& run : runs) {
    listed.push_back({{"fault", run.fault},
                      {"place", run.where()},
                      {"title", fmt::format("{} {} {}{}", run.event, spec.noun_of(run), run.where(),
                                            run.failover.empty() ? "" : " (" + run.label + ")")},
                      {"result", (spec.failover ? cell_of_failover(run) : cell_of_run(run)).text},
                      {"failover", run.failover},
                      {"failed", run.failed},
                      {"not_whole", run.not_whole},
                      {"harmful_cuts", harmful_cuts_json(run)},
                      {"not_run", run.why_not},
                      {"accepted", run.accepted},
                      {"run", run.id == 0 ? nlohmann::json() : nlohmann::json(run.id)},
                      {"verdict", run.was_run() ? nlohmann::json(to_string(run.verdict)) : nlohmann::json()},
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
          {"fixes", fixes_json(*this)},
          {"ended", ended},
          {"doubts", describe_doubts(*this)},
          {"risks", risks()},
          {"declarations", declarations()},
          {"scope",
           {{"tested", covered.tested},
            {"held", covered.held},
            {"never_lost", covered.never_lost},
            {"blocked", covered.blocked},
            {"not_checked", covered.not_checked},
            {"not_judged", covered.not_judged},
            {"lines", covered.lines()}}}};
}

Result<nlohmann::json> pages_of_runs(const SurviveAnswer& answer, const Store& store, LogDetail detail) {
  nlohmann::json pages = nlohmann::json::object();
  for (const StepResult& step : answer.steps) {
    if (step.id == 0) continue;
    ZQ_TRY(pages[std::to_string(step.id)], report_document(store, step.id, detail));
  }
  return pages;
}

}  // namespace zq
