#include "experiments/format/experiment/process_target.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "experiments/format/experiment/fault_parse.h"

namespace zq {

namespace {

Status check_hook(const Cluster& cluster, const std::string& hook) {
  if (const HookSpec* const found = cluster.find_hook(hook)) {
    if (!found->is_for_zones) return {};
    return fail(ErrorCode::kInput, "hook '{}' is for zones; set hooks = true in a partition or a zone-down", hook);
  }
  const std::vector<std::string> known = names_of(cluster.hooks);
  return fail(ErrorCode::kInput, "cluster '{}' has no [[hook]] '{}'{}", cluster.name, hook,
              nearest_hint(hook, known, "it has"));
}

Status check_controllable(const Fault& fault, const Node& node, const std::vector<const SystemSpec*>& systems) {
  if (!node.has_agent()) {
    return fail(ErrorCode::kInput,
                "cannot act on the processes of node '{}': it has no agent; use a hook (your own command, in a "
                "[[hook]] of the cluster file)",
                node.name);
  }
  if (systems.empty()) {
    return fail(
        ErrorCode::kInput,
        "cannot inject {} on node '{}': no [[system]] names its programs; add one of kind \"{}\" with their `unit`",
        kind_name(fault), node.name, kApplicationKind);
  }
  for (const SystemSpec* system : systems) {
    // Only the kill of a whole node reaches its pods.
    if (system->is_in_pods() && !facts_of(fault.verb).kills()) {
      return fail(ErrorCode::kInput, "cannot {} all systems of node '{}': '{}' runs in pods; set 'system' in the fault",
                  kind_name(fault), node.name, system->name);
    }
    if (system->is_in_pods() || !system->unit_on(node).empty()) continue;
    if (system->cgroup.empty()) {
      return fail(ErrorCode::kInput,
                  "cannot identify the processes on node '{}' that belong to system '{}'; set "
                  "'unit' or 'cgroup' in its [[system]]",
                  node.name, system->name);
    }
    if (!facts_of(fault.verb).ends_processes()) continue;
    return fail(ErrorCode::kInput,
                "system '{}' has only a 'cgroup', so its processes can be paused but not "
                "restarted; set its 'unit', or use a hook",
                system->name);
  }
  return {};
}

Result<NodeSet> nodes_of_part(const Cluster& cluster, const Fault& fault, const SystemPart& part, NodeSet nodes) {
  ZQ_TRY(const NodeSet where, part.system->nodes.resolve(cluster, {}, nullptr));
  const bool on_masters = part.component != nullptr && part.component->votes && part.system->traits.pods;
  std::erase_if(nodes, [&](NodeId node) {
    return !where.contains(node) || (on_masters && !cluster.nodes[node].has_role("master"));
  });
  if (!nodes.empty()) return nodes;
  return fail(ErrorCode::kInput, "'{}' selects no {} of system '{}'", fault.a.text(), on_masters ? "master" : "node",
              part.system->name);
}

}  // namespace

Result<NodeSet> process_nodes(const Cluster& cluster, const Fault& fault, const NodeSet& nodes) {
  if (fault.kind == FaultKind::kHook) {
    ZQ_RETURN_IF_ERROR(check_hook(cluster, fault.hook));
    return nodes;
  }
  if (facts_of(fault.verb).on_disk && !cluster.has_recipe()) {
    return fail(ErrorCode::kInput,
                "cannot inject {} in cluster '{}': zonequake acts only on disks that its testbed has made; use a "
                "recipe with disks, or a hook",
                kind_name(fault), cluster.name);
  }
  ZQ_TRY(const SystemPart part, part_of(cluster, fault));
  if (part.system != nullptr) return nodes_of_part(cluster, fault, part, nodes);
  std::vector<std::pair<const SystemSpec*, NodeSet>> systems;
  for (const SystemSpec& system : cluster.systems) {
    ZQ_TRY(NodeSet where, system.nodes.resolve(cluster, {}, nullptr));
    systems.emplace_back(&system, std::move(where));
  }
  NodeSet chosen = nodes;
  if (!fault.system.empty()) {
    ZQ_TRY(const SystemSpec* only, find_system_by(cluster, fault.system));
    std::erase_if(systems, [&](const auto& entry) { return entry.first != only; });
    std::erase_if(chosen, [&](NodeId node) { return !systems.front().second.contains(node); });
    if (chosen.empty()) {
      return fail(ErrorCode::kInput, "system '{}' runs on none of the nodes of '{}'", only->name, fault.a.text());
    }
  }
  if (cluster.is_attached() && facts_of(fault.verb).ends_processes()) {
    return fail(ErrorCode::kInput,
                "cannot end containers of the running project {}: each would come back with a new network, without its "
                "agent; stop the project, so that zonequake starts a copy",
                cluster.name);
  }
  if (cluster.testbed) return chosen;
  for (const NodeId node : chosen) {
    std::vector<const SystemSpec*> here;
    for (const auto& [system, where] : systems) {
      if (where.contains(node)) here.push_back(system);
    }
    ZQ_RETURN_IF_ERROR(check_controllable(fault, cluster.nodes[node], here));
  }
  return chosen;
}

Result<SystemPart> part_of(const Cluster& cluster, const Fault& fault) {
  if (fault.component.empty() && fault.pods.empty()) {
    if (fault.kind != FaultKind::kProcesses || facts_of(fault.verb).on_disk) return SystemPart{};
    const auto named = find_system_by(cluster, fault.system.empty() ? fault.needed_system : fault.system);
    return named && (*named)->is_in_pods() ? SystemPart{*named, nullptr, member_selector(**named)} : SystemPart{};
  }
  const auto system =
      std::ranges::find_if(cluster.systems, [](const SystemSpec& candidate) { return candidate.traits.pods; });
  if (system == cluster.systems.end()) {
    return fail(ErrorCode::kInput,
                "cannot select pods or components: cluster '{}' has no [[system]] of kind kubernetes", cluster.name);
  }
  if (fault.component.empty()) return SystemPart{&*system, nullptr, fault.pods};
  const auto known = system->traits.components;
  const auto component = std::ranges::find(known, fault.component, &Component::name);
  if (component == known.end()) {
    return fail(ErrorCode::kInput, "system '{}' has no component '{}'{}", system->name, fault.component,
                nearest_hint(fault.component, names_of(known), "it has"));
  }
  // A component that is also a [[system]] has its own nodes, queries and quorum.
  const auto own = std::ranges::find_if(cluster.systems, [&](const SystemSpec& candidate) {
    return candidate.kind == fault.component && !candidate.is_in_pods();
  });
  return SystemPart{own != cluster.systems.end() ? &*own : &*system,
                    &*component,
                    {std::string(component->name_space), std::string(component->labels)}};
}

}  // namespace zq
