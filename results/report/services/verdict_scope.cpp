#include "results/report/services/verdict_scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {
namespace {

constexpr std::size_t kScopeItemsShown = 12;

// Returns whether no request noticed the loss, although the clients had only one source address each.
bool may_have_missed_the_zone(const PlannedService& service, const StageResult& result) {
  return result.outcome == ObjectiveOutcome::kMet && result.failed == 0 && !result.stage.lost.empty() &&
         std::ranges::count(service.clients, kNeverLostZone, &PlannedClient::zone) == 0;
}

// Earlier writes are read only during the first fault.
bool has_unchecked_survivors(const ServiceSummary& summary) {
  const auto has_fault = [](const StageRow& row) { return row.result.stage.tests_survival(); };
  const auto first = std::ranges::find_if(summary.rows, has_fault);
  return summary.service.checks_writes && std::ranges::any_of(summary.rows, [&](const StageRow& row) {
           const std::set<std::string>& lost = row.result.stage.lost;
           if (!has_fault(row) || lost.empty() || row.result.outcome != ObjectiveOutcome::kMet) return false;
           return lost != first->result.stage.lost || !summary.write_counts.were_in_reach;
         });
}

}  // namespace

VerdictScope VerdictScope::of(const Findings& findings, std::span<const ServiceSummary> services) {
  VerdictScope scope;
  for (const RunFinding& finding : findings.all()) {
    if (finding.code == FindingCode::kNeverLost) add_once(scope.never_lost, finding.text);
    if (finding.code == FindingCode::kCallBlocked) add_once(scope.blocked, finding.text);
  }
  const std::set<std::string> departed = findings.nodes(FindingCode::kNodeLost);
  for (const ServiceSummary& summary : services) {
    for (const PlannedClient& client : summary.service.clients) {
      if (departed.contains(client.node))
        add_once(scope.not_checked, fmt::format("requests from {}, whose agent was lost", client.node));
    }
    if (!fails_by_writes(summary.service, summary.write_counts) && has_unchecked_survivors(summary))
      add_once(scope.not_checked,
               "whether the survivors of every fault had the earlier writes of " + summary.service.name);
    RequestCount inside;
    for (const StageRow& row : summary.rows) {
      if (row.result.stage.lacks_store) continue;
      inside += row.result.uncounted;
      if (may_have_missed_the_zone(summary.service, row.result))
        add_once(scope.not_checked, std::string("other source addresses, if a balancer chooses by them"));
    }
    if (inside.requests > 0) scope.served_inside[summary.service.name] = 1 - inside.failed_share();
  }
  return scope;
}

void VerdictScope::merge(const VerdictScope& other) {
  for (const std::string& item : other.never_lost) add_once(never_lost, item);
  for (const std::string& item : other.not_checked) add_once(not_checked, item);
  for (const std::string& item : other.blocked) add_once(blocked, item);
  for (const auto& [service, share] : other.served_inside) {
    double& worst = served_inside.try_emplace(service, share).first->second;
    worst = std::min(worst, share);
  }
}

std::vector<std::string> VerdictScope::lines() const {
  std::vector<std::string> all, shares;
  if (!tested.empty()) all.push_back("Tested: " + tested);
  if (!held.empty()) all.push_back("Lost: " + join_first(held, kScopeItemsShown));
  if (!never_lost.empty()) all.push_back("Never lost: " + join_first(never_lost, kScopeItemsShown));
  if (!blocked.empty())
    all.push_back("Blocked (--exclude HOST allows a call to the outside): " + join_first(blocked, kScopeItemsShown));
  if (!not_judged.empty()) all.push_back("Not judged: " + join_first(not_judged, kScopeItemsShown));
  if (!not_checked.empty()) all.push_back("Not checked: " + join_first(not_checked, kScopeItemsShown));
  for (const auto& [service, share] : served_inside)
    shares.push_back(fmt::format("{} {:.0f}%", service, std::floor(100 * share)));
  if (!shares.empty())
    all.push_back("Not counted: availability inside the affected zone: " + some_names(std::move(shares)));
  return all;
}

}  // namespace zq
