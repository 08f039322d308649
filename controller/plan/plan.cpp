#include "controller/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "agent/base/capability.h"
#include "controller/plan/addresses/externals.h"
#include "controller/plan/addresses/multicast.h"
#include "controller/plan/apps.h"
#include "controller/plan/capabilities.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/fault_demands.h"
#include "controller/plan/faults.h"
#include "controller/plan/flatten.h"
#include "controller/plan/groups.h"
#include "controller/plan/processes.h"
#include "controller/plan/refutable.h"
#include "controller/plan/safety/blast.h"
#include "controller/plan/safety/disconnection.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/safety/limits.h"
#include "controller/plan/scopes.h"
#include "controller/plan/services.h"
#include "controller/plan/zone_hooks.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

constexpr double kMaxSeconds = 365.0 * 86400;  // longest run; prevents overflows

// Computes the start and end of each phase. The baseline ends at time 0, when the first fault phase starts.
Result<std::vector<PlannedPhase>> plan_phases(const PlanInput& input) {
  std::vector<PlannedPhase> phases;
  double total = 0;
  Nanos at{0};
  for (const Phase& phase : input.experiment.phases) {
    auto seconds = evaluate_number(phase.lasts, input.variables);
    if (!seconds) {
      return std::unexpected(std::move(seconds).error().with_context(fmt::format("phase '{}', lasts", phase.name)));
    }
    total += *seconds;
    if (*seconds <= 0 || total > kMaxSeconds) {
      return fail(RefusalCode::kWrongTiming,
                  "{}: phase '{}' would last {} s; a phase must last more than 0 s, and a run "
                  "less than a year",
                  phase.lasts.position().to_string(), phase.name, *seconds);
    }
    const auto ended = input.lengths.find(phase.name);
    const Nanos lasts = ended != input.lengths.end() ? ended->second : std::max(from_seconds(*seconds), Nanos{1});
    if (phases.empty()) at = -lasts;
    phases.push_back({.name = phase.name, .from = at, .until = at + lasts});
    at += lasts;
  }
  return phases;
}

void note_targets(const Experiment& experiment, const std::vector<PhaseTargets>& targets, Plan& plan) {
  plan.selections = targets.front().selections;
  plan.seed = experiment.seed;
  for (std::size_t i = 0; i < targets.size(); ++i) {
    PlannedPhase& phase = plan.phases[i];
    phase.leaders = targets[i].leaders;
    phase.led_at = first_use(experiment.phases[i], phase, targets[i]);
    phase.selections = targets[i].selections;
    std::erase_if(phase.selections, [&](const auto& entry) { return entry.second == plan.selections.at(entry.first); });
  }
}

// Completes Plan::schedules and fills in Plan::impairments; needs the plan's groups. Drops and rejects are enforced at
// both ends. Impairments are enforced at the sender's egress, or at the receiver's ingress if the sender has no agent
// or the packet is multicast or broadcast.
class ScheduleMaker {
 public:
  ScheduleMaker(const PlanInput& input, Plan& plan)
      : cluster_(input.cluster), path_(input.experiment.path), plan_(plan), entries_(plan.groups.size()) {}

  Status add_boundary(GroupId from, GroupId to, const std::vector<FaultDemand>& demands) {
    ZQ_TRY(const std::vector<FaultSegment> all, flatten(demands, table_));
    if (all.size() > kMaxSegments) {
      return fail(RefusalCode::kExperimentTooLarge,
                  "{}: packets from {} to {} would need {} fault schedule segments (timed filter rules), but the "
                  "limit is {} for each group of peer nodes; use fewer phases or steps, or split the "
                  "experiment",
                  path_, name_group(cluster_, plan_, from, 3), name_group(cluster_, plan_, to, 3), all.size(),
                  kMaxSegments);
    }
    const bool at_sender = plan_.has_agent(from);
    const auto add_entry = [&](GroupId group, ScheduleEntry entry) {
      if (std::ranges::contains(demands, group, &FaultDemand::store))
        std::erase_if(entry.segments, [](const FaultSegment& each) { return each.treatment == Treatment::kForget; });
      if (!entry.segments.empty()) entries_[group].push_back(std::move(entry));
    };
    if (at_sender) add_entry(from, {Direction::kEgress, to, all});
    if (plan_.has_agent(to)) {
      add_entry(to, {Direction::kIngress, from, at_sender ? segments_at_receiver(all) : all});
    }
    return {};
  }

