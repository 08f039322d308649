#include "controller/run/predicted_waiting.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "controller/check/placement_model.h"
#include "controller/plan/evaluate.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/registry.h"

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

Result<AppPrediction> predict_from_facts(const RunContext& run, const std::set<std::string>& zones) {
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
  const Prediction prediction = predict_loss(run.cluster, facts, zones);
  std::vector<std::string> unknown = facts.missing;
  unknown.insert(unknown.end(), prediction.unknown.begin(), prediction.unknown.end());
  if (!unknown.empty()) return fail(ErrorCode::kUnavailable, "{}", fmt::join(unknown, "; "));
  // Only apps in the cluster file are measured and counted here, although all apps use capacity.
  AppPrediction total;
  for (const auto& [key, app] : prediction.apps) {
    for (const AppSpec& watched : run.cluster.apps) {
      if (watched.system != key.first || !is_app(key.second, watched)) continue;
      total.waiting += app.waiting;
      total.moved += app.moved;
    }
  }
  return total;
}

// A system file reports no resources, but how many instances fit.
Result<AppPrediction> predict_from_room(const RunContext& run, const std::set<std::string>& zones) {
  double lost = 0;
  std::map<std::string, double> room;  // by the node that reports it
  for (const Series& series : run.hub.series().recent()) {
    const std::optional<double> value = series.at(run.clock.now());
    if (!value) continue;
    const bool is_lost = zones.contains(label_of(series, "zone"));
    if (series.signal == signals::kAppAnswers && is_lost) lost += *value;
    if (series.signal == signals::kAppRoom && !is_lost) room[label_of(series, "seen_by")] += *value;
  }
  if (room.empty()) {
    return fail(ErrorCode::kUnavailable, "{} has no data, as when the app has constraints or shares its nodes",
                signals::kAppRoom);
  }
  AppPrediction total;
  total.moved = static_cast<unsigned>(std::min(lost, std::ranges::min(std::views::values(room))));
  total.waiting = static_cast<unsigned>(lost) - total.moved;
  return total;
}

}  // namespace

Status predict_waiting(const RunContext& run, const Plan& plan) {
  if (!uses_predicted_counts(run.experiment)) return {};
  const std::set<std::string> zones(plan.blast.zones_cut.begin(), plan.blast.zones_cut.end());
  const bool has_system_file = std::ranges::any_of(run.cluster.apps, [&](const AppSpec& app) {
    const SystemKind* const kind = find_kind(run.cluster.find_system(app.system)->kind);
    return kind != nullptr && kind->file != nullptr;
  });
  const Result<AppPrediction> total = has_system_file ? predict_from_room(run, zones) : predict_from_facts(run, zones);
  if (!total) {
    return fail(total.error().code,
                "cannot compute predicted_waiting (the app instances that will not fit into the remaining zones): {}; "
                "no fault was injected",
                total.error().message);
  }
  run.records.update([&](RunRecord& record) {
    record.variables[kPredictedWaiting] = total->waiting;
    record.variables[kPredictedReplacements] = total->waiting + total->moved;
  });
  run.log.event(EventKind::kBound, fmt::format("{} = {}: instances in {} that do not fit into the free capacity of the "
                                               "other zones (first-fit decreasing)",
                                               kPredictedWaiting, total->waiting, fmt::join(zones, ", ")));
  return {};
}

}  // namespace zq
