#include "controller/run/predicted_waiting.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "controller/check/placement_model.h"
#include "controller/plan/evaluate.h"
#include "controller/systems/kubernetes/canary.h"

namespace zq {
namespace {

// Returns whether `reported` is the app's name, such as "web", or a path that ends in it, or its Kubernetes workload:
// "Deployment shop/web".
bool is_app(const std::string& reported, const AppSpec& app) {
  if (!app.owner.name.empty() && app.name_space.empty()) return reported == app.owner.name;  // a path in Marathon
  if (!app.owner.name.empty())
    return reported == fmt::format("{} {}/{}", app.owner.kind, app.name_space, app.owner.name);
  if (!app.name_space.empty())
    return reported.ends_with(fmt::format(" {}/{}", app.name_space, kubernetes::workload_name(app)));
  return reported == app.name || reported.ends_with("/" + app.name);
}

}  // namespace

Status predict_waiting(const RunContext& run, const Plan& plan) {
  if (!uses_prediction(run.experiment)) return {};
  Facts facts;
  run.hub.systems().add_facts(facts);
  for (const Platform* const platform : run.platforms)
    ZQ_RETURN_IF_ERROR(platform->add_facts(run.cluster, &run.site, run.stop, facts));
  for (const AppSpec& app : run.cluster.apps) {
    const auto is_read = [&](const AppFacts& candidate) { return is_app(candidate.id, app) && !candidate.incomplete; };
    const auto found = std::ranges::find_if(facts.apps, is_read);
    if (found == facts.apps.end()) {
      facts.missing.push_back(
          fmt::format("{} reports no workload named '{}', or a malformed one", app.system, app.name));
    } else if (found->reschedules) {
      for (const std::string& why : found->unknown) facts.missing.push_back(fmt::format("{}: {}", app.name, why));
    }
  }
  const std::set<std::string> zones(plan.blast.zones_cut.begin(), plan.blast.zones_cut.end());
  const Prediction prediction = predict_loss(run.cluster, facts, zones);
  std::vector<std::string> unknown = facts.missing;
  unknown.insert(unknown.end(), prediction.unknown.begin(), prediction.unknown.end());
  if (!unknown.empty()) {
    return fail(ErrorCode::kUnavailable,
                "cannot compute predicted_waiting (the app instances that will not fit into the remaining zones): {}; "
                "no fault was injected",
                fmt::join(unknown, "; "));
  }
  // Only apps in the cluster file are measured and counted here, although all apps use capacity.
  unsigned waiting = 0, moved = 0;
  for (const auto& [key, app] : prediction.apps) {
    for (const AppSpec& watched : run.cluster.apps) {
      if (watched.system != key.first || !is_app(key.second, watched)) continue;
      waiting += app.waiting;
      moved += app.moved;
    }
  }
  run.records.update([&](RunRecord& record) {
    record.variables[kPredictedWaiting] = waiting;
    record.variables[kPredictedReplacements] = waiting + moved;
  });
  run.log.event(EventKind::kBound, fmt::format("{} = {}: instances in {} that do not fit into the free capacity of the "
                                               "other zones (first-fit decreasing)",
                                               kPredictedWaiting, waiting, fmt::join(zones, ", ")));
  return {};
}

}  // namespace zq
