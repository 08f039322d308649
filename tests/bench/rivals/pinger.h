// Observes faults with ICMP echo requests, so that no mechanism has to be believed.
#pragma once

#include <netinet/ip_icmp.h>
#include <sched.h>

#include <future>
#include <span>

#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {

// Set by SIGINT and SIGTERM. The exception then removes the namespaces and the agents.
inline std::atomic<bool> interrupted = false;
inline void throw_if_interrupted() {
  if (interrupted) throw std::runtime_error("interrupted");
}

// Sends echo requests from one node. A drop in either direction leaves a request unanswered.
class Pinger {
 public:
  explicit Pinger(const Node& node)
      : socket_(node.netns().run([] {
          std::ofstream("/proc/sys/net/ipv4/ping_group_range") << "0 2147483647";
          return UniqueFd(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, IPPROTO_ICMP));
        })) {
    if (!socket_) throw std::runtime_error("cannot open an ICMP socket");
  }

  // Returns whether the address answers. Between namespaces, the kernel delivers the reply before sendto() returns.
  [[nodiscard]] bool reaches(const SocketAddress& to) const {
    icmphdr message{};
    message.type = ICMP_ECHO;
    (void)::sendto(socket_.get(), &message, sizeof message, 0, to.get(), to.size);
    return ::recv(socket_.get(), &message, sizeof message, MSG_DONTWAIT) > 0;
  }

  // Returns the seconds for each packet of a burst of requests and replies.
  [[nodiscard]] double time_packets(const SocketAddress& to) const {
    constexpr int kRequests = 32;
    const MonoTime start = mono_now();
    for (int i = 0; i < kRequests; ++i) {
      if (!reaches(to)) throw std::runtime_error("an unaffected packet was lost");
    }
    return to_seconds(mono_now() - start) / (2 * kRequests);
  }

 private:
  UniqueFd socket_;
};

// When a path changed: between two requests, in seconds since an origin.
struct Change {
  double after = 0;
  double before = std::numeric_limits<double>::infinity();  // infinite if it did not change

  [[nodiscard]] double time() const { return (after + before) / 2; }
};

// Pings the address from each node until whether it answers is `wanted`, or until a stop is requested. The requests are
// densest around the origin, and use at most a fifth of a core. Gives the calling thread real-time priority.
inline std::vector<Change> watch_paths(std::span<const Pinger> pingers, const SocketAddress& to, bool wanted,
                                       MonoTime origin, const std::stop_token& stop) {
  const sched_param priority{.sched_priority = 1};
  (void)::sched_setscheduler(0, SCHED_FIFO, &priority);
  std::vector<Change> changes(pingers.size());
  for (std::size_t open = pingers.size(); open > 0 && !stop.stop_requested() && !interrupted;) {
    const MonoTime round = mono_now();
    for (std::size_t i = 0; i < pingers.size(); ++i) {
      if (std::isfinite(changes[i].before)) continue;
      const double now = to_seconds(mono_now() - origin);
      const bool changed = pingers[i].reaches(to) == wanted;
      (changed ? changes[i].before : changes[i].after) = now;
      if (changed) --open;
    }
    std::this_thread::sleep_for(
        std::max<Nanos>({50us, 4 * (mono_now() - round), std::chrono::abs(round - origin) / 2000}));
  }
  return changes;
}

}  // namespace zq::test
