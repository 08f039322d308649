#include "results/diagnosis/rules.h"

#include <algorithm>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/scope.h"
#include "results/diagnosis/roles_of_servers.h"

namespace zq {
namespace {

// A rate below this share of another is background, such as health checks. It allows for the clients that were lost.
constexpr double kBackgroundShare = 0.25;
// One instance of a program is busy with this share of the rate of failures.
constexpr double kBusyShare = 0.1;
// A queue is long with this many connections, if that is also this many times its length in the baseline.
constexpr double kLongQueue = 8, kQueueGrowth = 4;
// A balancer has fewer connects open to a lost server than this, unless requests wait for them.
constexpr double kChecksAtOnce = 2;
// A server has more load than before from this factor on.
constexpr double kGrownLoad = 1.2;
// Attempts that end in the first quarter of a failure do not explain it. A shorter one has too few samples to tell.
constexpr Nanos kLongFailure = std::chrono::seconds(20);
// Requests a second on a link that hangs, if the baseline was too short to see one.
constexpr double kRarestDemand = 0.01;

bool has_grown_long(const ServerQueue& queue) {
  return (queue.was_full || queue.now >= kLongQueue) && queue.now >= kQueueGrowth * queue.before;
}

// Estimates the requests a second that needed a link. Data that flows one way is mostly metrics, logs or replication.
double demand_on_link(const LinkLoad& load) {
  return std::max({std::min(load.sent, load.received), load.opened, kStrongDoubt * std::max(load.sent, load.received)});
}

bool leads_to_name_server(const PartyLink& link) {
  const auto was_dialed = [](const ConnectionGroup* group) { return group->dialed_port == kDnsPort; };
  return !link.inbound && (link.to.port == kDnsPort || std::ranges::any_of(link.groups, was_dialed));
}

// Returns the established sockets that hang. A server has normally sent the last data, so it awaits nothing.
double hanging_sockets(const LinkFacts& facts) {
  return facts.now.stalled + (facts.link.inbound ? 0 : facts.now.awaiting);
}

// A sample's counters may reach back to the time in which a Service still had its lost endpoints.
bool keeps_connecting(const LinkFacts& facts) {
  if (facts.via != nullptr && facts.link.to.kind == SocketKind::kTcp) return facts.now.connecting > 0;
  const bool has_only_connects = facts.now.connecting > 0 && facts.now.established == 0 && facts.now.received == 0;
  return !facts.link.inbound &&
         (facts.now.connecting >= kMostlyOneSocket || facts.now.attempts > 0 || has_only_connects);
}

// A client that needs far more connections for no more replies waits longer for each, if too briefly for a sample.
bool has_slowed_down(const LinkFacts& facts) {
  return facts.now.answered() > 0 && facts.now.answered() <= kGrownLoad * facts.before.answered() &&
         facts.now.established >= kQueueGrowth * std::max(facts.before.established, 1.0);
}

bool has_traffic(const LinkLoad& load) { return load.established + load.connecting + load.attempts + load.opened > 0; }

class LinkRules {
 public:
  LinkRules(const FailureScene& scene, bool saw_demotion) : scene_(scene), saw_demotion_(saw_demotion) {
    for (const LinkFacts& facts : scene.links) {
      if (facts.link.inbound) continue;
      if (facts.is_entry) entries_.emplace(facts.link.peer, facts.link.to.port);
      if (facts.crosses_fault) {
        if (hanging_sockets(facts) >= kMostlyOneSocket && was_busy(facts)) blocked_.insert(facts.link.party);
        continue;
      }
      Clients& clients = clients_[facts.link.peer];
      clients.unanswered += std::max(0.0, facts.now.awaiting - facts.before.awaiting);
      clients.were_busy |= facts.before.answered() >= kBusyReplies;
      clients.is_one_as_busy |= facts.now.answered() >= std::max(kBusyReplies, facts.before.answered() / 2);
      clients.are_there |= has_traffic(facts.now);
      clients.has_slowed |= has_slowed_down(facts);
      clients.pressure += pressure_of(facts);
      clients.growth += facts.now.offered() - kGrownLoad * facts.before.offered();
      if (has_grown_long(scene.queue_of(facts.link))) congested_.insert(facts.link.peer);
    }
  }

