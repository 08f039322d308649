#include "controller/cli/gameday/planned.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "agent/base/text.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/inputs.h"
#include "controller/cli/safety_arguments.h"
#include "controller/plan/describe.h"
#include "controller/plan/safety/limits.h"
#include "controller/run/monitors/limit_guard.h"
#include "controller/run/offline_plan.h"
#include "controller/survive/failover/store_search.h"
#include "controller/survive/survive_plan.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/expression/label_check.h"
#include "experiments/format/gameday/gameday_parse.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// Prefixes an error with the place in the game day file that refers to the input.
template <class T>
Result<T> referred_from(const std::string& place, Result<T> result) {
  if (result) return result;
  return std::unexpected(std::move(result).error().with_context(place));
}

Status check_guards(const GameDay& day, const Cluster& cluster) {
  TomlReport report(day.text);
  for (const GameDayGuard& guard : day.guards) check_labels(guard.holds, cluster, {}, report);
  return report.status();
}

// Finds guards (abort conditions) that the experiment's own faults always violate, which would end every game day.
Status foresee_guards(PlannedGameDay& planned, const CatalogueEntry& entry) {
  if (planned.day.guards.empty()) return {};
  ZQ_TRY(const std::vector<OfflinePlan> plans, plan_for_each_leader(entry.experiment, planned.cluster));
  for (const GameDayGuard& guard : planned.day.guards) {
    std::optional<Nanos> broken = Nanos{0};  // when the guard is violated, at the latest
    for (const OfflinePlan& offline : plans) {
      const auto with_leader = LimitGuard(guard).foresee(planned.cluster, offline.plan);
      broken = broken && with_leader ? std::optional(std::max(*broken, *with_leader)) : std::nullopt;
    }
    if (!broken) continue;
    planned.self_defeating.push_back(fmt::format(
        "{}: the guard '{}' will end the game day {}: the faults of experiment '{}' violate that guard{}",
        guard.position.to_string(), guard.title, LimitGuard::describe_delay(*broken), entry.experiment.title,
        plans.front().assumed_bounds.empty() ? "" : fmt::format(", assuming bounds of {}s", kAssumedBound)));
  }
  return {};
}

Status add_planned_experiment(PlannedGameDay& planned, const GameDayExperiment& listed, Experiment experiment) {
  const std::string place = listed.position.to_string();
  ZQ_TRY(CatalogueEntry entry, referred_from(place, plan_entry(std::move(experiment), planned.cluster)));
  ZQ_RETURN_IF_ERROR(foresee_guards(planned, entry));
  planned.lasts += entry.lasts + listed.pause;
  planned.experiments.push_back(std::move(entry));
  planned.day.experiments.push_back(listed);
  return {};
}

Status add_listed_experiments(PlannedGameDay& planned, GameDayExperiment listed) {
  const std::string place = listed.position.to_string();
  if (!listed.survive) {
    ZQ_TRY(const std::string path, referred_from(place, find_experiment(seen_from(planned.day, listed.run))));
    ZQ_TRY(Experiment experiment, load_experiment(path));
    return add_planned_experiment(planned, listed, std::move(experiment));
  }
  ZQ_TRY(const FoundStores stores, referred_from(place, declared_stores(planned.cluster, *listed.survive)));
  ZQ_TRY(std::vector<SurviveStep> steps,
         referred_from(place, survive_steps(planned.cluster, *listed.survive, {.found = stores})));
  for (SurviveStep& step : steps) {
    listed.run = listed.survive->name_for(step);
    const std::size_t index = planned.experiments.size();
    if (step.why_not.empty()) {
      const Status added = add_planned_experiment(planned, listed, std::move(step.experiment));
      if (!added && !step.is_optional) return added;
      if (!added) step.why_not = added.error().message;
    }
    planned.steps.push_back({step, *listed.survive, step.outlasts_failure, step.why_not});
    if (step.why_not.empty()) {
      planned.steps.back().experiment = index;
    } else {
      planned.cluster.warnings.push_back(fmt::format("{} is not run: {}", listed.run, step.why_not));
    }
  }
  return {};
}

