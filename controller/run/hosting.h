// Where a cluster runs: its platforms and its site. All that depends on them reaches them through this.
#pragma once

#include "controller/fleet/session.h"
#include "controller/run/platform.h"
#include "controller/site/site.h"

namespace zq {

struct Hosting {
  Platforms platforms = {};
  const Site* site = nullptr;  // null for a real cluster

  // Starts a session with all agents, whose ID starts with `name`. The cluster must outlive it.
  [[nodiscard]] FleetSession connect(const Cluster& cluster, const std::string& name) const;
  // Likewise with those that have one of the `addresses`; see agent_addresses().
  [[nodiscard]] FleetSession connect(const Cluster& cluster, const std::string& name,
                                     const std::vector<std::string>& addresses, const ApiUse& api) const;
  // Never returns null. The cluster and the site must outlive the result.
  [[nodiscard]] std::unique_ptr<ClusterApi> open_api(const Cluster& cluster) const;
  // Calls Platform::add_members().
  [[nodiscard]] Result<Cluster> with_members(Cluster cluster, const std::stop_token& stop) const;
};

}  // namespace zq
