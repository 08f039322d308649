#include "experiments/format/cluster/inventory.h"

#include "agent/base/list.h"
#include "experiments/format/cluster/address_check.h"

namespace zq {
namespace {

std::vector<Zone> read_subnets(TomlTable& root, ExternalReader& reader) {
  std::vector<Zone> zones;
  std::optional<TomlTable> table = root.table("subnets");
  if (!table) return zones;
  for (const TomlEntry& entry : std::get<TomlEntries>(root.raw("subnets")->data)) {
    zones.push_back({.name = entry.key,
                     .region = {},
                     .position = entry.key_position,
                     .subnets = reader.read_prefixes(*table, entry.key)});
  }
  return zones;
}

// Checks that an owner in `zone` has no address in the listed subnets of another. Returns whether it has one in any.
bool check_zone(const std::vector<Zone>& listed, const std::string& owner, const std::string& zone,
                const std::vector<IpPrefix>& addresses, TomlReport& report) {
  bool is_inside = false;
  for (const Zone& other : listed) {
    const auto found = std::ranges::find_first_of(other.subnets, addresses, &IpPrefix::overlaps);
    if (found == other.subnets.end()) continue;
    is_inside = true;
    if (other.name == zone || zone.empty()) continue;
    report.add(other.position,
               "{} is in zone '{}', but {} has an address in it and is in zone '{}'; correct one of them",
               found->to_string(), other.name, owner, zone);
  }
  return is_inside;
}

void check_new(const std::vector<Zone>& zones, const std::vector<External>& externals, const Cluster& cluster,
               TomlTable& root) {
  for (const External& external : externals) {
    for (const External& known : cluster.externals) {
      const auto same = std::ranges::find_first_of(external.addresses, known.addresses);
      if (same == external.addresses.end() && external.name != known.name) continue;
      root.report().add(root.position(), "external '{}' has the name or an address of the declared '{}'; list it once",
                        external.name, known.name);
    }
  }
  for (const Zone& known : cluster.zones)
    check_zone(zones, "the cluster file", known.name, known.subnets, root.report());
}

}  // namespace

Status add_inventory(const std::string& output, Cluster& cluster) {
  ZQ_TRY(const TomlValue document, parse_toml(output, "inventory"));
  TomlReport report(output);
  TomlTable root(document, "the inventory", report);
  ExternalReader reader;
  const std::vector<Zone> zones = read_subnets(root, reader);
  Cluster with_all_zones = cluster;
  std::ranges::copy(zones, std::back_inserter(with_all_zones.zones));
  std::vector<External> externals = reader.read_externals(root, with_all_zones);
  root.finish();
  ZQ_RETURN_IF_ERROR(report.status());

  bool has_node = false;
  for (const Node& node : cluster.nodes)
    has_node |= check_zone(zones, "node " + node.name, node.zone, node.addresses, report);
  if (!has_node) report.add(root.position(), "[subnets] has the address of no node; list the network of the cluster");
  ZQ_RETURN_IF_ERROR(report.status());  // wrong subnets would contradict every external too
  for (const External& external : externals)
    check_zone(zones, "external '" + external.name + "'", external.zone, external.addresses, report);
  check_new(zones, externals, cluster, root);
  ZQ_RETURN_IF_ERROR(report.status());

  for (const Zone& listed : zones) {
    const auto zone = std::ranges::find(cluster.zones, listed.name, &Zone::name);
    if (zone == cluster.zones.end()) continue;
    for (const IpPrefix& subnet : listed.subnets) add_once(zone->subnets, subnet);
  }
  for (External& external : externals) {
    if (!contains(names_of(cluster.zones), external.zone)) external.zone.clear();
    cluster.externals.push_back(std::move(external));
  }
  return {};
}

}  // namespace zq
