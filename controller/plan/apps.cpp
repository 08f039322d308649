#include "controller/plan/apps.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/services.h"
#include "results/verdict/expectations/app_subjects.h"

namespace zq {
namespace {

// Others wait until the lost pod is gone, which needs its kubelet. An unknown kind gets the stricter test.
constexpr std::array kReplacedKinds{"Deployment", "ReplicaSet",        "ReplicationController", "Rollout",
                                    "",           AppOwner::kGroupApp, AppOwner::kGroupPod};

// Returns whether an experiment that expects an outage states by itself what becomes of the app after the heal.
bool states_its_end(const Experiment& experiment, const std::string& app) {
  return experiment.expects_outage && std::ranges::any_of(experiment.expectations, [&](const Expectation& expectation) {
           return expectation.during == experiment.phases.back().name &&
                  apps_named(expectation.condition).contains(app);
         });
}

}  // namespace

bool keeps_replica_count(const AppOwner& owner) { return contains(kReplacedKinds, owner.kind); }

std::vector<PlannedApp> plan_apps(const Cluster& cluster, const Experiment& experiment,
                                  const std::map<std::string, double>& variables) {
  std::vector<PlannedApp> apps;
  for (const AppSpec& spec : cluster.apps) {
    if (spec.is_canary()) continue;
    PlannedApp app{.name = spec.name,
                   .kind = spec.owner.kind,
                   .name_space = spec.name_space,
                   .is_replaced = keeps_replica_count(spec.owner) && !spec.is_never_replaced,
                   .is_per_node = spec.owner.kind == "DaemonSet",
                   .no_requests = spec.no_requests,
                   .must_return = !states_its_end(experiment, spec.name),
                   .needs_majority = spec.needs_majority,
                   .stand_ins = spec.stand_ins,
                   .stale_balancers = spec.stale_balancers,
                   .has_health_check = spec.health_delay > Nanos{},
                   .is_shared = spec.is_shared};
    for (const ServiceSpec& service : cluster.services) {
      if (!contains(service.apps, spec.name)) continue;
      app.services.push_back(service.name);
      app.has_own_requests |= !service.is_probe;
      app.has_sole_service |= service.apps.size() == 1;
    }
    app.recover_within = app_recovery_time(cluster, spec, variables).value_or(Nanos{});
    const BoundLookup bound{variables};
    app.return_within = app.recover_within + from_seconds(bound("reregister_max"));
    if (experiment.expects_replacements && app.is_replaced)
      app.replace_within =
          from_seconds(bound("unreachable_max") + BoundLookup{variables, spec.name}("reschedule_max")) +
          spec.health_delay;
    apps.push_back(std::move(app));
  }
  return apps;
}

std::string describe_planned_apps(const Plan& plan) {
  std::string text;
  for (const PlannedApp& app : plan.apps) {
    text += fmt::format("  {}: needs a ready {} on {} surviving node{}\n", app.name, app.unit(),
                        app.is_per_node ? "each" : "a", app.replace_within ? ", and replacements" : "");
  }
  return text;
}

}  // namespace zq
