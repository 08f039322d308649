#include "results/diagnosis/instance_rules.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "agent/base/list.h"

namespace zq {
namespace {

void add_suspected_instance(const InstanceRecord& instance, Suspect& suspect) {
  add_once(suspect.parties, Party{instance.node, instance.owner});
  add_once(suspect.instances, instance);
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
    if (event.trouble == InstanceTrouble::kNotCreated || event.trouble == InstanceTrouble::kNotPlaced) return false;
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
  return suspect_of_events(scene, records, CauseKind::kFailingPods, counts);
}

std::optional<Suspect> missing_replacements(const FailureScene& scene, const RecordedInstances& records) {
  const auto counts = [&](const InstanceEvent& event, const InstanceRecord& instance) {
    if (!is_of_failed_workload(scene, instance)) return false;
    if (event.trouble == InstanceTrouble::kNotCreated) return true;
    return instance.is_new && (event.trouble == InstanceTrouble::kNotPlaced || scene.lacks_instances);
  };
  return suspect_of_events(scene, records, CauseKind::kNoReplacement, counts);
}

}  // namespace zq
