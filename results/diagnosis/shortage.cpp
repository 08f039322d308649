#include "results/diagnosis/shortage.h"

#include <algorithm>

#include "experiments/format/expression/expression.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

// A pattern is taken to match.
bool may_select_app(const AggregateExpr& aggregate, const std::string& app) {
  return std::ranges::none_of(aggregate.matchers, [&](const LabelMatcher& matcher) {
    return matcher.label == "app" && matcher.op == (matcher.value == app ? MatchOp::kNotEqual : MatchOp::kEqual);
  });
}

bool mentions_replicas(const ExprNode& root) {
  bool mentions = false;
  for_each_node(root, [&](const ExprNode& node) {
    const auto* const variable = std::get_if<VariableExpr>(&node.value);
    if (variable != nullptr && ("." + variable->name).ends_with(".replicas")) mentions = true;
  });
  return mentions;
}

// A missing replacement explains neither a surplus nor that running instances stopped.
bool demands_instances(const ExprNode& node, const std::string& app) {
  if (const auto* const all = std::get_if<AndExpr>(&node.value))
    return std::ranges::any_of(all->operands, [&](const ExprPtr& part) { return demands_instances(*part, app); });
  const auto* const comparison = std::get_if<CompareExpr>(&node.value);
  if (comparison == nullptr) return false;
  const auto* const counted = std::get_if<AggregateExpr>(&comparison->left->value);
  if (counted == nullptr || !may_select_app(*counted, app)) return false;
  if (counted->signal == signals::kAppWaiting) return true;
  return (comparison->op == CompareOp::kEqual || comparison->op == CompareOp::kGreaterEqual) &&
         mentions_replicas(*comparison->right);
}

// Returns when the expectation was violated or its bound ran out, whichever came first.
std::optional<std::int64_t> instant_of_refutation(const RecordedRun& recorded, const Check& refuted) {
  const auto phase = std::ranges::find(recorded.phases, refuted.during, &PhaseRecord::name);
  if (refuted.kind == CheckKind::kAlways || !refuted.bound || phase == recorded.phases.end() || !phase->from_mono_ns)
    return refuted.at_mono_ns;
  const std::int64_t deadline = *phase->from_mono_ns + from_seconds(*refuted.bound).count();
  return std::min(deadline, refuted.at_mono_ns.value_or(deadline));
}

}  // namespace

std::vector<FailureScene> shortage_scenes(const RecordedRun& recorded, const Check& refuted) {
  const std::optional<std::int64_t> at = instant_of_refutation(recorded, refuted);
  if (!at || refuted.kind == CheckKind::kNever || !recorded.run.fault_mono_ns) return {};
  const auto phase = std::ranges::find_if(
      recorded.phases, [&](const PhaseRecord& of) { return of.until_mono_ns && *of.until_mono_ns > *at; });
  const Result<Expression> condition = Expression::parse_condition(refuted.condition, {});
  if (phase == recorded.phases.end() || !condition) return {};
  const MonoTime until = mono_from_ns(*phase->until_mono_ns);
  const std::vector<ServiceStage> stages = service_stages(
      recorded.plan.faults, mono_from_ns(*recorded.run.fault_mono_ns), mono_from_ns(recorded.healed_mono_ns()), until);
  const auto stage = std::ranges::upper_bound(stages, mono_from_ns(*at), {}, &ServiceStage::until);
  if (stage == stages.end()) return {};

  std::set<std::string> apps;
  for (const InstanceRecord& instance : recorded.instances.all) apps.insert(instance.apps.begin(), instance.apps.end());
  // `replicas` counts only canaries. The workloads have verdicts of their own.
  for (const PlannedApp& workload : recorded.plan.apps) apps.erase(workload.name);
  std::vector<FailureScene> scenes;
  for (const std::string& app : apps) {
    if (!demands_instances(condition->root(), app)) continue;
    scenes.push_back({.index = InstanceIndex(recorded.instances),
                      .service = app,
                      .stage = *stage,
                      .from = mono_from_ns(*at),
                      .until = stage->until,
                      .apps = {app},
                      .lacks_instances = true});
    scenes.back().backends = scenes.back().index.of_apps(scenes.back().apps);
  }
  return scenes;
}

}  // namespace zq
