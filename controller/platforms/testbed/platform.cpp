#include "controller/platforms/testbed/platform.h"

#include <filesystem>

#include "controller/platforms/registry.h"
#include "controller/run/context.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/systems/built_in_clusters.h"
#include "results/records/instances.h"

namespace zq::testbed {
namespace {

// A recipe's processes are servers, so any end is a crash.
class ProcessWatch final : public PlatformWatch {
 public:
  explicit ProcessWatch(const RunContext& run) : run_(run), dead_before_(dead_processes()) {}

  void add_ended_instances(RecordedInstances& records) const override {
    const std::int64_t now = to_ns(run_.clock.now());
    for (const auto& [node, name] : dead_processes()) {
      if (dead_before_.contains({node, name}) || run_.cluster.find_node(node) == nullptr) continue;
      records.events.push_back({.instance = static_cast<std::uint32_t>(records.all.size()),
                                .trouble = InstanceTrouble::kCrash,
                                .first_mono_ns = now,
                                .last_mono_ns = now,
                                .count = 1});
      records.all.push_back(
          {.name = name + " on " + node, .workload = name + " on " + node, .node = node, .owner = name});
    }
  }

 private:
  using Processes = std::set<std::pair<std::string, std::string>>;  // nodes and names

  [[nodiscard]] Processes dead_processes() const {
    Processes dead;
    for (const Site::ProcessInfo& process : run_.site.status().value_or(std::vector<Site::ProcessInfo>())) {
      if (!process.alive && process.name != kTestbedAgent) dead.emplace(process.node, process.name);
    }
    return dead;
  }

  const RunContext& run_;
  const Processes dead_before_;
};

class TestbedPlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& /*text*/) const override {
    const std::string& name = choice.cluster;
    if (names_a_file(name)) return std::nullopt;
    if (std::error_code error; !built_in_clusters().contains(name) && std::filesystem::is_regular_file(name, error))
      return fail(ErrorCode::kInput, "there is no built-in cluster '{0}'; for the file of that name, write ./{0}",
                  name);
    return load_built_in_cluster(name);
  }

  Status choose(const ClusterChoice& choice, Cluster& cluster) const override {
    if (cluster.testbed && !choice.testbed_name.empty()) cluster.testbed->name = choice.testbed_name;
    return {};
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override { return cluster.has_recipe(); }
  [[nodiscard]] bool can_run_side_by_side(const Cluster& /*cluster*/) const override { return true; }

  Result<std::unique_ptr<PlatformWatch>> watch(const RunContext& run) const override {
    if (!run.experiment.verify.zone_rules) return nullptr;
    return std::make_unique<ProcessWatch>(run);
  }
};

}  // namespace

const Platform& platform() {
  static const TestbedPlatform instance;
  return instance;
}

}  // namespace zq::testbed
