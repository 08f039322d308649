#include "agent/dataplane/netlink/traffic_control.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <linux/gen_stats.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "agent/dataplane/bpf/gate_shared.h"

namespace zq {
namespace {

constexpr std::uint32_t kClsactHandle = TC_H_MAKE(TC_H_CLSACT, 0);
constexpr int kHeaderSize = sizeof(tcmsg);

// Copies an attribute into a struct. Fields that the kernel did not send are zero.
template <class Value>
Value as(nlattr* attribute) {
  Value value{};
  nla_memcpy(&value, attribute, sizeof value);  // accepts nullptr
  return value;
}

TcCounts decode_counts(nlattr* nest) {
  if (nest == nullptr) return {};
  const auto attributes = Attributes<TCA_STATS_MAX + 1>::nested(nest);
  const auto basic = as<gnet_stats_basic>(attributes[TCA_STATS_BASIC]);
  const auto queue = as<gnet_stats_queue>(attributes[TCA_STATS_QUEUE]);
  TcCounts counts;
  counts.packets = basic.packets;
  counts.bytes = basic.bytes;
  // The basic packet counter has only 32 bits.
  if (nlattr* packets = attributes[TCA_STATS_PKT64]; packets != nullptr) {
    counts.packets = as<std::uint64_t>(packets);
  }
  counts.dropped = queue.drops;
  counts.backlog_packets = queue.qlen;
  counts.backlog_bytes = queue.backlog;
  return counts;
}

Result<std::vector<TcObject>> list(NetlinkSocket& socket, int request, int reply, const tcmsg& header,
                                   const char* what) {
  NetlinkMessage message(request, 0);
  message.header(header);
  std::vector<TcObject> objects;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { objects.clear(); },
      [&](const nlmsghdr* received) {
        if (received->nlmsg_type == reply) objects.push_back(decode_tc_object(received));
      });
  const bool nothing_there = answer.error == ENOENT || answer.error == ENODEV;
  if (!nothing_there) ZQ_RETURN_IF_ERROR(answer.status(what));
  return objects;
}

tcmsg place_of(const OwnFilter& filter, unsigned index, std::uint32_t parent) {
  return tc_header(index, parent, filter.handle, filter.priority << 16 | htons(ETH_P_ALL));
}

// Adds a filter that runs a BPF program. `flags` are TCA_BPF_FLAG_*.
NetlinkAnswer put_filter(NetlinkSocket& socket, const OwnFilter& filter, unsigned index, std::uint32_t parent,
                         int program_fd, std::uint32_t flags) {
  NetlinkMessage message(RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL);
  message.header(place_of(filter, index, parent))
      .put_string(TCA_KIND, "bpf")
      .nest(TCA_OPTIONS, [&](NetlinkMessage& options) {
        options.put(TCA_BPF_FD, static_cast<std::uint32_t>(program_fd))
            .put_string(TCA_BPF_NAME, filter.name)
            .put(TCA_BPF_FLAGS, flags);
      });
  return socket.request(message);
}

}  // namespace

tcmsg tc_header(unsigned index, std::uint32_t parent, std::uint32_t handle, std::uint32_t info) {
  tcmsg header{};
  header.tcm_family = AF_UNSPEC;
  header.tcm_ifindex = static_cast<int>(index);
  header.tcm_parent = parent;
  header.tcm_handle = handle;
  header.tcm_info = info;
  return header;
}

TcObject decode_tc_object(const nlmsghdr* header) {
  const auto* tc = static_cast<const tcmsg*>(nlmsg_data(header));
  const auto attributes = Attributes<TCA_MAX + 1>::of(header, kHeaderSize);
  TcObject object;
  object.index = static_cast<unsigned>(tc->tcm_ifindex);
  object.handle = tc->tcm_handle;
  object.parent = tc->tcm_parent;
  object.info = tc->tcm_info;
  object.chain = attributes.u32(TCA_CHAIN);
  object.kind = attributes.string(TCA_KIND);
  object.options = attributes.bytes(TCA_OPTIONS);
  object.counts = decode_counts(attributes[TCA_STATS2]);
  return object;
}

std::uint32_t hook_parent(Direction direction) {
  return TC_H_MAKE(TC_H_CLSACT,
                   static_cast<std::uint32_t>(direction == Direction::kEgress ? TC_H_MIN_EGRESS : TC_H_MIN_INGRESS));
}

std::string to_string(const Hook& hook) { return fmt::format("{} {}", hook.uplink.device, to_string(hook.direction)); }

std::vector<Hook> hooks_of(const std::vector<Uplink>& uplinks) {
  std::vector<Hook> hooks;
  for (const Uplink& uplink : uplinks) {
    for (const Direction direction : kHooks) hooks.push_back({uplink, direction});
  }
  return hooks;
}

std::optional<BpfFilter> as_bpf_filter(const TcObject& filter) {
  if (filter.kind != "bpf" || filter.options.empty()) return std::nullopt;
  Attributes<TCA_BPF_MAX + 1> attributes;
  nla_parse(attributes.by_type, TCA_BPF_MAX,
            reinterpret_cast<nlattr*>(const_cast<std::uint8_t*>(filter.options.data())),
            static_cast<int>(filter.options.size()), nullptr);
  return BpfFilter{attributes.string(TCA_BPF_NAME), attributes.u32(TCA_BPF_ID)};
}

Result<std::uint32_t> program_id(int program_fd) {
  bpf_prog_info info{};
  std::uint32_t size = sizeof info;
  if (bpf_obj_get_info_by_fd(program_fd, &info, &size) != 0) {
    return fail_errno(errno, "cannot query the id of a BPF program");
  }
  return info.id;
}

