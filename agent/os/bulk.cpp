#include "agent/os/bulk.h"

#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "agent/os/socket_address.h"

namespace zq {
namespace {

constexpr int kMostUnsent = 128 << 10;  // bytes
// Half of the buffer is the TCP window, which is enough for 100 Mbit/s at an RTT of 0.6 s.
constexpr int kReceiveBuffer = 16 << 20;

}  // namespace

BulkRequest bulk_request(std::uint64_t run, Nanos length) {
  BulkRequest request{};
  std::size_t at = 0;
  for (const std::uint64_t word : {kBulkMagic, run, static_cast<std::uint64_t>(length.count())}) {
    for (int shift = 56; shift >= 0; shift -= 8) request[at++] = static_cast<std::uint8_t>(word >> shift);
  }
  return request;
}

Result<UniqueFd> connect_bulk(const IpAddress& from, const IpAddress& to, std::uint16_t port) {
  UniqueFd fd(::socket(to.is_v4() ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, "socket");
  const linger at_once{1, 0};
  (void)::setsockopt(fd.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  (void)::setsockopt(fd.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kMostUnsent, sizeof kMostUnsent);
  const SocketAddress own = socket_address(from, 0);
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&own.storage), own.length) != 0)
    return fail_errno(errno, "binding to " + from.to_string());
  const SocketAddress there = socket_address(to, port);
  if (::connect(fd.get(), reinterpret_cast<const sockaddr*>(&there.storage), there.length) != 0 && errno != EINPROGRESS)
    return fail(ErrorCode::kUnavailable, "{}", std::strerror(errno));
  return fd;
}

Status check_connected(int connection) {
  int error = 0;
  socklen_t size = sizeof error;
  (void)::getsockopt(connection, SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) return fail(ErrorCode::kUnavailable, "{}", std::strerror(error));
  return {};
}

void keep_windows_open(int listener) {
  (void)::setsockopt(listener, SOL_SOCKET, SO_RCVBUFFORCE, &kReceiveBuffer, sizeof kReceiveBuffer);
}

bool has_read_all(int fd) {
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  return ::getsockopt(fd, SOL_SOCKET, SO_MEMINFO, memory.data(), &size) == 0 && memory[SK_MEMINFO_RMEM_ALLOC] == 0;
}

}  // namespace zq
