#include "results/diagnosis/failover_rules.h"

#include <algorithm>

#include "results/store/recorded_run.h"

namespace zq {
namespace {

std::optional<Suspect> client_of_old_primary(const FailureScene& scene, const FailoverRecord& store) {
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    const auto refused = store.old_primary.last_refusals.find(link.party.node);
    if (link.inbound || link.peer.node != store.node || !scene.reached.contains(link.party) ||
        refused == store.old_primary.last_refusals.end() || refused->second < scene.from)
      continue;
    return Suspect{.kind = CauseKind::kOldPrimary,
                   .parties = {link.party},
                   .program = facts.program,
                   .peer = {store.node, ""},
                   .to = link.to,
                   .is_reached = true,
                   .symptom = Symptom::kUses};
  }
  return std::nullopt;
}

}  // namespace

std::vector<Suspect> with_failover_suspects(const FailureScene& scene, const RecordedRun& recorded,
                                            std::vector<Suspect> suspects) {
  for (const FailoverRecord& store : recorded.failovers) {
    const auto is_about_it = [&](const Suspect& suspect) { return suspect.peer.node == store.node; };
    for (Suspect& suspect : suspects) {
      // The store is there again, so it needs no second instance.
      if (is_about_it(suspect) && suspect.kind == CauseKind::kSingleZone)
        suspect.kind = suspect.symptom == Symptom::kConnects ? CauseKind::kLostAddress : CauseKind::kDeadConnection;
      if (is_about_it(suspect) && store.failover.moves_name && suspect.kind == CauseKind::kLostAddress)
        suspect.kind = CauseKind::kOldAddress;
      // Neither a timeout nor a further address helps a program that waits for nothing, or that has the right one.
      const bool has_fallen_silent = suspect.symptom == Symptom::kStopped && suspect.kind != CauseKind::kNoReconnect &&
                                     suspect.kind != CauseKind::kNotResumed;
      if (is_about_it(suspect)) suspect.lacks_evidence |= has_fallen_silent || suspect.kind == CauseKind::kLostAddress;
    }
    if (std::optional<Suspect> client = client_of_old_primary(scene, store)) {
      std::erase_if(suspects, is_about_it);
      suspects.insert(suspects.begin(), *std::move(client));
    }
  }
  suspects.resize(std::min(suspects.size(), kMaxSuspects));
  return suspects;
}

}  // namespace zq
