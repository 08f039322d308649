// Forwards local TCP ports to pods through the Kubernetes API server, as `kubectl port-forward` does.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agent/base/error.h"
#include "controller/platforms/kubernetes/api/kubeconfig.h"

namespace zq {

// Thread-safe. One thread carries all connections, each in a WebSocket of its own. The destructor closes them.
class PortForwarder {
 public:
  // `identity` returns the current credentials for each new connection, on the forwarder's thread.
  PortForwarder(kubernetes::Context context, std::function<kubernetes::ClientIdentity()> identity);
  ~PortForwarder();

  // Returns a new "127.0.0.1:PORT" that leads to a port of the pod with the API path `pod`. Any local user can connect
  // to it, so the pod has to authenticate its clients.
  Result<std::string> forward(const std::string& pod, std::uint16_t port);
  // Returns why the latest connection to the pod failed; empty if it did not.
  [[nodiscard]] std::string failure(const std::string& pod) const;

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace zq
