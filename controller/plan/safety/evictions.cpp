#include "controller/plan/safety/evictions.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/safety/bystanders.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// The defaults of Kubernetes, in seconds: a grace period of 40 less a renewal interval, and tolerationSeconds.
constexpr double kUsualDetection = 30, kUsualToleration = 300;
// A toleration runs on after the heal, until the node is Ready. The kubelet first waits out its backoff, which grows
// with the loss up to client-go's limit. Then come its status update (every 10 s) and the node monitor (every 5 s).
constexpr double kLongestKubeletBackoff = 60, kReadyAgain = 15;
constexpr std::size_t kEvictedPodsShown = 5;
constexpr double kYear = 365.0 * 86400;  // a limit that prevents an overflow

// The nodes that may be unable to report to the control plane, and when.
struct NodeLoss {
  NodeSet nodes;
  bool is_everywhere = false;     // the control plane itself is harmed
  bool reaches_unlisted = false;  // also Nodes that are no nodes of the cluster file
  bool restarts = false;          // processes have to start before a node reports again
  std::set<Window> windows;

  [[nodiscard]] bool covers(const PodPlacement::Host& host) const {
    return is_everywhere || (host.node ? nodes.contains(*host.node) : reaches_unlisted && host.is_ready);
  }
  [[nodiscard]] Nanos total() const {
    Nanos sum{}, counted_until{};
    for (const Window& window : windows) {
      if (window.until <= counted_until) continue;
      sum += window.until - std::max(window.from, counted_until);
      counted_until = window.until;
    }
    return sum;
  }
};

bool has_control_plane_node(const Cluster& cluster, const auto& nodes) {
  return std::ranges::any_of(nodes, [&](NodeId id) { return cluster.nodes[id].has_role("master"); });
}

NodeLoss find_node_loss(const Cluster& cluster, const SystemSpec& system, const Plan& plan,
                        const std::vector<ResolvedFault>& faults, const FaultDemands& demands,
                        const BlastRadius& blast) {
  NodeLoss loss;
  const auto note_separation = [&](GroupId group, GroupId peer) {
    const bool may_be_api = plan.is_external(peer) ? !contains(blast.zones_cut, plan.external_group(peer).zone)
                                                   : has_control_plane_node(cluster, plan.groups[peer]);
    if (!may_be_api) return;
    if (plan.is_external(group)) {
      loss.reaches_unlisted = true;
    } else {
      loss.nodes.insert(plan.groups[group].begin(), plan.groups[group].end());
    }
  };
  std::set<const Fault*> cutting;
  for (const auto& [pair, list] : demands) {
    for (const FaultDemand& demand : list) {
      if (!demand.cuts_connections()) continue;
      loss.windows.insert(demand.window);
      cutting.insert(demand.fault);
      note_separation(pair.first, pair.second);
      note_separation(pair.second, pair.first);
    }
  }
  // The cluster file need not say where the API is.
  for (std::size_t i = 0; i < faults.size(); ++i) {
    const NodeSet& nodes = plan.faults[i].impact.lost.empty() ? plan.faults[i].nodes : plan.faults[i].impact.lost;
    if (cutting.contains(faults[i].fault)) loss.nodes.insert(nodes.begin(), nodes.end());
  }
  for (const ProcessStep& step : plan.processes) {
    const bool hits_node_daemon = step.part.empty() || (step.component != nullptr && !step.component->votes);
    if (!hits_node_daemon || (!step.system.empty() && step.system != system.name)) continue;
    loss.windows.insert(Window{step.at, step.undo_at});
    loss.nodes.insert(step.nodes.begin(), step.nodes.end());
    loss.restarts = true;
  }
  // The kubelets of all zones may be connected to a lost API server.
  loss.is_everywhere = has_control_plane_node(cluster, loss.nodes);
  return loss;
}

