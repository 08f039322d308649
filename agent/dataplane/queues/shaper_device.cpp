#include "agent/dataplane/queues/shaper_device.h"

#include <linux/pkt_sched.h>
#include <net/if.h>

#include <algorithm>
#include <iterator>
#include <map>

#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/queues/htb.h"
#include "agent/dataplane/queues/shaping_devices.h"

namespace zq {
namespace {

using CountsByHandle = std::map<std::uint32_t, TcCounts>;

QueueState empty_state(const ShapingDevice& shaping_device, const ShapingDevice::Queue& queue) {
  const bool delayed = queue.queue.impairment.delay > Nanos{0};
  const char* kind = queue.numbers.fq                 ? "fq"
                     : queue.numbers.netem            ? "netem"
                     : shaping_device.line && delayed ? "delay-line"
                                                      : "htb";
  return {queue.numbers, queue.queue, kind};
}

// The kernel's counters. Qdiscs are read twice, so that a child's value in `later` is never older than its parent's.
struct Counts {
  CountsByHandle classes;
  CountsByHandle qdiscs;  // first read
  CountsByHandle later;   // second read
};

Result<CountsByHandle> count_qdiscs(NetlinkSocket& socket, unsigned index) {
  CountsByHandle counts;
  ZQ_TRY(const auto qdiscs, list_qdiscs(socket));
  for (const TcObject& qdisc : qdiscs) {
    if (qdisc.index == index) counts[qdisc.handle] = qdisc.counts;
  }
  return counts;
}

Result<Counts> count(NetlinkSocket& socket, unsigned index) {
  Counts counts;
  ZQ_TRY(const auto classes, list_classes(socket, index));
  for (const TcObject& tc_class : classes) counts.classes[tc_class.handle] = tc_class.counts;
  ZQ_TRY(counts.qdiscs, count_qdiscs(socket, index));
  ZQ_TRY(counts.later, count_qdiscs(socket, index));
  return counts;
}

// Adds a queue's drops to `state`. The kernel counts a drop in the qdisc where it happens and in all of its ancestors.
void add_drops(const ShapingDevice::Queue& queue, const Counts& counts, QueueState& state) {
  const auto dropped = [](const CountsByHandle& in, std::uint32_t handle) {
    const auto found = in.find(handle);
    return found == in.end() ? 0 : found->second.dropped;
  };
  std::uint64_t in_tbf = 0;
  std::uint64_t in_netem = 0;
  std::uint64_t in_fifo = 0;
  std::uint64_t in_fq = 0;
  for (const QueueQdisc& qdisc : queue_qdiscs(queue.queue.id, queue.numbers)) {
    if (qdisc.kind == "tbf") in_tbf = dropped(counts.qdiscs, qdisc.handle);
    if (qdisc.kind == "netem") in_netem = dropped(counts.later, qdisc.handle);
    if (qdisc.kind == "bfifo") in_fifo = dropped(counts.later, qdisc.handle);
    if (qdisc.kind == "fq") in_fq = dropped(counts.later, qdisc.handle);
  }
  if (queue.numbers.buffer_bytes == 0) {
    state.dropped_packets += in_netem + in_fq;
    return;
  }
  // The packet limits of netem and fq are sized for the fault's rate limit, so their overflows count as intended drops.
  const std::uint64_t excess = queue.numbers.netem ? in_netem : in_fifo;
  state.excess_packets += excess + in_fq;
  // TBF itself drops packets that exceed the MTU that the uplinks had when the queue was created.
  state.dropped_packets += in_tbf - std::min(in_tbf, excess);
}

// Returns a line of tree_of() without its options, such as "qdisc zq-egress netem handle 2001:0 parent 7a71:1".
std::string without_options(const std::string& line) { return line.substr(0, line.find(" options")); }

}  // namespace

Result<std::vector<std::string>> tree_of(NetlinkSocket& socket, const ShapingDevice& shaping_device) {
  ZQ_TRY(const auto qdiscs, list_qdiscs(socket));
  ZQ_TRY(auto lines, queue_lines(socket, shaping_device.index, shaping_device.device, qdiscs));
  std::ranges::sort(lines);
  return lines;
}

Status add_states(NetlinkSocket& socket, const ShapingDevice& shaping_device, QueueStates& states) {
  ZQ_TRY(const Counts counts, count(socket, shaping_device.index));
  std::map<std::uint16_t, DelayLine::ClassCount> in_line;
  if (shaping_device.line) {
    for (const DelayLine::ClassCount& count : shaping_device.line->class_counts()) in_line[count.id] = count;
  }
  for (const ShapingDevice::Queue& queue : shaping_device.queues) {
    const std::uint16_t id = queue.queue.id;
    QueueState& state = states.try_emplace(id, empty_state(shaping_device, queue)).first->second;
    TcCounts own;
    if (queue.in_tree) {
      // A queue may have two HTB classes in series. Take the sent counters from the last, and sum the backlog over all.
      for (const std::uint32_t handle : queue_classes(id, queue.numbers)) {
        const std::uint64_t waiting = own.backlog_packets;
        const auto found = counts.classes.find(handle);
        if (found != counts.classes.end()) own = found->second;
        own.backlog_packets += waiting;
      }
      add_drops(queue, counts, state);
    }
    if (shaping_device.line) {
      // Packets pass the delay line (a user-space queue) after the qdiscs, so its counters show what was really sent.
      own.packets = in_line[id].forwarded_packets;
      own.bytes = in_line[id].forwarded_bytes;
      own.backlog_packets += in_line[id].held_packets;
    }
    state.sent_packets += own.packets;
    state.sent_bytes += own.bytes;
    state.backlog_packets += own.backlog_packets;
  }
  return {};
}

Result<std::uint64_t> packets_inside(NetlinkSocket& socket, const ShapingDevice& shaping_device) {
  // Read the queues in the order in which packets pass them, so that no packet in transit is missed.
  ZQ_TRY(const std::uint64_t in_device, shaping_device_backlog(socket, shaping_device.index));
  if (!shaping_device.line) return in_device;
  shaping_device.line->catch_up();
  return in_device + shaping_device.line->stats().held_packets;
}

Result<std::vector<std::string>> shaping_device_violations(NetlinkSocket& socket, const ShapingDevice& shaping_device,
                                                           int class_fd) {
  std::vector<std::string> found;
  ZQ_TRY(const auto links, list_links(socket));
  const Link* link = find_link(links, shaping_device.index);
  if (link == nullptr) return std::vector{fmt::format("device {} went away", shaping_device.device)};
  if ((link->flags & IFF_UP) == 0) found.push_back(fmt::format("device {} is down", shaping_device.device));
  ZQ_TRY(const auto now, tree_of(socket, shaping_device));
  std::vector<std::string> gone;
  std::vector<std::string> come;
  std::ranges::set_difference(shaping_device.made, now, std::back_inserter(gone));
  std::ranges::set_difference(now, shaping_device.made, std::back_inserter(come));
  for (const std::string& line : gone) {
    found.push_back(fmt::format("{}: removed or changed: {}", shaping_device.device, without_options(line)));
  }
  for (const std::string& line : come) {
    found.push_back(fmt::format("{}: added or changed: {}", shaping_device.device, without_options(line)));
  }
  // The text from tree_of() omits the BPF program ids of zonequake's tc filters, so compare those separately.
  ZQ_TRY(const std::uint32_t program, program_id(class_fd));
  ZQ_TRY(const auto filters, list_filters(socket, shaping_device.index, ZQ_SHAPING_MAJOR));
  for (const TcObject& filter : filters) {
    if (is_own_filter(filter) && as_bpf_filter(filter)->program_id != program) {
      found.push_back(
          fmt::format("{}: the tc filter that assigns packets to queues runs another program", shaping_device.device));
    }
  }
  if (shaping_device.line) {
    // After a stall of the whole machine, the delay line's thread may just not have run yet, so let it catch up first.
    if (!shaping_device.line->stats().serving) shaping_device.line->catch_up();
    const DelayLineStats stats = shaping_device.line->stats();
    if (!stats.serving) found.push_back(shaping_device.device + ": the delay line stalled");
    if (const std::uint64_t lost = stats.overflowed + stats.send_errors; lost > 0) {
      found.push_back(
          fmt::format("{}: the user-space delay queue lost {} packets ({} refused by the outgoing interface)",
                      shaping_device.device, lost, stats.send_errors));
    }
  }
  return found;
}

}  // namespace zq
