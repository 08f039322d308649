#include "controller/plan/safety/control_path.h"

#include <algorithm>
#include <set>
#include <vector>

#include "agent/base/list.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"
#include "controller/plan/scopes.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// Returns whether the node's gate can break connections to the group at some time. Faults on pods
// count only with `of_pods`.
bool blocks_group(const Plan& plan, NodeId node, GroupId peer, bool of_pods) {
  const auto breaks = [&](const FaultSegment& segment) {
    if (segment.to_many || !carries_connections(segment.scope)) return false;
    if (segment.scope.pod_set != 0 && !of_pods) return false;
    if (segment.treatment != Treatment::kImpair) return true;
    const Impairment& impairment = plan.impairments[segment.impairment];
    return impairment.missing_share() >= 1 || impairment.gray > 0;
  };
  return std::ranges::any_of(plan.schedules[node].entries, [&](const ScheduleEntry& entry) {
    return entry.peer == peer && std::ranges::any_of(entry.segments, breaks);
  });
}

// Returns what part of the control plane the faults partition the node from, or an empty string. Masters count only
// if at least half of them are lost. Any external group may contain the API's address, except that of another zone
// which the faults cut off.
std::string lost_control_plane(const Cluster& cluster, const Plan& plan, NodeId node, bool of_pods) {
  for (const char* const role : {"master", "coordinator"}) {
    std::vector<NodeId> lost;
    std::size_t all = 0;
    for (const NodeSchedule& other : plan.schedules) {
      if (!cluster.nodes[other.node].has_role(role)) continue;
      ++all;
      if (other.node != node && (blocks_group(plan, node, other.group, of_pods) ||
                                 blocks_group(plan, other.node, plan.schedules[node].group, of_pods))) {
        lost.push_back(other.node);
      }
    }
    if (all > 0 && 2 * lost.size() >= all) return list_nodes(cluster, lost, kNodesShown);
  }
  for (std::size_t i = 0; i < plan.externals.size(); ++i) {
    const ExternalGroup& external = plan.externals[i];
    if (!contains(plan.blast.zones_cut, external.zone) &&
        blocks_group(plan, node, static_cast<GroupId>(plan.groups.size() + i), of_pods)) {
      return external.name;
    }
  }
  return "";
}

// Returns whether the step spares the programs that forward ports, and those that they depend on.
bool spares_forwarding(const ProcessStep& step) {
  if (step.component != nullptr)
    return step.component->name == "kube-controller-manager" || step.component->name == "kube-scheduler";
  for (const auto& [node, pods] : step.pods) {
    for (const SelectedPod& pod : pods) {
      if (pod.name.starts_with("kube-system/")) return false;
    }
  }
  return !step.pods.empty();
}

// Returns why the plan would break the connections through the API server, or an empty string.
std::string threat_to_forwarding(const Cluster& cluster, const Plan& plan, const ControlPath& path) {
  if (!plan.disconnected.empty())
    return "with control = \"disconnected\", the kubelets may refuse the new connections afterwards";
  for (const ProcessStep& step : plan.processes) {
    if (spares_forwarding(step)) continue;
    return fmt::format("the fault '{}' on {} may end a process that carries the connections", step.name(),
                       list_nodes(cluster, step.nodes, kNodesShown));
  }
  // An exempt tunnel also leads to the admission webhooks of the lost zone, which new pods may need.
  const auto awaits_pods = [](const PlannedApp& app) { return app.replace_within.has_value(); };
  const bool spares_relays = path.tunnels && std::ranges::none_of(plan.apps, awaits_pods);
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    const Node& node = cluster.nodes[id];
    const bool is_master = node.has_role("master");
    if (!is_master && (spares_relays || !path.relays.contains(node.name))) continue;
    if (const std::string lost = lost_control_plane(cluster, plan, id, /*of_pods=*/false); !lost.empty()) {
      return fmt::format("the {} on {} may carry the connections, and the faults partition it from {}",
                         is_master ? "API server" : "Konnectivity agent", node.name, lost);
    }
  }
  return "";
}

// Returns why the controller's pod on `node` could not finish the run, or an empty string.
std::string threat_to_pod(const Cluster& cluster, const Plan& plan, const ControllerPod& pod, NodeId node) {
  for (const ProcessStep& step : plan.processes) {
    // The planner has refused any fault on pods that selects this one.
    if (contains(step.nodes, node) && !step.pods.contains(node))
      return fmt::format("the fault '{}' on that node may end the pod", step.name());
  }
  const std::string lost = lost_control_plane(cluster, plan, node, pod.is_selected);
  if (lost.empty()) return "";
  return fmt::format(
      "the faults partition that node from {}, so {}", lost,
      pod.tolerates_node_loss ? "deleting the pod could not stop the run" : "Kubernetes may evict the pod");
}

// Returns whether an agent that no hook can have switched off is connected to the controller at that time.
bool can_be_halted(const Cluster& cluster, const Plan& plan, Nanos at) {
  std::set<NodeId> off;
  for (const ProcessStep& step : plan.processes) {
    if (!step.hook.empty() && step.at <= at && at <= step.undo_at) off.insert(step.nodes.begin(), step.nodes.end());
  }
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    if (cluster.nodes[id].has_agent() && !off.contains(id) && !plan.disconnected.contains(id)) return true;
  }
  return false;
}

}  // namespace

Status check_control_path(const Cluster& cluster, const Plan& plan, const ControlPath& path) {
  if (const std::string why = path.through_api ? threat_to_forwarding(cluster, plan, path) : ""; !why.empty()) {
    return fail(RefusalCode::kControllerAffected,
                "cannot run this experiment through the API server: {}; run it as a Job of the Helm "
                "chart, or from a machine that reaches the nodes' addresses",
                why);
  }
  for (const ProcessStep& step : plan.processes) {
    if (step.hook.empty() || !cluster.is_real() || can_be_halted(cluster, plan, step.at)) continue;
    return fail(RefusalCode::kControllerAffected,
                "cannot run hook {}: it may switch off the last agent through which 'zonequake halt' reaches the run; "
                "spare one node that has an agent, or add one to the cluster file",
                step.hook);
  }
  const Node* const own = path.pod ? cluster.find_node(path.pod->node) : nullptr;
  if (own == nullptr) return {};
  const std::string why = threat_to_pod(cluster, plan, *path.pod, static_cast<NodeId>(own - cluster.nodes.data()));
  if (why.empty()) return {};
  return fail(RefusalCode::kControllerAffected,
              "cannot run this experiment from a pod on {} in zone {}: {}; move the pod to a node that "
              "the faults spare, with the chart's value controller.nodeSelector",
              own->name, own->zone, why);
}

}  // namespace zq
