#include "controller/survive/survive_plan.h"

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/campaign/catalogue.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/services.h"
#include "controller/run/offline_plan.h"
#include "controller/verify/never_lost.h"

namespace zq {
namespace {

constexpr std::size_t kSparedHostsShown = 5;

// Adds the step's time to `length`.
Result<std::string> describe_survive_step(const SurviveStep& step, const Cluster& cluster, const LiveReading* reading,
                                          Nanos& length) {
  ZQ_TRY(CatalogueEntry entry, plan_entry(step.experiment, cluster));
  if (reading == nullptr) length += entry.lasts;
  if (reading == nullptr) return fmt::format("  {} ({})\n", step.experiment.title, describe_blast(entry));
  const PlanAssumptions given{reading->variables,   {}, reading->inventories, reading->pods, reading->voters,
                              reading->name_servers};
  ZQ_TRY(const OfflinePlan live, plan_offline(step.experiment, cluster, given));
  ZQ_RETURN_IF_ERROR(check_control_path(cluster, live.plan, reading->control));
  entry.blast = live.plan.blast;
  length += live.plan.phases.back().until - live.plan.phases.front().from;
  std::string text = fmt::format("  {} for {} ({})\n", step.experiment.title, format_duration(live.plan.fault_end()),
                                 describe_blast(entry));
  for (const std::string& line : describe_harm_to_pods(live.plan.blast)) text += "    " + line + "\n";
  const Findings spared = assess_never_lost(cluster, live.plan, reading->pods.placement, /*whole_zones=*/true);
  if (const auto hosts = spared.texts(FindingEffect::kNote); !hosts.empty())
    text += "    never lost: " + join_first(hosts, kSparedHostsShown) + "\n";
  for (const std::string& line : spared.texts(FindingEffect::kInconclusive)) text += "    " + line + "\n";
  return text;
}

std::string describe_survive_clients(const Cluster& cluster, Nanos length) {
  std::string text;
  const std::vector<PlannedService> services = plan_services(cluster, {});
  double probe_rate = 0;
  for (std::size_t i = 0; i < services.size(); ++i) {
    if (cluster.services[i].is_probe) {
      probe_rate += services[i].rate();
    } else {
      text += describe_clients(cluster.services[i], services[i], length);
    }
  }
  if (probe_rate > 0)
    text += fmt::format("Clients send {:g} readiness probes a second through the Services.\n", probe_rate);
  return text;
}

}  // namespace

Result<std::string> describe_survive_plan(const SurvivePlan& plan, const Cluster& cluster, const LiveReading* reading) {
  std::string text = fmt::format("{} of each of these on {}:\n", plural(plan.repeat, "run"), cluster.name);
  std::optional<Error> refusal;
  Nanos length{};
  for (const SurviveStep& step : plan.steps) {
    Result<std::string> lines = describe_survive_step(step, cluster, reading, length);
    if (lines) {
      text += *lines;
      continue;
    }
    Error error =
        std::move(lines).error().with_context(fmt::format("cannot test {} {}", plan.spec.level(), step.place));
    if (!refusal) {
      refusal = std::move(error);
    } else if (reading != nullptr) {
      refusal->message += "\n" + error.message;  // each zone has other pods to name
    }
  }
  if (refusal) return tl::unexpected(*std::move(refusal));
  if (reading == nullptr) {
    text += fmt::format("Each lasts for the services' time to recover, plus at least {}.\n",
                        format_duration(plan.spec.measure));
  }
  if (!plan.compares && !cluster.systems.empty())
    text += "If none hits the leader of a system, the one that then has it is repeated.\n";
  if (plan.spec.fault != SurviveSpec::kSlow)
    text += "The lost nodes are also unreachable from outside, as for SSH, except through an [[exempt]].\n";
  return text + describe_survive_clients(cluster, plan.repeat * length);
}

SeriesPlan::ChooseRun steps_for_leaders(const SurvivePlan& plan, const Store& store) {
  return [&plan, &store,
          tried = std::set<std::string>()](const RunSeries& series) mutable -> Result<std::optional<std::size_t>> {
    ZQ_TRY(const Survival survival, read_survival(plan, series, store));
    if (survival.verdict() != RunVerdict::kPassed) return std::nullopt;
    const std::set<std::string> systems = survival.leaders_never_lost();
    for (const auto& [system, node] : std::ranges::max_element(survival.runs, {}, &SurvivalRun::id)->last_leaders) {
      for (const SurvivalRun& run : survival.runs) {
        if (!systems.contains(system) || !run.nodes.contains(node) || !tried.insert(system).second) continue;
        return static_cast<std::size_t>(std::ranges::find(plan.steps, run.place, &SurviveStep::place) -
                                        plan.steps.begin());
      }
    }
    return std::nullopt;
  };
}

Result<Survival> read_survival(const SurvivePlan& plan, const RunSeries& series, const Store& store) {
  const Cluster& cluster = series.entries().front().request.target.cluster();
  Survival survival{.spec = plan.spec, .cluster = cluster.name, .services = names_of(cluster.services)};
  if (cluster.has_file) survival.cluster_file = cluster.path;
  for (const Zone& zone : cluster.zones) {
    if (zone.name == kNeverLostZone) continue;
    survival.zones.push_back(zone.name);
    const std::string& place = plan.spec.regions ? zone.region : zone.name;
    if (std::ranges::count(plan.steps, place, &SurviveStep::place) == 0) add_once(survival.skipped, place);
  }
  for (const SeriesEntry& entry : series.entries()) {
    const std::string& place = plan.steps[entry.position].place;
    for (const SeriesRun& done : entry.runs) {
      ZQ_TRY(const RunReport report, RunReport::load(store, done.outcome.id));
      survival.runs.push_back(SurvivalRun::of(place, report));
    }
    if (entry.done < plan.repeat + entry.extra) survival.runs.push_back({.place = place});
  }
  return survival;
}

}  // namespace zq
