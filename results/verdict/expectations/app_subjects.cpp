#include "results/verdict/expectations/app_subjects.h"

#include <algorithm>

#include "agent/base/list.h"

namespace zq {
namespace {

bool awaits_rescheduling(const Expectation& expectation) {
  if (!expectation.within) return false;
  const std::vector<std::string> bounds = expectation.within->variables();
  return contains(bounds, "reschedule_max") || contains(bounds, "reschedule_new_leader_max");
}

// Returns the apps whose instances have no port to query. The scheduler cannot know whether they run on a lost node.
std::set<std::string> apps_without_queries(std::span<const Series> all) {
  std::set<std::string> apps;
  for (const Series& series : all) {
    if (series.signal == signals::kAppAnswers && series.labels.contains("source")) apps.insert(series.labels.at("app"));
  }
  return apps;
}

}  // namespace

std::set<std::string> apps_named(const Expression& condition) {
  std::set<std::string> names;
  for_each_node(condition.root(), [&](const ExprNode& node) {
    const auto* const aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr) return;
    for (const LabelMatcher& matcher : aggregate->matchers) {
      if (matcher.label == "app") names.insert(matcher.value);
    }
  });
  return names;
}

std::optional<std::vector<std::string>> subjects_of(const Expectation& expectation, const JudgeContext& context,
                                                    std::span<const Series> series) {
  const Expression& condition = expectation.condition;
  if (context.apps.empty() || condition.empty()) return std::nullopt;
  const std::vector<std::string> used = condition.signals();
  const auto is_about_apps = [](const std::string& signal) { return signals::kAppFamily.has(signal); };
  // That variable is a total of all apps.
  const bool is_total = contains(condition.variables(), "predicted_waiting");
  if (std::ranges::none_of(used, is_about_apps) || is_total || !apps_named(condition).empty()) return std::nullopt;

  std::vector<std::string> subjects;
  const auto of_canaries = context.variables.find("replicas");
  if (of_canaries != context.variables.end() && of_canaries->second > 0) subjects.emplace_back();
  const auto unqueried = contains(used, signals::kAppAnswers) ? apps_without_queries(series) : std::set<std::string>();
  for (const PlannedApp& app : context.apps) {
    if (!unqueried.contains(app.name) && (app.is_replaced || !awaits_rescheduling(expectation)))
      subjects.push_back(app.name);
  }
  // What the condition says about other signals must still be judged.
  if (subjects.empty() && !std::ranges::all_of(used, is_about_apps)) return std::nullopt;
  return subjects;
}

}  // namespace zq
