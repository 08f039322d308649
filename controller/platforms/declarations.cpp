#include "controller/platforms/declarations.h"

#include <fmt/ranges.h>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "controller/run/tool.h"
#include "experiments/format/cluster/address_check.h"
#include "experiments/format/cluster/inventory.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr Nanos kInventoryTimeout = std::chrono::minutes(1);

Status check_undeclared(const Cluster& cluster, const IpPrefix& prefix) {
  const auto has_it = [&](const auto& owner) { return contains(owner.addresses, prefix); };
  const auto is_subnet = [&](const Zone& zone) { return contains(zone.subnets, prefix); };
  if (prefix.address().means_this_machine())
    return fail(ErrorCode::kInput, "cannot place or exclude {}: no fault affects loopback", prefix.to_string());
  if (std::ranges::none_of(cluster.nodes, has_it) && std::ranges::none_of(cluster.externals, has_it) &&
      std::ranges::none_of(cluster.zones, is_subnet))
    return {};
  return fail(ErrorCode::kInput, "cannot place or exclude {}: {} already declares it; remove the option",
              prefix.to_string(), cluster.path);
}

// Adds it to the text too. `backends` is the key's value, or empty.
void add_external(External external, const std::string& address, const std::string& backends, Cluster& cluster) {
  if (const auto prefix = IpPrefix::parse(address)) {
    external.addresses = {*prefix};
  } else {
    external.names.try_emplace(lower_case(address));
  }
  add_tables(cluster,
             fmt::format("\n[[external]]\nname = {}\naddresses = [{}]\n{}{}", toml_string(external.name),
                         toml_string(address), backends.empty() ? "" : "backends = " + toml_string(backends) + "\n",
                         external.zone.empty() ? "" : "zone = " + toml_string(external.zone) + "\n"));
  cluster.externals.push_back(std::move(external));
}

}  // namespace

bool names_an_address(const std::string& text) {
  return IpPrefix::parse(text) || (is_host_name(text) && text.find('.') != std::string::npos);
}

Status declare_addresses(const std::map<std::string, std::string>& zones, Cluster& cluster) {
  if (zones.empty()) return {};
  std::set<std::string> places;
  for (const auto& [address, zone] : zones) places.insert(zone);
  places.erase(kNeverLostZone);
  places.erase(kStoreWithoutZone);
  for (const auto& [address, zone] : zones) {
    const bool is_excluded = zone == kNeverLostZone || zone == kStoreWithoutZone;
    if (const std::vector<std::string> known = names_of(cluster.zones); !is_excluded && !contains(known, zone)) {
      return fail(ErrorCode::kInput, "cannot place {}: cluster '{}' has no zone '{}'{}", address, cluster.name, zone,
                  nearest_hint(zone, known, "it has"));
    }
    const std::string name = zone == kNeverLostZone ? "excluded" : plain_name(address, NameRule::kPlain);
    External external{.name = unused_name(name, NameRule::kPlain, names_of(cluster.externals)),
                      .zone = is_excluded ? "" : zone};
    // Hosts in different zones may call each other, which no agent would see.
    if (is_excluded || places.size() == 1) external.backends = NodeSet();
    if (const auto prefix = IpPrefix::parse(address)) ZQ_RETURN_IF_ERROR(check_undeclared(cluster, *prefix));
    const char* const backends = external.backends ? kNoBackends : "";
    add_external(std::move(external), address, backends, cluster);
  }
  return follow_declared_names(cluster);
}

Status declare_balancer(const std::string& host, const std::vector<IpAddress>& addresses, Cluster& cluster) {
  std::vector<IpPrefix> declared;
  for (const Node& node : cluster.nodes) declared.insert(declared.end(), node.addresses.begin(), node.addresses.end());
  for (const Zone& zone : cluster.zones) declared.insert(declared.end(), zone.subnets.begin(), zone.subnets.end());
  for (const External& external : cluster.externals) {
    if (external.names.contains(lower_case(host))) return {};
    declared.insert(declared.end(), external.addresses.begin(), external.addresses.end());
  }
  const auto covers = [](const IpPrefix& prefix, const IpAddress& address) { return prefix.contains(address); };
  if (!cluster.inventory.empty() || std::ranges::find_first_of(declared, addresses, covers) != declared.end())
    return {};
  External balancer{.name = unused_name("load-balancer", NameRule::kPlain, names_of(cluster.externals)),
                    .backends = NodeSet()};
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    if (cluster.nodes[id].has_role("agent")) balancer.backends->insert(id);
  }
  add_external(std::move(balancer), host, "role:agent", cluster);
  return follow_declared_names(cluster);
}

Status take_inventory(Cluster& cluster) {
  if (cluster.inventory.empty()) return {};
  const std::string command = fmt::to_string(fmt::join(cluster.inventory, " "));
  const Result<std::string> output = run_tool(cluster.inventory, kInventoryTimeout);
  if (!output)
    return fail(ErrorCode::kUnavailable, "cannot take the inventory: {}; try `{}`", output.error().message, command);
  if (const Status added = add_inventory(*output, cluster); !added)
    return fail(ErrorCode::kInput, "cannot use the output of `{}`:\n{}", command, redact_line(added.error().message));
  return follow_declared_names(cluster);
}

Status follow_declared_names(Cluster& cluster) {
  return look_up_externals(cluster, [](const auto& names) { return look_up_names(names, kLookUpTimeout); });
}

}  // namespace zq
