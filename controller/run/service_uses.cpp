#include "controller/run/service_uses.h"

#include <algorithm>

#include "agent/api/address_codec.h"
#include "controller/plan/store_names.h"
#include "controller/verify/undeclared.h"
#include "results/store/connections.h"
#include "results/traffic/links.h"

namespace zq {
namespace {

// A brief connection takes about this many packets: three to open it, four to close it, a request and a reply.
constexpr double kPacketsOfCall = 10;
// A server gets the requests if it receives this many connections or data segments for each.
constexpr double kArrivalsOfRequest = 0.25;

// Calls `visit(node, pod)` for each pod whose sockets can be told from others.
void for_each_pod(const std::optional<PodPlacement>& placement, const auto& visit) {
  if (!placement) return;
  for (const PodPlacement::Host& host : placement->hosts) {
    for (const PodPlacement::Pod& pod : host.pods) {
      if (host.node && !pod.socket_owner.empty()) visit(*host.node, pod);
    }
  }
}

RecordedConnections with_pods_named(const ObservedTraffic& traffic) {
  std::map<std::string, std::string> owners;
  for_each_pod(traffic.placement, [&](NodeId, const PodPlacement::Pod& pod) {
    for (const IpAddress& address : pod.addresses) owners.try_emplace(address.to_string(), pod.socket_owner);
  });
  RecordedConnections connections = traffic.connections;
  name_containers(owners, connections);
  return connections;
}

bool has_answered(const ConnectionGroup* group) {
  return group->established > 0 || group->closed > 0 || group->received > 0;
}

// Sockets that were closed before the run are not.
bool is_active_tcp(const ConnectionGroup* group) {
  return group->kind == SocketKind::kTcp && (group->opened > 0 || group->received > 0);
}

class UseFinder {
 public:
  UseFinder(const Cluster& cluster, const Plan& plan, const ObservedTraffic& traffic)
      : cluster_(cluster),
        plan_(plan),
        traffic_(traffic),
        groups_(groups_by_address(plan)),
        connections_(with_pods_named(traffic)),
        links_(party_links(connections_)) {}

  std::vector<UsedAddress> find() {
    std::set<Party> tested = tested_parties();
    // Our queries lead to all systems, whether or not the services need them.
    std::erase_if(links_, [](const PartyLink& link) { return link.party.owner == kOwnPrograms; });
    std::map<Party, PartyReach> reached = reached_parties(links_, tested);
    while (add_consumers(reached, tested) || add_local_servers(reached, tested))
      reached = reached_parties(links_, tested);
    std::vector<UsedAddress> used;
    for (const PartyLink& link : links_) {
      const auto address = IpAddress::parse(link.to.address);
      if (link.groups.empty() || link.to.kind == SocketKind::kUnix || !address || has_agent(link.peer.node)) continue;
      const bool is_reached = reached.contains(link.party);
      // Leave out the customers, the callers of other programs, and the rest of a shared cluster.
      if (link.inbound ? !is_reached || tested.contains(link.party) || !link.party.is_of_user()
                       : !is_reached && link.party.is_pod())
        continue;
      // A call whose program is unknown may be the services', however rare: it may fetch a token.
      const bool counts = !link.party.owner.empty() ||
                          (groups_.find(*address) == nullptr && std::ranges::any_of(link.groups, is_active_tcp));
      used.push_back({.address = *address,
                      .port = link.inbound ? std::uint16_t{0} : link.to.port,
                      .user = user_of(link),
                      .has_answered = std::ranges::any_of(link.groups, has_answered),
                      .is_needed = is_reached && !link.inbound && counts});
    }
    std::set<std::string> nodes;
    for (const auto& [party, reach] : reached) nodes.insert(party.node);
    add_seen_only_by_gates(nodes, used);
    return used;
  }

 private:
  [[nodiscard]] bool has_agent(const std::string& name) const {
    const Node* const node = cluster_.find_node(name);
    return node != nullptr && node->has_agent();
  }

  [[nodiscard]] std::string user_of(const PartyLink& link) const {
    std::string user = link.party.owner.empty() ? "an unknown program" : link.party.owner;
    const std::string& program = link.groups.front()->program;
    if (!program.empty() && (link.party.is_pod() || user.starts_with(kContainerOwner))) user = program;
    for_each_pod(traffic_.placement, [&](NodeId, const PodPlacement::Pod& pod) {
      if (link.party.is_pod() && pod.socket_owner == link.party.owner) user = "pod " + pod.name_space + "/" + pod.name;
    });
    return user + " on " + link.party.node;
  }

