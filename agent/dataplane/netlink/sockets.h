// Lists the sockets of a network namespace with sock_diag(7). That reads no payload, and touches no process.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "agent/base/error.h"
#include "agent/base/flow.h"
#include "agent/base/scope.h"
#include "agent/base/time.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

inline constexpr std::uint8_t kUnixProtocol = 0;  // as a Flow::protocol

struct KernelSocket {
  // An unconnected UDP socket is kListening. kClosed is any state after kEstablished, such as TIME_WAIT.
  enum class State { kListening, kConnecting, kEstablished, kClosed };

  Flow flow = {};  // the local end first; a wildcard address of either family is IpAddress()
  State state = State::kClosed;
  std::string path = {};     // of a Unix socket's listener; an abstract name begins with "@"
  std::uint64_t cookie = 0;  // identifies the socket in its namespace, also in TIME_WAIT
  std::uint32_t inode = 0;   // as in /proc/PID/fd; 0 = not accepted yet, or closed
  std::uint64_t cgroup = 0;  // the ID of its cgroup v2; 0 = unknown
  std::uint32_t queued = 0;  // connections that a listener has not accepted, or else unread bytes
  std::uint32_t backlog = 0;
  // The rest is for TCP only.
  std::uint32_t sent = 0, received = 0;  // segments with data, without retransmissions
  bool is_stalled = false;               // it retransmits, or faces a closed window
  bool is_awaiting = false;              // it has received no data since it last sent some, over 1 s ago

  // The timer that ends the socket if its peer stays silent. A closed window counts as a retransmission.
  struct Timer {
    enum class Kind { kNone, kRetransmission, kKeepalive };
    Kind kind = Kind::kNone;
    Nanos expires{};          // from now
    Nanos backoff{};          // the present wait between two retransmissions
    unsigned unanswered = 0;  // retransmissions or keepalive probes
  };
  Timer timer = {};
};

// These take a socket of NETLINK_SOCK_DIAG, and pass each socket of its namespace to `visit`.
using SocketVisitor = std::function<void(KernelSocket)>;
Status list_tcp_sockets(NetlinkSocket& diag, const SocketVisitor& visit);
Status list_udp_sockets(NetlinkSocket& diag, const SocketVisitor& visit);
// Lists only the listeners, and the clients whose connections they have accepted.
Status list_unix_sockets(NetlinkSocket& diag, const SocketVisitor& visit);

// Ends a listed TCP socket: its owner gets ECONNABORTED, and its peer a reset. Succeeds if it is already gone.
Status destroy_tcp_socket(NetlinkSocket& diag, const KernelSocket& socket);

// Returns the ephemeral port range of the calling thread's network namespace.
[[nodiscard]] PortRange client_ports();

}  // namespace zq
