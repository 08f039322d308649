// Evidence from a system under test that one node received a message from another.
#pragma once

#include "agent/base/time.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// A system reported that a message from one node reached another between two instants on the controller's clock. An
// unchanged state, such as a member still listed as healthy, is not a contact: the system's view may be stale.
struct Contact {
  NodeId from = 0, to = 0;
  MonoTime after{}, before{};
};

}  // namespace zq
