// Finds the differences between a cluster file and the live cluster. Does no I/O.
#pragma once

#include <string>
#include <vector>

#include "controller/inspect/roll_call.h"
#include "controller/plan/addresses/address_map.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct Drift {
  std::string kind;  // "added", "removed", "zone", "region", "address", "silent" (no reply)
  std::string node;  // node name from the file, else as the system reports it
  std::string text;  // message, with the position in the file if there is one
};

// Returns the differences. An address in the file that no node reports is ignored: it may be NATed or a VM's.
[[nodiscard]] std::vector<Drift> find_drift(const Cluster& cluster, const RollCall& roll, const Attribution& reported);

}  // namespace zq
