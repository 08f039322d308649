#include "controller/platforms/marathon/platform.h"

#include <algorithm>

#include "controller/platforms/marathon/group_apps.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "results/store/store.h"

namespace zq::marathon {
namespace {

bool is_marathon(const SystemSpec& system) { return system.traits.groups; }

class MarathonPlatform final : public Platform {
 public:
  Status choose(const ClusterChoice& choice, Cluster& cluster) const override {
    if (choice.group.empty()) return {};
    const auto group = parse_group_path(choice.group);
    if (!group)
      return fail(ErrorCode::kInput, "cannot use --group: '{}' is no path; write it like /shop", choice.group);
    if (const auto count = std::ranges::count_if(cluster.systems, is_marathon); count != 1) {
      return fail(ErrorCode::kInput, "cannot use --group: {} has {}", cluster.path,
                  count == 0 ? "no Marathon; choose another cluster with --cluster"
                             : "several Marathons; set workload_groups in the [[system]] of one");
    }
    std::ranges::find_if(cluster.systems, is_marathon)->groups = {*group};
    return {};
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override {
    return std::ranges::any_of(cluster.systems, is_marathon);
  }

  Status choose_like(const RunRecord& original, Cluster& cluster) const override {
    const std::vector<std::string> groups = option_values(original.setup, kGroupOption);
    for (SystemSpec& system : cluster.systems) {
      if (is_marathon(system) && !groups.empty()) system.groups = groups;
    }
    return {};
  }

  Status add_workloads(Cluster& cluster, const Site* testbed, AgentUse /*agents*/) const override {
    return add_current_groups(cluster, testbed);
  }
};

}  // namespace

const Platform& platform() {
  static const MarathonPlatform instance;
  return instance;
}

}  // namespace zq::marathon
