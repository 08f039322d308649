// Finds the processes of Kubernetes pods, and checks what an agent that itself runs in a pod can do safely.
#pragma once

#include <string>

#include "agent/base/error.h"

namespace zq {

// Returns the cgroup v2 path of the pod with this UID, for both of the kubelet's cgroup drivers. Fails with kRefused if
// there is none.
Result<std::string> find_pod_cgroup(const std::string& uid);

// Returns whether the process runs and has a handler for SIGTERM, so that it may need time to shut down.
[[nodiscard]] bool handles_sigterm(int process);

// Fails with kRefused if the agent runs in a pod.
Status check_on_host();
// Fails with kRefused if the agent runs in a pod that its guardian (see guardian.h) cannot leave.
Status check_guardian_survives();

}  // namespace zq
