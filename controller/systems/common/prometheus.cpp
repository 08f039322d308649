#include "controller/systems/common/prometheus.h"

#include <fmt/format.h>

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/common/text.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

Result<nlohmann::json> read_query_data(const zonequake::Observation& seen) {
  constexpr ErrorCode kNoData = ErrorCode::kUnavailable;
  if (seen.outcome() != zonequake::Observation::ANSWER) return fail(kNoData, "{}", seen.error());
  const nlohmann::json root = parse_json(seen.body());
  if (json_string(root, {"status"}) != "success") {
    if (const auto error = json_string(root, {"error"})) return fail(kNoData, "{}", *error);
    return fail(kNoData, "status {}; is this Prometheus?", seen.status());
  }
  for (const nlohmann::json& warning : json_list(root, {"warnings"})) {
    const std::string text = warning.is_string() ? warning.get<std::string>() : "";
    // In Prometheus 2.48 and later, the warnings also include advice on the query's style.
    if (!text.starts_with("PromQL info:")) return fail(kNoData, "the answer is partial: {}", text);
  }
  // VictoriaMetrics has this flag in place of a warning.
  if (json_bool(root, {"isPartial"}) == true) return fail(kNoData, "the answer is partial");
  return root.value("data", nlohmann::json());
}

// Counts the targets of each job, because service discovery may drop or replace a target instead of reporting it
// as down.
std::string ScrapeTargets::query(const std::string& selector) {
  return fmt::format(
      "({0}) == 0 or sum by (job) ({0}) or "
      "label_replace(max(time() - timestamp({0})), 'age', 'seconds', '', '')",
      selector);
}

void ScrapeTargets::take(const nlohmann::json& data, const std::string& selector, MonoTime sent) {
  if (json_string(data, {"resultType"}) != "vector") return lose("Prometheus' response is not a vector");
  std::map<std::string, std::string> down;  // label set -> instance
  std::map<std::string, double> up;
  for (const nlohmann::json& series : json_list(data, {"result"})) {
    const nlohmann::json* const value = json_array(series, {"value"});
    if (value == nullptr || value->size() != 2 || !value->back().is_string()) return lose("a series has no value");
    const double number = parse_decimal(value->back().get<std::string>()).value_or(0);
    if (json_string(series, {"metric", "age"}) && !json_string(series, {"metric", "instance"})) {
      constexpr double kOldestSeconds = 1e6;  // cap on the scrape age, against overflow
      scraped_since_ = sent - from_seconds(std::clamp(number, 0.0, kOldestSeconds));
    } else if (const auto instance = json_string(series, {"metric", "instance"})) {
      down[series.at("metric").dump()] = *instance;
    } else {
      up[text_at(series, {"metric", "job"})] = number;
    }
  }
  if (!always_down_) {
    // A mistyped selector matches no target, so failed scrapes would go unnoticed.
    if (up.empty() && selector != SignalSpec::kAllTargets)
      return lose("the [[signal]]'s key 'targets' matches no scrape target");
    always_down_.emplace();
    for (const auto& [labels, instance] : down) always_down_->insert(labels);
    up_at_first_ = up;
  }
  std::erase_if(*always_down_, [&](const std::string& labels) { return !down.contains(labels); });
  gap_.clear();
  for (const auto& [job, count] : up_at_first_) {
    if (up[job] < count)
      gap_ = fmt::format("Prometheus job {} has only {} of its {} scrape targets up", job, up[job], count);
  }
  for (const auto& [labels, instance] : down) {
    if (!always_down_->contains(labels)) gap_ = fmt::format("scrape target {} is down", instance);
  }
  if (!gap_.empty()) gap_ += "; if the query does not need that data, set 'targets' in the [[signal]] to exclude it";
}

}  // namespace zq
