#include "results/diagnosis/dependency_map.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "agent/base/list.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/replicas.h"
#include "results/store/recorded_run.h"
#include "results/traffic/instance_index.h"

namespace zq {
namespace {

// Returns the links from the clients of a service, also to the servers behind a translated address.
std::vector<PartyLink> links_of_service(const MapSources& sources, const std::string& service) {
  const RecordedConnections& connections = sources.connections;
  std::vector<PartyLink> links = entry_links(connections, service);
  std::set<Party> translated = entry_parties(connections, service);
  for (const PartyLink& link : links) translated.erase(link.peer);
  // A cluster IP is no server outside the cluster.
  std::erase_if(links, [&](const PartyLink& link) {
    return !translated.empty() &&
           std::ranges::count(sources.instances.addresses, link.to.address, &VirtualAddress::address) > 0;
  });
  for (const Party& server : translated) links.push_back({.party = {}, .peer = server});
  return links;
}

// Assigns the parties to components.
class MapComponents {
 public:
  explicit MapComponents(const MapSources& sources) : sources_(sources), instances_(sources.instances) {
    for (const ListenerRecord& listener : sources.connections.listeners) {
      std::set<std::string>& programs = programs_[{listener.node, listener.owner}];
      if (!listener.program.empty()) programs.insert(listener.program);
    }
    for (const ConnectionGroup& group : sources.connections.groups) {
      std::set<std::string>& programs = programs_[{group.node, group.owner}];
      if (programs.empty() && !group.program.empty()) programs.insert(group.program);
    }
    for (const auto& [party, programs] : programs_) families_[without_numbers(party.owner)].insert(party.owner);
  }

  // Adds all replicas of the links' servers, also those without a client. Call it first.
  void add_servers(const std::vector<PartyLink>& links) {
    std::set<std::pair<std::string, std::uint16_t>> used;
    for (const PartyLink& link : links) {
      if (link.inbound || link.peer.owner.empty() || link.to.port == 0) continue;
      used.emplace(name_of_replicas(link.peer), link.to.port);
    }
    for (const ListenerRecord& listener : sources_.connections.listeners) {
      const Party party{listener.node, listener.owner};
      if (used.contains({name_of_replicas(party), listener.port})) ports_[party].insert(listener.port);
    }
    for (const auto& [party, ports] : ports_) {
      for (const std::uint16_t port : ports) listening_[port].insert(program(party));
    }
  }

  std::size_t service(const std::string& name) { return index_of({Kind::kService, name}); }

  std::size_t client(const Party& party) {
    return party.owner.empty() ? placed(index_of({Kind::kUnknown, "unknown client"}), party.node) : program(party);
  }

  // A server on a node without a sample counts for the only program that serves its port elsewhere.
  std::size_t server(const Party& party, const ServerPort& to, bool is_sampled) {
    if (!party.owner.empty()) return program(party);
    if (party.node.empty()) return outside(to);
    const std::set<std::size_t>& known = listening_[to.port];
    if (!is_sampled && known.size() == 1) return placed(*known.begin(), party.node);
    return placed(index_of({Kind::kUnknown, "unknown server", {to.port}}), party.node);
  }

  [[nodiscard]] std::string zone_of_node(const std::string& node) const {
    const auto found = sources_.zones.find(node);
    return found == sources_.zones.end() ? "" : found->second;
  }
  [[nodiscard]] const std::vector<MapComponent>& all() const { return all_; }

 private:
  using Kind = MapComponent::Kind;

  // Each pod and container has an ID of its own, so they go by their workloads, or else their programs.
  std::string name_of_replicas(const Party& party) {
    if (const InstanceRecord* const instance = instances_.find(party)) return workload_name_of(*instance);
    const std::string word = party.owner.substr(0, party.owner.find(' '));
    // On Compose, replicas are often services of their own, such as db1 and db2.
    const std::string family = without_numbers(party.owner);
    if (word != kPodOwner && word != kContainerOwner) return families_[family].size() > 1 ? family : party.owner;
    const std::set<std::string>& programs = programs_[party];
    return programs.empty() ? word : fmt::format("{}", fmt::join(programs, "+"));
  }

  // Adds the component if it is new.
  std::size_t index_of(const MapComponent& component) {
    const auto [entry, is_new] = indexes_.try_emplace({component.kind, component.name, component.ports}, all_.size());
    if (is_new) all_.push_back(component);
    return entry->second;
  }

