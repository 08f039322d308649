#include "controller/run/baseline.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/plan/addresses/attribution.h"
#include "controller/plan/safety/bystanders.h"
#include "controller/plan/safety/limits.h"
#include "controller/run/agent_messages.h"
#include "controller/run/judging.h"
#include "controller/run/monitors/quorum_guard.h"
#include "controller/run/predicted_waiting.h"
#include "controller/run/services/service_progress.h"
#include "controller/run/signals/unmet_condition.h"
#include "controller/run/undeclared.h"
#include "controller/systems/topology_labels.h"

namespace zq {
namespace {

constexpr const char* kQuorumWrites = "quorum_writes";
constexpr Nanos kCountTimeout = std::chrono::seconds(30);
constexpr Nanos kFirstProbes = std::chrono::seconds(1);  // longest wait for the first probes
constexpr Nanos kFirstProbesEach = std::chrono::milliseconds(50);
constexpr Nanos kSteadyEach = std::chrono::milliseconds(100);
// An abort condition may be true briefly when the baseline ends, or a premise false. They get this long to change.
constexpr Nanos kConditionGrace = std::chrono::seconds(5);
constexpr Nanos kObserversTimeout = std::chrono::seconds(15);  // several attempts to connect or write
constexpr Nanos kResultsTimeout = std::chrono::seconds(30);
constexpr Nanos kLongestFirstLead = std::chrono::seconds(6);

// Kubernetes restarts a failing container after at most five minutes.
constexpr Nanos kBystandersTimeout = std::chrono::minutes(6);
constexpr Nanos kBystandersEach = std::chrono::seconds(5);

// Attaches the packet filter on all nodes. Returns the random seed that selects the connections a fault drops.
Result<std::uint32_t> arm(const RunContext& run, const Plan& plan, const ControlPath& control) {
  run.listener.step(
      fmt::format("arming {} in {}", plural(run.cluster.nodes.size(), "node"), plural(plan.groups.size(), "group")));
  const auto requests = arm_requests(run.cluster, plan, run.fleet.run(), run.options.arm, control);
  const auto replies = run.fleet.faults().arm(requests, /*needs_all=*/true, run.stop);
  std::vector<NodeMessage> problems;
  std::optional<std::string> address_map_hash;
  std::vector<NodeRecord> nodes = run.records.nodes();
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (!run.fleet.has_agent(i)) continue;
    const std::string& node = run.cluster.nodes[i].name;
    if (!replies[i]) {
      // Nodes whose arm request was cancelled did not cause the failure to arm.
      const Error& error = replies[i].error();
      if (error.code != ErrorCode::kCancelled) problems.push_back({error.message, node});
      continue;
    }
    nodes[i].dump_before = replies[i]->dump();
    if (address_map_hash.value_or(replies[i]->address_map_hash()) != replies[i]->address_map_hash()) {
      problems.push_back({node + ": its packet filter has a different address map (which IP addresses belong to which "
                                 "nodes) than the other nodes",
                          node});
    }
    address_map_hash = replies[i]->address_map_hash();
  }
  run.records.put_nodes(std::move(nodes));
  ZQ_RETURN_IF_ERROR(run.check_stop());
  if (!problems.empty()) {
    return fail(ErrorCode::kUnavailable, "{}", fmt::join(run.log.digest().texts(problems), "; "));
  }
  run.log.event(EventKind::kFault, fmt::format("all nodes armed (packet filter attached) by run {}; address map {}",
                                               run.fleet.run().run(), address_map_hash.value_or("empty")));
  return requests.common.flow_seed();
}

struct Condition {
  const Expression& text;
  bool wanted = true;      // the required value; false for `abort_if`
  std::string guard = {};  // title of the game-day guard; empty for the experiment's condition
};

// Returns the conditions that would abort the fault. Game-day guards come first, as they outrank one experiment.
std::vector<Condition> abort_conditions(const RunContext& run) {
  std::vector<Condition> all;
  for (const GameDayGuard& guard : run.options.guards) all.push_back({guard.holds, true, guard.title});
  const Limits& limits = run.experiment.limits;
  if (limits.abort_if) all.push_back({*limits.abort_if, false});
  return all;
}

// Waits until all conditions have had their required value for `hold_for`. Fails with kUnavailable after `timeout`.
Status wait_until_well(const RunContext& run, Watch& watch, const Plan& plan, const std::vector<Condition>& conditions,
                       Nanos hold_for, Nanos timeout) {
  const MonoTime started = run.clock.now();
  std::optional<MonoTime> since;
  while (true) {
    const MonoTime now = run.clock.now();
    const std::vector<Series>& series = run.hub.series().recent();
    const JudgeContext context = run.judge_context(plan);
    std::string missing, guard;
    for (const Condition& condition : conditions) {
      ZQ_TRY(const std::optional<bool> is, evaluate_condition(condition.text, context, series, now));
      // Before a fault, an `abort_if` may have no data yet. That is an error only for user-defined signals.
      const bool natural = !is && !condition.wanted && silent_own_signals(condition.text, context, series, now).empty();
      if (is == condition.wanted || natural) continue;
      const std::string words = now - started > timeout && condition.wanted
                                    ? describe_unmet(condition.text, context, series, now, run.hub.series().errors())
                                    : "";
      missing = fmt::format("{}{}'{}' is {}{}", words.empty() ? "" : words + ", so ",
                            condition.wanted ? "" : "abort_if = ", condition.text.text(),
                            !is   ? "unknown, because its signals have no data"
                            : *is ? "true"
                                  : "false",
                            run.hub.own_troubles(condition.text, context, series));
      guard = condition.guard;
      break;
    }
    if (!missing.empty()) since.reset();
    if (missing.empty() && !since) since = now;
    if (since && now - *since >= hold_for) return {};
    if (now - started > timeout) {
      run.log.blame({.guard = guard});
      return run.log.end_with({FindingCode::kNotSteady,
                               fmt::format("{} within {}: {}; no fault was injected",
                                           guard.empty() ? "the cluster did not reach its steady state"
                                                         : fmt::format("the guard '{}' did not hold", guard),
                                           format_duration(timeout),
                                           missing.empty() ? "the conditions for starting the fault (steady state, "
                                                             "abort_if and guards) were met, but not for long enough"
                                                           : missing)});
    }
    ZQ_RETURN_IF_ERROR(watch.wait(now + kSteadyEach, {}));
  }
}

Status wait_for_steady_state(const RunContext& run, Watch& watch, const Plan& plan) {
  const SteadyState& steady = run.experiment.steady;
  std::vector<Condition> conditions = abort_conditions(run);
  for (const Expression& own : steady.holds) conditions.push_back({own});
  if (conditions.empty()) return {};
  run.listener.step("waiting for the steady state");
  return wait_until_well(run, watch, plan, conditions, steady.hold_for, steady.timeout);
}

// Sets the variable of that name, if a condition has it.
void set_quorum_writes(const RunContext& run, const LiveReading& live) {
  const auto uses_it = [](const Expression* condition) { return contains(condition->variables(), kQuorumWrites); };
  if (std::ranges::none_of(run.experiment.conditions(), uses_it)) return;
  const bool of_all = std::ranges::all_of(run.cluster.systems,
                                          [&](const SystemSpec& system) { return has_quorum_writes(system, live); });
  run.records.update([&](RunRecord& record) { record.variables[kQuorumWrites] = of_all ? 1 : 0; });
}

// A measured value may dip, so a premise has to be true only once within the grace period.
Status prove_premises(const RunContext& run, Watch& watch, const Plan& plan) {
  const MonoTime deadline = run.clock.now() + kConditionGrace;
  for (const auto& [text, condition] : run.experiment.premises) {
    while (true) {
      const MonoTime now = run.clock.now();
      ZQ_TRY(const std::optional<bool> is,
             evaluate_condition(condition, run.judge_context(plan), run.hub.series().recent(), now));
      if (is == true) break;
      if (now > deadline && !is) {
        return run.log.end_with(
            {FindingCode::kNotSteady,
             fmt::format("cannot tell whether {}: '{}' has no data; no fault was injected", text, condition.text())});
      }
      if (now > deadline) {
        return run.log.end_with(
            {FindingCode::kExperimentUnfit,
             fmt::format("the experiment does not apply: it assumes that {}; no fault was injected", text)});
      }
      ZQ_RETURN_IF_ERROR(watch.wait(now + kSteadyEach, {}));
    }
    run.log.event(EventKind::kNote, "the premise holds: " + text);
  }
  return {};
}

// Waits until all queries and clients work. Otherwise their errors would be blamed on the fault.
Status require_working_observers(const RunContext& run, Watch& watch) {
  const MonoTime deadline = run.clock.now() + kObserversTimeout;
  while (true) {
    const std::vector<ObserverProblem> problems = run.hub.summary().problems;
    if (problems.empty()) return {};
    if (run.clock.now() > deadline)
      return run.log.end_with({FindingCode::kNotReady, problems.front().text + "; no fault was injected"});
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSteadyEach, {}));
  }
}

