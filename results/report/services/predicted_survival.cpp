#include "results/report/services/predicted_survival.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct LossHazardText {
  const char* code;
  const char* cell;
  const char* remedy;
  const char* remedy_with_offers = nullptr;  // if it differs
};

const LossHazardText& loss_hazard_text(LossHazard hazard) {
  static constexpr std::array<LossHazardText, 11> kTexts{{
      {"not-ready", "not ready", "repair it, and check again"},
      {"none-left", "DOWN", "run it in at least two zones, with a topology spread constraint",
       "run it in at least two zones, with a MAX_PER constraint on the zone"},
      {"no-quorum", "NO QUORUM", "spread three or more members evenly over three zones"},
      {"no-operator", "NO FAILOVER", "run the operator in two zones"},
      {"endpoints-stay", "ERRORS",
       "give its clients a Service without publishNotReadyAddresses that selects no pod by name"},
      {"replaced-soon", "down briefly", "run it in at least two zones"},
      {"constraints", "pending", "loosen these rules, or add nodes that meet them"},
      {"spread", "pending", "set nodeTaintsPolicy: Honor without minDomains, or whenUnsatisfiable: ScheduleAnyway"},
      {"lost-count", "pending", "lower expungeAfterSeconds to inactiveAfterSeconds, or loosen these rules"},
      {"no-room", "pending", "add nodes or lower the requests, unless you rely on autoscaling or preemption",
       "add agents, or lower the apps' resources"},
      {"not-replaced", "not replaced", "change that, or make sure that the other instances can do the work"},
  }};
  return kTexts.at(static_cast<std::size_t>(hazard));
}

const char* loss_hazard_remedy(const PredictedWorkload& workload, LossHazard hazard) {
  if (hazard == LossHazard::kNoneLeft && workload.has_members && workload.desired == 1)
    return "set up its own replication to another zone, as more replicas alone would split the data";
  const LossHazardText& text = loss_hazard_text(hazard);
  return workload.uses_offers && text.remedy_with_offers != nullptr ? text.remedy_with_offers : text.remedy;
}

std::string loss_details(const std::set<std::string>& details) {
  return details.empty() ? "" : fmt::format(" ({})", fmt::join(details, ", "));
}

std::string loss_hazard_cause(const PredictedWorkload& workload, const PredictedLoss& loss, LossHazard hazard) {
  const char* const unit = workload.uses_offers ? "instance" : "pod";
  switch (hazard) {
    case LossHazard::kNotReady:
      return fmt::format("it has no ready {} even now", unit);
    case LossHazard::kNoneLeft:
    case LossHazard::kReplacedSoon: {
      const char* const ready = workload.ready < workload.desired ? "ready " : "";
      const std::string lost = workload.ready == 1
                                   ? fmt::format("its only {}{} is there", ready, unit)
                                   : fmt::format("all its {} {}{}s are there", workload.ready, ready, unit);
      if (!loss.stays_because.empty()) return fmt::format("{}, and {}", lost, loss.stays_because);
      return loss.waiting > 0 ? lost : lost + ", so it is down until a replacement is ready";
    }
    case LossHazard::kNoQuorum:
      return fmt::format("it keeps {}, but may need a quorum of {}", plural(loss.left, std::string("ready ") + unit),
                         workload.quorum);
    case LossHazard::kNoOperator:
      return fmt::format("its primary is there, and so are all pods of {}, which seems to be its operator",
                         workload.operator_name);
    case LossHazard::kEndpointsStay:
      return fmt::format("the lost pods remain the targets of Service {}", fmt::join(loss.balancers, " and "));
    case LossHazard::kConstraints:
      if (workload.uses_offers) return "its rules leave no agent for a replacement" + loss_details(loss.rules);
      return "node selection, taints, volumes, host ports or anti-affinity leave no node for its replacements";
    case LossHazard::kSpread:
      return "its spread constraint blocks its replacements";
    case LossHazard::kLostCount:
      return "its constraints block a replacement until the lost instances are expunged" + loss_details(loss.rules);
    case LossHazard::kNoRoom:
      return "the other nodes have no room for its replacements" + loss_details(loss.lacks);
    case LossHazard::kNotReplaced:
      return "its lost instances are not replaced, as " + loss.stays_because;
  }
  return "";
}

Style predicted_loss_style(const PredictedLoss& loss, bool replacements) {
  if (loss.fails(replacements)) return Style::kBad;
  return loss.hazards.empty() && loss.unknown.empty() ? Style::kGood : Style::kWarning;
}

std::string hazards_of_workload(const PredictedWorkload& workload, const std::string& level) {
  std::map<std::pair<LossHazard, std::string>, std::vector<std::string>> places;
  for (const auto& [place, loss] : workload.losses) {
    for (const LossHazard hazard : loss.hazards)
      places[{hazard, loss_hazard_cause(workload, loss, hazard)}].push_back(place);
  }
  std::string line, previous;
  for (const auto& [cause, where] : places) {
    const bool is_any = where.size() > 1 && where.size() == workload.losses.size();
    const std::string lost = is_any ? "any " + level : level + " " + join_or(where);
    if (line.empty()) {
      line = fmt::format("{}, loss of {}: ", workload.name, lost);
    } else {
      line += lost == previous ? ". Also, " : fmt::format(". Loss of {}: ", lost);
    }
    line += fmt::format("{}; {}", cause.second, loss_hazard_remedy(workload, cause.first));
    previous = lost;
  }
  return line;
}

