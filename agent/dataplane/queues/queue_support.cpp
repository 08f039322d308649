// Tests the kernel's support for queues by creating them in a temporary network namespace.
#include "agent/dataplane/queues/queue_support.h"

#include <bpf/bpf.h>
#include <linux/bpf.h>

#include <cerrno>
#include <iterator>

#include "agent/dataplane/queues/htb.h"
#include "agent/dataplane/queues/shaper_numbers.h"
#include "agent/dataplane/queues/shaping_devices.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

// Returns the error message, or "" on success.
std::string reason(const Status& status) { return status ? "" : status.error().message; }

std::string missing(std::string_view module, const std::string& reason) {
  return reason.empty() ? "" : fmt::format("{} is not in this kernel ({})", module, reason);
}

Status try_shaping_device(NetlinkSocket& socket) {
  // Only the kernel's support is tested, so a BPF program that passes all packets stands in for the real one.
  const bpf_insn code[] = {{BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, -1}, {BPF_JMP | BPF_EXIT, 0, 0, 0, 0}};
  const UniqueFd program(bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "zq_try", "GPL", code, std::size(code), nullptr));
  if (!program) return fail_errno(errno, "cannot load a BPF program");
  ZQ_TRY(const ShapingExit exit, ShapingExit::make(program.get()));
  ZQ_TRY(const unsigned index, add_shaping_device(socket, kShapingDevice[0], exit));
  return bring_up(socket, index);
}

Status probe(QueueSupport& support) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  support.shaping_device = reason(try_shaping_device(socket));
  std::uint16_t id = 0;
  const auto try_queue = [&](const Impairment& impairment, bool split) {
    return reason(
        add_queue(socket, kLoopbackIndex, ++id, impairment, shaper_numbers(impairment, split), std::uint32_t{1} << 16));
  };
  Impairment rate;
  rate.rate_bps = 1'000'000;
  Impairment delay;
  delay.delay = std::chrono::milliseconds(2);
  Impairment jitter = delay;
  jitter.jitter = std::chrono::milliseconds(1);
  Impairment extras = jitter;
  extras.distribution = Distribution::kNormal;
  extras.delay_correlation = 0.1;
  for_each_field([&](const auto& field) {
    if (field.means == Means::kNetem) extras.*field.member = field.most / 10;
  });
  support.htb = reason(add_htb_root(socket, kLoopbackIndex));
  if (support.htb.empty()) support.htb = try_queue(rate, false);
  if (!support.htb.empty()) {
    support.tbf = support.netem = support.netem_extras = "not tried without HTB";
    return {};
  }
  support.tbf = try_queue(rate, true);
  support.netem = missing("sch_netem", try_queue(delay, false));
  if (support.netem.empty()) support.netem = missing("sch_fq", try_queue(jitter, false));
  support.netem_extras = support.netem.empty() ? try_queue(extras, false) : support.netem;
  return {};
}

constexpr const char* kRoot = "needs root or CAP_NET_ADMIN and CAP_SYS_ADMIN";

Capability report_queues(const QueueSupport& support) {
  if (support.shaping_device.empty()) return {capability::kQueues, true, "macvlan and TAP devices for traffic shaping"};
  return {capability::kQueues, false,
          fmt::format("{}: no rate limit, delay, corruption or reordering on this node ({}, and a kernel "
                      "with CONFIG_MACVLAN and CONFIG_TUN)",
                      support.shaping_device, kRoot)};
}

Capability report_htb(const QueueSupport& support) {
  if (!support.htb.empty()) {
    return {capability::kHtb, false,
            fmt::format("{}: no rate limit, delay, corruption or reordering on this node ({}, and a "
                        "kernel with CONFIG_NET_SCH_HTB)",
                        support.htb, kRoot)};
  }
  if (!support.tbf.empty()) {
    return {capability::kHtb, true,
            fmt::format("rate limits, in bursts of up to 64 KiB of offloaded packets ({}; segmenting "
                        "them needs CONFIG_NET_SCH_TBF)",
                        support.tbf)};
  }
  return {capability::kHtb, true, "rate limits from 8 kbit/s to 100 Gbit/s"};
}

Capability report_netem(const QueueSupport& support) {
  if (support.netem.empty() && support.netem_extras.empty()) {
    return {capability::kNetem, true,
            "delay and jitter at the sender or the receiver, any distribution, corruption, reordering"};
  }
  if (support.netem.empty()) {
    return {capability::kNetem, false,
            fmt::format("sch_netem supports delay, but neither corruption nor reordering ({})", support.netem_extras)};
  }
  return {capability::kNetem, false,
          fmt::format("{}: delay only at the sender, in user space; no corruption, no reordering, "
                      "no delay on the receiving side",
                      support.netem)};
}

}  // namespace

QueueSupport probe_queue_support() {
  QueueSupport support;
  const Status done = in_new_netns([&] { return probe(support); });
  if (!done) {
    support.shaping_device = support.htb = support.tbf = support.netem = support.netem_extras = done.error().message;
  }
  return support;
}

std::vector<Capability> queue_capabilities() {
  const QueueSupport support = probe_queue_support();
  return {report_queues(support), report_htb(support), report_netem(support)};
}

}  // namespace zq
