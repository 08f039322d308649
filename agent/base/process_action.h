// The node faults: actions on the processes or the disk of a node, and their results.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/capability.h"
#include "agent/base/time.h"

namespace zq {

enum class ProcessVerb : std::uint8_t {
  kKill,       // SIGKILL to all processes of the target at once
  kStop,       // systemctl stop for a unit; SIGTERM to each process for a cgroup
  kPause,      // cgroup freezer
  kResume,     // undoes kPause
  kStart,      // starts a unit
  kRestart,    // restarts a unit
  kDiskStall,  // holds the writes to a testbed's disk
  kDiskThaw,   // undoes kDiskStall
  kPowerOff,   // kKill, and the disk loses what was not synced; agents get it for the kill of a zone-down
};

// What a fault does to the processes that it hits.
enum class ProcessEffect : std::uint8_t {
  kNone,     // they run on, so they may answer, and an exit is a crash
  kFrozen,   // they do not run, and go on afterwards
  kStopped,  // they shut down, which takes time
  kKilled,   // they end at once, together with those of all like actions at that instant
};

// All that the parser, the planner, the verification and the judge know about a verb.
struct ProcessVerbFacts {
  std::string_view name;  // name in experiments, protobuf, plans and reports
  // The text that describes this fault in a printed plan. Empty if the verb only undoes other verbs, as start does.
  std::string_view as_fault = {};
  std::optional<ProcessVerb> undo = {};  // the verb that heals the fault; nullopt if none is needed
  ProcessEffect effect = ProcessEffect::kNone;
  bool on_disk = false;           // it acts on ProcessAction::disk, which only testbeds have
  const char* needs = nullptr;    // a capability of the agent, besides that for the kind of target
  std::string_view witness = {};  // what the agent has observed when it reports the action as done

  [[nodiscard]] constexpr bool kills() const { return effect == ProcessEffect::kKilled; }
  [[nodiscard]] constexpr bool ends_processes() const { return kills() || effect == ProcessEffect::kStopped; }
  [[nodiscard]] constexpr bool only_on_disk() const { return on_disk && effect == ProcessEffect::kNone; }
  // Returns whether the processes do not exist while the fault lasts.
  [[nodiscard]] constexpr bool keeps_down() const { return ends_processes() && undo.has_value(); }
};
// Indexed by ProcessVerb.
inline constexpr std::array<ProcessVerbFacts, 9> kProcessVerbs{{
    {.name = "kill",
     .as_fault = "killed, and started again",
     .undo = ProcessVerb::kStart,
     .effect = ProcessEffect::kKilled,
     .witness = "the processes had exited"},
    {.name = "stop",
     .as_fault = "stopped, and started again",
     .undo = ProcessVerb::kStart,
     .effect = ProcessEffect::kStopped,
     .witness = "the processes had exited"},
    {.name = "pause",
     .as_fault = "paused, and resumed",
     .undo = ProcessVerb::kResume,
     .effect = ProcessEffect::kFrozen,
     .needs = capability::kFreezer,
     .witness = "the processes were frozen"},
    {.name = "resume"},
    {.name = "start"},
    {.name = "restart",
     .as_fault = "restarted",
     .effect = ProcessEffect::kStopped,
     .witness = "the processes had exited"},
    {.name = "disk-stall",
     .as_fault = "stalled, and thawed",
     .undo = ProcessVerb::kDiskThaw,
     .on_disk = true,
     .witness = "a synced write hung in the device"},
    {.name = "disk-thaw", .on_disk = true},
    {.name = "power-off",
     .as_fault = "switched off, and on again",
     .undo = ProcessVerb::kStart,
     .effect = ProcessEffect::kKilled,
     .on_disk = true,
     .witness = "an unsynced write was gone, and a synced one was there"},
}};
[[nodiscard]] constexpr const ProcessVerbFacts& facts_of(ProcessVerb verb) {
  return kProcessVerbs.at(static_cast<std::size_t>(verb));
}
[[nodiscard]] constexpr std::string_view to_string(ProcessVerb verb) { return facts_of(verb).name; }
// Returns whether the verb heals a fault instead of injecting one.
[[nodiscard]] constexpr bool undoes(ProcessVerb verb) { return facts_of(verb).as_fault.empty(); }
// Returns the verb with this name, or nullopt.
[[nodiscard]] std::optional<ProcessVerb> find_process_verb(std::string_view name);

struct ProcessAction {
  ProcessVerb verb = ProcessVerb::kKill;
  std::string unit;    // a systemd unit; excludes `cgroup`
  std::string cgroup;  // a path below the cgroup v2 root
  MonoTime at{};       // zero = immediately
  // "NAMESPACE/NAME" of a pod. `cgroup` is then the pod's UID, by which the agent finds its cgroup. A killed or stopped
  // pod stays down until kResume.
  std::string pod = {};
  std::string disk = {};  // the path of a Disk
  bool operator==(const ProcessAction&) const = default;
};

struct ProcessResult {
  ProcessAction action;
  MonoTime began{};           // zero = not yet
  MonoTime done{};            // zero = not yet
  std::string error;          // empty if the action succeeded or is pending
  std::size_t processes = 0;  // number of processes that the action found
  bool operator==(const ProcessResult&) const = default;
};

// Formats the action, for example "pause of unit zookeeper.service".
[[nodiscard]] std::string to_string(const ProcessAction& action);

}  // namespace zq
