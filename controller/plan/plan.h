// Computes every node's fault schedule from a cluster and an experiment. It does no I/O and knows no system by name.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/prefix_map.h"
#include "agent/base/process_action.h"
#include "agent/base/schedule.h"
#include "agent/base/time.h"
#include "controller/plan/addresses/address_map.h"
#include "controller/plan/impact.h"
#include "controller/plan/pods.h"
#include "controller/plan/safety/severity.h"
#include "controller/plan/safety/voters.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "results/records/planned_app.h"
#include "results/records/requests.h"

namespace zq {

using GroupId = std::uint32_t;

struct NodeSchedule {
  NodeId node = 0;
  GroupId group = 0;
  // One entry per affected peer group and direction. Drops precede rejects, which precede impairments. Impairments that
  // match the same packet are already combined.
  std::vector<ScheduleEntry> entries;
  // The nodes that this node probes during the run: at most two per other group and one in its own, so the total number
  // of probes is linear in the number of nodes.
  std::vector<NodeId> path_targets;
  bool has_agent = true;  // if false, the node's peers enforce its faults and probe it

  // Returns the segments of the entry for that direction and peer group, or none if there is no such entry.
  [[nodiscard]] std::vector<FaultSegment> segments_for(Direction direction, GroupId peer) const;
};

// An action on the processes or disks of some nodes, or the run of a hook.
struct ProcessStep {
  ProcessVerb verb = ProcessVerb::kKill;
  std::vector<NodeId> nodes;
  std::string system;  // the [[system]] whose processes are affected; empty = all
  std::string hook;    // the [[hook]] to run instead of `verb`, if any
  Nanos at{};          // relative to T
  Nanos undo_at{};     // time of the restart, resume or hook undo; for kRestart equal to `at`
  // The part of `system` that is affected, such as "kubelet" or "pods in namespace shop"; empty = all of it.
  std::string part = {};
  const Component* component = nullptr;                  // set if `part` is one
  std::map<NodeId, std::vector<SelectedPod>> pods = {};  // on the nodes where `part` runs as pods
  bool loses_power = false;  // the kill of a zone-down: a node with a disk loses what was not synced

  // Returns the verb's name, such as "kill", or "hook".
  [[nodiscard]] std::string_view name() const { return hook.empty() ? to_string(verb) : "hook"; }
  // Returns whether it kills all that runs on its nodes, containers and VMs included.
  [[nodiscard]] bool kills_whole_nodes() const { return hook.empty() && system.empty() && facts_of(verb).kills(); }
};

// The run of a hook for one zone, as part of a fault that takes it.
struct ZoneHook {
  std::string hook, zone;
  Nanos at{}, undo_at{};  // relative to T
};

struct PlannedPhase {
  std::string name;
  Nanos from{};  // relative to the end of the baseline phase
  Nanos until{};
  std::vector<NodeId> down = {};  // nodes whose processes are dead during the phase
  Nanos kill_after{};             // time from `from` to the last kill in the phase
  // The leader of each system that the phase's faults depend on.
  std::map<std::string, NodeId> leaders = {};
  Nanos led_at{};  // start of the first fault that depends on `leaders`, from baseline's end
  // The [select] entries whose nodes in this phase differ from Plan::selections.
  std::map<std::string, NodeSet> selections = {};
};

// One resolved [[phase.fault]]. Reports show the evidence for each.
struct PlannedFault {
  std::string kind, phase;                  // the fault's kind, and the phase in which it begins
  std::size_t index = 0;                    // index into Phase::faults
  bool packets = false, processes = false;  // what the fault acts on
  NodeSet nodes = {};                       // all that the fault names
  std::vector<std::string> requests = {};   // the keys of its impairment, such as "delay"
  Window window = {};
  std::vector<NodeSet> sides = {};
  Impact impact = {};
  std::set<std::string> lost = {}, degraded = {};  // the client_names() of those of `impact`
  Nanos outage{};                                  // see RecordedFault::outage_ns

