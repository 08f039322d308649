#include "results/diagnosis/path_rules.h"

#include <algorithm>
#include <ranges>

#include "agent/base/list.h"
#include "results/diagnosis/roles_of_servers.h"
#include "results/records/replicas.h"

namespace zq {
namespace {

// A link with less than this share of the requests does not carry them.
constexpr double kShareOfRequests = 0.5;
// A health check has fewer sockets that hang.
constexpr double kSocketsOfWaitingRequests = 2;

// Returns the parties that requests can still reach, if they get no further than those nodes.
std::map<Party, PartyReach> reached_without(const FailureScene& scene, std::set<std::string> dead_ends) {
  std::vector<PartyLink> links;
  for (const LinkFacts& facts : scene.links) links.push_back({facts.link.party, facts.link.peer, facts.link.inbound});
  std::set<Party> entries;
  for (const auto& [party, reach] : scene.reached) {
    if (reach == PartyReach()) entries.insert(party);
  }
  dead_ends.insert_range(scene.stage.lost);
  std::map<Party, PartyReach> reached = reached_parties(links, entries, dead_ends);
  std::erase_if(reached, [&](const auto& entry) { return dead_ends.contains(entry.first.node); });
  return reached;
}

void erase_suspects_behind(const FailureScene& scene, const Suspect& stopped, std::vector<Suspect>& suspects) {
  const auto nodes = stopped.parties | std::views::transform(&Party::node) | std::ranges::to<std::set>();
  const std::map<Party, PartyReach> reached = reached_without(scene, nodes);
  std::erase_if(suspects, [&](const Suspect& suspect) {
    return !suspect.parties.front().node.empty() && !reached.contains(suspect.parties.front());
  });
}

// Any two members of a store with a quorum talk, or else they all talk to a leader, like replicas to a primary.
bool have_all_talked(const FailureScene& scene, std::span<const Party> survivors, std::span<const Party> members) {
  return members.size() > 2 && std::ranges::all_of(survivors, [&](const Party& survivor) {
           return std::ranges::all_of(
               members, [&](const Party& member) { return member == survivor || scene.are_peers(survivor, member); });
         });
}

std::optional<Suspect> quorum_of_members(const FailureScene& scene, const LogClues& clues,
                                         std::span<const Party> members) {
  Suspect suspect{.kind = CauseKind::kLostQuorum, .crosses_fault = true, .is_reached = true};
  for (const Party& member : members) {
    if (scene.stage.lost.contains(member.node)) {
      suspect.lost_members.push_back(member.node);
    } else {
      suspect.parties.push_back(member);
    }
  }
  const auto is_used_member = [&](const Party& survivor) {
    return scene.reached.contains(survivor) &&
           std::ranges::any_of(members, [&](const Party& other) { return scene.are_peers(survivor, other); });
  };
  if (suspect.lost_members.size() < suspect.parties.size() || std::ranges::none_of(suspect.parties, is_used_member))
    return std::nullopt;
  // One survivor has talked to all others also if it is a primary.
  const bool is_mesh = suspect.parties.size() > 1 && have_all_talked(scene, suspect.parties, members);
  if (!is_mesh && !clues.has_lost_quorum(suspect.parties)) return std::nullopt;
  return suspect;
}

std::optional<Suspect> find_lost_quorum(const FailureScene& scene, const LogClues& clues) {
  std::map<std::string, std::vector<Party>> families;
  for (const auto& servers : scene.servers | std::views::values) {
    for (const Party& server : servers | std::views::keys) {
      if (server.is_of_user()) add_once(families[without_numbers(server.owner)], server);
    }
  }
  for (const std::vector<Party>& members : families | std::views::values) {
    if (std::optional<Suspect> suspect = quorum_of_members(scene, clues, members)) return suspect;
  }
  return std::nullopt;
}

// Returns the links to the surviving servers of a balancer that passes hardly any of the failed requests on, and waits
// for nothing.
std::vector<const LinkFacts*> links_to_ejected(const FailureScene& scene, const Party& balancer) {
  std::vector<const LinkFacts*> ejected;
  if (!is_balancer(scene, balancer)) return {};
  double passed_on = 0;
  for (const LinkFacts& facts : links_of_party(scene, balancer)) {
    if (facts.link.inbound || facts.link.to.kind != SocketKind::kTcp || facts.before.offered() < kBusyReplies) continue;
    const LinkLoad& now = facts.now;
    if (!facts.is_counted ||
        now.stalled + now.awaiting + now.connecting >= kSocketsOfWaitingRequests + facts.before.awaiting)
      return {};
    if (facts.crosses_fault) continue;
    if (now.offered() >= kShareOfRequests * facts.before.offered() || facts.link.peer.is_pod()) return {};
    passed_on += now.offered();
    ejected.push_back(&facts);
  }
  return passed_on < kShareOfRequests * scene.failure_rate ? ejected : std::vector<const LinkFacts*>();
}

// Returns the busiest link across the fault on which a server still waits or calls, or null.
const LinkFacts* lost_need_of(const FailureScene& scene, const Party& server) {
  const LinkFacts* busiest = nullptr;
  for (const LinkFacts& facts : links_of_party(scene, server)) {
    const LinkLoad& now = facts.now;
    if (facts.link.inbound || !facts.crosses_fault || facts.before.answered() == 0 ||
        now.attempts + now.connecting + now.stalled + now.awaiting == 0)
      continue;
    if (busiest == nullptr || facts.before.answered() > busiest->before.answered()) busiest = &facts;
  }
  return busiest;
}

}  // namespace

std::vector<Suspect> with_lost_quorum(const FailureScene& scene, const LogClues& clues, std::vector<Suspect> suspects) {
  const std::optional<Suspect> quorum = scene.stage.has_fault ? find_lost_quorum(scene, clues) : std::nullopt;
  if (!quorum) return suspects;
  erase_suspects_behind(scene, *quorum, suspects);
  // Those who find no server that works, or who queue up, only suffer from it.
  const auto behind = std::ranges::stable_partition(suspects, [](const Suspect& suspect) {
    return suspect.kind == CauseKind::kDeadConnection || suspect.kind == CauseKind::kLostAddress;
  });
  suspects.insert(std::min(behind.begin(), suspects.begin() + (suspects.empty() ? 0 : 1)), *quorum);
  return suspects;
}

std::vector<Suspect> with_ejected_servers(const FailureScene& scene, std::vector<Suspect> suspects) {
  for (const auto& [balancer, reach] : scene.reached) {
    const std::vector<const LinkFacts*> links =
        reach == PartyReach() ? links_to_ejected(scene, balancer) : std::vector<const LinkFacts*>();
    if (links.empty()) continue;
    // It only checks whether its lost servers are back.
    std::erase_if(suspects, [&](const Suspect& suspect) { return suspect.parties.front() == balancer; });
    Suspect ejected{.kind = CauseKind::kEjectedServers, .is_reached = true, .balancer = balancer};
    for (const LinkFacts* const facts : links) ejected.parties.push_back(facts->link.peer);
    const LinkFacts* const need = lost_need_of(scene, ejected.parties.front());
    const bool is_for_requests =
        need != nullptr && need->before.answered() >= kShareOfRequests * links.front()->before.offered();
    const bool is_explained = std::ranges::contains(suspects, CauseKind::kLostQuorum, &Suspect::kind);
    if ((is_for_requests && !suspects.empty()) || is_explained) return suspects;
    ejected.lacks_evidence = need == nullptr || is_for_requests;
    if (!ejected.lacks_evidence) {
      ejected.peer = need->link.peer;
      ejected.to = need->link.to;
      ejected.crosses_fault = true;
      erase_suspects_behind(scene, ejected, suspects);
    }
    // Without that evidence, whatever hangs behind the servers says more.
    suspects.push_back(std::move(ejected));
    return suspects;
  }
  return suspects;
}

std::vector<Suspect> with_exit_first(const FailureScene& scene, const Suspect& exited, std::vector<Suspect> suspects) {
  const auto is_down = [&](const InstanceRecord* replica) {
    return scene.stage.lost.contains(replica->node) || contains(exited.instances, *replica);
  };
  if (!std::ranges::all_of(scene.index.replicas_of(exited.instances.front()), is_down)) {
    suspects.insert(suspects.begin() + std::min(std::ssize(suspects), std::ptrdiff_t{kMaxSuspects - 1}), exited);
    return suspects;
  }
  erase_suspects_behind(scene, exited, suspects);
  std::erase_if(suspects, [&](const Suspect& suspect) { return contains(exited.parties, suspect.peer); });
  suspects.insert(suspects.begin(), exited);
  return suspects;
}

}  // namespace zq
