#include "results/diagnosis/story.h"

#include <algorithm>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

std::optional<Happening> first_failed_request(const RecordedRun& recorded, const FailureScene& scene) {
  std::optional<Happening> first;
  for (const FailedRequest& failed : recorded.failed_requests) {
    const MonoTime at = mono_from_ns(failed.at_mono_ns);
    if (failed.service != scene.service || !scene.stage.counts(failed.node) || at < scene.start || at >= scene.until)
      continue;
    if (!first || at < first->at) first = {Happening::Kind::kFirstFailure, at, {}, failed.text()};
  }
  return first;
}

// The instances of a workload that end for the same reason share the time of the first.
std::vector<Happening> exits_of_survivors(const RecordedInstances& records, const FailureScene& scene) {
  std::map<std::tuple<std::string, std::string, bool>, Happening> exits;
  for (const InstanceEvent& event : records.events) {
    const InstanceRecord& instance = records.all[event.instance];
    const MonoTime at = mono_from_ns(event.first_mono_ns);
    const bool is_restart = event.trouble == InstanceTrouble::kRestart;
    const bool is_exit = event.trouble == InstanceTrouble::kCrash || event.trouble == InstanceTrouble::kExit;
    if ((!is_restart && !is_exit) || at < scene.start || at > scene.until || scene.stage.lost.contains(instance.node))
      continue;
    const Happening first{is_restart ? Happening::Kind::kRestart : Happening::Kind::kExit, at, {}, event.reason};
    Happening& exit = exits.try_emplace({instance.workload, event.reason, is_restart}, first).first->second;
    exit.at = std::min(exit.at, at);
    add_once(exit.who, instance.name);
  }
  std::vector<Happening> all;
  for (const auto& [key, exit] : exits) all.push_back(exit);
  return all;
}

}  // namespace

std::vector<Happening> story_of(const RecordedRun& recorded, const FailureScene& scene, const Diagnosis& diagnosis) {
  std::vector<Happening> story = exits_of_survivors(recorded.instances, scene);
  if (const std::optional<Happening> first = first_failed_request(recorded, scene)) story.push_back(*first);
  std::map<std::string, Nanos> leaders;
  for (const Suspect& suspect : diagnosis.suspects) {
    if (suspect.new_leader) leaders.emplace(suspect.new_leader->node, suspect.new_leader->after);
  }
  for (const auto& [node, after] : leaders) story.push_back({Happening::Kind::kNewLeader, scene.start + after, {node}});
  return story;
}

}  // namespace zq
