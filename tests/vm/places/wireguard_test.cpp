// WireGuard sends to wherever a peer was heard from last: directly, or by a relay that is no node.
#include <algorithm>

#include "tests/unit/controller/plan/plan_builder.h"
#include "tests/vm/places/agents.h"
#include "tests/vm/places/topologies.h"

namespace zq::test {
namespace {

using testing::HasSubstr;

constexpr const char* kUndeclaredPeer = "10.66.0.77";

struct Tunnelled : Place {
  Tunnelled() { std::ranges::find(topologies(), "Wireguard", &Topology::name)->build(*this); }
  // `peer`: a command that prints its public key.
  void set_peer(const std::string& peer, const std::string& options) const {
    (void)output_of(a, fmt::format("wg set wg0 peer $({}) {}", peer, options));
  }
};

TEST(WireguardEnds, ThatMoveToARelayEndTheFault) {
  const Tunnelled place;
  Agents agents(place, true);
  agents.begin(fault(FaultKind::kPartition, "zone:a", "zone:b"));
  EXPECT_EQ(agents.violations(), "");
  place.set_peer("wg show wg0 peers", fmt::format("endpoint {}:51820", kUndeclaredPeer));
  EXPECT_TRUE(wait_until([&] { return !agents.violations().empty(); }));
  EXPECT_THAT(agents.violations(), HasSubstr("for 10.67.0.2 on wg0 changed to 10.66.0.77, which is not a node"));
}

TEST(WireguardEnds, OfWhichOnlySomeAreNodesAreRefused) {
  Tunnelled place;
  place.addresses_b.emplace_back("10.67.0.3");
  place.set_peer("wg genkey | wg pubkey", fmt::format("allowed-ips 10.67.0.3/32 endpoint {}:51820", kUndeclaredPeer));
  try {
    const Agents agents(place, false);
    FAIL() << "armed";
  } catch (const std::runtime_error& error) {
    EXPECT_THAT(error.what(), HasSubstr("wg0 reaches 10.67.0.2 directly, but 10.67.0.3 through 10.66.0.77"));
  }
}

}  // namespace
}  // namespace zq::test