std::optional<EvictionOutlook> foresee_eviction(const PlanInput& input, const SystemSpec& system,
                                                const NodeLoss& loss) {
  const BoundLookup bound{input.variables, system.name};
  if (loss.windows.empty()) return std::nullopt;
  EvictionOutlook outlook{.lost_for = loss.total()};
  if (!input.pods.placement) {
    // reschedule_max includes the toleration, and stands in for it in a plan whose bounds are only assumed.
    const double toleration =
        std::min(bound("toleration", bound("reschedule_max", kUsualToleration)), kUsualToleration);
    outlook.safe_for = from_seconds(bound("unreachable_min", kUsualDetection) + toleration);
    return outlook;
  }
  const PodPlacement& placement = *input.pods.placement;
  outlook.incomplete = placement.incomplete;
  outlook.detection_is_assumed = placement.detection_is_assumed;
  // The real grace period may be much shorter than an assumed one.
  const double detection = placement.detection_is_assumed ? 0 : bound("unreachable_min", 0);
  const double unnoticed = placement.detection_is_assumed ? 0 : bound("safe_cut_max", 0);
  const double start = loss.restarts ? bound("start_max", 0) : 0;
  outlook.safe_for = Nanos::max();
  const auto admit = [&](double toleration) {
    const double time = detection + std::min(toleration, kYear) - start - kReadyAgain;
    const Nanos safe = from_seconds(std::floor(std::max({unnoticed, time / 2, time - kLongestKubeletBackoff})));
    outlook.safe_for = std::min(outlook.safe_for, safe);
    return safe;
  };
  if (!placement.incomplete.empty()) admit(0);
  // Canaries exist only during a run.
  if (std::ranges::any_of(input.cluster.apps, &AppSpec::is_canary)) admit(bound("toleration", kUsualToleration));
  for (const PodPlacement::Host& host : placement.hosts) {
    if (!loss.covers(host)) continue;
    for (const PodPlacement::Pod& pod : host.pods) {
      if (pod.toleration && admit(*pod.toleration) < outlook.lost_for)
        outlook.pods.emplace_back(*pod.toleration, pod.name_space + "/" + pod.name);
    }
  }
  std::ranges::sort(outlook.pods);
  return outlook.safe_for == Nanos::max() ? std::nullopt : std::optional(outlook);
}

// The instances in a group follow the leading master, which stays with the majority of the masters.
NodeLoss narrow_to_agents(const Cluster& cluster, const SystemSpec& masters, const Plan& plan, NodeLoss loss) {
  loss.is_everywhere = false;
  if (std::ranges::any_of(plan.faults, [](const PlannedFault& fault) { return fault.impact.lost.empty(); }))
    return loss;
  NodeSet taken = plan.taken_nodes();
  const NodeSet voters = voters_of(cluster, masters).value_or(NodeSet());
  if (2 * std::ranges::count_if(voters, [&](NodeId id) { return taken.contains(id); }) < std::ssize(voters))
    loss.nodes = std::move(taken);
  return loss;
}

std::optional<EvictionOutlook> foresee_replacement(const PlanInput& input, const NodeLoss& loss) {
  const BoundLookup bound{input.variables};
  if (loss.windows.empty()) return std::nullopt;
  const PodPlacement& placement = *input.pods.placement;
  EvictionOutlook outlook{.lost_for = loss.total(),
                          .safe_for = placement.incomplete.empty() ? Nanos::max() : Nanos{},
                          .incomplete = placement.incomplete,
                          .has_groups = true};
  const auto outlasts = [&](double seconds) {
    const Nanos safe = from_seconds(std::floor(std::min(seconds, kYear)));
    outlook.safe_for = std::min(outlook.safe_for, safe);
    return outlook.lost_for > safe;
  };
  // Health checks end once the agent is marked unreachable.
  const bool may_elect = has_control_plane_node(input.cluster, loss.nodes);
  const double checked_for = bound(may_elect ? "unreachable_new_leader_max" : "unreachable_max", kYear);
  std::set<std::pair<double, std::string>> replaced;
  for (const PodPlacement::Host& host : placement.hosts) {
    if (!loss.covers(host)) continue;
    for (const PodPlacement::Pod& pod : host.pods) {
      const std::string path = pod.name_space + "/" + pod.name;
      if (pod.killed_after && *pod.killed_after < checked_for && outlasts(*pod.killed_after))
        outlook.killed.insert(path);
      if (!pod.toleration) continue;
      // The time runs on until the agent is back. Its pauses between attempts double, up to a limit.
      const double time = bound("unreachable_min") + *pod.toleration;
      if (outlasts(std::max({bound("safe_cut_max"), time / 2, time - bound("reregister_max", kYear)})))
        replaced.emplace(*pod.toleration, path);
    }
  }
  outlook.pods.assign(replaced.begin(), replaced.end());
  return outlook.safe_for == Nanos::max() ? std::nullopt : std::optional(outlook);
}

