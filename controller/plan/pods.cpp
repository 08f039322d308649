#include "controller/plan/pods.h"

#include <algorithm>

#include "agent/base/list.h"
#include "controller/plan/scopes.h"
#include "experiments/format/experiment/process_target.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// A node replaces a Service's port with the target port before the packet leaves.
Status add_target_ports(const std::vector<ServicePort>& services, const std::vector<std::string>& namespaces,
                        Scope& scope) {
  std::size_t ranges = 0;
  for (std::vector<PortRange>* ports : {&scope.ports, &scope.source_ports, &scope.destination_ports}) {
    for (const PortRange& named : std::vector(*ports)) {
      for (const ServicePort& service : services) {
        if (service.port < named.first || service.port > named.last || !contains(namespaces, service.name_space))
          continue;
        if (scope.protocol == 0 || scope.protocol == service.protocol)
          add_once(*ports, PortRange{service.target, service.target});
      }
    }
    std::ranges::sort(*ports);
    ranges += ports->size();
  }
  if (ranges <= kMaxPortRanges) return {};
  return fail(RefusalCode::kExperimentTooLarge,
              "with the Services' target ports, the fault has {} ranges of ports ({}); expected at most {}", ranges,
              to_string(scope), kMaxPortRanges);
}

}  // namespace

std::vector<PodSelector> pod_sets_of(const Experiment& experiment) {
  std::vector<PodSelector> sets;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      if (!fault.of_processes() && !fault.pods.empty()) add_once(sets, fault.pods);
    }
  }
  return sets;
}

std::vector<std::string> service_namespaces(const Cluster& cluster, const Fault& fault) {
  if (!names_ports(fault.scope)) return {};
  if (!fault.pods.name_space.empty()) return {fault.pods.name_space};
  return app_namespaces(cluster);
}

NodeSet PodPlacement::app_nodes() const {
  NodeSet nodes;
  for (const Host& host : hosts) {
    if (host.node && std::ranges::any_of(host.pods, &Pod::is_app)) nodes.insert(*host.node);
  }
  return nodes;
}

std::vector<std::string> app_namespaces(const Cluster& cluster) {
  std::vector<std::string> namespaces;
  for (const AppSpec& app : cluster.apps) {
    if (!app.name_space.empty() && !app.is_shared) add_once(namespaces, app.name_space);
  }
  return namespaces;
}

bool has_member_of(const SystemSpec& system, const std::vector<SelectedPod>& pods) {
  return std::ranges::any_of(system.members, [&](const MemberPod& member) {
    return std::ranges::count(pods, system.name_space + "/" + member.name, &SelectedPod::name) > 0;
  });
}

Result<NodeId> node_of_filtered_pod(const Cluster& cluster, const SelectedPod& pod) {
  const Node* const node = cluster.find_node(pod.node);
  if (!pod.host_network && node != nullptr && node->has_agent())
    return static_cast<NodeId>(node - cluster.nodes.data());
  return fail(RefusalCode::kPodProtected,
              "cannot filter the packets of pod {}: {}; exclude it with a label selector in 'pods'", pod.name,
              pod.host_network ? "it shares its node's address (hostNetwork)"
                               : "the cluster file has no agent for its node " + pod.node);
}

Result<Scope> resolve_scope(const Cluster& cluster, const Experiment& experiment, const PodReading& reading,
                            const Fault& fault) {
  Scope scope = fault.scope;
  ZQ_RETURN_IF_ERROR(add_target_ports(reading.services, service_namespaces(cluster, fault), scope));
  if (fault.of_processes() || fault.pods.empty()) return scope;
  ZQ_RETURN_IF_ERROR(part_of(cluster, fault));
  if (experiment.disconnects_agents) {
    return fail(
        RefusalCode::kFaultNotEnforceable,
        "cannot select pods: a disconnected agent would not learn when their addresses change; remove 'control'");
  }
  const std::vector<PodSelector> sets = pod_sets_of(experiment);
  if (sets.size() > kMaxPodSets) {
    return fail(RefusalCode::kExperimentTooLarge,
                "the network faults select {} different sets of pods; expected at most {}", sets.size(), kMaxPodSets);
  }
  scope.pod_set = static_cast<std::uint8_t>(1 + (std::ranges::find(sets, fault.pods) - sets.begin()));
  scope.pods = fault.pods.to_string();
  const auto selected = reading.pods.find(fault.pods);
  if (selected == reading.pods.end()) return scope;
  for (const SelectedPod& pod : selected->second) {
    if (pod.runs) ZQ_RETURN_IF_ERROR(node_of_filtered_pod(cluster, pod));
  }
  if (std::ranges::any_of(selected->second, &SelectedPod::runs)) return scope;
  return fail(RefusalCode::kWrongSelection, "the fault would have no effect: there are no running {}", scope.pods);
}

}  // namespace zq
