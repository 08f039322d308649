#include "controller/verify/boot.h"

#include <set>

#include "controller/plan/plan.h"
#include "controller/verify/diagnosis.h"

namespace zq {
namespace {

std::optional<bool> reported_boot_start(const zonequake::DescribeReply& reply, const std::string& name) {
  for (const zonequake::UnitAtBoot& unit : reply.units()) {
    if (unit.name() == name) return unit.starts();
  }
  return std::nullopt;
}

}  // namespace

std::vector<BootUnit> boot_units(const Cluster& cluster, const std::vector<NodeDiagnosis>& described) {
  std::vector<BootUnit> units;
  if (cluster.testbed) return units;
  for (const SystemSpec& system : cluster.systems) {
    const auto nodes = system.nodes.resolve(cluster, {}, nullptr);
    if (!nodes) continue;
    for (const NodeId node : *nodes) {
      BootUnit unit{.node = node, .name = system.unit_on(cluster.nodes[node]), .is_default = system.units.empty()};
      if (unit.name.empty()) continue;
      if (node < described.size()) unit.starts = reported_boot_start(described[node].reply, unit.name);
      units.push_back(std::move(unit));
    }
  }
  return units;
}

Findings assess_boot_units(const Cluster& cluster, const Plan& plan, const std::vector<BootUnit>& units) {
  std::set<NodeId> killed;
  for (const ProcessStep& step : plan.processes) {
    if (step.kills_whole_nodes()) killed.insert(step.nodes.begin(), step.nodes.end());
  }
  Findings findings;
  for (const BootUnit& unit : units) {
    if (unit.starts.value_or(true) || !killed.contains(unit.node)) continue;
    const std::string& node = cluster.nodes[unit.node].name;
    findings.add({FindingCode::kMilderThanPowerLoss,
                  fmt::format("a boot would not start {} on {}, so it would stay down after a real power failure",
                              unit.name, node),
                  node});
  }
  return findings;
}

}  // namespace zq
