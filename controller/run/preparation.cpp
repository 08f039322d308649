#include "controller/run/preparation.h"

#include <algorithm>

#include "agent/base/assert.h"
#include "controller/plan/describe.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan_json.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/shortening.h"
#include "controller/plan/targets.h"
#include "controller/run/own_machine.h"
#include "controller/run/processes/process_steps.h"
#include "controller/run/service_uses.h"
#include "controller/run/signals/voter_reader.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// A shorter phase with faults leaves no time to measure the paths inside it.
constexpr Nanos kShortest = std::chrono::seconds(2);
constexpr std::size_t kStoresShown = 6;

Status check_lengths(const Experiment& experiment, const Plan& plan) {
  for (const PlannedPhase& planned : plan.phases) {
    const Phase* phase = experiment.find_phase(planned.name);
    if (phase->faults.empty() || planned.until - planned.from >= kShortest) continue;
    return fail(RefusalCode::kWrongTiming,
                "{}: phase '{}' lasts {}, too short to verify its faults; make it at least {}",
                phase->position.to_string(), planned.name, format_duration(planned.until - planned.from),
                format_duration(kShortest));
  }
  return {};
}

// Returns the input with the leaders that were looked up for the phases before `phase`.
PlanInput plan_input(const RunContext& run, const Preparation& preparation, const LiveCluster& live,
                     std::size_t phase) {
  // If no agent reports capabilities, the plan is not checked against them.
  const bool reported = std::ranges::any_of(preparation.capabilities, [](const auto& names) { return !names.empty(); });
  PlanInput input{.cluster = run.cluster,
                  .experiment = run.experiment,
                  .variables = preparation.variables,
                  .live = &live,
                  .capabilities = reported ? preparation.capabilities : std::vector<std::set<std::string>>{},
                  .inventories = preparation.inventories,
                  .controller = own_node(preparation.inventories),
                  .pods = preparation.pods,
                  .lengths = preparation.lengths,
                  .voters = preparation.voters,
                  .name_servers = preparation.name_servers,
                  .stores = preparation.stores};
  for (std::size_t i = 0; i < phase; ++i) {
    input.leaders.push_back(preparation.plan.phases[i].leaders);
  }
  return input;
}

Result<ProcessSchedule> schedule_steps(const RunContext& run, const Preparation& preparation, const Plan& plan) {
  FindTargets targets = targets_of_systems(run.cluster);
  if (run.site.is_testbed()) {
    ZQ_TRY(auto processes, run.site.status());
    targets = targets_of_testbed(run.cluster, std::move(processes), preparation.capabilities);
  }
  const FindDisk disks = [&](const std::string& node) { return run.site.disk(node); };
  ZQ_TRY(ProcessSchedule schedule, schedule_processes(run.cluster, plan, run.site.is_testbed(), targets, disks));
  ZQ_RETURN_IF_ERROR(prepare_hooks(run.cluster, schedule.controller));
  return schedule;
}

void drop_unanswered_service(Plan& plan, const std::string& name, const std::string& why) {
  std::erase_if(plan.services, [&](const PlannedService& service) { return service.name == name; });
  for (PlannedApp& app : plan.apps) {
    if (!contains(app.services, name)) continue;
    app.no_requests = NoRequests::kUnanswered;
    app.baseline_failure = why;
  }
}

// Sets or replaces the plan of a run and records it.
Status replace_plan(const RunContext& run, Preparation& preparation, Plan plan) {
  ZQ_RETURN_IF_ERROR(check_control_path(run.cluster, plan, preparation.control));
  ZQ_TRY(preparation.steps, schedule_steps(run, preparation, plan));
  for (const auto& [service, why] : preparation.unanswered) drop_unanswered_service(plan, service, why);
  preparation.plan = std::move(plan);
  run.records.update(
      [&](RunRecord& record) { record.plan_json = plan_to_json(preparation.plan, run.cluster, preparation.settings); });
  return {};
}

// Replaces the plan before the first fault. The nodes are armed by then, so their groups must stay.
Status plan_again(const RunContext& run, Preparation& preparation, std::string_view news) {
  const LiveCluster live = run.live_cluster();
  auto plan = make_plan(plan_input(run, preparation, live, 1));
  if (!plan || plan->groups != preparation.plan.groups) {
    return fail(ErrorCode::kUnavailable, "cannot plan for the {}: {}", news,
                plan ? std::string("the faults would hit other nodes; start the run again") : plan.error().message);
  }
  return replace_plan(run, preparation, std::move(*plan));
}

