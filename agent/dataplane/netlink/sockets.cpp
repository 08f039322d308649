#include "agent/dataplane/netlink/sockets.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <span>
#include <unordered_map>

namespace zq {
namespace {

using State = KernelSocket::State;

constexpr std::uint32_t kOpenStates = 1U << TCP_LISTEN | 1U << TCP_SYN_SENT | 1U << TCP_ESTABLISHED;
constexpr std::uint32_t kClosedStates = 1U << TCP_FIN_WAIT1 | 1U << TCP_FIN_WAIT2 | 1U << TCP_TIME_WAIT |
                                        1U << TCP_CLOSE_WAIT | 1U << TCP_LAST_ACK | 1U << TCP_CLOSING;
constexpr std::uint8_t kRetransmissionTimer = 1, kKeepaliveTimer = 2,
                       kZeroWindowTimer = 4;  // see idiag_timer in sock_diag(7)
constexpr std::uint32_t kLateReplyMs = 1000;

// The members of `tcp_info` that glibc lacks. linux/tcp.h has them, but conflicts with libnl's headers.
struct DataSegments {
  std::array<std::uint8_t, 152> earlier_members;
  std::uint32_t in, out;  // tcpi_data_segs_in and tcpi_data_segs_out
};

State decode_state(std::uint8_t state) {
  if (state == TCP_ESTABLISHED) return State::kEstablished;
  if (state == TCP_SYN_SENT) return State::kConnecting;
  return state == TCP_LISTEN ? State::kListening : State::kClosed;
}

std::uint64_t decode_cookie(const std::uint32_t* words) { return std::uint64_t{words[1]} << 32 | words[0]; }

Flow::End decode_end(int family, const std::uint32_t* words, std::uint16_t port) {
  const std::size_t size = family == AF_INET ? sizeof(in_addr) : sizeof(in6_addr);
  const IpAddress address = *decode_address({reinterpret_cast<const std::uint8_t*>(words), size});
  return {address == IpAddress::from_v4(INADDR_ANY) ? IpAddress() : address, ntohs(port)};
}

// What the kernel has not sent is zero.
template <class Value>
Value decode_value(const nlattr* attribute) {
  Value value{};
  if (attribute != nullptr) nla_memcpy(&value, attribute, static_cast<int>(sizeof value));
  return value;
}

KernelSocket::Timer decode_timer(const inet_diag_msg& found, const tcp_info& info) {
  using Kind = KernelSocket::Timer::Kind;
  const bool retransmits = found.idiag_timer == kRetransmissionTimer || found.idiag_timer == kZeroWindowTimer;
  if (!retransmits && found.idiag_timer != kKeepaliveTimer) return {};
  return {retransmits ? Kind::kRetransmission : Kind::kKeepalive, std::chrono::milliseconds(found.idiag_expires),
          std::chrono::microseconds(info.tcpi_rto), found.idiag_retrans};
}

void encode_end(const Flow::End& end, std::uint32_t* words, std::uint16_t& port) {
  const std::span bytes = std::span(end.address.bytes()).last(end.address.is_v4() ? sizeof(in_addr) : sizeof(in6_addr));
  std::memcpy(words, bytes.data(), bytes.size());
  port = htons(end.port);
}

KernelSocket decode_inet_socket(const nlmsghdr* header, std::uint8_t protocol) {
  const auto& found = *static_cast<const inet_diag_msg*>(nlmsg_data(header));
  const auto attributes = Attributes<INET_DIAG_MAX + 1>::of(header, sizeof found);
  KernelSocket socket{.flow = {decode_end(found.idiag_family, found.id.idiag_src, found.id.idiag_sport),
                               decode_end(found.idiag_family, found.id.idiag_dst, found.id.idiag_dport), protocol},
                      .state = decode_state(found.idiag_state),
                      .cookie = decode_cookie(found.id.idiag_cookie),
                      .inode = found.idiag_inode,
                      .cgroup = decode_value<std::uint64_t>(attributes[INET_DIAG_CGROUP_ID])};
  if (protocol == IPPROTO_UDP) {
    if (socket.state == State::kClosed) socket.state = State::kListening;
    return socket;
  }
  socket.queued = found.idiag_rqueue;
  if (socket.state == State::kListening) socket.backlog = found.idiag_wqueue;
  const auto info = decode_value<tcp_info>(attributes[INET_DIAG_INFO]);
  const auto segments = decode_value<DataSegments>(attributes[INET_DIAG_INFO]);
  // The retransmissions include those of the SYN, which has no data.
  socket.sent = segments.out - std::min(segments.out, info.tcpi_total_retrans);
  socket.received = segments.in;
  socket.timer = decode_timer(found, info);
  if (socket.state != State::kEstablished) return socket;
  socket.is_stalled = info.tcpi_retransmits > 0 || found.idiag_timer == kZeroWindowTimer;
  // The kernel's times have a resolution of up to 10 ms, so a first request often has the time of the handshake.
  const bool sent_last = socket.received == 0 || info.tcpi_last_data_sent < info.tcpi_last_data_recv;
  socket.is_awaiting = segments.out > 0 && sent_last && info.tcpi_last_data_sent > kLateReplyMs;
  return socket;
}

// The kernel never marks a dump of sockets as inconsistent, so none is repeated.
template <class Request>
NetlinkAnswer dump_sockets(NetlinkSocket& diag, int type, const Request& request,
                           const NetlinkSocket::Receiver& receive) {
  NetlinkMessage message(type, 0);
  message.header(request);
  return diag.dump(message, [] {}, receive);
}

std::string decode_unix_path(const std::vector<std::uint8_t>& name) {
  std::string path(name.begin(), name.end());
  if (path.starts_with('\0')) path.front() = '@';
  return path.substr(0, path.find('\0'));
}

}  // namespace

Status list_tcp_sockets(NetlinkSocket& diag, const SocketVisitor& visit) {
  // A dump walks the hash table of the whole machine, which takes about 1 ms even in an empty namespace. Unlike
  // SOCK_DIAG_BY_FAMILY, this older request covers IPv4 and IPv6 in one walk.
  inet_diag_req request{};
  request.idiag_ext = 1U << (INET_DIAG_INFO - 1);
  request.idiag_states = kOpenStates | kClosedStates;
  const auto receive = [&](const nlmsghdr* header) { visit(decode_inet_socket(header, IPPROTO_TCP)); };
  return dump_sockets(diag, TCPDIAG_GETSOCK, request, receive).status("cannot list TCP sockets (tcp_diag)");
}

Status list_udp_sockets(NetlinkSocket& diag, const SocketVisitor& visit) {
  const auto receive = [&](const nlmsghdr* header) { visit(decode_inet_socket(header, IPPROTO_UDP)); };
  for (const int family : {AF_INET, AF_INET6}) {
    inet_diag_req_v2 request{};
    request.sdiag_family = static_cast<std::uint8_t>(family);
    request.sdiag_protocol = IPPROTO_UDP;
    request.idiag_states = 1U << TCP_ESTABLISHED | 1U << TCP_CLOSE;
    const NetlinkAnswer answer = dump_sockets(diag, SOCK_DIAG_BY_FAMILY, request, receive);
    ZQ_RETURN_IF_ERROR(answer.status("cannot list UDP sockets (udp_diag)"));
  }
  return {};
}

Status list_unix_sockets(NetlinkSocket& diag, const SocketVisitor& visit) {
  unix_diag_req request{};
  request.sdiag_family = AF_UNIX;
  request.udiag_states = kOpenStates;
  request.udiag_show = UDIAG_SHOW_NAME | UDIAG_SHOW_PEER | UDIAG_SHOW_RQLEN;
  std::vector<KernelSocket> unnamed;
  // Only the server's end of a connection has the listener's path. The key is the inode of the other end.
  std::unordered_map<std::uint32_t, std::string> paths;
  const auto receive = [&](const nlmsghdr* header) {
    const auto& found = *static_cast<const unix_diag_msg*>(nlmsg_data(header));
    if (found.udiag_type != SOCK_STREAM) return;
    const auto attributes = Attributes<UNIX_DIAG_MAX + 1>::of(header, sizeof found);
    const auto queue = decode_value<unix_diag_rqlen>(attributes[UNIX_DIAG_RQLEN]);
    KernelSocket socket{.state = decode_state(found.udiag_state),
                        .path = decode_unix_path(attributes.bytes(UNIX_DIAG_NAME)),
                        .cookie = decode_cookie(found.udiag_cookie),
                        .inode = found.udiag_ino,
                        .queued = queue.udiag_rqueue};
    if (socket.state == State::kListening) {
      socket.backlog = queue.udiag_wqueue;
      visit(std::move(socket));
    } else if (socket.path.empty()) {
      unnamed.push_back(std::move(socket));
    } else {
      paths[attributes.u32(UNIX_DIAG_PEER)] = socket.path;
    }
  };
  const NetlinkAnswer answer = dump_sockets(diag, SOCK_DIAG_BY_FAMILY, request, receive);
  for (KernelSocket& client : unnamed) {
    if (!paths.contains(client.inode)) continue;
    client.path = paths.at(client.inode);
    visit(std::move(client));
  }
  return answer.status("cannot list Unix sockets (unix_diag)");
}

Status destroy_tcp_socket(NetlinkSocket& diag, const KernelSocket& socket) {
  inet_diag_req_v2 request{};
  request.sdiag_family = socket.flow.first.address.is_v4() ? AF_INET : AF_INET6;
  request.sdiag_protocol = IPPROTO_TCP;
  encode_end(socket.flow.first, request.id.idiag_src, request.id.idiag_sport);
  encode_end(socket.flow.second, request.id.idiag_dst, request.id.idiag_dport);
  // With the cookie, the kernel cannot take the listener for a connection that has ended.
  request.id.idiag_cookie[0] = static_cast<std::uint32_t>(socket.cookie);
  request.id.idiag_cookie[1] = static_cast<std::uint32_t>(socket.cookie >> 32);
  NetlinkMessage message(SOCK_DESTROY, 0);
  const NetlinkAnswer answer = diag.request(message.header(request));
  if (answer.error == ENOENT || answer.error == ESTALE) return {};
  return answer.status("cannot end a TCP connection (CONFIG_INET_DIAG_DESTROY)");
}

PortRange client_ports() {
  std::ifstream file("/proc/sys/net/ipv4/ip_local_port_range");
  PortRange range;
  if (file >> range.first >> range.last) return range;
  return {32'768, 60'999};  // the kernel's default
}

}  // namespace zq
