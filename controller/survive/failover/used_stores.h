// Finds the stores that the requests use, from the connections of a short run without a fault.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "controller/run/failover/imitation.h"
#include "experiments/format/experiment/experiment.h"
#include "results/store/recorded_run.h"

namespace zq {

struct UsedStore {
  std::string name;                       // its service, or its container if the service has several
  std::string node;                       // or the name of an [[external]]
  std::optional<ServerFacts> facts = {};  // only a search finds them, and only in a copy
  bool is_real = false;                   // it is in no copy, so only the gates of its clients act; see Fault::server
  std::string asked_as = {};              // the user's word for it, if there was one
};

struct FoundStores {
  std::vector<UsedStore> stores = {};
  std::map<std::string, std::string> left_out = {};  // the other servers that a program calls, and why
  bool uses_published_ports = false;
};

// Returns the experiment of that run.
Result<Experiment> experiment_to_find_stores();

// Returns the [[external]] with that name, DNS name or address, or null.
[[nodiscard]] const External* find_external(const Cluster& cluster, const std::string& name);

[[nodiscard]] const std::string& zone_of_store(const Cluster& cluster, const UsedStore& store);

// Returns the containers, nodes and externals with those names, of which only the last are real. The cluster need not
// be up. Fails with kInput if it has none for one of them.
Result<std::vector<UsedStore>> stores_named(const Cluster& cluster, const std::vector<std::string>& names);

// With `named` stores, it returns just those, whatever they speak. The cluster must be up. Fails with kInput if it
// finds no store, or if no program calls a container that is named.
Result<FoundStores> find_used_stores(const Cluster& cluster, const std::vector<UsedStore>& named,
                                     const RecordedRun& recorded, const FailoverMeans& means);

}  // namespace zq