  // The service's own clients use an address that was lost. They may also have used its others.
  [[nodiscard]] WeighedSuspect lost_entry(const LinkFacts& facts) const {
    if (!facts.is_entry || !scene_.stage.lost.contains(facts.link.peer.node) || !facts.crosses_fault) return {};
    const double doubt = scene_.siblings(facts).empty() ? kSlightDoubt : kClearDoubt;
    return {lost_suspect(facts, Symptom::kUses), doubt * scene_.failure_rate};
  }

  // The party still depends on a peer that a fault took away.
  [[nodiscard]] WeighedSuspect lost_peer(const LinkFacts& facts) const {
    // The way to an address outside may lead through the lost zone.
    const bool hangs_outside = facts.link.peer.node.empty() && facts.now.stalled + facts.now.connecting >=
                                                                   facts.before.stalled + facts.before.connecting + 1;
    if (!facts.is_sampled || (!facts.crossed_fault && !hangs_outside) || is_idle_after_reconnect(facts)) return {};
    const auto [symptom, weight] = strongest_symptom(facts);
    const bool is_blocked = symptom == Symptom::kWaits || symptom == Symptom::kConnects;
    const double doubt = doubt_about_waiting(facts);
    // A Service without endpoints may refuse connections at once, so that the samples show nothing that hangs.
    if (scene_.are_all_lost(scene_.servers_like(facts)) && !uses_siblings(facts, &LinkFacts::now) &&
        !facts.only_sends())
      return {lost_suspect(facts, symptom), std::max(kRarestDemand, weight) * doubt,
              kSlightDoubt * doubt * scene_.failure_rate};
    // A Service turns to its other endpoints by itself.
    if (weight <= 0 || (facts.via != nullptr && symptom == Symptom::kStopped)) return {};
    // If the Service still hands out the lost pod, no timeout on the older connections would help.
    const Suspect suspect =
        lost_suspect(facts, facts.via != nullptr && keeps_connecting(facts) ? Symptom::kConnects : symptom);
    if ((symptom == Symptom::kConnects && only_checks_health(facts)) || is_harmless_between_peers(suspect)) return {};
    return {suspect, weight * doubt, is_blocked && doubt == 1 ? bonus_of_blocked_link(facts) : 0};
  }

  // The fault is over, but the party no longer calls a server that it needed in the baseline.
  [[nodiscard]] WeighedSuspect abandoned_peer(const LinkFacts& facts) const {
    if (scene_.stage.has_fault || facts.now.established + facts.now.connecting >= kMostlyOneSocket) return {};
    if (!scene_.has_never_returned(facts)) return {};
    return {suspect_of(facts, CauseKind::kNoReconnect, Symptom::kStopped), facts.before.delivered()};
  }

  // The party has a new connection, but not what it had set up on the old one, such as a subscription or a lease.
  [[nodiscard]] WeighedSuspect unused_peer(const LinkFacts& facts) const {
    if (!is_idle_after_reconnect(facts)) return {};
    Suspect suspect = suspect_of(facts, CauseKind::kNotResumed, Symptom::kStopped);
    // A server also falls silent if it gets no requests, and a consumer if nothing is published.
    const auto server = clients_.find(facts.link.peer);
    suspect.lacks_evidence = clients_.contains(facts.link.party) && clients_.at(facts.link.party).were_busy;
    suspect.lacks_evidence |= server == clients_.end() || !server->second.is_one_as_busy;
    return {suspect, (suspect.lacks_evidence ? kSlightDoubt : 1) * scene_.failure_rate};
  }