  Status finish() {
    plan_.impairments = table_.take();
    for (GroupId group = 0; group < entries_.size(); ++group) {
      std::ranges::sort(entries_[group], {},
                        [](const ScheduleEntry& entry) { return std::pair(entry.direction, entry.peer); });
      ZQ_RETURN_IF_ERROR(check_queues(group));
    }
    std::vector<std::vector<NodeId>> targets = choose_path_targets(cluster_, plan_.groups);
    for (NodeSchedule& schedule : plan_.schedules) {
      schedule.entries = entries_[schedule.group];
      schedule.path_targets = std::move(targets[schedule.node]);
    }
    return {};
  }

 private:
  [[nodiscard]] Status check_queues(GroupId group) const {
    std::set<std::tuple<Direction, GroupId, std::size_t>> queues;
    for (const ScheduleEntry& entry : entries_[group]) {
      for (const FaultSegment& segment : entry.segments) {
        if (segment.treatment == Treatment::kImpair && !segment.to_many &&
            plan_.impairments[segment.impairment].queues()) {
          queues.insert({entry.direction, entry.peer, segment.impairment});
        }
      }
    }
    if (queues.size() <= kMaxQueues) return {};
    return fail(RefusalCode::kExperimentTooLarge,
                "{}: a node like {} would need {} queues, one per group of peer nodes and "
                "impairment (such as a delay or rate limit), but the limit per node is {}; use fewer ramp steps or "
                "fewer different "
                "sets of nodes in the faults, or split the experiment",
                path_, list_nodes(cluster_, plan_.groups[group], 1), queues.size(), kMaxQueues);
  }

  const Cluster& cluster_;
  const std::string& path_;
  Plan& plan_;
  ImpairmentTable table_;
  std::vector<std::vector<ScheduleEntry>> entries_;  // by group
};

// Returns whether a fault on pods can break the connections between the members of a system.
bool separates_members(const PlanInput& input, const FaultDemand& demand) {
  if (demand.scope.pod_set == 0 || !demand.partitions || !carries_connections(demand.scope)) return false;
  const auto selected = input.pods.pods.find(demand.fault->pods);
  return selected != input.pods.pods.end() && std::ranges::any_of(input.cluster.systems, [&](const SystemSpec& system) {
           return has_member_of(system, selected->second);
         });
}

void note_partitions(const PlanInput& input, const FaultDemands& demands, Plan& plan) {
  for (const auto& [groups, list] : demands) {
    for (const FaultDemand& demand : list) {
      if (demand.cuts_connections() || separates_members(input, demand))
        plan.partitions[groups].push_back(demand.window);
    }
  }
}

Result<SystemVoters> voters_to_plan_with(const PlanInput& input) {
  SystemVoters voters = input.voters;
  for (const SystemSpec& system : input.cluster.systems) {
    ZQ_RETURN_IF_ERROR(voters_of(input.cluster, system));
    voters.emplace(system.name, assumed_voters(input.cluster, system));
  }
  return voters;
}

std::vector<ResolvedFault> without_restarts_of_stores(const PlanInput& input, std::vector<ResolvedFault> faults) {
  std::erase_if(faults, [&](const ResolvedFault& resolved) {
    return input.experiment.expects_restarts && resolved.fault->verb == ProcessVerb::kRestart &&
           resolved.fault->system.empty() && std::ranges::includes(input.stores, resolved.process_nodes());
  });
  return faults;
}

void note_faults(const PlanInput& input, const std::vector<ResolvedFault>& faults, Plan& plan) {
  plan.faults = describe_faults(input, faults);
  for (PlannedFault& fault : plan.faults) {
    fault.lost = client_names(input, fault.impact.lost);
    fault.degraded = client_names(input, fault.impact.degraded);
  }
}

// Fills in the groups, the externals and the address map, and gives each node an empty fault schedule.
Status plan_groups_and_addresses(const PlanInput& input, const std::vector<ResolvedFault>& faults,
                                 const std::vector<GroupId>& group_of, Plan& plan) {
  for (NodeId node = 0; node < group_of.size(); ++node) {
    if (group_of[node] == plan.groups.size()) plan.groups.emplace_back();
    plan.groups[group_of[node]].push_back(node);
    plan.schedules.push_back({.node = node,
                              .group = group_of[node],
                              .entries = {},
                              .path_targets = {},
                              .has_agent = input.cluster.nodes[node].has_agent()});
  }
  const Attribution reported = attribute_containers(input.cluster, input.inventories);
  ZQ_RETURN_IF_ERROR(check_claims(input.cluster, reported));
  add_external_groups(input.cluster, faults, plan);
  ZQ_TRY(plan.address_map, make_address_map(input.cluster, group_of, reported, external_addresses(plan)));
  return {};
}

