#include "agent/os/unix_socket.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <system_error>

namespace zq {
namespace {

constexpr std::string_view kPrefix = "unix:";

sockaddr_un address_of(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return address;
}

// Checks that the path is absolute and fits in sockaddr_un.
Status check_unix_path(const std::string& path) {
  if (path.empty() || path.front() != '/') {
    return fail(ErrorCode::kInput, "unix:{}: the path of a unix socket must be absolute", path);
  }
  constexpr std::size_t kLongest = sizeof(sockaddr_un::sun_path) - 1;
  if (path.size() <= kLongest) return {};
  return fail(ErrorCode::kInput, "unix:{}: the path is longer than {} bytes", path, kLongest);
}

}  // namespace

std::optional<std::string> unix_path(const std::string& address) {
  if (!address.starts_with(kPrefix)) return std::nullopt;
  return address.substr(kPrefix.size());
}

Result<std::optional<SocketOwner>> who_listens(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_unix_path(path));
  const sockaddr_un address = address_of(path);
  const UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, "creating a unix socket");
  if (::connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    // EAGAIN means that a listener exists but its accept queue is full.
    return errno == EAGAIN ? std::optional(SocketOwner()) : std::nullopt;
  }
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(fd.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
    return fail_errno(errno, "reading the peer credentials of " + path);
  }
  return SocketOwner{peer.pid, peer.uid};
}

Result<UniqueFd> listen_on_unix(const std::string& path) {
  ZQ_TRY(const auto other, who_listens(path));
  if (other) {
    return fail(ErrorCode::kRefused,
                "cannot listen on unix:{}: {} already listens there; stop it or choose another path", path,
                other->process > 0 ? fmt::format("process {}", other->process) : "another process");
  }
  UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, "creating a unix socket");
  struct stat there{};
  if (::stat(path.c_str(), &there) == 0 && S_ISSOCK(there.st_mode)) (void)::unlink(path.c_str());
  (void)::mkdir(path.substr(0, path.rfind('/')).c_str(), 0755);
  const sockaddr_un address = address_of(path);
  // The socket file inherits the mode that the socket has before bind().
  if (::fchmod(fd.get(), 0600) != 0 ||
      ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(fd.get(), SOMAXCONN) != 0) {
    return fail(ErrorCode::kInput, "cannot listen on unix:{}: {}", path, std::generic_category().message(errno));
  }
  return fd;
}

}  // namespace zq
