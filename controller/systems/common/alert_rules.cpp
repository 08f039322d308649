#include "controller/systems/common/alert_rules.h"

#include <algorithm>

#include "agent/base/text.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/prometheus.h"

namespace zq {

std::map<Labels, AlertRules::State> AlertRules::read_states(const zonequake::Observation& seen) {
  const Result<nlohmann::json> data = read_query_data(seen);
  if (!data) {
    trouble_ = data.error().message.empty() ? "no answer" : data.error().message;
    return {};
  }
  std::map<Labels, State> states;
  for (const nlohmann::json& group : json_list(*data, {"groups"})) {
    for (const nlohmann::json& rule : json_list(group, {"rules"})) {
      if (json_string(rule, {"type"}) != "alerting") continue;
      Labels labels{{"alertname", to_plain_text(text_at(rule, {"name"}))}};
      if (const auto severity = json_string(rule, {"labels", "severity"}))
        labels["severity"] = to_plain_text(*severity);
      const auto reported = json_string(rule, {"state"});
      State state = State::kUnknown;
      if (reported == "inactive") state = State::kInactive;
      if (reported == "pending") state = State::kPending;
      if (reported == "firing") state = State::kFiring;
      // A rule that fails to evaluate keeps its previous state.
      if (json_string(rule, {"health"}) != "ok") state = State::kUnknown;
      State& combined = states[labels];
      combined = std::max(combined, state);
    }
  }
  trouble_ = states.empty() ? "Prometheus has no alerting rules" : "";
  return states;
}

std::vector<Sample> AlertRules::interpret(const std::string& name, const Answer& answer) {
  const std::map<Labels, State> states = read_states(answer.observation);
  for (const auto& [labels, state] : states) rules_.try_emplace(labels);
  const bool is_before = answer.at < faults_.first_start();
  const bool was_sent_after = answer.at - Nanos{answer.observation.took_ns()} >= faults_.first_start();
  // The controller may reach a lost zone, but the people on call do not. Any of the addresses may have answered.
  const bool is_isolated = std::ranges::any_of(answer.observation.addresses(), [&](const std::string& text) {
    const auto address = IpAddress::parse(text);
    return address && faults_.is_lost(*address, answer.at);
  });
  std::vector<Sample> samples;
  for (auto& [labels, rule] : rules_) {
    const auto found = states.find(labels);
    const State state = found == states.end() ? State::kUnknown : found->second;
    std::optional<double> active, firing;
    if (state != State::kUnknown) {
      active = state == State::kInactive ? 0 : 1;
      firing = state == State::kFiring ? 1 : 0;
    }
    if (is_before) {
      rule.preexisting = active;
    } else if (!rule.is_settled && rule.preexisting != 1) {
      // Only a query since the fault's start can show that the alert came later. This needs no common clock.
      rule.preexisting = active == 0 ? active : std::nullopt;
      rule.is_settled = active == 1 || (active == 0 && was_sent_after);
    }
    // It is unknown whether the fault would have raised an alert that was active anyway.
    if (!is_before && firing == 1 && rule.preexisting != 0) firing.reset();
    if (is_isolated && firing == 1) {
      stranded_.insert(labels.at("alertname"));
      firing.reset();
    }
    samples.push_back({name + signals::kAlertFiring, labels, answer.at, firing});
    samples.push_back({name + signals::kAlertPreexisting, labels, answer.at, rule.preexisting});
  }
  return samples;
}

}  // namespace zq
