#include "results/diagnosis/write_rules.h"

#include <algorithm>
#include <functional>
#include <ranges>

#include "agent/base/list.h"
#include "results/diagnosis/roles_of_servers.h"
#include "results/store/recorded_run.h"
#include "results/verdict/services/cuts.h"

namespace zq {
namespace {

// A consumer may still get a job that was accepted this long after the fault began, as its broker has not missed it
// yet.
constexpr Nanos kTimeToMissConsumer = std::chrono::seconds(5);
// A replica that was at work has the writes that are older than this.
constexpr Nanos kLagOfReplica = std::chrono::seconds(5);
// A subscriber gets this many times the messages that it sends.
constexpr double kNewsForEachCall = 2;

// What the nodes saw of the lost ones before the fault. FailureScene has only the links of survivors.
class LostPrograms {
 public:
  LostPrograms(const RecordedRun& recorded, const FailureScene& scene)
      : scene_(scene),
        links_(party_links(recorded.connections)),
        on_path_(reached_parties(links_, entry_parties(recorded.connections, scene.service))) {}

  // Returns the lost servers that had requests from the path, and that call nothing but their own kind.
  [[nodiscard]] std::vector<Suspect> stores() const {
    std::vector<Suspect> found;
    for (const Party& server : on_path_ | std::views::keys) {
      const auto is_other_need = [&](const PartyLink& link) {
        return link.party == server && !link.inbound && link.peer != server && !scene_.are_peers(link.peer, server);
      };
      if (!is_lost(server) || !was_called(server) || std::ranges::any_of(links_, is_other_need)) continue;
      Suspect& suspect =
          found.emplace_back(Suspect{.kind = CauseKind::kUnreplicatedWrites, .parties = {server}, .is_reached = true});
      for (const LinkFacts& facts : scene_.links) {
        if (facts.link.peer == server && scene_.are_peers(facts.link.party, server))
          add_once(suspect.alternatives, facts.link.party.node);
      }
      suspect.lacks_evidence = suspect.alternatives.empty();
    }
    return found;
  }

  // Returns the lost programs that have no callers, and that got data from a surviving server on the path.
  [[nodiscard]] std::vector<Suspect> consumers() const {
    std::vector<Suspect> found;
    for (const PartyLink& link : links_) {
      if (!is_source(link) || was_called(link.party) || scene_.are_peers(link.party, link.peer)) continue;
      if (!std::ranges::contains(found, link.party, [](const Suspect& suspect) { return suspect.parties.front(); }))
        found.push_back({.kind = CauseKind::kLostWork,
                         .parties = {link.party},
                         .peer = link.peer,
                         .to = link.to,
                         .is_reached = true});
    }
    return found;
  }

  // Returns the lost servers that passed requests on. They may have answered first, and written later.
  [[nodiscard]] std::vector<Suspect> passing_servers() const {
    std::vector<Suspect> found;
    for (const Party& server : on_path_ | std::views::keys) {
      if (is_lost(server) && was_called(server))
        found.push_back(
            {.kind = CauseKind::kUnreplicatedWrites, .parties = {server}, .is_reached = true, .lacks_evidence = true});
    }
    return found;
  }

  // Returns the lost servers on the path. Those that missed news come first, and then the innermost, as a server that
  // calls another mostly passes on its answers.
  [[nodiscard]] std::vector<Suspect> returned_servers() const {
    std::multimap<std::pair<bool, PartyReach>, Suspect, std::greater<>> found;
    for (const auto& [server, reach] : on_path_) {
      if (!is_lost(server) || !was_called(server)) continue;
      Suspect suspect{.kind = CauseKind::kOldState, .parties = {server}, .is_reached = true, .lacks_evidence = true};
      for (const PartyLink& link : links_) {
        if (link.party != server || !is_source(link) || !has_subscription(link)) continue;
        suspect.peer = link.peer;
        suspect.to = link.to;
        suspect.lacks_evidence = scene_.are_peers(server, link.peer);  // a replica does ask for what it has missed
      }
      found.emplace(std::pair(suspect.has_peer(), reach), std::move(suspect));
    }
    return found | std::views::values | std::ranges::to<std::vector>();
  }

 private:
  [[nodiscard]] bool is_lost(const Party& party) const {
    return party.is_of_user() && scene_.stage.lost.contains(party.node);
  }

  [[nodiscard]] std::uint64_t count_before(const PartyLink& link, std::uint64_t ConnectionGroup::* counter) const {
    std::uint64_t sum = 0;
    for (const ConnectionGroup* const group : link.groups) {
      if (mono_from_ns(group->at_mono_ns) <= scene_.start) sum += group->*counter;
    }
    return sum;
  }

