#include "controller/run/fault.h"

#include <algorithm>

#include "agent/base/assert.h"
#include "controller/plan/shortening.h"
#include "controller/run/agent_messages.h"
#include "controller/run/judging.h"
#include "controller/run/monitors/limit_guard.h"
#include "controller/run/monitors/quorum_guard.h"
#include "controller/run/services/service_progress.h"
#include "controller/run/settlement.h"
#include "controller/run/throughput_check.h"
#include "controller/verify/throughput.h"

namespace zq {
namespace {

constexpr Nanos kLoadTimeout = std::chrono::seconds(1);  // minimum
// If an agent loads its fault schedule too slowly, the fault is postponed and the lead time multiplied by this.
constexpr int kLeadFactor = 4;
constexpr int kMostPostponements = 2;
constexpr Nanos kLimitsEach = std::chrono::milliseconds(250);
// The leader must be known this long before a fault starts, so that every node gets its fault schedule in time.
constexpr Nanos kLastLookUp = std::chrono::seconds(1);
// The verdicts must stay decided for at least this long before the faults end early.
constexpr Nanos kStaysDecided = std::chrono::seconds(5);
constexpr Nanos kDecidedCheckInterval = std::chrono::seconds(1);
// The pause between two costly checks is this many times their duration, to limit their share of the CPU.
constexpr int kCheckPauseFactor = 50;
// The packet counters are recorded at this interval during a fault, first soon after its start. The timeout is short,
// because the fault continues on the other nodes while one is slow.
constexpr Nanos kCountersEach = std::chrono::seconds(10);
constexpr Nanos kFirstCounters = std::chrono::seconds(2);
constexpr Nanos kCountersTimeout = std::chrono::milliseconds(250);
// How long the run's thread blocks at a time while a process step's record is written.
constexpr Nanos kRecordWait = std::chrono::milliseconds(30);

// Runs the phases that have faults, in order.
class FaultPhases {
 public:
  FaultPhases(const RunContext& run, Watch& watch, Preparation& preparation, FaultInForce& fault)
      : run_(run),
        watch_(watch),
        preparation_(preparation),
        plan_(preparation.plan),
        fault_(fault),
        first_stage_(watch.stages() + 1) {
    if (run.experiment.limits.abort_if) limits_.emplace_back(run.experiment.limits);
    for (const GameDayGuard& guard : run.options.guards) limits_.emplace_back(guard);
  }

