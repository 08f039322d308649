// The launch workload: a Mesos framework that launches a small task every now and then, whoever
// leads as far as its nearest master can see. It tells what a leader that was cut off still does.
// Its report is {"subscribed","accepts","started","untracked","last_error"}: whether a master serves
// the framework and has taken a launch lately, how many tasks the agents have started, and how many
// run there that no master has owned up to for some seconds (null while an agent does not tell).
// The framework and all its tasks end with the workload.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/load/workload.h"
#include "agent/os/names.h"

namespace zq {

struct LaunchOptions {
  struct Agent {
    std::vector<std::string> hosts;  // names and addresses: an offer is by the agent if it has one
    zonequake::HttpProbe state;      // POST /api/v1 GET_TASKS
  };
  struct Master {
    // Names and addresses by which others tell of it. Where they tell of one that has none, its own words
    // are the address.
    std::vector<std::string> hosts;
    zonequake::HttpProbe base;  // URL
  };
  std::vector<Agent> agents;        // that tasks are launched on
  std::vector<Master> masters;      // each is asked who leads until one tells
  PinnedNames names;                // that are not to be looked up
  std::string name;                 // of the framework; ids of its tasks begin with it
  std::uint32_t task_seconds = 60;  // how long each task runs
  Nanos interval = std::chrono::seconds(1);
};

// kInput when there is no master, no agent or nothing to launch.
Result<std::unique_ptr<RunningWorkload>> start_launches(LaunchOptions options);

}  // namespace zq
