#include "controller/plan/safety/control_path.h"

#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

class ControlPathTest : public testing::Test {
 protected:
  bool allows(const Fault& injected, const ControlPath& path) const {
    Experiment tried = test::experiment({test::phase("fault", "30s", {injected})});
    tried.disconnects_agents = disconnects_;
    const Plan made = make_plan({.cluster = cluster_, .experiment = tried, .variables = {}}).value();
    const Status checked = check_control_path(cluster_, made, path);
    EXPECT_TRUE(checked || checked.error().refusal == RefusalCode::kControllerAffected);
    return checked.has_value();
  }
  static Fault isolation(const std::string& side) { return test::fault(FaultKind::kPartition, side, "!" + side); }
  static ControlPath pod_on(const char* node, bool tolerates) {
    return {.pod = ControllerPod{.node = node, .tolerates_node_loss = tolerates}};
  }

  Cluster cluster_ = test::three_zones();
  bool disconnects_ = false;
};

TEST_F(ControlPathTest, TheApiServerCarriesOnlyFaultsThatSpareItsPath) {
  const ControlPath api{.through_api = true};
  EXPECT_TRUE(allows(isolation("node:c2"), api));
  EXPECT_FALSE(allows(isolation("zone:c"), api));
  EXPECT_TRUE(allows(isolation("zone:c"), {}));
  EXPECT_FALSE(allows(test::fault(ProcessVerb::kKill, "node:c2"), api));
  EXPECT_TRUE(allows(isolation("node:c2"), {.through_api = true, .relays = {"a2"}}));
  EXPECT_FALSE(allows(isolation("node:c2"), {.through_api = true, .relays = {"c2"}}));
  ControlPath exempt{.through_api = true, .relays = {"c2"}};
  exempt.tunnels.emplace();
  EXPECT_TRUE(allows(isolation("node:c2"), exempt));
  Fault delay = test::fault(FaultKind::kImpair, "zone:c", "!zone:c");
  delay.impairments.emplace_back().delay = std::chrono::milliseconds(50);
  EXPECT_TRUE(allows(delay, api));
  disconnects_ = true;
  EXPECT_FALSE(allows(isolation("node:c2"), api));
}

TEST_F(ControlPathTest, AHookMustSpareAnAgentForHalt) {
  cluster_.testbed.reset();
  cluster_.limits = {.max_zones_cut = 3U, .quorum_loss = true, .node_kills = true};
  cluster_.hooks.push_back({.name = "power", .run = {"true"}, .undo = {}, .env = {}, .position = {}});
  const auto power_off = [](const std::string& nodes) {
    Fault hook = test::fault(FaultKind::kHook, nodes);
    hook.hook = "power";
    return hook;
  };
  EXPECT_TRUE(allows(power_off("!node:c2"), {}));
  EXPECT_FALSE(allows(power_off("all"), {}));
}

TEST_F(ControlPathTest, ThePodMustSurviveAndRemainStoppable) {
  EXPECT_TRUE(allows(isolation("zone:c"), pod_on("a2", false)));
  EXPECT_FALSE(allows(isolation("zone:c"), pod_on("c2", false)));
  EXPECT_FALSE(allows(isolation("zone:c"), pod_on("c2", true)));
  EXPECT_TRUE(allows(test::fault(FaultKind::kZoneDown, "zone:c"), pod_on("a2", false)));
  EXPECT_FALSE(allows(test::fault(FaultKind::kZoneDown, "zone:c"), pod_on("c2", true)));
}

TEST_F(ControlPathTest, ThePodMustReachAManagedControlPlane) {
  for (Node& node : cluster_.nodes) node.roles = {"agent"};
  cluster_.externals.push_back({"api", {IpPrefix::parse("10.97.0.1").value()}});
  EXPECT_TRUE(allows(isolation("zone:c"), pod_on("a2", true)));
  EXPECT_FALSE(allows(isolation("zone:c"), pod_on("c2", true)));
}

}  // namespace
}  // namespace zq
