#include "results/traffic/links.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "agent/base/ip.h"
#include "agent/base/list.h"

namespace zq {
namespace {

// Finds the owners that a record does not name in the other records. Building it reads all records, which is slow for
// thousands of nodes.
class OwnerIndex {
 public:
  explicit OwnerIndex(const RecordedConnections& connections) {
    for (const ListenerRecord& listener : connections.listeners) {
      if (listener.owner.empty()) continue;
      const auto add = [&](const std::string& address) {
        servers_[{listener.node, {listener.kind, address, listener.port}}].insert(listener.owner);
      };
      if (listener.addresses.empty()) add("");
      for (const std::string& address : listener.addresses) add(address);
      add(kAnyAddress);
    }
    for (const ConnectionGroup& group : connections.groups) {
      if (group.dialed_port != 0 && group.peer_node == group.node) add_published_port(group);
      if (group.inbound || group.owner.empty() || group.owner == kOwnPrograms ||
          Party{group.node, group.owner}.is_pod())
        continue;
      clients_[{group.node, {group.kind, group.address, group.port}}].insert(group.owner);
      clients_[{group.node, {group.kind, kAnyAddress, group.port}}].insert(group.owner);
    }
    for (const ServiceEntry& entry : connections.entries) {
      entries_.emplace(entry.node, entry.port);
      if (entry.node.empty()) virtual_entries_.emplace(entry.address, entry.port);
    }
  }

  [[nodiscard]] Party server(const std::string& node, const ServerPort& to) const { return find(servers_, node, to); }

  [[nodiscard]] Party client(const std::string& node, const std::string& peer_node, const ServerPort& to) const {
    // The service's own clients leave closed sockets to its entry, whose port the servers behind it often use too.
    if (entries_.contains({peer_node, to.port}) && !clients_.contains({node, to})) return {node, ""};
    return find(clients_, node, to);
  }

  [[nodiscard]] Party party_of(const ConnectionGroup& group) const {
    if (!group.owner.empty()) return {group.node, group.owner};
    if (virtual_entries_.contains({group.dialed_address, group.dialed_port}))
      return {group.node, std::string(kOwnPrograms)};
    if (group.inbound) return server(group.node, {group.kind, kAnyAddress, group.port});
    return client(group.node, group.peer_node, {group.kind, group.address, group.port});
  }

 private:
  using Owners = std::map<std::pair<std::string, ServerPort>, std::set<std::string>>;
  static constexpr const char* kAnyAddress = "*";

  // Clients on other nodes see only the address that the server's node translates.
  void add_published_port(const ConnectionGroup& group) {
    const Party behind = server(group.node, {group.kind, group.address, group.port});
    if (!behind.owner.empty())
      servers_[{group.node, {group.kind, group.dialed_address, group.dialed_port}}].insert(behind.owner);
  }

  // Tries the address, the host's wildcard, and then the port alone. The first match decides, also if it is ambiguous.
  static Party find(const Owners& owners, const std::string& node, const ServerPort& to) {
    for (const std::string& address : {to.address, std::string(), std::string(kAnyAddress)}) {
      const auto found = owners.find({node, {to.kind, address, to.port}});
      if (found != owners.end()) return {node, found->second.size() == 1 ? *found->second.begin() : ""};
      if (to.kind == SocketKind::kUnix) break;
    }
    return {node, ""};
  }

