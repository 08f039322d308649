// The shaper owns the queues that delay, corrupt, reorder and rate-limit packets for the gate (our BPF filter). Each
// direction has a shaping device (shaping_devices.h) with an HTB tree (htb.h) that has one class per QueueClass. On
// kernels without netem, packets to be delayed at egress go to a TAP device with its own tree, and the delay line
// (a queue in user space, delay_line.h) replaces netem.
//
// The gate writes the class id into a packet's tc_index (gate_shared.h) and redirects the packet to the device in
// zq_shaping_devs. There zq_class selects the HTB class. Afterwards zq_leave_shaper returns the packet to its original
// device, where the gate sees it a second time and all other filters see it for the first time.
//
// Ownership: a Shaper owns its devices. The destructor removes them without draining the queues.
// Threading: use it from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/queues/queue_support.h"
#include "agent/dataplane/queues/shaper_numbers.h"
#include "agent/dataplane/queues/shaping_devices.h"
#include "agent/os/unique_fd.h"

namespace zq {

// The descriptors of the gate's BPF programs and maps that the shaper uses.
struct ShaperPrograms {
  int class_fd = -1;
  int leave_fd = -1;
  int shaping_devices_map_fd = -1;  // zq_shaping_devs: the device of each direction
  int jitters_map_fd = -1;          // zq_jitters: the jitter settings of each queue
  // BPF map zq_line, which holds the heartbeat of the delay line (the user-space delay queue); -1 = none.
  int liveness_map_fd = -1;
};

// The settings and counters of a queue. See QueueEvidence in agent.proto.
struct QueueState : ShaperNumbers {
  QueueClass queue;
  std::string shaping_device;  // "netem", "fq", "htb", "delay-line"
  std::uint64_t sent_packets = 0, sent_bytes = 0;
  std::uint64_t dropped_packets = 0;  // dropped unintentionally by the queue
  std::uint64_t excess_packets = 0;   // dropped intentionally by the rate limit
  std::uint64_t backlog_packets = 0;
  std::uint64_t discarded_packets = 0;  // still queued when the queue was removed
};

using QueueStates = std::map<std::uint16_t, QueueState>;  // by class id

class DelayLine;
struct ShapingDevice;

// Returns a quarter of the machine's memory in bytes, which is the default limit for queued packets.
[[nodiscard]] std::uint64_t quarter_of_memory();

class Shaper {
 public:
  // Returns a shaper that is bound to the calling thread's network namespace and has no devices yet. The caller's
  // descriptors must outlive it. `most_memory` is the limit in bytes for all queued packets together.
  static Result<Shaper> make(const std::vector<Uplink>& uplinks, const ShaperPrograms& programs,
                             std::uint64_t most_memory = quarter_of_memory());

  Shaper(Shaper&&) noexcept;
  Shaper& operator=(Shaper&&) = delete;
  ~Shaper();

  // Creates the classes and the shaping devices that they need, without affecting other traffic. Classes of earlier
  // calls remain until remove(), so that they can drain, and their ids must keep their meaning. Fails with kRefused and
  // the name of the feature if the kernel lacks one.
  Status prepare(const std::vector<QueueClass>& classes);

  // Adds a device that leads to peers. Fails with kRefused while the user-space delay line runs, which cannot add any.
  Status add_uplink(const Uplink& uplink);

  [[nodiscard]] Result<std::vector<QueueState>> state() const;
  // Returns the reasons why the queues cannot be trusted: a filter, qdisc or device is gone, the delay line has
  // stalled, or the memory limit is exceeded.
  [[nodiscard]] Result<std::vector<std::string>> violations() const;

  // Waits up to `time_limit` for the queues to drain, then removes everything. Remaining packets are discarded and
  // counted, and state() keeps returning the final counters. Idempotent.
  Status remove(Nanos time_limit);

 private:
  Shaper(NetlinkSocket socket, UniqueFd netns, std::vector<Uplink> uplinks, const ShaperPrograms& programs,
         std::uint64_t most_memory);
  [[nodiscard]] Status check_possible(const QueueClass& queue) const;
  Status prepare_direction(Direction direction, const std::vector<QueueClass>& fresh);
  Result<ShapingDevice> make_shaping_device(Direction direction, bool with_line);
  Result<std::unique_ptr<DelayLine>> start_line();
  Status add_queues(ShapingDevice& shaping_device, const std::vector<QueueClass>& queues);
  Status inspect_uplinks();
  Status make_exit();
  [[nodiscard]] Status send_to(Direction direction, std::uint32_t shaping_device) const;
  [[nodiscard]] Result<QueueStates> states() const;
  Status wait_until_empty(Nanos time_limit);
  Status remove_shaping_device(ShapingDevice& shaping_device);
  Status remove_exit();

  mutable NetlinkSocket socket_;
  UniqueFd netns_;
  std::vector<Uplink> uplinks_;
  ShaperPrograms programs_;
  std::uint64_t most_memory_;
  std::optional<QueueSupport> support_;
  std::uint32_t largest_frame_ = 0;
  std::string odd_uplink_;  // a non-Ethernet interface, if any; prevents ingress queueing
  std::unique_ptr<ShapingExit> exit_;
  std::vector<QueueClass> known_;
  // Packets go to the last device of their direction. Earlier devices remain so that they can drain.
  std::vector<ShapingDevice> shaping_devices_;
  QueueStates last_states_;  // final counters of removed devices
};

}  // namespace zq
