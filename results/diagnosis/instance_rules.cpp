#include "results/diagnosis/instance_rules.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"
#include "results/verdict/expectations/sweep.h"

namespace zq {
namespace {

// Instances and queue are polled separately, every few seconds, so a shorter state may never have existed.
constexpr Nanos kShortestState = std::chrono::seconds(5);
// A state that ends this long before a deadline can still make the instance late.
constexpr Nanos kTimeToLaunch = std::chrono::seconds(5);

void add_suspected_instance(const InstanceRecord& instance, Suspect& suspect) {
  add_once(suspect.parties, Party{instance.node, instance.owner});
  add_once(suspect.instances, instance);
}

bool precedes_launch(InstanceTrouble trouble) {
  return trouble == InstanceTrouble::kNotCreated || trouble == InstanceTrouble::kNotPlaced ||
         trouble == InstanceTrouble::kNotDue;
}

bool is_of_failed_workload(const FailureScene& scene, const InstanceRecord& instance) {
  return std::ranges::any_of(scene.backends, [&](const InstanceRecord* own) { return own->is_replica_of(instance); });
}

// Returns the hops from what failed to an instance, or nothing if no observed connections lead there.
std::optional<unsigned> hops_to_instance(const FailureScene& scene, const InstanceRecord& instance) {
  if (is_of_failed_workload(scene, instance)) return 0;
  const auto found = scene.reached.find({instance.node, instance.owner});
  if (found == scene.reached.end() || found->second.guesses > 0) return std::nullopt;
  return found->second.hops;
}

using EventFilter = std::function<bool(const InstanceEvent&, const InstanceRecord&)>;

// Makes a suspect of the event that explains most, and of all replicas with the same trouble.
std::optional<Suspect> suspect_of_events(const FailureScene& scene, const RecordedInstances& records, CauseKind kind,
                                         const EventFilter& counts) {
  std::vector<InstanceEvent> events = records.events;
  std::erase_if(events, [&](const InstanceEvent& event) {
    return mono_from_ns(event.first_mono_ns) > scene.until || !counts(event, records.all[event.instance]);
  });
  if (events.empty()) return std::nullopt;
  std::ranges::stable_sort(events, {}, [&](const InstanceEvent& event) {
    return std::tuple(hops_to_instance(scene, records.all[event.instance]), event.count == 0, event.trouble,
                      -std::int64_t{event.count});
  });
  const InstanceEvent& first = events.front();
  Suspect suspect{.kind = kind, .is_reached = true, .event = first};
  for (const InstanceEvent& event : events) {
    const InstanceRecord& instance = records.all[event.instance];
    if (!instance.is_replica_of(records.all[first.instance])) continue;
    if (event.trouble == first.trouble) add_suspected_instance(instance, suspect);
    if (event.trouble == InstanceTrouble::kRestart) suspect.restarts += event.count;
  }
  return suspect;
}

// Returns for how long between two instants the state is backed by data. An agent that is lost revokes no answer.
Nanos observed_time_of_state(const RecordedRun& recorded, const InstanceEvent& state, MonoTime from, MonoTime until) {
  from = std::max(from, mono_from_ns(state.first_mono_ns));
  until = std::min(until, mono_from_ns(state.last_mono_ns));
  Nanos total{};
  for (const Series& series : recorded.series) {
    if (series.signal != signals::kAppWaiting) continue;
    if (label_of(series, "seen_by") != state.seen_by ||
        !contains(recorded.instances.all[state.instance].apps, label_of(series, "app")))
      continue;
    for (std::size_t i = 0; i < series.segments.size(); ++i) {
      const MonoTime begin = std::max(from, series.segments[i].from), end = std::min(until, segment_end(series, i));
      if (series.segments[i].value && begin < end) total += end - begin;
    }
  }
  return total;
}

bool explains_shortage(const FailureScene& scene, const InstanceEvent& event, const InstanceRecord& instance) {
  if (!is_of_failed_workload(scene, instance)) return false;
  if (event.trouble == InstanceTrouble::kNotCreated) return true;
  // Every loss has such a time, which the surviving instances must bridge.
  if (event.trouble == InstanceTrouble::kNotDue) return scene.lacks_instances || scene.are_all_lost(scene.backends);
  if (event.trouble == InstanceTrouble::kNotPlaced) return instance.is_new || event.is_state();
  return instance.is_new && scene.lacks_instances;
}

std::vector<Suspect> suspects_of_states(const FailureScene& scene, const RecordedRun& recorded) {
  // By the time during the failure. For a tie, declined offers come first: more queued instances would not help.
  std::multimap<std::pair<Nanos, bool>, Suspect, std::greater<>> ranked;
  for (const InstanceEvent& state : recorded.instances.events) {
    const InstanceRecord& instance = recorded.instances.all[state.instance];
    if (!state.is_state() || !explains_shortage(scene, state, instance)) continue;
    Suspect suspect{.kind = CauseKind::kNoReplacement,
                    .is_reached = true,
                    .event = state,
                    .observed = observed_time_of_state(recorded, state, scene.stage.from, scene.stage.until)};
    const Nanos in_failure = observed_time_of_state(recorded, state, scene.from - kTimeToLaunch, scene.until);
    if (suspect.observed < kShortestState || in_failure == Nanos{}) continue;
    add_suspected_instance(instance, suspect);
    ranked.emplace(std::pair(in_failure, state.trouble == InstanceTrouble::kNotPlaced), std::move(suspect));
  }
  std::vector<Suspect> suspects;
  std::set<InstanceTrouble> troubles;
  for (const auto& [rank, suspect] : ranked) {
    if (suspects.size() < kMaxSuspects && troubles.insert(suspect.event->trouble).second) suspects.push_back(suspect);
  }
  return suspects;
}

}  // namespace

std::optional<Suspect> lost_instances(const FailureScene& scene) {
  if (!scene.are_all_lost(scene.backends)) return std::nullopt;
  Suspect suspect{.kind = CauseKind::kLostPods, .is_reached = true};
  for (const InstanceRecord* const instance : scene.backends) add_suspected_instance(*instance, suspect);
  if (scene.backends != scene.index.replicas_of(*scene.backends.front())) suspect.via = scene.backends_via;
  return suspect;
}

std::optional<Suspect> failing_instances(const FailureScene& scene, const RecordedInstances& records) {
  const auto counts = [&](const InstanceEvent& event, const InstanceRecord& instance) {
    if (!instance.was_ready || scene.stage.lost.contains(instance.node) || !hops_to_instance(scene, instance))
      return false;
    if (precedes_launch(event.trouble)) return false;
    if (event.trouble == InstanceTrouble::kCrash || event.trouble == InstanceTrouble::kExit) return true;
    // An instance stays down for a while after it was killed, whereas other trouble is harmless once it is over.
    const bool is_fatal = event.trouble == InstanceTrouble::kLiveness || event.trouble == InstanceTrouble::kRestart;
    const auto shows_effect = [&](const InstanceEvent& other) {
      if (other.instance != event.instance) return false;
      const MonoTime last = mono_from_ns(other.last_mono_ns);
      if (is_fatal) return other.trouble == InstanceTrouble::kRestart && last >= scene.stage.from;
      return other.trouble == InstanceTrouble::kReadiness && last >= scene.from;
    };
    return std::ranges::any_of(records.events, shows_effect);
  };
  if (auto suspect = suspect_of_events(scene, records, CauseKind::kFailingPods, counts)) return suspect;
  // A scheduler that replaces an instance instead of restarting it has no event for that.
  Suspect suspect{.kind = CauseKind::kFailingPods,
                  .is_reached = true,
                  .event = InstanceEvent{.trouble = InstanceTrouble::kRestart, .count = scene.restarts},
                  .restarts = scene.restarts};
  for (const InstanceRecord* const instance : scene.backends) {
    if (!scene.stage.lost.contains(instance->node)) add_suspected_instance(*instance, suspect);
  }
  if (scene.restarts == 0 || suspect.instances.empty()) return std::nullopt;
  return suspect;
}

std::vector<Suspect> missing_replacements(const FailureScene& scene, const RecordedRun& recorded) {
  const auto counts = [&](const InstanceEvent& event, const InstanceRecord& instance) {
    return !event.is_state() && explains_shortage(scene, event, instance);
  };
  if (const auto suspect = suspect_of_events(scene, recorded.instances, CauseKind::kNoReplacement, counts))
    return {*suspect};
  return suspects_of_states(scene, recorded);
}

}  // namespace zq
