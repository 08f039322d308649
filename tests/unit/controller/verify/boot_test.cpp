#include "controller/verify/boot.h"

#include <gtest/gtest.h>

#include "controller/plan/plan.h"

namespace zq {
namespace {

TEST(BootUnits, AreNotedOnlyIfDisabledOnANodeThatIsKilledAsAWhole) {
  Cluster cluster;
  cluster.nodes.resize(2);
  const auto is_noted = [&](NodeId killed, const std::string& system, bool starts) {
    Plan plan;
    ProcessStep& step = plan.processes.emplace_back();
    step.nodes = {killed};
    step.system = system;
    const BootUnit unit{.node = 1, .name = "etcd.service", .starts = starts};
    return assess_boot_units(cluster, plan, {unit}).has(FindingEffect::kNote);
  };
  EXPECT_TRUE(is_noted(1, "", false));
  EXPECT_FALSE(is_noted(1, "", true));
  EXPECT_FALSE(is_noted(0, "", false));
  EXPECT_FALSE(is_noted(1, "etcd", false));
}

}  // namespace
}  // namespace zq
