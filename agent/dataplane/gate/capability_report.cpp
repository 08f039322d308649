#include "agent/dataplane/gate/capability_report.h"

#include <bpf/libbpf.h>
#include <fmt/ranges.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <iterator>

#include "agent/dataplane/delay_line/delay_line.h"
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/gate/hold_tcx.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/dataplane/queues/queue_support.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

struct MapKind {
  bpf_map_type type;
  const char* name;
};
constexpr MapKind kMapKinds[] = {
    {BPF_MAP_TYPE_HASH, "hash"},
    {BPF_MAP_TYPE_PERCPU_HASH, "per-CPU hash"},
    {BPF_MAP_TYPE_LRU_HASH, "LRU hash"},
    {BPF_MAP_TYPE_ARRAY, "array"},
    {BPF_MAP_TYPE_PERCPU_ARRAY, "per-CPU array"},
    {BPF_MAP_TYPE_LPM_TRIE, "LPM trie"},
    {BPF_MAP_TYPE_ARRAY_OF_MAPS, "array of maps"},
    {BPF_MAP_TYPE_RINGBUF, "ring buffer"},
};

void probe_bpf(std::vector<std::string>& missing) {
  if (const int rc = libbpf_probe_bpf_prog_type(BPF_PROG_TYPE_SCHED_CLS, nullptr); rc != 1) {
    missing.push_back(
        fmt::format("BPF programs for traffic control{}: no fault can be injected on this node (needs root or "
                    "CAP_BPF, and a kernel with CONFIG_BPF_SYSCALL)",
                    rc < 0 ? fmt::format(" ({})", std::strerror(-rc)) : ""));
    return;
  }
  for (const MapKind& kind : kMapKinds) {
    if (libbpf_probe_bpf_map_type(kind.type, nullptr) != 1) {
      missing.push_back(fmt::format(
          "BPF map type '{}': no fault can be injected on this node (needs Linux 5.10 or newer)", kind.name));
    }
  }
}

Status try_gate() {
  GateConfig config;
  config.groups = 1;
  ZQ_TRY(const GateObject object, GateObject::load(config));
  const std::vector<Uplink> loopback = {{"lo", kLoopbackIndex}};
  ZQ_TRY(const auto hold, hold_by_tcx(object, loopback));
  if (!hold) {
    ZQ_TRY(auto socket, NetlinkSocket::open());
    ZQ_RETURN_IF_ERROR(add_clsact(socket, loopback.front()));
    for (const Hook& hook : hooks_of(loopback)) {
      ZQ_RETURN_IF_ERROR(add_gate_filter(socket, hook, object.program_fd(hook.direction)));
    }
  }
  ZQ_TRY(const zq_renewal renewal, object.run_lease(1));
  if (renewal != ZQ_RENEWED) return fail(ErrorCode::kKernel, "cannot renew the BPF filter's lease");
  return {};
}

Capability report_gate() {
  const auto missing = missing_capabilities();
  if (missing.empty()) return {capability::kGate, true, "BPF can inject drops, loss, duplicates and flapping"};
  return {capability::kGate, false, fmt::format("{}", fmt::join(missing, "; "))};
}

Capability report_tcx() {
  if (has_tcx()) {
    return {capability::kTcx, true,
            "the BPF packet filter runs before all tc filters and attaches without packet loss"};
  }
  return {capability::kTcx, false,
          "the packet filter uses clsact (tcx needs Linux 6.6): a device that has no clsact qdisc drops outgoing "
          "packets for 0.5 to 12 ms when the filter is attached and when it is detached"};
}

Capability report_reject() {
  std::string missing;
  if (libbpf_probe_bpf_map_type(BPF_MAP_TYPE_RINGBUF, nullptr) != 1) {
    missing = "BPF map type 'ring buffer' (Linux 5.8)";
  } else if (!UniqueFd(::socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW))) {
    missing = fmt::format("raw sockets ({}; they need root or CAP_NET_RAW)", std::strerror(errno));
  }
  if (missing.empty()) return {capability::kReject, true, "raw sockets: packets can be rejected"};
  return {capability::kReject, false, missing + ": packets can be dropped on this node, but not rejected"};
}

}  // namespace

Status check_kernel_clock() {
  // The file is absent on kernels without time namespaces.
  std::ifstream offsets("/proc/self/timens_offsets");
  std::string clock;
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;
  while (offsets >> clock >> seconds >> nanoseconds) {
    if (clock == "monotonic" && (seconds != 0 || nanoseconds != 0)) {
      return fail(ErrorCode::kRefused,
                  "this process runs in a time namespace whose monotonic clock is {} s {} ns off the "
                  "kernel's: start the agent in the initial time namespace",
                  seconds, nanoseconds);
    }
  }
  return {};
}

std::vector<std::string> missing_capabilities() {
  // The verifier needs 0.1 s of CPU for the gate, and a kernel that has accepted it does not change.
  static std::atomic<bool> has_all = false;
  if (has_all) return {};
  std::vector<std::string> missing;
  probe_bpf(missing);
  if (missing.empty()) {
    if (const Status tried = in_new_netns(try_gate); !tried) {
      missing.push_back(
          fmt::format("BPF programs on network devices ({}): no fault can be injected on this node (needs root or "
                      "CAP_NET_ADMIN and CAP_SYS_ADMIN, and Linux 5.10 or newer; before 6.6 with "
                      "CONFIG_NET_CLS_ACT and CONFIG_NET_CLS_BPF)",
                      tried.error().message));
    }
  }
  if (auto clock = check_kernel_clock(); !clock) missing.push_back(clock.error().message);
  has_all = missing.empty();
  return missing;
}

std::vector<Capability> capability_report() {
  std::vector<Capability> report = {report_gate(), report_tcx(), report_reject()};
  std::ranges::move(queue_capabilities(), std::back_inserter(report));
  report.push_back(delay_line_capability());
  return report;
}

}  // namespace zq
