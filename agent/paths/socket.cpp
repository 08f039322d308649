#include "agent/paths/socket.h"

#include <net/if.h>
// linux/icmp.h includes linux/if.h, which conflicts with a later net/if.h.
#include <linux/filter.h>
#include <linux/icmp.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "agent/os/clocks.h"

namespace zq {
namespace {

// Opens a non-blocking socket bound to (own, port), with receive timestamps and large buffers.
Result<UniqueFd> open_socket(const IpAddress& own, int type, int protocol, std::uint16_t port,
                             const std::string& name) {
  const int family = own.is_v4() ? AF_INET : AF_INET6;
  UniqueFd fd(::socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol));
  if (!fd) return fail_errno(errno, name);
  const int buffer = 4 << 20;
  // Fall back to SO_RCVBUF if SO_RCVBUFFORCE is not allowed. At worst, a small buffer loses some probe replies.
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof buffer) != 0) {
    (void)::setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
  }
  // Packets in a delay queue still count against the send buffer. A large buffer keeps an impaired path from blocking
  // the others.
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_SNDBUFFORCE, &buffer, sizeof buffer) != 0) {
    (void)::setsockopt(fd.get(), SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer);
  }
  const int on = 1;
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on) != 0) {
    return fail_errno(errno, name + ": enabling receive timestamps");
  }
  const SocketAddress address = socket_address(own, port);
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address.storage), address.length) == 0) {
    return fd;
  }
  if (errno == EADDRNOTAVAIL) {
    return fail(ErrorCode::kRefused,
                "{}: this node does not have the address; correct the node's addresses in the cluster file", name);
  }
  if (errno == EADDRINUSE) {
    return fail(ErrorCode::kRefused, "{}: the port is in use; free it for path probes (test packets between nodes)",
                name);
  }
  return fail_errno(errno, name);
}

// Computes the checksum of RFC 1071.
std::uint16_t internet_checksum(std::span<const std::uint8_t> bytes) {
  std::uint32_t sum = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    sum += i % 2 == 0 ? std::uint32_t{bytes[i]} << 8 : bytes[i];
  }
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<std::uint16_t>(~sum);
}

// Strips the IP header, which a raw IPv4 socket includes and a raw IPv6 socket does not.
std::span<const std::uint8_t> without_ip_header(const IpAddress& own, std::span<const std::uint8_t> message) {
  if (!own.is_v4()) return message;
  const std::size_t header = message.empty() ? 0 : std::size_t{message[0] & 0x0fU} * 4;
  if (header < sizeof(iphdr) || message.size() < header) return {};
  return message.subspan(header);
}

}  // namespace

std::optional<IpAddress> nearest_address(std::span<const IpAddress> own, const IpAddress& peer) {
  const auto distance = [&](const IpAddress& address) {
    std::array<std::uint8_t, 16> bits = address.bytes();
    for (std::size_t i = 0; i < bits.size(); ++i) bits[i] ^= peer.bytes()[i];
    return bits;
  };
  std::optional<IpAddress> nearest;
  for (const IpAddress& address : own) {
    if (address.is_v4() == peer.is_v4() && (!nearest || distance(address) < distance(*nearest))) nearest = address;
  }
  return nearest;
}

Result<PathSocket> open_path_socket(const IpAddress& own, std::uint16_t port) {
  const std::string name = fmt::format("path probe socket {} port {}", own.to_string(), port);
  ZQ_TRY(auto fd, open_socket(own, SOCK_DGRAM, 0, port, name));
  const int on = 1;
  if (own.is_v4() && ::setsockopt(fd.get(), SOL_SOCKET, SO_NO_CHECK, &on, sizeof on) != 0) {
    return fail_errno(errno, name);
  }
  // Forbid fragmentation: the fragments of a large probe would pass the size-based fault that it should test.
  const int whole = IP_PMTUDISC_PROBE;
  if (own.is_v4() ? ::setsockopt(fd.get(), SOL_IP, IP_MTU_DISCOVER, &whole, sizeof whole) != 0
                  : ::setsockopt(fd.get(), SOL_IPV6, IPV6_DONTFRAG, &on, sizeof on) != 0) {
    return fail_errno(errno, name);
  }
  return PathSocket{std::move(fd), own, PathSocket::Kind::kAgents};
}