  // Returns whether a program on the path, other than its own kind, got replies from it before the fault.
  [[nodiscard]] bool was_called(const Party& server) const {
    const auto is_entry = [&](const LinkFacts& facts) { return facts.is_entry && facts.link.peer == server; };
    return std::ranges::any_of(scene_.links, is_entry) || std::ranges::any_of(links_, [&](const PartyLink& link) {
             return !link.inbound && link.peer == server && link.party != server && on_path_.contains(link.party) &&
                    !scene_.are_peers(link.party, server) && count_before(link, &ConnectionGroup::received) > 0;
           });
  }

  [[nodiscard]] bool is_source(const PartyLink& link) const {
    return !link.inbound && is_lost(link.party) && !scene_.stage.lost.contains(link.peer.node) &&
           on_path_.contains(link.peer) && count_before(link, &ConnectionGroup::received) > 0;
  }

  [[nodiscard]] bool has_subscription(const PartyLink& link) const {
    return static_cast<double>(count_before(link, &ConnectionGroup::received)) >=
           kNewsForEachCall * static_cast<double>(count_before(link, &ConnectionGroup::sent));
  }

  const FailureScene& scene_;
  const std::vector<PartyLink> links_;
  const std::map<Party, PartyReach> on_path_;  // also through lost nodes
};

// A lag does not explain the loss of old writes. A store that was killed may have come back without them.
void doubt_replication(const RecordedRun& recorded, Suspect& store) {
  store.lacks_evidence = true;
  const Party& server = store.parties.front();
  const auto kills_it = [&](const RecordedStep& step) {
    return step.effect == ProcessEffect::kKilled && step.nodes.contains(server.node) &&
           (step.system.empty() || step.system == server.owner);
  };
  if (std::ranges::none_of(recorded.plan.steps, kills_it)) return;
  store.kind = CauseKind::kOldState;
  store.restarts = 1;
}

// Returns the survivors on the path that the fault cut off from a busy server: with `subscribers` those that it sent
// messages, and otherwise those that called it. A balancer only passes on what its other servers confirm.
std::vector<Suspect> survivors_cut_off(const FailureScene& scene, bool subscribers) {
  std::vector<Suspect> found;
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    const bool is_subscription = facts.before.received >= kNewsForEachCall * facts.before.sent;
    const bool is_consumer = is_subscription || !gets_requests(scene, link.party);
    if (link.inbound || !facts.crosses_fault || !link.party.is_of_user() || is_consumer != subscribers ||
        std::max(facts.before.sent, facts.before.received) < kBusyReplies || !scene.reached.contains(link.party) ||
        scene.are_peers(link.party, link.peer) || is_balancer(scene, link.party))
      continue;
    const auto same = std::ranges::find(found, link.to, &Suspect::to);
    if (same != found.end()) {
      if (are_of_one_program(scene, same->parties.front(), link.party)) same->parties.push_back(link.party);
      continue;
    }
    found.push_back({.kind = subscribers ? CauseKind::kMissedMessages : CauseKind::kUnconfirmedWrites,
                     .parties = {link.party},
                     .program = facts.program,
                     .peer = link.peer,
                     .to = link.to,
                     .crosses_fault = true,
                     .is_reached = true,
                     // A program that has turned to another server may have had its confirmations from there.
                     .lacks_evidence = !subscribers && !scene.has_lost_its_server(facts)});
  }
  return found;
}

// No lost server can have confirmed these writes.
std::vector<Suspect> suspects_of_survivors_writes(const FailureScene& scene, const LostPrograms& lost) {
  std::vector<Suspect> suspects = survivors_cut_off(scene, false);
  const auto doubtful = std::ranges::stable_partition(suspects, std::logical_not(), &Suspect::lacks_evidence);
  suspects.insert_range(doubtful.begin(), survivors_cut_off(scene, true));
  // Its broker may not have noticed the loss, and have gone on handing it jobs.
  for (Suspect& consumer : lost.consumers()) {
    const auto gets_jobs = [&](const LinkFacts& facts) {
      return facts.link.peer == consumer.parties.front() && facts.now.stalled >= kMostlyOneSocket;
    };
    if (std::ranges::any_of(links_of_party(scene, consumer.peer), gets_jobs)) suspects.push_back(std::move(consumer));
  }
  return suspects;
}

// If some have logged errors meanwhile, only those have noticed that a reply was missing.
std::vector<Suspect> callers_across_fault(const FailureScene& scene, const LogClues& clues) {
  std::multimap<std::pair<bool, PartyReach>, Suspect> found;
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    const auto reach = scene.reached.find(link.party);
    if (link.inbound || !facts.crossed_fault || facts.before.answered() < kBusyReplies ||
        reach == scene.reached.end() || !link.party.is_of_user() || scene.are_peers(link.party, link.peer))
      continue;
    found.emplace(std::pair(!clues.has_error(link.party), reach->second), Suspect{.kind = CauseKind::kRepeatedRequest,
                                                                                  .parties = {link.party},
                                                                                  .program = facts.program,
                                                                                  .peer = link.peer,
                                                                                  .to = link.to,
                                                                                  .crosses_fault = facts.crosses_fault,
                                                                                  .is_reached = true});
  }
  if (!found.empty() && !found.begin()->first.first) found.erase(found.lower_bound({true, {}}), found.end());
  return found | std::views::values | std::ranges::to<std::vector>();
}

