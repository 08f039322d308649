#include "controller/run/offline_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <optional>

#include "controller/plan/evaluate.h"
#include "controller/plan/services.h"
#include "controller/plan/targets.h"
#include "controller/run/own_machine.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/described/system_file.h"
#include "controller/systems/registry.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

using FindLeader = std::function<Result<NodeId>(const std::string& system)>;

Result<OfflinePlan> plan_with(const Experiment& experiment, const Cluster& cluster,
                              std::map<std::string, double> variables, FindLeader leader,
                              const PlanAssumptions& given = {}) {
  for (const AppSpec& app : cluster.apps) {
    const SystemKind* const kind = find_kind(cluster.find_system(app.system)->kind);
    if (kind == nullptr || kind->file == nullptr || kind->file->has_signal(signals::kAppRoom) ||
        !uses_predicted_counts(experiment))
      continue;
    return fail(RefusalCode::kNeedsNotMet, "{}: {} needs the capacity of the nodes, but the system file of {} lacks {}",
                experiment.path, kPredictedWaiting, app.system, signals::kAppRoom);
  }
  OfflinePlan result;
  // `replicas` is the total of all apps. Set it first, because the loop below sets unknown variables to kAssumedBound.
  for (const AppSpec& app : cluster.apps) variables["replicas"] += app.replicas;
  add_recovery_bound(cluster, variables);
  for (const Phase& phase : experiment.phases) {
    for (const std::string& name : phase.lasts.variables()) {
      if (variables.emplace(name, kAssumedBound).second) result.assumed_bounds.push_back(name);
    }
  }
  const LiveCluster live{.leader = std::move(leader)};
  ZQ_TRY(result.plan, make_plan({.cluster = cluster,
                                 .experiment = experiment,
                                 .variables = std::move(variables),
                                 .live = &live,
                                 .inventories = given.inventories,
                                 .controller = own_node(given.inventories),
                                 .pods = given.pods,
                                 .voters = given.voters,
                                 .name_servers = given.name_servers}));
  return result;
}

Result<NodeId> named_leader(const Cluster& cluster, const PlanAssumptions& given, const std::string& system) {
  const auto named = given.leaders.find(system);
  if (named == given.leaders.end()) {
    return fail(ErrorCode::kInput, "cannot determine the leader of {} without the live cluster; pass --leader {}=NODE",
                system, system);
  }
  const Node* node = cluster.find_node(named->second);
  if (node == nullptr) {
    return fail(ErrorCode::kInput, "--leader: the cluster has no node '{}'", named->second);
  }
  return static_cast<NodeId>(node - cluster.nodes.data());
}

Result<NodeSet> voters_of(const Cluster& cluster, const std::string& system) {
  ZQ_TRY(const SystemSpec* spec, find_system_by(cluster, system));
  ZQ_TRY(NodeSet voters, possible_leaders(cluster, *spec));
  if (voters.empty()) {
    return fail(ErrorCode::kInput, "{}: no node in the cluster file can be the leader of this system", system);
  }
  return voters;
}

// Like plan_for_each_leader(), but returns at most `most` plans.
Result<std::vector<OfflinePlan>> plan_for_leaders(const Experiment& experiment, const Cluster& cluster,
                                                  const std::map<std::string, double>& bounds, std::size_t most) {
  std::vector<OfflinePlan> plans;
  std::optional<Error> first;
  std::size_t choices = 1;  // number of leader candidates to try; 1 until a plan needs a leader
  for (std::size_t n = 0; n < choices && plans.size() < most; ++n) {
    auto planned = plan_with(experiment, cluster, bounds, [&](const std::string& system) -> Result<NodeId> {
      ZQ_TRY(const NodeSet voters, voters_of(cluster, system));
      choices = std::max(choices, voters.size());
      return *std::next(voters.begin(), static_cast<std::ptrdiff_t>(n % voters.size()));
    });
    if (planned) {
      plans.push_back(std::move(*planned));
    } else if (!first) {
      first = planned.error();
    }
  }
  if (plans.empty()) return std::unexpected(*first);
  return plans;
}

}  // namespace

Status check_systems(const Cluster& cluster) {
  for (const SystemSpec& system : cluster.systems) {
    ZQ_RETURN_IF_ERROR(make_adapter(cluster, with_dir(system, nullptr)));
  }
  return {};
}

Status check_bound_names(const std::map<std::string, double>& given, const std::set<std::string>& used) {
  for (const auto& [name, seconds] : given) {
    if (used.contains(name)) continue;
    return fail(ErrorCode::kInput, "--bound: no phase or expectation uses '{}'; bounds in use: {}", name,
                used.empty() ? "none" : fmt::format("{}", fmt::join(used, ", ")));
  }
  return {};
}

Result<OfflinePlan> plan_offline(const Experiment& experiment, const Cluster& cluster, const PlanAssumptions& given) {
  return plan_with(
      experiment, cluster, given.bounds,
      [&](const std::string& system) { return named_leader(cluster, given, system); }, given);
}

Result<OfflinePlan> plan_for_any_leader(const Experiment& experiment, const Cluster& cluster,
                                        const std::map<std::string, double>& bounds) {
  ZQ_TRY(std::vector<OfflinePlan> plans, plan_for_leaders(experiment, cluster, bounds, 1));
  return std::move(plans.front());
}

Result<std::vector<OfflinePlan>> plan_for_each_leader(const Experiment& experiment, const Cluster& cluster) {
  return plan_for_leaders(experiment, cluster, {}, cluster.nodes.size());
}

}  // namespace zq
