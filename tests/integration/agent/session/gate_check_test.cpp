// Tests that a fault is refused if path probes show that packets do not pass the gate exactly once.
#include "agent/api/address_map_codec.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/virtual_nic.h"

namespace zq::test {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t kManyProbes = 100;

// Waits until the node has received so many more probes of the other, and loads a partition between them.
Answer<zonequake::LoadReply> cut_after_probes(Fleet& fleet, std::uint64_t more) {
  const auto heard = [&] { return received_from(fleet[0].paths(fleet.run()).reply, "n1"); };
  const std::uint64_t wanted = heard() + more;
  EXPECT_TRUE(wait_until([&] { return heard() >= wanted; }, 30s));
  const MonoTime now = mono_now();
  return fleet[0].load(fleet.cut_request({1}, now + 60s, now + 61s));
}

TEST(GateCheck, ProbesThatPassTheGateOnceLetARunBegin) {
  Fleet fleet(2);
  fleet.arm();
  const auto answer = cut_after_probes(fleet, kManyProbes);
  EXPECT_TRUE(answer.status.ok()) << answer.status.error_message();
}

TEST(GateCheck, ProbesThatAFirewallSendsBackThroughTheNodeAreRefused) {
  Fleet fleet(2);
  const TestNetns& node = fleet[0].netns();
  const TestNetns firewall;
  node.ip("link add br0 type bridge");
  node.ip("addr flush dev up0");
  node.ip("link set up0 master br0");
  node.ip("link set br0 up");
  add_address(node, "br0", fleet[0].v4() + "/24");
  add_address(node, "br0", fleet[0].v6() + "/64");
  connect_veth(node, "fw0", firewall, "in");
  connect_veth(node, "fw1", firewall, "out");
  node.ip("link set fw1 master br0");
  add_address(node, "fw0", "10.68.0.1/24");
  add_address(firewall, "in", "10.68.0.2/24");
  add_address(firewall, "out", "10.66.0.200/24");
  shell(
      fmt::format("ip netns exec {} sysctl -qw net.ipv4.ip_forward=1 "
                  "net.ipv4.conf.all.rp_filter=2",
                  firewall.name()));
  node.ip(fmt::format("route add {} via 10.68.0.2 src {}", fleet[1].v4(), fleet[0].v4()));
  fleet.arm();
  const auto answer = cut_after_probes(fleet, kManyProbes);
  EXPECT_EQ(answer.code(), kPrecondition);
  EXPECT_THAT(answer.status.error_message(),
              HasSubstr("path probes to n1 (10.66.0.2) pass the gate twice, on up0 and on fw0"));
}

// The second node is a container on the first, whose bridge joins it to a real NIC (here: a tunnel that was made
// elsewhere and moved in) and so to the third.
struct MachineWithContainer {
  Fleet fleet{3};
  TestNetns outside, away;

  MachineWithContainer() {
    const TestNetns& machine = fleet[0].netns();
    connect_veth(outside, "under", away, "under");
    add_address(outside, "under", "10.99.0.1/24");
    add_address(away, "under", "10.99.0.2/24");
    const auto add_tunnel = [](const TestNetns& netns, const char* name, const char* far) {
      netns.ip(fmt::format("link add {} type vxlan id 7 remote {} dstport 4789 dev under", name, far));
    };
    add_tunnel(outside, "nic0", "10.99.0.2");
    add_tunnel(away, "nic1", "10.99.0.1");
    outside.ip("link set nic0 netns " + machine.name());
    machine.ip("link add br0 type bridge");
    machine.ip("link del up0");
    machine.ip("link set nic0 master br0");
    for (const char* device : {"br0", "nic0"}) machine.ip(fmt::format("link set {} up", device));
    give_addresses(fleet[0], "br0");
    connect(fleet[1], machine, "hosted1");
    away.ip("link add br0 type bridge");
    connect(fleet[2], away, "port2");
    away.ip("link set nic1 master br0");
    for (const char* device : {"br0", "nic1"}) away.ip(fmt::format("link set {} up", device));
  }

