// Derives bounds (time limits for experiments) from the timeouts of Mesos.
#pragma once

#include <map>

#include "controller/systems/common/bounds.h"
#include "controller/systems/mesos/answers.h"
#include "controller/systems/zookeeper/settings.h"

namespace zq::mesos {

// The inputs of the bounds: the flags that the nodes report, and values from the cluster file.
struct MesosSettings {
  std::map<NodeId, MesosFlags> masters, agents;
  double pause = 0;           // the agents' maximum registration backoff, in seconds
  double start = 0;           // time for a killed process to restart, in seconds
  unsigned largest_zone = 0;  // number of agents in the largest zone
};

// Returns the common bounds (kCommonBounds), and also:
//   agent_ping_timeout, ping_deadline (pings x ping timeout), agent_reregister_timeout, agent_removal_spacing (only
//     with a rate limit), registry_store_timeout, registry_fetch_timeout, zk_session_timeout, registration_backoff,
//     tcp_rto_max: the configured values
//   registry_serves_max: the longest time until the majority's leader has recovered the registry or has exited
//   safe_cut_max: the longest partition that Mesos must not react to
// `rto_max` is the maximum TCP retransmission timeout in seconds.
[[nodiscard]] Bounds mesos_bounds(const MesosSettings& settings, const ZooKeeperTiming& zookeeper, double rto_max);

}  // namespace zq::mesos
