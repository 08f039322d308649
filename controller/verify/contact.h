// Evidence from a system that one node heard from another.
#pragma once

#include "agent/base/time.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// A system reported that a message of one node reached another between two instants on the controller's clock.
// A state that merely stays as it was, like a member that is still listed as healthy, is no contact: it may be a
// stale view, which is a finding about the system.
struct Contact {
  NodeId from = 0, to = 0;
  MonoTime after{}, before{};
};

}  // namespace zq
