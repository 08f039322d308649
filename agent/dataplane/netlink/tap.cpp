#include "agent/dataplane/netlink/tap.h"

#include <fcntl.h>
#include <linux/if_link.h>
#include <linux/if_tun.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cerrno>

#include "agent/dataplane/netlink/links.h"

namespace zq {
namespace {

constexpr const char* kTunDevice = "/dev/net/tun";
constexpr unsigned kOffloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_TSO_ECN;
// TUN_F_USO4 and TUN_F_USO6 (UDP segmentation offload). They date from Linux 6.2, and the build's headers are older.
constexpr unsigned kUdpOffloads = 0x20 | 0x40;

Result<UniqueFd> open_tun() {
  UniqueFd fd(::open(kTunDevice, O_RDWR | O_CLOEXEC | O_NONBLOCK));
  if (!fd) return fail_errno(errno, fmt::format("cannot open {}", kTunDevice));
  return fd;
}

// UDP offloads are optional: without them the kernel segments the packets first, which is only slower.
Status set_offloads(int fd) {
  if (::ioctl(fd, TUNSETOFFLOAD, kOffloads | kUdpOffloads) == 0) return {};
  if (::ioctl(fd, TUNSETOFFLOAD, kOffloads) == 0) return {};
  return fail_errno(errno, "cannot enable offloads on the TAP device");
}

}  // namespace

Result<Tap> Tap::make(const std::string& name) {
  ZQ_TRY(UniqueFd fd, open_tun());
  ifreq request{};
  if (name.size() >= sizeof request.ifr_name) {
    return fail(ErrorCode::kInternal, "the device name '{}' is too long", name);
  }
  std::ranges::copy(name, request.ifr_name);
  // IFF_TUN_EXCL is the top bit of a short.
  request.ifr_flags = static_cast<short>(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | IFF_TUN_EXCL);
  if (::ioctl(fd.get(), TUNSETIFF, &request) != 0) {
    if (errno == EBUSY || errno == EEXIST) {
      return fail(ErrorCode::kExists,
                  "cannot create device '{}': it already exists; stop the other agent in this "
                  "network namespace, or remove the device",
                  name);
    }
    return fail_errno(errno, fmt::format("cannot create the TAP device {}", name));
  }
  ZQ_RETURN_IF_ERROR(set_offloads(fd.get()));
  const unsigned index = ::if_nametoindex(name.c_str());
  if (index == 0) return fail_errno(errno, fmt::format("cannot look up the TAP device {}", name));
  ZQ_TRY(NetlinkSocket socket, NetlinkSocket::open());
  NetlinkMessage message(RTM_NEWLINK, 0);
  message.header(link_header(index, IFF_NOARP, IFF_NOARP)).put(IFLA_TXQLEN, kTapQueueLength);
  ZQ_RETURN_IF_ERROR(socket.request(message).status("cannot set up the TAP device " + name));
  return Tap(std::move(fd), index, std::move(socket));
}

std::uint64_t Tap::dropped() const {
  const auto links = list_links(socket_);
  const Link* link = links ? find_link(*links, index_) : nullptr;
  return link == nullptr ? 0 : link->tx_dropped;
}

Status check_tap() {
  ZQ_TRY(const UniqueFd fd, open_tun());
  unsigned features = 0;
  if (::ioctl(fd.get(), TUNGETFEATURES, &features) != 0) {
    return fail_errno(errno, "cannot query the features of the TUN driver");
  }
  if ((features & IFF_TAP) == 0 || (features & IFF_VNET_HDR) == 0) {
    return fail(ErrorCode::kKernel, "the TUN driver does not support TAP devices with offloads");
  }
  return {};
}

}  // namespace zq