  // The party still gets requests, but has left a server that no fault took away, as have its other clients. It may
  // have run out of retries, or have lost its address.
  [[nodiscard]] WeighedSuspect deserted_peer(const LinkFacts& facts) const {
    const PartyLink& link = facts.link;
    if (facts.crossed_fault || facts.before.established < kMostlyOneSocket || !was_busy(facts)) return {};
    if (!scene_.has_lost_its_server(facts) || !has_lost_its_clients(link.peer) || !scene_.queue_of(link).is_present)
      return {};
    if (has_lost_its_clients(link.party) || holds_up_clients(link.party) || blocked_.contains(link.party)) return {};
    Suspect suspect = suspect_of(facts, CauseKind::kNoReconnect, Symptom::kStopped);
    suspect.lacks_evidence = true;
    return {suspect, kStrongDoubt * facts.before.answered()};
  }

  // The party talks to a server that answers, but has lost its role.
  [[nodiscard]] WeighedSuspect demoted_peer(const LinkFacts& facts) const {
    if (facts.link.inbound || facts.now.answered() == 0 || leads_to_name_server(facts.link)) return {};
    if (!facts.crossed_fault && !saw_demotion_ && facts.successors.empty()) return {};
    Suspect suspect = suspect_of(facts, CauseKind::kDemotedLeader, Symptom::kUses);
    if (suspect.alternatives.empty()) return {};
    // A client of a leader prefers one server, whereas a balancer uses all.
    const bool had_one_server = !uses_siblings(facts, &LinkFacts::before);
    const double demand = facts.now.answered();
    if (saw_demotion_) {
      const bool may_have_led = facts.crossed_fault || suspect.new_leader.has_value();
      return {suspect, demand * (may_have_led ? 1 : kStrongDoubt) * (had_one_server ? 1 : kClearDoubt)};
    }
    if (!had_one_server || uses_siblings(facts, &LinkFacts::now)) return {};
    if (suspect.new_leader) return {suspect, demand * kSlightDoubt};
    suspect.lacks_evidence = true;
    const bool came_back = facts.crossed_fault && !facts.crosses_fault && uses_siblings(facts, &LinkFacts::between);
    return {suspect, came_back ? demand * kClearDoubt : 0};
  }

  // Requests pile up at a surviving server. Its clients share the weight.
  [[nodiscard]] WeighedSuspect overloaded_peer(const LinkFacts& facts) const {
    if (facts.link.inbound || facts.crosses_fault || facts.link.peer.node.empty() || pressure_of(facts) == 0) return {};
    const ServerQueue queue = scene_.queue_of(facts.link);
    const Clients& clients = clients_.at(facts.link.peer);
    const bool has_queue = has_grown_long(queue);
    // A server that reads every request at once has its queue inside, where it looks like the wait for a lock.
    if (!has_queue && (clients.unanswered < kLongQueue || facts.now.awaiting == 0)) return {};
    Suspect suspect = suspect_of(facts, CauseKind::kOverload, Symptom::kWaits);
    suspect.connections = whole_sockets(std::max(queue.now, clients.unanswered));
    suspect.lacks_evidence = clients.growth <= 0;  // with no more load than before, it may wait for a lock or a disk
    return {suspect, scene_.failure_rate * (has_queue ? 1 : kClearDoubt) * pressure_of(facts) / clients.pressure};
  }

 private:
  struct Clients {
    double unanswered = 0;  // connections that await a reply, beyond those of the baseline
    double pressure = 0;
    bool has_slowed = false;
    bool is_one_as_busy = false;                // as in the baseline
    bool were_busy = false, are_there = false;  // in the baseline, and now
    double growth = 0;                          // positive if they send it more requests than in the baseline
  };

  [[nodiscard]] bool has_lost_its_clients(const Party& server) const {
    const auto clients = clients_.find(server);
    return clients != clients_.end() && clients->second.were_busy && !clients->second.are_there;
  }

  // Returns whether requests wait for the server, as they would if that waited for another.
  [[nodiscard]] bool holds_up_clients(const Party& server) const {
    const auto clients = clients_.find(server);
    return clients != clients_.end() && (clients->second.unanswered >= kMostlyOneSocket || clients->second.has_slowed);
  }

