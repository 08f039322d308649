#include "agent/session/own_network.h"

#include <net/if.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <string_view>

#include "agent/base/list.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

// The kernel creates a fallback device of each of these kinds in every namespace, if the module is loaded.
constexpr std::string_view kFallbackKinds[] = {"ipip",   "sit",    "gre", "gretap", "erspan",
                                               "ip6tnl", "ip6gre", "vti", "vti6"};

// A path under /proc disappears with its process, although other processes may still use the namespace.
bool names_a_process(const std::string& path) { return path.starts_with("/proc/"); }

// Returns whether `path` is missing or names another namespace. Other stat() errors prove nothing and give false.
bool names_other_netns(const std::string& path) {
  struct stat there{};
  struct stat here{};
  if (::stat("/proc/thread-self/ns/net", &here) != 0) return false;
  if (::stat(path.c_str(), &there) != 0) return errno == ENOENT;
  return there.st_ino != here.st_ino || there.st_dev != here.st_dev;
}

Status refuse(const std::string& why) {
  return fail(ErrorCode::kRefused, "the agent's network namespace is no longer in use; restart the agent ({})", why);
}

}  // namespace

Status OwnNetwork::check_name() const {
  const std::string path = netns_file(name_);
  if (!name_.empty() && !names_a_process(path) && names_other_netns(path)) {
    return refuse("--netns " + name_ + " was replaced or deleted");
  }
  return {};
}

Status OwnNetwork::check() const {
  ZQ_RETURN_IF_ERROR(check_name());
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  const auto is_device = [](const Link& link) {
    const bool is_fallback = (link.flags & IFF_UP) == 0 && contains(kFallbackKinds, link.kind);
    return (link.flags & IFF_LOOPBACK) == 0 && !is_fallback;
  };
  if (std::ranges::none_of(links, is_device)) return refuse("it has only a loopback interface");
  return {};
}

}  // namespace zq