// Returns the union of all blast radii. It omits the count of impaired node pairs, as experiments run one at a time.
BlastRadius blast_of_all(const std::vector<CatalogueEntry>& experiments, const Cluster& cluster) {
  std::set<std::string> zones, systems, evicting;
  std::set<NodeId> nodes, killed;
  for (const CatalogueEntry& experiment : experiments) {
    zones.insert(experiment.blast->zones_cut.begin(), experiment.blast->zones_cut.end());
    nodes.insert(experiment.blast->nodes_impaired.begin(), experiment.blast->nodes_impaired.end());
    killed.insert(experiment.blast->nodes_killed.begin(), experiment.blast->nodes_killed.end());
    evicting.insert(experiment.blast->evicting.begin(), experiment.blast->evicting.end());
    systems.insert(experiment.blast->quorum_at_risk.begin(), experiment.blast->quorum_at_risk.end());
  }
  BlastRadius blast;
  for (const Zone& zone : cluster.zones) {
    if (zones.contains(zone.name)) blast.zones_cut.push_back(zone.name);
  }
  blast.nodes_impaired.assign(nodes.begin(), nodes.end());
  blast.quorum_at_risk.assign(systems.begin(), systems.end());
  blast.nodes_killed.assign(killed.begin(), killed.end());
  blast.evicting.assign(evicting.begin(), evicting.end());
  return blast;
}

Result<Cluster> cluster_of_day(const GameDay& day, const ClusterLimits& flags) {
  ZQ_TRY(Cluster cluster, find_cluster(seen_from(day, day.cluster)));
  ZQ_RETURN_IF_ERROR(add_limit_flags(cluster, flags));
  for (const GameDayExperiment& listed : day.experiments) {
    if (listed.survive) ZQ_RETURN_IF_ERROR(declare_stores(store_names(*listed.survive), cluster));
  }
  cluster.service_options.follows_customers =
      std::ranges::any_of(day.experiments, [](const GameDayExperiment& listed) { return listed.survive.has_value(); });
  ZQ_RETURN_IF_ERROR(add_workloads(cluster));
  return cluster;
}

std::string describe_window(const WindowAnswer& window, const GameDay& day) {
  const std::string when = window.changes ? local_time(day, *window.changes) : "";
  if (window.open) return "Inside an allowed window now" + (when.empty() ? "" : ", until " + when);
  return fmt::format("Cannot run now: {}{}", window.why, when.empty() ? "" : "; the next window opens " + when);
}

}  // namespace

std::string seen_from(const GameDay& day, const std::string& name) {
  return names_a_file(name) ? (fs::path(day.path).parent_path() / name).string() : name;
}

std::string game_day_file(const std::string& name) {
  const auto shipped = shipped_files("gamedays");
  const auto known = shipped.find(name);
  return known == shipped.end() ? name : known->second;
}

Result<GameDay> read_trusted_game_day(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  return read_game_day(path);
}

Result<PlannedGameDay> plan_game_day(const std::string& file, const ClusterLimits& flags) {
  PlannedGameDay planned;
  ZQ_TRY(planned.day, read_trusted_game_day(game_day_file(file)));
  const GameDay& day = planned.day;
  ZQ_TRY(planned.cluster, referred_from(day.path, cluster_of_day(day, flags)));
  ZQ_RETURN_IF_ERROR(check_systems(planned.cluster));
  ZQ_RETURN_IF_ERROR(check_guards(day, planned.cluster));
  for (const GameDayExperiment& listed : std::exchange(planned.day.experiments, {}))
    ZQ_RETURN_IF_ERROR(add_listed_experiments(planned, listed));
  planned.lasts -= day.experiments.back().pause;
  planned.blast = blast_of_all(planned.experiments, planned.cluster);
  return planned;
}

std::vector<Nanos> lengths_of(const PlannedGameDay& planned) {
  std::vector<Nanos> lengths;
  std::ranges::transform(planned.experiments, std::back_inserter(lengths), &CatalogueEntry::lasts);
  return lengths;
}

Nanos first_lasts(const std::string& file) {
  const auto planned = plan_game_day(file);
  return planned ? planned->experiments.front().lasts : Nanos{};
}

Status check_lengths(const PlannedGameDay& planned, std::chrono::sys_seconds now) {
  const GameDay& day = planned.day;
  const auto longest = std::ranges::max_element(planned.experiments, {}, &CatalogueEntry::lasts);
  ZQ_TRY(const WindowAnswer any, may_run(day, now));
  ZQ_TRY(const WindowAnswer enough, may_run(day, now, longest->lasts));
  if (enough.open || enough.changes || !(any.open || any.changes)) return {};
  const auto index = static_cast<std::size_t>(longest - planned.experiments.begin());
  return fail(ErrorCode::kInput, "{}: '{}' takes about {}, and no [[allowed]] time window is open for that long",
              day.experiments[index].position.to_string(), longest->experiment.title, format_duration(longest->lasts));
}

