#include "controller/plan/fault_demands.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "controller/plan/addresses/externals.h"
#include "controller/plan/scopes.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

class Collector {
 public:
  Collector(const Cluster& cluster, Plan& plan) : cluster_(cluster), plan_(plan) {}

  Status add(const ResolvedFault& fault) {
    if (fault.fault->kind == FaultKind::kZoneDown) return add_zone_down(fault);
    if (fault.fault->kind == FaultKind::kDns) return add_dns(fault);
    if (!fault.fault->server.empty()) return add_failover_of_server(fault);
    if (fault.fault->of_processes()) return {};
    ZQ_TRY(const ExternalSides externals, place_externals(cluster_, plan_, fault));
    Status status;
    is_enforced_ = false;
    for_each_direction(fault, [&](std::size_t from, std::size_t to) {
      const Side senders = side_of(fault.sides[from], externals.of_side[from]);
      const Side receivers = side_of(fault.sides[to], externals.of_side[to]);
      if (status) status = add_direction(fault, senders, receivers, from > to);
      if (!externals.treats_outside && from != to) note_bypassable(senders, receivers);
    });
    const Side lost = side_of({}, externals.unreachable);
    for (const NodeSet& nodes : fault.sides) {
      if (status) status = add_direction(fault, side_of(nodes, {}), lost, false);
      if (status) status = add_direction(fault, lost, side_of(nodes, {}), true);
    }
    if (!status || is_enforced_) return status;
    return fail(RefusalCode::kFaultNotEnforceable,
                "{}: cannot inject the fault: none of its packets passes a node with an agent; select "
                "more nodes, or install an agent",
                fault.fault->position.to_string());
  }

  FaultDemands take() { return std::move(demands_); }

 private:
  struct Side {
    std::set<GroupId> groups;
    std::size_t members = 0;  // number of nodes plus external groups on this side of the fault
  };

  [[nodiscard]] Side side_of(const NodeSet& nodes, const std::set<GroupId>& externals) const {
    Side side{.groups = externals, .members = nodes.size() + externals.size()};
    for (const NodeId node : nodes) side.groups.insert(plan_.schedules[node].group);
    return side;
  }
  // No filter sees packets between an external group and another group without an agent, or those of a node to
  // itself.
  [[nodiscard]] bool is_out_of_reach(GroupId from, GroupId to) const {
    if (plan_.is_external(std::max(from, to))) return !plan_.has_agent(from) && !plan_.has_agent(to);
    return from == to && plan_.groups[from].size() == 1;
  }

  void note_bypassable(const Side& senders, const Side& receivers) {
    for (const GroupId from : senders.groups) {
      for (const GroupId to : receivers.groups) {
        if (!plan_.is_external(std::max(from, to))) plan_.bypassable.emplace(from, to);
      }
    }
  }

  // Drops everything from and to the nodes, also among themselves. The subnets and externals of their zones are
  // down with them.
  Status add_zone_down(const ResolvedFault& fault) {
    const std::set<GroupId> down = side_of(fault.process_nodes(), externals_in(plan_, fault.places[0].zones)).groups;
    for (const GroupId group : down) {
      for (GroupId other = 0; other < plan_.group_count(); ++other) {
        if (is_out_of_reach(group, other)) continue;
        ZQ_RETURN_IF_ERROR(add_drop(fault, group, other));
        if (!down.contains(other)) ZQ_RETURN_IF_ERROR(add_drop(fault, other, group));
      }
    }
    return {};
  }

  // A name server may be anywhere: in another zone, in the same one, or outside.
  Status add_dns(const ResolvedFault& fault) {
    for (const GroupId group : side_of(fault.sides[0], {}).groups) {
      if (!plan_.has_agent(group)) {
        return fail(RefusalCode::kFaultNotEnforceable, "{}: cannot take DNS from {}: that needs an agent there",
                    fault.fault->position.to_string(), name_group(cluster_, plan_, group, 3));
      }
      for (GroupId server = 0; server < plan_.group_count(); ++server) {
        if (!is_out_of_reach(server, group)) ZQ_RETURN_IF_ERROR(add_drop(fault, server, group));
      }
    }
    return {};
  }

  Status add_failover_of_server(const ResolvedFault& fault) {
    ZQ_TRY(const GroupId store,
           fault.server ? plan_.schedules[*fault.server].group : group_of_external(cluster_, plan_, *fault.fault));
    const FaultDemand demand{.fault = fault.fault,
                             .window = fault.window,
                             .scope = fault.scope,
                             .treatment = Treatment::kForget,
                             .store = store};
    bool is_enforced = false;
    for (const GroupId clients : side_of(fault.sides[0], {}).groups) {
      if (!plan_.has_agent(clients)) continue;
      is_enforced = true;
      demands_[{clients, store}].push_back(demand);
      demands_[{store, clients}].push_back(demand);
    }
    if (is_enforced) return {};
    return fail(RefusalCode::kFaultNotEnforceable, "{}: cannot fail {} over: none of its clients has an agent",
                fault.fault->position.to_string(), fault.fault->server);
  }

  Status add_drop(const ResolvedFault& fault, GroupId from, GroupId to) {
    ZQ_RETURN_IF_ERROR(check_agents(*fault.fault, from, to));
    demands_[{from, to}].push_back(
        {.fault = fault.fault, .window = fault.window, .begin = fault.window.from, .scope = fault.scope});
    return {};
  }

