// Refuses plans whose faults would break the controller itself, where it depends on the Kubernetes cluster under test.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct Plan;

// The pod that the controller runs in.
struct ControllerPod {
  std::string node = {};             // empty = unknown
  bool tolerates_node_loss = false;  // it is never evicted from a node that is unreachable or not ready
  bool is_selected = false;          // by a fault on pods
};

// What the controller and its connections to the agents depend on. By default, that is nothing in the cluster.
struct ControlPath {
  std::optional<ControllerPod> pod = {};
  // The connections pass through an API server, and then through each node's kubelet and container runtime.
  bool through_api = false;
  // The nodes that relay the API servers' connections to the kubelets (Konnectivity).
  std::set<std::string> relays = {};
  // The addresses and TCP ports at which the relays reach the control plane. Faults must exempt them. It has no value
  // if one is unknown, or if that would also spare the kubelets' heartbeats.
  std::optional<std::set<std::pair<IpAddress, std::uint16_t>>> tunnels = {};
  // The TCP ports that carry the connections between nodes. Faults must exempt them, because an agent cannot: the
  // address from which it sees the controller is not the one in the packets.
  std::set<std::uint16_t> ports = {};
};

// Fails with kRefused and the reason if a fault could evict or kill the controller's pod, partition it from the API
// that it observes, break the connections through the API server, or switch off all agents of a real cluster.
// It errs on the side of refusing.
Status check_control_path(const Cluster& cluster, const Plan& plan, const ControlPath& path);

}  // namespace zq
