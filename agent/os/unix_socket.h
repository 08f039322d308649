// Unix sockets as addresses of agents: "unix:/PATH".
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Returns the path of a "unix:" address, or nullopt for other addresses.
[[nodiscard]] std::optional<std::string> unix_path(const std::string& address);
struct SocketOwner {
  pid_t process = 0;          // 0 = in another PID namespace, or unknown
  std::optional<uid_t> user;  // unknown if the listener's accept queue is full
};
// Returns the process that listens on the socket, if any. A stopped process counts as listening.
Result<std::optional<SocketOwner>> who_listens(const std::string& path);

// Listens on a socket that only this user can access. Creates the immediate parent directory if needed, and replaces a
// stale socket file.
Result<UniqueFd> listen_on_unix(const std::string& path);

}  // namespace zq