  // Sends the fault schedules, which the nodes must have by `needed`. `instant` says what happens then, for messages:
  // "the fault starts". Fails with kTimeout if an agent was too slow and no other error occurred.
  Status load(MonoTime needed, const std::string& instant) {
    run_.hub.expect_faults(FaultOutlook(run_.cluster, plan_, fault_.at), planned_stages(plan_, fault_.at),
                           plan_.services);
    const bool impairs =
        std::ranges::any_of(plan_.schedules, [](const auto& schedule) { return !schedule.entries.empty(); });
    // Hooks load empty schedules, so that the short timeouts of a fault apply to them too.
    const bool has_steps = !preparation_.steps.agents.empty() || !preparation_.steps.controller.empty();
    if (!impairs && !has_steps && !has_loaded_) return {};
    ZQ_ASSERT(run_.fleet.faults().may_be_armed() && fault_.clocks.size() == plan_.schedules.size());
    ZQ_RETURN_IF_ERROR(watch_.hook_targets().check_plan());
    const bool replaces = std::exchange(has_loaded_, true);
    run_.listener.step(fmt::format("{} in {}", instant, format_duration(needed - run_.clock.now())));
    // Keep a third of the time until `needed`: if one agent is slow, the fault must be postponed on all others.
    const Nanos timeout = std::max<Nanos>(kLoadTimeout, std::chrono::round<std::chrono::milliseconds>(
                                                            (needed - run_.clock.now() - 2 * fan_out_) * 2 / 3));
    auto requests = load_requests(plan_, run_.fleet.run(), fault_.at, fault_.clocks, preparation_.steps.agents,
                                  disconnection_of(run_.cluster, plan_, first_stage_));
    for (std::size_t i = 0; i < requests.size(); ++i)
      requests[i].set_deadline_mono_ns(to_ns(run_.clock.now() + timeout + fan_out_ + fault_.clocks[i].offset));
    ZQ_TRY(const auto replies, send_schedules(requests, timeout));
    Status slow;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (!run_.fleet.has_agent(i) || watch_.hook_targets().was_away(i)) continue;
      if (!replies[i]) {
        if (watch_.excuse(i, replies[i].error())) continue;
        const bool is_slow = replies[i].error().code == ErrorCode::kTimeout;
        slow = fail(is_slow ? ErrorCode::kTimeout : ErrorCode::kUnavailable, "cannot load the fault schedule: {}",
                    replies[i].error().message);
        if (is_slow) continue;
        return slow;
      }
      const ClockEstimate& clock = fault_.clocks[i];
      const MonoTime loaded = mono_from_ns(replies[i]->loaded_mono_ns()) - clock.offset;
      if (loaded + clock.uncertainty >= needed) {
        return fail(ErrorCode::kUnavailable,
                    "{} loaded its fault schedule {} after the time at which {}; is the machine overloaded?",
                    run_.cluster.nodes[i].name, format_duration(loaded - needed), instant);
      }
    }
    if (replaces && watch_.churn().may_enforce()) {
      return run_.log.end_with(
          {FindingCode::kChurnRefused,
           "the fault schedule changed, but an agent that was just lost may still enforce the old one"});
    }
    ZQ_RETURN_IF_ERROR(std::move(slow));
    run_.log.event(EventKind::kFault, fmt::format("all nodes loaded their fault schedules {} before {}",
                                                  format_duration(needed - run_.clock.now()), instant));
    return {};
  }

  // Waits for the fault's start and then until the last fault phase ends.
  Status run_phases() {
    const Watch::During monitors(
        watch_,
        {{.check = [this](const Watch::Turn& turn) { return fault_.steps->take_due(turn.now); }, .in_polls = true},
         {.check = [this](const Watch::Turn&) { return record_counters(); },
          .every = kCountersEach + kCheckPauseFactor * fan_out_,
          .due = fault_.at + kFirstCounters + kCheckPauseFactor * fan_out_},
         {.check = [this](const Watch::Turn&) { return follow_leaders(); }},
         {.check = [this](const Watch::Turn&) { return quorum_.check(fault_.at); }, .in_polls = true},
         {.check = [this](const Watch::Turn&) { return leave_disconnected(); }},
         {.check = [this](const Watch::Turn&) { return check_limits(plan_.phases[current_].name); },
          .every = kLimitsEach,
          .in_polls = true}});
    const PlannedPhase baseline = plan_.phases.front();
    ZQ_RETURN_IF_ERROR(watch_.wait(fault_.at, {baseline.name, fault_.before.from, baseline.until - baseline.from}));
    run_.records.put_phase(baseline, fault_.before.from, fault_.at);
    run_.hub.series().keep(fault_.at - Nanos{1});  // the baseline's final end
    for (current_ = 1; current_ + 1 < plan_.phases.size(); ++current_) {
      ZQ_RETURN_IF_ERROR(run_phase(plan_.phases[current_]));  // copied: the plan may be replaced
    }
    return {};
  }

 private:
  // Fails as soon as the run must end, so that a hung agent does not delay the heal.
  Result<PerAgent<zonequake::LoadReply>> send_schedules(const std::vector<zonequake::LoadRequest>& requests,
                                                        Nanos timeout) {
    Status goes_on;
    auto replies = run_.fleet.faults().load(requests, timeout, [&] {
      goes_on = check_emergency();
      return !goes_on;
    });
    ZQ_RETURN_IF_ERROR(std::move(goes_on));
    return replies;
  }

  Status check_emergency() {
    ZQ_RETURN_IF_ERROR(watch_.check_stops());
    if (current_ == 0) return {};  // no fault is in force, and its start may still be postponed
    ZQ_RETURN_IF_ERROR(quorum_.check(fault_.at));
    return check_limits(plan_.phases[current_].name);
  }