  std::size_t placed(std::size_t index, const std::string& node) {
    if (!node.empty()) all_[index].nodes[zone_of_node(node)].insert(node);
    return index;
  }

  std::size_t program(const Party& party) {
    MapComponent replicas{Kind::kProgram, name_of_replicas(party)};
    if (ports_.contains(party)) replicas.ports = ports_.at(party);
    return placed(index_of(replicas), party.node);
  }

  std::size_t outside(const ServerPort& to) {
    if (const VirtualAddress* const known = instances_.service_at(to.address))
      return index_of({Kind::kOutside, "Service " + known->name, {to.port}});
    const std::size_t index = index_of({Kind::kOutside, "", {to.port}});
    MapComponent& component = all_[index];
    component.addresses.insert(to.address);
    const std::size_t count = component.addresses.size();
    component.name = count == 1 ? to.address : std::to_string(count) + " addresses";
    return index;
  }

  const MapSources& sources_;
  const InstanceIndex instances_;
  std::vector<MapComponent> all_;
  std::map<std::tuple<Kind, std::string, std::set<std::uint16_t>>, std::size_t> indexes_;
  std::map<std::string, std::set<std::string>> families_;  // the owners that differ only in their numbers
  std::map<Party, std::set<std::uint16_t>> ports_;
  std::map<Party, std::set<std::string>> programs_;           // those that listen, or else one that connects
  std::map<std::uint16_t, std::set<std::size_t>> listening_;  // the programs on each port
};

class MapBuilder {
 public:
  explicit MapBuilder(const MapSources& sources) : sources_(sources), components_(sources) {
    for (const RecordedFault& fault : sources.faults) divides_.emplace_back(fault);
    for (const ConnectionSample& sample : sources.connections.samples) sampled_.insert(sample.node);
    for (const ServiceEntry& entry : sources.connections.entries) {
      if (!services_.contains(entry.service)) services_[entry.service] = links_of_service(sources, entry.service);
    }
  }

  DependencyMap build() {
    const std::vector<PartyLink> links = party_links(sources_.connections);
    std::vector<PartyLink> with_entries = links;
    for (const auto& [service, entries] : services_) {
      with_entries.insert(with_entries.end(), entries.begin(), entries.end());
      for (const PartyLink& entry : entries) entries_.insert(entry.peer);
    }
    components_.add_servers(with_entries);
    add_links(links);

    DependencyMap map;
    map.components = components_.all();
    map.sampled_nodes = sampled_.size();
    for (const auto& [ends, dependency] : dependencies_) map.dependencies.push_back(dependency);
    return map;
  }

 private:
  template <class Number>
  static void keep_least(std::optional<Number>& least, Number number) {
    if (!least || number < *least) least = number;
  }

  void add_links(const std::vector<PartyLink>& links) {
    for (const auto& [service, entries] : services_) {
      for (const PartyLink& entry : entries) add(components_.service(service), entry).hops = 0U;
    }
    const std::map<Party, PartyReach> reached = reached_parties(links, entries_);
    const auto is_anonymous = [](const Party& party) { return party.owner.empty() || party.owner == kOwnPrograms; };
    std::set<Party> with_client = entries_;
    for (const PartyLink& link : links) {
      if (!link.inbound && !link.peer.owner.empty() && !is_anonymous(link.party)) with_client.insert(link.peer);
    }
    for (const PartyLink& link : links) {
      // Queries and closed sockets would add a second arrow to most servers.
      const bool is_repeated = link.inbound || (is_anonymous(link.party) && with_client.contains(link.peer));
      if (is_repeated && !rank_of(link)) continue;
      MapDependency& dependency = add(components_.client(link.inbound ? link.peer : link.party), link);
      if (reached.contains(link.party)) keep_least(dependency.hops, reached.at(link.party).hops + 1);
    }
  }

  MapDependency& add(std::size_t client, const PartyLink& link) {
    const Party& from = link.inbound ? link.peer : link.party;
    const Party& to = link.inbound ? link.party : link.peer;
    const std::size_t server = components_.server(to, link.to, sampled_.contains(to.node));
    const MapDependency ends{client, server, link.to.kind, link.to.port};
    MapDependency& dependency = dependencies_.try_emplace({client, server, ends.kind, ends.port}, ends).first->second;
    std::uint64_t dropped = 0;
    for (const ConnectionGroup* const group : link.groups) dropped += group->dropped;
    if (!link.inbound) dependency.dropped += dropped;
    bool& crosses = dependency.routes[{components_.zone_of_node(from.node), components_.zone_of_node(to.node)}];
    crosses = crosses || dropped > 0 || is_divided(from.node, to.node);
    if (const auto rank = rank_of(link)) keep_least(dependency.suspect, *rank);
    return dependency;
  }