// Only the present counts, so this also protects against the last fault of another command.
Status wait_for_bystanders(const RunContext& run, Watch& watch, Preparation& preparation) {
  const MonoTime deadline = run.clock.now() + kBystandersTimeout;
  std::string announced;
  while (run.cluster.is_real() && preparation.pods.placement) {
    const std::vector<DownWorkload> recovering = recovering_bystanders(preparation.plan, *preparation.pods.placement);
    if (recovering.empty()) break;
    const std::string names = describe_down_workloads(recovering, preparation.plan.blast.workloads.unit);
    if (std::exchange(announced, names) != names)
      run.log.announce(EventKind::kNote, "waiting for what is not ready: " + names);
    if (run.clock.now() > deadline) {
      if (limits_of(run.cluster).bystanders) break;
      return run.log.end_with(
          {FindingCode::kNotSteady,
           fmt::format("the faults would take down what is still not ready after {}: {}; repair that, or "
                       "pass --allow bystanders; no fault was injected",
                       format_duration(kBystandersTimeout), names)});
    }
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kBystandersEach, {}));
    ZQ_RETURN_IF_ERROR(read_placement(run, preparation));
  }
  return {};
}

Status require_healthy_checks(const RunContext& run, MonoTime since) {
  auto finding = find_unhealthy_checks(run.experiment, run.hub.series().recent(), {"baseline", since, MonoTime::max()});
  if (!finding) return {};
  return run.log.end_with(std::move(*finding));
}

