#include "results/diagnosis/roles_of_servers.h"

#include <algorithm>

#include "results/records/replicas.h"

namespace zq {
namespace {

bool have_same_family(const Party& party, const Party& other) {
  return party.is_of_user() && without_numbers(party.owner) == without_numbers(other.owner);
}

bool is_busy_call(const LinkFacts& facts) {
  return !facts.link.inbound && facts.link.to.kind == SocketKind::kTcp && facts.before.offered() >= kBusyReplies;
}

// The ports that a server calls say what it needs for its work. Those of a lost one show only at its servers.
std::set<std::uint16_t> ports_called_by(const FailureScene& scene, const Party& party) {
  std::set<std::uint16_t> ports;
  for (const LinkFacts& facts : scene.links) {
    if ((facts.link.inbound ? facts.link.peer : facts.link.party) == party) ports.insert(facts.link.to.port);
  }
  return ports;
}

bool does_other_work(const FailureScene& scene, const LinkFacts& facts, const Party& other) {
  const Party& server = facts.link.peer;
  if (!server.is_of_user() || !other.is_of_user() || have_same_family(server, other) || scene.are_peers(server, other))
    return false;
  const auto took_over = [&](const LinkFacts* sibling) {
    return sibling->link.peer == other &&
           sibling->now.offered() >= sibling->before.offered() + facts.before.offered() / 4;
  };
  if (std::ranges::any_of(scene.siblings(facts), took_over)) return false;
  const std::set<std::uint16_t> needs = ports_called_by(scene, server);
  return needs.empty() || needs != ports_called_by(scene, other);
}

}  // namespace

bool are_of_one_program(const FailureScene& scene, const Party& party, const Party& other) {
  const InstanceRecord *const instance = scene.index.find(party), *const twin = scene.index.find(other);
  return have_same_family(party, other) || (instance != nullptr && twin != nullptr && instance->is_replica_of(*twin));
}

std::vector<Party> surviving_instances_like(const FailureScene& scene, const Party& party) {
  std::set<Party> found;
  for (const LinkFacts& facts : scene.links) {
    if (are_of_one_program(scene, facts.link.party, party)) found.insert(facts.link.party);
  }
  return {found.begin(), found.end()};
}

bool is_balancer(const FailureScene& scene, const Party& party) {
  std::multiset<std::uint16_t> ports;
  for (const LinkFacts& facts : links_of_party(scene, party)) {
    if (is_busy_call(facts) && facts.before.answered() > 0) ports.insert(facts.link.to.port);
  }
  return ports.size() > 1 && ports.count(*ports.begin()) == ports.size();
}

bool gets_requests(const FailureScene& scene, const Party& party) {
  return std::ranges::any_of(scene.links, [&](const LinkFacts& facts) {
    return !facts.link.inbound && facts.link.peer == party && (facts.is_entry || facts.now.answered() >= kBusyReplies);
  });
}

bool was_called_by_survivor(const FailureScene& scene, const Party& party) {
  return std::ranges::any_of(scene.links, [&](const LinkFacts& facts) {
    return facts.link.peer == party && (facts.is_entry || is_busy_call(facts)) &&
           !are_of_one_program(scene, facts.link.party, party);
  });
}

bool has_only_followers(const FailureScene& scene, const LinkFacts& facts) {
  const PartyLink& link = facts.link;
  const auto on_port = scene.servers.find({link.to.kind, link.to.port});
  if (link.inbound || on_port == scene.servers.end()) return false;
  bool has_follower = false;
  for (const auto& [server, queue] : on_port->second) {
    if (scene.stage.lost.contains(server.node) || !scene.are_peers(server, link.peer)) continue;
    bool follows = false;
    for (const LinkFacts& own : links_of_party(scene, server)) {
      if (own.link.to.port != link.to.port || own.link.peer == server) continue;
      if (own.link.inbound ? own.link.peer.node == link.peer.node : own.link.peer != link.peer) return false;
      follows |= !own.link.inbound && own.now.established + own.now.connecting + own.now.attempts > 0;
    }
    if (!follows) return false;
    has_follower = true;
  }
  return has_follower;
}

std::map<Party, PartyReach> parties_behind(const FailureScene& scene, const Party& party) {
  std::vector<PartyLink> links;
  for (const LinkFacts& facts : scene.links) links.push_back({facts.link.party, facts.link.peer, facts.link.inbound});
  std::map<Party, PartyReach> parties = reached_parties(links, {party});
  std::erase_if(parties, [](const auto& entry) { return entry.second.guesses > 0; });
  return parties;
}

bool are_members_of_one_store(const FailureScene& scene, const Party& party, const Party& other) {
  return have_same_family(party, other) && scene.are_peers(party, other);
}

std::vector<std::string> servers_with_same_work(const FailureScene& scene, const LinkFacts& facts) {
  std::vector<std::string> nodes = scene.alternatives(facts);
  const auto on_port = scene.servers.find({facts.link.to.kind, facts.link.to.port});
  if (facts.server != nullptr || on_port == scene.servers.end()) return nodes;  // a scheduler knows the replicas
  std::erase_if(nodes, [&](const std::string& node) {
    const auto server = on_port->second.lower_bound({node, ""});
    return server != on_port->second.end() && server->first.node == node &&
           does_other_work(scene, facts, server->first);
  });
  return nodes;
}

std::span<const LinkFacts> links_of_party(const FailureScene& scene, const Party& party) {
  return std::ranges::equal_range(scene.links, party, {},
                                  [](const LinkFacts& facts) -> const Party& { return facts.link.party; });
}

}  // namespace zq