  // Returns whether the party replaced all its connections after the fault, and has hardly used the new ones.
  [[nodiscard]] bool is_idle_after_reconnect(const LinkFacts& facts) const {
    const PartyLink& link = facts.link;
    if (scene_.stage.has_fault || !facts.crossed_fault || link.inbound || !link.party.is_of_user() ||
        !facts.is_counted || facts.now.established < kMostlyOneSocket || facts.now.stalled >= kMostlyOneSocket ||
        facts.now.sent >= kBusyReplies || facts.now.delivered() >= kBackgroundShare * facts.before.delivered() ||
        uses_siblings(facts, &LinkFacts::now) || scene_.are_peers(link.party, link.peer))
      return false;
    std::map<std::int64_t, std::uint32_t> established;
    for (const ConnectionGroup* const group : link.groups) {
      const MonoTime at = mono_from_ns(group->at_mono_ns);
      if (at > scene_.start && at <= scene_.from) established[group->at_mono_ns] += group->established;
    }
    return std::ranges::contains(established | std::views::values, 0U) && !holds_up_clients(link.party);
  }

  [[nodiscard]] bool is_party_impaired(const LinkFacts& facts) const {
    const std::set<std::string>& degraded = scene_.stage.degraded;
    return degraded.contains(facts.link.party.node) && !degraded.contains(facts.link.peer.node) &&
           !leads_to_name_server(facts.link);
  }

  // Members are right to go on calling a lost one, and to do without it.
  [[nodiscard]] bool is_harmless_between_peers(const Suspect& suspect) const {
    if (!suspect.is_between_peers) return false;
    return scene_.is_impaired ? !holds_up_clients(suspect.parties.front()) : suspect.symptom != Symptom::kWaits;
  }

  [[nodiscard]] bool was_busy(const LinkFacts& facts) const {
    return facts.before.answered() >= kBusyShare * scene_.failure_rate;
  }

  [[nodiscard]] double pressure_of(const LinkFacts& facts) const {
    return facts.is_entry ? scene_.failure_rate : facts.now.offered() + facts.now.awaiting + facts.now.connecting;
  }

  // Returns whether the party sent other servers a fair part of what this link had in the baseline.
  [[nodiscard]] bool uses_siblings(const LinkFacts& facts, LinkLoad LinkFacts::* time) const {
    double offered = 0;
    for (const LinkFacts* const sibling : scene_.siblings(facts)) offered += (sibling->*time).offered();
    return offered > kBackgroundShare * facts.before.offered();
  }

  // Returns whether the party has other servers, and tries this one far less often than it used it. A balancer may have
  // ejected those too, or have no requests for them.
  [[nodiscard]] bool only_checks_health(const LinkFacts& facts) const {
    const bool has_no_requests = has_lost_its_clients(facts.link.party) && !scene_.siblings(facts).empty();
    const bool is_balancer = (has_no_requests || uses_siblings(facts, &LinkFacts::before)) &&
                             facts.now.connecting < facts.before.connecting + kChecksAtOnce;
    return !leads_to_name_server(facts.link) && (is_balancer || uses_siblings(facts, &LinkFacts::now)) &&
           std::max(facts.now.attempts, facts.now.opened) < kBackgroundShare * facts.before.offered();
  }

  // The attempts to reach a Service without endpoints are not among the groups of its link.
  [[nodiscard]] bool has_stopped_trying_early(const LinkFacts& facts) const {
    const Nanos length = scene_.until - scene_.from;
    if (length < kLongFailure || facts.via != nullptr) return false;
    bool was_sampled = false;
    for (const ConnectionGroup* const group : facts.link.groups) {
      const MonoTime at = mono_from_ns(group->at_mono_ns);
      if (at <= scene_.from + length / 4 || at > scene_.until) continue;
      if (group->connecting + group->attempts > 0) return false;
      was_sampled = true;
    }
    return was_sampled;
  }