void announce_harm_to_pods(const RunContext& run, const Plan& plan) {
  for (const std::string& text : describe_harm_to_pods(plan.blast)) {
    run.log.announce(EventKind::kNote, text);
  }
}

}  // namespace

Result<bool> look_up_leaders(const RunContext& run, Preparation& preparation, std::size_t phase) {
  const std::vector<PlannedPhase>& phases = preparation.plan.phases;
  const auto depends = [](const PlannedPhase& planned) { return !planned.leaders.empty(); };
  if (std::none_of(phases.begin() + static_cast<std::ptrdiff_t>(phase), phases.end(), depends)) {
    return false;
  }
  const LiveCluster live = run.live_cluster();
  bool same = true;
  for (std::size_t i = phase; i < phases.size(); ++i) {
    for (const auto& [system, leader] : phases[i].leaders) {
      ZQ_TRY(const NodeId now, live.leader(system));
      same = same && now == leader;
    }
  }
  if (same) return false;
  auto plan = make_plan(plan_input(run, preparation, live, phase));
  if (!plan) {
    return fail(ErrorCode::kUnavailable,
                "cannot plan phase '{}' for the leader that was elected since the run started: {}", phases[phase].name,
                plan.error().message);
  }
  if (plan->groups != preparation.plan.groups) {
    return fail(
        ErrorCode::kUnavailable,
        "the leader changed before phase '{}' to a node that the run's plan did not consider a possible leader; "
        "start the run again",
        phases[phase].name);
  }
  ZQ_RETURN_IF_ERROR(replace_plan(run, preparation, std::move(*plan)));
  run.listener.planned(preparation.plan);
  return true;
}

Status look_up_voters(const RunContext& run, Preparation& preparation) {
  SystemVoters all = VoterReader(run.cluster, run.hub, /*waits=*/true).read(run.clock.now());
  bool same = true;
  for (auto& [system, voters] : all) {
    std::vector<Voter>& planned = preparation.voters[system];
    // Unlisted voters also vanish while no server reports their number, so a smaller quorum alone is no change.
    if (nodes_of_voters(voters) == nodes_of_voters(planned) && voters_needed(voters) <= voters_needed(planned))
      continue;
    const std::string text = fmt::format("{} now has {}", system, describe_voters(run.cluster, voters));
    run.log.announce(EventKind::kNote, text);
    assume_up(voters);
    planned = voters;
    same = false;
  }
  if (same) return {};
  ZQ_RETURN_IF_ERROR(plan_again(run, preparation, "voters, which have changed since the run started"));
  run.listener.planned(preparation.plan);
  return {};
}

Status look_up_name_servers(const RunContext& run, Preparation& preparation, const RecordedConnections& connections) {
  if (!assume_name_servers(run.cluster, connections.listeners, preparation.name_servers)) return {};
  return plan_again(run, preparation, "name servers that the nodes run");
}

Status look_up_stores(const RunContext& run, Preparation& preparation, const RecordedConnections& connections) {
  if (!run.experiment.expects_restarts) return {};
  preparation.stores = observed_stores(run.cluster, connections);
  if (preparation.stores.empty()) return {};
  ZQ_RETURN_IF_ERROR(plan_again(run, preparation, "instances that may be stores"));
  const std::string why =
      fmt::format("{} may be stores, and are not restarted", list_nodes(run.cluster, preparation.stores, kStoresShown));
  if (preparation.plan.processes.empty()) {
    return run.log.end_with(
        {FindingCode::kExperimentUnfit,
         fmt::format("{}; name what may restart as a [[system]] of kind \"{}\"", why, kApplicationKind)});
  }
  run.log.announce(EventKind::kNote, why);
  return {};
}

Status look_up_pods(const RunContext& run, Preparation& preparation) {
  if (!preparation.pods.placement || preparation.plan.faults.empty()) return {};
  const std::vector<std::string> announced = describe_harm_to_pods(preparation.plan.blast);
  ZQ_RETURN_IF_ERROR(read_placement(run, preparation));
  ZQ_RETURN_IF_ERROR(plan_again(run, preparation, "pods, which have changed since the run started"));
  if (describe_harm_to_pods(preparation.plan.blast) != announced) {
    announce_harm_to_pods(run, preparation.plan);
    run.listener.planned(preparation.plan);
  }
  return {};
}

