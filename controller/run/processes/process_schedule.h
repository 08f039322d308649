// Assigns the steps of process faults to the agents where possible, and otherwise to the controller, which runs hooks
// and restarts testbed processes. It does no I/O.
//
// This folder carries out process faults and hooks. It decides whether an agent or the controller performs each action,
// and how the action is undone.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/process_action.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "controller/run/signals/secrets.h"
#include "controller/site/site.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// The process name of the agents in every testbed.
inline constexpr const char* kTestbedAgent = "agent";

// The processes that an agent acts on. Either `unit` or `cgroup` is set, unless it acts only on the disk.
struct ProcessTarget {
  std::string unit;          // a systemd unit
  std::string cgroup;        // relative to the cgroup v2 root
  std::string process = {};  // name of a testbed process; empty for all on the node
  std::string pod = {};      // see ProcessAction::pod
  std::string disk = {};     // see ProcessAction::disk
};

struct AgentStep {
  NodeId node = 0;
  ProcessVerb verb{};
  ProcessTarget target;
  Nanos at{};  // relative to the fault's start
};

struct ControllerStep {
  std::optional<ProcessVerb> verb = {};  // kKill or kStart in a testbed; unset for a hook
  NodeId node = 0;
  std::string name;  // "start", "hook power", "hook power undo"
  // A hook's command and its additional environment variables. Both may refer to secrets.
  std::vector<std::string> argv = {};
  std::map<std::string, std::string> env = {};
  Secrets secrets = {};  // the values of those secrets, read before the run
  // For kStart: the names of the testbed processes that must have exited first. Empty means all.
  std::vector<std::string> processes = {};
  Nanos timeout{};  // for a hook
  Nanos at{};       // relative to the fault's start
  // An undo step reverts the controller step with index `undoes`, or else what the agents did at `since`. A hook's
  // `witness` command, which verifies its effect, reverts nothing; there `undoes` is the step that it waits for.
  bool undo = false;
  std::optional<std::size_t> undoes = {};
  Nanos since{};  // relative to the fault's start
  // Set for an extra run of the command that detects a hook's effect (`witness`), before the hook or its undo, neither
  // of which waits for it. Its result counts only if it arrives by `until`, and must then equal `succeeds`.
  struct Trial {
    Nanos until{};  // relative to the fault's start
    bool succeeds = false;
  };
  std::optional<Trial> trial = {};
  std::string hook = {};  // the name of the [[hook]]
  std::string zone = {};  // replaces `node` for a zone's hook
  // The witness of a zone's hook is repeated until it succeeds, which it must by this time after the fault's start.
  std::optional<Nanos> repeat_until = {};
  std::set<int> exit_codes = {0};  // those of success
  std::string undo_record = {};    // the path that UndoRecord gets if a later step undoes this hook; may be empty
  // For a hook's undo: the `witness` command, with which UndoCheck proves it. It may be empty.
  std::vector<std::string> witness = {};
  bool may_show_late = true;  // for a hook's undo; see UndoCheck::Hook

  // Returns the node's name, or "zone a".
  [[nodiscard]] std::string place(const Cluster& cluster) const {
    return zone.empty() ? cluster.nodes[node].name : "zone " + zone;
  }
};

struct ProcessSchedule {
  std::vector<AgentStep> agents;
  std::vector<ControllerStep> controller;  // sorted by `at`
};

// Returns the targets through which a node's agent controls the processes of `system` (empty for all systems), or an
// empty list if it cannot. Fails with kNotFound if a testbed runs no process on the node, or kInput if it is unknown
// which processes belong to the system.
using FindTargets = std::function<Result<std::vector<ProcessTarget>>(NodeId node, const std::string& system)>;

// Returns the path of a node's Disk, or an empty string if it has none.
using FindDisk = std::function<std::string(const std::string& node)>;

// Finds targets among the units and cgroups in the cluster file.
[[nodiscard]] FindTargets targets_of_systems(const Cluster& cluster);
// Finds targets among the cgroups of a testbed's processes. It finds none on nodes whose `capabilities` lack the cgroup
// freezer; the testbed acts there instead.
[[nodiscard]] FindTargets targets_of_testbed(const Cluster& cluster, std::vector<Site::ProcessInfo> processes,
                                             const std::vector<std::set<std::string>>& capabilities);

// Divides the plan's process steps between the agents and the controller. With `testbed`, the testbed restarts killed
// and stopped processes, and nodes without processes are skipped. Fails with kInput if a node's processes cannot be
// controlled, a step would hit no process, a hook is not defined, or a node lacks the disk that a step needs.
Result<ProcessSchedule> schedule_processes(const Cluster& cluster, const Plan& plan, bool testbed,
                                           const FindTargets& targets, const FindDisk& disks = {});

}  // namespace zq