  // Returns the number of requests that the least busy service gets during the faults.
  [[nodiscard]] double fewest_requests() const {
    const auto least = std::ranges::min_element(plan_.services, {}, &PlannedService::rate);
    return least == plan_.services.end() ? 0 : least->rate() * to_seconds(plan_.fault_end());
  }

  // Returns whether that is more calls than an objective allows to fail.
  [[nodiscard]] bool could_break_objective(double calls) const {
    return std::ranges::any_of(plan_.services, [&](const PlannedService& service) {
      return calls > (1 - service.objective.success) * service.rate() * to_seconds(plan_.fault_end());
    });
  }

  [[nodiscard]] std::set<Party> tested_parties() const {
    std::set<Party> parties;
    for (const ServiceSpec& service : cluster_.services) {
      std::set<Party> servers = service.command.empty() ? entry_parties(connections_, service.name) : called_by_us();
      std::erase_if(servers, [this](const Party& server) { return !has_agent(server.node); });
      // Discovery knows the workloads behind its entries.
      if (servers.empty() && service.apps.empty() && !service.is_discovered_entry)
        servers = behind_balancer(service.name);
      parties.merge(servers);
    }
    for_each_pod(traffic_.placement, [&](NodeId node, const PodPlacement::Pod& pod) {
      if (pod.is_app) parties.insert(Party{cluster_.nodes[node].name, pod.socket_owner});
    });
    return parties;
  }

  // A consumer calls its broker, just as the producer does. So requests may need any busy client of a server that they
  // reach, other than the callers of the service itself. Returns whether it found new ones.
  bool add_consumers(const std::map<Party, PartyReach>& reached, std::set<Party>& tested) const {
    std::set<ServerPort> called;
    for (const PartyLink& link : links_) {
      if (!link.inbound && link.party.is_of_user() && reached.contains(link.party)) called.insert(link.to);
    }
    const auto messages = [&](const PartyLink& link, const ConnectionGroup& group) {
      const bool is_behind_entry = link.peer.is_of_user() && reached.contains(link.peer) && !tested.contains(link.peer);
      return is_behind_entry || called.contains(link.to) ? std::optional(group.received) : std::nullopt;
    };
    return add_busy_callers(reached, messages, kShareOfConsumer, tested);
  }

  // The samples miss brief connections over a Unix socket, as to a pooler. So requests may need any program that has
  // one on a host that they reach, if it makes a call for each of them. Returns whether it found new ones.
  bool add_local_servers(const std::map<Party, PartyReach>& reached, std::set<Party>& tested) const {
    std::set<std::string> hosts;
    for (const auto& [party, reach] : reached) {
      if (party.is_of_user() && !party.is_pod() && !party.is_task()) hosts.insert(party.node);
    }
    std::set<Party> servers;
    for (const ListenerRecord& listener : connections_.listeners) {
      if (listener.kind == SocketKind::kUnix && hosts.contains(listener.node))
        servers.insert({listener.node, listener.owner});
    }
    const auto calls = [&](const PartyLink& link, const ConnectionGroup& group) {
      return servers.contains(link.party) ? std::optional(group.received + group.opened) : std::nullopt;
    };
    return add_busy_callers(reached, calls, 1, tested);
  }

  // Adds the programs that are not yet reached, and whose `count(link, group)` of outbound TCP adds up to more than
  // `share` of the requests. The instances of a program share the work.
  bool add_busy_callers(const std::map<Party, PartyReach>& reached, const auto& count, double share,
                        std::set<Party>& tested) const {
    std::map<std::string, std::pair<double, std::set<Party>>> by_program;  // their sum, and themselves
    for (const PartyLink& link : links_) {
      if (link.inbound || link.to.kind != SocketKind::kTcp || !link.party.is_of_user() || reached.contains(link.party))
        continue;
      for (const ConnectionGroup* const group : link.groups) {
        const auto counted = count(link, *group);
        if (!counted) continue;
        auto& [sum, parties] = by_program[group->program];
        sum += static_cast<double>(*counted);
        parties.insert(link.party);
      }
    }
    const std::size_t before = tested.size();
    for (auto& [program, seen] : by_program) {
      if (seen.first > share * fewest_requests()) tested.merge(seen.second);
    }
    return tested.size() > before;
  }