  Owners servers_, clients_;
  std::set<std::pair<std::string, std::uint16_t>> entries_;          // their nodes and ports
  std::set<std::pair<std::string, std::uint16_t>> virtual_entries_;  // the addresses and ports of those without a node
};

using LinksByEnds = std::map<std::tuple<Party, bool, ServerPort, std::string>, PartyLink>;

PartyLink& find_or_add_link(LinksByEnds& links, const PartyLink& link) {
  return links.try_emplace({link.party, link.inbound, link.to, link.peer.node}, link).first->second;
}

// Pairs each inbound link with that of its client, which it adds if the client's node saw nothing.
void join_link_ends(LinksByEnds& links, const OwnerIndex& owners) {
  std::map<std::tuple<std::string, Party, SocketKind, std::uint16_t>, std::vector<PartyLink*>> outbound;
  std::map<Party, std::string> addresses;
  std::vector<PartyLink*> inbound;
  for (auto& [ends, link] : links) {
    if (link.peer.node.empty()) continue;
    if (link.inbound) {
      inbound.push_back(&link);
      continue;
    }
    outbound[{link.party.node, link.peer, link.to.kind, link.to.port}].push_back(&link);
    if (link.party.node != link.peer.node) addresses.try_emplace(link.peer, link.to.address);
  }
  for (PartyLink* const served : inbound) {
    const ServerPort to{served->to.kind, addresses[served->party], served->to.port};
    std::vector<PartyLink*>& clients = outbound[{served->peer.node, served->party, to.kind, to.port}];
    if (clients.empty()) {
      const PartyLink unseen{
          .party = owners.client(served->peer.node, served->party.node, to), .peer = served->party, .to = to};
      clients.push_back(&find_or_add_link(links, unseen));
    }
    if (clients.size() > 1) continue;
    PartyLink& client = *clients.front();
    served->peer = client.party;
    client.at_server.insert(client.at_server.end(), served->groups.begin(), served->groups.end());
  }
}

}  // namespace

std::vector<PartyLink> party_links(const RecordedConnections& connections) {
  const OwnerIndex owners(connections);
  LinksByEnds links;
  for (const ConnectionGroup& group : connections.groups) {
    const ServerPort to{group.kind, group.address, group.port};
    const Party peer = group.inbound ? Party{group.peer_node, ""} : owners.server(group.peer_node, to);
    find_or_add_link(links, {owners.party_of(group), peer, group.inbound, to}).groups.push_back(&group);
  }
  join_link_ends(links, owners);
  std::vector<PartyLink> all;
  for (auto& [ends, link] : links) all.push_back(std::move(link));
  return all;
}

std::vector<PartyLink> entry_links(const RecordedConnections& connections, const std::string& service) {
  std::vector<ServiceEntry> entries;
  for (const ServiceEntry& entry : connections.entries) {
    if (entry.service == service) add_once(entries, entry);
  }
  if (entries.empty()) return {};
  const OwnerIndex owners(connections);
  std::vector<PartyLink> links;
  for (const ServiceEntry& entry : entries) {
    const ServerPort to{SocketKind::kTcp, entry.address, entry.port};
    links.push_back({.party = {"", std::string(kOwnPrograms)}, .peer = owners.server(entry.node, to), .to = to});
  }
  return links;
}

std::set<Party> entry_parties(const RecordedConnections& connections, const std::string& service) {
  const std::vector<PartyLink> entries = entry_links(connections, service);
  if (entries.empty()) return {};
  const OwnerIndex owners(connections);
  std::set<Party> parties;
  for (const PartyLink& entry : entries) {
    if (!entry.peer.node.empty()) parties.insert(entry.peer);
    for (const ConnectionGroup& group : connections.groups) {
      const bool is_translation = group.dialed_port == entry.to.port && group.dialed_address == entry.to.address;
      if (is_translation && !group.inbound && !group.peer_node.empty())
        parties.insert(owners.server(group.peer_node, {group.kind, group.address, group.port}));
    }
  }
  return parties;
}

bool listens_to_other_hosts(const ListenerRecord& listener) {
  const auto is_loopback = [](const std::string& text) {
    const auto address = IpAddress::parse(text);
    return address && address->means_this_machine();
  };
  return listener.kind == SocketKind::kTcp && Party{listener.node, listener.owner}.is_of_user() &&
         (listener.addresses.empty() || !std::ranges::all_of(listener.addresses, is_loopback));
}

bool may_bring_requests(SocketKind kind, std::uint16_t port, const std::string& owner) {
  constexpr std::uint16_t kLoginPort = 22;
  return kind == SocketKind::kTcp && port != kLoginPort && owner != kOwnPrograms;
}

std::set<Party> servers_called_from(std::span<const PartyLink> links,
                                    const std::function<bool(const PartyLink&)>& is_caller) {
  std::set<Party> servers;
  for (const PartyLink& link : links) {
    if (link.inbound && may_bring_requests(link.to.kind, link.to.port, link.party.owner) && is_caller(link))
      servers.insert(link.party);
  }
  return servers;
}

std::map<Party, PartyReach> reached_parties(std::span<const PartyLink> links, const std::set<Party>& entries,
                                            const std::set<std::string>& lost) {
  std::map<Party, std::set<Party>> servers;
  for (const PartyLink& link : links) {
    if (!link.inbound && !lost.contains(link.party.node)) servers[link.party].insert(link.peer);
  }
  std::map<Party, PartyReach> reached;
  std::set<std::pair<PartyReach, Party>> nearest;
  for (const Party& entry : entries) nearest.emplace(PartyReach{}, entry);
  while (!nearest.empty()) {
    const auto [reach, party] = *nearest.begin();
    nearest.erase(nearest.begin());
    if (!reached.try_emplace(party, reach).second) continue;
    for (const Party& server : servers[party]) nearest.emplace(PartyReach{reach.guesses, reach.hops + 1}, server);
    const Party unknown{party.node, ""};
    // On a task's node, those are mostly what our queries and the scheduler's health checks have left.
    if (servers.contains(unknown) && !party.is_pod() && !party.is_task())
      nearest.emplace(PartyReach{reach.guesses + 1, reach.hops}, unknown);
  }
  return reached;
}

FaultDivide::FaultDivide(const RecordedFault& fault)
    : hit_(fault.hit.begin(), fault.hit.end()), harms_servers_(fault.processes) {
  for (std::size_t side = 0; side < fault.sides.size(); ++side) {
    for (const std::string& node : fault.sides[side]) side_of_[node] = side;
  }
  // Without DNS, the servers on these nodes may fail any caller.
  if (fault.sides.empty() && !fault.degraded.empty()) harms_servers_ = true;
}

bool FaultDivide::separates(const std::string& node, const std::string& peer) const {
  if (harms_servers_) return hit_.contains(peer);
  if (side_of_.empty()) return node != peer && hit_.contains(node) && hit_.contains(peer);  // `inside`
  return side_of_.contains(node) && side_of_.contains(peer) && side_of_.at(node) != side_of_.at(peer);
}

}  // namespace zq
