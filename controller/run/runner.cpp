#include "controller/run/runner.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "controller/fleet/session.h"
#include "controller/plan/safety/limits.h"
#include "controller/run/announcer.h"
#include "controller/run/causes/connections.h"
#include "controller/run/causes/instance_evidence.h"
#include "controller/run/failover/failovers.h"
#include "controller/run/judging.h"
#include "controller/run/notices/fault_notices.h"
#include "controller/run/probe_rate.h"
#include "controller/run/processes/process_steps.h"
#include "controller/run/recovery.h"
#include "controller/run/services/service_progress.h"
#include "controller/run/services/write_removal.h"
#include "controller/run/settlement.h"
#include "controller/run/undeclared.h"
#include "experiments/format/refusal.h"
#include "results/store/identity.h"
#include "results/store/inventory.h"

namespace zq {
namespace {

// Returns the finding code to report as the cause when a run ends with an error that has no such code.
FindingCode cause_of(const Error& error, bool is_planned, bool was_scheduled) {
  if (error.code == ErrorCode::kCancelled) return FindingCode::kStopped;
  if (error.code == ErrorCode::kInput && !is_planned) return FindingCode::kExperimentUnfit;
  if (error.code == ErrorCode::kRefused && was_scheduled) return FindingCode::kFaultRefused;
  return FindingCode::kRunError;
}

// Returns the causes of an early end: at least one, beginning with what ended the run.
Findings end_early(const RunContext& run, const Error& error, bool is_planned, bool was_scheduled) {
  // Healing may add findings, which must not replace the finding that ended the run.
  Findings causes = run.log.take_end_causes();
  if (causes.all().empty() || error.code == ErrorCode::kCancelled) {
    causes = {};
    causes.add({cause_of(error, is_planned, was_scheduled), message_with_code(error)});
  }
  run.log.event(causes.has(FindingEffect::kAborted) ? EventKind::kAbort : EventKind::kViolation, error.message);
  run.listener.trouble(error.message);
  return causes;
}

// Returns how the faults have ended, as far as the findings show so far.
FaultUpdate::State state_after(const RunContext& run, const HealResult& healed, bool ended_early) {
  const std::vector<FindingCode> codes = run.log.findings().codes();
  if (!healed.everywhere || contains(codes, FindingCode::kHealFailed) || contains(codes, FindingCode::kStepFailed))
    return FaultUpdate::State::kHealFailed;
  return ended_early ? FaultUpdate::State::kAborted : FaultUpdate::State::kEnded;
}

// Records the connections of a run with faults, and all else that could show a path around those.
void record_scope(const RunContext& run, Watch& watch, const Preparation& preparation, Baseline& baseline,
                  std::map<NodeId, zonequake::EvidenceReply> counters) {
  SampledConnections& sampled = baseline.sampled;
  std::erase_if(sampled.nodes, [&](NodeId node) { return watch.has_lost(run.cluster.nodes[node].name); });
  end_sampling_connections(run, preparation.inventories, sampled);
  ScopeFacts facts = observe_scope(run, preparation, *watch.addresses(),
                                   {sampled.all, preparation.pods.placement, std::move(counters)});
  facts.containers = baseline.containers;
  run.recorder.put_scope(std::move(facts));
}

Result<Preparation> prepare_all(const RunContext& run, Watch& watch, Failovers& failovers) {
  ZQ_RETURN_IF_ERROR(failovers.prepare());
  ZQ_TRY(LiveReading live, read_live(run, watch));
  ZQ_TRY(Preparation prepared, prepare(run, std::move(live)));
  ZQ_RETURN_IF_ERROR(check_zone_hooks(run.cluster, prepared.steps.controller, run.stop));
  return prepared;
}

struct RunProgress {
  bool has_signals = false;  // a fault was scheduled, so there are signals to evaluate
  std::optional<Findings> early;
};

void note_weak_evidence(const RunContext& run, const Preparation& preparation, const FaultInForce& fault) {
  run.log.merge(run.hub.series().slow_queries(run.cluster, preparation.plan, fault.at));
  run.log.merge(assess_boot_units(run.cluster, preparation.plan, preparation.units));
}

// Its copies share what they have shown. `fault` must be set before one runs.
Watch::Monitor showing_failures(const RunContext& run, const Plan& plan, const std::optional<FaultInForce>& fault) {
  const auto announce = [&, shown = std::make_shared<std::set<std::string>>()](const Watch::Turn&) -> Status {
    announce_failures(run, plan, fault->at, *shown);
    return {};
  };
  return {.check = announce, .every = std::chrono::seconds(1)};
}

// Runs all phases in order. Afterwards no node is armed, even if a phase has thrown an exception.
RunProgress conduct(const RunContext& run, FaultNotices& notices) {
  Watch watch(run);
  Failovers failovers(run);
  Result<Preparation> preparation = catch_exceptions([&] { return prepare_all(run, watch, failovers); });
  if (!preparation) return {.early = end_early(run, preparation.error(), false, false)};

  std::optional<FaultInForce> fault;
  const Watch::Monitor fail_over{
      .check = [&](const Watch::Turn&) { return failovers.take_due(preparation->plan, fault->at); }, .in_polls = true};
  const Watch::Monitor show_failures = showing_failures(run, preparation->plan, fault);
  const Status sustained = catch_exceptions([&]() -> Status {
    ZQ_TRY(Baseline baseline, measure_baseline(run, watch, *preparation));
    fault = schedule_fault(run, *preparation, std::move(baseline));
    const auto notify = [&](const Watch::Turn& turn) -> Status {
      notices.follow(preparation->plan, fault->at, turn.now);
      return {};
    };
    const auto follow_suite = [&](const Watch::Turn&) { return watch.suite().follow_fault(fault->at); };
    const auto check_sides = [&](const Watch::Turn& turn) -> Status {
      if (auto moved = watch.members().on_wrong_side(preparation->plan, turn.now - fault->at))
        return run.log.end_with(std::move(*moved));
      return {};
    };
    const Watch::During monitors(watch, {{.check = notify, .in_polls = true},
                                         {.check = check_sides},
                                         fail_over,
                                         show_failures,
                                         {.check = follow_suite}});
    return sustain_fault(run, watch, *preparation, *fault);
  });
  if (fault) watch.suite().end_fault();
  const FaultInForce* injected = fault ? &*fault : nullptr;
  std::optional<Findings> early;
  if (!sustained) early = end_early(run, sustained.error(), true, fault.has_value());

  const HealResult healed = heal(run, watch, preparation->plan, injected, !early);
  const auto notify_end = [&] {
    if (!fault) return;
    notices.healed(preparation->plan, fault->at, healed.at, state_after(run, healed, !sustained));
  };
  notify_end();
  if (early) abandon_writes(run);
  if (!fault) {
    remove_keys(run, watch);
  } else if (early) {
    prove_healed(run, watch, preparation->plan, healed);
  } else {
    const Watch::During monitors(watch, {fail_over, show_failures});
    const Status recovered =
        catch_exceptions([&] { return watch_recovery(run, watch, *preparation, *fault, healed, failovers); });
    if (!recovered) early = end_early(run, recovered.error(), true, true);
    await_undos(run, watch, *fault, ProcessSteps::Await::kAll);
  }
  if (early) remove_abandoned_writes(run, watch, preparation->plan);
  if (fault && healed.everywhere && healed.at < fault->earliest) {  // the fault never started
    injected = nullptr;
    run.records.update([](RunRecord& record) { record.fault_mono_ns.reset(); });
  }
  run.hub.catch_up();
  if (injected != nullptr) note_weak_evidence(run, *preparation, *injected);
  auto counters = settle(run, watch, *preparation, injected, !early);
  notify_end();  // only now is it known whether the agents could restart their processes
  if (injected != nullptr) {
    record_scope(run, watch, *preparation, fault->before, std::move(counters));
    record_instances(run, preparation->plan, injected->before.platforms, injected->at, healed.at);
  }
  return {.has_signals = fault.has_value(), .early = std::move(early)};
}

// A run that never got to its fault may have lacked one of those hosts, so its reason has the remedy.
void note_blocked_calls(const RunContext& run, RunProgress& conducted) {
  std::set<BlockedCall> blocked;
  for (const Platform* const platform : run.platforms) blocked.merge(platform->blocked_calls(run.cluster));
  for (const BlockedCall& call : blocked) run.log.add({FindingCode::kCallBlocked, call.to_string()});
  if (blocked.empty() || conducted.has_signals || !conducted.early->has(FindingEffect::kInvalid)) return;
  conducted.early->add({conducted.early->all().front().code, explain_blocked(blocked)});
}

// Returns the run's findings, beginning with those that ended it.
Findings all_findings(const RunContext& run, const RunProgress& conducted) {
  Findings all = conducted.early.value_or(Findings{});
  all.merge(run.log.findings());
  return all;
}

// Records the findings and the final state of the user's signals, and waits until the recorder has finished.
void record_end(const RunContext& run, const RunProgress& conducted) {
  run.hub.catch_up();
  run.record_samples();
  const SignalHub::Summary summary = run.hub.summary();
  if (const std::uint64_t dropped = summary.dropped_observations; dropped > 0) {
    run.log.add({FindingCode::kObservationsLost,
                 fmt::format("{} observations were dropped because buffers were full", dropped)});
  }
  for (const ObserverProblem& problem : summary.problems) {  // those since Watch's last turn
    if (problem.is_final && !conducted.early) run.log.add({FindingCode::kObserverBroken, problem.text});
  }
  const Status threads = run.exceptions.status();
  if (!threads && !conducted.early) run.log.add({FindingCode::kRunError, threads.error().message});
  // Until the read-back ends, lost writes go unnoticed.
  if (!conducted.early) run.log.merge(summary.unfinished_read_backs);
  run.log.merge(summary.keys_left);
  for (const auto& [node, text] : run.hub.own_signals(&OwnSignal::stranded_alerts)) {
    run.log.add({FindingCode::kAlertInLostZone, text});
  }
  // The verdict reads the findings from these events.
  const Findings all = all_findings(run, conducted);
  for (const RunFinding& finding : all.all()) run.recorder.add_event(finding_event(to_ns(run.clock.now()), finding));
  if (conducted.has_signals) {
    for (const auto& [node, why] : run.hub.own_signals(&OwnSignal::silent)) {
      run.log.event(EventKind::kSilent, why, node);
    }
  }
  // After an early end, the service has had no time to recover.
  if (conducted.has_signals && !conducted.early) {
    for (const auto& [node, why] : run.hub.own_signals(&OwnSignal::unhealthy)) {
      run.log.event(EventKind::kUnhealthyAtEnd, why, node);
    }
  }
  run.records.update([&](RunRecord& record) {  // also stores the final clock uncertainty
    if (conducted.early) record.end_cause = conducted.early->all().front().code;
  });
  run.recorder.finish();
}

Result<Judgement> judge_and_store(const RunContext& run, Store& store) {
  const RunId id = run.records.run().id;
  ZQ_TRY(Judgement judgement, judge_recorded(store, id, run.experiment, run.options.deviations));
  ZQ_RETURN_IF_ERROR(put_judgement(store, id, judgement));
  ZQ_RETURN_IF_ERROR(take_inventory(store, id));
  return judgement;
}

// Computes the run's verdict from the store.
RunOutcome conclude(const RunContext& run, const RunProgress& conducted, Store& store) {
  const RunId id = run.records.run().id;
  const Findings& findings = run.log.findings();
  const auto store_failed = [&](std::string problem) {
    run.log.add({FindingCode::kStoreFailed, std::move(problem)});
    // If storing the event fails too, the problem is still reported in the reason given for the run's verdict.
    (void)store.add_event(id, finding_event(to_ns(run.clock.now()), findings.all().back()));
  };
  for (std::string& problem : run.recorder.take_problems()) {
    run.listener.trouble(problem);
    store_failed(std::move(problem));
  }

  const Result<Judgement> stored = judge_and_store(run, store);
  if (!stored) store_failed("cannot compute or store the verdicts: " + stored.error().message);
  Judgement judgement = stored.value_or(Judgement{});
  // A store that has failed may lack the findings that say so.
  disqualify(judgement, all_findings(run, conducted), run.log.digest());
  if (Status finished = store.finish_run(id, judgement.verdict, judgement.reason); !finished) {
    run.listener.trouble("cannot store the run's result: " + finished.error().message);
  }
  return {.id = id,
          .verdict = judgement.verdict,
          .reason = judgement.reason,
          .unfit = run.records.run().end_cause == FindingCode::kExperimentUnfit,
          .guard = run.log.obstacle().guard,
          .not_allowed = run.log.obstacle().not_allowed};
}

// Adds what a repeat spares to the exemptions, so that the plan, the gates and the proof all know of it.
Result<Cluster> with_spared_traffic(Cluster cluster, const RunOptions& options) {
  if (!options.repeat || options.repeat->spared.empty()) return cluster;
  ZQ_RETURN_IF_ERROR(check_sparing_allowed(cluster));
  cluster.exempt.insert(cluster.exempt.end(), options.repeat->spared.begin(), options.repeat->spared.end());
  return cluster;
}

Cluster with_tested_rate(Cluster cluster, const RunOptions& options) {
  for (ServiceSpec& service : cluster.services) {
    if (!options.rate_test || options.rate_test->service != service.name) continue;
    service.rate = options.rate_test->rate;
    service.every.reset();
  }
  return cluster;
}

}  // namespace

Result<RunOutcome> run_experiment(const Experiment& experiment, const Cluster& configured, const RunWorld& world,
                                  Store& store, const RunOptions& requested, RunListener& listener,
                                  const std::stop_token& stop) {
  ZQ_TRY(const Cluster cluster, with_spared_traffic(with_tested_rate(configured, requested), requested));
  const RunOptions options = with_probe_rate(requested, experiment, cluster);
  ZQ_TRY(const ProcessIdentity self, own_identity());
  ZQ_TRY(const std::vector<NoticeSpec> receivers, fault_receivers(cluster, options));
  std::unique_ptr<SignalHub> hub;  // must outlive the agent streams that write to it
  // The announcer and recorder outlive the agent sessions, so a hung disk or terminal cannot delay releasing the nodes.
  Announcer announcer(listener);
  std::optional<Recorder> recorder;
  Fleet& fleet = world.fleet;
  const absl::Cleanup release_nodes = [&fleet] { fleet.close(); };
  // These two relate the clocks to each other, so nothing slow may come between the session's start and here.
  RunRecord record;
  record.started_wall_ns = static_cast<std::int64_t>(fleet.run().epoch());
  record.started_mono_ns = to_ns(world.clock.now());
  std::vector<Expression> guards;
  for (const GameDayGuard& guard : options.guards) guards.push_back(guard.holds);
  ZQ_TRY(hub,
         SignalHub::make(cluster, experiment, fleet.run().run(), world.hosting(), options.arm.probe_port, make_adapter,
                         /*may_write=*/true, guards));
  record.title = experiment.title;
  record.caveat = experiment.caveat;
  record.experiment_path = experiment.path;
  record.experiment_text = experiment.text;
  record.cluster_name = cluster.name;
  record.cluster_path = cluster.path;
  record.cluster_text = cluster.text;
  record.labels = options.labels;
  record.setup = options.setup;
  record.setup_hash = setup_hash(options.setup);
  record.session = fleet.run().run();
  record.controller_pid = self.pid;
  record.controller_start_ticks = self.start_ticks;
  record.boot_id = self.boot_id;
  ZQ_TRY(record.id, store.begin_run(record));
  announcer.run_started(record.id);

  recorder.emplace(store, record.id, Recorder::kTimeLimit);
  RunLog log(world.clock, *recorder, announcer, cluster);
  RunRecords records(*recorder, std::move(record));
  const RunContext run{world, experiment, cluster, options, stop, announcer, *recorder, *hub, log, records};
  if (options.repeat) log.add({FindingCode::kRepeatedRun, "the run only tests the suspects of an earlier failure"});
  if (const auto& test = options.rate_test)
    log.event(EventKind::kRateTest, fmt::format("testing {} at a rate of {:g}", test->service, test->rate));
  FaultNotices notices(run, receivers);
  RunProgress conducted = conduct(run, notices);
  fleet.close();
  note_blocked_calls(run, conducted);
  notices.finish();
  record_end(run, conducted);
  return conclude(run, conducted, store);
}

Result<RunOutcome> run_experiment(const Experiment& experiment, const Cluster& configured, const Platforms& platforms,
                                  Site* testbed, Store& store, const RunOptions& options, RunListener& listener,
                                  const std::stop_token& stop) {
  const Hosting hosting{platforms, testbed};
  ZQ_TRY(const Cluster cluster, hosting.with_members(configured, stop));
  std::vector<std::unique_ptr<Deployment>> deployed;
  for (const Platform* const platform : platforms) {
    ZQ_TRY(std::unique_ptr<Deployment> deployment, platform->deploy(cluster, testbed, listener, stop));
    deployed.push_back(std::move(deployment));
  }
  FleetSession fleet = hosting.connect(cluster, cluster.testbed_name());
  Site real;
  const RunWorld world{real_clock, fleet, testbed != nullptr ? *testbed : real, platforms};
  return run_experiment(experiment, cluster, world, store, options, listener, stop);
}

}  // namespace zq
