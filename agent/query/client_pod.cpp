#include "agent/query/client_pod.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <vector>

#include "agent/os/clocks.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

// Returns a socket that `use`, which is connect() or bind(), has given the name.
Result<UniqueFd> abstract_socket(const std::string& name, int (*use)(int, const sockaddr*, socklen_t)) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket || use(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return fail_errno(errno, "cannot use the socket " + name);
  return socket;
}

}  // namespace

Result<ClientPod> find_client_pod(const std::string& socket_name) {
  for (const auto& [inode, visible] : list_visible_namespaces()) {
    Result<UniqueFd> netns = open_netns(visible.path);
    ClientPod pod;
    const auto connect = [&]() -> Status {
      ZQ_TRY(pod.connection, abstract_socket(socket_name, ::connect));
      return {};
    };
    if (!netns || !in_netns(netns->get(), connect)) continue;
    pod.netns = std::move(*netns);
    return pod;
  }
  return fail(ErrorCode::kUnavailable,
              "cannot find the client's pod on this node; see `kubectl get pods -l zonequake=client`");
}

Status hold_client_pod(const std::string& socket_name, int stop, IdleTimeouts timeouts) {
  ZQ_TRY(const UniqueFd listener, abstract_socket(socket_name, ::bind));
  if (::listen(listener.get(), SOMAXCONN) != 0) return fail_errno(errno, "cannot listen on the socket " + socket_name);
  std::vector<UniqueFd> connections;
  for (Nanos limit = timeouts.at_first;; limit = timeouts.later) {
    std::vector<pollfd> polled;
    for (const UniqueFd& connection : connections) polled.push_back({connection.get(), POLLIN, 0});
    polled.insert(polled.end(), {{listener.get(), POLLIN, 0}, {stop, POLLIN, 0}});
    if (::poll(polled.data(), polled.size(), connections.empty() ? poll_timeout(mono_now() + limit) : -1) == 0)
      return fail(ErrorCode::kTimeout, "no client has used this pod for {}", format_duration(limit));
    if (polled.back().revents != 0) return {};
    for (std::size_t i = connections.size(); i-- > 0;) {
      if (polled[i].revents != 0) connections.erase(connections.begin() + static_cast<std::ptrdiff_t>(i));
    }
    if (UniqueFd accepted(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC)); accepted)
      connections.push_back(std::move(accepted));
  }
}

}  // namespace zq