  [[nodiscard]] bool is_of_dns() const { return kind == "dns"; }
};

// How close the faults come to the eviction of a pod from a node that cannot report to the control plane.
struct EvictionOutlook {
  Nanos lost_for{};  // in total, because a node need not recover in a pause between two faults
  Nanos safe_for{};  // the longest loss that evicts no pod
  // The pods that `lost_for` can evict, with their tolerations in seconds, shortest first. They are "NAMESPACE/NAME".
  std::vector<std::pair<double, std::string>> pods = {};
  std::string incomplete = {};  // these are as in PodPlacement
  bool detection_is_assumed = false;
  bool has_groups = false;  // the instances are replaced or killed by a scheduler with groups, and not evicted
  std::set<std::string> killed = {};  // the apps whose instances `lost_for` can get killed; see Pod::killed_after

  [[nodiscard]] bool evicts() const { return lost_for > safe_for; }
};

// A workload that has no instance left, or no majority.
struct DownWorkload {
  std::string name;
  std::size_t instances = 0, missing = 0;
  bool is_bystander = false;  // it is not tested, and is replicated or a name server

  bool operator==(const DownWorkload&) const = default;
};

// An impairment that reaches Plan::threshold counts as a partition here.
struct BlastRadius {
  // The zones that are cut off or have process faults, in the cluster's order; see Impact::cut.
  std::vector<std::string> zones_cut;
  std::vector<NodeId> nodes_impaired;  // nodes with a network or process fault
  std::size_t pairs_impaired = 0;      // ordered node pairs with a network fault
  std::size_t pairs_total = 0;
  // The systems in which, at some instant, no majority of Plan::voters is up and connected. A
  // restarted node counts as down until the end of that phase. Paused nodes and targets of hooks count as down. Two
  // nodes count as partitioned if any TCP or UDP port, any network or any share of connections is blocked, even by a
  // flapping fault. The nodes with the role "master" count as one more system, named "role:master", unless each of
  // them already votes in a system.
  std::vector<std::string> quorum_at_risk;
  std::vector<NodeId> nodes_killed = {};   // with all their systems, or possibly by a hook
  std::vector<std::string> evicting = {};  // the systems that lose nodes for long enough to evict their pods
  // The systems whose voters have no agents and no faults, such as a managed control plane.
  std::vector<std::string> quorum_not_counted = {};
  std::optional<EvictionOutlook> eviction = {};  // empty if no fault of any length would evict a pod
  // The number of pods on the harmed nodes in each namespace that has no app. Empty for an offline plan.
  std::map<std::string, std::size_t> other_namespaces = {};
  WorkloadTraits workloads = {};
  // The next two are known only to a live plan. The first has the workloads that go down even if all their instances
  // are ready.
  std::vector<DownWorkload> down = {};
  std::set<IpAddress> name_servers = {};  // lost by surviving nodes that have no other
  Nanos lasts{};                          // from the start of the first fault to the end of the last
  bool takes_nodes = false;               // see Impact::lost

