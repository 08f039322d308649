// Builds the qdisc tree of a shaping device: an HTB root with one class per QueueClass. Each class has those of the
// following qdiscs that it needs, from the top down:
//    TBF    segments offloaded units into frames, without limiting the rate
//    netem  delays, corrupts and reorders
//    bfifo  buffers packets for the rate limit
// Packets with order-preserving jitter first wait in a separate class, where an fq qdisc delays them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/queues/shaper.h"
#include "agent/dataplane/queues/shaper_numbers.h"

namespace zq {

// Adds an HTB root that passes unclassified packets directly. The device must not have a configured root qdisc.
Status add_htb_root(NetlinkSocket& socket, unsigned index);

// Identifies one qdisc of a queue.
struct QueueQdisc {
  std::string kind;
  std::uint32_t handle = 0;
  std::uint32_t parent = 0;
};
[[nodiscard]] std::uint32_t class_handle(std::uint16_t id);
// Returns the class handles of a queue, in the order in which packets pass them.
[[nodiscard]] std::vector<std::uint32_t> queue_classes(std::uint16_t id, const ShaperNumbers& numbers);
[[nodiscard]] std::vector<QueueQdisc> queue_qdiscs(std::uint16_t id, const ShaperNumbers& numbers);

// Adds the classes and qdiscs of a queue. `largest_frame` is the size in bytes, with headers, of the largest frame that
// is not an offloaded unit.
Status add_queue(NetlinkSocket& socket, unsigned index, std::uint16_t id, const Impairment& impairment,
                 const ShaperNumbers& numbers, std::uint32_t largest_frame);

// Adds a qdisc that must not exist yet. `fill` writes TCA_OPTIONS.
NetlinkAnswer add_qdisc(NetlinkSocket& socket, unsigned index, const QueueQdisc& qdisc,
                        const std::function<void(NetlinkMessage&)>& fill);

}  // namespace zq
