#include "agent/dataplane/queues/shaping_devices.h"

#include <linux/if_link.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <cerrno>

#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/dataplane/queues/shaper_numbers.h"

namespace zq {
namespace {

constexpr Direction kOut = Direction::kEgress;

// Returns the counters of the root qdisc, which include all queues below it.
Result<TcCounts> count_root(NetlinkSocket& socket, unsigned index) {
  ZQ_TRY(const auto qdiscs, list_qdiscs(socket));
  const auto root = std::ranges::find_if(
      qdiscs, [&](const TcObject& qdisc) { return qdisc.index == index && qdisc.parent == TC_H_ROOT; });
  return root == qdiscs.end() ? TcCounts() : root->counts;
}

}  // namespace

Result<ShapingExit> ShapingExit::make(int program_fd) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(Tap tap, Tap::make(kExitDevice));
  const Hook hook{{kExitDevice, tap.index()}, kOut};
  ZQ_TRY(auto link, attach_by_tcx(hook, program_fd));
  if (!link) {
    ZQ_RETURN_IF_ERROR(add_clsact(socket, hook.uplink));
    ZQ_RETURN_IF_ERROR(add_gate_filter(socket, hook, program_fd));
  }
  ZQ_RETURN_IF_ERROR(bring_up(socket, tap.index()));
  return ShapingExit(std::move(tap), link ? std::move(*link) : UniqueFd());
}

Result<std::vector<std::string>> ShapingExit::violations(NetlinkSocket& socket) const {
  ZQ_TRY(const auto links, list_links(socket));
  const Link* device = find_link(links, index());
  if (device == nullptr) return std::vector{fmt::format("device {} went away", kExitDevice)};
  std::vector<std::string> found;
  if ((device->flags & IFF_UP) == 0) found.push_back(fmt::format("device {} is down", kExitDevice));
  bool attached = is_attached(link_);
  if (!link_) {
    ZQ_TRY(const auto filters, list_filters(socket, index(), hook_parent(kOut)));
    attached = find_filter(filters, kGateFilter) != nullptr;
  }
  if (!attached)
    found.push_back(fmt::format("{}: the BPF program that returns queued packets to their original interface is gone",
                                kExitDevice));
  return found;
}

Result<unsigned> add_shaping_device(NetlinkSocket& socket, const std::string& name, const ShapingExit& exit) {
  NetlinkMessage message(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
  message.header(link_header(0))
      .put_string(IFLA_IFNAME, name)
      .put(IFLA_LINK, std::uint32_t{exit.index()})
      .nest(IFLA_LINKINFO, [](NetlinkMessage& info) {
        info.put_string(IFLA_INFO_KIND, "macvlan").nest(IFLA_INFO_DATA, [](NetlinkMessage& options) {
          // In other modes, macvlan would deliver packets to the other macvlans of the same parent device.
          options.put(IFLA_MACVLAN_MODE, std::uint32_t{MACVLAN_MODE_PRIVATE});
        });
      });
  const NetlinkAnswer answer = socket.request(message);
  if (answer.error == EEXIST) {
    return fail(ErrorCode::kRefused,
                "cannot create device {}: it already exists; stop the other agent in this network "
                "namespace, or remove the device with 'ip link del {}'",
                name, name);
  }
  ZQ_RETURN_IF_ERROR(answer.status("cannot add macvlan device " + name));
  ZQ_TRY(const auto links, list_links(socket));
  const auto found = std::ranges::find(links, name, &Link::name);
  if (found == links.end()) return fail(ErrorCode::kKernel, "device {} disappeared right after it was created", name);
  return found->index;
}

Status bring_up(NetlinkSocket& socket, unsigned index) {
  // Disable IPv6 address generation first, or the device would send announcements through the queues. A kernel without
  // IPv6 rejects this request, so ignore errors.
  NetlinkMessage quiet(RTM_NEWLINK, 0);
  quiet.header(link_header(index)).nest(IFLA_AF_SPEC, [](NetlinkMessage& families) {
    families.nest(AF_INET6,
                  [](NetlinkMessage& v6) { v6.put(IFLA_INET6_ADDR_GEN_MODE, std::uint8_t{IN6_ADDR_GEN_MODE_NONE}); });
  });
  (void)socket.request(quiet);
  NetlinkMessage message(RTM_NEWLINK, 0);
  message.header(link_header(index, IFF_UP, IFF_UP));
  return socket.request(message).status("cannot bring a shaping device up");
}

Result<bool> remove_link(NetlinkSocket& socket, unsigned index) {
  NetlinkMessage message(RTM_DELLINK, 0);
  message.header(link_header(index));
  return socket.request(message).removed(fmt::format("cannot remove the shaping device with index {}", index));
}

bool is_shaping_device_name(const std::string& name) {
  return name == kLineDevice || name == kExitDevice ||
         std::ranges::find(kShapingDevice, name) != std::end(kShapingDevice);
}

bool is_shaping_device(const Link& link) {
  return is_shaping_device_name(link.name) && (link.kind == "tun" || link.kind == "macvlan");
}

Result<std::uint64_t> shaping_device_backlog(NetlinkSocket& socket, unsigned index) {
  ZQ_TRY(const TcCounts root, count_root(socket, index));
  return root.backlog_packets;
}

Result<std::uint64_t> shaping_device_memory(NetlinkSocket& socket, unsigned index) {
  ZQ_TRY(const TcCounts root, count_root(socket, index));
  return std::max(root.backlog_packets * kPacketMemory, root.backlog_bytes);
}

}  // namespace zq