Status require_same_roles(const RunContext& run) {
  if (!run.options.repeat) return {};
  const HeldRoles& wanted = run.options.repeat->roles;
  const HeldRoles found = roles_at(run.hub.series().recent(), run.clock.now());
  if (found == wanted) return {};
  return run.log.end_with(
      {FindingCode::kRolesChanged, describe_role_change(wanted, found) + "; no fault was injected"});
}

Result<PlatformWatches> watch_platforms(const RunContext& run) {
  PlatformWatches watches;
  for (const Platform* const platform : run.platforms) {
    ZQ_TRY(std::unique_ptr<PlatformWatch> watch, platform->watch(run));
    if (watch) watches.push_back(std::move(watch));
  }
  return watches;
}

Result<Baseline> measure(const RunContext& run, Watch& watch, const Preparation& preparation, Nanos lead) {
  const PlannedPhase& phase = preparation.plan.phases.front();
  const Nanos length = phase.until - phase.from;
  run.listener.phase(phase.name, length);
  run.log.event(EventKind::kPhase, phase.name);
  Baseline baseline{.from = run.clock.now(), .reference = {}, .lead = lead};
  const Watch::Progress progress{.phase = phase.name, .from = baseline.from, .planned = length};
  const std::vector<PlannedPath> paths = planned_paths(run.cluster, preparation.plan);
  // Polling a large fleet would take longer than it saves.
  if (run.cluster.nodes.size() >= kLargeFleet) ZQ_RETURN_IF_ERROR(watch.wait(baseline.from + kFirstProbes, progress));
  while (run.clock.now() < baseline.from + kFirstProbes && !all_flow(paths, watch.poll_paths())) {
    watch.forget_last_poll();  // a first probe in flight is not packet loss
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kFirstProbesEach, progress));
  }
  PathSnapshot before = watch.begin_stage(baseline.from + kCountTimeout);
  // Measure for a minimum time from now, in case a stalled agent delayed the start of the measurement.
  const Nanos least = run.options.pace.paths_before;
  const MonoTime until = std::max(baseline.from + std::max(length - lead, least), run.clock.now() + least / 2);
  ZQ_RETURN_IF_ERROR(watch.wait(until, progress));
  ZQ_TRY(const PathSnapshot after, watch.end_stage(before, progress));
  baseline.reference = after.since(before);
  run.take_stage(preparation.plan, baseline.reference, run.path_stage("before"), before, after);
  const MonoTime end = run.clock.now();
  run.records.put_phase(phase, baseline.from, end);
  run.hub.series().keep(end - Nanos{1});  // conditions refer to the values at the baseline's end
  for (const auto& [node, why] : run.hub.own_signals(&OwnSignal::unhealthy)) {
    run.log.event(EventKind::kUnhealthyBefore, why, node);
  }
  if (Status whole = run.log.end_if_invalid(); !whole) {
    return std::unexpected(std::move(whole).error().with_context("network paths are already broken before the fault"));
  }
  ZQ_RETURN_IF_ERROR(require_healthy_checks(run, baseline.from));
  return baseline;
}

