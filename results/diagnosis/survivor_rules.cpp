#include "results/diagnosis/survivor_rules.h"

#include <algorithm>
#include <ranges>

#include "agent/base/list.h"
#include "results/diagnosis/roles_of_servers.h"

namespace zq {
namespace {

// The active instance of a program has this many times the traffic of one that stands by.
constexpr double kLeadOfActive = 2;
// A program polls if its calls have grown this many times as much as the requests that it gets.
constexpr double kGrowthOfPolling = 3;
// The survivors of three zones get half as many requests again.
constexpr double kUsualGrowth = 1.5;
// An instance that logs errors at this share of the rate of the failures does so for the requests.
constexpr double kShareOfLoggedFailures = 0.2;

// The calls a second of the instances of one program to one server.
struct CallsOfProgram {
  const LinkFacts* lost = nullptr;  // the busiest link of a lost instance, as the server saw it
  std::vector<const LinkFacts*> survivors = {};
  double busiest_survivor = 0, before = 0, now = 0;  // of the survivors
};

// Calls and messages count alike, and the server's end of a link has them the other way round.
double traffic_of(const LinkLoad& load) { return std::max({load.sent, load.received, load.opened}); }

CallsOfProgram calls_like(const FailureScene& scene, const LinkFacts& lost,
                          std::span<const LinkFacts* const> surviving) {
  CallsOfProgram calls{.lost = &lost};
  for (const LinkFacts* const facts : surviving) {
    if (facts->link.to.port != lost.link.to.port || !are_of_one_program(scene, facts->link.party, lost.link.peer))
      continue;
    calls.survivors.push_back(facts);
    calls.busiest_survivor = std::max(calls.busiest_survivor, traffic_of(facts->before));
    calls.before += traffic_of(facts->before);
    calls.now += traffic_of(facts->now);
  }
  return calls;
}

double growth_of_requests(const FailureScene& scene, const Party& party) {
  double before = 0, now = 0;
  for (const LinkFacts& facts : links_of_party(scene, party)) {
    if (!facts.link.inbound) continue;
    before += facts.before.received;
    now += facts.now.received;
  }
  return std::max(kUsualGrowth, before > 0 ? now / before : 0);
}

// More calls are no sign of a lock if they are just those of the lost instance, if the program has lost a cache, or if
// it repeats what a crippled store refuses.
bool keeps_asking(const FailureScene& scene, const CallsOfProgram& calls) {
  if (calls.survivors.empty() || calls.before == 0) return false;
  const Party& first = calls.survivors.front()->link.party;
  const auto has_lost_its_peer = [&](const LinkFacts& facts) {
    return facts.crossed_fault && (!facts.link.inbound || scene.are_peers(facts.link.party, facts.link.peer));
  };
  return calls.now >= kGrowthOfPolling * growth_of_requests(scene, first) * calls.before &&
         calls.now >= kLeadOfActive * (calls.before + traffic_of(calls.lost->before)) &&
         std::ranges::none_of(links_of_party(scene, first), has_lost_its_peer) &&
         std::ranges::none_of(links_of_party(scene, calls.lost->link.party), has_lost_its_peer);
}

bool was_active_one(const FailureScene& scene, const CallsOfProgram& calls) {
  const double lost = traffic_of(calls.lost->before);
  return lost >= std::max(kBusyReplies, kShareOfConsumer * scene.failure_rate) &&
         lost >= kLeadOfActive * calls.busiest_survivor && calls.now - calls.before < lost / kLeadOfActive;
}

Suspect suspect_of_lost_client(const FailureScene& scene, const CallsOfProgram& calls, Symptom symptom) {
  const PartyLink& served = calls.lost->link;
  Suspect suspect{
      .kind = CauseKind::kNoTakeover,
      .peer = served.party,
      .to = {served.to.kind, "", served.to.port},
      .is_reached = true,
      .symptom = symptom,
      .loss = Loss{Loss::Role::kClient, served.party, served.peer, whole_sockets(calls.lost->now.established)}};
  for (const LinkFacts* const facts : calls.survivors) {
    add_once(suspect.parties, facts->link.party);
    suspect.program = facts->program;
    suspect.to = facts->link.to;
  }
  // An instance that stands by may not have called this server yet.
  if (suspect.parties.empty()) suspect.parties = surviving_instances_like(scene, served.peer);
  if (suspect.parties.empty()) {
    suspect.kind = CauseKind::kSingleZone;
    suspect.parties = {served.peer};
  }
  return suspect;
}

// Returns the busiest program whose lost instance has left work behind at a surviving server.
std::optional<Suspect> work_left_behind(const FailureScene& scene) {
  std::map<Party, std::vector<const LinkFacts*>> callers;
  for (const LinkFacts& facts : scene.links) {
    if (!facts.link.inbound && facts.is_counted) callers[facts.link.peer].push_back(&facts);
  }
  std::optional<Suspect> found;
  double most = 0;
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    if (!link.inbound || !scene.stage.lost.contains(link.peer.node) || !link.peer.is_of_user() ||
        !scene.reached.contains(link.party) || traffic_of(facts.before) <= most ||
        scene.are_peers(link.party, link.peer))
      continue;
    const CallsOfProgram calls = calls_like(scene, facts, callers[link.party]);
    // If a balancer has not moved the requests, it is not the other instances that fail to take over.
    const bool is_active = was_active_one(scene, calls) && !was_called_by_survivor(scene, link.peer);
    if (!is_active && !keeps_asking(scene, calls)) continue;
    found = suspect_of_lost_client(scene, calls, is_active ? Symptom::kStopped : Symptom::kUses);
    most = traffic_of(facts.before);
  }
  return found;
}

std::optional<Loss> loss_on_link(const FailureScene& scene, const LinkFacts& facts) {
  const PartyLink& link = facts.link;
  if (!facts.crossed_fault || !link.peer.is_of_user() || facts.before.established + facts.before.opened == 0)
    return std::nullopt;
  if (are_members_of_one_store(scene, link.party, link.peer)) return Loss{Loss::Role::kPeer, link.party, link.peer};
  if (!link.inbound) return Loss{Loss::Role::kServer, link.party, link.peer};
  if (!facts.crosses_fault || facts.now.established < kMostlyOneSocket) return std::nullopt;
  return Loss{Loss::Role::kClient, link.party, link.peer, whole_sockets(facts.now.established)};
}

// Every failure goes back to the fault, so returns the nearest place behind the party that the fault has touched.
std::optional<Loss> nearest_loss(const FailureScene& scene, const Party& party) {
  if (scene.returned.contains(party.node)) return Loss{Loss::Role::kItself, party, party};
  std::optional<Loss> nearest;
  std::tuple<bool, unsigned, Loss::Role, double> best;
  for (const auto& [behind, reach] : parties_behind(scene, party)) {
    for (const LinkFacts& facts : links_of_party(scene, behind)) {
      const std::optional<Loss> loss = loss_on_link(scene, facts);
      if (!loss) continue;
      // Any server has lost clients, so they come last.
      const std::tuple rank(loss->role == Loss::Role::kClient, reach.hops, loss->role, -traffic_of(facts.before));
      if (nearest && rank >= best) continue;
      nearest = loss;
      best = rank;
    }
  }
  return nearest;
}

// Errors travel outwards, so they begin at the innermost program that logs them for the requests. Without logs, they
// come from the first program that does more than pass requests on.
std::optional<Suspect> source_of_errors(const FailureScene& scene, const LogClues& clues, bool has_responses) {
  const double failed = scene.failure_rate * to_seconds(scene.until - scene.from);
  const Party* source = nullptr;
  std::tuple<int, int> best;
  for (const auto& [party, reach] : scene.reached) {
    if (!party.is_of_user() || scene.stage.lost.contains(party.node)) continue;
    const auto errors = static_cast<double>(clues.own_errors(party));
    const auto hops = static_cast<int>(reach.hops);
    std::tuple rank(2, hops);
    if (errors == 0 || errors < kShareOfLoggedFailures * failed) {
      const bool is_answering = has_responses && reach.guesses == 0 && gets_requests(scene, party);
      if ((errors == 0 && !is_answering) || is_balancer(scene, party)) continue;
      rank = {errors > 0 ? 1 : 0, -hops};
    }
    if (source != nullptr && rank <= best) continue;
    source = &party;
    best = rank;
  }
  if (source == nullptr) return std::nullopt;
  const bool has_logged = std::get<0>(best) > 0;
  Suspect suspect{.kind = CauseKind::kOwnErrors,
                  .parties = {*source},
                  .is_reached = true,
                  .symptom = has_logged ? Symptom::kLogs : Symptom::kUses,
                  .lacks_evidence = true,
                  .loss = nearest_loss(scene, *source)};
  for (const Party& other : scene.reached | std::views::keys) {
    if (has_logged && are_of_one_program(scene, other, *source) && clues.own_errors(other) > 0)
      add_once(suspect.parties, other);
  }
  return suspect;
}

// If the program has lost a server too, the sessions may have been there.
bool rejects_sessions_of_lost_twin(const FailureScene& scene, const Suspect& errors,
                                   std::span<const FailedRequest> failures) {
  const auto is_rejected = [](const FailedRequest& failed) { return failed.status == 401 || failed.status == 403; };
  const auto calls_lost_twin = [&](const LinkFacts& facts) {
    return facts.crosses_fault && !facts.link.inbound &&
           are_of_one_program(scene, facts.link.peer, errors.parties.front());
  };
  return 2 * std::ranges::count_if(failures, is_rejected) > std::ssize(failures) &&
         (!errors.loss || errors.loss->role == Loss::Role::kClient) &&
         std::ranges::any_of(scene.links, calls_lost_twin);
}

}  // namespace

