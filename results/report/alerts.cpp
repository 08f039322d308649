#include "results/report/alerts.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/enum_names.h"
#include "results/report/run_report.h"

namespace zq {
namespace {

using AlertState = AlertResult::State;

AlertResult follow_alert(const RunReport& report, const Series& firing, MonoTime from, MonoTime until) {
  AlertResult alert{std::string(*own_signal(firing.signal)), label_of(firing, "alertname"),
                    label_of(firing, "severity")};
  const std::string preexisting = alert.signal + signals::kAlertPreexisting;
  const auto predates = [&](const Series& series) {
    return series.signal == preexisting && series.labels == firing.labels && !series.segments.empty() &&
           series.segments.back().value == 1;
  };
  if (std::ranges::any_of(report.series, predates)) {
    alert.state = AlertState::kPreexisting;
    return alert;
  }
  alert.has_gap = !firing.at(from);
  MonoTime known_until = from;
  for (const Segment& segment : firing.segments) {
    if (segment.from >= from && segment.from <= until) {
      alert.has_gap = alert.has_gap || !segment.value || segment.from > known_until;
    }
    if (segment.from >= from && segment.value == 1) {
      alert.state = AlertState::kFired;
      alert.after = segment.from - from;
      return alert;
    }
    if (segment.from <= until) known_until = segment.last + firing.stale_after;
  }
  alert.has_gap = alert.has_gap || known_until < until;
  alert.state = alert.has_gap ? AlertState::kUnknown : AlertState::kQuiet;
  return alert;
}

// `fault` names the fault from whose start the times count.
std::string summarise_alerts(const std::vector<AlertResult>& rules, std::string_view fault, Nanos watched) {
  constexpr std::size_t kFiredShown = 10, kOthersShown = 3;
  std::map<AlertState, std::vector<std::string>> names;
  for (const AlertResult& rule : rules) {
    std::string name = rule.alertname;
    if (!rule.severity.empty()) name += fmt::format(" ({})", rule.severity);
    if (rule.after) name += fmt::format(" {} {:.1f} s", rule.has_gap ? "within" : "after", to_seconds(*rule.after));
    names[rule.state].push_back(std::move(name));
  }
  std::vector<std::string> sentences;
  const auto add = [&](AlertState state, const std::string& lead, std::size_t most) {
    if (!names[state].empty()) sentences.push_back(fmt::format("{}: {}.", lead, join_first(names[state], most)));
  };
  add(AlertState::kFired, fmt::format("Alerts that fired since {} began", fault), kFiredShown);
  add(AlertState::kPreexisting, fmt::format("Alerts that were active before {}", fault), kOthersShown);
  add(AlertState::kUnknown, "Alerts with missing data", kOthersShown);
  if (const std::size_t quiet = names[AlertState::kQuiet].size(); quiet > 0) {
    sentences.push_back(fmt::format("{} of {} did not fire in the {:.0f} s observed.", quiet,
                                    plural(rules.size(), "alerting rule"), to_seconds(watched)));
  }
  return fmt::format("{}", fmt::join(sentences, " "));
}

}  // namespace

bool is_alert_signal(std::string_view signal) {
  return signal.ends_with(signals::kAlertFiring) || signal.ends_with(signals::kAlertPreexisting);
}

Alerts find_alerts(const RunReport& report, const std::vector<FaultProof>& faults) {
  std::set<MonoTime> starts;
  for (const FaultProof& fault : faults) {
    if (fault.began()) starts.insert(mono_from_ns(fault.from_mono_ns));
  }
  if (starts.empty()) return {};
  const MonoTime from = *starts.begin();
  const MonoTime until = std::max(from, mono_from_ns(report.end_of_phases_mono_ns()));
  Alerts alerts;
  for (const Series& series : report.series) {
    if (series.signal.ends_with(signals::kAlertFiring))
      alerts.rules.push_back(follow_alert(report, series, from, until));
  }
  std::ranges::stable_sort(alerts.rules, {},
                           [](const AlertResult& alert) { return std::pair(alert.state, alert.after); });
  alerts.summary = summarise_alerts(alerts.rules, starts.size() > 1 ? "the first fault" : "the fault", until - from);
  return alerts;
}

nlohmann::json alerts_json(const Alerts& alerts) {
  nlohmann::json rules = nlohmann::json::array();
  for (const AlertResult& rule : alerts.rules) {
    rules.push_back({{"signal", rule.signal},
                     {"alertname", rule.alertname},
                     {"severity", rule.severity},
                     {"state", enum_name(rule.state)},
                     {"after_seconds", rule.after ? nlohmann::json(to_seconds(*rule.after)) : nlohmann::json()},
                     {"has_gap", rule.has_gap}});
  }
  return {{"summary", alerts.summary}, {"rules", std::move(rules)}};
}

}  // namespace zq