  [[nodiscard]] std::set<Party> called_by_us() const {
    std::set<Party> servers;
    for (const PartyLink& link : links_) {
      if (!link.inbound && link.party.owner == kOwnPrograms && link.peer.owner != kOwnPrograms)
        servers.insert(link.peer);
    }
    return servers;
  }

  // Returns whether the address is an entry of the service, or is declared together with one.
  [[nodiscard]] bool is_of_entry(const std::string& service, const std::string& text) const {
    const auto group_of = [this](const std::string& of) -> const GroupId* {
      const auto address = IpAddress::parse(of);
      return address ? groups_.find(*address) : nullptr;
    };
    const GroupId* const group = group_of(text);
    return std::ranges::any_of(connections_.entries, [&](const ServiceEntry& entry) {
      const GroupId* const own = group_of(entry.address);
      return entry.service == service &&
             (entry.address == text || (group != nullptr && own != nullptr && *group == *own));
    });
  }

  // Returns the servers that the balancer calls. One that keeps its clients' addresses shows only in the amount of
  // traffic. If a whole run has seen neither, any server may be behind it.
  [[nodiscard]] std::set<Party> behind_balancer(const std::string& service) const {
    std::set<Party> called =
        servers_called_from(links_, [&](const PartyLink& link) { return is_of_entry(service, link.to.address); });
    if (!called.empty() || traffic_.counters.empty()) return called;
    std::map<std::uint16_t, double> arrivals;  // by port
    for (const ConnectionGroup& group : connections_.groups) {
      if (group.inbound && may_bring_requests(group.kind, group.port, group.owner))
        arrivals[group.port] += group.opened + static_cast<double>(group.received);
    }
    std::set<Party> busy, all;
    for (const ListenerRecord& listener : connections_.listeners) {
      if (!may_bring_requests(listener.kind, listener.port, listener.owner)) continue;
      const Party server{listener.node, listener.owner};
      all.insert(server);
      if (arrivals[listener.port] > kArrivalsOfRequest * fewest_requests()) busy.insert(server);
    }
    return busy.empty() ? all : busy;
  }

  // The samples miss most exchanges over UDP, and brief connections to declared addresses. The gates count their
  // packets.
  void add_seen_only_by_gates(const std::set<std::string>& nodes, std::vector<UsedAddress>& used) const {
    std::map<IpAddress, std::pair<double, std::string>> busy;  // the packets, and a node
    for (const auto& [node, reply] : traffic_.counters) {
      const std::string& name = cluster_.nodes[node].name;
      if (!nodes.contains(name)) continue;
      const auto add = [&](const IpAddress& address, std::uint64_t packets) {
        busy.try_emplace(address, 0.0, name).first->second.first += static_cast<double>(packets);
      };
      for (const zonequake::Unattributed& uplink : reply.unattributed()) {
        for (const zonequake::Unattributed::UndeclaredPeer& peer : uplink.undeclared_peers()) {
          const auto address = read_address(peer.address(), "undeclared address");
          // What gets no replies, like metrics over UDP, cannot hold up a request.
          if (!address || peer.sent().empty() || peer.received().empty()) continue;
          if (std::ranges::any_of(peer.sent(), is_client_payload)) {
            add(*address, peer.packets());
          } else if (std::ranges::none_of(peer.received(), is_client_payload)) {
            add(*address, 0);  // short messages, as those of DNS, do not tell a server from a caller
          }
        }
      }
      for (const zonequake::GateCounter& counter : reply.counters()) {
        if (const auto address = first_of_agentless(counter.group())) add(*address, counter.passed_packets());
      }
    }
    for (const ConnectionGroup& group : connections_.groups) {
      const auto address = IpAddress::parse(group.address);
      if (!address) continue;
      const GroupId* const declared = groups_.find(*address);
      // Sockets explain the packets, unless they are brief. The counter of a declared address includes its own calls.
      const bool may_be_brief = group.owner.empty() && (group.opened > 0 || group.received == 0);
      if (group.inbound ? declared == nullptr : may_be_brief) continue;
      busy.erase(declared == nullptr ? *address : first_of_agentless(*declared).value_or(*address));
    }
    for (const auto& [address, seen] : busy) {
      used.push_back({.address = address,
                      .user = "an unknown program on " + seen.second,
                      .is_needed = could_break_objective(seen.first / kPacketsOfCall)});
    }
  }

