#include "agent/dataplane/gate/monitor.h"

#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <netlink/errno.h>
#include <netlink/handlers.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "agent/base/list.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/dataplane/queues/shaping_devices.h"

namespace zq {
namespace {

constexpr int kReceiveBuffer = 1 << 20;
constexpr std::size_t kMaxViolations = 64;  // report at most this many tc filter changes

const Uplink* find_uplink(const HookWatch& watch, unsigned index) {
  const auto found = std::ranges::find(watch.uplinks, index, &Uplink::index);
  return found == watch.uplinks.end() ? nullptr : &*found;
}

bool is_ours(const HookWatch& watch, int signed_index) {
  const auto index = static_cast<unsigned>(signed_index);
  // Notifications about shared filter blocks name no device, so they may concern an uplink.
  return index == TCM_IFINDEX_MAGIC_BLOCK || watch.shaping_devices.contains(index) ||
         find_uplink(watch, index) != nullptr;
}

// Returns the violation that a filter notification on an uplink implies, or "" if there is none.
std::string judge_filter(const TcObject& filter, bool gone) {
  // If a whole priority or all filters are removed at once, the notification names no filter.
  const bool all = gone && filter.handle == 0 && filter.options.empty();
  const bool gates = all && filter.chain == 0 && filter.priority() == kGateFilter.priority;
  if (gates || kGateFilter.is(filter)) {
    return gone ? ": the gate's filter is gone" : ": the gate's filter was replaced";
  }
  if (!may_precede_gate(filter)) return "";
  return fmt::format(": {} {}", describe_filter(filter),
                     gone ? "ran before the packet filter, now removed" : "runs before the gate");
}

void take_filter(HookWatch& watch, const nlmsghdr* header) {
  if (!watch.judges_filters) return;
  const TcObject filter = decode_tc_object(header);
  const Uplink* uplink = find_uplink(watch, filter.index);
  if (uplink == nullptr) return;
  const bool gone = header->nlmsg_type == RTM_DELTFILTER;
  const auto known = watch.behind.find({filter.index, filter.parent, filter.handle});
  if (may_precede_gate(filter) && known != watch.behind.end()) {
    if (gone) watch.behind.erase(known);
    return;
  }
  for (const Hook& hook : hooks_of({*uplink})) {
    if (filter.parent != hook_parent(hook.direction)) continue;
    const std::string found = judge_filter(filter, gone);
    if (found.empty() || watch.violations.size() >= kMaxViolations) continue;
    add_once(watch.violations, to_string(hook) + found);
  }
}

Status note_filters_behind_gate(HookWatch& watch, const std::vector<Uplink>& uplinks) {
  if (!watch.judges_filters) return {};
  ZQ_TRY(auto socket, NetlinkSocket::open());
  for (const Hook& hook : hooks_of(uplinks)) {
    ZQ_TRY(const auto filters, list_filters(socket, hook));
    bool follows = false;
    for (const TcObject& filter : filters) {
      if (follows && may_precede_gate(filter)) watch.behind.emplace(filter.index, filter.parent, filter.handle);
      follows |= kGateFilter.is(filter);
    }
  }
  return {};
}

// Notes the index of each new shaping device. Those of removed devices are harmless, as the kernel rarely reuses them.
void take_link(HookWatch& watch, const nlmsghdr* header) {
  const auto* info = static_cast<const ifinfomsg*>(nlmsg_data(header));
  const std::string name = Attributes<IFLA_MAX + 1>::of(header, sizeof(ifinfomsg)).string(IFLA_IFNAME);
  if (is_shaping_device_name(name)) {
    watch.shaping_devices.insert(static_cast<unsigned>(info->ifi_index));
  }
  if (is_ours(watch, info->ifi_index)) watch.changed = true;
}

int on_notice(nl_msg* message, void* context) {
  auto* watch = static_cast<HookWatch*>(context);
  const nlmsghdr* header = nlmsg_hdr(message);
  switch (header->nlmsg_type) {
    case RTM_NEWTFILTER:
    case RTM_DELTFILTER:
      take_filter(*watch, header);
      [[fallthrough]];
    case RTM_NEWQDISC:
    case RTM_DELQDISC:
    case RTM_NEWCHAIN:
    case RTM_DELCHAIN:
      if (is_ours(*watch, static_cast<const tcmsg*>(nlmsg_data(header))->tcm_ifindex)) {
        watch->changed = true;
      }
      break;
    case RTM_NEWLINK:
    case RTM_DELLINK:
      take_link(*watch, header);
      break;
    default:
      break;
  }
  return NL_OK;
}

}  // namespace

Result<FilterMonitor> FilterMonitor::open(const std::vector<Uplink>& uplinks, bool gate_is_filter) {
  FilterMonitor monitor;
  monitor.socket_.reset(nl_socket_alloc());
  monitor.watch_.uplinks = uplinks;
  monitor.watch_.judges_filters = gate_is_filter;
  nl_sock* socket = monitor.socket_.get();
  if (socket == nullptr) return fail(ErrorCode::kKernel, "netlink monitor: out of memory");
  nl_socket_disable_seq_check(socket);
  int rc = nl_connect(socket, NETLINK_ROUTE);
  if (rc >= 0) rc = nl_socket_add_memberships(socket, RTNLGRP_TC, RTNLGRP_LINK, 0);
  if (rc >= 0) rc = nl_socket_set_nonblocking(socket);
  if (rc >= 0) rc = nl_socket_set_buffer_size(socket, kReceiveBuffer, 0);
  if (rc < 0) return fail(ErrorCode::kKernel, "netlink monitor: {}", nl_geterror(rc));
  // SO_RCVBUF is capped by net.core.rmem_max, which a burst of notifications may exceed.
  (void)::setsockopt(monitor.fd(), SOL_SOCKET, SO_RCVBUFFORCE, &kReceiveBuffer, sizeof kReceiveBuffer);
  ZQ_RETURN_IF_ERROR(note_filters_behind_gate(monitor.watch_, uplinks));
  return monitor;
}

Status FilterMonitor::add(const Uplink& uplink) {
  // Drain the notification about the gate's own attachment first.
  ZQ_RETURN_IF_ERROR(relevant_change());
  watch_.uplinks.push_back(uplink);
  return note_filters_behind_gate(watch_, {uplink});
}

int FilterMonitor::fd() const { return nl_socket_get_fd(socket_.get()); }

Result<bool> FilterMonitor::relevant_change() {
  watch_.changed = false;
  const std::unique_ptr<nl_cb, FreedBy<nl_cb_put>> callbacks(nl_cb_alloc(NL_CB_DEFAULT));
  if (!callbacks) return fail(ErrorCode::kKernel, "netlink monitor: out of memory");
  nl_cb_set(callbacks.get(), NL_CB_VALID, NL_CB_CUSTOM, on_notice, &watch_);
  nl_cb_set(callbacks.get(), NL_CB_SEQ_CHECK, NL_CB_CUSTOM, [](nl_msg*, void*) -> int { return NL_OK; }, nullptr);
  for (;;) {
    errno = 0;
    const int rc = nl_recvmsgs(socket_.get(), callbacks.get());
    if (rc == -NLE_AGAIN) return watch_.changed;
    if (rc >= 0) continue;
    // libnl reports ENOBUFS as out of memory. Notifications were lost, so anything may have changed.
    if (rc == -NLE_NOMEM || errno == ENOBUFS) {
      watch_.changed = true;
      continue;
    }
    if (rc == -NLE_INTR) continue;
    return fail(ErrorCode::kKernel, "netlink monitor: {}", nl_geterror(rc));
  }
}

}  // namespace zq
