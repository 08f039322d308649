// How a session may use the Kubernetes API to reach the agents of zonequake's Helm release.
#pragma once

#include <stop_token>

namespace zq {

struct ApiUse {
  bool is_allowed = true;     // otherwise it uses the saved release, and neither logs in nor sends a request
  std::stop_token stop = {};  // ends a login
};

}  // namespace zq