// Reports system members whose address is neither on a node nor in the cluster file, since faults miss them.
void report_unlisted(const RunContext& run, const Preparation& preparation) {
  const Attribution reported = attribute_containers(run.cluster, preparation.inventories);
  for (const auto& [address, text] : run.hub.systems().unlisted()) {
    const bool is_reported = std::ranges::any_of(reported.nodes, [&](const auto& node) {
      return node && std::ranges::find(node->addresses, address, &LocalAddress::address) != node->addresses.end();
    });
    const bool is_listed = std::ranges::any_of(preparation.plan.address_map,
                                               [&](const auto& entry) { return entry.prefix.contains(address); });
    if (is_reported || is_listed) continue;
    const std::string line = fmt::format("{} at {}, which is missing from {}, so faults ignore that address", text,
                                         address.to_string(), run.cluster.path);
    run.log.announce(EventKind::kNote, line);
  }
}

}  // namespace

bool has_quorum_writes(const SystemSpec& system, const LiveReading& live) {
  const std::string version = live.versions.contains(system.name) ? live.versions.at(system.name) : "";
  return std::ranges::none_of(system.traits.promises.documented, [&](const DocumentedWeakness& weakness) {
    return weakness.invariant == Invariant::kWritesLost && weakness.when == DocumentedWhen::kIsolatedLeader &&
           weakness.affects(version) && weakness.condition.is_met(live.settings, system.name);
  });
}