// The cut shows whose connection it was, so nothing has to be guessed.
std::vector<Suspect> callers_of_cuts(const RecordedRun& recorded, const FailureScene& scene) {
  for (const auto& [cut, flaw] : harmful_cuts(recorded)) {
    const auto link = std::ranges::find_if(scene.links, [&](const LinkFacts& facts) {
      return !facts.link.inbound && facts.link.party.node == cut.caller && facts.link.peer.node == cut.store;
    });
    if (!flaw || cut.service != scene.service || link == scene.links.end()) continue;
    const bool is_doubled = flaw == WriteFlaw::kDoubled;
    return {{.kind = is_doubled ? CauseKind::kRepeatedRequest : CauseKind::kMisreadError,
             .parties = {link->link.party},
             .program = link->program,
             .peer = link->link.peer,
             .to = link->link.to,
             .is_reached = true,
             .lacks_evidence = !is_doubled && flaw != WriteFlaw::kLost && flaw != WriteFlaw::kUnwanted}};
  }
  return {};
}

}  // namespace

WriteScene WriteScene::of(const RecordedRun& recorded, const ServiceResult& result) {
  const WriteFlaw flaw = std::ranges::min(result.writes.wrong, {}, &WrongWrite::flaw).flaw;
  std::set<std::pair<std::string_view, std::string_view>> wrong;
  for (const WrongWrite& write : result.writes.wrong) {
    if (write.flaw == flaw) wrong.emplace(write.unique, write.step);
  }
  std::vector<const ServiceWrite*> writes;
  std::set<MonoTime> times;
  for (const ServiceWrite& write : recorded.service_writes) {
    if (write.service != result.service.name || !wrong.contains({write.unique, write.step})) continue;
    writes.push_back(&write);
    times.insert(mono_from_ns(write.until_mono_ns));
  }
  StageResult judged = result.stages.front();
  if (times.empty()) times.insert(judged.stage.from);
  for (const StageResult& later : result.stages) {
    if (later.stage.has_fault && later.stage.from <= *times.begin()) judged = later;
  }
  // The whole stage counts, as no request need have failed.
  judged.miss = ObjectiveMiss::kNoRecovery;
  judged.missed_at = judged.stage.from;
  const auto is_of_survivor = [&](const ServiceWrite* write) {
    const MonoTime sent = mono_from_ns(write->from_mono_ns);
    return judged.stage.has_fault && sent > judged.stage.from && sent < judged.stage.until &&
           !judged.stage.lost.contains(write->node);
  };
  return {flaw, std::move(times), 2 * std::ranges::count_if(writes, is_of_survivor) > std::ssize(writes),
          FailureScene::of(recorded, result.service, judged)};
}

std::vector<Suspect> suspects_of_writes(const RecordedRun& recorded, const WriteScene& writes, const LogClues& clues) {
  const FailureScene& scene = writes.scene;
  if (!recorded.cuts.empty()) return callers_of_cuts(recorded, scene);
  const LostPrograms lost(recorded, scene);
  const MonoTime first = *writes.times.begin(), last = *writes.times.rbegin();
  std::vector<Suspect> suspects;
  switch (writes.flaw) {
    case WriteFlaw::kLost:
    case WriteFlaw::kOutOfReach:
      if (writes.are_of_survivors && !scene.is_impaired) {
        suspects = suspects_of_survivors_writes(scene, lost);
        // If the survivors had them, then a server that has come back hides them.
        if (suspects.empty()) suspects = lost.returned_servers();
        break;
      }
      suspects = lost.stores();
      if (first < scene.start - kLagOfReplica) {
        for (Suspect& store : suspects) doubt_replication(recorded, store);
      }
      if (first >= scene.stage.from + kTimeToMissConsumer) break;
      suspects.append_range(lost.consumers());
      if (suspects.empty()) suspects = lost.passing_servers();
      break;
    case WriteFlaw::kDoubled:
    case WriteFlaw::kUnwanted:
      suspects = callers_across_fault(scene, clues);
      // A broker gives the jobs of a lost consumer to another, although they may have been done.
      if (last < scene.stage.from + kTimeToMissConsumer) suspects.insert_range(suspects.begin(), lost.consumers());
      for (Suspect& suspect : suspects) suspect.lacks_evidence = suspect.kind == CauseKind::kLostWork;
      break;
    case WriteFlaw::kPartlyFound:
      if (last <= scene.stage.from || first >= scene.stage.until) break;
      suspects = survivors_cut_off(scene, true);
      suspects.append_range(lost.returned_servers());
      break;
    case WriteFlaw::kRepeated:
    case WriteFlaw::kWrongData:
      // A counter or a value that goes back has come from a server with older data.
      suspects = first >= scene.stage.until ? lost.returned_servers() : lost.stores();
      break;
  }
  return suspects;
}

}  // namespace zq
