// The launch client is a Mesos framework that periodically launches a small task through the leader that its nearest
// master names. It shows what a partitioned leader still does. The report has "subscribed", "accepts" (a master
// recently accepted a launch), "started" (tasks that agents have started), "untracked" (running tasks that no master
// has confirmed for some seconds; null while an agent does not respond) and "last_error". The framework and its tasks
// end with the client. It kills its oldest tasks to stay within task_limit().
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/load/running_client.h"
#include "agent/os/names.h"

namespace zq {

struct LaunchOptions {
  struct Agent {
    std::vector<std::string> hosts;  // names and addresses that identify the agent's offers
    zonequake::HttpQuery state;      // POST /api/v1 GET_TASKS
  };
  struct Master {
    // The names and addresses under which this master is advertised. A leader that matches no master here is contacted
    // at its advertised address.
    std::vector<std::string> hosts;
    zonequake::HttpQuery base;  // URL
  };
  std::vector<Agent> agents;    // where tasks are launched
  std::vector<Master> masters;  // polled in turn until one names a leader
  PinnedNames names;            // addresses to use instead of DNS
  std::string name;             // framework name and prefix of task IDs
  // How long a task runs unless the client kills it. One that the masters forget must outlast the experiment.
  std::uint32_t task_seconds = 1800;
  Nanos interval = std::chrono::seconds(1);
};

// Starts the client. Returns kInput if there is no master, agent or name, or if `task_seconds` is 0.
Result<std::unique_ptr<RunningClient>> start_launches(LaunchOptions options);

}  // namespace zq
