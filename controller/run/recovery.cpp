#include "controller/run/recovery.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "agent/base/assert.h"
#include "controller/run/cuts/cuts.h"
#include "controller/run/failover/failovers.h"
#include "controller/run/judging.h"
#include "controller/run/services/service_progress.h"
#include "controller/run/services/wholeness.h"
#include "controller/verify/evidence.h"
#include "results/verdict/workloads/readiness.h"

namespace zq {
namespace {

constexpr int kHealAttempts = 3;
constexpr Nanos kSettle = std::chrono::milliseconds(500);
constexpr Nanos kPause = std::chrono::milliseconds(50);
// The write clients continue for at least this long after the heal.
constexpr Nanos kReadBackAfter = std::chrono::seconds(2);
// Served writers stop at the latest when this much of the recovery phase is left, or a quarter of the phase if that is
// more.
constexpr Nanos kTimeToReadBack = std::chrono::seconds(5);
constexpr Nanos kReadBackTimeout = std::chrono::seconds(30);
// How long after the planned end of the recovery a run still waits for the machines that a hook has switched off.
constexpr Nanos kLateBoot = std::chrono::seconds(30);
// Timeout of one attempt to reconnect to the disconnected nodes. Each attempt uses a new connection.
constexpr Nanos kCallTimeout = std::chrono::seconds(2);
// A run that ends early waits at most this long for disconnected nodes, whose faults it cannot end.
constexpr Nanos kLongestWait = std::chrono::minutes(1);

// Returns whether the expectations of the recovery have held for long enough to end it.
bool is_decided(const RunContext& run, Watch& watch, const Plan& plan, MonoTime healed, Nanos steady_for) {
  const JudgeContext context = run.judge_context_so_far(plan, plan.phases.back().name);
  // No verdict is decided until the disconnected agents have delivered their buffered observations.
  if (!watch.disconnected().take_in()) return false;
  const auto* const history = run.hub.series().history();
  // In a very long run the signal history in memory is incomplete, and the recovery phase then lasts as planned.
  return history && all_is_decided(run.experiment, context, *history,
                                   {.writes_are_read_back = run.hub.summary().clients_complete,
                                    .faults_lasted = plan.fault_end(),
                                    .since_heal = run.clock.now() - healed,
                                    .steady_for = steady_for});
}

// Returns whether a server that has been up is down on a node that had a process fault. It may still be starting.
bool awaits_server(const RunContext& run, const Plan& plan) {
  std::set<std::string> nodes;
  for (const ProcessStep& step : plan.processes) {
    for (const NodeId node : step.nodes) nodes.insert(run.cluster.nodes[node].name);
  }
  return std::ranges::any_of(run.hub.series().recent(), [&](const Series& series) {
    if (series.signal != signals::kProcessUp || !nodes.contains(series.labels.at("node"))) return false;
    const bool was_up =
        std::ranges::any_of(series.segments, [](const Segment& segment) { return segment.value > 0.0; });
    return was_up && series.at(run.clock.now()) != 1.0;
  });
}

// Returns whether all writes are read back and all buffered observations have arrived.
bool has_all(const RunContext& run, Watch& watch) {
  return run.hub.summary().clients_complete && watch.disconnected().take_in();
}

// Returns whether [steady] holds, and each coordinator (such as etcd) has exactly one leader: a deposed one may still
// acknowledge writes that it is going to discard.
bool is_steady(const RunContext& run, const Plan& plan, MonoTime healed) {
  const MonoTime now = run.clock.now();
  const std::vector<Series>& series = run.hub.series().recent();
  std::map<std::string, double> leaders;
  for (const Series& time_series : series) {
    // A short fault may not have shown in the signals yet.
    if (signals::is_service(time_series.signal) && time_series.at(now) && time_series.segments.back().last < healed)
      return false;
    // A node that does not answer may also be a leader.
    if (time_series.signal == signals::kCoordinatorLeads)
      leaders[time_series.labels.at("system")] += time_series.at(now).value_or(2);
  }
  const JudgeContext context = run.judge_context(plan);
  return std::ranges::all_of(leaders, [](const auto& entry) { return entry.second == 1; }) &&
         std::ranges::all_of(run.experiment.steady.holds, [&](const Expression& holds) {
           return evaluate_condition(holds, context, series, now).value_or(std::nullopt) == true;
         });
}

// Returns a check that stops the writers when they are served and the cluster is steady again. From `latest` on, only
// the former is needed, and at `end` neither. It keeps `steady_for` at the time for which the cluster has been
// steady.
auto awaiting_steady(const RunContext& run, Watch& watch, const Plan& plan, MonoTime drained, MonoTime latest,
                     MonoTime end, Nanos& steady_for) {
  return [&run, &watch, &plan, &steady_for, drained, latest, end, unsteady_at = drained,
          stopped = run.hub.summary().clients_complete](const Watch::Turn&) mutable -> Status {
    const MonoTime now = run.clock.now();
    const RunPace& pace = run.options.pace;
    if (stopped && !run.experiment.phases.back().until_steady) return {};
    const bool steady = is_steady(run, plan, drained);
    if (!steady) unsteady_at = now;
    steady_for = now - unsteady_at;
    if (stopped || (steady_for < pace.steady_again && now < latest)) return {};
    const std::set<std::string> unserved = unserved_writers(run.hub.series().recent(), drained, pace.served_again);
    if (!unserved.empty() && now < end) return {};
    stopped = true;
    watch.read_back(ReadBackScope::kEveryMember);
    std::string text = fmt::format("the write clients stopped {} after the heal, ",
                                   format_duration(std::chrono::round<std::chrono::seconds>(now - drained)));
    text += unserved.empty() ? fmt::format("{} the cluster was back in its steady state", steady ? "when" : "before")
                             : fmt::format("before those on {} had been served for {}", fmt::join(unserved, ", "),
                                           format_duration(pace.served_again));
    run.log.event(EventKind::kNote, text);
    if (!steady || !unserved.empty()) run.log.add({FindingCode::kWritersStoppedEarly, text});
    return {};
  };
}

// Adds kWritersStoppedEarly if is_steady() does not hold within the timeout of [steady].
Status await_steady_state(const RunContext& run, Watch& watch, const Plan& plan, MonoTime healed) {
  const Nanos timeout = run.experiment.steady.timeout;
  for (const MonoTime deadline = run.clock.now() + timeout; !is_steady(run, plan, healed);) {
    if (run.clock.now() > deadline) {
      run.log.add({FindingCode::kWritersStoppedEarly,
                   fmt::format("the cluster was not steady within {} after the recovery", format_duration(timeout))});
      break;
    }
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSettle, {}));
  }
  return {};
}