std::vector<std::string> hazards_of_workloads(const PredictedSurvival& survival, bool failing) {
  const auto fails = [&](const auto& entry) { return entry.second.fails(survival.replacements); };
  std::vector<std::string> lines;
  for (const PredictedWorkload& workload : survival.workloads) {
    std::string line = hazards_of_workload(workload, survival.level);
    const bool is_accepted = !workload.accepted.empty();
    if (!line.empty() && is_accepted) line += fmt::format(" (accepted: {})", workload.accepted);
    if (line.empty() && workload.is_spread_by_chance && !is_accepted)
      line = workload.name + ": only chance keeps its pods in different zones; add a topology spread constraint";
    if (!line.empty() && (!is_accepted && std::ranges::any_of(workload.losses, fails)) == failing)
      lines.push_back(std::move(line));
  }
  return lines;
}

}  // namespace

bool PredictedLoss::fails_requests() const {
  return !hazards.empty() && *hazards.begin() <= LossHazard::kEndpointsStay;
}

bool PredictedLoss::fails(bool replacements) const {
  const auto blocks = [](LossHazard hazard) {
    return hazard != LossHazard::kReplacedSoon && hazard != LossHazard::kNotReplaced;
  };
  return fails_requests() || (replacements && std::ranges::any_of(hazards, blocks));
}

std::string PredictedLoss::cell() const {
  if (hazards.empty()) return unknown.empty() ? "ok" : "unknown";
  const std::string worst = loss_hazard_text(*hazards.begin()).cell;
  return *hazards.begin() <= LossHazard::kReplacedSoon ? worst : fmt::format("{} {}", waiting, worst);
}

std::vector<std::string> PredictedSurvival::findings() const {
  std::vector<std::string> lines;
  for (const auto& [place, lost] : control_plane) {
    lines.push_back(fmt::format(
        "loss of {0} {1}: the cluster loses {2}, so no workload is replaced or observed; spread them over three {0}s",
        level, place, lost));
  }
  std::ranges::move(hazards_of_workloads(*this, /*failing=*/true), std::back_inserter(lines));
  return lines;
}

std::vector<std::string> PredictedSurvival::warnings() const { return hazards_of_workloads(*this, /*failing=*/false); }

std::vector<std::string> PredictedSurvival::unknown() const {
  constexpr std::size_t kNamed = 3;
  std::map<std::string, std::vector<std::string>> affected;
  for (const PredictedWorkload& workload : workloads) {
    for (const auto& [place, loss] : workload.losses) {
      for (const std::string& why : loss.unknown) add_once(affected[why], workload.name);
    }
  }
  std::vector<std::string> lines;
  for (const auto& [why, names] : affected) lines.push_back(fmt::format("{}: {}", join_first(names, kNamed), why));
  return lines;
}

std::string PredictedSurvival::difference(const std::string& app, const std::string& place, bool survived) const {
  const auto workload = std::ranges::find(workloads, app, &PredictedWorkload::app);
  if (workload == workloads.end() || !workload->losses.contains(place)) return "";
  const PredictedLoss& loss = workload->losses.at(place);
  const bool should_fail = loss.fails(replacements);
  if (survived && should_fail) {
    return fmt::format("{} survived the loss of {} {}, but check predicted a failure: {}", app, level, place,
                       loss_hazard_cause(*workload, loss, *loss.hazards.begin()));
  }
  if (survived || should_fail || !loss.unknown.empty()) return "";
  return fmt::format("{} failed in the loss of {} {}, which its placement did not predict", app, level, place);
}

std::string PredictedSurvival::table(std::size_t width, bool color) const {
  constexpr std::size_t kWholeTable = 30;  // rows; about one screen
  Table shown;
  std::size_t hidden = 0;
  for (const PredictedWorkload& workload : workloads) {
    std::vector<Table::Cell> row;
    row.emplace_back("workload", workload.name);
    row.emplace_back("ready", fmt::format("{}/{}", workload.ready, workload.desired));
    bool is_sound = true;
    for (const auto& [place, loss] : workload.losses) {
      row.emplace_back(level + " " + place, loss.cell(), predicted_loss_style(loss, replacements));
      if (!workload.accepted.empty() && row.back().style == Style::kBad)
        row.back() = {level + " " + place, "accepted", Style::kWarning};
      is_sound = is_sound && row.back().style == Style::kGood;
    }
    if (is_sound && workloads.size() > kWholeTable) {
      ++hidden;
    } else {
      shown.add(std::move(row));
    }
  }
  std::string text = shown.render(width, color);
  if (hidden > 0) text += fmt::format("  Not shown: {} without a finding.\n", plural(hidden, "workload"));
  return text;
}

nlohmann::json PredictedSurvival::json() const {
  nlohmann::json rows = nlohmann::json::array();
  for (const PredictedWorkload& workload : workloads) {
    nlohmann::json losses = nlohmann::json::array();
    for (const auto& [place, loss] : workload.losses) {
      std::vector<std::string> codes;
      for (const LossHazard hazard : loss.hazards) codes.emplace_back(loss_hazard_text(hazard).code);
      losses.push_back({{"place", place},
                        {"text", loss.cell()},
                        {"hazards", codes},
                        {"left", loss.left},
                        {"waiting", loss.waiting},
                        {"unknown", loss.unknown}});
    }
    rows.push_back({{"id", workload.id},
                    {"name", workload.name},
                    {"desired", workload.desired},
                    {"ready", workload.ready},
                    {"quorum", workload.quorum},
                    {"accepted", workload.accepted},
                    {"losses", std::move(losses)}});
  }
  return rows;
}

}  // namespace zq
