#include "agent/dataplane/netlink/namespaces.h"

#include <fcntl.h>
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>
#include <sys/stat.h>

#include <cerrno>
#include <map>
#include <string>

#include "agent/os/netns.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

int decode_id(const nlmsghdr* header) {
  const auto attributes = Attributes<NETNSA_MAX + 1>::of(header, sizeof(rtgenmsg));
  return static_cast<int>(attributes.u32(NETNSA_NSID, static_cast<std::uint32_t>(kNoNetns)));
}

// Returns the id of a namespace, or kNoNetns if it has none.
Result<int> find_id(NetlinkSocket& socket, int netns_fd) {
  NetlinkMessage message(RTM_GETNSID, 0);
  message.header(rtgenmsg{}).put(NETNSA_FD, netns_fd);
  int id = kNoNetns;
  const NetlinkAnswer answer = socket.request(message, [&](const nlmsghdr* header) { id = decode_id(header); });
  ZQ_RETURN_IF_ERROR(answer.status("cannot query the id of a network namespace"));
  return id;
}

Result<int> give_id(NetlinkSocket& socket, int netns_fd) {
  ZQ_TRY(const int known, find_id(socket, netns_fd));
  if (known != kNoNetns) return known;
  NetlinkMessage message(RTM_NEWNSID, 0);
  message.header(rtgenmsg{}).put(NETNSA_NSID, kNoNetns).put(NETNSA_FD, netns_fd);
  const NetlinkAnswer answer = socket.request(message);
  // EEXIST means that another process has just assigned an id.
  if (answer.error != EEXIST) ZQ_RETURN_IF_ERROR(answer.status("cannot assign an id to a network namespace"));
  return find_id(socket, netns_fd);
}

Result<std::vector<KnownNetns>> list_known(NetlinkSocket& socket) {
  NetlinkMessage message(RTM_GETNSID, 0);
  message.header(rtgenmsg{});
  std::vector<KnownNetns> known;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { known.clear(); },
      [&](const nlmsghdr* header) { known.push_back({.id = decode_id(header), .number = 0}); });
  ZQ_RETURN_IF_ERROR(answer.status("cannot list network namespaces"));
  return known;
}

}  // namespace

Result<std::vector<KnownNetns>> find_namespaces(NetlinkSocket& socket) {
  std::map<int, std::uint64_t> numbers;
  for (const auto& [inode, visible] : list_visible_namespaces()) {
    const UniqueFd netns(::open(visible.path.c_str(), O_RDONLY | O_CLOEXEC));
    struct stat info{};
    // The PID or the name may refer to another namespace by now.
    if (!netns || ::fstat(netns.get(), &info) != 0 || info.st_ino != inode) continue;
    ZQ_TRY(const int id, give_id(socket, netns.get()));
    ZQ_TRY(numbers[id], netns_number(inode));
  }
  ZQ_TRY(auto known, list_known(socket));
  for (KnownNetns& netns : known) {
    if (const auto number = numbers.find(netns.id); number != numbers.end()) {
      netns.number = number->second;
    }
  }
  return known;
}

Result<KnownNetns> find_own_namespace(NetlinkSocket& socket) {
  const UniqueFd netns(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  if (!netns) return fail_errno(errno, "cannot open /proc/thread-self/ns/net");
  KnownNetns own;
  ZQ_TRY(own.id, give_id(socket, netns.get()));
  ZQ_TRY(own.number, own_netns_number());
  return own;
}

}  // namespace zq
