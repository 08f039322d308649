// Finds the stores that the requests use, from the connections of a short run without a fault.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "controller/run/failover/imitation.h"
#include "experiments/format/experiment/experiment.h"
#include "results/store/recorded_run.h"

namespace zq {

struct UsedStore {
  std::string name;  // its service, or its container if the service has several
  std::string node;
  ServerFacts facts = {};
};

struct FoundStores {
  std::vector<UsedStore> stores = {};
  std::map<std::string, std::string> left_out = {};  // the other servers that a program calls, and why
  bool uses_published_ports = false;
};

// Returns the experiment of that run.
Result<Experiment> experiment_to_find_stores();

// Fails with kInput if the cluster has no server of one of the names. It need not be up.
Status check_store_names(const Cluster& cluster, const std::vector<std::string>& names);

// With `names`, it returns just those servers, whatever they speak. The cluster must be up. Fails with kInput if it
// finds no store, or if the requests do not use one that is named.
Result<FoundStores> find_used_stores(const Cluster& cluster, const std::vector<std::string>& names,
                                     const RecordedRun& recorded, const FailoverMeans& means);

}  // namespace zq