bool OwnFilter::is(const TcObject& filter) const {
  if (filter.handle != handle || filter.priority() != priority) return false;
  const auto bpf = as_bpf_filter(filter);
  return bpf && bpf->name == name;
}

bool is_own_filter(const TcObject& filter) { return kGateFilter.is(filter) || kClassFilter.is(filter); }

const TcObject* find_filter(const std::vector<TcObject>& filters, const OwnFilter& wanted) {
  const auto found = std::ranges::find_if(filters, [&](const TcObject& filter) { return wanted.is(filter); });
  return found == filters.end() ? nullptr : &*found;
}

std::string describe_filter(const TcObject& filter) {
  std::string text = fmt::format("filter pref {} {} handle {:#x}", filter.priority(), filter.kind, filter.handle);
  if (const auto bpf = as_bpf_filter(filter); bpf && !bpf->name.empty()) {
    text += fmt::format(" '{}'", bpf->name);
  }
  return text;
}

bool may_precede_gate(const TcObject& filter) {
  return filter.chain == 0 && filter.priority() <= kGateFilter.priority && !kGateFilter.is(filter);
}

std::vector<TcObject> filters_ahead_of_gate(const std::vector<TcObject>& filters) {
  const TcObject* const gate = find_filter(filters, kGateFilter);
  std::vector<TcObject> ahead;
  for (const TcObject& filter : filters) {
    if (&filter == gate) break;
    const bool makes_room = gate == nullptr && filter.kind == "bpf" && TC_H_MIN(filter.info) == htons(ETH_P_ALL);
    if (may_precede_gate(filter) && !makes_room) ahead.push_back(filter);
  }
  return ahead;
}

Result<std::vector<TcObject>> list_qdiscs(NetlinkSocket& socket) {
  return list(socket, RTM_GETQDISC, RTM_NEWQDISC, tc_header(0), "cannot list qdiscs");
}

Result<std::vector<TcObject>> list_classes(NetlinkSocket& socket, unsigned index) {
  return list(socket, RTM_GETTCLASS, RTM_NEWTCLASS, tc_header(index), "cannot list classes");
}

Result<std::vector<TcObject>> list_filters(NetlinkSocket& socket, unsigned index, std::uint32_t parent) {
  ZQ_TRY(auto filters, list(socket, RTM_GETTFILTER, RTM_NEWTFILTER, tc_header(index, parent), "cannot list filters"));
  // The kernel also lists each priority's head, which has no handle and no options.
  std::erase_if(filters, [](const TcObject& filter) { return filter.handle == 0 && filter.options.empty(); });
  return filters;
}

Result<std::vector<TcObject>> list_filters(NetlinkSocket& socket, const Hook& hook) {
  return list_filters(socket, hook.uplink.index, hook_parent(hook.direction));
}

Result<std::string> ingress_qdisc(NetlinkSocket& socket, unsigned index) {
  ZQ_TRY(const auto qdiscs, list_qdiscs(socket));
  for (const TcObject& qdisc : qdiscs) {
    if (qdisc.index == index && qdisc.parent == TC_H_CLSACT) return qdisc.kind;
  }
  return std::string();
}

Result<bool> add_clsact(NetlinkSocket& socket, const Uplink& uplink) {
  NetlinkMessage message(RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL);
  message.header(tc_header(uplink.index, TC_H_CLSACT, kClsactHandle)).put_string(TCA_KIND, "clsact");
  const NetlinkAnswer answer = socket.request(message);
  if (answer.error == EEXIST) return false;
  ZQ_RETURN_IF_ERROR(answer.status("cannot add clsact to " + uplink.device));
  return true;
}

Result<bool> remove_clsact_if_empty(NetlinkSocket& socket, const Uplink& uplink) {
  ZQ_TRY(const std::string kind, ingress_qdisc(socket, uplink.index));
  if (kind != "clsact") return false;
  for (const Hook& hook : hooks_of({uplink})) {
    ZQ_TRY(const auto filters, list_filters(socket, hook));
    if (!filters.empty()) return false;
  }
  NetlinkMessage message(RTM_DELQDISC, 0);
  message.header(tc_header(uplink.index, TC_H_CLSACT, kClsactHandle)).put_string(TCA_KIND, "clsact");
  return socket.request(message).removed("cannot remove clsact from " + uplink.device);
}

Status add_gate_filter(NetlinkSocket& socket, const Hook& hook, int program_fd) {
  return put_filter(socket, kGateFilter, hook.uplink.index, hook_parent(hook.direction), program_fd,
                    TCA_BPF_FLAG_ACT_DIRECT)
      .status("cannot add the gate to " + to_string(hook));
}

Status add_class_filter(NetlinkSocket& socket, unsigned shaping_device, int program_fd) {
  return put_filter(socket, kClassFilter, shaping_device, ZQ_SHAPING_MAJOR, program_fd, 0)
      .status("cannot add the tc filter that assigns packets to queues to a shaping device");
}

Result<bool> remove_filter(NetlinkSocket& socket, const Hook& hook, const OwnFilter& filter) {
  ZQ_TRY(const auto filters, list_filters(socket, hook));
  if (find_filter(filters, filter) == nullptr) return false;
  NetlinkMessage message(RTM_DELTFILTER, 0);
  message.header(place_of(filter, hook.uplink.index, hook_parent(hook.direction))).put_string(TCA_KIND, "bpf");
  return socket.request(message).removed(fmt::format("cannot remove {} from {}", filter.description, to_string(hook)));
}

}  // namespace zq
