#include "controller/platforms/compose/failover/kernel_timers.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/syscall.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"

namespace zq::compose {
namespace {

// The wait between two retransmissions doubles from the first to the longest.
constexpr Nanos kFirstWaitOfData = std::chrono::milliseconds(200), kFirstWaitOfSyn = std::chrono::seconds(1);
constexpr Nanos kLongestRetransmissionWait = std::chrono::minutes(2);

// Returns the time from a segment's first transmission to the end of the wait after that many retransmissions.
Nanos time_of_retries(Nanos wait, unsigned retries) {
  Nanos sum{};
  for (unsigned i = 0; i <= retries; ++i, wait = std::min(2 * wait, kLongestRetransmissionWait)) sum += wait;
  return sum;
}

// An option that the program has not set has the value of the namespace.
void read_tcp_options(int socket, TcpSettings& settings) {
  const auto option = [socket](int name) {
    unsigned value = 0;
    socklen_t size = sizeof value;
    (void)::getsockopt(socket, IPPROTO_TCP, name, &value, &size);
    return value;
  };
  settings.user_timeout = std::chrono::milliseconds(option(TCP_USER_TIMEOUT));
  settings.syn_retries = option(TCP_SYNCNT);
  settings.keepalive_probes = option(TCP_KEEPCNT);
  settings.keepalive_interval = std::chrono::seconds(option(TCP_KEEPINTVL));
}

}  // namespace

std::map<std::uint32_t, TcpSettings> read_tcp_settings(const std::vector<int>& processes,
                                                       const std::vector<KernelSocket>& sockets) {
  TcpSettings usual;
  usual.retries =
      parse_integer<unsigned>(trim(read_file("/proc/sys/net/ipv4/tcp_retries2").value_or(""))).value_or(usual.retries);
  std::map<std::uint32_t, TcpSettings> all;
  for (const KernelSocket& socket : sockets) all[socket.inode] = usual;
  for (const int process : processes) {
    const UniqueFd handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
    for (const OpenSocket& open : list_open_sockets(process).value_or(std::vector<OpenSocket>())) {
      if (!all.contains(open.inode)) continue;
      const UniqueFd copy(static_cast<int>(::syscall(SYS_pidfd_getfd, handle.get(), open.descriptor, 0)));
      if (copy) read_tcp_options(copy.get(), all[open.inode]);
    }
  }
  return all;
}

std::optional<Nanos> time_until_kernel_ends(const KernelSocket& socket, const TcpSettings& settings) {
  using Kind = KernelSocket::Timer::Kind;
  const KernelSocket::Timer& timer = socket.timer;
  if (timer.kind == Kind::kNone) return std::nullopt;
  if (timer.kind == Kind::kKeepalive) {
    const unsigned probes = settings.keepalive_probes - std::min(timer.unanswered, settings.keepalive_probes);
    const Nanos probing = probes * settings.keepalive_interval;
    return timer.expires + (settings.user_timeout > Nanos{} ? std::min(probing, settings.user_timeout) : probing);
  }
  const bool connects = socket.state == KernelSocket::State::kConnecting;
  const Nanos first_wait = connects ? kFirstWaitOfSyn : kFirstWaitOfData;
  Nanos whole = time_of_retries(first_wait, connects ? settings.syn_retries : settings.retries);
  if (settings.user_timeout > Nanos{}) whole = settings.user_timeout;
  // Since Linux 6.5, the first waits of a connect do not double, so the present wait says more than their number.
  const Nanos at_next_try = timer.backoff < kLongestRetransmissionWait ? 2 * timer.backoff - first_wait
                                                                       : time_of_retries(first_wait, timer.unanswered);
  return timer.expires + std::max(whole - at_next_try, Nanos{});
}

}  // namespace zq::compose