  Status run_phase(PlannedPhase phase) {
    run_.listener.phase(phase.name, phase.until - phase.from);
    run_.log.event(EventKind::kPhase, phase.name);
    // The planned end is recorded now. If the run ends during this phase, heal() corrects it.
    run_.records.put_phase(phase, fault_.at + phase.from, fault_.at + phase.until);
    for (MeasureWindow window : measure_windows(plan_, phase)) {
      ZQ_RETURN_IF_ERROR(measure(phase, window));
    }
    return watch_.wait(fault_.at + phase.until, progress(phase));
  }

  [[nodiscard]] Watch::Progress progress(const PlannedPhase& phase) const {
    return {phase.name, fault_.at + phase.from, phase.until - phase.from};
  }

  // Stores the packet counters so far, in case the controller is killed. settle() replaces them with the final ones.
  Status record_counters() {
    const auto replies = run_.fleet.meters().read_evidence(kCountersTimeout, run_.stop);
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (replies[i]) fault_.counters[static_cast<NodeId>(i)] = *replies[i];
    }
    PacketCounters(run_, plan_, fault_.counters).record(run_.recorder);
    return {};
  }

  Status leave_disconnected() {
    ZQ_TRY(const std::vector<std::string> left, watch_.disconnected().leave_due(plan_, fault_.at));
    if (left.empty()) return {};
    run_.log.event(EventKind::kFault,
                   fmt::format("disconnected from the controller as planned: {}", fmt::join(left, ", ")));
    return {};
  }

  // Replans a phase that targets a leader shortly before its faults start, and checks at their start that the leader is
  // still the same.
  Status follow_leaders() {
    while (next_ < plan_.phases.size() && plan_.phases[next_].leaders.empty()) ++next_;
    if (next_ == plan_.phases.size()) return {};
    const MonoTime instant = fault_.at + plan_.phases[next_].led_at;
    const MonoTime now = run_.clock.now();
    // For the first fault, the leaders were already looked up at the end of the baseline.
    if (!looked_up_ && instant > fault_.at && now >= instant - run_.options.lead - fan_out_) {
      const auto is_new = look_up_leaders(run_, preparation_, next_);
      if (!is_new && now < instant - kLastLookUp - fan_out_) return {};  // an election may end soon
      if (!is_new) return std::unexpected(is_new.error());
      looked_up_ = true;
      if (*is_new) {
        fault_.steps->replace(preparation_.steps.controller);
        ZQ_RETURN_IF_ERROR(load(instant, "phase '" + plan_.phases[next_].name + "' starts"));
      }
    }
    if (now < instant) return {};
    looked_up_ = false;
    return confirm_leaders(run_, preparation_, next_++);
  }

  Status check_limits(const std::string& phase) {
    if (limits_.empty()) return {};
    const MonoTime now = run_.clock.now();
    const JudgeContext context = run_.judge_context(plan_).in_phase(phase);
    const std::vector<Series>& series = run_.hub.series().recent();
    for (LimitGuard& limit : limits_) {
      Status status = limit.check(context, series, now);
      if (status) continue;
      run_.log.blame({.guard = limit.title()});
      if (status.error().code != ErrorCode::kRefused) return status;
      return run_.log.end_with({FindingCode::kAbortLimit,
                                status.error().message + run_.hub.own_troubles(limit.condition(), context, series)});
    }
    return {};
  }