Status confirm_leaders(const RunContext& run, const Preparation& preparation, std::size_t phase) {
  const PlannedPhase& planned = preparation.plan.phases[phase];
  if (planned.leaders.empty()) return {};
  const LiveCluster live = run.live_cluster();
  ZQ_TRY(const std::string moved, find_moved_target(plan_input(run, preparation, live, phase + 1), phase));
  if (!moved.empty()) return fail(ErrorCode::kUnavailable, "{}", moved);
  for (const auto& [system, leader] : planned.leaders) {
    run.log.event(EventKind::kFault, fmt::format("{} is the leader of {} when the faults of phase '{}' start",
                                                 run.cluster.nodes[leader].name, system, planned.name));
  }
  return {};
}

Status plan_shorter_phase(const RunContext& run, Preparation& preparation, std::size_t phase, Nanos end) {
  const std::vector<PlannedPhase>& phases = preparation.plan.phases;
  preparation.lengths[phases[phase].name] = end - phases[phase].from;
  const LiveCluster live = run.live_cluster();
  ZQ_TRY(Plan plan, make_plan(plan_input(run, preparation, live, phases.size())));
  ZQ_ASSERT(plan.groups == preparation.plan.groups);
  return replace_plan(run, preparation, std::move(plan));
}

Status plan_longer_faults(const RunContext& run, Preparation& preparation, Nanos end, std::string_view need) {
  const PlannedPhase& last = preparation.plan.phases.at(preparation.plan.phases.size() - 2);
  if (last.until >= end) return {};
  preparation.lengths[last.name] = std::chrono::ceil<std::chrono::seconds>(end - last.from);
  ZQ_RETURN_IF_ERROR(plan_again(run, preparation, need));
  run.listener.planned(preparation.plan);
  return {};
}

Status plan_earlier_end(const RunContext& run, Preparation& preparation, Nanos end) {
  Plan plan = preparation.plan;
  end_faults_at(plan, end);
  return replace_plan(run, preparation, std::move(plan));
}

Status plan_without_service(const RunContext& run, Preparation& preparation, const std::string& service,
                            const std::string& why) {
  preparation.unanswered[service] = why;
  return replace_plan(run, preparation, preparation.plan);
}

Result<Preparation> prepare(const RunContext& run, LiveReading live) {
  Preparation result{std::move(live)};
  const LiveCluster leaders = run.live_cluster();
  ZQ_TRY(result.plan, make_plan(plan_input(run, result, leaders, 0)));
  ZQ_RETURN_IF_ERROR(check_lengths(run.experiment, result.plan));
  const Attribution reported = attribute_containers(run.cluster, result.inventories);
  for (const std::string& text : describe_differences(run.cluster, reported)) {
    run.log.event(EventKind::kAddress, text);
  }
  for (const std::string& system : result.plan.blast.quorum_not_counted) {
    const std::string text = fmt::format("the quorum of {} is not counted, as no fault reaches its voters", system);
    run.log.announce(EventKind::kNote, text);
  }
  announce_harm_to_pods(run, result.plan);
  if (result.plan.seed) run.log.announce(EventKind::kFault, describe_seed(*result.plan.seed));
  ZQ_RETURN_IF_ERROR(replace_plan(run, result, result.plan));
  std::vector<NodeRecord> nodes = run.records.nodes();
  ZQ_ASSERT(result.plan.schedules.size() == nodes.size());
  for (const NodeSchedule& schedule : result.plan.schedules) nodes[schedule.node].group = schedule.group;
  run.records.put_nodes(std::move(nodes));
  std::vector<PhaseRecord> phases;
  for (const PlannedPhase& phase : result.plan.phases) {
    phases.push_back({.name = phase.name,
                      .planned_from_ns = phase.from.count(),
                      .planned_until_ns = phase.until.count(),
                      .from_mono_ns = {},
                      .until_mono_ns = {}});
  }
  run.recorder.put("phases", &Store::put_phases, std::move(phases));
  run.listener.planned(result.plan);
  return result;
}

}  // namespace zq
