// Creates a run's canaries, client pods and ConfigMap, and deletes them again. Only objects with the label zonequake
// are ever deleted. Every run gets new canaries, because Kubernetes does not move pods back into a healed zone.
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "controller/platforms/kubernetes/api/client.h"

namespace zq::kubernetes {

class RunObjects {
 public:
  // The cluster must have a pod_system(), and outlive this object. `stop` ends all waiting.
  RunObjects(Client client, const Cluster& cluster, std::stop_token stop);

  // Creates the ConfigMap, and its namespace if that is missing. Takes over a ConfigMap that a crashed controller left.
  // Fails with kRefused if it may belong to a run that is just starting. The caller must first make sure that no run
  // holds the nodes.
  Status claim() const;
  // Checks that the selectors of the user's apps match pods, replaces all canaries and client pods, and waits until
  // they are ready. The error says why a pod is not.
  Status deploy() const;
  // Deletes the canaries, the client pods and the ConfigMap.
  Status remove() const;

 private:
  Status create(nlohmann::json object) const;
  Status delete_canaries() const;
  Status deploy_clients(const ClientPods& pods, const NodeSet& nodes) const;
  Status delete_clients(const std::string& name_space) const;
  Status check_clients(const std::string& name_space, const std::set<std::string>& jobs) const;
  Result<nlohmann::json> pods_of(const AppSpec& app) const;
  Status check_own_app(const AppSpec& app) const;
  Status check_clear() const;
  Status check_ready(const AppSpec& app) const;
  // Repeats `attempt` while it fails with kUnavailable, and returns its last result.
  Status retry(Nanos limit, const std::function<Status()>& attempt) const;

  const Client client_;
  const Cluster& cluster_;
  const SystemSpec& system_;
  const std::string own_namespace_;
  const std::stop_token stop_;
  std::vector<AppSpec> canaries_;
  std::map<std::string, std::pair<ClientPods, NodeSet>> clients_;  // by namespace
};

}  // namespace zq::kubernetes
