// What one API server reports about the cluster, and whether that is up to date.
#pragma once

#include <map>
#include <string>

#include "controller/systems/kubernetes/objects.h"

namespace zq::kubernetes {

// The counts follow each event, so that no report has to go through all pods.
struct AppView {
  // The app's pods on one node that have not ended.
  struct OnNode {
    std::map<std::string, int> in_state;
    int ready_endpoints = 0, with_address = 0;
    int without_query = 0;          // of those with an address
    std::set<std::string> changed;  // pods with a query that the node's agent may not have yet
  };
  struct Endpoint {
    int ready_in = 0;        // the number of slices
    OnNode* node = nullptr;  // null unless it is a pod of the app
  };

  Collection<PodState> pods;
  Collection<ReplicaSetState> replica_sets;
  // These two have all objects of the app's namespace.
  Collection<EndpointSliceState> slices;
  Collection<ServiceState> services;

  std::map<std::string, OnNode> nodes;        // by name; entries are never removed
  std::map<std::string, Endpoint> endpoints;  // by the pod's UID
  int unschedulable = 0;

  // These are the Collection::Count of `pods` and `slices`.
  void count_pod(const PodState& pod, int sign);
  void count_slice(const EndpointSliceState& slice, int sign);
  // Returns the URL of a Service that has one of the pods as a ready endpoint, or an empty string.
  [[nodiscard]] std::string service_url() const;
};

// The watches of an API server that has lost etcd's quorum stay open and silent, and its cache answers with old data
// for minutes. The collections therefore count only while a read that needs the quorum succeeds. After such a read has
// failed, they must be listed again, because the cache may recover later than the reads do.
struct ApiView {
  enum class Quorum { kUnknown, kReached, kLost };

  Collection<NodeState> nodes;
  Collection<LeaseState> node_leases;
  std::map<std::string, AppView> apps;
  Quorum quorum = Quorum::kUnknown;
  bool must_relist = false;

  // Takes the result of a GET of the controller-manager's lease. Returns true if the streams must be restarted now.
  bool take_quorum_read(const zonequake::Observation& seen);

  template <class Object>
  [[nodiscard]] bool is_fresh(const Collection<Object>& collection) const {
    return quorum == Quorum::kReached && collection.is_current();
  }
};

// Returns 1 if a request to an API server succeeded, and 0 if the server is down, hangs or reports an error of its own.
// Returns nullopt if it rejected the request, for example because of its credentials or a rate limit.
[[nodiscard]] std::optional<double> is_served(const zonequake::Observation& seen);

}  // namespace zq::kubernetes
