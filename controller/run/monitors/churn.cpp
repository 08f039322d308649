#include "controller/run/monitors/churn.h"

#include "agent/base/list.h"

namespace zq {

Status Churn::begin(const Plan& plan) {
  if (run_.experiment.limits.max_churn == 0) return {};
  plan_ = &plan;
  for (const SystemSpec& system : run_.cluster.systems) {
    for (const Member& member : run_.hub.members().of(system.name, /*waits=*/true))
      first_members_.emplace(member.name, member.addresses);
  }
  return reset_rule();
}

Status Churn::reset_rule() {
  ZQ_TRY(ChurnRule rule, ChurnRule::make(run_.cluster, run_.experiment, *plan_));
  rule_.emplace(std::move(rule));
  return {};
}

bool Churn::excuse(std::size_t node, const Error& error) {
  if (has_excused(node)) return true;
  if (!rule_ || !means_agent_is_lost(error) || !run_.fleet.has_agent(node)) return false;
  if (const Status allowed = rule_->lose(static_cast<NodeId>(node)); !allowed) {
    refusals_[node] = allowed.error().message;
    return false;
  }
  lost_.insert(static_cast<NodeId>(node));
  if (run_.fleet.faults().may_be_faulty())
    open_at_[node] = run_.clock.now() + run_.options.arm.orphan + run_.options.arm.lease;
  run_.fleet.streams().drop(node);
  const std::string& name = run_.cluster.nodes[node].name;
  run_.hub.clients().depart(name);
  record({FindingCode::kNodeLost,
          fmt::format("the run went on without {}, whose agent was lost ({})", name, error.message), name});
  return true;
}

bool Churn::may_enforce(std::optional<std::size_t> node) const {
  return std::ranges::any_of(open_at_, [&](const auto& lost) {
    return node.value_or(lost.first) == lost.first && run_.clock.now() < lost.second;
  });
}

std::string Churn::refusal(std::size_t node) const {
  return refusals_.contains(node) ? "; max_churn does not apply: " + refusals_.at(node) : "";
}

void Churn::find_joiners(bool is_last) {
  // That rule follows the requests to any new address, whereas this one needs the subnets of the zones.
  if (run_.experiment.verify.service_paths) return;
  for (const SystemSpec& system : run_.cluster.systems) {
    for (const Member& member : run_.hub.members().of(system.name, /*waits=*/is_last)) {
      // A lost node may come back under its name with a new address.
      if (member.node && !lost_.contains(*member.node)) continue;
      if (first_members_.contains({member.name, member.addresses})) continue;
      const bool is_unnamed = member.name.empty() && !member.addresses.empty();
      Joiner& joiner = joiners_[is_unnamed ? member.addresses.front().to_string() : member.name];
      joiner.addresses.insert(member.addresses.begin(), member.addresses.end());
      joiner.votes |= system.traits.voters == Voters::kAll || contains(member.roles, "master");
    }
  }
}

std::optional<RunFinding> Churn::review(bool is_last) {
  if (!rule_) return std::nullopt;
  find_joiners(is_last);
  if (lost_.empty() && joiners_.empty()) return std::nullopt;
  const auto refuse = [this](const std::string& node, const char* did, const Status& why) {
    rule_.reset();
    return RunFinding{FindingCode::kChurnRefused,
                      fmt::format("{} {}; max_churn does not apply: {}", node, did, why.error().message), node};
  };
  if (const Status reset = reset_rule(); !reset) return RunFinding{FindingCode::kRunError, reset.error().message};
  for (const NodeId node : lost_) {
    if (const Status allowed = rule_->lose(node); !allowed)
      return refuse(run_.cluster.nodes[node].name, "was lost", allowed);
  }
  const std::set<std::string> recorded = run_.log.findings().nodes(FindingCode::kNodeJoined);
  for (const auto& [name, joiner] : joiners_) {
    if (joiner.addresses.empty() && !is_last) continue;
    if (const Status allowed = rule_->join(name, joiner); !allowed) return refuse(name, "joined", allowed);
    if (recorded.contains(name)) continue;
    record({FindingCode::kNodeJoined, name + " joined, and the other nodes enforced the faults of its zone", name});
  }
  return std::nullopt;
}

void Churn::record(RunFinding finding) {
  run_.log.event(EventKind::kFault, finding.text, finding.node);
  run_.log.add(std::move(finding));
}

}  // namespace zq
