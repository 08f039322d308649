// Runs a service's client in the network of a pod, where NetworkPolicies and a mesh's proxy apply to it. The pod only
// listens on an abstract Unix socket, which belongs to its network namespace. The agent finds that namespace by
// connecting, and stays connected for as long as the client runs.
#pragma once

#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct ClientPod {
  UniqueFd netns = {};
  UniqueFd connection = {};  // becomes readable when the pod ends
};

// Fails with kUnavailable if no network namespace of this machine has the socket.
Result<ClientPod> find_client_pod(const std::string& socket_name);

// How long a pod waits without a connection.
struct IdleTimeouts {
  Nanos at_first = std::chrono::minutes(5), later = std::chrono::seconds(30);
};

// The program of the pod. Returns when `stop` becomes readable, and fails with kTimeout once it has been idle.
Status hold_client_pod(const std::string& socket_name, int stop, IdleTimeouts timeouts = {});

}  // namespace zq
