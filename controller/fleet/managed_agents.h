// The agents that a platform has started itself. It knows their keys, and may have a way to them besides their
// addresses.
#pragma once

#include <optional>
#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/plan/safety/control_path.h"

namespace zq {

struct AgentRoute {
  std::string target;        // "HOST:PORT"
  std::string trusted_pem;   // verifies this agent, and must not be trusted for any other
  std::string identity_pem;  // the controller's key and certificate
};

class ManagedAgents {
 public:
  virtual ~ManagedAgents() = default;  // breaks the forwarded connections

  [[nodiscard]] virtual bool has_agent_on(const std::string& node) const = 0;
  // Fails with kInput and a remedy if it has no agent on the node. Not thread-safe.
  virtual Result<AgentRoute> route(const std::string& node, const std::string& address) = 0;

  // Returns how long to try the agents' own addresses before forward(), or nothing if it cannot forward.
  [[nodiscard]] virtual std::optional<Nanos> forwards_after() const = 0;
  // Makes all later routes lead through the platform.
  virtual void forward() = 0;
  // Returns why it did not forward the latest connection to the node, as "; CAUSE"; else an empty string.
  [[nodiscard]] virtual std::string forwarding_failure(const std::string& node) const = 0;
  // See Fleet::control_path().
  [[nodiscard]] virtual Result<ControlPath> control_path() const = 0;
};

}  // namespace zq
