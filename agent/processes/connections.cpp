#include "agent/processes/connections.h"

#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <map>
#include <string>

#include "agent/base/text.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/os/netns.h"
#include "agent/os/proc.h"
#include "agent/os/socket_address.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

bool listens(int socket) {
  int listening = 0;
  socklen_t size = sizeof listening;
  return ::getsockopt(socket, SOL_SOCKET, SO_ACCEPTCONN, &listening, &size) == 0 && listening != 0;
}

void silence(int socket) {
  // A listening socket has no peer. It may also be shared with systemd, and connections accepted later would inherit
  // TCP repair mode.
  if (listens(socket)) return;
  // The kernel closes a connection in repair mode without sending anything to the peer.
  const int on = 1;
  if (::setsockopt(socket, IPPROTO_TCP, TCP_REPAIR, &on, sizeof on) == 0) return;
  // Multipath TCP and SCTP do not support repair mode. With a linger time of 0 they discard unsent data and send a
  // reset, which the partition drops.
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  (void)::setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

Status silence_sockets(int process) {
  const auto refuse = [&] {
    if (errno == ENOSYS) {
      return fail(
          ErrorCode::kKernel,
          "cannot close connections without notifying their peers, as in a power loss: Linux 5.6 or newer is required");
    }
    return fail_errno(errno, fmt::format("cannot access the sockets of process {}", process));
  };
  const UniqueFd handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
  if (!handle && errno == ESRCH) return {};  // the process has exited
  if (!handle) return refuse();
  ZQ_TRY(const auto sockets, list_open_sockets(process));
  for (const OpenSocket& theirs : sockets) {
    const UniqueFd socket(static_cast<int>(::syscall(SYS_pidfd_getfd, handle.get(), theirs.descriptor, 0)));
    if (socket) {
      silence(socket.get());
    } else if (errno != ESRCH && errno != EBADF) {  // both mean that the socket is already closed
      return refuse();
    }
  }
  return {};
}

// ---- orphaned connections: closed by their process, but still holding undelivered data

struct Orphan {
  int family = 0;
  inet_diag_sockid id{};
};

NetlinkMessage diag_message(int type, int flags, const Orphan& about) {
  inet_diag_req_v2 request{};
  request.sdiag_family = static_cast<std::uint8_t>(about.family);
  request.sdiag_protocol = IPPROTO_TCP;
  request.idiag_states = 1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK;
  request.id = about.id;
  NetlinkMessage message(type, flags);
  message.header(request);
  return message;
}

// The kernel lists only the connections in the netlink socket's network namespace.
Result<std::vector<Orphan>> list_orphans(NetlinkSocket& socket) {
  std::vector<Orphan> all;
  for (const int family : {AF_INET, AF_INET6}) {
    std::vector<Orphan> orphans;
    const NetlinkAnswer listed = socket.dump(
        diag_message(SOCK_DIAG_BY_FAMILY, 0, {family}), [&] { orphans.clear(); },
        [&](const nlmsghdr* header) {
          const auto* found = static_cast<const inet_diag_msg*>(nlmsg_data(header));
          if (found->idiag_inode == 0) orphans.push_back({family, found->id});
        });
    ZQ_RETURN_IF_ERROR(listed.status("listing connections"));
    all.insert(all.end(), orphans.begin(), orphans.end());
  }
  return all;
}

IpAddress far_end(const Orphan& orphan) {
  const std::size_t size = orphan.family == AF_INET ? sizeof(in_addr) : sizeof(in6_addr);
  return *decode_address({reinterpret_cast<const std::uint8_t*>(orphan.id.idiag_dst), size});
}

Status end_orphan(NetlinkSocket& socket, const Orphan& orphan) {
  return socket.request(diag_message(SOCK_DESTROY, NLM_F_ACK, orphan))
      .removed("ending a connection")
      .transform([](bool) {});
}

Status end_orphans_to(const NodeAddresses& addresses) {
  ZQ_TRY(NetlinkSocket socket, NetlinkSocket::open(NETLINK_SOCK_DIAG));
  ZQ_TRY(std::vector<Orphan> orphans, list_orphans(socket));
  std::erase_if(orphans, [&](const Orphan& orphan) {
    const bool* const of_node = addresses.find(far_end(orphan));
    return of_node == nullptr || !*of_node;
  });
  if (!orphans.empty() && !can_end_orphans()) {
    return fail(ErrorCode::kKernel,
                "cannot abort {} recently closed connections to other nodes, so they will deliver their "
                "remaining data after the fault ends; use Linux 6.11 or newer, or a recent long-term kernel from "
                "6.1 on",
                orphans.size());
  }
  for (const Orphan& orphan : orphans) ZQ_RETURN_IF_ERROR(end_orphan(socket, orphan));
  return {};
}

// Tests in a new network namespace whether the kernel can abort an orphaned connection. Older kernels report success,
// but keep the connection forever with an empty send queue.
Status try_to_end_orphan() {
  ZQ_TRY(NetlinkSocket links, NetlinkSocket::open());
  NetlinkMessage up(RTM_NEWLINK, 0);
  up.header(link_header(kLoopbackIndex, IFF_UP, IFF_UP));
  ZQ_RETURN_IF_ERROR(links.request(up).status("bringing loopback up"));

  const UniqueFd listening(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  UniqueFd closed(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  auto [address, size] = socket_address(IpAddress::from_v4(INADDR_LOOPBACK), 0);
  const int least = 1;  // the kernel rounds it up to its minimum buffer size
  (void)::setsockopt(listening.get(), SOL_SOCKET, SO_RCVBUF, &least, sizeof least);
  (void)::setsockopt(closed.get(), SOL_SOCKET, SO_SNDBUF, &least, sizeof least);
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  if (!listening || !closed || ::bind(listening.get(), any, size) != 0 || ::listen(listening.get(), 1) != 0 ||
      ::getsockname(listening.get(), any, &size) != 0 || ::connect(closed.get(), any, size) != 0) {
    return fail_errno(errno, "connecting");
  }
  // The peer never reads, so some of the data stays undelivered.
  const std::array<char, 65536> some{};
  while (::send(closed.get(), some.data(), some.size(), MSG_DONTWAIT) > 0) {
  }
  closed = UniqueFd();
  ZQ_TRY(NetlinkSocket socket, NetlinkSocket::open(NETLINK_SOCK_DIAG));
  ZQ_TRY(const auto before, list_orphans(socket));
  for (const Orphan& orphan : before) ZQ_RETURN_IF_ERROR(end_orphan(socket, orphan));
  ZQ_TRY(const auto after, list_orphans(socket));
  if (before.size() == 1 && after.empty()) return {};
  return fail(ErrorCode::kKernel, "{} of {} connections are left", after.size(), before.size());
}

}  // namespace

bool can_end_orphans() {
  static const bool can = in_new_netns(try_to_end_orphan).has_value();
  return can;
}

Status silence_connections(const std::vector<int>& processes, const NodeAddresses& addresses) {
  std::map<ino_t, UniqueFd> networks;
  Status status;
  const auto keep_first = [&](Status outcome) {
    if (!outcome && status) status = std::move(outcome);
  };
  const auto add_network = [&](const std::string& process) {
    const std::string path = fmt::format("/proc/{}/ns/net", process);
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0 || networks.contains(info.st_ino)) return;
    networks.emplace(info.st_ino, UniqueFd(::open(path.c_str(), O_RDONLY | O_CLOEXEC)));
  };
  for (const int process : processes) {
    keep_first(silence_sockets(process));
    add_network(std::to_string(process));
  }
  // Skip the host's network namespace: it is shared with others unless it is the agent's own, which is added next.
  struct stat machine{};
  if (::stat("/proc/1/ns/net", &machine) == 0) networks.erase(machine.st_ino);
  add_network("thread-self");
  for (const auto& [number, network] : networks) {
    if (!network) continue;
    keep_first(in_netns(network.get(), [&] { return end_orphans_to(addresses); }));
  }
  return status;
}

}  // namespace zq