// `start` is T.
bool awaits_apps(const RunContext& run, const Plan& plan, MonoTime start) {
  const ServiceStage stage{.from = start + plan.phases.back().from, .until = run.clock.now()};
  return std::ranges::any_of(plan.apps, [&](const PlannedApp& app) {
    return needs_longer_after_heal(app, stage, start, run.hub.series().recent());
  });
}

// Waits until the phase ends; see watch_recovery().
Status watch_phase(const RunContext& run, Watch& watch, const Preparation& preparation, const FaultInForce& fault,
                   const HealResult& healed) {
  const PlannedPhase& phase = preparation.plan.phases.back();
  const MonoTime from = fault.at + phase.from;
  const MonoTime until = fault.at + phase.until;
  const MonoTime last_write =
      std::max(healed.drained + kReadBackAfter, until - std::max(kTimeToReadBack, (until - from) / 4));
  const Watch::Progress progress{phase.name, from, phase.until - phase.from};
  const RunPace& pace = run.options.pace;
  Nanos steady_for{};
  const Watch::During monitors(
      watch, {{.check = [&](const Watch::Turn& turn) { return fault.steps->take_due(turn.now); }},
              {.check = awaiting_steady(run, watch, preparation.plan, healed.drained, last_write, until, steady_for),
               .every = pace.recheck / 4}});
  // Packets that were delayed when the faults ended are in flight until `drained`.
  ZQ_RETURN_IF_ERROR(watch.wait(healed.drained + kSettle, progress));
  MonoTime whole = healed.drained;  // from when all paths must work
  while (!watch.hook_targets().are_back() && whole < until + kLateBoot) {
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSettle, progress));
    whole = run.clock.now();
  }
  PathSnapshot before = watch.begin_stage(whole + kReadBackAfter);
  const Nanos at_least = std::min(kReadBackAfter, pace.paths_after);
  ZQ_RETURN_IF_ERROR(watch.wait(whole + at_least, progress));
  ZQ_RETURN_IF_ERROR(watch.wait(std::min(until - kSettle, run.clock.now() + pace.paths_after - at_least), progress));
  const auto may_end = [&] {
    if (!run.experiment.phases.back().until_steady || awaits_apps(run, preparation.plan, fault.at)) return false;
    // After a failover, the forecast tells how long a failure would last.
    const auto are_known = run.experiment.failovers().empty() ? services_have_settled : services_are_decided;
    if (awaits_server(run, preparation.plan) || !are_known(run, preparation.plan, {.from = from, .until = until}))
      return false;
    // An expected invariant may be violated until the cluster is steady.
    if (steady_for < pace.steady_again && !run.experiment.invariants.empty()) return false;
    return is_decided(run, watch, preparation.plan, healed.drained, steady_for);
  };
  while (run.clock.now() < until - kSettle && !may_end()) {
    ZQ_RETURN_IF_ERROR(watch.wait(std::min(until - kSettle, run.clock.now() + pace.recheck), progress));
  }
  ZQ_TRY(const PathSnapshot after, watch.end_stage(before, progress));
  const bool early = run.clock.now() < until - kSettle;
  run.take_stage(preparation.plan, fault.before.reference, run.path_stage("after"), before, after);
  run.log.merge(leaks(run.cluster, after));
  if (early) {
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now(), progress));  // handles the results of the last poll
    run.log.event(EventKind::kNote, fmt::format("the cluster was steady {} before the planned end",
                                                format_duration(until - run.clock.now())));
    return {};
  }
  ZQ_RETURN_IF_ERROR(watch.wait(until, progress));
  while (awaits_apps(run, preparation.plan, fault.at))
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSettle, progress));
  MonoTime deadline = run.clock.now() + kReadBackTimeout;
  for (const PlannedService& service : preparation.plan.services)
    deadline = std::max(deadline, from + service.objective.rejoin_within + kReadBackTimeout);
  const auto is_too_short = [&] {
    return services_need_longer(run, preparation.plan, from) ||
           needs_longer_recovery(run.experiment, run.judge_context_so_far(preparation.plan, phase.name),
                                 run.hub.series().recent());
  };
  while ((!has_all(run, watch) || is_too_short() || awaits_server(run, preparation.plan)) &&
         run.clock.now() < deadline) {
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSettle, progress));
  }
  return {};
}