Result<PathSocket> open_echo_socket(const IpAddress& own) {
  const std::string name = fmt::format("ICMP echo socket {}", own.to_string());
  ZQ_TRY(auto fd, open_socket(own, SOCK_RAW, own.is_v4() ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6}, 0, name));
  int set = 0;
  if (own.is_v4()) {
    const icmp_filter filter{~(1U << ICMP_ECHOREPLY)};
    set = ::setsockopt(fd.get(), SOL_RAW, ICMP_FILTER, &filter, sizeof filter);
  } else {
    icmp6_filter filter{};
    ICMP6_FILTER_SETBLOCKALL(&filter);
    ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &filter);
    set = ::setsockopt(fd.get(), IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof filter);
  }
  if (set != 0) return fail_errno(errno, name);
  return PathSocket{std::move(fd), own, PathSocket::Kind::kPings};
}

Result<PathSocket> open_connect_socket(const IpAddress& own, std::uint16_t port) {
  const std::string name = fmt::format("TCP probe socket {}", own.to_string());
  ZQ_TRY(auto fd, open_socket(own, SOCK_RAW, IPPROTO_TCP, 0, name));
  // A raw socket gets a copy of every incoming TCP segment. Keep only SYN and RST segments, and skip loopback, on which
  // this agent's reject fault forges resets from the peer. Register X holds the offset of the TCP header (0 for IPv6).
  constexpr auto kDeviceType = static_cast<std::uint32_t>(SKF_AD_OFF + SKF_AD_HATYPE);
  const sock_filter skip_header = own.is_v4() ? sock_filter BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0)
                                              : sock_filter BPF_STMT(BPF_LDX | BPF_W | BPF_IMM, 0);
  std::array<sock_filter, 9> filter{
      sock_filter BPF_STMT(BPF_LD | BPF_H | BPF_ABS, kDeviceType),
      sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARPHRD_LOOPBACK, 6, 0),
      skip_header,
      sock_filter BPF_STMT(BPF_LD | BPF_H | BPF_IND, 2),  // destination port
      sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, port, 0, 3),
      sock_filter BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),  // flags
      sock_filter BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN | TH_RST, 0, 1),
      sock_filter BPF_STMT(BPF_RET | BPF_K, 0xffffffff),
      sock_filter BPF_STMT(BPF_RET | BPF_K, 0),
  };
  const sock_fprog program{static_cast<unsigned short>(filter.size()), filter.data()};
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) != 0) {
    return fail_errno(errno, name);
  }
  return PathSocket{std::move(fd), own, PathSocket::Kind::kConnects};
}

std::int64_t ReceiveClock::time_of(const msghdr& message, std::int64_t now_ns) {
  auto* const header = const_cast<msghdr*>(&message);  // CMSG_NXTHDR needs non-const but only reads
  for (cmsghdr* control = CMSG_FIRSTHDR(header); control != nullptr; control = CMSG_NXTHDR(header, control)) {
    if (control->cmsg_level != SOL_SOCKET || control->cmsg_type != SO_TIMESTAMPNS) continue;
    timespec stamp{};
    std::memcpy(&stamp, CMSG_DATA(control), sizeof stamp);
    const std::int64_t real_ns = std::int64_t{stamp.tv_sec} * 1'000'000'000 + stamp.tv_nsec;
    return time_of_stamp(real_ns, ahead_of_mono(CLOCK_REALTIME), now_ns);
  }
  return now_ns;
}

