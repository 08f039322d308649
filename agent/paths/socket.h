// The sockets of path probes, their packet formats and their receive timestamps.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <span>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/time.h"
#include "agent/os/socket_address.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct PathSocket {
  // The kind of target and the protocol that probes it.
  enum class Kind : std::uint8_t {
    kAgents,   // UDP, to agents
    kPings,    // raw ICMP, to targets without an agent
    kConnects  // raw TCP, to targets without an agent
  };
  UniqueFd fd;
  IpAddress own;
  Kind kind = Kind::kAgents;
};

// Returns the address of the peer's IP family that has the longest prefix in common with it: that in its subnet.
[[nodiscard]] std::optional<IpAddress> nearest_address(std::span<const IpAddress> own, const IpAddress& peer);

// Opens a non-blocking UDP socket on (own, port) in the calling thread's network namespace. Returns kRefused if the
// address is not local or the port is in use. IPv4 probes are sent without a UDP checksum and carry their own, so that
// the receiver can distinguish corruption from loss.
Result<PathSocket> open_path_socket(const IpAddress& own, std::uint16_t port);
// Opens a socket for ICMP echo requests. It receives all echo replies to `own`, including those for other programs.
Result<PathSocket> open_echo_socket(const IpAddress& own);

// Opens a raw socket that sends TCP SYNs from (own, port). No TCP socket owns the replies, so the kernel resets each
// connection during the handshake and the peer's application never sees it.
Result<PathSocket> open_connect_socket(const IpAddress& own, std::uint16_t port);

// Converts the kernel's receive timestamps, which do not depend on thread scheduling, from CLOCK_REALTIME to
// CLOCK_MONOTONIC. Handles CLOCK_REALTIME being set at any time.
class ReceiveClock {
 public:
  // Returns the message's receive time, or `now_ns` if it has no timestamp or arrived before the clock was last set.
  [[nodiscard]] std::int64_t time_of(const msghdr& message, std::int64_t now_ns);
  // Converts one timestamp. `ahead` is the current value of CLOCK_REALTIME minus CLOCK_MONOTONIC.
  [[nodiscard]] std::int64_t time_of_stamp(std::int64_t real_ns, Nanos ahead, std::int64_t now_ns);

 private:
  std::optional<Nanos> ahead_;
  std::int64_t set_at_ns_ = 0;  // when the last step of CLOCK_REALTIME was detected
};
// The buffer size for the control messages of one received packet.
inline constexpr std::size_t kPathControlSize = 64;

// encode_echo_request() wraps a payload in an ICMP echo request of the IP family of `target` and returns its size.
// `identifier` and `sequence` go into the ICMP header; the payload has their full-length versions.
inline constexpr std::size_t kEchoHeaderSize = 8;
std::size_t encode_echo_request(const IpAddress& target, std::uint16_t identifier, std::uint16_t sequence,
                                std::span<const std::uint8_t> payload, std::span<std::uint8_t> buffer);
// Returns the payload of an echo reply from a raw socket, or an empty span for any other message.
[[nodiscard]] std::span<std::uint8_t> echo_reply_payload(const IpAddress& own, std::span<std::uint8_t> message);

// The size and the fields of a TCP SYN probe. `number` is its sequence number, which the reply acknowledges.
inline constexpr std::size_t kConnectSize = 24;
struct ConnectPacket {
  IpAddress from, to;
  std::uint16_t from_port = 0, to_port = 0;
  std::uint32_t number = 0;
};
void encode_connect(const ConnectPacket& packet, std::span<std::uint8_t, kConnectSize> buffer);
// The source port and the acknowledged probe number of a SYN-ACK or RST-ACK. read_connect_answer() parses a message
// from a raw socket, and returns nullopt for any other segment.
struct ConnectAnswer {
  std::uint16_t port = 0;
  std::uint32_t number = 0;
};
[[nodiscard]] std::optional<ConnectAnswer> read_connect_answer(const IpAddress& own,
                                                               std::span<const std::uint8_t> message);

}  // namespace zq