  [[nodiscard]] bool is_divided(const std::string& from, const std::string& to) const {
    const auto loses = [&](const RecordedFault& fault) { return !to.empty() && fault.lost.contains(to); };
    if (from.empty()) return std::ranges::any_of(sources_.faults, loses);
    return std::ranges::any_of(divides_, [&](const FaultDivide& divide) { return divide.separates(from, to); });
  }

  [[nodiscard]] std::optional<std::size_t> rank_of(const PartyLink& link) const {
    std::optional<std::size_t> rank;
    for (const Diagnosis& diagnosis : sources_.diagnoses) {
      for (std::size_t i = 0; i < diagnosis.suspects.size(); ++i) {
        const Suspect& suspect = diagnosis.suspects[i];
        if (!suspect.has_peer() || suspect.is_weak) continue;
        const bool has_same_end = suspect.inbound == link.inbound && suspect.to == link.to;
        if (has_same_end && contains(suspect.parties, link.party)) keep_least(rank, i + 1);
      }
    }
    return rank;
  }

  const MapSources& sources_;
  MapComponents components_;
  std::vector<FaultDivide> divides_;
  std::set<std::string> sampled_;  // nodes
  std::map<std::string, std::vector<PartyLink>> services_;
  std::set<Party> entries_;
  std::map<std::tuple<std::size_t, std::size_t, SocketKind, std::uint16_t>, MapDependency> dependencies_;
};

// Replicas and systems that follow a leader and zonequake's own programs have none, as no application waits for them.
std::string only_zone_of(const MapDependency& dependency, const DependencyMap& map, const MapSources& sources) {
  const MapComponent& client = map.components[dependency.client];
  const auto is_system = [&](const MapComponent& component) {
    return std::ranges::find_first_of(component.ports, sources.system_ports) != component.ports.end();
  };
  if (dependency.client == dependency.server || client.name == kOwnPrograms) return "";
  if (is_system(client) && is_system(map.components[dependency.server])) return "";
  // Sockets without an owner may be left over from queries.
  if (client.kind == MapComponent::Kind::kUnknown && !dependency.hops) return "";
  std::set<std::string> of_clients, of_servers;
  for (const auto& [route, crosses] : dependency.routes) {
    of_clients.insert(route.first);
    of_servers.insert(route.second);
  }
  const bool can_be_lost = of_servers.size() == 1 && !of_servers.contains(kNeverLostZone);
  return can_be_lost && of_clients != of_servers ? *of_servers.begin() : "";
}

auto order_on_map(const MapDependency& dependency) {
  return std::tuple(!dependency.suspect, dependency.suspect.value_or(0U), !dependency.hops,
                    dependency.hops.value_or(0U), dependency.only_zone.empty(), dependency.dropped == 0);
}

}  // namespace

DependencyMap DependencyMap::of(const MapSources& sources) {
  DependencyMap map = MapBuilder(sources).build();
  for (MapDependency& dependency : map.dependencies) dependency.only_zone = only_zone_of(dependency, map, sources);
  std::ranges::stable_sort(map.dependencies, {}, order_on_map);
  map.nodes = sources.zones.size();
  for (const auto& [node, zone] : sources.zones) map.zones.insert(zone);
  for (const ConnectionSample& sample : sources.connections.samples) {
    map.missing.insert(sample.missing.begin(), sample.missing.end());
    if (sample.omitted > 0) map.missing.insert("an agent saw more connections than it can report");
  }
  return map;
}

DependencyMap DependencyMap::of_run(const RecordedRun& recorded, std::vector<Diagnosis> diagnoses) {
  MapSources sources{.connections = recorded.connections,
                     .zones = {},
                     .diagnoses = std::move(diagnoses),
                     .instances = recorded.instances};
  for (const NodeRecord& node : recorded.nodes) sources.zones[node.name] = node.zone;
  for (const RecordedSystem& system : recorded.plan.systems)
    sources.system_ports.insert(system.ports.begin(), system.ports.end());
  const std::optional<std::int64_t> start = recorded.run.fault_mono_ns;
  for (const RecordedFault& fault : recorded.plan.faults) {
    if (start && *start + fault.from_ns < recorded.healed_mono_ns()) sources.faults.push_back(fault);
  }
  return of(sources);
}

}  // namespace zq