  static void give_addresses(const Node& node, const std::string& device) {
    for (const std::string& address : {node.v4() + "/24", node.v6() + "/64"}) {
      add_address(node.netns(), device, address);
    }
  }
  // Replaces the node's only NIC by one whose other end is a port of the bridge.
  static void connect(const Node& node, const TestNetns& to, const std::string& port) {
    node.netns().ip("link del up0");
    connect_veth(node.netns(), "up0", to, port);
    to.ip("link set " + port + " master br0");
    give_addresses(node, "up0");
  }
  // Partitions the container from its machine, using only the machine's gate.
  void cut() {
    const MonoTime now = mono_now();
    const auto answer = fleet[0].load(fleet.cut_request({1}, now, now + 60s));
    if (!answer.status.ok()) throw std::runtime_error(answer.status.error_message());
  }
};

TEST(GateCheck, ANodeThatIsAContainerOfAnotherIsCutFromIt) {
  MachineWithContainer at;
  at.fleet.arm({.unprobed = "n1"});
  const auto answer = cut_after_probes(at.fleet, kManyProbes);
  ASSERT_TRUE(answer.status.ok()) << answer.status.error_message();
  at.cut();
  EXPECT_TRUE(Flow(at.fleet[0], at.fleet[1]).is_cut(200ms)) << "by the machine's gate alone";
  EXPECT_TRUE(Flow(at.fleet[0], at.fleet[2]).to_b(5s));
  EXPECT_TRUE(Flow(at.fleet[1], at.fleet[2]).to_b(5s));
}

TEST(GateCheck, AContainerThatComesBackByANewContainerPortIsStillCutOff) {
  MachineWithContainer at;
  at.fleet.arm({.unprobed = "n1"});
  at.cut();
  ASSERT_TRUE(Flow(at.fleet[0], at.fleet[1]).is_cut(200ms));
  at.connect(at.fleet[1], at.fleet[0].netns(), "hosted9");
  EXPECT_TRUE(Flow(at.fleet[1], at.fleet[2]).to_b(5s)) << "it is back";
  EXPECT_TRUE(wait_until([&] { return Flow(at.fleet[0], at.fleet[1]).is_cut(200ms); }, 10s));
  EXPECT_THAT(at.fleet[0].log(), HasSubstr("the gate is on hosted9"));
  EXPECT_EQ(at.fleet.heart(0).violations(), "");
  const auto evidence = at.fleet[0].evidence(at.fleet.run());
  EXPECT_TRUE(evidence.status.ok()) << evidence.status.error_message();
}

// A machine and its container must not share a group, since the machine's gate would treat again what
// the container's own gate has treated. The controller learns of them from this description.
TEST(Describe, ReportsANodeThatIsAVirtualMachineHere) {
  MachineWithContainer at;
  const TestNetns& machine = at.fleet[0].netns();
  const auto containers = [&] {
    std::vector<std::string> found;
    const auto reply = at.fleet[0].describe({at.fleet[1].v4(), at.fleet[2].v4()}).reply;
    for (const Container& container : value_of(read_inventory(reply.inventory())).containers) {
      if (container.netns != 0) continue;
      for (const auto& [address, device] : container.addresses) {
        found.push_back(address.to_string() + " by " + device);
      }
    }
    return found;
  };
  at.fleet[1].netns().ip("link del up0");
  EXPECT_THAT(containers(), testing::IsEmpty());
  const VirtualNic nic(machine, "tap1", at.fleet[1].netns(), "up0");
  machine.ip("link set tap1 master br0");
  MachineWithContainer::give_addresses(at.fleet[1], "up0");
  EXPECT_THAT(containers(), testing::ElementsAre(at.fleet[1].v4() + " by tap1"));
}

// A second link between the first two nodes, which their agents have not seen, and take for a container's.
void add_late_link(Fleet& fleet) {
  const TestNetns& a = fleet[0].netns();
  const TestNetns& b = fleet[1].netns();
  connect_veth(a, "late0", b, "late0");
  shell(fmt::format("ip netns exec {} sysctl -qw net.ipv4.conf.all.rp_filter=2", b.name()));
  a.ip("addr add 10.67.0.1 peer 10.67.0.2 dev late0");
  b.ip("addr add 10.67.0.2 peer 10.67.0.1 dev late0");
}

TEST(GateCheck, ProbesThatPassTheGateByAreRefused) {
  Fleet fleet(2);
  fleet.arm();
  add_late_link(fleet);
  // The rule holds only for some ports, so that a check of the routes does not find it.
  const TestNetns& node = fleet[0].netns();
  node.ip(fmt::format("route add {} via 10.67.0.2 table 100", fleet[1].v4()));
  node.ip(fmt::format("rule add from {} ipproto udp sport 1-65534 table 100", fleet[0].v4()));
  const std::uint64_t before = received_from(fleet[1].paths(fleet.run()).reply, "n0");
  const auto answer = cut_after_probes(fleet, 3 * before + kManyProbes);
  EXPECT_EQ(answer.code(), kPrecondition);
  EXPECT_THAT(answer.status.error_message(), HasSubstr("path probes to n1 (10.66.0.2) do not pass the gate on up0"));
}

TEST(RouteWatch, AWayThatMovesPastTheGateEndsTheFault) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  add_late_link(fleet);
  std::this_thread::sleep_for(1s);
  EXPECT_EQ(fleet.heart(0).violations(), "") << "no peer is reached by it yet";
  fleet[0].netns().ip(fmt::format("route add {} via 10.67.0.2", fleet[1].v4()));
  EXPECT_TRUE(wait_until([&] { return !fleet.heart(0).violations().empty(); }, 10s));
  EXPECT_EQ(fleet.heart(0).violations(), "the route to n1 (10.66.0.2) moved to late0, which has no packet filter");
}

