// Tests which senders count as containers of the node, and when they count as moved.
#include "agent/session/seen_containers.h"

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::uint32_t kOwn = 0;

struct Seen {
  TwoNodes nodes;
  TestNetns container;
  SeenContainers containers{{{"up0", nodes.a.device_index("up0")}}, {}, kOwn};
  MonoTime now = mono_now();

  Seen() {
    connect_veth(nodes.a, "port", container, "eth0");
    nodes.a.ip("link add br0 type bridge");
    nodes.a.ip("link set br0 up");
    nodes.a.ip("tuntap add tap0 mode tap");
    nodes.a.ip("link set tap0 master br0");
    nodes.a.ip("tuntap add routed mode tap");
    nodes.a.ip("tuntap add vpn mode tun");
  }
  void see(const std::string& address, const std::string& device) {
    const unsigned from = device.empty() ? 0 : nodes.a.device_index(device);
    const Sighting sighting{value_of(IpAddress::parse(address)), now, from};
    nodes.a.run([&] { check(containers.take({sighting})); });
  }
  void settle(std::uint32_t group) { containers.settle({{prefix("10.90.0.2"), group}}, now); }
  [[nodiscard]] std::vector<std::string> reported() const {
    std::vector<std::string> lines;
    for (const SeenAddress& seen : containers.reported()) {
      lines.push_back(seen.address.to_string() + " by " + seen.device);
    }
    return lines;
  }
};

TEST(SeenContainers, AreSendersBehindDevicesThatAreNotUplinks) {
  Seen it;
  it.see("10.90.0.2", "port");
  it.see("10.66.0.50", "tap0");
  it.see("192.0.2.1", "up0");  // routed through the node
  it.see("192.0.2.2", "");     // made here: a translated address, or a proxy
  it.see("10.91.0.2", "routed");
  it.see("10.92.0.2", "vpn");
  it.see("169.254.1.1", "port");
  it.see("0.0.0.0", "tap0");
  it.see("fe80::1", "tap0");
  EXPECT_THAT(it.reported(), ElementsAre("10.66.0.50 by br0", "10.90.0.2 by port", "10.91.0.2 by routed"));
}

TEST(SeenContainers, AreReportedNoMoreWhereTheyHaveGoneUntilTheyAreBack) {
  Seen it;
  it.see("10.90.0.2", "port");
  it.settle(kOwn);
  EXPECT_THAT(it.reported(), ElementsAre("10.90.0.2 by port"));
  it.settle(1);
  EXPECT_THAT(it.reported(), IsEmpty());
  it.see("10.90.0.2", "port");
  EXPECT_THAT(it.reported(), IsEmpty()) << "that packet was sent before";
  it.now += 5s;
  it.see("10.90.0.2", "port");
  EXPECT_THAT(it.reported(), ElementsAre("10.90.0.2 by port"));
  EXPECT_EQ(it.containers.reported().at(0).since, it.now);

  it.settle(kOwn);
  it.settle(1);
  it.now += 10ms;
  it.see("10.90.0.2", "port");
  it.settle(kOwn);
  it.settle(1);
  EXPECT_THAT(it.reported(), ElementsAre("10.90.0.2 by port")) << "it is here and there";
}

}  // namespace
}  // namespace zq::test
