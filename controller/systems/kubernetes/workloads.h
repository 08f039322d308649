// Groups lists of Kubernetes objects into workloads, with their pods, Services and PodDisruptionBudgets. Does no I/O.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "controller/systems/kubernetes/label_selector.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::kubernetes {

// Returns the items of the collection at an API path, as Client::list() does.
using ListObjects = std::function<Result<nlohmann::json>(const std::string& path)>;

// Returns what controls a pod: the Deployment or Rollout behind its ReplicaSet, else its controller of any kind ("Node"
// for a static pod), else the pod itself, as kind "Pod".
[[nodiscard]] AppOwner owner_of(const nlohmann::json& pod);

// Returns whether a pod has neither ended nor been deleted. It may still wait for a node.
[[nodiscard]] bool is_live(const nlohmann::json& pod);

// Returns the number of pods that a Deployment, StatefulSet or DaemonSet should have.
[[nodiscard]] unsigned desired_pods(const nlohmann::json& controller);

// Returns whether a Service's selector matches a pod of its namespace with these labels.
[[nodiscard]] bool service_selects(const nlohmann::json& service, const LabelMap& labels);

// Returns whether a pod of the app's namespace is an instance of an app of the user: by the app's selector if it has
// one, and else by its owner.
[[nodiscard]] bool is_instance_of(const AppSpec& app, const AppOwner& owner, const LabelMap& labels);

// Returns the annotation zonequake/accept, with which the user says why an object need not survive. It may be empty.
[[nodiscard]] std::string accepted_risk_of(const nlohmann::json& object);

// Returns whether a Service, or an EndpointSlice of it, is that of the cluster's DNS.
[[nodiscard]] bool is_cluster_dns(const nlohmann::json& object);

// Arrays of objects, of one namespace or of several. Any of them may be left empty.
struct WorkloadObjects {
  nlohmann::json pods = {}, deployments = {}, stateful_sets = {}, daemon_sets = {}, services = {}, budgets = {};
};

// Lists them in a namespace, or in all if it is empty. Fails with the first error of `list`.
Result<WorkloadObjects> list_workload_objects(const ListObjects& list, const std::string& name_space,
                                              bool with_pods = true);

// The pods of one owner. All pointers lead into the WorkloadObjects, which must outlive it.
struct PodWorkload {
  std::string name_space;
  AppOwner owner;
  std::string name = {};  // of its [[app]]; unique in its namespace
  // The Deployment, StatefulSet or DaemonSet; null for other kinds.
  const nlohmann::json* controller = nullptr;
  unsigned desired = 0;                              // without `controller`, the number of its pods
  std::vector<const nlohmann::json*> pods = {};      // the live ones
  std::vector<const nlohmann::json*> services = {};  // that select any of its pods, or else its template
  std::vector<const nlohmann::json*> budgets = {};   // likewise

  // Returns its newest pod, or the controller's template if it has none.
  [[nodiscard]] const nlohmann::json& sample() const;
  // Returns accepted_risk_of() the controller, or else of the sample.
  [[nodiscard]] std::string accepted_risk() const;
};

// Returns the workloads, sorted by namespace and by the owner's name. Pods that run to completion (those of Jobs),
// static pods and workloads that are scaled to 0 are left out.
[[nodiscard]] std::vector<PodWorkload> find_workloads(const WorkloadObjects& objects);
std::vector<PodWorkload> find_workloads(WorkloadObjects&&) = delete;

}  // namespace zq::kubernetes
