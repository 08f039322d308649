// Deploys, inspects and removes canaries (small test instances of a cluster's apps) through the nodes' agents.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "controller/fleet/session.h"
#include "controller/run/hosting.h"
#include "controller/run/signals/access.h"
#include "controller/systems/adapter.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/placement.h"

namespace zq {

struct CanaryState {
  std::string app, system;
  unsigned requested = 0;                 // replicas in the cluster file
  std::optional<SchedulerCount> counted;  // unset if the scheduler lacks the app
  CanariesByZone answers;
  std::vector<std::string> silent;  // nodes whose agent did not answer

  [[nodiscard]] std::size_t answering() const { return count_canaries(answers); }
};

class Canaries {
 public:
  // `app` names one of the cluster's [[app]]s, or is empty for all. Fails with kInput if there is no such app or its
  // system cannot run canaries, kUnavailable if an agent is unusable, kRefused if a run holds a node, or with an error
  // of resolve_access(). The cluster and its site must outlive the result.
  static Result<std::unique_ptr<Canaries>> make(const Cluster& cluster, const Hosting& hosting, const std::string& app,
                                                std::stop_token stop);

  [[nodiscard]] const std::vector<AppSpec>& apps() const { return apps_; }
  [[nodiscard]] Scheduler& scheduler(const AppSpec& app);
  Result<CanaryState> inspect(const AppSpec& app);
  // Queries the systems for DeployOptions::topology.
  Result<std::vector<TopologyClaim>> topology();
  // Works like Scheduler::spread(), and waits until `deadline` at most.
  Result<std::string> spread(const AppSpec& app, MonoTime deadline);
  // Removes what the canaries left in every system, such as images. Returns false if some of it is still in use.
  Result<bool> tidy();

 private:
  struct System {
    std::string name;
    std::vector<SystemNode> nodes;
    std::vector<HttpEndpoint> endpoints;
    Access access;
    std::unique_ptr<Scheduler> scheduler;
  };

  Canaries(const Cluster& cluster, const Hosting& hosting, std::stop_token stop)
      : cluster_(cluster),
        hosting_(hosting),
        fleet_(hosting.connect(cluster, "canary-" + cluster.name)),
        stop_(std::move(stop)) {}
  Status check_agents();
  Status add_system(const SystemSpec& spec);
  Result<SchedulerAnswer> send_request(const System& system, std::size_t node_index,
                                       const zonequake::HttpQuery& request);

  const Cluster& cluster_;
  const Hosting hosting_;
  FleetSession fleet_;
  const std::stop_token stop_;
  std::vector<AppSpec> apps_;
  std::map<std::string, std::unique_ptr<System>> systems_;
};

// Spreads the canaries that a testbed's recipe has deployed. A failure is only passed to `print`, because it need not
// matter to the next run, which checks that its fault hits an instance.
void spread_testbed_canaries(const Cluster& cluster, const Hosting& hosting, const std::stop_token& stop,
                             const std::function<void(const std::string&)>& print);

}  // namespace zq