std::vector<Suspect> with_failing_survivors(const FailureScene& scene, const LogClues& clues,
                                            std::span<const FailedRequest> failures, std::vector<Suspect> suspects) {
  const std::optional<Suspect> idle = scene.stage.has_fault ? work_left_behind(scene) : std::nullopt;
  // That the server still has the lost client's connection is a part of this finding.
  const auto is_its_connection = [&](const Suspect& suspect) {
    return suspect.inbound && suspect.lacks_evidence && suspect.parties.front() == idle->peer;
  };
  if (idle) std::erase_if(suspects, is_its_connection);
  // So is its wait for another lost client, if it has nothing to hand out because a standby does not take over.
  for (Suspect& suspect : suspects) {
    suspect.lacks_evidence |= suspect.is_peer_consumer && idle && idle->kind == CauseKind::kNoTakeover &&
                              !are_of_one_program(scene, suspect.peer, idle->loss->lost);
  }
  if (!suspects.empty() && !suspects.front().lacks_evidence) return suspects;

  const bool has_responses = std::ranges::contains(failures, FailureCause::kResponse, &FailedRequest::cause);
  std::optional<Suspect> errors = source_of_errors(scene, clues, has_responses);
  if (errors && rejects_sessions_of_lost_twin(scene, *errors, failures)) {
    errors->kind = CauseKind::kLostSessions;
    errors->lacks_evidence = false;
  }
  const bool has_logged = errors && errors->symptom == Symptom::kLogs;
  // A lost client without another instance may be a mere observer, such as an exporter of metrics.
  const bool is_idle_likelier = idle && (idle->kind == CauseKind::kNoTakeover || !has_logged);
  if (is_idle_likelier) suspects.insert(suspects.begin(), *idle);
  const auto names_it = [&](const Suspect& suspect) { return contains(suspect.parties, errors->parties.front()); };
  if (errors && std::ranges::none_of(suspects, names_it) && (has_logged || suspects.empty())) {
    // A server that merely keeps a lost client's connection says less than one that fails.
    suspects.insert(std::ranges::find_if(suspects, &Suspect::inbound), *std::move(errors));
  }
  if (idle && !is_idle_likelier) suspects.push_back(*idle);
  return suspects;
}

}  // namespace zq
