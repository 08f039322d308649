#include "results/report/html.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <iterator>
#include <nlohmann/json.hpp>

#include "results/records/gate_records.h"
#include "results/report/dump_difference.h"
#include "results/report/html_template.h"
#include "results/report/run_json.h"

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

// Returns whether the report draws this signal. Omitting the others removes most of a run's samples.
bool is_drawn(const std::string& signal, bool impaired) {
  if (signal == "app.instances" || signal == "net.reachable") return false;
  return impaired || (signal != "net.rtt_ms" && signal != "net.loss");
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
    fmt::format_to(std::back_inserter(numbers), "{}{},{},", numbers.empty() ? "" : ",",
                   from - before, last - from);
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

std::string without_machine_prefix(std::string_view path) {
  constexpr std::string_view kFolder = "/experiments/";
  if (path.starts_with('/') && path.ends_with(".toml")) {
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
  if (value.is_string()) value = without_machine_paths(value.get_ref<const std::string&>());
  if (!value.is_structured()) return;
  for (json& child : value) hide_machine_paths(child);
}

std::string html_page(std::string_view data, std::string_view page) {
  // In JSON, '<' occurs only inside strings. Escaping it keeps the data from closing the script element.
  return fill_page(page, "{{run}}", absl::StrReplaceAll(std::string(data), {{"<", "\\u003c"}}));
}

Result<json> report_document(const Store& store, RunId run) {
  ZQ_TRY(json document, run_document(store, run, {.texts = true}));
  ZQ_TRY(const std::vector<Series> series, store.series(run));
  ZQ_TRY(const std::vector<FaultEvidenceRecord> evidence, store.evidence(run));
  describe_dumps(document["nodes"]);
  keep_only(document["nodes"],
            {"name", "zone", "group", "roles", "addresses", "agentless", "dumps_taken",
             "dumps_equal", "difference", "clock_uncertainty_ns"});
  keep_only(document["evidence"], {"node", "dropped_packets", "impaired_packets"});
  for (const char* key : {"queues", "measurements", "processes"}) document.erase(key);
  document["run"].erase("controller");
  if (json& plan = document["plan"]; plan.is_object()) {
    for (const char* key : {"address_map", "faults", "systems", "path_targets", "environment"})
      plan.erase(key);
  }
  hide_machine_paths(document);

  const json& header = document["run"];
  const json& zero =
      header[header["fault_mono_ns"].is_null() ? "started_mono_ns" : "fault_mono_ns"];
  const bool impaired = std::ranges::any_of(evidence, &FaultEvidenceRecord::impairs);
  json& drawn = document["series"] = json::array();
  for (const Series& one : series) {
    if (is_drawn(one.signal, impaired))
      drawn.push_back(series_for_page(one, zero.get<std::int64_t>()));
  }
  return document;
}

Result<std::string> render_html(const Store& store, RunId run) {
  ZQ_TRY(const json document, report_document(store, run));
  return html_page(document.dump(-1, ' ', false, json::error_handler_t::replace));
}

}  // namespace zq