  // TCP backs off, so a dead connection is nearly silent. Its weight is therefore what it carried in the baseline.
  [[nodiscard]] std::pair<Symptom, double> strongest_symptom(const LinkFacts& facts) const {
    const LinkLoad& now = facts.now;
    const double demand = demand_on_link(facts.before), stuck = hanging_sockets(facts);
    if (scene_.is_impaired && facts.crosses_fault && now.received > 0) return {Symptom::kUses, demand_on_link(now)};
    if (now.answered() > 0 && stuck < facts.before.awaiting + kMostlyOneSocket)
      return {Symptom::kUses, scene_.is_impaired && facts.crosses_fault ? now.answered() : 0};

    const bool has_moved = uses_siblings(facts, &LinkFacts::now);
    const double unserved = has_moved ? 0 : demand;
    // One socket may belong to a background task. Each further one probably holds up a request.
    double waits = 0, connects = 0;
    if (stuck >= kMostlyOneSocket)
      waits = std::max({kRarestDemand, unserved, kSlightDoubt * demand, stuck - facts.before.awaiting - 1});
    if (keeps_connecting(facts) && !has_stopped_trying_early(facts)) {
      const double tries =
          std::max({kRarestDemand, now.attempts, now.opened, now.connecting - facts.before.connecting - 1});
      connects = std::max(unserved, has_moved ? kSlightDoubt * tries : tries);
    }
    if (connects > waits) return {Symptom::kConnects, connects};
    if (waits > 0) return {Symptom::kWaits, waits};
    // A party also falls silent if it hangs elsewhere.
    if (now.established >= kMostlyOneSocket) return {Symptom::kHolds, kClearDoubt * unserved};
    return {Symptom::kStopped, facts.link.inbound ? 0 : kStrongDoubt * unserved};
  }

  // A rare call can stop all requests: it may renew a lease or a cached name, or block the party's few workers.
  [[nodiscard]] double bonus_of_blocked_link(const LinkFacts& facts) const {
    if (facts.link.inbound || facts.only_sends()) return 0;
    // A resolver waits for its first server each time, although the next one answers.
    if (!leads_to_name_server(facts.link) && uses_siblings(facts, &LinkFacts::now)) return 0;
    return scene_.failure_rate * (congested_.contains(facts.link.party) ? kClearDoubt : kStrongDoubt);
  }

  // Few senders of datagrams wait for a reply. Few servers wait for a client, unless their other clients wait too.
  [[nodiscard]] double doubt_about_waiting(const LinkFacts& facts) const {
    const PartyLink& link = facts.link;
    if (link.to.kind == SocketKind::kUdp) {
      const bool piles_up = facts.now.connecting > facts.before.connecting + 1;
      return piles_up || leads_to_name_server(link) ? 1 : kStrongDoubt;
    }
    // Its callers are the ones who could have gone elsewhere.
    if (is_party_impaired(facts)) return link.inbound ? 0 : kClearDoubt;
    // A client whose busy connections hang often makes other calls only because of that, such as for discovery.
    const bool is_blocked = blocked_.contains(link.party);
    if (!link.inbound) return is_blocked && !was_busy(facts) ? kClearDoubt : 1;
    if (entries_.contains({link.party, link.to.port})) return 0;           // the service's own lost clients
    if (link.peer.owner == kOwnPrograms && link.party.is_pod()) return 0;  // the same, through a Service
    if (is_blocked) return kStrongDoubt;
    return holds_up_clients(link.party) ? kSlightDoubt : kStrongDoubt;
  }