std::int64_t ReceiveClock::time_of_stamp(std::int64_t real_ns, Nanos ahead, std::int64_t now_ns) {
  // If CLOCK_REALTIME minus CLOCK_MONOTONIC changes by more than this measurement noise, the clock was set.
  constexpr Nanos kSet = std::chrono::microseconds(100);
  if (ahead_ && std::chrono::abs(ahead - *ahead_) > kSet) set_at_ns_ = now_ns;
  ahead_ = ahead;
  const std::int64_t at_ns = real_ns - ahead.count();
  return at_ns <= now_ns && at_ns > set_at_ns_ ? at_ns : now_ns;
}

std::size_t encode_echo_request(const IpAddress& target, std::uint16_t identifier, std::uint16_t sequence,
                                std::span<const std::uint8_t> payload, std::span<std::uint8_t> buffer) {
  icmphdr header{};  // ICMPv6 has the same layout
  header.type = target.is_v4() ? ICMP_ECHO : ICMP6_ECHO_REQUEST;
  header.un.echo = {htons(identifier), htons(sequence)};
  static_assert(sizeof header == kEchoHeaderSize);
  std::memcpy(buffer.data(), &header, sizeof header);
  std::copy(payload.begin(), payload.end(), buffer.begin() + kEchoHeaderSize);
  const std::size_t size = kEchoHeaderSize + payload.size();
  if (target.is_v4()) {  // the kernel computes the ICMPv6 checksum itself
    header.checksum = htons(internet_checksum(buffer.first(size)));
    std::memcpy(buffer.data(), &header, sizeof header);
  }
  return size;
}

std::span<std::uint8_t> echo_reply_payload(const IpAddress& own, std::span<std::uint8_t> message) {
  message = message.last(without_ip_header(own, message).size());
  if (message.size() < kEchoHeaderSize || message[0] != (own.is_v4() ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY)) {
    return {};
  }
  return message.subspan(kEchoHeaderSize);
}

void encode_connect(const ConnectPacket& packet, std::span<std::uint8_t, kConnectSize> buffer) {
  std::ranges::fill(buffer, std::uint8_t{0});
  boost::endian::store_big_u16(buffer.data(), packet.from_port);
  boost::endian::store_big_u16(&buffer[2], packet.to_port);
  boost::endian::store_big_u32(&buffer[4], packet.number);
  buffer[12] = kConnectSize / 4 << 4;
  buffer[13] = TH_SYN;
  boost::endian::store_big_u16(&buffer[14], 0xffff);  // window
  buffer[20] = TCPOPT_MAXSEG;
  buffer[21] = TCPOLEN_MAXSEG;
  boost::endian::store_big_u16(&buffer[22], 1220);  // an MSS that fits the minimum MTU of IPv6
  // The checksum includes a pseudo-header with the addresses. The IPv6 layout also works for IPv4-mapped addresses,
  // because their extra 0xffff values do not change a one's complement sum.
  std::array<std::uint8_t, 2 * 16 + 4 + kConnectSize> summed{};
  std::ranges::copy(packet.from.bytes(), summed.begin());
  std::ranges::copy(packet.to.bytes(), summed.begin() + 16);
  summed[33] = IPPROTO_TCP;
  summed[35] = kConnectSize;
  std::ranges::copy(buffer, summed.begin() + 36);
  boost::endian::store_big_u16(&buffer[16], internet_checksum(summed));
}

std::optional<ConnectAnswer> read_connect_answer(const IpAddress& own, std::span<const std::uint8_t> message) {
  const std::span<const std::uint8_t> segment = without_ip_header(own, message);
  if (segment.size() < sizeof(tcphdr)) return std::nullopt;
  const unsigned flags = segment[13] & (TH_SYN | TH_RST | TH_ACK);
  if (flags != (TH_SYN | TH_ACK) && flags != (TH_RST | TH_ACK)) return std::nullopt;
  return ConnectAnswer{
      .port = boost::endian::load_big_u16(segment.data()),
      .number = boost::endian::load_big_u32(&segment[8]) - 1,
  };
}

}  // namespace zq
