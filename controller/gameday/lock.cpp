#include "controller/gameday/lock.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <filesystem>

#include "agent/base/text.h"

namespace zq {
namespace {

// Returns the process that listens at the address; 0 = unknown.
pid_t listener_at(const sockaddr_un& address, socklen_t size) {
  const UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  ucred peer{};
  socklen_t length = sizeof(peer);
  const bool known = ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0 &&
                     ::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0;
  return known ? peer.pid : 0;
}

}  // namespace

Result<UniqueFd> lock_game_day(const std::string& path) {
  std::error_code error;
  const std::string whole = std::filesystem::canonical(path, error).string();
  if (error) return fail(ErrorCode::kInput, "{}: {}", path, error.message());
  // Use an abstract socket name (unix(7)): it needs no writable directory and leaves nothing behind.
  const std::string name = fmt::format("zonequake/gameday/{:016x}", short_hash(whole));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(address.sun_path + 1, sizeof(address.sun_path) - 1);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket) return fail_errno(errno, "cannot make a socket");
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0 && ::listen(socket.get(), 1) == 0) {
    return socket;
  }
  if (errno != EADDRINUSE) return fail_errno(errno, "cannot lock " + path);
  const pid_t other = listener_at(address, size);
  return fail(ErrorCode::kExists, "{} is already running{}; wait until it ends, or stop it with Ctrl-C", path,
              other > 0 ? fmt::format(", in process {}", other) : "");
}

}  // namespace zq
