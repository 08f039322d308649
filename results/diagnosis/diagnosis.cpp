#include "results/diagnosis/diagnosis.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <tuple>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "results/diagnosis/failover_rules.h"
#include "results/diagnosis/instance_rules.h"
#include "results/diagnosis/library_rules.h"
#include "results/diagnosis/log_clues.h"
#include "results/diagnosis/path_rules.h"
#include "results/diagnosis/roles_of_servers.h"
#include "results/diagnosis/rules.h"
#include "results/diagnosis/shortage.h"
#include "results/diagnosis/story.h"
#include "results/diagnosis/survivor_rules.h"
#include "results/diagnosis/write_rules.h"
#include "results/records/replicas.h"
#include "results/store/recorded_run.h"
#include "results/traffic/lasting_damage.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

// Healthy services have hanging sockets too. A suspect must be able to explain this share of the failures.
constexpr double kLeastExplainedShare = 0.05;
// A suspect that explains this share also explains the queues in front of it, even if their load has grown.
constexpr double kShareBehindQueue = 0.2;
constexpr double kWeightOfLogSupport = 2;
constexpr std::size_t kOtherLogsQuoted = 3;
// Stands in for the failed requests a second of an instance that cannot start.
constexpr double kTriesToStart = 1;

// Returns how likely it is that the service's requests pass through the party.
double chance_of_involvement(const FailureScene& scene, const Party& party) {
  if (party.node.empty()) return 1;  // the clients themselves
  const auto found = scene.reached.find(party);
  if (found != scene.reached.end()) return std::max(kStrongDoubt, std::pow(kSlightDoubt, found->second.guesses));
  if (party.owner == kOwnPrograms) return 0;  // a query or a client
  // The samples know the owners of all sockets of an instance, unless it shares its node's network.
  const auto has_network = [](const InstanceRecord* backend) { return !backend->addresses.empty(); };
  if (!scene.backends.empty() && (party.is_pod() || std::ranges::all_of(scene.backends, has_network))) return 0;
  return scene.reached.empty() ? kSlightDoubt : kStrongDoubt;
}

// Traffic beyond the rate of the failures explains no more of them, so it counts only by its logarithm.
double saturated_weight(double weight, double failure_rate) {
  return weight <= failure_rate ? weight : failure_rate * (1 + std::log10(weight / failure_rate));
}

std::string name_of_instances(const Suspect& suspect) {
  if (!suspect.instances.empty()) return workload_name_of(suspect.instances.front());
  return suspect.program.empty() ? suspect.parties.front().owner : suspect.program;
}

// Adds up the instances of one program that have the same trouble with one destination. The heaviest come first.
// Containers that both run "python" are different programs if their libraries differ.
std::vector<WeighedSuspect> merge_instances(const RecordedRun& recorded, std::vector<WeighedSuspect> all) {
  std::ranges::stable_sort(all, std::greater{}, &WeighedSuspect::weight);
  using Program = std::pair<std::string, std::set<std::string>>;
  std::map<std::tuple<CauseKind, bool, std::string, ServerPort, Program>, std::size_t> positions;
  std::vector<WeighedSuspect> merged;
  for (const WeighedSuspect& instance : all) {
    const Suspect& suspect = instance.suspect;
    const Program program{name_of_instances(suspect), names_of_libraries(recorded, suspect.parties.front().node)};
    const auto [position, is_new] =
        positions.try_emplace({suspect.kind, suspect.inbound, suspect.peer.node, suspect.to, program}, merged.size());
    if (is_new) {
      merged.push_back(instance);
      continue;
    }
    WeighedSuspect& sum = merged[position->second];
    if (suspect.is_reached != sum.suspect.is_reached) continue;
    sum.weight += instance.weight;
    sum.bonus = std::max(sum.bonus, instance.bonus);
    add_once(sum.suspect.parties, suspect.parties.front());
    for (const InstanceRecord& record : suspect.instances) add_once(sum.suspect.instances, record);
    sum.suspect.attempts_per_second += suspect.attempts_per_second;
    if (suspect.kind != CauseKind::kOverload) sum.suspect.connections += suspect.connections;
  }
  for (WeighedSuspect& sum : merged) sum.weight += std::exchange(sum.bonus, 0);
  std::ranges::stable_sort(merged, std::greater{}, &WeighedSuspect::weight);
  return merged;
}

