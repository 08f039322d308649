// Reads what planning needs from the live agents and systems, for a run and for `plan --live`.
#pragma once

#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/plan/pods.h"
#include "controller/plan/safety/control_path.h"
#include "controller/plan/safety/voters.h"
#include "controller/run/runner.h"
#include "controller/verify/boot.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

struct RunContext;
class Watch;

struct LiveReading {
  std::map<std::string, double> variables;          // replica counts; time bounds in seconds
  std::map<std::string, std::string> derivations;   // how each bound was computed
  std::map<std::string, std::string> versions;      // by system
  std::map<std::string, NodeId> leaders;            // by system, if it has a leader
  std::vector<std::set<std::string>> capabilities;  // by node, for PlanInput
  Inventories inventories;
  PodReading pods = {};
  ControlPath control = {};
  ClusterSettings settings = {};
  std::vector<BootUnit> units = {};
  NameServers name_servers = {};
  // For a run, those that can be observed are assumed to be up: they have until the end of the baseline to start.
  SystemVoters voters = {};
  // Set only for `plan --live`: the addresses that each node talks to, and those that queries connect to.
  std::vector<std::vector<IpAddress>> far_ends = {};
  std::map<IpAddress, std::string> targets = {};
};

// Calls the agents, starts the queries, and waits until every system has reported its version and timeouts. Fails with
// kUnavailable if an agent is unusable or a system does not answer, kRefused if a system's topology labels contradict
// the cluster file, or kInput if no system provides a bound that the experiment uses.
Result<LiveReading> read_live(const RunContext& run, Watch& watch);

// Sets or renews PodReading::placement, if the cluster has pods. Needs `settings`. Fails if they cannot be listed.
Status read_placement(const RunContext& run, LiveReading& reading);

// Reads the cluster outside a run: arms no node, stores nothing and starts no client. It holds the agents meanwhile,
// so it fails while a run is in progress.
Result<LiveReading> read_live(const Experiment& experiment, const Cluster& configured, const Platforms& platforms,
                              Site* testbed, RunListener& listener, const std::stop_token& stop);

}  // namespace zq
