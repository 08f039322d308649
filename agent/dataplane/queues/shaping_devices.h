// Creates and finds the shaping devices. A shaping device is a macvlan whose root qdisc holds the queues. Its parent is
// the exit device, a TAP device that is never read: a BPF program on its egress returns each dequeued packet to its
// original device. All of this runs in the sending context, which preserves packet order. The devices are removed when
// the process that owns the TAP device exits.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/netlink/tap.h"
#include "agent/os/unique_fd.h"

namespace zq {

inline constexpr const char* kShapingDevice[] = {"zq-egress", "zq-ingress"};  // by Direction
inline constexpr const char* kLineDevice = "zq-line";                         // the delay line's TAP
inline constexpr const char* kExitDevice = "zq-exit";

class ShapingExit {
 public:
  // Creates the exit device in the calling thread's network namespace. `program_fd` is the program that returns
  // packets.
  static Result<ShapingExit> make(int program_fd);

  [[nodiscard]] unsigned index() const { return tap_.index(); }
  // Returns the reasons, if any, why packets cannot return to their original device.
  [[nodiscard]] Result<std::vector<std::string>> violations(NetlinkSocket& socket) const;

 private:
  ShapingExit(Tap tap, UniqueFd link) : tap_(std::move(tap)), link_(std::move(link)) {}

  Tap tap_;
  UniqueFd link_;  // the tcx link; unset if the program is a clsact filter
};

// Creates a shaping device, down and without a root qdisc, and returns its index.
Result<unsigned> add_shaping_device(NetlinkSocket& socket, const std::string& name, const ShapingExit& exit);
// Brings a device up without generating an IPv6 address for it.
Status bring_up(NetlinkSocket& socket, unsigned index);
// Removes a device and drops its queued packets. Returns false if it did not exist.
Result<bool> remove_link(NetlinkSocket& socket, unsigned index);

// Return whether a device belongs to the shaper, judging by its name or by its name and kind.
[[nodiscard]] bool is_shaping_device_name(const std::string& name);
[[nodiscard]] bool is_shaping_device(const Link& link);

// Returns the number of packets in the device's queues, or 0 if the device is gone.
Result<std::uint64_t> shaping_device_backlog(NetlinkSocket& socket, unsigned index);
// Returns an estimate of the kernel memory, in bytes, that the device's queued packets use.
Result<std::uint64_t> shaping_device_memory(NetlinkSocket& socket, unsigned index);

}  // namespace zq