std::vector<SurviveAnswer> read_answers(const PlannedGameDay& planned, const GameDayRecord& record,
                                        const Store& store) {
  // The record may be that of an interrupted game day, whose file has changed since.
  if (!std::ranges::equal(record.experiments, planned.day.experiments, {}, &GameDayExperimentRecord::name,
                          &GameDayExperiment::run))
    return {};
  std::map<std::string, SurviveAnswer, std::greater<>> by_level;
  for (const GameDayStep& step : planned.steps) {
    SurviveAnswer& answer = by_level[step.spec.level()];
    answer.spec.regions = step.spec.regions;
    answer.spec.failover = step.spec.failover;
    answer.spec.accepts_probes |= step.spec.accepts_probes;
    const std::optional<RunId> run = step.experiment ? record.experiments[*step.experiment].run : std::nullopt;
    if (run && add_step_run(planned.cluster, step, store, *run, answer)) continue;
    answer.steps.emplace_back(StepResult{step}).why_not = step.why_not;
  }
  std::vector<SurviveAnswer> all;
  for (auto& [level, answer] : by_level) {
    if (complete_answer(planned.cluster, answer)) all.push_back(std::move(answer));
  }
  return all;
}

std::string describe(const PlannedGameDay& planned, const WindowAnswer& window) {
  const GameDay& day = planned.day;
  std::string text = fmt::format("{} on cluster {}: {}, about {}\n\n", day.title, planned.cluster.name,
                                 plural(day.experiments.size(), "experiment"), format_duration(planned.lasts));
  if (!day.owners.empty()) text.insert(text.size() - 1, fmt::format("Owners: {}\n", fmt::join(day.owners, ", ")));
  bool assumes_bounds = false;
  for (std::size_t i = 0; i < day.experiments.size(); ++i) {
    const GameDayExperiment& experiment = day.experiments[i];
    const CatalogueEntry& entry = planned.experiments[i];
    text += fmt::format("{:3}  {}\n", i + 1, entry.experiment.title);
    text += fmt::format("     {}; {}\n", format_duration(entry.lasts), describe_blast(entry));
    if (!experiment.hypothesis.empty()) text += fmt::format("     expected: {}\n", experiment.hypothesis);
    if (experiment.pause > Nanos{0} && i + 1 < day.experiments.size()) {
      text += fmt::format("     then a pause of {}\n", format_duration(experiment.pause));
    }
    assumes_bounds = assumes_bounds || !entry.assumed_bounds.empty();
  }
  text +=
      "\nBlast radius of all experiments (they run one at a time)\n" + describe_radius(planned.blast, planned.cluster);
  if (!day.guards.empty()) {
    text += "\nGuards (a violation prevents the start or ends the game day)\n";
    for (const GameDayGuard& guard : day.guards) {
      text += fmt::format(
          "  {}{}{}\n", guard.title, guard.title == guard.holds.text() ? "" : ": " + guard.holds.text(),
          guard.for_ > Nanos{0} ? fmt::format("; may be violated for {}", format_duration(guard.for_)) : "");
    }
  }
  for (const std::string& warning : planned.self_defeating) text += "\n" + warning + "\n";
  text += "\n" + describe_window(window, day) + "\n";
  if (!assumes_bounds) return text;
  return text + fmt::format("Durations assume {}s for each limit derived from the cluster's timeouts\n", kAssumedBound);
}

nlohmann::json as_json(const PlannedGameDay& planned, const WindowAnswer& window) {
  const GameDay& day = planned.day;
  auto experiments = nlohmann::json::array();
  for (std::size_t i = 0; i < day.experiments.size(); ++i) {
    nlohmann::json entry = as_json(planned.experiments[i], true);
    entry["hypothesis"] = day.experiments[i].hypothesis;
    entry["pause_seconds"] = to_seconds(day.experiments[i].pause);
    experiments.push_back(std::move(entry));
  }
  const nlohmann::json changes =
      window.changes ? nlohmann::json(local_time(day, *window.changes)) : nlohmann::json(nullptr);
  return {{"title", day.title},
          {"owners", day.owners},
          {"schedule", day.schedule},
          {"cluster", planned.cluster.name},
          {"seconds", to_seconds(planned.lasts)},
          {"experiments", std::move(experiments)},
          {"zones_cut", planned.blast.zones_cut},
          {"nodes_impaired", planned.blast.nodes_impaired.size()},
          {"quorum_at_risk", planned.blast.quorum_at_risk},
          {"self_defeating", planned.self_defeating},
          {"may_run", window.open},
          {"why_not", window.open ? "" : window.why},
          {"changes_local", changes}};
}

}  // namespace zq
