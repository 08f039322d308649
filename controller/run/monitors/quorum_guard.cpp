#include "controller/run/monitors/quorum_guard.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/processes.h"
#include "controller/plan/safety/limits.h"
#include "controller/plan/safety/quorum.h"
#include "controller/run/offline_plan.h"
#include "controller/run/watch.h"

namespace zq {
namespace {

constexpr Nanos kQuorumTimeout = std::chrono::seconds(10);
constexpr Nanos kQuorumInterval = std::chrono::milliseconds(250);
// A voter's silence begins when a query has timed out. On a busy machine the next one may succeed, so this leaves time
// for it: the queries' default interval, and half of that again. Systems that elect slowly get longer.
constexpr Nanos kVoterSilence = std::chrono::milliseconds(1500);

// Returns the systems whose quorum the run must keep.
std::vector<const SystemSpec*> protected_systems(const RunContext& run, const Plan& plan) {
  std::vector<const SystemSpec*> systems;
  if (permits_quorum_loss(run.cluster, run.experiment)) return systems;
  for (const SystemSpec& system : run.cluster.systems) {
    if (system.traits.voters != Voters::kNone && !contains(plan.blast.quorum_not_counted, system.name))
      systems.push_back(&system);
  }
  return systems;
}

RunFinding quorum_not_seen(const Cluster& cluster, const SystemSpec& system, const std::vector<Voter>& voters) {
  return {FindingCode::kNotReady,
          fmt::format("cannot start the fault: it would leave no majority of {} ({}); restore the voters first",
                      system.name, describe_voters(cluster, voters))};
}

Nanos voter_bound(const RunContext& run, const SystemSpec& system, const std::string& name) {
  const BoundLookup bound{run.records.run().variables, system.name};
  return from_seconds(bound(name, kAssumedBound));
}

// Decides which of a system's voters still count, although they are not up. Instants count from the baseline's end.
class VoterGrace {
 public:
  // `outage` is how long no majority has served under the faults.
  VoterGrace(const RunContext& run, const Plan& plan, const SystemSpec& system, MonoTime fault_at, Nanos outage)
      : run_(run),
        plan_(plan),
        system_(system),
        fault_at_(fault_at),
        now_(run.clock.now() - fault_at),
        outage_(outage) {
    for (const ProcessStep& step : plan.processes) {
      starts_.insert(step.at);
      ends_.insert(step.undo_at);
    }
    for (const auto& [groups, windows] : plan.partitions) {
      for (const Window& window : windows) {
        starts_.insert(window.from);
        ends_.insert(window.until);
      }
    }
  }

  // Applies the quorum rule now, or at the `start` of a further fault.
  [[nodiscard]] bool has_majority(std::vector<Voter> voters, std::optional<Nanos> start) const {
    for (Voter& voter : voters) {
      if (!voter.node || !voter.since) continue;
      const Nanos since = *voter.since - fault_at_;
      if ((voter.state == Voter::State::kSilent && is_silenced_by_plan(*voter.node)) ||
          (start ? counts_at_start(voter.state, since, *start) : still_counts(voter.state, since)))
        voter.state = Voter::State::kUp;
    }
    return keeps_majority(plan_, system_, voters, start.value_or(now_));
  }

 private:
  [[nodiscard]] Nanos bound(const std::string& name) const { return voter_bound(run_, system_, name); }

  // Returns whether one of the instants is within an election of `at`, and not after it.
  [[nodiscard]] bool follows(const std::set<Nanos>& instants, Nanos at) const {
    return instants.lower_bound(at - bound("election_max")) != instants.upper_bound(at);
  }

  [[nodiscard]] bool is_silenced_by_plan(NodeId node) const {
    if (plan_.disconnected.contains(node) && run_.fleet.streams().is_away(node)) return true;
    return std::ranges::any_of(plan_.processes, [&](const ProcessStep& step) {
      return step.hook.empty() && !facts_of(step.verb).ends_processes() && step.at <= now_ &&
             now_ < step.undo_at + bound("election_max") && nodes_with_hit_voters(step, system_).contains(node);
    });
  }

