// Reads from the Kubernetes API what a controller needs to command the agents of zonequake's Helm release.
//
// Each agent pod generates its own key, and its kubelet publishes the certificate in the pod's status. The agents trust
// the CA in the Secret zonequake-operator, with which a controller issues its own certificate.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "agent/base/url.h"
#include "controller/plan/safety/control_path.h"
#include "controller/platforms/kubernetes/api/client.h"

namespace zq {

struct AgentPod {
  std::string path;         // in the API: "/api/v1/namespaces/NAMESPACE/pods/NAME"
  std::string trusted_pem;  // verifies this agent, and must not be trusted for any other
};

struct HelmRelease {
  std::string identity_pem;                // the controller's key and certificate
  std::map<std::string, AgentPod> agents;  // by node
};

// Reads the release and saves it in the user's state directory. While the API is unavailable, it returns the saved
// copy. Fails like the client.
Result<HelmRelease> read_release(kubernetes::Client client, const std::string& name_space);
// Returns that copy, which needs no login.
Result<HelmRelease> saved_release(const kubernetes::Context& context, const std::string& name_space);

// Returns the agents in an array of Pods, by node. It skips pods that have not published a certificate or have ended.
[[nodiscard]] std::map<std::string, AgentPod> agent_pods(const nlohmann::json& pods);
// Reads the controller's placement from its Pod.
[[nodiscard]] ControllerPod controller_pod(const nlohmann::json& pod);

// Returns the server to which the Pod of a Konnectivity agent connects. The port is 0 if its arguments do not show
// that.
[[nodiscard]] HostPort server_of_relay(const nlohmann::json& pod);

// Returns what connections through the API server depend on. Fails like the client.
Result<ControlPath> read_api_path(const kubernetes::Client& client);

}  // namespace zq
