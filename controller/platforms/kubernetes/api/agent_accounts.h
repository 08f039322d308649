// The service accounts as which agents query Kubernetes, so that the operator's credentials stay on the controller. The
// Helm chart creates them, and so does experiments/recipes/kubernetes.d/accounts.yaml.
#pragma once

#include "controller/platforms/kubernetes/api/client.h"

namespace zq::kubernetes {

struct AgentAccounts {
  // May read what the adapter watches, and update the run's ConfigMap.
  std::shared_ptr<const Credentials> observer;
  // May only read /metrics and /configz. Any user of a master can take a free port of a component, and get this token.
  std::shared_ptr<const Credentials> metrics;
};

// Requests tokens that expire and renew themselves, which stores nothing in the cluster. The accounts are in
// `name_space`, or else in kube-system. Fails like a request of the client.
Result<AgentAccounts> log_in_agents(const Client& client, const std::string& name_space);

}  // namespace zq::kubernetes