  // Measures the network paths while no fault changes. It shortens `phase` and `window` if the phase ends early.
  Status measure(PlannedPhase& phase, MeasureWindow& window) {
    const MonoTime t = fault_.at;
    const std::vector<CappedBoundary> boundaries = boundaries_to_measure(run_, plan_, window, fault_.before.reference);
    // Bulk data in a rate-limited queue delays the probes, so throughput is measured after they are counted.
    const Nanos bulk = throughput_time(boundaries.size(), window.until - window.from - kShortestMeasured);
    ZQ_RETURN_IF_ERROR(watch_.wait(t + window.from, progress(phase)));
    const PathSnapshot first = watch_.begin_stage(t + window.until - bulk - kMeasureSettle);
    const Phase& written = *run_.experiment.find_phase(phase.name);
    if (written.until) {
      ZQ_RETURN_IF_ERROR(end_at_event(*written.until, phase, window));
    } else if ((run_.options.until_failed || written.until_steady) && !plan_.expects_outage && plan_.apps.empty()) {
      // With workloads, the first to fail would leave all others undecided.
      ZQ_RETURN_IF_ERROR(end_once_certain(written, phase, window));
    } else if (run_.options.until_decided && plan_.services.empty() &&
               plan_.apps.empty()) {  // these may fail at any time
      ZQ_RETURN_IF_ERROR(end_once_decided(phase, window));
    }
    const MonoTime count_until = t + window.until - bulk - fan_out_;
    ZQ_RETURN_IF_ERROR(watch_.wait(count_until, progress(phase)));
    const PathSnapshot last = watch_.poll_paths(t + window.end - bulk - kMeasureSettle);
    ZQ_RETURN_IF_ERROR(run_.check_stop());
    PathStage stage = run_.path_stage(window.stage);
    stage.window = PathStage::Inside{
        .from = t + window.begin, .until = t + window.end, .from_t = window.begin, .until_t = window.end};
    stage.flow_seed = fault_.before.flow_seed;
    for (const AgentSilence& silence : watch_.hook_targets().silences())
      stage.lost_nodes.insert(run_.cluster.nodes[silence.node].name);  // it may still be booting
    if (!watch_.disconnected().keep_stage(stage, first, last, window.from, window.until)) {
      run_.take_stage(preparation_.plan, fault_.before.reference, stage, first, last);
    }
    return verify_throughput(run_, watch_, plan_, t, window, boundaries, progress(phase));
  }

