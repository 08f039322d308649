// Lists the qdiscs, classes and filters of devices, and manages clsact and zonequake's filters. The shaper's queues are
// in htb.h and netem.h.
#pragma once

#include <linux/rtnetlink.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

// The counters of a qdisc or class. A GSO packet counts once per segment in it, but only once in `dropped`.
struct TcCounts {
  std::uint64_t packets = 0, bytes = 0;
  std::uint64_t dropped = 0;
  std::uint64_t backlog_packets = 0, backlog_bytes = 0;
};

// A qdisc, class or filter as the kernel lists it.
struct TcObject {
  unsigned index = 0;  // device index
  std::uint32_t handle = 0;
  std::uint32_t parent = 0;
  std::uint32_t info = 0;  // for filters: priority << 16, plus the protocol in network order
  std::uint32_t chain = 0;
  std::string kind;
  std::vector<std::uint8_t> options;  // TCA_OPTIONS
  TcCounts counts;                    // all 0 for filters

  [[nodiscard]] std::uint32_t priority() const { return info >> 16; }
};
// Returns the header of a request about a qdisc, class or filter.
[[nodiscard]] tcmsg tc_header(unsigned index, std::uint32_t parent = 0, std::uint32_t handle = 0,
                              std::uint32_t info = 0);
// Decodes any message that has a tcmsg, from a dump or a notification.
[[nodiscard]] TcObject decode_tc_object(const nlmsghdr* header);

// The name and program of a cls_bpf filter.
struct BpfFilter {
  std::string name;
  std::uint32_t program_id = 0;
};
[[nodiscard]] std::optional<BpfFilter> as_bpf_filter(const TcObject& filter);
// Returns the id of a loaded program.
Result<std::uint32_t> program_id(int program_fd);

// Identifies one of zonequake's filters by name, handle and priority.
struct OwnFilter {
  const char* description;
  const char* name;
  std::uint32_t handle;
  std::uint32_t priority;

  [[nodiscard]] bool is(const TcObject& filter) const;
};
// The direct-action filter that attaches the gate (the BPF program that injects network faults) on kernels without tcx.
inline constexpr OwnFilter kGateFilter{"the gate", "zonequake_gate", 0x7a71, 1};
// Assigns packets to their HTB class. It is on the root qdisc of each shaping device, which holds the faults' queues.
inline constexpr OwnFilter kClassFilter{"the class filter", "zonequake_class", 0x7a73, 1};
[[nodiscard]] bool is_own_filter(const TcObject& filter);
// Returns the wanted filter, or nullptr if it is not in the list.
[[nodiscard]] const TcObject* find_filter(const std::vector<TcObject>& filters, const OwnFilter& wanted);

// Returns a description such as "filter pref 1 bpf handle 0x1 'NAME'".
[[nodiscard]] std::string describe_filter(const TcObject& filter);
// Returns whether another filter sees packets before the gate if it is added after it. Only chain 0 matters, because
// the other chains are reached through it. Within one priority the newest filter runs first.
[[nodiscard]] bool may_precede_gate(const TcObject& filter);
// Returns those of a hook's filters that see packets before the gate. Without the gate, it returns those that keep it
// from being added: a priority holds only filters of one kind and protocol.
[[nodiscard]] std::vector<TcObject> filters_ahead_of_gate(const std::vector<TcObject>& filters);

// The ingress or egress attachment point of a device.
struct Hook {
  Uplink uplink;
  Direction direction{};
};
[[nodiscard]] std::string to_string(const Hook& hook);  // "eth0 egress"
inline constexpr Direction kHooks[] = {Direction::kEgress, Direction::kIngress};
[[nodiscard]] std::vector<Hook> hooks_of(const std::vector<Uplink>& uplinks);
// Returns the parent handle of a clsact hook's filters.
[[nodiscard]] std::uint32_t hook_parent(Direction direction);

// Lists the qdiscs of every device.
Result<std::vector<TcObject>> list_qdiscs(NetlinkSocket& socket);
// Lists the classes of a device, or none if the device does not exist.
Result<std::vector<TcObject>> list_classes(NetlinkSocket& socket, unsigned index);
// Lists the filters in execution order, or none if the device or the parent does not exist.
Result<std::vector<TcObject>> list_filters(NetlinkSocket& socket, unsigned index, std::uint32_t parent);
Result<std::vector<TcObject>> list_filters(NetlinkSocket& socket, const Hook& hook);

// Returns the kind of the device's ingress or clsact qdisc, or "" if it has neither.
Result<std::string> ingress_qdisc(NetlinkSocket& socket, unsigned index);
// Adds clsact to a device. Returns false if it already existed.
Result<bool> add_clsact(NetlinkSocket& socket, const Uplink& uplink);
// Removes clsact if it has no filters. Returns false if it did not exist or is in use.
Result<bool> remove_clsact_if_empty(NetlinkSocket& socket, const Uplink& uplink);

// Adds the gate's filter. Fails if its priority and handle are taken.
Status add_gate_filter(NetlinkSocket& socket, const Hook& hook, int program_fd);
// Adds the class filter to a shaping device that already has its root qdisc.
Status add_class_filter(NetlinkSocket& socket, unsigned shaping_device, int program_fd);
// Removes one of zonequake's filters. Returns false if it did not exist.
Result<bool> remove_filter(NetlinkSocket& socket, const Hook& hook, const OwnFilter& filter);

}  // namespace zq
