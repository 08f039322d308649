// Loses single messages at a store in a copy. Two BPF programs on the store's cgroup see each segment of its
// connections, so no proxy stands between it and its clients, and the connections that a pool has already opened count
// too. They end with the object or its process.
#pragma once

#include <memory>

#include "controller/run/cuts/message_gate.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::compose {

// See FailoverMeans::open_gate(). The cluster must outlive the result.
Result<std::unique_ptr<MessageGate>> open_message_gate(const Cluster& cluster, const Node& store);

}  // namespace zq::compose
