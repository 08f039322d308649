#include "controller/platforms/testbed/environment.h"

#include <algorithm>
#include <map>
#include <set>

#include "controller/platforms/testbed/network.h"

namespace zq::testbed {
namespace {

// Maps the name of a zone or region to the indices of its zones.
using Members = std::map<std::string, std::vector<std::uint32_t>>;

Result<std::vector<WanLink>> plan_links(const Cluster& cluster, const std::vector<ZoneAddresses>& zones) {
  Members of_zones;
  Members of_regions;
  for (std::uint32_t i = 0; i < zones.size(); ++i) of_zones[zones[i].zone] = {i};
  for (const Zone& zone : cluster.zones) {
    const auto found = of_zones.find(zone.name);
    if (found != of_zones.end()) of_regions[zone.region].push_back(found->second.front());
  }
  std::vector<WanLink> planned;
  std::set<std::pair<std::uint32_t, std::uint32_t>> linked;
  // Links between zones come first, because they override links between regions.
  for (const Members* members : {&of_zones, &of_regions}) {
    for (const TestbedLink& link : cluster.testbed->links) {
      if (link.a == link.b) {
        return fail(ErrorCode::kInput, "{}: an emulated link needs two different zones or regions, not '{}' twice",
                    link.position.to_string(), link.a);
      }
      const bool joins_zones = of_zones.contains(link.a) && of_zones.contains(link.b);
      if (joins_zones != (members == &of_zones)) continue;
      for (const std::string& name : {link.a, link.b}) {
        if (members->contains(name)) continue;
        return fail(ErrorCode::kInput,
                    "{}: the cluster has no region '{}'; a link joins two of its zones or two of "
                    "its regions",
                    link.position.to_string(), name);
      }
      WanLink wan{link.a, link.b, link.impairment, {}};
      for (const std::uint32_t a : members->at(link.a)) {
        for (const std::uint32_t b : members->at(link.b)) {
          if (linked.insert(std::minmax(a, b)).second) wan.pairs.push_back({a, b});
        }
      }
      if (joins_zones && wan.pairs.empty()) {
        return fail(ErrorCode::kInput, "{}: zones '{}' and '{}' are linked twice; remove one link",
                    link.position.to_string(), link.a, link.b);
      }
      if (!wan.pairs.empty()) planned.push_back(std::move(wan));
    }
  }
  return planned;
}

}  // namespace

Result<std::optional<WanConfig>> plan_environment(const Cluster& cluster, const std::vector<ZoneAddresses>& zones) {
  if (!cluster.testbed || cluster.testbed->links.empty()) return std::optional<WanConfig>();
  WanConfig config;
  for (std::size_t i = 0; i < zones.size(); ++i) {
    WanZone zone{zones[i].zone, core_device(i), {}};
    for (const NodeAddresses& node : zones[i].nodes) {
      for (const IpAddress& address : node.addresses) {
        zone.addresses.push_back(IpPrefix::host(address));
      }
    }
    config.zones.push_back(std::move(zone));
  }
  ZQ_TRY(config.links, plan_links(cluster, zones));
  return std::optional(std::move(config));
}

Launch plan_environment_process(const WanConfig& config, const Layout& layout, const std::string& agent_binary) {
  Launch launch = begin_launch(layout, kCoreNode, "environment", layout.core_cgroup());
  const std::string& dir = launch.request.directory;
  launch.files = {{dir + "/environment.json", to_text(config)}};
  launch.request.argv = {agent_binary,  "wan",        "--config", dir + "/environment.json",
                         "--state-dir", dir + "/wan", "--netns",  layout.core_netns()};
  launch.ready = ReadyCheck{"file", {dir + "/wan/ready"}, "", std::chrono::seconds(30), ""};
  return launch;
}

Result<WanConfig> environment_of(const Launch& launch) {
  if (launch.files.empty())
    return fail(ErrorCode::kInternal,
                "the testbed's state file is damaged: it has no configuration for the WAN emulator");
  return parse_wan_config(launch.files.front().second);
}

}  // namespace zq::testbed
