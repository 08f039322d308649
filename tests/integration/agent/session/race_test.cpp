// Tests two controllers that arm the same nodes at the same time.
#include <latch>

#include "controller/fleet/session.h"
#include "experiments/format/cluster/cluster.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/dice.h"

namespace zq::test {
namespace {

constexpr std::size_t kNodes = 3;

// Each controller has the nodes in another order, as their files may have them.
Cluster cluster_of(Fleet& fleet, bool backwards) {
  Cluster cluster;
  for (std::size_t i = 0; i < kNodes; ++i) {
    Node& node = fleet[backwards ? kNodes - 1 - i : i];
    zq::Node& written = cluster.nodes.emplace_back();
    written.name = node.name();
    written.agent = "unix:" + node.socket();
  }
  return cluster;
}

TEST(Race, OneControllerGetsAllNodes) {
  Fleet fleet(kNodes);
  const unsigned rounds = number_from("ZQ_ROUNDS", 5);
  for (unsigned round = 0; round < rounds; ++round) {
    std::array<std::size_t, 2> held{};
    std::latch ready(2);
    std::latch done(2);
    const auto contend = [&](std::size_t controller) {
      const Cluster cluster = cluster_of(fleet, controller == 1);
      std::vector<std::string> addresses;
      std::vector<zonequake::ArmRequest> requests;
      for (const zq::Node& node : cluster.nodes) addresses.push_back(node.agent);
      FleetSession session(cluster, addresses, fmt::format("controller{}", controller));
      for (const NodeDiagnosis& node : session.describe(20s)) EXPECT_EQ(node.error, "");
      for (std::size_t i = 0; i < kNodes; ++i) {
        requests.push_back(fleet.arm_request(fleet[controller == 1 ? kNodes - 1 - i : i]));
        *requests.back().mutable_run() = session.run();
      }
      session.streams().hold();
      ready.arrive_and_wait();
      for (const auto& armed : session.faults().arm({.common = {}, .own = requests}, /*needs_all=*/true, {})) {
        if (armed) ++held[controller];
      }
      done.arrive_and_wait();  // neither disarms while the other is arming
      session.faults().disarm();
    };
    {
      const std::jthread other([&] { contend(1); });
      contend(0);
    }
    EXPECT_EQ(std::max(held[0], held[1]), kNodes) << "round " << round;
    EXPECT_EQ(std::min(held[0], held[1]), 0U) << "round " << round;
  }
}

}  // namespace
}  // namespace zq::test
