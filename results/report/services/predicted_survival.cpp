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
};

const LossHazardText& loss_hazard_text(LossHazard hazard) {
  static constexpr std::array<LossHazardText, 7> kTexts{{
      {"not-ready", "not ready", "repair it, and check again"},
      {"none-left", "DOWN", "run it in at least two zones, with a topology spread constraint"},
      {"no-quorum", "NO QUORUM", "spread three or more members evenly over three zones"},
      {"endpoints-stay", "ERRORS",
       "give its clients a Service without publishNotReadyAddresses that selects no pod by name"},
      {"constraints", "pending", "loosen these rules, or add nodes that meet them"},
      {"spread", "pending", "set nodeTaintsPolicy: Honor without minDomains, or whenUnsatisfiable: ScheduleAnyway"},
      {"no-room", "pending", "add nodes or lower the requests, unless you rely on autoscaling or preemption"},
  }};
  return kTexts.at(static_cast<std::size_t>(hazard));
}

std::string loss_hazard_cause(const PredictedWorkload& workload, const PredictedLoss& loss, LossHazard hazard) {
  switch (hazard) {
    case LossHazard::kNotReady:
      return "it has no ready pod even now";
    case LossHazard::kNoneLeft: {
      const char* const ready = workload.ready < workload.desired ? "ready " : "";
      const std::string lost = workload.ready == 1 ? fmt::format("its only {}pod is there", ready)
                                                   : fmt::format("all its {} {}pods are there", workload.ready, ready);
      if (!loss.stays_because.empty()) return fmt::format("{}, and {}", lost, loss.stays_because);
      return loss.waiting > 0 ? lost : lost + ", so it is down until a replacement is ready";
    }
    case LossHazard::kNoQuorum:
      return fmt::format("it keeps {}, but its disruption budget suggests a quorum of {}",
                         plural(loss.left, "ready pod"), workload.quorum);
    case LossHazard::kEndpointsStay:
      return fmt::format("the lost pods remain the targets of Service {}", fmt::join(loss.balancers, " and "));
    case LossHazard::kConstraints:
      return "node selection, taints, volumes, host ports or anti-affinity leave no node for its replacements";
    case LossHazard::kSpread:
      return "its spread constraint blocks its replacements";
    case LossHazard::kNoRoom:
      return "the other nodes have no room for its replacements";
  }
  return "";
}

Style predicted_loss_style(const PredictedLoss& loss) {
  if (!loss.hazards.empty()) return Style::kBad;
  return loss.unknown.empty() ? Style::kGood : Style::kWarning;
}

}  // namespace

bool PredictedLoss::fails_requests() const {
  return !hazards.empty() && *hazards.begin() <= LossHazard::kEndpointsStay;
}

std::string PredictedLoss::cell() const {
  if (hazards.empty()) return unknown.empty() ? "ok" : "unknown";
  const std::string worst = loss_hazard_text(*hazards.begin()).cell;
  return fails_requests() ? worst : fmt::format("{} {}", waiting, worst);
}

std::vector<std::string> PredictedSurvival::findings() const {
  std::vector<std::string> lines;
  for (const PredictedWorkload& workload : workloads) {
    std::map<std::pair<LossHazard, std::string>, std::vector<std::string>> places;
    for (const auto& [place, loss] : workload.losses) {
      for (const LossHazard hazard : loss.hazards)
        places[{hazard, loss_hazard_cause(workload, loss, hazard)}].push_back(place);
    }
    for (const auto& [cause, where] : places) {
      const bool is_any = where.size() > 1 && where.size() == workload.losses.size();
      lines.push_back(fmt::format("{}, loss of {}: {}; {}", workload.name,
                                  is_any ? "any " + level : level + " " + join_or(where), cause.second,
                                  loss_hazard_text(cause.first).remedy));
    }
  }
  return lines;
}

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

std::string PredictedSurvival::difference(const std::string& app, const std::string& place, bool survived,
                                          bool replacements) const {
  const auto workload = std::ranges::find(workloads, app, &PredictedWorkload::app);
  if (workload == workloads.end() || !workload->losses.contains(place)) return "";
  const PredictedLoss& loss = workload->losses.at(place);
  const bool should_fail = replacements ? !loss.hazards.empty() : loss.fails_requests();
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
      row.emplace_back(level + " " + place, loss.cell(), predicted_loss_style(loss));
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
                    {"losses", std::move(losses)}});
  }
  return rows;
}

}  // namespace zq
