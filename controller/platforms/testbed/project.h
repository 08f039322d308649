// The part of a testbed that differs if its nodes are the containers of a Compose project. Docker then provides the
// network and the processes, and the testbed only the agents.
#pragma once

#include <future>
#include <stop_token>

#include "agent/os/unique_fd.h"
#include "controller/platforms/compose/running.h"
#include "controller/platforms/testbed/state.h"
#include "controller/platforms/testbed/testbed.h"
#include "controller/site/site.h"

namespace zq::testbed {

// Returns the state of a testbed that is not up yet, without its agents. Fails with kInput if a service that the user
// has not excluded would be out of the agents' reach.
Result<State> plan_project(const Cluster& cluster);
// Returns what identifies the project's model in a setup.
[[nodiscard]] SetupPart model_part(const ComposeSpec& spec);

// Starts a copy of the project unless it is attached. It names the containers' network namespaces, gives the agents
// their resolver files, and adds the containers to `state`.
Status enter_project(const Cluster& cluster, State& state, const TestbedOptions& options);

// Asks Docker for the containers of the cluster's Compose project. Their mounts have the user's paths.
Result<std::vector<compose::Container>> project_containers(const Cluster& cluster);
// Returns the containers that have a process now, with their mounts from `inspected`. It does not wait for Docker.
[[nodiscard]] std::vector<compose::RunningContainer> running_containers(
    const Site& site, const std::vector<compose::Container>& inspected);

// Removes the copy, or what the agents have left in the user's containers. The agents must have ended.
Status leave_project(const State& state);

// Controls the containers during runs. Docker takes too long for a run's main thread, so its commands run in the
// background, one after another. The destructor waits for them.
class ProjectControl {
 public:
  explicit ProjectControl(ProjectState state);

  // Each works like the function of Site.
  [[nodiscard]] std::vector<Site::ProcessInfo> status() const;
  void expect_kill(const std::vector<std::string>& nodes);
  void restart(const std::vector<std::string>& nodes);
  // Returns kUnavailable if one of those commands has failed, or if a container has left its agent's network namespace.
  [[nodiscard]] Status check() const;

  // Starts the containers of a copy that have failed, and forgets those that have done their work.
  Status prepare_run();

 private:
  void queue(std::vector<std::string> arguments);
  void revive(const ProjectState::Container& container);

  ProjectState state_;
  std::map<std::string, UniqueFd> exits_;  // by node, a pidfd of the process in `state_.networks`
  std::shared_future<Status> queued_;      // the last command, with the first error
};

}  // namespace zq::testbed
