#include "results/report/services/service_summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rate_text.h"
#include "results/records/rounded.h"
#include "results/report/run_report.h"
#include "results/verdict/services/service_text.h"
#include "results/verdict/services/service_verdict.h"

namespace zq {
namespace {

constexpr std::int64_t kMostTrafficSteps = 2000;  // about one for each pixel of the page

std::set<std::string> zones_without_clients(const PlannedService& service, const ServiceStage& stage) {
  std::set<std::string> zones;
  for (const PlannedClient& client : service.clients) zones.insert(client.zone);
  for (const PlannedClient& client : service.clients) {
    if (stage.counts(client.node)) zones.erase(client.zone);
  }
  return zones;
}

StageRow row_of_stage(const RunReport& report, const ServiceResult& of, const StageResult& result) {
  StageRow row{.result = result,
               .is_expected = result.outcome != ObjectiveOutcome::kMet && is_expected_outage(report.plan, of, result),
               .lost_zones = zones_without_clients(of.service, result.stage),
               .when = name_of_stage(report, result.stage),
               .failed = describe_failed({result.requests, result.failed}),
               .recovery = describe_recovery(of.service, result),
               .p99 = result.p99 ? rounded(*result.p99) : "-",
               .evidence = explain_stage(of.service, result, report.failed_requests)};
  if (of.stages.size() > 2) row.when += " at " + report.instant(to_ns(result.stage.from));
  return row;
}

// Returns the requests a second that the clients sent and that counted during the faults, if those fell short of the
// planned rate by more than their random times explain. Otherwise returns that rate.
double tested_rate(const ServiceResult& of) {
  constexpr double kLeastShare = 0.9;
  double sent = 0, seconds = 0;
  for (const StageResult& result : of.stages) {
    if (!result.stage.has_fault) continue;
    sent += static_cast<double>(result.requests);
    seconds += to_seconds(result.stage.until - result.stage.from);
  }
  const bool fell_short = sent + 1 < kLeastShare * of.service.rate() * seconds;
  return fell_short ? std::round(10 * sent / seconds) / 10 : of.service.rate();
}

nlohmann::json stage_row_json(const StageRow& row) {
  const StageResult& result = row.result;
  const auto in_ns = [](const std::optional<Nanos>& time) {
    return time ? nlohmann::json(time->count()) : nlohmann::json();
  };
  return {{"from_mono_ns", to_ns(result.stage.from)},
          {"until_mono_ns", to_ns(result.stage.until)},
          {"has_fault", result.stage.has_fault},
          {"lost_zones", row.lost_zones},
          {"outcome", to_string(result.outcome)},
          {"expected", row.is_expected},
          {"requests", result.requests},
          {"failed", result.failed},
          {"unknown", result.unknown},
          {"uncounted_requests", result.uncounted.requests},
          {"uncounted_failed", result.uncounted.failed},
          {"hanging_ns", result.hanging.count()},
          {"recovered_after_ns", in_ns(result.recovered_after)},
          {"p99_ns", in_ns(result.p99)},
          {"when", row.when},
          {"recovery", row.recovery},
          {"evidence", row.evidence}};
}

nlohmann::json write_counts_json(const WriteResult& writes) {
  return {{"acknowledged", writes.acknowledged},
          {"unread", writes.unread},
          {"lost", writes.count(WriteFlaw::kLost)},
          {"wrong", writes.wrong.size()},
          {"window_of_loss_ns", writes.window_of_loss.count()}};
}

}  // namespace

std::string some_names(std::vector<std::string> names) {
  constexpr std::size_t kMostNames = 5;
  return join_and(std::move(names), kMostNames);
}

Style StageRow::style() const {
  if (result.outcome == ObjectiveOutcome::kMet) return Style::kGood;
  return result.outcome == ObjectiveOutcome::kMissed && !is_expected ? Style::kBad : Style::kWarning;
}

std::string StageRow::text() const {
  return fmt::format("{}: {} requests failed; recovery: {}", when, failed, recovery);
}

std::vector<ServiceSummary> summarize_services(const RunReport& report) {
  std::vector<ServiceSummary> all;
  for (const ServiceResult& result : report.result.services) {
    const PlannedService& service = result.service;
    all.push_back({service,
                   fmt::format("At {}, {} must {}", describe_rate(service, tested_rate(result)), service.name,
                               describe_objective(service)),
                   {},
                   tested_rate(result),
                   summarize_writes(report, result),
                   result.writes});
    for (const StageResult& stage : result.stages) all.back().rows.push_back(row_of_stage(report, result, stage));
  }
  return all;
}

std::string write_remark(const ServiceSummary& summary) {
  return fmt::format("{}: {}.", summary.service.name, fmt::join(summary.writes.sentences, ". "));
}

std::vector<std::string> service_remarks(const RunReport& report, std::span<const ServiceSummary> services) {
  std::vector<std::string> remarks, hung;
  Nanos longest_hang{};
  for (const ServiceSummary& summary : services) {
    RequestCount expected;
    for (const StageRow& row : summary.rows) {
      if (row.is_expected) expected += {row.result.requests, row.result.failed};
      // A failure says more than this warning. After a shorter hang, even a caller without a timeout recovers in time.
      const auto& objective = summary.service.objective;
      if (row.result.outcome != ObjectiveOutcome::kMet ||
          row.result.hanging <= objective.recover_within + objective.timeout)
        continue;
      add_once(hung, summary.service.name);
      longest_hang = std::max(longest_hang, row.result.hanging);
    }
    if (expected.failed > 0 && report.failovers.empty()) {  // a failover has no other outcome
      remarks.push_back(fmt::format("EXPECTED OUTAGE: {} failed {} requests during the fault", summary.service.name,
                                    describe_failed(expected)));
    }
    const PlannedService& service = summary.service;
    if (!summary.writes.sentences.empty()) remarks.push_back(write_remark(summary));
    if (service.target.find('{') != std::string::npos && service.clients.size() < report.nodes.size()) {
      remarks.push_back(fmt::format("Note: {} was measured on {} of {} nodes; its `from` chooses them", service.name,
                                    service.clients.size(), report.nodes.size()));
    }
  }
  for (const EventRecord& event : report.events) {
    if (event.kind == EventKind::kOtherPage) remarks.push_back("Warning: " + event.text);
  }
  if (!hung.empty()) {
    remarks.push_back(fmt::format(
        "Warning: {} left connections hanging for {} or more; if your callers have no timeout, set `wait_forever`",
        some_names(std::move(hung)), rounded(longest_hang)));
  }
  return remarks;
}

std::string render_service(const RunReport& report, const ServiceSummary& summary, std::size_t most_rows) {
  if (summary.rows.empty()) return "";
  std::vector<const StageRow*> shown;
  for (const StageRow& row : summary.rows) shown.push_back(&row);
  std::ranges::stable_sort(shown, std::greater{}, [](const StageRow* row) { return stage_severity(row->result); });
  shown.resize(std::min(shown.size(), most_rows));
  std::ranges::sort(shown);  // restores the order of time
  const bool has_all = shown.size() == summary.rows.size();
  const std::string title = has_all ? "When" : fmt::format("When (worst {} of {})", shown.size(), summary.rows.size());
  Table table;
  for (const StageRow* row : shown) {
    table.add({{title, row->when},
               {"Failed requests", row->failed, Style::kPlain, Table::Align::kRight},
               {"Recovered after", row->recovery, row->style()},
               {"p99 then", row->p99}});
  }
  return hanging("", summary.heading + ":", report.width) + table.render(report.width, report.color);
}

nlohmann::json service_summaries_json(std::span<const ServiceSummary> services) {
  nlohmann::json all = nlohmann::json::array();
  for (const ServiceSummary& summary : services) {
    const PlannedService& service = summary.service;
    nlohmann::json stages = nlohmann::json::array();
    for (const StageRow& row : summary.rows) stages.push_back(stage_row_json(row));
    all.push_back({{"name", service.name},
                   {"target", service.target},
                   {"rate", service.rate()},
                   {"objective", describe_objective(service)},
                   {"recover_within_ns", service.objective.recover_within.count()},
                   {"success", service.objective.success},
                   {"timeout_ns", service.objective.timeout.count()},
                   {"stages", std::move(stages)}});
    if (!summary.writes.cell.empty()) all.back()["writes"] = write_counts_json(summary.write_counts);
  }
  return all;
}

nlohmann::json traffic_for_page(const RunReport& report) {
  nlohmann::json all = nlohmann::json::array();
  if (report.requests.empty()) return all;
  const MonoTime from = report.requests.front().from();
  const Nanos whole = report.requests.back().from() - from;
  const Nanos step = (whole / kRequestInterval / kMostTrafficSteps + 1) * kRequestInterval;
  const auto step_of = [&](Nanos since) { return static_cast<std::size_t>((since + kRequestInterval / 2) / step); };
  for (const PlannedService& service : report.plan.services) {
    std::map<std::string, std::vector<std::optional<RequestCount>>> zones;
    for (const PlannedClient& client : service.clients) zones[client.zone].resize(step_of(whole) + 1);
    for (const RequestInterval& interval : report.requests) {
      const auto client = std::ranges::find(service.clients, interval.node, &PlannedClient::node);
      const std::uint64_t known = interval.ok + interval.failed();
      if (interval.service != service.name || client == service.clients.end()) continue;
      if (known == 0 && interval.unknown > 0) continue;
      std::optional<RequestCount>& count = zones[client->zone][step_of(interval.from() - from)];
      if (!count) count.emplace();
      count->requests += known;
      count->failed += interval.failed();
    }
    for (const auto& [zone, counts] : zones) {
      nlohmann::json steps = nlohmann::json::array();
      for (const std::optional<RequestCount>& count : counts)
        steps.push_back(count ? nlohmann::json::array({count->failed, count->requests}) : nlohmann::json());
      all.push_back({{"service", service.name},
                     {"zone", zone},
                     {"from_mono_ns", to_ns(from)},
                     {"step_ns", step.count()},
                     {"steps", std::move(steps)}});
    }
  }
  return all;
}

std::string render_first_suspects(std::span<const ExplainedFailure> failures, std::size_t width) {
  std::string text;
  for (const FailureBrief& failure : failure_briefs(failures)) {
    text += "\n" + hanging("", failure.title, width);
    for (const std::string& line : failure.lines) text += hanging("  ", line, width);
    text += indented_code(failure.code, "      ");
  }
  return text;
}

}  // namespace zq
