#include "controller/check/rules_timeouts.h"

#include <fmt/format.h>

#include <cmath>

#include "controller/check/rules.h"

namespace zq::rules {
namespace {

// The minimum that Mesos accepts, in seconds (MIN_AGENT_REREGISTER_TIMEOUT in src/master/constants.hpp).
constexpr double kLeastReregister = 600;
constexpr double kMostSkew = 1;
// The minimum ratio of election timeout to heartbeat interval. etcd enforces it (embed.Config.Validate).
constexpr double kBeatsPerElection = 5;

// Returns a system's timeout in seconds. Use it only for timeouts that users configure, not limits computed from them.
std::optional<double> timeout_of(const CheckInput& input, const std::string& system, const std::string& name) {
  const auto found = input.facts.bounds.find({system, name});
  return found == input.facts.bounds.end() ? std::nullopt : std::optional(found->second);
}

void session(const CheckInput& input, CheckResult& result, const std::string& system, double timeout) {
  if (const auto deadline = timeout_of(input, system, "ping_deadline")) {
    expect(result, *deadline > timeout,
           fmt::format("{}: agents are marked unreachable after {:g}s, coordinator sessions expire "
                       "after {:g}s; sessions must expire before agents are marked unreachable",
                       system, *deadline, timeout));
  }
  for (const SystemSpec& other : input.cluster.systems) {
    const auto tick = timeout_of(input, other.name, "tick_time");
    if (!tick) continue;
    expect(result, 2 * *tick <= timeout && timeout <= 20 * *tick,
           fmt::format("{}: the session timeout is {:g}s; {}'s tickTime of {:g}s allows {:g}s to "
                       "{:g}s",
                       system, timeout, other.name, *tick, 2 * *tick, 20 * *tick));
  }
}

void system_timeouts(const CheckInput& input, CheckResult& result, const SystemSpec& system) {
  if (const auto timeout = timeout_of(input, system.name, "zk_session_timeout")) {
    session(input, result, system.name, *timeout);
  }
  if (const auto reregister = timeout_of(input, system.name, "agent_reregister_timeout")) {
    expect(result, *reregister >= kLeastReregister,
           fmt::format("{}: agents have {:g}s to register with a new leader; must be at least {:g}s", system.name,
                       *reregister, kLeastReregister));
  }
  for (const VoterFacts& voter : input.facts.voters) {
    if (voter.system != system.name || !voter.heartbeat_s || !voter.election_timeout_s) continue;
    expect(result, *voter.election_timeout_s >= kBeatsPerElection * *voter.heartbeat_s,
           fmt::format(
               "{}: election timeout {:g}s, heartbeats every {:g}s; the timeout must span at least {:g} heartbeats",
               system.name, *voter.election_timeout_s, *voter.heartbeat_s, kBeatsPerElection));
    break;  // all voters of a system report the same timeouts, so check only one
  }
}

void frameworks(const CheckInput& input, CheckResult& result) {
  for (const SchedulerFacts& scheduler : input.facts.schedulers) {
    const std::string name = fmt::format("{} ({})", scheduler.name, scheduler.system);
    if (scheduler.checkpoint == false) {
      blame(result, fmt::format("{} does not checkpoint: its tasks die with the agent's process", name));
    }
    if (scheduler.failover_timeout_s && *scheduler.failover_timeout_s <= 0) {
      blame(result, fmt::format("{} has no failover timeout: its tasks are killed as soon as it disconnects", name));
    }
    if (scheduler.partition_aware == false) {
      blame(result, fmt::format("{} is not PARTITION_AWARE: tasks that come back are killed", name));
    }
  }
}

}  // namespace

void bounds(const CheckInput& input, CheckResult& result) {
  for (const SystemSpec& system : input.cluster.systems) {
    system_timeouts(input, result, system);
    const auto of_system = input.facts.bounds.lower_bound({system.name, ""});
    if (of_system == input.facts.bounds.end() || of_system->first.first != system.name) {
      result.unknown.push_back(system.name + " did not report its timeouts");
    }
  }
  frameworks(input, result);
  std::optional<double> worst;
  for (const auto& [node, skew] : input.facts.clock_offset_s) {
    worst = std::max(worst.value_or(0), std::abs(skew));
    if (std::abs(skew) < kMostSkew) continue;
    blame(result, fmt::format("the clock of {} is {:.3f}s {} this machine's", input.cluster.nodes[node].name,
                              std::abs(skew), skew > 0 ? "ahead of" : "behind"));
  }
  if (worst) {
    result.seen.push_back(fmt::format("clocks of {} nodes, at most {:.3f}s off this machine's",
                                      input.facts.clock_offset_s.size(), *worst));
  } else {
    result.unknown.push_back("no node reported its clock");
  }
}

}  // namespace zq::rules
