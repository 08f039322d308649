// The credentials that a controller presents to agents. A Unix socket needs none, because only root can be at either
// end. TCP needs the controller's identity file, which `zonequake agents pki issue` writes, or the keys of
// ManagedAgents.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>
#include <vector>

#include "agent/api/identity.h"
#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "controller/fleet/managed_agents.h"
#include "controller/plan/safety/control_path.h"

namespace zq {

// Returns the path of the identity file: $ZONEQUAKE_IDENTITY if set, otherwise ~/.config/zonequake/identity.pem, or
// /etc/zonequake/identity.pem if only that one exists.
std::string identity_path();
// Returns the usual path of the identity file of the user with that home directory.
std::string identity_in_home(const std::string& home);
// Reads the certificate at identity_path(). Fails with kInput if it is missing, expired or belongs to an agent.
Result<Certificate> own_certificate();

// Returns the calling user and host for records, such as "alice@console1".
std::string user_at_host();
// Returns user_at_host(), reduced to a valid certificate name.
std::string own_identity_name();
// Returns the controller's audit log: $XDG_STATE_HOME/zonequake/audit.log, by default below ~/.local/state.
std::string audit_path();

// Creates the gRPC channels to agents.
class Connector {
 public:
  // `managed` may be null. If none of its agents answers at its address, it has to forward their connections.
  Connector(const Cluster& cluster, const std::vector<std::string>& addresses, std::unique_ptr<ManagedAgents> managed);

  // Connects to the agent of `node` at "unix:/PATH" or "HOST:PORT". Over TCP, the agent's certificate must name the
  // node, and the call fails with kInput if the controller has no valid identity. Thread-safe.
  Result<std::shared_ptr<grpc::Channel>> connect(const std::string& node, const std::string& address);

  // See ManagedAgents::forwarding_failure().
  [[nodiscard]] std::string forwarding_failure(const std::string& node) const;
  // See Fleet::control_path().
  [[nodiscard]] Result<ControlPath> control_path() const;

 private:
  // Returns whether one of the managed agents completes a handshake at its address.
  bool reaches_managed(const Cluster& cluster, const std::vector<std::string>& addresses, Nanos timeout);

  const std::unique_ptr<ManagedAgents> managed_;
  Mutex connecting_;
  std::shared_ptr<grpc::ChannelCredentials> tls_ ZQ_GUARDED_BY(connecting_);  // created for the first TCP channel
};

// Returns the node name in the certificate of the agent at each "HOST:PORT"; the controller's CA must have signed it. A
// name is empty for "unix:/PATH", or if no certificate arrived within `timeout`; a normal connection reports why.
std::vector<std::string> names_of_agents(const std::vector<std::string>& addresses, Nanos timeout);

// Fails if a user other than root or the caller listens on "unix:/PATH". Any user can create a socket in a
// world-writable folder and would receive the systems' credentials. Succeeds for TCP addresses and unused sockets.
Status check_listener(const std::string& address);

}  // namespace zq