// Returns whether an overloaded server only has a queue because it waits for another suspect, directly or not.
bool is_queue_explained(const FailureScene& scene, const Suspect& queue, std::span<const WeighedSuspect> all) {
  const Party& server = queue.peer;
  const double least_share = queue.lacks_evidence ? kLeastExplainedShare : kShareBehindQueue;
  const std::map<Party, PartyReach> needed = parties_behind(scene, server);
  return std::ranges::any_of(all, [&](const WeighedSuspect& other) {
    const Suspect& cause = other.suspect;
    if (other.weight <= least_share * scene.failure_rate) return false;
    if (std::ranges::none_of(cause.parties, [&](const Party& party) { return needed.contains(party); })) return false;
    // Servers that call each other must not excuse each other.
    return cause.kind != CauseKind::kOverload || !parties_behind(scene, cause.peer).contains(server);
  });
}

// The other clients of a store may be its consumers, but need not be while one on the path has trouble with it too.
bool is_bystander(const FailureScene& scene, const Suspect& suspect, std::span<const WeighedSuspect> all) {
  const auto is_guess = [&](const Suspect& each) {
    return std::ranges::all_of(each.parties, [&](const Party& party) { return scene.is_only_guessed(party); });
  };
  return is_guess(suspect) && std::ranges::any_of(all, [&](const WeighedSuspect& other) {
           return other.suspect.is_reached && !is_guess(other.suspect) && other.suspect.to == suspect.to &&
                  other.weight > kShareBehindQueue * scene.failure_rate;
         });
}

std::vector<Suspect> likeliest_suspects(const FailureScene& scene, std::span<const WeighedSuspect> ranked) {
  std::vector<Suspect> chosen;
  std::set<std::pair<std::string, ServerPort>> destinations;
  for (const auto& [suspect, weight, bonus] : ranked) {
    if (chosen.size() == kMaxSuspects || weight <= kLeastExplainedShare * scene.failure_rate) break;
    if (!suspect.is_reached || is_bystander(scene, suspect, ranked)) continue;
    if (suspect.kind == CauseKind::kOverload && is_queue_explained(scene, suspect, ranked)) continue;
    if (destinations.emplace(suspect.peer.node, suspect.to).second) chosen.push_back(suspect);
  }
  return chosen;
}

// Returns the examples of the failures that the scene is about.
std::vector<FailedRequest> failures_in_scene(const FailureScene& scene, std::vector<FailedRequest> examples) {
  std::erase_if(examples, [&](const FailedRequest& example) {
    const MonoTime at = mono_from_ns(example.at_mono_ns);
    return example.service != scene.service || !scene.stage.counts(example.node) || at < scene.from ||
           at >= scene.until;
  });
  return examples;
}

// An entry in the lost zone may have had only that zone's clients. The failed requests then all name other servers.
bool is_unused_entry(const Suspect& suspect, std::span<const FailedRequest> failures) {
  if (!suspect.parties.front().node.empty() || !suspect.crosses_fault || failures.empty()) return false;
  if (!suspect.via.empty()) return false;  // they name the address before its translation
  return std::ranges::all_of(failures, [&](const FailedRequest& failure) {
    const std::optional<HostPort> peer = split_host_port(failure.peer, PortRule::kRequired);
    return peer && peer->host != suspect.to.address;
  });
}

