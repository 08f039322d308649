// What a scheduler reports about a workload. Times are in seconds since T, as in shop_traffic.h.
#pragma once

#include "results/verdict/workloads/app_verdict.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq::test {

using AppChanges = std::vector<std::pair<double, std::optional<double>>>;

// Returns a series that is `before` until the first change. Its labels default to the app "cart", seen by "api".
inline Series app_series(const char* signal, Labels labels, double before, const AppChanges& changes = {}) {
  labels.emplace("app", "cart");
  labels.emplace("seen_by", "api");
  Series made{signal, std::move(labels), std::chrono::seconds(1), {}};
  made.segments.push_back({shop_time(-10), shop_time(1000), before});
  for (const auto& [second, value] : changes) {
    made.segments.back().last = shop_time(second);
    made.segments.push_back({shop_time(second), shop_time(1000), value});
  }
  return made;
}

inline Series pods_ready_on(const std::string& node, double before, const AppChanges& changes = {}) {
  return app_series(signals::kAppReady, Labels{{"node", node}}, before, changes);
}

inline PlannedApp planned_workload(const std::string& name) {
  return {.name = name, .recover_within = std::chrono::seconds(30), .return_within = std::chrono::seconds(40)};
}

}  // namespace zq::test
