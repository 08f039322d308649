#include "controller/survive/failover/used_stores.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/systems/registry.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "results/traffic/request_paths.h"

namespace zq {
namespace {

constexpr const char* kRunWithoutFault = R"toml(title = "Which stores the requests use"

[[phase]]
name  = "baseline"
lasts = "500ms"

[[phase]]
name  = "recovery"
lasts = "1s"
)toml";

// The calls that the programs behind the requests make to one node.
struct CallsToServer {
  std::set<std::uint16_t> ports;
  bool is_busy = false;  // otherwise they only keep connections
};

std::map<std::string, CallsToServer> called_servers(const RecordedRun& recorded) {
  const FailureScene scene = scene_after_heal(recorded);
  std::map<std::string, CallsToServer> servers;
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    if (link.inbound || link.to.kind != SocketKind::kTcp || link.peer.node.empty() ||
        link.peer.node == link.party.node || link.party.owner == kOwnPrograms)
      continue;
    CallsToServer& calls = servers[link.peer.node];
    calls.ports.insert(link.to.port);
    // A container's health check and a store's replica call it too.
    if (!scene.reached.contains(link.party) || scene.joins_peers(link)) continue;
    // The run is so short that no sample need lie wholly in one of its phases.
    calls.is_busy |=
        std::ranges::any_of(link.groups, [](const ConnectionGroup* group) { return group->sent + group->opened > 0; });
  }
  return servers;
}

bool has_name(const Node& node, const std::string& name) { return node.name == name || node.has_role(name); }

std::string name_of_store(const Cluster& cluster, const Node& node) {
  if (node.roles.empty()) return node.name;
  const auto is_of_its_service = [&](const Node& other) { return other.has_role(node.roles.front()); };
  return std::ranges::count_if(cluster.nodes, is_of_its_service) == 1 ? node.roles.front() : node.name;
}

// Returns nothing for a server to fail over.
std::string why_left_out(const Node& node, const UsedStore& server, const CallsToServer& calls) {
  if (node.zone == kNeverLostZone) return "it is excluded";
  if (server.facts.value_or(ServerFacts()).protocol == StoreProtocol::kUnknown)
    return fmt::format("it speaks the protocol of no known store; --store {} fails it over", server.name);
  return calls.is_busy ? "" : fmt::format("these requests do not use it; --store {} fails it over", server.name);
}

Error no_store_found(const Cluster& cluster, const FoundStores& found) {
  std::string text = fmt::format("cannot fail anything over: the requests use no store in {}", cluster.name);
  for (const auto& [name, why] : found.left_out) text += fmt::format("\n  {}: {}", name, why);
  if (found.left_out.empty()) text += "; pass a URL that needs the database, and run that as a service of the project";
  return fail(ErrorCode::kInput, "{}", text).error();
}

}  // namespace

Result<Experiment> experiment_to_find_stores() {
  return parse_experiment(kRunWithoutFault, "failover-find-stores.toml", known_kinds());
}

const External* find_external(const Cluster& cluster, const std::string& name) {
  const Result<IpPrefix> address = IpPrefix::parse(name);
  const auto found = std::ranges::find_if(cluster.externals, [&](const External& external) {
    return external.name == name || external.names.contains(lower_case(name)) ||
           (address && contains(external.addresses, *address));
  });
  return found == cluster.externals.end() ? nullptr : &*found;
}

const std::string& zone_of_store(const Cluster& cluster, const UsedStore& store) {
  const Node* const node = cluster.find_node(store.node);
  return node != nullptr ? node->zone : find_external(cluster, store.node)->zone;
}

Result<std::vector<UsedStore>> stores_named(const Cluster& cluster, const std::vector<std::string>& names) {
  std::vector<UsedStore> stores;
  std::vector<std::string> known = names_of(cluster.externals);
  for (const Node& node : cluster.nodes) add_once(known, name_of_store(cluster, node));
  for (const std::string& name : names) {
    std::vector<UsedStore> meant;
    for (const Node& node : cluster.nodes) {
      if (has_name(node, name)) meant.push_back({.name = name_of_store(cluster, node), .node = node.name});
    }
    if (const External* const external = meant.empty() ? find_external(cluster, name) : nullptr)
      meant.push_back({.name = name, .node = external->name, .is_real = true});
    if (meant.empty()) {
      return fail(ErrorCode::kInput, "cannot fail '{}' over: that is no DNS name or address, and nothing in {}{}", name,
                  cluster.name, nearest_hint(name, known, "it has"));
    }
    for (UsedStore& store : meant) {
      store.asked_as = name;
      if (!std::ranges::contains(stores, store.node, &UsedStore::node)) stores.push_back(std::move(store));
    }
  }
  return stores;
}

Result<FoundStores> find_used_stores(const Cluster& cluster, const std::vector<UsedStore>& named,
                                     const RecordedRun& recorded, const FailoverMeans& means) {
  const std::map<std::string, CallsToServer> called = called_servers(recorded);
  const auto was_translated = [](const ConnectionGroup& group) { return group.dialed_port != 0; };
  FoundStores found{.uses_published_ports = std::ranges::any_of(recorded.connections.groups, was_translated)};
  std::ranges::copy_if(named, std::back_inserter(found.stores), &UsedStore::is_real);
  for (const Node& node : cluster.nodes) {
    const auto asked = std::ranges::find(named, node.name, &UsedStore::node);
    const bool is_named = asked != named.end();
    UsedStore server = is_named ? *asked : UsedStore{name_of_store(cluster, node), node.name};
    const auto calls = called.find(node.name);
    if (calls == called.end() && is_named) {
      return fail(ErrorCode::kInput, "cannot fail {} over: no other container has called it; pass a URL that needs it",
                  server.name);
    }
    if (calls == called.end() || (!is_named && (!named.empty() || cluster.spared_entries.contains(node.name))))
      continue;
    ZQ_TRY(server.facts, means.inspect(cluster, node, calls->second.ports));
    if (const std::string why = is_named ? "" : why_left_out(node, server, calls->second); !why.empty()) {
      found.left_out[server.name] = why;
    } else {
      found.stores.push_back(std::move(server));
    }
  }
  if (found.stores.empty()) return std::unexpected(no_store_found(cluster, found));
  return found;
}

}  // namespace zq
