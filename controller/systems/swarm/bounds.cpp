#include "controller/systems/swarm/bounds.h"

#include <algorithm>

namespace zq::swarm {
namespace {

// Constants of swarmkit in Docker 17.06 to 28, in seconds unless noted otherwise.
constexpr double kHeartbeatEpsilon = 0.5;  // dispatcher: jitter of each heartbeat period
constexpr double kGraceMultiplier = 3;     // dispatcher: missed heartbeats until "down"
constexpr double kGraceMultiplierNew = 6;  // missed heartbeats until "down" under a new leader
constexpr double kDispatcherRpc = 5;       // a worker's timeout for connecting to a manager
constexpr double kSessionBackoff = 8;      // a worker's longest pause before it reconnects
constexpr double kSchedulerDebounce = 1;   // longest time the scheduler waits to batch changes
constexpr double kRaftTick = 1;            // raft: one tick
constexpr double kLostQuorumTicks = 10;    // lostQuorumTimeout: ticks an RPC waits for a leader
constexpr double kSwarmStart = 20;         // dockerd, daemon/cluster: swarmConnectTimeout
constexpr double kDefaultHeartbeat = 5;    // used if the cluster spec has no value
constexpr double kDefaultElectionTick = 10;
constexpr double kDefaultRestartDelay = 5;
constexpr double kDefaultStopGrace = 10;

void add_cluster_bounds(Bounds& bounds, const SwarmInfo::Spec& spec) {
  const double heartbeat = spec.heartbeat.value_or(kDefaultHeartbeat);
  bounds["heartbeat_period"] = {heartbeat,
                                spec.heartbeat ? "Dispatcher.HeartbeatPeriod" : "swarmkit's default heartbeat period"};
  const auto periods = [&](const char* whose, double multiplier) {
    return Adapter::Bound{multiplier * (heartbeat + kHeartbeatEpsilon),
                          fmt::format("{}: {} x (heartbeat period {} + jitter {})", whose, multiplier,
                                      seconds_text(heartbeat), seconds_text(kHeartbeatEpsilon))};
  };
  const Adapter::Bound seen = sum_of("{} polling delay", kQueryDelay);
  bounds["unreachable_max"] = periods("dispatcher", kGraceMultiplier) + seen;
  bounds["unreachable_new_leader_max"] = periods("dispatcher of a new leader", kGraceMultiplierNew) + seen;
  // Shortest time from a missed heartbeat to "down". The deadline counts from the previous heartbeat, hence the - 1.
  const double earliest = (kGraceMultiplier - 1) * std::max(0.0, heartbeat - kHeartbeatEpsilon);
  bounds["unreachable_min"] = {
      earliest, fmt::format("a manager marks a node down no sooner than ({} - 1) x (heartbeat period {} - "
                            "jitter {}) after the first missed heartbeat",
                            kGraceMultiplier, seconds_text(heartbeat), seconds_text(kHeartbeatEpsilon))};
  bounds["safe_cut_max"] = {
      longest_safe_partition(earliest, kTcpRtoMax),
      fmt::format("time of TCP's last retransmission of a heartbeat within the heartbeat deadline {}, with pauses "
                  "doubling from {}",
                  seconds_text(earliest), seconds_text(kTcpRtoMin))};

  const double ticks = spec.election_tick.value_or(kDefaultElectionTick);
  const double timeout = ticks * kRaftTick;
  bounds["election_timeout"] = {timeout, fmt::format("Raft.ElectionTick {} x tick {}", ticks, seconds_text(kRaftTick))};
  bounds["leader_exit_max"] = bounds["scheduler_exit_max"] = sum_of(
      "raft: the leader notices a lost quorum within two election timeouts {} + calls hang before "
      "they fail {} + {} polling delay",
      2 * timeout, kLostQuorumTicks * kRaftTick, kQueryDelay);
  bounds["election_max"] = bounds["scheduler_election_max"] = sum_of(
      "raft: two rounds (the first may split the vote), each within twice the election "
      "timeout {} + {} polling delay",
      4 * timeout, kQueryDelay);
  bounds["overlap_max"] = {
      timeout + kQueryDelay,
      fmt::format("time until the old leader steps down {} - time until the earliest election {} + {} polling delay",
                  seconds_text(2 * timeout), seconds_text(timeout), seconds_text(kQueryDelay))};
  bounds["start_max"] = sum_of("allowance for the start of a killed daemon {}", kServerStart);
  bounds["start_alone_max"] = sum_of(
      "a manager's dockerd listens only after its swarm node is ready or, without a quorum, times "
      "out {} + allowance for the start {}",
      kSwarmStart, kServerStart);
}

void add_service_bounds(Bounds& bounds, const std::vector<SwarmService>& services) {
  double delay = services.empty() ? kDefaultRestartDelay : 0;
  double grace = services.empty() ? kDefaultStopGrace : 0;
  for (const SwarmService& service : services) {
    delay = std::max(delay, service.restart_delay.value_or(kDefaultRestartDelay));
    grace = std::max(grace, service.stop_grace.value_or(kDefaultStopGrace));
  }
  bounds["restart_delay"] = {delay, "longest RestartPolicy.Delay of the cluster file's apps"};
  bounds["stop_grace"] = {grace, "longest StopGracePeriod of the cluster file's apps"};
  // Without these bounds, the experiments that wait for a copy do not apply.
  if (std::ranges::none_of(services, &SwarmService::is_global)) {
    bounds["reschedule_max"] = bounds["reschedule_new_leader_max"] =
        sum_of("restart delay {} + the scheduler's batching delay {} + allowance for a container's start {}", delay,
               kSchedulerDebounce, kContainerStart);
  }
  bounds["reregister_max"] = sum_of(
      "a worker's attempt to reconnect that is in progress at the heal (backoff {} and timeout {}) + the next "
      "backoff {} + stop grace period {} + allowance for a container's stop {} + {} polling delay",
      kSessionBackoff, kDispatcherRpc, kSessionBackoff, grace, kContainerStop, kQueryDelay);
}

}  // namespace

Bounds swarm_bounds(const std::optional<SwarmInfo::Spec>& spec,
                    const std::optional<std::vector<SwarmService>>& services, std::size_t manager_zones) {
  Bounds bounds;
  if (spec) add_cluster_bounds(bounds, *spec);
  if (services) add_service_bounds(bounds, *services);
  // Workers reconnect, but managers keep their raft connections through a partition between their zones.
  if (services && manager_zones > 1) {
    Adapter::Bound& rejoin = bounds.at("reregister_max");
    rejoin = sum_of("maximum TCP retransmission timeout between managers {}", kTcpRtoMax) + rejoin;
  }
  return bounds;
}

}  // namespace zq::swarm