  // Records what the fault does in one direction. If `back`, the scope's source ports are those of the receivers.
  Status add_direction(const ResolvedFault& resolved, const Side& senders, const Side& receivers, bool back) {
    const Fault& fault = *resolved.fault;
    for (const GroupId from : senders.groups) {
      for (const GroupId to : receivers.groups) {
        if (is_out_of_reach(from, to)) continue;
        ZQ_RETURN_IF_ERROR(check_agents(fault, from, to));
        is_enforced_ = true;
        FaultDemand demand{.fault = &fault,
                           .window = resolved.window,
                           .begin = resolved.window.from,
                           .scope = back ? reversed(resolved.scope) : resolved.scope,
                           .treatment = fault.reject ? Treatment::kReject : Treatment::kDrop};
        if (fault.kind != FaultKind::kImpair) {
          demands_[{from, to}].push_back(std::move(demand));
          continue;
        }
        demand.treatment = Treatment::kImpair;
        std::uint64_t share = 0;
        if (fault.cross_section_bps > 0) {
          ZQ_TRY(share, share_of(fault, from, to, senders.members * receivers.members));
        }
        add_steps(demand, fault.impairments, share, demands_[{from, to}]);
      }
    }
    return {};
  }

  static void add_steps(const FaultDemand& whole, const Ramp& ramp, std::uint64_t share,
                        std::vector<FaultDemand>& demands) {
    const auto steps = static_cast<std::int64_t>(ramp.size());
    const Nanos length = whole.window.until - whole.window.from;
    for (std::int64_t step = 0; step < steps; ++step) {
      FaultDemand demand = whole;
      // Divide first, because a long duration times the number of ramp steps could overflow.
      const auto edge = [&](std::int64_t n) {
        return whole.window.from + length / steps * n + length % steps * n / steps;
      };
      demand.window = {edge(step), edge(step + 1)};
      if (demand.window.from == demand.window.until) continue;
      demand.impairment = ramp[static_cast<std::size_t>(step)];
      if (share > 0) demand.impairment.rate_bps = share;
      demands.push_back(std::move(demand));
    }
  }

  // Returns one node's share of a side's total rate towards the other group, or from it if the senders have no agent.
  // The shares are proportional to the number of nodes, so they add up to the total.
  [[nodiscard]] Result<std::uint64_t> share_of(const Fault& fault, GroupId from, GroupId to, std::size_t pairs) const {
    const GroupId peer = plan_.has_agent(from) ? to : from;
    const std::size_t nodes = plan_.is_external(peer) ? 1 : plan_.groups[peer].size();
    const double share =
        static_cast<double>(fault.cross_section_bps) * static_cast<double>(nodes) / static_cast<double>(pairs);
    if (share >= static_cast<double>(kMinRateBps)) {
      return static_cast<std::uint64_t>(std::floor(share));
    }
    return fail(
        RefusalCode::kFaultNotEnforceable,
        "{}: a cross_section (total bandwidth) of {} leaves {:.0f} bit/s for each node, less than the minimum rate "
        "of {}; raise cross_section, or select fewer nodes",
        fault.position.to_string(), format_rate(fault.cross_section_bps), share, format_rate(kMinRateBps));
  }

  [[nodiscard]] Status check_agents(const Fault& fault, GroupId from, GroupId to) const {
    if (plan_.has_agent(from) || plan_.has_agent(to)) return {};
    return fail(RefusalCode::kFaultNotEnforceable,
                "{}: cannot inject the fault: neither {} nor {} has an agent; install one on either "
                "side, or remove them from the fault",
                fault.position.to_string(), name_group(cluster_, plan_, from, 3), name_group(cluster_, plan_, to, 3));
  }

  const Cluster& cluster_;
  Plan& plan_;
  FaultDemands demands_;
  bool is_enforced_ = false;  // some packet filter enforces the fault being added
};

// Finds the impairments of one pair of groups that count as a partition. Several mild ones can add up to that.
void mark_severe(std::vector<FaultDemand>& demands, const PartitionThreshold& threshold) {
  std::vector<FaultDemand*> mild;
  for (FaultDemand& demand : demands) {
    if (demand.treatment != Treatment::kImpair) continue;
    demand.partitions = threshold.is_reached_by({&demand.impairment});
    if (!demand.partitions) mild.push_back(&demand);
  }
  for (FaultDemand* latest : mild) {
    const Nanos at = latest->window.from;
    std::vector<const Impairment*> active;
    for (const FaultDemand* demand : mild) {
      if (demand->window.from <= at && at < demand->window.until) active.push_back(&demand->impairment);
    }
    latest->partitions = threshold.is_reached_by(active);
  }
}

}  // namespace

bool FaultDemand::cuts_connections() const {
  return partitions && fault->kind != FaultKind::kDns && scope.pod_set == 0 && carries_connections(scope);
}

Result<FaultDemands> collect_demands(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan) {
  Collector collector(cluster, plan);
  for (const ResolvedFault& fault : faults) ZQ_RETURN_IF_ERROR(collector.add(fault));
  FaultDemands demands = collector.take();
  for (auto& [pair, list] : demands) mark_severe(list, plan.threshold);
  return demands;
}

}  // namespace zq
