// What one API server reports about the cluster, and whether that is up to date.
#pragma once

#include <map>
#include <string>

#include "controller/systems/kubernetes/objects.h"

namespace zq::kubernetes {

// The objects of a namespace that has apps. All its apps share these watches.
struct NamespaceView {
  Collection<PodState> pods;
  Collection<ControllerState> replica_sets;
  Collection<EndpointSliceState> slices;
  Collection<ServiceState> services;
  std::map<std::string, Collection<ControllerState>> controllers;  // by kind: only those that own one of the apps
  std::optional<Collection<LeaseState>> leases;                    // only if an app has any
  std::map<std::string, MonoTime> renewed_at;                      // when each of them was seen to change
};

// The counts follow each event, so that no report has to go through all pods.
struct AppView {
  // The app's pods on one node that have not ended.
  struct OnNode {
    std::map<std::string, int> in_state;
    int ready_endpoints = 0, with_address = 0, starting = 0;
    std::map<std::string, int> ready_behind;  // by Service: its endpoints whose pods are ready too
    double restarts = 0;
    std::map<std::string, bool> unqueried;  // the pods with an address and no query, and whether they run
    std::set<std::string> changed;          // pods with a query that the node's agent may not have yet
  };
  struct Endpoint {
    std::map<std::string, int> ready_in;  // by Service: the number of slices, which is never 0
    OnNode* node = nullptr;               // null unless it is a pod of the app
    bool is_ready = false;                // the pod itself; a Service may publish addresses that are not

    void add_to_node(int sign) const;
  };

  AppSpec spec;
  const NamespaceView* space = nullptr;
  std::map<std::string, OnNode> nodes;        // by name; entries are never removed
  std::map<std::string, Endpoint> endpoints;  // by the pod's UID
  int unschedulable = 0, live = 0, blocked_sets = 0, sets = 0, desired_by_sets = 0;
  std::optional<int> live_at_first;  // in the first complete list

  [[nodiscard]] bool owns(const AppOwner& owner, const LabelMap& labels) const;
  // These are the Collection::Count of the namespace's collections.
  void count_pod(const PodState& pod, int sign);
  void count_slice(const EndpointSliceState& slice, int sign);
  void count_set(const ControllerState& set, int sign);
  // Returns the URL of a Service that has one of the pods as a ready endpoint, or an empty string.
  [[nodiscard]] std::string service_url() const;
  // Returns the node of the pod that holds the Lease and has renewed it in time, or an empty string.
  [[nodiscard]] std::string node_with_lease(const std::string& name, MonoTime now) const;
  // Returns how many pods it should have, as last seen. An operator's own objects are not watched, so for those it is
  // the number of pods that it had at first.
  [[nodiscard]] std::optional<double> desired() const;
};

// The watches of an API server that has lost etcd's quorum stay open and silent, and its cache answers with old data
// for minutes. The collections therefore count only while a read that needs the quorum succeeds. After such a read has
// failed, they must be listed again, because the cache may recover later than the reads do.
struct ApiView {
  enum class Quorum { kUnknown, kReached, kLost };

  Collection<NodeState> nodes;
  Collection<LeaseState> node_leases;
  std::map<std::string, NamespaceView> namespaces;
  std::map<std::string, AppView> apps;  // they point into `namespaces`
  Quorum quorum = Quorum::kUnknown;
  bool must_relist = false;

  // Takes the result of a GET of the controller-manager's lease. Returns true if the streams must be restarted now.
  bool take_quorum_read(const zonequake::Observation& seen);

  template <class Object>
  [[nodiscard]] bool is_fresh(const Collection<Object>& collection) const {
    return quorum == Quorum::kReached && collection.is_current();
  }
  [[nodiscard]] bool is_fresh(const NamespaceView& space) const;
};

// Returns 1 if a request to an API server succeeded, and 0 if the server is down, hangs or reports an error of its own.
// Returns nullopt if it rejected the request, for example because of its credentials or a rate limit.
[[nodiscard]] std::optional<double> is_served(const zonequake::Observation& seen);

}  // namespace zq::kubernetes