// Formats an instant as "2026-01-31T14:03:20.000Z, in 42s".
std::string describe_deadline(const Clock& clock, MonoTime instant) {
  const auto left = std::chrono::ceil<std::chrono::seconds>(instant - clock.now());
  return fmt::format("{}, in {}", format_wall(clock.wall_ns() + Nanos{left}.count()), format_duration(left));
}

// When a node was healed, and when its last delayed packet was delivered, on the controller's clock.
struct HealTimes {
  MonoTime at, drained;
};

HealTimes heal_times(const RunContext& run, std::size_t node, const zonequake::HealReply& reply) {
  const Nanos offset = run.fleet.streams().clock(node).value_or(ClockEstimate{}).offset;
  return {.at = mono_from_ns(reply.healed_mono_ns()) - offset,
          .drained = mono_from_ns(std::max(reply.healed_mono_ns(), reply.drained_mono_ns())) - offset};
}

// Heals the nodes that the faults disconnected from the controller, and reports those that stay unreachable. Their
// faults expire at `end`, the planned end.
void call_disconnected(const RunContext& run, Watch& watch, MonoTime end, bool completed, HealResult& healed) {
  const MonoTime began = run.clock.now();
  const MonoTime give_up = std::min(end + run.options.arm.orphan, began + kLongestWait);
  std::vector<std::string> late;
  while (true) {
    const auto replies = watch.disconnected().call_back(kCallTimeout);
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (!replies[i]) continue;
      const HealTimes times = heal_times(run, i, *replies[i]);
      healed.at = std::max(healed.at, times.at);
      healed.drained = std::max(healed.drained, times.drained);
    }
    const std::vector<std::string> disconnected_nodes = watch.disconnected().disconnected_nodes();
    if (disconnected_nodes.empty() || run.clock.now() >= give_up) break;
    if (late.empty() && run.clock.now() < end) {
      late = disconnected_nodes;
      const std::string text =
          fmt::format("cannot reach these nodes to heal them: {}; their faults expire at {}",
                      run.log.digest().list(disconnected_nodes), describe_deadline(run.clock, end));
      run.log.announce(EventKind::kFault, text);
    }
    watch.pause(run.clock.now() + kPause);
  }
  const std::vector<std::string> lost = watch.disconnected().give_up();
  for (const std::string& node : lost) watch.give_up(node);
  if (!lost.empty() && run.clock.now() < end) {
    run.log.invalidate(
        {FindingCode::kHealFailed, fmt::format("nodes are still disconnected: {}; their faults expire at {}",
                                               run.log.digest().list(lost), describe_deadline(run.clock, end))});
  } else if (!lost.empty()) {
    run.log.invalidate(
        {FindingCode::kHealFailed, fmt::format("disconnected nodes did not reconnect: {}; their faults have expired",
                                               run.log.digest().list(lost))});
  } else if (!late.empty() && !completed) {
    run.log.invalidate({FindingCode::kHealFailed,
                        fmt::format("disconnected nodes were healed {} after the others: {}",
                                    format_duration(std::chrono::ceil<std::chrono::seconds>(healed.at - began)),
                                    run.log.digest().list(late))});
  }
}

}  // namespace