// As clouds plug in NICs for the addresses of new containers.
TEST(DeviceWatch, ANicThatComesDuringAFaultIsCutAsWell) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const TestNetns& node = fleet[0].netns();
  fleet.core().ip("link add nic0 link br0 type macvlan mode bridge");
  fleet.core().ip("link set nic0 netns " + node.name());
  node.ip("link set nic0 up");
  add_address(node, "nic0", "10.66.0.100/32");
  node.ip("route add 10.66.0.0/24 dev nic0 src 10.66.0.100 table 100");
  node.ip("rule add from 10.66.0.100 table 100");
  const UdpSocket from(node, "10.66.0.100", 7001), to(fleet[1].netns(), fleet[1].v4(), 7001);
  const auto arrives = [&] {
    EXPECT_EQ(from.send(fleet[1].v4(), 7001), 0);
    return to.receive(100ms);
  };
  EXPECT_TRUE(wait_until([&] { return !arrives(); }));
  EXPECT_FALSE(arrives());
  node.ip("link delete nic0");
  EXPECT_FALSE(wait_until([&] { return !fleet.heart(0).violations().empty(); }, 1s)) << fleet.heart(0).violations();
}

TEST(DeviceWatch, ASecondVethOfAContainerIsCutAsWell) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const TestNetns& node = fleet[0].netns();
  connect_veth(node, "up1", fleet.core(), "late1");
  fleet.core().ip("link set late1 master br0");
  add_address(node, "up1", "10.66.0.100/24");
  node.ip("route add 10.66.0.0/24 dev up1 table 100");
  node.ip("rule add from 10.66.0.100 table 100");
  ASSERT_TRUE(wait_until([&] { return fleet[0].log().find("the gate is on up1") != std::string::npos; }));
  const UdpSocket from(node, "10.66.0.100", 7001), to(fleet[1].netns(), fleet[1].v4(), 7001);
  EXPECT_EQ(from.send(fleet[1].v4(), 7001), 0);
  EXPECT_FALSE(to.receive(300ms));
  EXPECT_EQ(fleet.heart(0).violations(), "");
}

// The NICs see nothing of it, as little as of a VPN through a hub.
TEST(Backstops, BlockATunnelWithAnUnknownRemoteEnd) {
  Fleet fleet(2);
  const VirtualNic vpn(fleet[0].netns(), "vpn0", fleet[1].netns(), "vpn0");
  for (std::size_t i = 0; i < 2; ++i) {
    fleet[i].netns().ip(fmt::format("route add {} dev vpn0 src {}", fleet[1 - i].v4(), fleet[i].v4()));
  }
  fleet.arm();
  ASSERT_TRUE(Flow(fleet[0], fleet[1]).to_b(5s));
  const MonoTime now = mono_now();
  ASSERT_EQ(fleet[0].load(fleet.cut_request({1}, now, now + 60s)).code(), kOk);
  EXPECT_TRUE(Flow(fleet[0], fleet[1]).is_cut(200ms));
  ASSERT_EQ(fleet[0].heal(fleet.run()).code(), kOk);
  EXPECT_TRUE(Flow(fleet[0], fleet[1]).to_a(5s));
  EXPECT_EQ(fleet[0].disarm(fleet.run()).code(), kOk);
}

TEST(RouteWatch, AWayThatMovesAfterTheHealTouchesNoFault) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  add_late_link(fleet);
  ASSERT_EQ(fleet[0].heal(fleet.run()).code(), kOk);
  fleet[0].netns().ip(fmt::format("route add {} via 10.67.0.2", fleet[1].v4()));
  EXPECT_FALSE(wait_until([&] { return !fleet.heart(0).violations().empty(); }, 1500ms)) << fleet.heart(0).violations();
}

TEST(RouteWatch, ARuleThatSendsOneSourcePastTheGateEndsTheFault) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  add_late_link(fleet);
  const TestNetns& node = fleet[0].netns();
  node.ip(fmt::format("route add {} via 10.67.0.2 table 100", fleet[1].v4()));
  node.ip(fmt::format("rule add from {} table 100", fleet[0].v4()));
  EXPECT_TRUE(wait_until([&] { return !fleet.heart(0).violations().empty(); }, 10s));
  EXPECT_EQ(fleet.heart(0).violations(), "the route to n1 (10.66.0.2) moved to late0, which has no packet filter");
}

}  // namespace
}  // namespace zq::test
