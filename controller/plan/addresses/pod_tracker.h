// Decides which addresses belong to the pods that network faults select, while pods come and go.
//
// The API names a pod's address for some time after the pod has released it. So an address counts only for as long as
// the node's agent reports it in the same container.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/address_map.h"
#include "controller/plan/addresses/address_map.h"
#include "controller/plan/pods.h"

namespace zq {

class PodTracker {
 public:
  // Takes a new listing of the pods of `sets`, which is pod_sets_of() the experiment. Fails like
  // node_of_filtered_pod().
  Status take(const Cluster& cluster, const std::vector<PodSelector>& sets, const SelectedPods& pods);
  // Returns what the gates must have. Fails with kUnavailable if an address that they have has moved to another
  // container, which a fault may therefore have hit.
  Result<PodAddresses> addresses(const Inventories& inventories);

 private:
  struct Claim {
    NodeId node = 0;
    std::uint8_t sets = 0;
    bool ends = false;
    std::uint64_t listing = 0;           // the last one that had it
    std::optional<std::uint64_t> netns;  // of the container, once the agent has reported it
    bool released = false;
  };
  std::map<std::pair<IpAddress, std::string>, Claim> claims_;  // by address and pod UID
  std::uint64_t listings_ = 0;
};

}  // namespace zq