// Combines the suspects of the links with what the scheduler reported.
std::vector<Suspect> with_instance_suspects(const FailureScene& scene, const RecordedRun& recorded,
                                            std::vector<Suspect> of_links) {
  const std::optional<Suspect> lost = lost_instances(scene);
  std::vector<Suspect> reported = missing_replacements(scene, recorded);
  const bool is_missing = !reported.empty();
  if (const std::optional<Suspect> first = lost ? lost : failing_instances(scene, recorded.instances))
    reported.insert(reported.begin(), *first);
  reported.resize(std::min(reported.size(), kMaxSuspects));
  // These are facts that need no further cause. Instances that fail mostly do, so their links come first.
  if (lost || (is_missing && scene.lacks_instances)) return reported;
  if (!reported.empty() && reported.front().has_exited()) return with_exit_first(scene, reported.front(), of_links);
  of_links.resize(std::min(of_links.size(), kMaxSuspects - reported.size()));
  of_links.insert(of_links.end(), reported.begin(), reported.end());
  return of_links;
}

std::set<std::string> failed_subjects(const RecordedRun& recorded, CheckKind kind) {
  std::set<std::string> failed;
  for (const Check& verdict : recorded.verdicts) {
    if (verdict.kind == kind && verdict.is_refuted()) failed.insert(verdict.subject);
  }
  return failed;
}

// Adds what needs the final suspects.
void complete_diagnosis(const RecordedRun& recorded, const FailureScene& scene, const LogClues& clues,
                        Diagnosis& diagnosis) {
  diagnosis.suspects.resize(std::min(diagnosis.suspects.size(), kMaxSuspects));
  std::set<std::string> quoted;
  for (Suspect& suspect : diagnosis.suspects) {
    suspect.log = clues.quote_for(suspect);
    if (suspect.log && !quoted.insert(suspect.log->example).second) suspect.log.reset();
    suspect.need = need_of_client(recorded, suspect);
  }
  diagnosis.logs = clues.others(diagnosis.suspects, kOtherLogsQuoted);
  diagnosis.story = story_of(recorded, scene, diagnosis);
}

Diagnosis diagnose_scene(const RecordedRun& recorded, const FailureScene& scene) {
  Diagnosis diagnosis{
      .service = scene.service, .stage = scene.stage, .has_samples = scene.has_samples, .apps = scene.apps};
  if (scene.failure_rate == 0) return diagnosis;
  const LogClues clues(recorded.logs.patterns, scene);
  const std::vector<FailedRequest> failures = failures_in_scene(scene, recorded.failed_requests);
  const bool saw_demotion =
      clues.has_demotion() || std::ranges::any_of(failures, tells_of_demotion, &FailedRequest::detail);
  std::vector<WeighedSuspect> all = suspects_of_links(scene, saw_demotion);
  std::erase_if(all, [&](const WeighedSuspect& found) { return is_unused_entry(found.suspect, failures); });
  for (auto& [suspect, weight, bonus] : all) {
    const double support = clues.supports(suspect) ? kWeightOfLogSupport : 1;
    const double factor = support * chance_of_involvement(scene, suspect.parties.front());
    weight = factor * saturated_weight(weight, scene.failure_rate);
    bonus *= factor;
  }
  const std::vector<WeighedSuspect> ranked = merge_instances(recorded, std::move(all));
  diagnosis.suspects = with_lost_quorum(scene, clues, likeliest_suspects(scene, ranked));
  diagnosis.suspects = with_ejected_servers(scene, std::move(diagnosis.suspects));
  diagnosis.suspects = with_instance_suspects(scene, recorded, std::move(diagnosis.suspects));
  diagnosis.suspects = with_failover_suspects(scene, recorded, std::move(diagnosis.suspects));
  diagnosis.suspects = with_failing_survivors(scene, clues, failures, std::move(diagnosis.suspects));
  if (diagnosis.suspects.empty() && !ranked.empty() && ranked.front().weight > 0)
    diagnosis.suspects.emplace_back(ranked.front().suspect).is_weak = true;
  complete_diagnosis(recorded, scene, clues, diagnosis);
  return diagnosis;
}