std::string describe_replacement(const EvictionOutlook& outlook) {
  if (!outlook.incomplete.empty()) return "any loss may get instances replaced, as " + outlook.incomplete;
  std::vector<std::string> effects, replaced;
  replaced.reserve(outlook.pods.size());
  for (const auto& [toleration, path] : outlook.pods) replaced.push_back(path);
  if (!replaced.empty())
    effects.push_back(
        fmt::format("replace instances of {} (unreachableStrategy)", join_first(replaced, kEvictedPodsShown)));
  if (const std::vector<std::string> killed(outlook.killed.begin(), outlook.killed.end()); !killed.empty())
    effects.push_back(
        fmt::format("kill instances of {} (health checks from its leader)", join_first(killed, kEvictedPodsShown)));
  return fmt::format("a loss of {} can make the scheduler {}; up to {} is safe", format_duration(outlook.lost_for),
                     fmt::join(effects, ", and "), format_duration(outlook.safe_for));
}

const char* how_to_avoid_evictions(const EvictionOutlook& outlook) {
  if (outlook.has_groups)
    return outlook.incomplete.empty() ? "raise inactiveAfterSeconds or maxConsecutiveFailures" : "try again";
  return outlook.incomplete.empty() ? "raise the pods' tolerationSeconds"
                                    : "get the permission to list all pods (the chart's value listAllPods)";
}

std::map<std::string, std::size_t> count_other_pods(const PlanInput& input, const Plan& plan,
                                                    const std::vector<ResolvedFault>& faults) {
  if (!input.pods.placement) return {};
  NodeSet harmed;
  for (std::size_t i = 0; i < faults.size(); ++i) {
    const PlannedFault& fault = plan.faults[i];
    harmed.insert(fault.impact.lost.begin(), fault.impact.lost.end());
    if (fault.impact.lost.empty() && fault.packets && faults[i].fault->pods.empty())
      harmed.insert(fault.impact.harmed.begin(), fault.impact.harmed.end());
  }
  std::map<std::string, std::size_t> counts;
  for (const PodPlacement::Host& host : input.pods.placement->hosts) {
    if (!host.node || !harmed.contains(*host.node)) continue;
    for (const PodPlacement::Pod& pod : host.pods) {
      if (!pod.is_app) ++counts[pod.name_space.empty() ? "/" : pod.name_space];
    }
  }
  for (const std::string& own : app_namespaces(input.cluster)) counts.erase(own);
  return counts;
}

}  // namespace

void add_harm_to_pods(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                      const FaultDemands& demands, BlastRadius& blast) {
  const Cluster& cluster = input.cluster;
  blast.workloads = cluster.workload_traits();
  for (const SystemSpec& system : cluster.systems) {
    if (system.traits.pods) {
      blast.eviction = foresee_eviction(input, system, find_node_loss(cluster, system, plan, faults, demands, blast));
    } else if (system.traits.groups && !blast.workloads.has_api) {
      if (!input.pods.placement) continue;  // the live plan decides
      const SystemSpec& masters = *find_system_by(cluster, "master").value_or(&system);
      blast.eviction = foresee_replacement(
          input,
          narrow_to_agents(cluster, masters, plan, find_node_loss(cluster, masters, plan, faults, demands, blast)));
    } else {
      // No adapter reports what such a scheduler runs, or when it moves that, so any loss exceeds the limit.
      if (!system.traits.scheduler || find_node_loss(cluster, system, plan, faults, demands, blast).windows.empty())
        continue;
      blast.evicting.push_back(system.name);
      if (cluster.workload_system() == nullptr) blast.workloads.unit = "instance";
      continue;
    }
    if (blast.eviction && blast.eviction->evicts()) blast.evicting.push_back(system.name);
  }
  blast.other_namespaces = count_other_pods(input, plan, faults);
}

