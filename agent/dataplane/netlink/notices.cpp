#include "agent/dataplane/netlink/notices.h"

#include <linux/netlink.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace zq {

Result<Notices> Notices::open(unsigned groups) {
  UniqueFd fd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE));
  if (!fd) return fail_errno(errno, "cannot open a netlink socket");
  sockaddr_nl local{};
  local.nl_family = AF_NETLINK;
  local.nl_groups = groups;
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&local), sizeof local) != 0) {
    return fail_errno(errno, "cannot subscribe to netlink notifications");
  }
  return Notices(std::move(fd));
}

Result<Notices> Notices::open_for_all(unsigned groups) {
  ZQ_TRY(Notices notices, open(groups));
  const int on = 1;
  notices.misses_others_ = ::setsockopt(notices.fd_.get(), SOL_NETLINK, NETLINK_LISTEN_ALL_NSID, &on, sizeof on) != 0;
  return notices;
}

Result<bool> Notices::any() const {
  return changed_namespaces().transform(
      [](const std::set<int>& changed_namespaces) { return !changed_namespaces.empty(); });
}

Result<std::set<int>> Notices::changed_namespaces() const {
  std::set<int> changed_namespaces;
  if (misses_others_) changed_namespaces.insert(kNoNetns);
  for (;;) {
    char unread = 0;  // only the arrival of a notification matters, not its content
    iovec part{&unread, sizeof unread};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    if (::recvmsg(fd_.get(), &message, 0) >= 0) {
      int netns = kNoNetns;
      const cmsghdr* ancillary = CMSG_FIRSTHDR(&message);
      if (ancillary != nullptr && ancillary->cmsg_type == NETLINK_LISTEN_ALL_NSID) {
        std::memcpy(&netns, CMSG_DATA(ancillary), sizeof netns);
      }
      changed_namespaces.insert(netns);
    } else if (errno == ENOBUFS) {
      changed_namespaces.insert(kNoNetns);
    } else if (errno == EAGAIN) {
      return changed_namespaces;
    } else if (errno != EINTR) {
      return fail_errno(errno, "cannot read netlink notifications");
    }
  }
}

}  // namespace zq