Diagnosis diagnose_writes(const RecordedRun& recorded, const ServiceResult& result) {
  const WriteScene writes = WriteScene::of(recorded, result);
  const FailureScene& scene = writes.scene;
  const LogClues clues(recorded.logs.patterns, scene);
  Diagnosis diagnosis{.service = scene.service,
                      .stage = scene.stage,
                      .suspects = suspects_of_writes(recorded, writes, clues),
                      .has_samples = scene.has_samples,
                      .is_about_writes = true,
                      .wrong_writes = writes.times};
  complete_diagnosis(recorded, scene, clues, diagnosis);
  if (const auto line = line_about_write(recorded.logs.patterns, result.writes.wrong);
      line && !std::ranges::contains(diagnosis.logs, line->example, &QuotedLog::example))
    diagnosis.logs.push_back(*line);
  diagnosis.story.push_back({Happening::Kind::kFirstWrongWrite, *writes.times.begin()});
  return diagnosis;
}

// Expectations that missed instances of a canary for the same reason share the diagnosis of the first.
std::vector<Diagnosis> diagnose_canaries(const RecordedRun& recorded) {
  std::vector<Diagnosis> diagnoses;
  for (const Check& verdict : recorded.verdicts) {
    if (!verdict.is_refuted()) continue;
    for (const FailureScene& scene : shortage_scenes(recorded, verdict)) {
      std::vector<Suspect> suspects = missing_replacements(scene, recorded);
      if (suspects.empty()) continue;
      const auto same = std::ranges::find_if(diagnoses, [&](const Diagnosis& earlier) {
        return earlier.service == scene.service &&
               earlier.suspects.front().event->reason == suspects.front().event->reason;
      });
      if (same != diagnoses.end()) {
        same->expectations.push_back(verdict.expectation);
        continue;
      }
      diagnoses.push_back({.service = scene.service,
                           .stage = scene.stage,
                           .suspects = std::move(suspects),
                           .has_requests = false,
                           .expectations = {verdict.expectation}});
    }
  }
  return diagnoses;
}

// Requests may not notice what a node lacks, so the path begins at its programs.
FailureScene scene_of_node(const RecordedRun& recorded, const ServiceStage& stage, const std::string& name,
                           const std::string& node) {
  FailureScene scene = FailureScene::at_end_of(recorded, stage, stage.until);
  scene.service = name;
  scene.failure_rate = kTriesToStart;
  for (const LinkFacts& facts : scene.links) {
    const Party& party = facts.link.party;
    if (party.node == node && party.owner != kOwnPrograms) scene.reached.try_emplace(party);
  }
  return scene;
}

Diagnosis diagnose_damaged_program(const RecordedRun& recorded, const LastingDamage& damage) {
  using Kind = LastingDamage::Kind;
  const Party& party = damage.party;
  FailureScene scene =
      scene_of_node(recorded, recorded.result.services.front().stages.back().stage, party.node, party.node);
  scene.reached.try_emplace(party);
  Diagnosis diagnosis{.service = party.node, .stage = scene.stage, .has_samples = scene.has_samples};
  if (damage.kind == Kind::kNotListening || damage.kind == Kind::kApart || damage.kind == Kind::kUnused) {
    // Its calls are no cause: a server that is not ready makes few, and only its log says why.
    diagnosis.suspects = {
        {.kind = CauseKind::kNotRejoined, .parties = {party}, .is_reached = true, .lacks_evidence = true}};
    complete_diagnosis(recorded, scene, LogClues(recorded.logs.patterns, scene), diagnosis);
  } else {
    diagnosis = diagnose_scene(recorded, scene);
  }
  diagnosis.has_requests = false;
  diagnosis.is_about_damage = true;
  return diagnosis;
}