  // Waits until the condition is true, then ends the phase as soon as the nodes can load new fault schedules.
  Status end_at_event(const Expression& condition, PlannedPhase& phase, MeasureWindow& window) {
    const JudgeContext context = run_.judge_context(plan_).in_phase(phase.name);
    for (std::optional<bool> is_true; is_true != true;) {
      if (run_.clock.now() + until_end_ + kLimitsEach >= fault_.at + window.until) return {};
      ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kLimitsEach, progress(phase)));
      const MonoTime now = run_.clock.now();
      ZQ_TRY(is_true, evaluate_condition(condition, context, run_.hub.series().recent(), now));
    }
    const Nanos end = run_.clock.now() + until_end_ - fault_.at;
    if (end >= window.until) return {};
    ZQ_RETURN_IF_ERROR(plan_shorter_phase(run_, preparation_, current_, end));
    run_.log.event(EventKind::kFault,
                   fmt::format("phase '{}' ends because '{}' is true", phase.name, condition.text()));
    return load_new_end(phase, window);
  }

  // Sends the plan in which the current phase ends earlier, and shortens `phase` and `window` to match.
  Status load_new_end(PlannedPhase& phase, MeasureWindow& window) {
    phase = plan_.phases[current_];
    fault_.steps->replace(preparation_.steps.controller);
    ZQ_RETURN_IF_ERROR(load(fault_.at + phase.until, fmt::format("phase '{}' ends", phase.name)));
    window.until = phase.until - kMeasureTail;
    window.end = phase.until;
    run_.records.put_phase(phase, fault_.at + phase.from, fault_.at + phase.until);
    return {};
  }

  // Waits until the rest of the last fault phase cannot change a verdict, then moves its end forward. Returns without a
  // change when the planned end is near.
  Status end_once_decided(PlannedPhase& phase, MeasureWindow& window) {
    if (phase.name != plan_.phases[plan_.phases.size() - 2].name) return {};
    const MonoTime latest = fault_.at + window.until - 2 * until_end_;
    std::optional<MonoTime> decided_since;
    for (MonoTime now = run_.clock.now(); now < latest; now = run_.clock.now()) {
      const std::optional<Nanos> news = latest_news_if_decided(phase);
      if (!news) {
        decided_since.reset();
      } else if (!decided_since) {
        decided_since = now;
      } else if (now - *decided_since >= std::max(kStaysDecided, *news)) {
        // Evaluating the expectations may have been slow, so the clock is read again.
        const Nanos end = run_.clock.now() + until_end_ - fault_.at;
        if (end >= window.until) return {};
        return end_early(phase, window, end, EventKind::kEarlyEnd,
                         "the remaining time could not have changed any verdict");
      }
      const Nanos pause = std::max(kDecidedCheckInterval, kCheckPauseFactor * (run_.clock.now() - now));
      ZQ_RETURN_IF_ERROR(watch_.wait(std::min(latest, run_.clock.now() + pause), progress(phase)));
    }
    return {};
  }

  // Like end_once_decided(), but waits until a service is certain to miss its objective, or all have settled.
  Status end_once_certain(const Phase& written, PlannedPhase& phase, MeasureWindow& window) {
    if (phase.name != plan_.phases[plan_.phases.size() - 2].name || plan_.services.empty()) return {};
    const bool with_impairments = !run_.experiment.verify.throughput;  // that is measured at the planned end
    if (!can_end_early(plan_, run_.clock.now() - fault_.at, with_impairments)) return {};
    const std::vector<ServiceStage> stages = planned_stages(plan_, fault_.at);
    const ServiceStage& stage = stages[stages.size() - 2];
    if (!stage.tests_survival()) return {};
    // Only the whole phase can decide an expectation or a restart, or show what a provider's reaction does.
    const bool may_pass = written.until_steady && run_.experiment.expectations.empty() &&
                          !run_.experiment.expects_restarts && plan_.zone_hooks.empty();
    while (run_.clock.now() + kDecidedCheckInterval + 2 * until_end_ < fault_.at + window.until) {
      ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kDecidedCheckInterval, progress(phase)));
      const PlannedService* const failed = find_failed_service(run_, plan_, stage);
      const bool has_passed = may_pass && services_have_settled(run_, plan_, stage);
      const Nanos end = run_.clock.now() + until_end_ - fault_.at;
      if (watch_.churn().may_enforce() || end >= window.until || !fault_.steps->are_in_force()) continue;
      // On a real cluster, the names of the broken tests are not worth a longer outage.
      if (watch_.suite().needs_fault() && (failed == nullptr || !run_.options.until_failed)) continue;
      if (failed != nullptr)
        return end_early(phase, window, end, EventKind::kEarlyEnd, failed->name + " had missed its objective");
      if (has_passed) return end_early(phase, window, end, EventKind::kFault, "all services were steady");
    }
    return {};
  }

  // Returns nothing while the rest of the phase may change a verdict. Otherwise returns how long a contradicting
  // observation may still take to arrive, which is the longest staleness timeout of any series.
  [[nodiscard]] std::optional<Nanos> latest_news_if_decided(const PlannedPhase& phase) const {
    if (watch_.churn().may_enforce() || !fault_.steps->are_in_force()) return std::nullopt;
    if (!can_end_early(plan_, run_.clock.now() - fault_.at)) return std::nullopt;
    const auto* const history = run_.hub.series().history();
    if (!history || !rest_is_decided(run_.experiment, run_.judge_context_so_far(plan_, phase.name), *history)) {
      return std::nullopt;
    }
    Nanos latest{};
    for (const Series& series : *history) {
      if (series.signal != signals::kProbeLatency) latest = std::max(latest, series.stale_after);
    }
    return latest;
  }

  // `end` is relative to the fault's start, and must leave the nodes time to load the new fault schedules. After
  // kEarlyEnd, no service can pass.
  Status end_early(PlannedPhase& phase, MeasureWindow& window, Nanos end, EventKind kind, const std::string& why) {
    const auto spared = std::chrono::round<std::chrono::seconds>(phase.until - end);
    ZQ_RETURN_IF_ERROR(plan_earlier_end(run_, preparation_, end));
    ZQ_RETURN_IF_ERROR(load_new_end(phase, window));
    const std::string text =
        fmt::format("phase '{}' lasted {} less than planned because {}", phase.name, format_duration(spared), why);
    run_.log.announce(kind, text);
    return {};
  }

  const RunContext& run_;
  Watch& watch_;
  Preparation& preparation_;
  const Plan& plan_;  // preparation_.plan, which is replaced when a leader changes or a phase ends early
  FaultInForce& fault_;
  const std::uint32_t first_stage_;  // number of the fault's first path measurement
  const Nanos fan_out_ = fan_out_time(run_.cluster.nodes.size());
  // The least time in which a phase can be ended: for loading new schedules and for the last measurement.
  const Nanos until_end_ = run_.options.lead + kMeasureTail + 2 * fan_out_;
  std::vector<LimitGuard> limits_;
  QuorumGuard quorum_{run_, plan_};
  std::size_t current_ = 0;  // index of the phase
  std::size_t next_ = 0;     // next phase that may target a leader
  bool looked_up_ = false;   // whether the leaders for phase `next_` were looked up
  bool has_loaded_ = false;
};

}  // namespace