std::set<std::string> unserved_writers(std::span<const Series> series, MonoTime healed, Nanos time) {
  std::set<std::string> nodes;
  for (const Series& results : series) {
    if (results.signal != signals::kWriteSucceeds && results.signal != signals::kReadSucceeds) continue;
    if (results.segments.empty() || !results.segments.back().value) continue;
    const Segment& latest = results.segments.back();
    if (latest.value != 1.0 || latest.last < std::max(latest.from, healed) + time)
      nodes.insert(results.labels.at("node"));
  }
  return nodes;
}

void await_undos(const RunContext& run, Watch& watch, const FaultInForce& fault, ProcessSteps::Await await) {
  fault.steps->undo_all([&] { watch.pause(run.clock.now() + kPause); }, await);
  for (const std::string& problem : fault.steps->take_problems())
    run.log.invalidate({FindingCode::kStepFailed, problem});
}

HealResult heal(const RunContext& run, Watch& watch, const Plan& plan, const FaultInForce* fault, bool completed) {
  Churn& churn = watch.churn();
  const MonoTime began = run.clock.now();
  std::optional<MonoTime> healed_at, drained_at;
  std::vector<std::string> unhealed(run.cluster.nodes.size(), "no heal request was sent");
  const auto undo_hooks = [fault] {
    if (fault != nullptr) fault->steps->begin_undo();
  };
  for (int attempt = 0; attempt < kHealAttempts; ++attempt) {
    const auto replies = run.fleet.faults().heal(undo_hooks);
    bool again = false;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (unhealed[i].empty()) continue;  // healed by an earlier attempt
      if (replies[i]) {
        unhealed[i].clear();
        const HealTimes times = heal_times(run, i, *replies[i]);
        healed_at = std::max(healed_at.value_or(times.at), times.at);
        drained_at = std::max(drained_at.value_or(times.drained), times.drained);
      } else if (!run.fleet.has_agent(i) || run.fleet.streams().is_away(i) ||
                 watch.hook_targets().excuse(i, replies[i].error())) {  // NOLINT(bugprone-branch-clone)
        unhealed[i].clear();
      } else if (completed ? churn.excuse(i, replies[i].error()) : churn.has_excused(i) && !churn.may_enforce(i)) {
        unhealed[i].clear();  // its fault schedule or its lease has ended
      } else {
        unhealed[i] = replies[i].error().message;
        again = again || (!watch.has_lost(run.cluster.nodes[i].name) && !churn.has_excused(i));
      }
    }
    if (!again) break;
  }
  const MonoTime at = healed_at.value_or(run.clock.now());
  HealResult healed{
      .at = at, .drained = drained_at.value_or(at), .everywhere = std::ranges::all_of(unhealed, &std::string::empty)};
  for (std::size_t i = 0; i < unhealed.size(); ++i) {
    if (unhealed[i].empty()) continue;
    run.fleet.streams().let_go(i);  // without heartbeats, the agent heals the node
    const std::string& node = run.cluster.nodes[i].name;
    if (watch.has_lost(node)) continue;
    run.log.invalidate({FindingCode::kHealFailed,
                        fmt::format("cannot heal {} ({}); its network faults expire within {}", node, unhealed[i],
                                    format_duration(run.options.arm.lease + run.options.arm.orphan)),
                        node});
  }
  run.log.event(EventKind::kFault, "healed");
  if (fault != nullptr) {
    // A node's witness may take as long as a boot, which belongs to the recovery.
    using Await = ProcessSteps::Await;
    await_undos(run, watch, *fault, completed ? Await::kAllButNodeWitnesses : Await::kAll);
    // Such a hook may have blocked the paths too.
    if (!plan.zone_hooks.empty()) healed.drained = std::max(healed.drained, run.clock.now());
    call_disconnected(run, watch, fault->at + plan.phases.back().from, completed, healed);
  }
  // While the heal spreads, the faults are no longer whole, so that time is not part of their phase.
  const MonoTime end = healed.at - std::max(Nanos{0}, at - began);
  for (const PlannedPhase& phase : plan.phases) {
    const auto window = std::ranges::find(run.records.phases(), phase.name, &PhaseWindow::name);
    if (completed || window == run.records.phases().end() || window->until <= end) continue;
    run.records.put_phase(phase, window->from, std::max(window->from, end));
  }
  return healed;
}