  // Returns the names of what the faults take down although it is not tested.
  [[nodiscard]] std::vector<std::string> bystanders() const;
};

// A pair of groups between which a fault cannot be fully enforced for multicast and broadcast packets, because the
// receivers have no agent or lack a capability.
struct UntreatedMulticast {
  GroupId from = 0;
  GroupId to = 0;
  std::string why;  // for example "no agent"
};

// A group of addresses that belong to no node. Like nodes without an agent, it relies on its peers' packet filters.
struct ExternalGroup {
  std::string name;  // "external lb", "the subnets of zone a", "outside"
  std::vector<IpPrefix> prefixes = {};
  std::string zone = {};  // empty: it is in no zone
};

struct Plan {
  std::vector<std::vector<NodeId>> groups;    // nodes by GroupId; each node is in exactly one
  std::vector<MappedPrefix> address_map;      // sorted; the same on every node
  std::vector<NodeSchedule> schedules;        // by NodeId
  std::vector<Impairment> impairments;        // no duplicates; rates are per node
  std::vector<UntreatedMulticast> untreated;  // multicast that escapes a fault
  std::vector<PlannedPhase> phases;           // in order; contiguous
  std::vector<ProcessStep> processes;         // sorted by `at`
  std::map<std::string, NodeSet> selections;  // [select] at the start of the faults
  std::optional<std::uint32_t> seed = {};     // see Experiment::seed
  BlastRadius blast;
  std::vector<PlannedFault> faults = {};  // in the experiment's order
  // The nodes that the faults disconnect from the controller, and how long after the baseline. Their agents stay
  // disconnected until the recovery phase.
  std::map<NodeId, Nanos> disconnected;
  // The controller runs on a node of the cluster, and its connections are not exempt from the faults.
  bool cuts_control = false;
  std::vector<NodeId> without_tcx;  // nodes where attaching the filter drops packets
  // External groups are numbered after `groups`, so that ScheduleEntry::peer may name one of them.
  std::vector<ExternalGroup> externals = {};
  ExternalGroups external_ids = {};
  // Pairs of node groups, sender first, whose fault does not affect undeclared addresses. A proxy at such an
  // address could therefore carry their traffic past the fault.
  std::set<std::pair<GroupId, GroupId>> bypassable = {};
  PartitionThreshold threshold = {};
  // When the faults can break connections from one group to another.
  std::map<std::pair<GroupId, GroupId>, std::vector<Window>> partitions = {};
  SystemVoters voters = {};  // of every system
  std::vector<PlannedService> services = {};
  bool expects_outage = false;            // see Experiment
  std::optional<NodeId> controller = {};  // see PlanInput
  std::vector<PlannedApp> apps = {};
  std::vector<ZoneHook> zone_hooks = {};

  [[nodiscard]] GroupId group_count() const { return static_cast<GroupId>(groups.size() + externals.size()); }
  [[nodiscard]] bool is_external(GroupId group) const { return group >= groups.size(); }
  // `group` must be external.
  [[nodiscard]] const ExternalGroup& external_group(GroupId group) const { return externals[group - groups.size()]; }
  [[nodiscard]] bool has_agent(GroupId group) const {
    return !is_external(group) && schedules[groups[group].front()].has_agent;
  }
  [[nodiscard]] std::vector<const FaultSegment*> segments() const;  // of all fault schedules
  [[nodiscard]] Nanos fault_end() const;                            // end of the last fault; 0 if there is none
  // Returns when one of `faults` ends. A plan that ends early moves the recovery, but keeps PlannedFault::window.
  [[nodiscard]] Nanos end_of(const PlannedFault& fault) const;
  [[nodiscard]] NodeSet taken_nodes() const;  // by any fault; see Impact::lost
};

// Returns the group of each declared address.
[[nodiscard]] PrefixMap<GroupId> groups_by_address(const Plan& plan);

// The resolvers of each node, by NodeId. They are unknown where it is empty.
using NameServers = std::vector<std::set<IpAddress>>;

// The inputs of make_plan(). The caller collects those that come from the live cluster.
struct PlanInput {
  const Cluster& cluster;
  const Experiment& experiment;
  std::map<std::string, double> variables;  // for `lasts`; durations in seconds
  const LiveCluster* live = nullptr;        // for dynamic selectors
  // The capabilities (see agent/base/capability.h) that each node's agent reported, by NodeId. It is empty for an
  // offline plan, which skips the capability check.
  std::vector<std::set<std::string>> capabilities = {};
  Inventories inventories = {};
  // PlannedPhase::leaders of the first phases. These leaders are not queried again.
  std::vector<std::map<std::string, NodeId>> leaders = {};
  std::optional<NodeId> controller = {};  // the node that runs the controller, if any
  PodReading pods = {};
  std::map<std::string, Nanos> lengths = {};  // by name, of the phases that last otherwise than their `lasts`
  SystemVoters voters = {};                   // for a system that is missing here, voters_of() is assumed
  NameServers name_servers = {};
  NodeSet stores = {};  // the restarts of an experiment that `expects_restarts` leave these out
};

// Computes the plan. Fails with kInput for an empty selection, an unknown variable, overlapping sides or addresses,
// faults that cannot be combined, or a fault between nodes without agents. Fails with kRefused if [limits] are
// exceeded, a node lacks a capability, or a node has an address that the cluster file lists for another.
Result<Plan> make_plan(const PlanInput& input);

}  // namespace zq