FaultInForce schedule_fault(const RunContext& run, const Preparation& preparation, Baseline before) {
  const MonoTime at = run.clock.now() + before.lead;
  FaultInForce fault{.before = std::move(before), .at = at, .clocks = {}, .steps = nullptr};
  std::vector<NodeRecord> nodes = run.records.nodes();
  Nanos uncertainty{};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::optional<ClockEstimate> known = run.fleet.streams().clock(i);
    ZQ_ASSERT(known || !run.fleet.has_agent(i));  // read_live() awaited the clock offset
    // Clocks drift, so the agent's estimated clock offset is extrapolated to the fault's start.
    const ClockEstimate& clock = fault.clocks.emplace_back(known.value_or(ClockEstimate{}).at(at));
    uncertainty = std::max(uncertainty, clock.uncertainty);
    nodes[i].clock_offset_ns = clock.offset.count();
    nodes[i].clock_uncertainty_ns = clock.uncertainty.count();
  }
  run.records.update([&](RunRecord& record) {
    record.fault_mono_ns = to_ns(at);
    record.uncertainty_ns = uncertainty.count();
  });
  run.records.put_nodes(std::move(nodes));
  const auto put = [&run](const ProcessRecord& record) {
    run.recorder.put("a process action", &Store::put_process, record);
    const std::string end = record.error.empty() ? "done" : record.error;
    // The controller runs these hooks and testbed actions itself, so they appear in no agent's audit log.
    run.fleet.note(record.step + " on " + record.node, record.done_mono_ns ? end : "due");
    if (record.done_mono_ns) run.log.event(EventKind::kProcess, record.step + ": " + end, record.node);
  };
  const auto is_written = [&run] { return run.recorder.wait_written(kRecordWait); };
  const auto announce = [&run](const std::string& text) { run.log.announce(EventKind::kProcess, text); };
  fault.steps =
      std::make_unique<ProcessSteps>(run.cluster, run.clock, run.site, preparation.steps.controller, fault.at,
                                     ProcessSteps::Log{.put = put, .is_written = is_written, .announce = announce});
  return fault;
}

Status sustain_fault(const RunContext& run, Watch& watch, Preparation& preparation, FaultInForce& fault) {
  FaultPhases sustained(run, watch, preparation, fault);
  for (int postponed = 0;; ++postponed) {
    Status loaded = sustained.load(fault.at, "the fault starts");
    if (loaded) break;
    if (loaded.error().code != ErrorCode::kTimeout || postponed == kMostPostponements) return loaded;
    ZQ_RETURN_IF_ERROR(run.check_stop());
    fault.before.lead *= kLeadFactor;
    if (const auto& allows = run.options.may_impair)
      ZQ_RETURN_IF_ERROR(allows(fault.before.lead + preparation.plan.fault_end()));
    run.log.event(EventKind::kNote, "the fault is postponed: " + loaded.error().message);
    const MonoTime earliest = fault.earliest;
    fault = schedule_fault(run, preparation, std::move(fault.before));
    fault.earliest = earliest;
  }
  watch.excuse_silence();
  watch.hook_targets().begin(preparation.plan, preparation.steps, fault.at);
  return sustained.run_phases();
}

}  // namespace zq
