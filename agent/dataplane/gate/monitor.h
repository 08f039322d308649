// Watches netlink notifications about the gate's devices, so that the agent can call Gate::violations() as soon as
// something changes. It also records filters that were added and removed again between two checks.
#pragma once

#include <netlink/socket.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/os/unique_fd.h"

namespace zq {

// The devices that a monitor watches, and the findings from their notifications.
struct HookWatch {
  std::vector<Uplink> uplinks;
  bool judges_filters = true;
  std::vector<std::string> violations;
  // The device, parent and handle of each filter that follows the gate within its priority. It keeps that place when
  // it is replaced, as Cilium's is.
  std::set<std::tuple<unsigned, std::uint32_t, std::uint32_t>> behind;
  std::set<unsigned> shaping_devices;  // indexes of the shaper's devices
  bool changed = false;                // since the last relevant_change()
};

// Detects changes that other programs make to the gate's devices in the calling thread's namespace. Open it after the
// gate is attached and close it before the queues are removed, or it reports the agent's own changes. Not thread-safe.
class FilterMonitor {
 public:
  // Starts watching. Pass Gate::is_filter() as `gate_is_filter`: other filters cannot affect a gate that uses tcx.
  static Result<FilterMonitor> open(const std::vector<Uplink>& uplinks, bool gate_is_filter);

  // Watches another device of the calling thread's namespace. The gate must already be attached to it.
  Status add(const Uplink& uplink);

  // Returns a descriptor that becomes readable when relevant_change() may return true.
  [[nodiscard]] int fd() const;
  // Returns whether an uplink or shaping device, or one of its filters or qdiscs, has changed since the last call, or
  // the kernel has dropped notifications. Never blocks.
  Result<bool> relevant_change();
  // Returns each filter that was placed before the gate and each gate filter that was removed or replaced, as read by
  // relevant_change() so far, even if the change was reverted. Filters in shared blocks are not listed; only
  // relevant_change() reports them.
  [[nodiscard]] const std::vector<std::string>& violations() const { return watch_.violations; }

 private:
  FilterMonitor() = default;

  std::unique_ptr<nl_sock, FreedBy<nl_socket_free>> socket_;
  HookWatch watch_;
};

}  // namespace zq
