// Finds the systemd service behind an endpoint, so that `zonequake discover` can write a system's `unit`.
#pragma once

#include <string>

#include "agent/processes/units.h"

namespace zq {

// Returns the service whose main process listens on `socket`, a TCP port or the path of a Unix socket in the calling
// thread's network namespace. Returns "" unless there is exactly one. Other processes do not count: a container's
// port forwarder, or a server that was started by hand, is in the cgroup of an unrelated service.
[[nodiscard]] std::string find_listening_service(Units& units, const std::string& socket);

}  // namespace zq