Status watch_recovery(const RunContext& run, Watch& watch, const Preparation& preparation, FaultInForce& fault,
                      const HealResult& healed, Failovers& failovers) {
  const PlannedPhase& phase = preparation.plan.phases.back();
  const MonoTime from = fault.at + phase.from;
  ZQ_ASSERT(!run.fleet.faults().may_be_faulty());
  run.listener.phase(phase.name, phase.until - phase.from);
  run.log.event(EventKind::kPhase, phase.name);
  run.records.put_phase(phase, from, fault.at + phase.until);
  Status status = watch_phase(run, watch, preparation, fault, healed);
  if (status && run.experiment.verify.zone_rules)
    status = await_whole_service(run, watch, preparation, fault, failovers);
  run.records.put_phase(phase, from, run.clock.now());
  ZQ_RETURN_IF_ERROR(std::move(status));
  ZQ_RETURN_IF_ERROR(await_requests(run, watch, preparation.plan));
  ZQ_RETURN_IF_ERROR(watch.suite().run_after_heal(watch, preparation.plan, from));
  ZQ_RETURN_IF_ERROR(failovers.finish(watch, preparation.plan, fault.at));
  ZQ_RETURN_IF_ERROR(cut_messages(run, watch, preparation.plan));
  if (std::ranges::none_of(preparation.plan.services, &PlannedService::checks_writes)) return {};
  ZQ_RETURN_IF_ERROR(await_steady_state(run, watch, preparation.plan, healed.drained));
  return read_back_writes(run, watch, preparation.plan);
}

void prove_healed(const RunContext& run, Watch& watch, const Plan& plan, const HealResult& healed) {
  const PlannedPhase& phase = plan.phases.back();
  run.listener.phase(phase.name, run.options.arm.lease + kReadBackAfter);
  run.log.event(EventKind::kPhase, phase.name);
  watch.read_back(ReadBackScope::kOwnWrites);
  watch.pause(healed.drained + kSettle);
  const PathSnapshot before = watch.begin_stage();
  watch.pause(std::max(healed.drained + kReadBackAfter, run.clock.now() + 2 * kSettle));
  PathMeasurement measurement = measure_paths(run.path_stage("after"), run.cluster, plan, before, watch.poll_paths());
  if (!assess_paths(measurement.records).has(FindingEffect::kInvalid)) {
    run.log.event(EventKind::kFault,
                  fmt::format("traffic flows again on all paths between reachable agents, measured {} "
                              "after the heal",
                              format_duration(run.clock.now() - healed.at)));
  }
  run.log.add_paths(std::move(measurement), phase.name);
  const MonoTime deadline = healed.drained + run.options.arm.lease + kReadBackAfter;
  while (!has_all(run, watch) && run.clock.now() < deadline) {
    watch.pause(run.clock.now() + kPause);
  }
  run.records.put_phase(phase, healed.at, run.clock.now());
}

void remove_keys(const RunContext& run, Watch& watch) {
  if (run.hub.summary().keys_left.all().empty()) return;
  watch.read_back(ReadBackScope::kOwnWrites);
  const MonoTime deadline = run.clock.now() + kTimeToReadBack;
  while (!run.hub.summary().clients_complete && run.clock.now() < deadline) watch.pause(run.clock.now() + kPause);
}

}  // namespace zq