  // A voter that an earlier fault has hit gets the time of an election to rejoin.
  [[nodiscard]] bool counts_at_start(Voter::State state, Nanos since, Nanos start) const {
    return state == Voter::State::kNotServing &&
           (now_ - since <= bound("election_max") || (since >= Nanos{} && follows(ends_, start)));
  }

  [[nodiscard]] bool still_counts(Voter::State state, Nanos since) const {
    const Nanos lasts = now_ - since;
    if (state == Voter::State::kSilent) return lasts <= std::max(kVoterSilence, bound("election_max") / 4);
    if (state == Voter::State::kExited) return system_.traits.promises.exits_by_design && lasts <= bound("start_max");
    if (lasts <= bound("election_max")) return true;
    return (follows(starts_, since) || follows(ends_, since)) && may_await_recovery();
  }

  // Only if the cluster's owner accepts an outage is a slow recovery from a fault left to the expectations.
  [[nodiscard]] bool may_await_recovery() const {
    const Nanos restart = system_.traits.promises.exits_by_design ? bound("start_max") : Nanos{};
    return limits_of(run_.cluster).quorum_loss || outage_ <= restart + bound("election_max");
  }

  const RunContext& run_;
  const Plan& plan_;
  const SystemSpec& system_;
  const MonoTime fault_at_;
  const Nanos now_;
  const Nanos outage_;
  std::set<Nanos> starts_, ends_;  // of partitions and process faults
};

}  // namespace

Status require_quorum(const RunContext& run, Watch& watch, const Plan& plan) {
  VoterReader reader(run.cluster, run.hub, /*waits=*/true);
  const MonoTime deadline = run.clock.now() + kQuorumTimeout;
  for (const SystemSpec* const system : protected_systems(run, plan)) {
    while (true) {
      const std::vector<Voter> voters = reader.read(run.clock.now()).at(system->name);
      if (!loses_quorum(plan, *system, voters)) break;
      if (run.clock.now() >= deadline) return run.log.end_with(quorum_not_seen(run.cluster, *system, voters));
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kQuorumInterval, {}));
    }
  }
  return {};
}

void QuorumGuard::Outage::note(Nanos now, bool is_down, Nanos settles) {
  if (is_down) {
    total += now - checked_at;
    seen_at = now;
  } else if (now - seen_at > settles) {
    total = {};
  }
  checked_at = now;
}

Status QuorumGuard::check(MonoTime fault_at) {
  const std::vector<const SystemSpec*> systems = protected_systems(run_, plan_);
  if (systems.empty()) return {};
  const SystemVoters all = reader_.read(run_.clock.now());
  const Nanos now = run_.clock.now() - fault_at;
  const bool is_in_force = std::ranges::any_of(
      plan_.faults, [now](const PlannedFault& fault) { return fault.window.from <= now && now < fault.window.until; });
  // The nodes start their faults by themselves, so a heal must reach them before that.
  const Nanos horizon = now + run_.options.lead + fan_out_time(run_.cluster.nodes.size());
  std::set<Nanos> imminent = fault_starts(plan_);
  std::erase_if(imminent, [&](Nanos start) { return start <= now || start > horizon; });

  for (const SystemSpec* const system : systems) {
    const std::vector<Voter>& voters = all.at(system->name);
    Outage& outage = outages_[system->name];
    const bool is_down = is_in_force && !keeps_majority(plan_, *system, voters, now);
    outage.note(now, is_down, voter_bound(run_, *system, "election_max"));
    const VoterGrace grace(run_, plan_, *system, fault_at, outage.total);
    const bool may_start =
        std::ranges::all_of(imminent, [&](Nanos start) { return grace.has_majority(voters, start); });
    if (may_start && (!is_in_force || grace.has_majority(voters, std::nullopt))) continue;
    if (now < Nanos{}) return run_.log.end_with(quorum_not_seen(run_.cluster, *system, voters));
    return run_.log.end_with(
        {FindingCode::kQuorumLost,
         fmt::format("{} no majority of {} ({})", may_start ? "the faults left" : "the next fault would have left",
                     system->name, describe_voters(run_.cluster, voters))});
  }
  return {};
}

}  // namespace zq