// One replica stands for all, and the cause of an outage needs no second diagnosis. That of wrong writes does, as its
// first has only the logs from the time of the fault.
void add_damaged_programs(const RecordedRun& recorded, std::vector<Diagnosis>& diagnoses) {
  std::set<std::string> nodes, explained;
  for (const Check& check : recorded.verdicts) {
    if (check.question == Question::kWhole && check.is_refuted()) nodes.insert(check.subject);
  }
  if (nodes.empty() || recorded.result.services.empty() || recorded.result.services.front().stages.empty()) return;
  for (const Diagnosis& other : diagnoses) {
    if (other.has_cause() && !other.is_about_writes && other.suspects.front().kind != CauseKind::kOwnErrors)
      explained.insert(without_numbers(other.suspects.front().parties.front().owner));
  }
  for (const LastingDamage& damage : find_lasting_damage(recorded)) {
    if (nodes.contains(damage.party.node) && explained.insert(without_numbers(damage.party.owner)).second)
      diagnoses.push_back(diagnose_damaged_program(recorded, damage));
  }
}

std::vector<Diagnosis> diagnose_restarts(const RecordedRun& recorded) {
  if (recorded.result.services.empty() || recorded.result.services.front().stages.size() < 2) return {};
  const ServiceStage& before_heal = (recorded.result.services.front().stages.end() - 2)->stage;
  std::vector<Diagnosis> diagnoses;
  for (const RecordedStep& step : recorded.plan.steps) {
    for (const std::string& node : step.nodes) {
      const std::string name = step.system.empty() ? node : step.system;
      const auto did_not_start = [&](const Check& check) {
        return check.question == Question::kRestarted && check.subject == name && check.is_refuted();
      };
      if (std::ranges::none_of(recorded.verdicts, did_not_start)) continue;
      diagnoses.push_back(diagnose_scene(recorded, scene_of_node(recorded, before_heal, name, node)));
      diagnoses.back().has_requests = false;
    }
  }
  return diagnoses;
}

}  // namespace

std::vector<Diagnosis> diagnose_services(const RecordedRun& recorded) {
  const std::set<std::string> failed = failed_subjects(recorded, CheckKind::kService);
  std::set<std::string> unexplained = failed_subjects(recorded, CheckKind::kWorkload);
  if (recorded.run.verdict == RunVerdict::kInvalid) return {};
  std::vector<Diagnosis> diagnoses = diagnose_canaries(recorded);
  if (failed.empty() && unexplained.empty()) return diagnoses;
  for (const ServiceResult& result : recorded.result.services) {
    const auto missed = std::ranges::find_if(result.stages, [&](const StageResult& stage) {
      return stage.outcome == ObjectiveOutcome::kMissed && !is_expected_outage(recorded.plan, result, stage);
    });
    if (missed == result.stages.end() || !failed.contains(result.service.name)) continue;
    diagnoses.push_back(diagnose_scene(recorded, FailureScene::of(recorded, result.service, *missed)));
    for (const std::string& app : diagnoses.back().apps) unexplained.erase(app);
  }
  std::ranges::move(diagnose_restarts(recorded), std::back_inserter(diagnoses));
  for (const AppResult& result : recorded.result.apps) {
    const auto missed = std::ranges::find_if(result.stages, [&](const AppStage& judged) {
      return is_failure(judged.outcome) && !judged.stage.lacks_store &&
             (!judged.stage.has_fault || !recorded.plan.expects_outage);
    });
    if (missed == result.stages.end() || !unexplained.contains(result.app.name)) continue;
    diagnoses.push_back(diagnose_scene(recorded, FailureScene::of(recorded, result.app, *missed)));
    diagnoses.back().has_requests = false;
  }
  for (const ServiceResult& result : recorded.result.services) {
    if (failed.contains(result.service.name) && !result.writes.wrong.empty() && !result.stages.empty() &&
        fails_by_writes(result.service, result.writes))
      diagnoses.push_back(diagnose_writes(recorded, result));
  }
  add_damaged_programs(recorded, diagnoses);
  return diagnoses;
}

}  // namespace zq
