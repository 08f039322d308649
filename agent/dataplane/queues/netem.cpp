#include "agent/dataplane/queues/netem.h"

#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#include <algorithm>

#include "agent/dataplane/bpf/gate_shared.h"

namespace zq {

Nanos longest_hold(const Impairment& impairment) {
  if (impairment.jitter == Nanos{0}) return impairment.delay;
  const std::vector<std::int16_t>& table = delay_table(impairment);
  if (table.empty()) return impairment.delay + impairment.jitter;
  const double largest = *std::ranges::max_element(table);
  return impairment.delay + from_seconds(to_seconds(impairment.jitter) * std::max(largest, 0.0) / 8192);
}

NetlinkAnswer add_netem(NetlinkSocket& socket, unsigned index, const QueueQdisc& qdisc, const Impairment& impairment,
                        const ShaperNumbers& numbers) {
  const Nanos delay = numbers.fq ? Nanos{0} : impairment.delay;
  const Nanos jitter = numbers.fq ? Nanos{0} : impairment.jitter;
  tc_netem_qopt options{};
  options.limit = numbers.limit_packets;
  // netem ignores the share of reordered packets unless there is a gap.
  options.gap = impairment.reorder > 0 ? 1 : 0;
  return add_qdisc(socket, index, qdisc, [&](NetlinkMessage& message) {
    // netem's options are a structure followed by attributes, not a plain nest. Delays are in the
    // 64-bit attributes only.
    message.nest(TCA_OPTIONS, [&](NetlinkMessage& nest) {
      nest.header(options)
          .put(TCA_NETEM_LATENCY64, std::int64_t{delay.count()})
          .put(TCA_NETEM_JITTER64, std::int64_t{jitter.count()});
      if (jitter > Nanos{0} && impairment.delay_correlation > 0) {
        nest.put(TCA_NETEM_CORR, tc_netem_corr{random_threshold(impairment.delay_correlation), 0, 0});
      }
      if (impairment.reorder > 0) {
        nest.put(TCA_NETEM_REORDER, tc_netem_reorder{random_threshold(impairment.reorder), 0});
      }
      if (impairment.corrupt > 0) {
        nest.put(TCA_NETEM_CORRUPT, tc_netem_corrupt{random_threshold(impairment.corrupt), 0});
      }
      const std::vector<std::int16_t>& table = delay_table(impairment);
      if (jitter > Nanos{0} && !table.empty()) {
        nest.put_bytes(TCA_NETEM_DELAY_DIST, table.data(), table.size() * sizeof table[0]);
      }
    });
  });
}

NetlinkAnswer add_fq(NetlinkSocket& socket, unsigned index, const QueueQdisc& qdisc, const ShaperNumbers& numbers) {
  // fq drops packets whose departure time is more than `horizon` away. It is generous because a packet may have to wait
  // behind those of an earlier fault with a longer delay.
  constexpr std::chrono::microseconds horizon = std::chrono::minutes(10);
  return add_qdisc(socket, index, qdisc, [&](NetlinkMessage& message) {
    message.nest(TCA_OPTIONS, [&](NetlinkMessage& nest) {
      nest.put(TCA_FQ_PLIMIT, numbers.limit_packets)
          .put(TCA_FQ_FLOW_PLIMIT, numbers.limit_packets)
          .put(TCA_FQ_ORPHAN_MASK, std::uint32_t{ZQ_FLOWS - 1})
          .put(TCA_FQ_RATE_ENABLE, std::uint32_t{0})
          .put(TCA_FQ_TIMER_SLACK, std::uint32_t{0})
          .put(TCA_FQ_HORIZON, static_cast<std::uint32_t>(horizon.count()));
    });
  });
}

}  // namespace zq
