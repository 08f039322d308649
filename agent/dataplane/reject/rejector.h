// Sends a TCP reset or an ICMP unreachable, as a peer or router would, for packets that the gate (our BPF filter)
// rejects. The reply to an outgoing packet goes to the local socket over loopback, with the peer's address as its
// source. The reply to an incoming packet goes to the peer and bypasses the gate. It also sends the resets of forgotten
// connections.
#pragma once

#include <bpf/libbpf.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/reject/forgotten_connections.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {

inline constexpr double kMaxAnswersPerSecond = 20'000;  // further packets get no reply

class Rejector {
 public:
  // Opens raw sockets in the network namespace of the calling thread and starts a thread that reads
  // the gate's ring buffer, which must outlive the rejector. Needs CAP_NET_RAW.
  static Result<std::unique_ptr<Rejector>> start(int ring_fd);
  ~Rejector();
  Rejector(const Rejector&) = delete;
  Rejector& operator=(const Rejector&) = delete;

  struct Stats {
    std::uint64_t answered = 0;
    std::uint64_t silent = 0;  // needed no reply: a TCP reset, an ICMP error or a multicast
    std::uint64_t excess = 0;  // above kMaxAnswersPerSecond
    std::uint64_t failed = 0;  // the kernel refused to send the reply
  };
  [[nodiscard]] Stats stats() const;  // thread-safe
  // Resets the node's ends of all forgotten connections now, and those of any later packets at once. Thread-safe.
  void reset_forgotten();

 private:
  Rejector() = default;
  Status open_sockets();
  void run();
  void take(const zq_rejected& event);
  bool may_answer();
  void send(const PacketToSend& packet);

  std::array<UniqueFd, ZQ_DIRECTIONS> v4_, v6_;  // by the direction of what they send
  UniqueFd wake_;
  std::atomic<bool> is_healed_{false}, stops_{false};
  ForgottenConnections forgotten_;
  double tokens_ = 0;  // token bucket for replies, as of `filled_`
  MonoTime filled_{};
  std::atomic<std::uint64_t> answered_{0}, silent_{0}, excess_{0}, failed_{0};
  std::unique_ptr<ring_buffer, FreedBy<ring_buffer__free>> ring_;
  Thread thread_;
};

}  // namespace zq
