#include "results/diagnosis/roles_of_servers.h"

#include <algorithm>

#include "results/records/replicas.h"

namespace zq {
namespace {

bool have_same_family(const Party& party, const Party& other) {
  return party.is_of_user() && without_numbers(party.owner) == without_numbers(other.owner);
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
