// How a session may use a platform's API to reach its ManagedAgents.
#pragma once

#include <stop_token>

#include "agent/base/time.h"

namespace zq {

struct ApiUse {
  bool is_allowed = true;     // otherwise it uses the saved release, and neither logs in nor sends a request
  std::stop_token stop = {};  // ends a login
  // If no agent completes a handshake at its own address in this time, the API server forwards all connections.
  Nanos forwards_after = std::chrono::seconds(2);
};

}  // namespace zq
