#include "results/report/html.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/diagnosis/dependency_text.h"
#include "results/records/digest.h"
#include "results/records/gate_records.h"
#include "results/report/cluster_events.h"
#include "results/report/dump_difference.h"
#include "results/report/html_template.h"
#include "results/report/masked_records.h"
#include "results/report/page_logs.h"
#include "results/report/report_model.h"
#include "results/report/run_json.h"
#include "results/report/run_report.h"

namespace zq {

namespace {

using nlohmann::json;

constexpr std::size_t kDifferenceLines = 40;

void keep_only(json& records, std::initializer_list<const char*> keys) {
  for (json& record : records) {
    json kept = json::object();
    for (const char* key : keys) kept[key] = std::move(record[key]);
    record = std::move(kept);
  }
}

void describe_dumps(json& nodes) {
  for (json& node : nodes) {
    json& lines = node["difference"] = json::array();
    if (!node["dumps_taken"].get<bool>() || node["dumps_equal"].get<bool>()) continue;
    const auto& before = node["dump_before"].get_ref<const std::string&>();
    const auto& after = node["dump_after"].get_ref<const std::string&>();
    for (const std::string& line : dump_difference(before, after)) {
      if (lines.size() < kDifferenceLines) lines.push_back(line);
    }
  }
}

// Sums the paths with the same result in each cell of the reachability matrix into the one with the median RTT.
std::vector<PathRecord> paths_by_zone(const RunReport& report) {
  using Place = std::pair<std::string_view, std::uint32_t>;  // zone, group
  std::map<std::string_view, Place> places;
  for (const NodeRecord& node : report.nodes) places[node.name] = {node.zone, node.group};
  std::map<std::string_view, std::size_t> stages;  // to their order
  std::map<std::tuple<std::size_t, Place, Place, bool, bool>, std::vector<const PathRecord*>> cells;
  for (const PathRecord& path : report.paths) {
    const std::size_t stage = stages.try_emplace(path.stage, stages.size()).first->second;
    cells[{stage, places[path.from], places[path.to], path.expected_cut, path.received > 0}].push_back(&path);
  }
  std::vector<PathRecord> sums;
  for (auto& [cell, paths] : cells) {
    std::ranges::sort(paths, {}, &PathRecord::rtt_p50_ns);
    PathRecord& sum = sums.emplace_back(*paths[paths.size() / 2]);
    for (const auto counter :
         {&PathRecord::sent, &PathRecord::received, &PathRecord::sent_in_window, &PathRecord::received_in_window}) {
      sum.*counter = 0;
      for (const PathRecord* path : paths) sum.*counter += path->*counter;
    }
  }
  return sums;
}

// Merges the records that the nodes of a large cluster repeat.
void condense(const Digest& digest, RunReport& report, ReportModel& model) {
  report.paths = paths_by_zone(report);
  report.events = merged_events(report);
  model.invariants.violations = merged_violations(report, model);
  const auto merge = [&](Findings& findings) {
    for (RunFinding& finding : digest.merge(std::exchange(findings, {}))) findings.add(std::move(finding));
  };
  merge(model.findings);
  for (FaultProof& proof : model.proofs) merge(proof.findings);
}

// Returns whether the report draws this signal. Omitting the others removes most of a run's samples.
bool is_drawn(const RunReport& report, const std::string& signal, bool impaired) {
  // A service's failures are drawn from its requests.
  if (contains(names_of(report.plan.services), own_signal(signal).value_or("")))
    return signal.ends_with(signals::kOwnP99);
  if (signal == signals::kAppInstances || signal == signals::kNetReachable) return false;
  if (signal == signals::kAppReady || signal == signals::kAppDesired || signal == signals::kAppRestarts) return false;
  if (signal == signals::kProbeLatency || signal == signals::kProcessUp || signal == signals::kProcessRestarts)
    return false;
  return impaired || (signal != signals::kNetRtt && signal != signals::kNetLoss);
}

// Encodes each segment (time range with one value) as three numbers: milliseconds since the previous one's end (or
// `zero_ns`), its length in milliseconds, and its value or null. Four significant digits are enough for a chart.
json series_for_page(const Series& series, std::int64_t zero_ns) {
  constexpr std::int64_t kMilli = 1'000'000;
  constexpr std::int64_t kNever = 1'000'000'000'000;
  const auto ms = [&](MonoTime time) { return (to_ns(time) - zero_ns) / kMilli; };
  std::string numbers;
  std::int64_t before = 0;
  for (const Segment& segment : series.segments) {
    const std::int64_t from = ms(segment.from);
    const std::int64_t last = ms(segment.last);
    fmt::format_to(std::back_inserter(numbers), "{}{},{},", numbers.empty() ? "" : ",", from - before, last - from);
    if (!segment.value) {
      numbers += "null";
    } else if (*segment.value == std::round(*segment.value)) {
      fmt::format_to(std::back_inserter(numbers), "{:.0f}", *segment.value);
    } else {
      fmt::format_to(std::back_inserter(numbers), "{:.4g}", *segment.value);
    }
    before = last;
  }
  return {{"signal", series.signal},
          {"labels", series.labels},
          {"stale_ms", std::min(series.stale_after.count() / kMilli, kNever)},
          {"segments", std::move(numbers)}};
}

json milestones_for_page(const RunReport& report, const ReportModel& model) {
  json all = json::array();
  for (const Milestone& milestone : milestones(report, model.proofs)) {
    all.push_back({{"kind", milestone.kind},
                   {"subject", milestone.subject},
                   {"first_mono_ns", to_ns(milestone.first)},
                   {"last_mono_ns", to_ns(milestone.last)},
                   {"nodes", milestone.nodes},
                   {"events", milestone.events},
                   {"follows_gap", milestone.follows_gap}});
  }
  return all;
}

void add_map_and_logs(json& document, const RunReport& report, const ReportModel& model) {
  std::vector<Diagnosis> diagnoses;
  for (const ExplainedFailure& failure : model.diagnoses) diagnoses.push_back(failure.diagnosis);
  if (!report.connections.samples.empty())
    document["dependency_map"] = dependency_map_json(DependencyMap::of_run(report, diagnoses), kDependenciesOnPage);
  if (!report.logs.excerpts.empty()) document["logs"] = logs_for_page(report.logs, diagnoses, report.log_detail);
}

std::string without_machine_prefix(std::string_view path) {
  constexpr std::string_view kFolder = "/experiments/";
  if (path.starts_with('/') && has_extension(path, ".toml")) {
    const std::size_t folder = path.rfind(kFolder);
    return std::string(path.substr((folder == path.npos ? path.rfind('/') : folder) + 1));
  }
  const std::size_t home = path.starts_with("/root/")   ? path.find('/', 1)
                           : path.starts_with("/home/") ? path.find('/', 6)
                                                        : path.npos;
  return home == path.npos ? std::string(path) : fmt::format("~{}", path.substr(home));
}

}  // namespace

std::string without_machine_paths(std::string_view text) {
  if (text.find('/') == text.npos) return std::string(text);
  constexpr std::string_view kAround = " \t\r\n\"'`()[]{}<>,;=";
  std::string result;
  while (!text.empty()) {
    const std::size_t begin = std::min(text.find_first_not_of(kAround), text.size());
    result += text.substr(0, begin);
    text.remove_prefix(begin);
    const std::size_t length = std::min(text.find_first_of(kAround), text.size());
    result += without_machine_prefix(text.substr(0, length));
    text.remove_prefix(length);
  }
  return result;
}

void hide_machine_paths(json& value) {
  const auto* text = value.get_ptr<const std::string*>();
  if (text != nullptr && text->find('/') != text->npos) value = without_machine_paths(*text);
  if (!value.is_structured()) return;
  for (json& child : value) hide_machine_paths(child);
}

std::string html_page(std::string_view data, std::string_view page) {
  // In JSON, '<' occurs only inside strings. Escaping it keeps the data from closing the script element.
  const std::string escaped = absl::StrReplaceAll(std::string(data), {{"<", "\\u003c"}});
  return absl::StrReplaceAll(std::string(page), {{"{{run}}", escaped}});
}

std::optional<std::string_view> data_of_page(std::string_view page) {
  constexpr std::string_view kStart = R"(<script id="data" type="application/json">)";
  const std::size_t start = page.find(kStart);
  if (start == std::string_view::npos) return std::nullopt;
  page.remove_prefix(start + kStart.size());
  return page.substr(0, page.find('<'));
}

Result<json> report_document(const Store& store, RunId run, LogDetail detail) {
  ZQ_TRY(RunReport report, RunReport::load(store, run, detail));
  ReportModel model = make_report_model(report);
  withhold_logs(report, model);
  // Records that the page does not show are removed before they are converted, which takes most of the time.
  const std::vector<FaultEvidenceRecord> evidence = std::exchange(report.evidence, {});
  report.queues.clear();
  report.measurements.clear();
  report.processes.clear();
  for (NodeRecord& node : report.nodes) node.capabilities.clear();
  if (const Digest digest(report.nodes); digest.is_large()) condense(digest, report, model);
  json document = run_document(report, model, /*texts=*/true);
  document["milestones"] = milestones_for_page(report, model);
  add_map_and_logs(document, report, model);
  describe_dumps(document["nodes"]);
  keep_only(document["nodes"], {"name", "zone", "group", "roles", "addresses", "agentless", "dumps_taken",
                                "dumps_equal", "difference", "clock_uncertainty_ns"});
  for (const FaultEvidenceRecord& record : evidence) {
    document["evidence"].push_back({{"node", record.node},
                                    {"dropped_packets", record.reported.dropped_packets()},
                                    {"impaired_packets", record.reported.impaired_packets()}});
  }
  for (const char* key : {"queues", "measurements", "processes"}) document.erase(key);
  document["run"].erase("controller");
  if (json& plan = document["plan"]; plan.is_object()) {
    for (const char* key : {"address_map", "faults", "systems", "path_targets", "environment"}) plan.erase(key);
  }
  hide_machine_paths(document);
  document["traffic"] = traffic_for_page(report);

  const json& header = document["run"];
  const json& zero = header[header["fault_mono_ns"].is_null() ? "started_mono_ns" : "fault_mono_ns"];
  const bool impaired = std::ranges::any_of(evidence, &FaultEvidenceRecord::impairs);
  json& drawn = document["series"] = json::array();
  ZQ_TRY(std::vector<std::string> signals, store.signals(run));
  std::erase_if(signals, [&](const std::string& signal) { return !is_drawn(report, signal, impaired); });
  if (signals.empty()) return document;
  ZQ_TRY(const std::vector<Series> series, store.series(run, signals));
  for (const Series& time_series : series) drawn.push_back(series_for_page(time_series, zero.get<std::int64_t>()));
  return document;
}

Result<std::string> render_html(const Store& store, RunId run, LogDetail detail) {
  ZQ_TRY(const json document, report_document(store, run, detail));
  return html_page(json_line(document));
}

}  // namespace zq