Status plan_schedules(const PlanInput& input, const FaultDemands& demands, Plan& plan) {
  ScheduleMaker maker(input, plan);
  for (const auto& [pair, list] : demands) {
    ZQ_RETURN_IF_ERROR(maker.add_boundary(pair.first, pair.second, list));
  }
  ZQ_RETURN_IF_ERROR(maker.finish());
  settle_multicast(input, plan);
  return {};
}

}  // namespace

std::vector<FaultSegment> NodeSchedule::segments_for(Direction direction, GroupId peer) const {
  for (const ScheduleEntry& entry : entries) {
    if (entry.direction == direction && entry.peer == peer) return entry.segments;
  }
  return {};
}

std::vector<const FaultSegment*> Plan::segments() const {
  std::vector<const FaultSegment*> segments;
  for (const NodeSchedule& schedule : schedules) {
    for (const ScheduleEntry& entry : schedule.entries) {
      for (const FaultSegment& segment : entry.segments) segments.push_back(&segment);
    }
  }
  return segments;
}

std::vector<std::string> BlastRadius::bystanders() const {
  std::vector<std::string> names;
  for (const DownWorkload& workload : down) {
    if (workload.is_bystander) names.push_back(workload.name);
  }
  for (const IpAddress& server : name_servers) names.push_back("the name server " + server.to_string());
  return names;
}

Nanos Plan::fault_end() const {
  Nanos end{0};
  for (const FaultSegment* segment : segments()) end = std::max(end, segment->window.until);
  for (const ProcessStep& step : processes) end = std::max(end, step.undo_at);
  return end;
}

Nanos Plan::end_of(const PlannedFault& fault) const { return std::min(fault.window.until, phases.back().from); }

NodeSet Plan::taken_nodes() const {
  NodeSet taken;
  for (const PlannedFault& fault : faults) taken.insert(fault.impact.lost.begin(), fault.impact.lost.end());
  return taken;
}

PrefixMap<GroupId> groups_by_address(const Plan& plan) {
  PrefixMap<GroupId> groups;
  for (const MappedPrefix& entry : plan.address_map) groups.set(entry.prefix, entry.group);
  return groups;
}

Result<Plan> make_plan(const PlanInput& input) {
  Plan plan;
  plan.threshold = partition_threshold(input.variables);
  ZQ_TRY(std::vector<PhaseTargets> targets, resolve_selections(input));
  ZQ_TRY(plan.phases, plan_phases(input));
  ZQ_RETURN_IF_ERROR(check_refutable(input.experiment, plan.phases, input.cluster));
  ZQ_TRY(const std::vector<ResolvedFault> written, resolve_faults(input, plan.phases, targets));
  const std::vector<ResolvedFault> faults = without_restarts_of_stores(input, written);
  note_targets(input.experiment, targets, plan);
  note_faults(input, faults, plan);
  plan.controller = input.controller;
  plan.services = plan_services(input.cluster, input.variables);
  plan.apps = plan_apps(input.cluster, input.experiment, input.variables);
  plan.expects_outage = input.experiment.expects_outage;
  ZQ_RETURN_IF_ERROR(plan_processes(input, faults, plan));
  ZQ_RETURN_IF_ERROR(plan_zone_hooks(input.cluster, faults, plan));

  const std::vector<GroupId> group_of =
      partition_nodes(input.cluster, with_any_leader(input, plan.phases, targets, written), input.inventories);
  ZQ_RETURN_IF_ERROR(plan_groups_and_addresses(input, faults, group_of, plan));

  ZQ_TRY(const FaultDemands demands, collect_demands(input.cluster, faults, plan));
  note_partitions(input, demands, plan);
  ZQ_TRY(plan.voters, voters_to_plan_with(input));
  ZQ_TRY(plan.blast, measure_blast(input, plan, faults, demands));
  ZQ_TRY(auto lengths, shorten_before_evictions(input, plan));
  if (lengths != input.lengths) {
    PlanInput shorter = input;
    shorter.lengths = std::move(lengths);
    return make_plan(shorter);
  }
  ZQ_RETURN_IF_ERROR(check_limits(input, plan.blast));
  ZQ_RETURN_IF_ERROR(plan_disconnection(input, demands, plan));
  ZQ_RETURN_IF_ERROR(plan_schedules(input, demands, plan));
  ZQ_RETURN_IF_ERROR(check_capabilities(input, plan));
  for (NodeId node = 0; node < input.capabilities.size(); ++node) {
    const std::set<std::string>& present = input.capabilities[node];
    if (!present.empty() && !present.contains(capability::kTcx)) plan.without_tcx.push_back(node);
  }
  return plan;
}

}  // namespace zq
