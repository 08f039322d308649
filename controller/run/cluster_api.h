// What a run asks the API of a scheduler that runs pods, apart from the agents' queries. A platform implements it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "controller/plan/pods.h"
#include "controller/systems/adapter.h"

namespace zq {

// The credentials for that API, which renew themselves. Thread-safe.
class ApiLogin {
 public:
  virtual ~ApiLogin() = default;
  // A URL that is only a path goes to the API's server with the user's credentials; only the controller has such
  // queries. Other HTTPS requests get at most a token of with_agents(), unless they are `authorized` already.
  virtual void attach(zonequake::HttpQuery& request, bool authorized) const = 0;
  // Returns a number that grows whenever the credentials have been renewed.
  [[nodiscard]] virtual std::uint64_t revision() const = 0;
  // Returns a login that also has tokens for the masters' agents.
  [[nodiscard]] virtual Result<std::shared_ptr<const ApiLogin>> with_agents() const = 0;
};

// Connects at its first request, and blocks. Not thread-safe. This base class stands for a cluster without such an API,
// so all its functions fail with kInput.
class ClusterApi {
 public:
  // The cluster must outlive this object.
  explicit ClusterApi(const Cluster& cluster) : cluster_(cluster) {}
  virtual ~ClusterApi() = default;

  virtual Result<std::shared_ptr<const ApiLogin>> log_in(const SystemSpec& /*system*/) { return refuse(); }
  virtual Result<SelectedPods> list_pods(const std::vector<PodSelector>& /*selectors*/) { return refuse(); }
  virtual Result<std::vector<ServicePort>> list_service_ports(const std::string& /*name_space*/) { return refuse(); }
  // Returns those with an address. Fails with kInput if one is on a node that the cluster lacks.
  virtual Result<std::vector<MemberPod>> list_members(const SystemSpec& /*system*/, Nanos /*timeout*/) {
    return refuse();
  }
  // Returns the nodes as members of the scheduler.
  virtual Result<std::vector<Member>> list_nodes(const SystemSpec& /*scheduler*/) { return refuse(); }
  // Returns its decoded entries.
  virtual Result<std::map<std::string, std::string>> read_secret(const std::string& /*name_space*/,
                                                                 const std::string& /*name*/) {
    return refuse();
  }

  // Reads what the planner needs. Sends no request if the faults name no pods, components or ports.
  Result<PodReading> read_fault_targets(const Experiment& experiment);

 protected:
  [[nodiscard]] const Cluster& cluster() const { return cluster_; }

 private:
  [[nodiscard]] std::unexpected<Error> refuse() const;

  const Cluster& cluster_;
};

}  // namespace zq
