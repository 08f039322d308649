#include "controller/run/watch.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "agent/base/assert.h"

namespace zq {
namespace {

constexpr Nanos kTick = std::chrono::milliseconds(50);
// A turn visits every agent, so above 1,000 nodes the turns are further apart.
constexpr Nanos kTickPerNode = std::chrono::microseconds(50);
constexpr Nanos kPollInterval = std::chrono::seconds(1);
constexpr Nanos kPollTimeout = std::chrono::seconds(1);
constexpr Nanos kChurnInterval = std::chrono::seconds(2);
constexpr Nanos kRecordInterval = std::chrono::milliseconds(250);
// A progress update copies all series, so updates get rarer with their number.
constexpr Nanos kProgressPerSeries = std::chrono::microseconds(400);
// An agent whose heartbeat reply is this late is treated as lost. Up to 2,500 nodes, that is shorter than the lease
// after which a node ends its faults by itself, so that the controller heals the other nodes first.
constexpr Nanos kLateReply = std::chrono::milliseconds(1750);
// How long the agents get to answer again after a time in which they were allowed to be slow.
constexpr Nanos kSilence = std::chrono::seconds(2);
// How long an agent may miss heartbeats while no fault can be active. It is long, because waiting then harms nothing.
constexpr Nanos kSilenceWithoutFault = std::chrono::seconds(30);
constexpr int kSlowFactor = 5;
// If polling the agents' path probe counters takes this long, an agent counts as stalled.
constexpr Nanos kSlowPoll = std::chrono::milliseconds(500);
constexpr int kMostRepeats = 2;
constexpr Nanos kRepeatedStage = std::chrono::seconds(2);
constexpr Nanos kPathCountersTimeout = std::chrono::seconds(3);
constexpr Nanos kUnknownClock = std::chrono::years(30);  // more than any uptime
constexpr Nanos kStall = std::chrono::milliseconds(1500);

// Dates a batch that arrives before the agent's first heartbeat reply by its arrival. The agent's own times may lie
// far in the future, and a series never goes back in time.
ClockEstimate clock_by_arrival(const zonequake::ObservationBatch& batch, MonoTime now) {
  std::int64_t newest = 0;
  for (const auto& seen : batch.observations()) newest = std::max(newest, seen.at_mono_ns());
  for (const auto& again : batch.confirmations()) newest = std::max(newest, again.at_mono_ns());
  return {.offset = mono_from_ns(newest) - now, .uncertainty = kUnknownClock};
}

// Fails with kCancelled if a user has halted a node.
Status check_halts(const std::vector<AgentHealth>& health) {
  for (const AgentHealth& agent : health) {
    if (agent.error && agent.error->code == ErrorCode::kCancelled) return std::unexpected(*agent.error);
  }
  return {};
}

}  // namespace

Watch::Watch(const RunContext& run) : run_(run) {
  const auto call = [this](Status (Watch::*monitor)(const Turn&)) { return std::bind_front(monitor, this); };
  // These may end the run, so they come before the monitors of the phase.
  monitors_ = {
      {.check = [this](const Turn&) { return run_.exceptions.status(); }, .in_polls = true},
      {.check = call(&Watch::check_agents), .in_polls = true},
      {.check = call(&Watch::check_addresses), .in_polls = true},
      // The run is valid only while the testbed's emulated network between the zones is up.
      {.check = [this](const Turn&) { return run_.site.environment_alive(); }, .in_polls = true},
      {.check = call(&Watch::follow_members)},
      {.check = call(&Watch::follow_queries), .in_pauses = true},
      {.check = call(&Watch::rejoin_agents), .in_polls = true, .in_pauses = true},
      {.check = call(&Watch::check_observers)},
      {.check = call(&Watch::check_churn), .every = kChurnInterval},
      {.check = call(&Watch::check_findings)},
  };
  // These only measure and report, and may be slow.
  const std::vector<Monitor> last = {
      {.check = call(&Watch::poll_if_due)},
      {.check = call(&Watch::record_progress), .every = kRecordInterval, .in_pauses = true},
  };
  after_phase_ = monitors_.insert(monitors_.end(), last.begin(), last.end());
}

Status Watch::check_addresses(const Turn& turn) {
  if (!addresses_ || !run_.fleet.faults().may_be_armed()) return {};
  return addresses_->follow(turn.health, churn_);
}

Status Watch::follow_members(const Turn& turn) {
  if (queries_.empty() || !members_.follow(turn.now)) return {};
  for (const NodeId node : pin_member_names()) run_.fleet.streams().update_queries(node, queries_[node]);
  return {};
}

NodeSet Watch::pin_member_names() {
  NodeSet nodes;
  for (const SystemSpec& system : run_.cluster.systems) {
    for (const MemberPod& pod : system.members) {
      if (run_.fleet.has_agent(pod.node)) nodes.insert(pod.node);
    }
  }
  for (const NodeId node : nodes) {
    auto& pinned = *queries_[node].mutable_names();
    std::vector<zonequake::HostName> names =
        resolved_names_.try_emplace(node, pinned.begin(), pinned.end()).first->second;
    members().update_names(names);
    pinned = {names.begin(), names.end()};
  }
  return nodes;
}

Status Watch::follow_queries(const Turn&) {
  update_queries();
  return {};
}

Status Watch::rejoin_agents(const Turn&) {
  for (const NodeId node : hook_targets_.rejoin(queries_)) clocks_[node] = {};
  return {};
}

// Without its signals the run cannot pass, and its abort_if is blind.
Status Watch::check_observers(const Turn&) {
  const std::vector<ObserverProblem> problems = run_.hub.summary().problems;
  if (problems.empty() || !problems.front().is_final) return {};
  return run_.log.end_with({FindingCode::kObserverBroken, problems.front().text});
}

Status Watch::check_churn(const Turn&) {
  if (auto refused = churn_.review(/*is_last=*/false)) return run_.log.end_with(std::move(*refused));
  return {};
}

// A fault is pointless once a finding has made the run invalid.
Status Watch::check_findings(const Turn&) {
  return run_.fleet.faults().may_be_faulty() ? run_.log.end_if_invalid() : Status();
}

Status Watch::poll_if_due(const Turn& turn) {
  take_pushed_paths();
  if (pushed_from_ || !run_.fleet.faults().may_be_armed() || turn.now < last_poll_at_ + kPollInterval) return {};
  // An earlier monitor may have waited for the same dead agent for which the poll is going to wait.
  ZQ_RETURN_IF_ERROR(check_halts(run_.fleet.streams().health()));
  poll_paths();
  return {};
}

Status Watch::record_progress(const Turn& turn) {
  run_.record_samples();
  const auto& [phase, from, planned] = turn.progress;
  if (phase.empty() || turn.now < progress_due_) return {};
  const std::vector<Series> series = run_.hub.series().at(run_.clock.now());
  progress_due_ = turn.now + std::ssize(series) * kProgressPerSeries;
  run_.listener.tick(phase, turn.now - from, planned, series);
  return {};
}

void Watch::observe() {
  AgentStreams& streams = run_.fleet.streams();
  SignalHub& hub = run_.hub;
  streams.hold();
  hub.seed(run_.clock.now());
  queries_ = hub.query_sets(run_.fleet.run());
  pin_member_names();
  own_queries_ = hub.own_queries();
  streams.start_observing(queries_, [&hub, &streams, &time = run_.clock](std::size_t i, const auto& batch) {
    const ClockEstimate clock = streams.clock(i).value_or(clock_by_arrival(batch, time.now()));
    hub.on_batch(static_cast<NodeId>(i), batch, clock.offset, clock.uncertainty);
  });
  if (!own_queries_.empty()) {
    own_machine_.emplace(
        own_queries_, [&hub](const auto& batch) { hub.on_batch(kController, batch, {}); },
        distant_testbed(run_.cluster, run_.site));
  }
}

void Watch::read_back(ReadBackScope scope) {
  run_.hub.read_back(scope);
  update_queries();
}

void Watch::update_queries() {
  if (queries_.empty()) return;  // before observe()
  std::set<NodeId> changed;
  for (NodeQuery& query : run_.hub.take_changed_queries()) {
    if (query.query.has_load() && hook_targets_.was_away(query.node)) continue;  // see HookTargets::rejoin()
    const auto replace_in = [&](auto& queries) {
      const auto old = std::ranges::find(queries, query.query.id(), &zonequake::Query::id);
      if (old != queries.end()) *old = query.query;
      return old != queries.end();
    };
    if (query.node == kController) {
      replace_in(own_queries_);
    } else if (!replace_in(*queries_[query.node].mutable_queries())) {
      *queries_[query.node].add_queries() = std::move(query.query);
    }
    changed.insert(query.node);
  }
  if (changed.erase(kController) > 0) own_machine_->update(own_queries_);
  for (const NodeId node : changed) run_.fleet.streams().update_queries(node, queries_[node]);
}

Status Watch::take_turn(MonoTime now, const Progress& progress, bool Monitor::* only) {
  const Turn turn{now, run_.fleet.streams().health(), progress};
  for (Monitor& monitor : monitors_) {
    if (now < monitor.due || (only != nullptr && !(monitor.*only))) continue;
    monitor.due = now + monitor.every;
    ZQ_RETURN_IF_ERROR(monitor.check(turn));
  }
  return {};
}

Status Watch::wait(MonoTime until, const Progress& progress) {
  while (true) {
    ZQ_RETURN_IF_ERROR(run_.check_stop());
    const MonoTime now = run_.clock.now();
    // After the controller itself stalled (SIGSTOP, a busy machine), replies may be waiting unread.
    if (now - last_iteration_ > kStall) silence_ignored_until_ = now + kSilence;
    last_iteration_ = now;
    if (found_in_poll_) return std::unexpected(*std::exchange(found_in_poll_, std::nullopt));
    ZQ_RETURN_IF_ERROR(take_turn(now, progress));
    if (now >= until) return {};
    const MonoTime next = std::min(until, now + std::ssize(run_.cluster.nodes) * kTickPerNode);
    run_.clock.sleep_for(std::min<Nanos>(kTick, until - now));
    while (run_.clock.now() < next && !run_.stop.stop_requested())
      run_.clock.sleep_for(std::min<Nanos>(kTick, next - run_.clock.now()));
  }
}

Status Watch::check_stops() const {
  ZQ_RETURN_IF_ERROR(run_.check_stop());
  return check_halts(run_.fleet.streams().health());
}

void Watch::pause(MonoTime until) {
  for (MonoTime now = run_.clock.now(); now < until; now = run_.clock.now()) {
    (void)take_turn(now, {}, &Monitor::in_pauses);  // these checks never return an error
    run_.clock.sleep_for(std::min<Nanos>(kTick, until - now));
  }
}

void Watch::excuse_silence() { silence_ignored_until_ = run_.clock.now() + kSilence; }

Nanos Watch::allow(Nanos timeout) const {
  const bool is_urgent = run_.fleet.faults().may_be_faulty() || !lost_.empty() || run_.stop.stop_requested();
  return is_urgent ? timeout : kSlowFactor * timeout;
}

Status Watch::check_agents(const Turn& turn) {
  const std::vector<AgentHealth>& health = turn.health;
  ZQ_ASSERT(health.size() == run_.cluster.nodes.size());
  ZQ_RETURN_IF_ERROR(check_halts(health));
  // Faults expire unless the agent renews them, which it does for `arm.orphan` after it loses the controller.
  const auto& arm = run_.options.arm;
  const std::string lapses = fmt::format("{}, or {} if the agent is still running", format_duration(arm.lease),
                                         format_duration(arm.lease + arm.orphan));
  const Nanos in_fault = kLateReply + beat_interval(health.size());
  const Nanos silence = run_.fleet.faults().may_be_faulty() ? in_fault : kSilenceWithoutFault;
  Status clocks = check_clocks(health);  // returned only if no agent has an error
  for (std::size_t i = 0; i < health.size(); ++i) {
    const AgentHealth& agent = health[i];
    const std::string& node = run_.cluster.nodes[i].name;
    const auto end = [&](FindingCode code, const std::string& text) {
      return run_.log.end_with({code, text + churn_.refusal(i) + hook_targets_.refusal(i), node});
    };
    const auto lose = [&](const std::string& why) {
      lost_.insert(node);
      return end(FindingCode::kAgentLost, why + "; its network faults expire within " + lapses);
    };
    if (!agent.violations.empty()) {
      return end(FindingCode::kNodeDisturbed, fmt::format("{}: {}", node, fmt::join(agent.violations, "; ")));
    }
    // An agent that the run can spare gets the short timeout in all phases, so that no call keeps waiting for it.
    const auto is_silent_for = [&](Nanos limit) {
      return agent.last_reply && turn.now - *agent.last_reply > limit && turn.now > silence_ignored_until_;
    };
    if (agent.error || !agent.blind.empty() || is_silent_for(in_fault)) {
      Error why = agent.error.value_or(Error{ErrorCode::kUnavailable, agent.blind.empty() ? "no answer" : agent.blind});
      // An agent that shuts down with its node first refuses the run's heartbeats.
      if (why.code == ErrorCode::kRefused) why.code = ErrorCode::kUnavailable;
      if (excuse(i, why)) continue;
    }
    if (agent.error) return lose(fmt::format("lost the agent of {} ({})", node, agent.error->message));
    if (!agent.blind.empty()) {
      return end(FindingCode::kAgentLost, fmt::format("lost the observation stream of {}: {}", node, agent.blind));
    }
    if (is_silent_for(silence)) {
      return lose(fmt::format("the agent of {} has not answered for {}", node, format_duration(silence)));
    }
  }
  return clocks;
}

Status Watch::check_clocks(const std::vector<AgentHealth>& health) {
  Status status;
  const auto take = [&](const ClockNews& news, const std::string& node) {
    for (const std::string& note : news.notes) run_.log.event(EventKind::kClock, note, node);
    if (!news.violation || !run_.fleet.faults().may_be_armed() || !status) return;
    status = run_.log.end_with(
        {FindingCode::kNodeDisturbed,
         fmt::format("{}: {}; this is an unplanned fault", node.empty() ? "the controller" : node, *news.violation),
         node});
  };
  take(own_clocks_.check(run_.clock.offsets()), {});
  clocks_.resize(health.size());
  for (std::size_t i = 0; i < health.size(); ++i) {
    if (!health[i].last_reply || churn_.has_excused(i)) continue;
    take(clocks_[i].check(health[i].clocks, health[i].jumped), run_.cluster.nodes[i].name);
    if (!run_.records.run().fault_mono_ns || !health[i].clock) continue;
    // The node times the fault with the clock offset estimated at scheduling, so later drift adds uncertainty.
    const NodeRecord& node = run_.records.nodes()[i];
    const ClockEstimate then{.offset = Nanos{node.clock_offset_ns}, .uncertainty = Nanos{node.clock_uncertainty_ns}};
    run_.records.widen_uncertainty(moved_since(then, *health[i].clock));
  }
  return status;
}

PathSnapshot Watch::poll_paths(std::optional<MonoTime> complete_until) { return poll(std::nullopt, complete_until); }

PathSnapshot Watch::begin_stage(std::optional<MonoTime> complete_until) {
  stage_has_stall_ = false;
  return poll(++stage_, complete_until);
}

Result<PathSnapshot> Watch::end_stage(PathSnapshot& first, const Progress& progress) {
  for (int repeats = 0;; ++repeats) {
    PathSnapshot last = poll_paths(run_.clock.now() + allow(kPathCountersTimeout));
    if (!stage_has_stall_ || repeats == kMostRepeats) return last;
    first = begin_stage(run_.clock.now() + allow(kPathCountersTimeout));
    ZQ_RETURN_IF_ERROR(wait(run_.clock.now() + kRepeatedStage, progress));
  }
}

PathSnapshot Watch::poll(std::optional<std::uint32_t> begins_stage, std::optional<MonoTime> complete_until) {
  const auto missing_from = [this](const PathSnapshot& snapshot) {
    std::vector<NodeId> missing;
    for (NodeId i = 0; i < run_.cluster.nodes.size(); ++i) {
      if (run_.cluster.nodes[i].has_agent() && !snapshot.answered(i) && !run_.fleet.streams().is_away(i) &&
          !churn_.has_excused(i) && !hook_targets_.may_be_off(i))
        missing.push_back(i);
    }
    return missing;
  };
  const MonoTime began = run_.clock.now();
  const std::stop_token stop = run_.fleet.faults().may_be_faulty() ? run_.stop : std::stop_token();
  PathSnapshot snapshot;
  do {
    snapshot = run_.fleet.meters().measure_paths(allow(kPollTimeout), begins_stage, stop);
    if (!complete_until || missing_from(snapshot).empty() || run_.stop.stop_requested()) break;
    // Waiting for a dead agent must not prolong the fault.
    if (const Status status = take_turn(run_.clock.now(), {}, &Monitor::in_polls); !status) {
      found_in_poll_ = status.error();
    }
  } while (!found_in_poll_ && run_.clock.now() < *complete_until);
  if (complete_until && !found_in_poll_ && !run_.stop.stop_requested()) {
    for (const NodeId node : missing_from(snapshot)) churn_.excuse(node, {ErrorCode::kTimeout, "no answer"});
  }
  check_leaks(snapshot);
  const MonoTime now = run_.clock.now();
  if (now - began > kSlowPoll + fan_out_time(run_.cluster.nodes.size())) stage_has_stall_ = true;
  // Two polls of the packet counters can be so close that all probes between them are in flight, which is not loss.
  if (!pushed_from_ && (last_poll_.paths().empty() || now >= last_poll_at_ + kPollInterval))
    sample_paths(snapshot, now);
  (void)disconnected_.take_in();  // later polls treat reconnected agents like the others
  // Time spent waiting for one agent is not a stall of the controller.
  last_iteration_ = now;
  return snapshot;
}

void Watch::prefer_pushed_paths(const Plan& plan) {
  // Pushed counters arrive late, and would overlap with those that disconnected agents buffer.
  if (run_.fleet.meters().pushes_paths() && plan.disconnected.empty()) pushed_from_ = run_.clock.now();
}

void Watch::take_pushed_paths() {
  if (!pushed_from_) return;
  for (auto& [at, snapshot] : run_.fleet.meters().take_pushed_paths()) {
    check_leaks(snapshot);
    if (at >= *pushed_from_) sample_paths(std::move(snapshot), at);
  }
}

void Watch::check_leaks(const PathSnapshot& snapshot) {
  if (run_.fleet.faults().may_be_faulty() && !run_.log.findings().has(FindingEffect::kInvalid))
    run_.log.merge(leaks(run_.cluster, snapshot));
}

void Watch::sample_paths(PathSnapshot snapshot, MonoTime at) {
  if (!last_poll_.paths().empty())
    path_signals_.add(path_values(last_poll_, snapshot, disconnected_.silent()), at, at - last_poll_at_);
  if (const auto waited = run_.site.cpu_wait()) {
    run_.hub.add({{signals::kCpuWait, {}, run_.clock.now(), to_seconds(*waited)}}, 3 * kPollInterval);
  }
  last_poll_ = std::move(snapshot);
  last_poll_at_ = at;
}

}  // namespace zq