  // Returns the address that stands for an [[external]] or for nodes without agents.
  [[nodiscard]] std::optional<IpAddress> first_of_agentless(GroupId group) const {
    if (group >= plan_.groups.size() + cluster_.externals.size() || plan_.has_agent(group)) return std::nullopt;
    const std::vector<IpPrefix>& prefixes = plan_.is_external(group)
                                                ? plan_.external_group(group).prefixes
                                                : cluster_.nodes[plan_.groups[group].front()].addresses;
    return prefixes.empty() ? std::nullopt : std::optional(prefixes.front().address());
  }

  const Cluster& cluster_;
  const Plan& plan_;
  const ObservedTraffic& traffic_;
  const PrefixMap<GroupId> groups_;
  const RecordedConnections connections_;
  std::vector<PartyLink> links_;
};

}  // namespace

std::vector<UsedAddress> used_by_services(const Cluster& cluster, const Plan& plan, const ObservedTraffic& traffic) {
  return UseFinder(cluster, plan, traffic).find();
}

std::vector<EntryTraffic> count_entry_traffic(const Cluster& cluster, const Plan& plan,
                                              const ObservedTraffic& traffic) {
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  std::vector<EntryTraffic> all;
  for (const PlannedService& service : plan.services) {
    std::map<GroupId, std::string> entries;
    bool are_all_external = true;
    for (const ServiceEntry& entry : traffic.connections.entries) {
      const auto address = IpAddress::parse(entry.address);
      if (entry.service != service.name || !address) continue;
      const GroupId* const group = groups.find(*address);
      are_all_external &= group != nullptr && plan.is_external(*group) && entry.node.empty();
      if (are_all_external) entries.emplace(*group, entry.address);
    }
    if (entries.empty() || !are_all_external) continue;
    double requests = 0, packets = 0;
    for (const auto& [node, reply] : traffic.counters) {
      const auto client = std::ranges::find(service.clients, cluster.nodes[node].name, &PlannedClient::node);
      if (client == service.clients.end()) continue;
      requests += client->rate() * to_seconds(plan.fault_end());
      for (const zonequake::GateCounter& counter : reply.counters()) {
        if (!entries.contains(counter.group()) || static_cast<Direction>(counter.direction()) != Direction::kEgress)
          continue;
        packets += static_cast<double>(counter.passed_packets() + counter.dropped_packets() + counter.exempt_packets());
      }
    }
    all.push_back({service.name, entries.begin()->second, requests, packets});
  }
  return all;
}

bool assume_name_servers(const Cluster& cluster, std::span<const ListenerRecord> listeners, NameServers& servers) {
  std::set<IpAddress> running;
  for (const ListenerRecord& listener : listeners) {
    if (listener.port != kDnsPort || !listens_to_other_hosts(listener)) continue;
    for (const IpPrefix& own : cluster.find_node(listener.node)->addresses) running.insert(own.address());
  }
  const NameServers known = servers;
  std::ranges::replace(servers, std::set<IpAddress>(), running);
  return servers != known;
}

NodeSet observed_stores(const Cluster& cluster, const RecordedConnections& connections) {
  NodeSet found;
  for (const auto& [name, instances] : cluster.applications) {
    std::set<std::string> nodes;
    for (const NodeId id : instances) nodes.insert(cluster.nodes[id].name);
    const auto links_two = [&](const ConnectionGroup& group) {
      // A socket without an owner may be a closed one of our own.
      return !group.inbound && !group.owner.empty() && group.owner != kOwnPrograms && group.node != group.peer_node &&
             nodes.contains(group.node) && nodes.contains(group.peer_node);
    };
    const auto is_of_store = [&](const ListenerRecord& listener) {
      return nodes.contains(listener.node) && names_a_store(listener.program);
    };
    if (std::ranges::any_of(connections.groups, links_two) || std::ranges::any_of(connections.listeners, is_of_store))
      found.insert(instances.begin(), instances.end());
  }
  return found;
}

}  // namespace zq
