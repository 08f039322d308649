// The systemd unit of a system on one node, and whether a boot would start it.
#pragma once

#include <optional>
#include <string>

#include "experiments/format/cluster/cluster.h"

namespace zq {

struct BootUnit {
  NodeId node = 0;
  std::string name;
  bool is_default = false;          // the cluster file does not name it, so the node may have no such unit
  std::optional<bool> starts = {};  // unset if the node's agent did not report it
};

}  // namespace zq
