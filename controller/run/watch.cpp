#include "controller/run/watch.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "agent/base/assert.h"

namespace zq {
namespace {

constexpr Nanos kTick = std::chrono::milliseconds(50);
constexpr Nanos kPollInterval = std::chrono::seconds(1);
constexpr Nanos kPollTimeout = std::chrono::seconds(1);
constexpr Nanos kRecordInterval = std::chrono::milliseconds(250);
// An agent that has not answered a heartbeat for this long is treated as lost. Shorter than the
// lease after which a node ends its faults by itself, so that the controller heals the other nodes first.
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

}  // namespace

Watch::Watch(const RunContext& run) : run_(run) {
  const auto follow = [this](const Turn& turn) {
    return addresses_ && run_.fleet.faults().may_be_armed() ? addresses_->follow(turn.health)
                                                            : Status();
  };
  // The run is valid only while the testbed's emulated network between the zones is up.
  const auto check_site = [this](const Turn&) { return run_.site.environment_alive(); };
  // A fault is pointless once a finding has made the run invalid.
  const auto check_findings = [this](const Turn&) {
    return run_.fleet.faults().may_be_faulty() ? run_.log.end_if_invalid() : Status();
  };
  // Without its signals the run cannot pass, and its abort_if is blind.
  const auto check_observers = [this](const Turn&) -> Status {
    const std::vector<ObserverProblem> problems = run_.hub.problems();
    if (problems.empty() || !problems.front().is_final) return {};
    return run_.log.end_with({FindingCode::kObserverBroken, problems.front().text});
  };
  const auto follow_probes = [this](const Turn&) {
    if (run_.hub.systems().probes_revision() != probes_revision_) update_probes();
    return Status();
  };
  const auto poll_if_due = [this](const Turn& turn) {
    if (run_.fleet.faults().may_be_armed() && turn.now >= next_poll_) poll_paths();
    return Status();
  };
  const auto record = [this](const Turn& turn) {
    run_.record_samples();
    if (const auto& [phase, from, planned] = turn.progress; !phase.empty()) {
      run_.listener.tick(phase, turn.now - from, planned, run_.hub.series().at(run_.clock.now()));
    }
    return Status();
  };
  monitors_ = {{.check = std::bind_front(&Watch::check_agents, this), .in_polls = true},
               {.check = follow, .in_polls = true},
               {.check = check_site, .in_polls = true},
               {.check = follow_probes},
               {.check = check_observers},
               {.check = check_findings},
               {.check = poll_if_due},
               {.check = record, .every = kRecordInterval, .in_pauses = true}};
  after_phase_ = std::prev(monitors_.end(), 2);
}

void Watch::observe() {
  AgentStreams& streams = run_.fleet.streams();
  SignalHub& hub = run_.hub;
  streams.hold();
  hub.seed(run_.clock.now());
  probes_revision_ = hub.systems().probes_revision();
  streams.start_observing(
      hub.probe_sets(run_.fleet.run(), false), [&hub, &streams](std::size_t i, const auto& batch) {
        const ClockEstimate clock =
            streams.clock(i).value_or(ClockEstimate{.uncertainty = kUnknownClock});
        hub.on_batch(static_cast<NodeId>(i), batch, clock.offset, clock.uncertainty);
      });
  if (const auto probes = hub.own_probes(); !probes.empty()) {
    own_machine_.emplace(probes,
                         [&hub](const auto& batch) { hub.on_batch(kController, batch, {}); });
  }
}

void Watch::read_back() {
  reads_back_ = true;
  if (!run_.experiment.workloads.empty()) update_probes();
}

void Watch::update_probes() {
  probes_revision_ = run_.hub.systems().probes_revision();
  run_.fleet.streams().update_probes(run_.hub.probe_sets(run_.fleet.run(), reads_back_));
  if (own_machine_) own_machine_->update(run_.hub.own_probes());
}

Status Watch::take_turn(MonoTime now, const Progress& progress, bool Monitor::*only) {
  const Turn turn{now, run_.fleet.streams().health(), progress};
  for (Monitor& monitor : monitors_) {
    if (now < monitor.due || (only != nullptr && !(monitor.*only))) continue;
    monitor.due = now + monitor.every;
    ZQ_CHECK(monitor.check(turn));
  }
  return {};
}

Status Watch::wait(MonoTime until, const Progress& progress) {
  while (true) {
    if (run_.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
    const MonoTime now = run_.clock.now();
    // After the controller itself stalled (SIGSTOP, a busy machine), replies may be waiting unread.
    if (now - last_iteration_ > kStall) silence_ignored_until_ = now + kSilence;
    last_iteration_ = now;
    if (found_in_poll_) return tl::unexpected(*std::exchange(found_in_poll_, std::nullopt));
    ZQ_CHECK(take_turn(now, progress));
    if (now >= until) return {};
    run_.clock.sleep_for(std::min<Nanos>(kTick, until - now));
  }
}

void Watch::pause(MonoTime until) {
  for (MonoTime now = run_.clock.now(); now < until; now = run_.clock.now()) {
    (void)take_turn(now, {}, &Monitor::in_pauses);  // these checks never return an error
    run_.clock.sleep_for(std::min<Nanos>(kTick, until - now));
  }
}

void Watch::excuse_silence() { silence_ignored_until_ = run_.clock.now() + kSilence; }

Nanos Watch::allow(Nanos timeout) const {
  const bool is_urgent =
      run_.fleet.faults().may_be_faulty() || !lost_.empty() || run_.stop.stop_requested();
  return is_urgent ? timeout : kSlowFactor * timeout;
}

Status Watch::check_agents(const Turn& turn) {
  const std::vector<AgentHealth>& health = turn.health;
  ZQ_ASSERT(health.size() == run_.cluster.nodes.size());
  // Faults expire unless the agent renews them, which it does for `arm.orphan` after it loses the controller.
  const auto& arm = run_.options.arm;
  const std::string lapses =
      fmt::format("{}, or {} if the agent is still running", format_duration(arm.lease),
                  format_duration(arm.lease + arm.orphan));
  const Nanos silence = run_.fleet.faults().may_be_faulty() ? kSilence : kSilenceWithoutFault;
  Status clocks = check_clocks(health);  // returned only if no agent has an error
  for (std::size_t i = 0; i < health.size(); ++i) {
    const AgentHealth& agent = health[i];
    const std::string& node = run_.cluster.nodes[i].name;
    const auto end = [&](FindingCode code, const std::string& text) {
      return run_.log.end_with({code, text, node});
    };
    const auto lose = [&](const std::string& why) {
      lost_.insert(node);
      return end(FindingCode::kAgentLost, why + "; its network faults expire within " + lapses);
    };
    if (!agent.violations.empty()) {
      return end(FindingCode::kAgentViolation,
                 fmt::format("{}: {}", node, fmt::join(agent.violations, "; ")));
    }
    if (agent.error && agent.error->code == ErrorCode::kCancelled)
      return tl::unexpected(*agent.error);
    if (agent.error)
      return lose(fmt::format("lost the agent of {} ({})", node, agent.error->message));
    if (!agent.blind.empty()) {
      return end(FindingCode::kAgentLost,
                 fmt::format("lost the observation stream of {}: {}", node, agent.blind));
    }
    if (agent.last_reply && turn.now - *agent.last_reply > silence &&
        turn.now > silence_ignored_until_) {
      return lose(
          fmt::format("the agent of {} has not answered for {}", node, format_duration(silence)));
    }
  }
  return clocks;
}

Status Watch::check_clocks(const std::vector<AgentHealth>& health) {
  Status status;
  const auto take = [&](const ClockNews& news, const std::string& node) {
    for (const std::string& note : news.notes) run_.log.event(EventKind::kClock, note, node);
    if (!news.violation || !run_.fleet.faults().may_be_armed() || !status) return;
    status =
        run_.log.end_with({FindingCode::kClockJump,
                           fmt::format("{}: {}; this is an unplanned fault",
                                       node.empty() ? "the controller" : node, *news.violation),
                           node});
  };
  take(own_clocks_.check(run_.clock.offsets()), {});
  clocks_.resize(health.size());
  for (std::size_t i = 0; i < health.size(); ++i) {
    if (!health[i].last_reply) continue;
    take(clocks_[i].check(health[i].clocks, health[i].jumped), run_.cluster.nodes[i].name);
    if (!run_.records.run().fault_mono_ns || !health[i].clock) continue;
    // The node times the fault with the clock offset estimated at scheduling, so later drift adds uncertainty.
    const NodeRecord& node = run_.records.nodes()[i];
    const ClockEstimate then{.offset = Nanos{node.clock_offset_ns},
                             .uncertainty = Nanos{node.clock_uncertainty_ns}};
    run_.records.widen_uncertainty(moved_since(then, *health[i].clock));
  }
  return status;
}

PathSnapshot Watch::poll_paths(std::optional<MonoTime> complete_until) {
  return poll(std::nullopt, complete_until);
}

PathSnapshot Watch::begin_stage(std::optional<MonoTime> complete_until) {
  stage_has_stall_ = false;
  return poll(++stage_, complete_until);
}

Result<PathSnapshot> Watch::end_stage(PathSnapshot& first, const Progress& progress) {
  for (int repeats = 0;; ++repeats) {
    PathSnapshot last = poll_paths(run_.clock.now() + allow(kPathCountersTimeout));
    if (!stage_has_stall_ || repeats == kMostRepeats) return last;
    first = begin_stage(run_.clock.now() + allow(kPathCountersTimeout));
    ZQ_CHECK(wait(run_.clock.now() + kRepeatedStage, progress));
  }
}

PathSnapshot Watch::poll(std::optional<std::uint32_t> begins_stage,
                         std::optional<MonoTime> complete_until) {
  std::size_t agents = 0;  // agents that can answer
  for (std::size_t i = 0; i < run_.cluster.nodes.size(); ++i) {
    if (run_.cluster.nodes[i].has_agent() && !run_.fleet.streams().is_away(i)) ++agents;
  }
  const MonoTime began = run_.clock.now();
  PathSnapshot snapshot;
  do {
    snapshot = run_.fleet.meters().measure_paths(allow(kPollTimeout), begins_stage);
    if (!complete_until || snapshot.answers() >= agents || run_.stop.stop_requested()) break;
    // Waiting for a dead agent must not prolong the fault.
    if (const Status status = take_turn(run_.clock.now(), {}, &Monitor::in_polls); !status) {
      found_in_poll_ = status.error();
    }
  } while (!found_in_poll_ && run_.clock.now() < *complete_until);
  if (run_.fleet.faults().may_be_faulty() && !run_.log.findings().has(FindingEffect::kInvalid)) {
    run_.log.merge(leaks(run_.cluster, snapshot));
  }
  const MonoTime now = run_.clock.now();
  if (now - began > kSlowPoll) stage_has_stall_ = true;
  // Two polls of the packet counters can be so close that all probes between them are in flight, which is not loss.
  const bool yields_samples = last_poll_.paths().empty() || now - last_poll_at_ >= kPollInterval;
  if (!last_poll_.paths().empty() && yields_samples) {
    auto samples = path_samples(run_.cluster, last_poll_, snapshot, now, disconnected_.silent());
    for (Sample& sample : samples) sample.took = now - last_poll_at_;  // the time they cover
    run_.hub.add(samples, kPathsStale);
  }
  (void)disconnected_.take_in();  // later polls treat reconnected agents like the others
  if (const auto waited = run_.site.cpu_wait()) {
    run_.hub.add({{std::string(kCpuWait), {}, now, to_seconds(*waited)}}, 3 * kPollInterval);
  }
  if (yields_samples) {
    last_poll_ = snapshot;
    last_poll_at_ = now;
    next_poll_ = now + kPollInterval;
  }
  // Time spent waiting for one agent is not a stall of the controller.
  last_iteration_ = now;
  return snapshot;
}

}  // namespace zq