  [[nodiscard]] Suspect lost_suspect(const LinkFacts& facts, Symptom symptom) const {
    const bool is_connected = symptom == Symptom::kWaits || symptom == Symptom::kHolds;
    Suspect suspect = suspect_of(facts, is_connected ? CauseKind::kDeadConnection : CauseKind::kLostAddress, symptom);
    suspect.is_party_impaired = is_party_impaired(facts);
    // Between members, it is chance which one has opened the connection.
    const bool is_impaired = scene_.is_impaired && facts.crosses_fault;
    if (leads_to_name_server(facts.link)) {
      suspect.kind = CauseKind::kLostNameServer;
    } else if (is_impaired && (suspect.is_between_peers || suspect.is_party_impaired)) {
      suspect.kind = CauseKind::kImpairedServer;
    } else if (facts.crosses_fault && !suspect.inbound && !suspect.peer.node.empty() && suspect.alternatives.empty() &&
               !suspect.is_between_peers) {
      suspect.kind = CauseKind::kSingleZone;
    } else if (facts.crosses_fault && !is_impaired && !suspect.is_between_peers && has_only_followers(scene_, facts)) {
      suspect.kind = CauseKind::kNotPromoted;
    } else if (is_impaired && !suspect.inbound) {
      suspect.kind = CauseKind::kImpairedServer;
    } else if (facts.via != nullptr && symptom == Symptom::kConnects) {
      suspect.kind = CauseKind::kStaleEndpoint;
    }
    suspect.is_peer_consumer = suspect.inbound && symptom == Symptom::kWaits && facts.link.peer.is_of_user() &&
                               !scene_.are_peers(facts.link.party, facts.link.peer);
    // Nothing shows why a Service kept its endpoint, or why a program fell silent.
    suspect.lacks_evidence = suspect.kind == CauseKind::kStaleEndpoint ||
                             (suspect.kind == CauseKind::kLostAddress && symptom == Symptom::kStopped) ||
                             (suspect.inbound && !suspect.is_peer_consumer && !holds_up_clients(facts.link.party));
    return suspect;
  }

  [[nodiscard]] Suspect suspect_of(const LinkFacts& facts, CauseKind kind, Symptom symptom) const {
    const PartyLink& link = facts.link;
    Suspect suspect{.kind = kind,
                    .parties = {facts.is_of_clients ? Party{"", link.party.owner} : link.party},
                    .program = facts.program,
                    .peer = link.peer,
                    .inbound = link.inbound,
                    .to = link.to,
                    .crosses_fault = facts.crosses_fault,
                    .is_reached = facts.is_entry || facts.is_of_clients || scene_.reached.contains(link.party),
                    .symptom = symptom,
                    .connections = whole_sockets(facts.now.established),
                    .attempts_per_second = facts.now.attempts,
                    .alternatives = servers_with_same_work(scene_, facts),
                    .is_between_peers = are_members_of_one_store(scene_, link.party, link.peer)};
    if (const InstanceRecord* const instance = scene_.index.find(link.party)) suspect.instances = {*instance};
    if (facts.via != nullptr) suspect.via = facts.via->name;
    if (facts.server != nullptr) {
      suspect.server = *facts.server;
      const InstanceList replicas = scene_.index.replicas_of(*facts.server);
      if (scene_.are_all_lost(replicas)) suspect.lost_replicas = replicas.size();
    }
    for (const NewLeader& successor : facts.successors) {
      if (!contains(suspect.alternatives, successor.node)) continue;
      // A balancer's servers may only share their nodes with the system that had the election.
      if (!facts.is_entry && !uses_siblings(facts, &LinkFacts::before)) suspect.new_leader = successor;
    }
    return suspect;
  }

  const FailureScene& scene_;
  bool saw_demotion_;
  std::map<Party, Clients> clients_;  // of each surviving server
  std::set<Party> congested_;         // the servers with a long queue
  std::set<Party> blocked_;           // the clients that hang on a busy link across the fault
  std::set<std::pair<Party, std::uint16_t>> entries_;
};

}  // namespace

std::vector<WeighedSuspect> suspects_of_links(const FailureScene& scene, bool saw_demotion) {
  const LinkRules rules(scene, saw_demotion);
  std::vector<WeighedSuspect> suspects;
  for (const LinkFacts& facts : scene.links) {
    for (const WeighedSuspect& found :
         {rules.lost_entry(facts), rules.lost_peer(facts), rules.abandoned_peer(facts), rules.deserted_peer(facts),
          rules.unused_peer(facts), rules.demoted_peer(facts), rules.overloaded_peer(facts)}) {
      if (found.weight > 0) suspects.push_back(found);
    }
  }
  return suspects;
}

}  // namespace zq
