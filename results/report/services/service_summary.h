// What the reports state about a run's services. It is a part of the ReportModel.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "results/diagnosis/diagnosis_text.h"
#include "results/report/services/write_summary.h"
#include "results/report/table.h"
#include "results/verdict/services/objective.h"

namespace zq {

struct RunReport;  // results/report/run_report.h

struct StageRow {
  StageResult result;
  bool is_expected = false;           // the objective was not met, and the experiment allows that
  std::set<std::string> lost_zones;   // those in which no client counts; "" is the controller
  std::string when;                   // "without zone a", "after the heal"
  std::string failed, recovery, p99;  // "38 of 1,200", "2.9 s", "14 ms"
  std::string evidence;

  [[nodiscard]] Style style() const;  // of `recovery`
  // Returns the cells as one line.
  [[nodiscard]] std::string text() const;
};

struct ServiceSummary {
  PlannedService service;
  std::string heading;  // the name and the objective
  std::vector<StageRow> rows;
  double rate = 0;  // the requests a second that were sent and counted during the faults
  WriteSummary writes = {};
  WriteResult write_counts = {};
};

// Returns "a, b and c", or "a, b, c, d and 7 more".
[[nodiscard]] std::string some_names(std::vector<std::string> names);

[[nodiscard]] std::vector<ServiceSummary> summarize_services(const RunReport& report);
// Returns the sentences on its wrong writes as one remark.
[[nodiscard]] std::string write_remark(const ServiceSummary& summary);
// Returns sentences on wrong writes, on expected outages, and on connections that hung.
[[nodiscard]] std::vector<std::string> service_remarks(const RunReport& report,
                                                       std::span<const ServiceSummary> services);

// Renders the heading and a table of the worst `most_rows` stages, or nothing if there is no stage.
[[nodiscard]] std::string render_service(const RunReport& report, const ServiceSummary& summary, std::size_t most_rows);
// Returns the key "report.services" of results/run.schema.json.
[[nodiscard]] nlohmann::json service_summaries_json(std::span<const ServiceSummary> services);
// Returns the requests of each service and zone over time: `Traffic` in web/src/data.ts.
[[nodiscard]] nlohmann::json traffic_for_page(const RunReport& report);

// Renders each of the failure_briefs() after an empty line.
[[nodiscard]] std::string render_first_suspects(std::span<const ExplainedFailure> failures, std::size_t width);

}  // namespace zq
