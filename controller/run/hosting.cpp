#include "controller/run/hosting.h"

namespace zq {

FleetSession Hosting::connect(const Cluster& cluster, const std::string& name) const {
  return connect(cluster, name, agent_addresses(cluster, site), {});
}

FleetSession Hosting::connect(const Cluster& cluster, const std::string& name,
                              const std::vector<std::string>& addresses, const ApiUse& api) const {
  for (const Platform* const platform : platforms) {
    if (auto managed = platform->find_agents(cluster, addresses, api))
      return {cluster, addresses, name, std::move(managed)};
  }
  return {cluster, addresses, name};
}

std::unique_ptr<ClusterApi> Hosting::open_api(const Cluster& cluster) const {
  for (const Platform* const platform : platforms) {
    if (auto api = platform->open_api(cluster, site)) return api;
  }
  return std::make_unique<ClusterApi>(cluster);
}

Result<Cluster> Hosting::with_members(Cluster cluster, const std::stop_token& stop) const {
  for (const Platform* const platform : platforms) ZQ_RETURN_IF_ERROR(platform->add_members(cluster, site, stop));
  return cluster;
}

}  // namespace zq
