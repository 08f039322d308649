#include "controller/plan/safety/bystanders.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/toml/hint.h"

namespace zq {
namespace {

constexpr std::size_t kDownWorkloadsShown = 10;

// Returns the sets of nodes that may be lost together. If a partition has no side that is certain to survive, as with
// one broken link, that is each of its sides. Instances that cannot resolve names may fail their health checks.
std::vector<NodeSet> possible_losses(const Plan& plan) {
  // Nothing says that a workload recovers between two faults of one run.
  std::vector<NodeSet> losses{plan.taken_nodes()};
  for (const PlannedFault& fault : plan.faults) {
    if (fault.is_of_dns()) losses.push_back(fault.nodes);
    if (fault.processes || fault.impact.is_partial || !fault.impact.lost.empty()) continue;
    losses.insert(losses.end(), fault.sides.begin(), fault.sides.end());
  }
  return losses;
}

struct InstanceCount {
  PodPlacement::Workload workload;
  std::size_t taken = 0, ready = 0, ready_left = 0;

  [[nodiscard]] bool is_down_with(std::size_t left) const {
    return left == 0 || (workload.needs_majority && 2 * left <= workload.instances);
  }
  // A rollout can have more instances than its workload wants.
  [[nodiscard]] std::size_t all_but(std::size_t count) const {
    return workload.instances - std::min(workload.instances, count);
  }
  [[nodiscard]] bool goes_down_when_whole() const {
    return taken > 0 && is_down_with(std::max(ready_left, all_but(taken)));
  }
  [[nodiscard]] bool is_bystander() const {
    return !workload.is_tested && (workload.instances > 1 || workload.is_name_server);
  }
};

std::map<std::string, InstanceCount> count_instances(const PodPlacement& placement, const NodeSet& taken) {
  std::map<std::string, InstanceCount> counts;
  for (const auto& [name, workload] : placement.workloads) counts[name].workload = workload;
  for (const PodPlacement::Host& host : placement.hosts) {
    const bool is_taken = host.node && taken.contains(*host.node);
    for (const PodPlacement::Pod& pod : host.pods) {
      const auto found = counts.find(pod.workload);
      if (found == counts.end()) continue;
      if (is_taken) ++found->second.taken;
      if (!pod.is_ready || !host.is_ready) continue;
      ++found->second.ready;
      if (!is_taken) ++found->second.ready_left;
    }
  }
  return counts;
}

std::set<IpAddress> only_name_servers_lost(const PlanInput& input, const Plan& plan, const NodeSet& taken) {
  std::set<IpAddress> lost;
  if (taken.empty() || input.name_servers.empty()) return lost;
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  for (GroupId own = 0; own < plan.groups.size(); ++own) {
    const auto is_cut_off = [&](const IpAddress& server) {
      const GroupId* const group = groups.find(server);
      if (group == nullptr) return false;
      // A server that loses DNS itself cannot forward queries.
      const auto takes_its_dns = [&](const PlannedFault& fault) {
        return fault.is_of_dns() && !plan.is_external(*group) && fault.nodes.contains(plan.groups[*group].front());
      };
      return plan.partitions.contains({own, *group}) || std::ranges::any_of(plan.faults, takes_its_dns);
    };
    for (const NodeId node : plan.groups[own]) {
      const std::set<IpAddress>& servers = input.name_servers[node];
      if (!taken.contains(node) && std::ranges::all_of(servers, is_cut_off))
        lost.insert(servers.begin(), servers.end());
    }
  }
  return lost;
}

}  // namespace

void add_harm_to_bystanders(const PlanInput& input, const Plan& plan, BlastRadius& blast) {
  if (plan.faults.empty()) return;
  Window whole = plan.faults.front().window;
  for (const PlannedFault& fault : plan.faults)
    whole = {std::min(whole.from, fault.window.from), std::max(whole.until, fault.window.until)};
  blast.lasts = whole.until - whole.from;
  for (const NodeSet& taken : possible_losses(plan)) {
    blast.takes_nodes |= !taken.empty();
    blast.name_servers.merge(only_name_servers_lost(input, plan, taken));
    if (!input.pods.placement) continue;
    for (const auto& [name, count] : count_instances(*input.pods.placement, taken)) {
      if (count.goes_down_when_whole() && std::ranges::count(blast.down, name, &DownWorkload::name) == 0)
        blast.down.push_back({name, count.workload.instances, count.taken, count.is_bystander()});
    }
  }
  std::ranges::stable_partition(blast.down, &DownWorkload::is_bystander);
}

std::vector<DownWorkload> recovering_bystanders(const Plan& plan, const PodPlacement& placement) {
  std::vector<DownWorkload> recovering;
  for (const NodeSet& taken : possible_losses(plan)) {
    for (const auto& [name, count] : count_instances(placement, taken)) {
      if (count.is_bystander() && count.ready > count.ready_left && count.is_down_with(count.ready_left) &&
          !count.goes_down_when_whole() && std::ranges::count(recovering, name, &DownWorkload::name) == 0)
        recovering.push_back({name, count.workload.instances, count.all_but(count.ready), true});
    }
  }
  return recovering;
}

std::string describe_down_workloads(const std::vector<DownWorkload>& workloads, const char* unit) {
  std::vector<std::string> texts;
  for (const DownWorkload& workload : workloads) {
    texts.push_back(workload.instances <= 1
                        ? fmt::format("{} (its only {})", workload.name, unit)
                        : fmt::format("{} ({} of {} {}s)", workload.name, workload.missing, workload.instances, unit));
  }
  return join_first(std::move(texts), kDownWorkloadsShown);
}

}  // namespace zq
