// Resolves the pods and Services that faults name, from what the Kubernetes API has reported.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// A pod that is assigned to a node.
struct SelectedPod {
  std::string name;  // "NAMESPACE/NAME"
  std::string uid;   // as the node knows it, which for a static pod differs from the API's
  std::string node;
  std::vector<IpAddress> addresses = {};
  bool runs = true;
  bool ends = false;  // finished or being deleted, so its addresses may be another pod's by now
  bool host_network = false;
  bool control_plane = false;
  bool is_ours = false;  // it runs an agent or this controller
};
using SelectedPods = std::map<PodSelector, std::vector<SelectedPod>>;

struct ServicePort {
  std::string name_space;
  std::uint8_t protocol = 0;  // IPPROTO_*
  std::uint16_t port = 0, target = 0;
  bool operator==(const ServicePort&) const = default;
};

// Where the pods of a Kubernetes cluster run, or the instances of a scheduler with groups.
struct PodPlacement {
  struct Pod {
    std::string name_space, name;           // in a group, "NAME_SPACE/NAME" is the path of its app
    std::optional<double> toleration = {};  // seconds for which it may stay on a lost node; empty = for ever
    bool is_app = false;                    // an instance of an [[app]] other than a DaemonSet, which is everywhere
    bool may_serve_others = false;  // it is no pod of a Job, and not tied to its node as static and DaemonSet pods are
    // Seconds of a loss after which health checks from the scheduler's leader can have it killed; empty = never.
    std::optional<double> killed_after = {};
    std::string socket_owner = {};  // see results/records/connections.h; empty = unknown
    std::string workload = {};      // a key of `workloads`; empty if it belongs to none, like the pod of a Job
    bool is_ready = true;
    std::vector<IpAddress> addresses = {};  // its own, so none if it uses its host's network
  };
  struct Workload {
    std::size_t instances = 0;    // also the members that are on no host just now
    bool needs_majority = false;  // it may be a quorum
    bool is_tested = false;
    bool is_name_server = false;
  };
  // A Node object.
  struct Host {
    std::string name;
    std::string zone = {};            // its label, which may differ from the name in the cluster file
    std::optional<NodeId> node = {};  // empty if the cluster file does not list it as a node
    bool is_ready = true;
    std::vector<Pod> pods = {};  // without the agents, and those that have ended or are being deleted
  };
  std::vector<Host> hosts = {};
  std::string incomplete = {};                     // why only the pods of the apps' namespaces are known
  bool detection_is_assumed = false;               // the bound unreachable_min rests on a default
  std::map<std::string, Workload> workloads = {};  // by "NAME_SPACE/NAME"

  [[nodiscard]] NodeSet app_nodes() const;  // those with a pod for which `is_app` holds
};

// Empty for an offline plan, which assumes that every node runs selected pods.
struct PodReading {
  SelectedPods pods = {};
  std::vector<ServicePort> services = {};
  std::optional<PodPlacement> placement = {};
};

// Returns the distinct pod selectors of the network faults. Scope::pod_set is 1 + an index into this list.
[[nodiscard]] std::vector<PodSelector> pod_sets_of(const Experiment& experiment);

// Returns the distinct namespaces of the cluster's apps.
[[nodiscard]] std::vector<std::string> app_namespaces(const Cluster& cluster);

// Returns the namespaces whose Services the fault's ports may name: its own, or else those of the cluster's apps.
[[nodiscard]] std::vector<std::string> service_namespaces(const Cluster& cluster, const Fault& fault);

// Returns whether one of the pods is a member of the system.
[[nodiscard]] bool has_member_of(const SystemSpec& system, const std::vector<SelectedPod>& pods);

// Returns the pod's node. Fails with kRefused if the gates cannot tell the pod's packets from others.
Result<NodeId> node_of_filtered_pod(const Cluster& cluster, const SelectedPod& pod);

// Returns a network fault's scope with its set of pods, and with the target ports of the Services whose ports it names.
// Fails with kInput if it selects no pod, or like node_of_filtered_pod().
Result<Scope> resolve_scope(const Cluster& cluster, const Experiment& experiment, const PodReading& reading,
                            const Fault& fault);

}  // namespace zq
