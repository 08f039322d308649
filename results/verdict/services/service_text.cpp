#include "results/verdict/services/service_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "agent/base/text.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/enum_names.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

std::string describe_miss(const PlannedService& service, const StageResult& result) {
  const std::string at = rounded(*result.missed_at - result.stage.from);
  if (result.miss == ObjectiveMiss::kShare) return "failing at " + at;
  if (result.miss == ObjectiveMiss::kLate) return rounded(*result.recovered_after) + ", too late";
  return "not within " + rounded(service.objective.time_to_recover(result.stage.has_fault));
}

// Returns "zone b, zone c on kept-alive connections".
std::string describe_client_groups(const std::vector<ClientGroup>& groups) {
  std::map<std::string, std::string> kinds;  // by zone; empty = both
  for (const ClientGroup& group : groups) {
    const auto [entry, is_new] = kinds.emplace(group.zone, group.kept ? "kept-alive" : "fresh");
    if (!is_new) entry->second.clear();
  }
  std::vector<std::string> names;
  for (const auto& [zone, kind] : kinds) {
    names.push_back(zone.empty() ? "the controller" : zone == kNeverLostZone ? "outside the zones" : "zone " + zone);
    if (!kind.empty()) names.back() += fmt::format(" on {} connections", kind);
  }
  return fmt::to_string(fmt::join(names, ", "));
}

// Returns " (status 503)" or an empty text. Only a few examples are recorded, so it falls back on those from
// before the judged time.
std::string quote_usual_failure(const PlannedService& service, const StageResult& result,
                                std::span<const FailedRequest> examples) {
  const bool is_unobserved = result.outcome == ObjectiveOutcome::kNotObserved;
  std::map<std::string, std::pair<int, int>> counts;  // in the judged time, and before it
  for (const FailedRequest& example : examples) {
    const MonoTime at = mono_from_ns(example.at_mono_ns);
    if (example.service != service.name || !result.stage.counts(example.node)) continue;
    if (at < result.stage.from || at >= result.stage.until) continue;
    if ((example.cause == FailureCause::kNotSent) != is_unobserved) continue;
    auto& [judged, earlier] = counts[example.text()];
    ++(at >= result.judged_from ? judged : earlier);
  }
  const auto usual = std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return usual == counts.end() ? "" : fmt::format(" ({})", to_plain_text(usual->first));
}

std::string explain_unobserved(const StageResult& result) {
  if (result.unobserved.empty()) return "no client was outside the zone that the fault hit";
  std::vector<std::string> names;
  for (const std::string& node : result.unobserved) names.push_back(describe_service_client(node));
  return fmt::format("too many requests of {} were not sent or not reported", fmt::join(names, ", "));
}

}  // namespace

std::string_view to_string(ObjectiveOutcome outcome) { return enum_name(outcome); }

std::string describe_service_client(const std::string& node) { return node.empty() ? "the controller" : node; }

std::string describe_objective(const PlannedService& service) {
  const Objective& objective = service.objective;
  std::string time = format_duration(objective.recover_within);
  if (objective.rejoin_within > objective.recover_within)
    time += fmt::format(" ({} after the heal)", format_duration(objective.rejoin_within));
  if (service.has_steps)
    return fmt::format("recover within {}, then {} of journeys succeed, each step in its time", time,
                       format_share(objective.success));
  return fmt::format("recover within {}, then {} of requests succeed within {}", time, format_share(objective.success),
                     format_duration(objective.timeout));
}

std::string describe_failed(RequestCount count) {
  return fmt::format("{} of {}", grouped(count.failed), grouped(count.requests));
}

std::string describe_recovery(const PlannedService& service, const StageResult& result) {
  switch (result.outcome) {
    case ObjectiveOutcome::kMet:
      return result.recovered_after > Nanos{} ? rounded(*result.recovered_after) : "no outage";
    case ObjectiveOutcome::kMissed:
      return result.missed_at ? describe_miss(service, result) : "missed";
    case ObjectiveOutcome::kStillFailing:
      return "still failing";
    case ObjectiveOutcome::kTooFewRequests:
      return "too few requests";
    case ObjectiveOutcome::kShortOfCpu:
      return "short of CPU";
    case ObjectiveOutcome::kSimilarPage:
      return "unclear page";
    case ObjectiveOutcome::kNotObserved:
      break;
  }
  return "not observed";
}

std::string explain_stage(const PlannedService& service, const StageResult& result,
                          std::span<const FailedRequest> examples) {
  const std::string example = quote_usual_failure(service, result, examples);
  if (result.outcome == ObjectiveOutcome::kNotObserved) return explain_unobserved(result) + example;
  const Nanos skipped = result.judged_from - result.stage.from;
  std::string text = fmt::format("{} requests failed", describe_failed(result.judged));
  if (skipped > Nanos{}) text += " after the first " + rounded(skipped);
  if (result.judged.failed > 0) text += example;
  if (!result.failing.empty()) text += ", mostly from " + describe_client_groups(result.failing);
  if (result.failing_sessions > 0 && result.failing_sessions < result.sessions)
    text += fmt::format("; {} of {} sessions kept failing{}", result.failing_sessions, result.sessions,
                        service.has_steps ? " (`new_login` lets them log in again)" : "");
  text += "; observed for " + rounded(result.stage.until - result.stage.from);
  if (result.outcome == ObjectiveOutcome::kStillFailing) text += ", which ended before a recovery";
  if (result.outcome == ObjectiveOutcome::kTooFewRequests) text += ", which is too short to decide";
  if (result.outcome == ObjectiveOutcome::kShortOfCpu) text += "; but the testbed was short of CPU";
  return text;
}

std::string name_of_stage(const RecordedRun& recorded, const ServiceStage& stage) {
  if (!stage.has_fault) return stage.is_undisturbed ? "without a fault" : "after the heal";
  if (stage.lacks_store) return "during the failover";
  if (!recorded.failovers.empty()) return "after the failover";
  std::set<std::string> zones;
  for (const NodeRecord& node : recorded.nodes) zones.insert(node.zone);
  for (const NodeRecord& node : recorded.nodes) {
    if (!stage.lost.contains(node.name)) zones.erase(node.zone);
  }
  if (zones.empty()) return "during the fault";
  return fmt::format("without zone{} {}", zones.size() > 1 ? "s" : "", fmt::join(zones, ", "));
}

}  // namespace zq
