// Chooses the proxy to a Kubernetes API as kubectl does, and connects through it.
#pragma once

#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/base/url.h"
#include "agent/os/unique_fd.h"

namespace zq::kubernetes {

// Returns `named` if there is one, and otherwise what HTTPS_PROXY, HTTP_PROXY and NO_PROXY say about the URL `server`.
// The result is empty or as libcurl takes it. Fails with kInput.
Result<std::string> proxy_to(const std::string& server, std::string named);

// Returns a socket whose bytes the proxy passes on to the server. Blocks, and fails with kUnavailable.
Result<UniqueFd> connect_through(const std::string& proxy, const Url& server, Nanos timeout);

}  // namespace zq::kubernetes
