// What the reports state about a run's workloads: the verdicts on their pods and on their services, taken together.
#pragma once

#include "results/report/services/service_summary.h"
#include "results/verdict/workloads/readiness.h"

namespace zq {

struct AppSummary {
  enum class Standing { kSurvived, kUndecided, kFailed };  // from the best to the worst

  AppResult result;
  Standing standing = Standing::kUndecided;
  // Under the worst fault: how long its requests failed, or it lacked ready pods, whichever is longer.
  Nanos outage{};
  std::string cell = {};                  // "ok", "errors for 48 s", "DOWN 137 s"
  std::vector<std::string> details = {};  // the evidence of its verdicts that did not hold

  [[nodiscard]] Style style() const;
  // Returns "requests", "probe", "lease", "endpoints", "pod status", "health check" or "task status".
  [[nodiscard]] std::string judged_by() const;
  // Returns its Services and Leases under the worst fault.
  [[nodiscard]] std::map<AppDuty, DutyStage> duties() const;
  // Returns the text and the style of one of these: "ready", "down for 22 s", "DOWN 73 s", "empty" or "undecided".
  [[nodiscard]] std::pair<std::string, Style> cell_of(const AppDuty& duty) const;
};

// `is_sound` is whether the run reached its end with proven faults. Otherwise no workload has survived.
[[nodiscard]] std::vector<AppSummary> summarize_apps(const RunReport& report, std::span<const ServiceSummary> services,
                                                     bool is_sound);

// Returns sentences on what the measurements of these workloads cannot show.
[[nodiscard]] std::vector<std::string> app_caveats(std::span<const AppSummary> apps);

// Renders a table of the workloads, or nothing if none was judged.
[[nodiscard]] std::string render_apps(const RunReport& report, std::span<const AppSummary> apps);
// Returns the key "report.workloads" of results/run.schema.json.
[[nodiscard]] nlohmann::json app_summaries_json(std::span<const AppSummary> apps);

}  // namespace zq
