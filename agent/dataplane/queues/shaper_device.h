// The shaper's record of one shaping device, and functions that read the device's state from the kernel.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/delay_line/delay_line.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/queues/shaper.h"
#include "agent/dataplane/queues/shaper_numbers.h"

namespace zq {

struct ShapingDevice {
  struct Queue {
    QueueClass queue;
    ShaperNumbers numbers;
    bool in_tree = true;  // has an HTB class; user-space delay needs one only for a rate limit
  };

  Direction direction{};
  std::string device;
  unsigned index = 0;
  std::unique_ptr<DelayLine> line;  // set if the device is the delay line's TAP device
  std::vector<Queue> queues;
  std::vector<std::string> made;  // result of tree_of() after the last change
};

// Describes each of the device's qdiscs, classes and filters in one line of text (see gate/dump.h), sorted.
Result<std::vector<std::string>> tree_of(NetlinkSocket& socket, const ShapingDevice& shaping_device);

// Adds the counters of the device's queues to `states`.
Status add_states(NetlinkSocket& socket, const ShapingDevice& shaping_device, QueueStates& states);

// Returns the number of packets in the device's queues and its delay line.
Result<std::uint64_t> packets_inside(NetlinkSocket& socket, const ShapingDevice& shaping_device);

// Returns a message for each part of the device that has been changed or does not work.
Result<std::vector<std::string>> shaping_device_violations(NetlinkSocket& socket, const ShapingDevice& shaping_device,
                                                           int class_fd);

}  // namespace zq