Result<std::map<std::string, Nanos>> shorten_before_evictions(const PlanInput& input, const Plan& plan) {
  const std::vector<Phase>& phases = input.experiment.phases;
  const bool avoids = std::ranges::any_of(phases, [](const Phase& phase) { return phase.shorten_to.has_value(); });
  if (!avoids || !plan.blast.eviction || !plan.blast.eviction->evicts()) return input.lengths;
  const EvictionOutlook& outlook = *plan.blast.eviction;
  std::map<std::string, Nanos> lengths = input.lengths;
  Nanos excess = outlook.lost_for - outlook.safe_for;
  for (std::size_t i = 0; i < phases.size(); ++i) {
    if (!phases[i].shorten_to || lengths.contains(phases[i].name)) continue;
    ZQ_TRY(const double least, evaluate_number(*phases[i].shorten_to, input.variables));
    const Nanos length = plan.phases[i].until - plan.phases[i].from;
    const Nanos saved = std::min(excess, length - std::max(from_seconds(least), Nanos{1}));
    if (saved <= Nanos{}) continue;
    lengths[phases[i].name] = length - saved;
    excess -= saved;
  }
  if (excess == Nanos{}) return lengths;
  const std::optional<bool>& allowed = input.cluster.limits.evictions;
  if (allowed.value_or(false)) return input.lengths;
  // The plan with these lengths is refused, and names only what even the shortest faults evict.
  if (lengths != input.lengths) return lengths;
  return fail(RefusalCode::kBeyondLimits, "the faults must last {} for a verdict, but {}; {}, or allow evictions {}",
              format_duration(outlook.lost_for), describe_eviction(outlook), how_to_avoid_evictions(outlook),
              allowed.has_value() ? "in [limits] of " + input.cluster.path : "with --allow evictions");
}

std::string describe_eviction(const EvictionOutlook& outlook) {
  if (outlook.has_groups) return describe_replacement(outlook);
  std::vector<std::string> pods;
  pods.reserve(outlook.pods.size());
  for (const auto& [toleration, name] : outlook.pods)
    pods.push_back(fmt::format("{} (tolerates {:g}s)", name, toleration));
  std::string text = fmt::format("a loss of more than {} can evict {}", format_duration(outlook.safe_for),
                                 pods.empty() ? "pods" : join_first(pods, kEvictedPodsShown));
  if (!outlook.incomplete.empty())
    text += "; the tolerations in other namespaces are unknown, and count as 0s: " + outlook.incomplete;
  if (outlook.detection_is_assumed)
    text += "; the grace period counts as 0s unless a cluster file sets grace_period_ms";
  return text;
}

std::vector<std::string> describe_harm_to_pods(const BlastRadius& blast) {
  std::vector<std::string> lines, others;
  const char* const unit = blast.workloads.unit;
  others.reserve(blast.other_namespaces.size());
  for (const auto& [name, pods] : blast.other_namespaces)
    others.push_back(fmt::format("{} ({})", name, plural(pods, unit)));
  if (blast.eviction && !blast.eviction->incomplete.empty())
    others = {fmt::format("unknown, as their {}s cannot be listed", unit)};
  if (!others.empty())
    lines.push_back(fmt::format("other {}s affected: {}", blast.workloads.scope, fmt::join(others, ", ")));
  if (!blast.down.empty()) lines.push_back("will be down: " + describe_down_workloads(blast.down, unit));
  for (const IpAddress& server : blast.name_servers)
    lines.push_back("survivors lose their name server " + server.to_string());
  if (!blast.evicting.empty())
    lines.push_back("evictions: " + (blast.eviction ? describe_eviction(*blast.eviction)
                                                    : fmt::format("up to all {}s of the lost nodes", unit)));
  if (blast.eviction && blast.eviction->lost_for > Nanos{} && blast.eviction->lost_for == blast.eviction->safe_for)
    lines.push_back(fmt::format("the faults end after {}, so that no {} is evicted",
                                format_duration(blast.eviction->safe_for), unit));
  return lines;
}

}  // namespace zq