Result<Baseline> measure_baseline(const RunContext& run, Watch& watch, Preparation& preparation) {
  // Checks that faults are allowed from now until their planned end. `before` is the time left until they start.
  const auto check_time = [&](Nanos before) -> Status {
    if (!run.options.may_impair) return {};
    const Nanos lasts = before + preparation.plan.fault_end();
    Status allowed = run.options.may_impair(lasts);
    // A retry would need a time window for the faults plus the preparation time that this run has taken so far.
    const Nanos taken = run.clock.now() - mono_from_ns(run.records.run().started_mono_ns);
    if (!allowed) run.log.blame({.not_allowed = lasts + taken});
    return allowed;
  };
  ZQ_RETURN_IF_ERROR(check_time(-preparation.plan.phases.front().from));
  const MonoTime arming = run.clock.now();
  ZQ_TRY(const std::uint32_t flow_seed, arm(run, preparation.plan, preparation.control));
  // Machines that are slow to arm are also slow to load fault schedules.
  const Nanos lead = std::max(run.options.lead + 2 * fan_out_time(run.cluster.nodes.size()),
                              std::min((run.clock.now() - arming) / 2, kLongestFirstLead));
  watch.prefer_pushed_paths(preparation.plan);
  watch.follow_addresses(preparation.plan, preparation.inventories, preparation.pods.pods);
  ZQ_RETURN_IF_ERROR(watch.churn().begin(preparation.plan));
  ZQ_RETURN_IF_ERROR(require_working_observers(run, watch));
  ZQ_RETURN_IF_ERROR(wait_for_bystanders(run, watch, preparation));
  ZQ_RETURN_IF_ERROR(wait_for_steady_state(run, watch, preparation.plan));
  const bool must_serve = !run.options.rate_test || !preparation.plan.faults.empty();
  if (must_serve) ZQ_RETURN_IF_ERROR(wait_for_services(run, watch, preparation));
  ZQ_RETURN_IF_ERROR(watch.suite().prove(watch, preparation));
  SampledConnections sampled = begin_sampling_connections(run);
  ZQ_RETURN_IF_ERROR(look_up_name_servers(run, preparation, sampled.all));
  ZQ_RETURN_IF_ERROR(look_up_stores(run, preparation, sampled.all));
  ZQ_RETURN_IF_ERROR(require_service_paths(run, preparation, *watch.addresses(), sampled.all));
  ZQ_TRY(PlatformWatches platforms, watch_platforms(run));
  FollowedLogs logs = follow_logs(run);
  ZQ_TRY(Baseline baseline, measure(run, watch, preparation, lead));
  for (const auto& platform : platforms) {
    if (!baseline.containers) baseline.containers = platform->containers();
  }
  baseline.flow_seed = flow_seed;
  baseline.platforms = std::move(platforms);
  baseline.logs = std::move(logs);
  baseline.sampled = std::move(sampled);
  if (must_serve) ZQ_RETURN_IF_ERROR(require_baseline_objectives(run, watch, preparation, baseline.from));
  // Check the zone labels again, because more members of the systems may have reported theirs since planning.
  ZQ_RETURN_IF_ERROR(check_topology_labels(run.cluster, run.hub.systems().topology_labels()));
  report_unlisted(run, preparation);
  ZQ_RETURN_IF_ERROR(require_working_observers(run, watch));
  ZQ_RETURN_IF_ERROR(wait_until_well(run, watch, preparation.plan, abort_conditions(run), Nanos{0}, kConditionGrace));
  ZQ_RETURN_IF_ERROR(look_up_leaders(run, preparation, 1));
  ZQ_RETURN_IF_ERROR(look_up_voters(run, preparation));
  ZQ_RETURN_IF_ERROR(look_up_pods(run, preparation));
  ZQ_RETURN_IF_ERROR(require_quorum(run, watch, preparation.plan));
  ZQ_RETURN_IF_ERROR(require_same_roles(run));
  ZQ_RETURN_IF_ERROR(predict_waiting(run, preparation.plan));
  set_quorum_writes(run, preparation);
  ZQ_RETURN_IF_ERROR(prove_premises(run, watch, preparation.plan));
  // A fault that cannot be recorded proves nothing, so it is not injected.
  if (!run.recorder.wait_written(kResultsTimeout)) {
    return run.log.end_with({FindingCode::kStoreFailed, "cannot write to the results store; no fault was injected"});
  }
  ZQ_RETURN_IF_ERROR(check_time(lead));
  return baseline;
}

}  // namespace zq
