// Packets that reach other nodes indirectly: in tunnels, through hubs, by a neighbour that is a gateway.
#include <map>

#include "agent/base/flow.h"
#include "agent/dataplane/gate/container_ports.h"
#include "tests/support/placed_gate.h"
#include "tests/support/sockets.h"
#include "tests/support/virtual_nic.h"

namespace zq::test {
namespace {

constexpr const char* kInnerA = "10.67.0.1";
constexpr const char* kInnerB = "10.67.0.2";

// Impairs what is sent to the group from now on.
FaultSchedule impair_sent(std::uint32_t group, const Impairment& impairment, const Scope& scope = {}) {
  const Nanos now = since_boot();
  const FaultSegment segment{.window = {now, now + 60s}, .scope = scope, .treatment = Treatment::kImpair};
  return {{{kEgress, group, {segment}}}, {impairment}};
}
// Loses nothing, but is counted.
Impairment harmless() {
  Impairment impairment;
  impairment.duplicate = 1e-9;
  return impairment;
}

// Two nodes with a VXLAN on a port of its own.
struct Overlay : TwoNodes {
  Overlay() {
    for (const auto& [node, own, other] : {std::tuple(&a, kInnerA, kB4), std::tuple(&b, kInnerB, kA4)}) {
      shell(fmt::format("ip netns exec {} sysctl -qw net.ipv6.conf.default.disable_ipv6=1", node->name()));
      node->ip(fmt::format("link add vx0 type vxlan id 42 remote {} dstport 7777", other));
      node->ip("link set vx0 up mtu 4000");  // envelopes may come in fragments
      add_address(*node, "vx0", fmt::format("{}/24", own));
    }
  }
};

TEST(Tunnels, DroppedFlowsAreThoseInside) {
  const Overlay nodes;
  Gate gate = nodes.attach();
  const OutgoingFlows drops = value_of(gate.outgoing_flows());
  const UdpSocket client(nodes.a, kInnerA, 7000), server(nodes.b, kInnerB, 53);
  ASSERT_EQ(client.send(kInnerB, 53), 0);
  ASSERT_TRUE(server.receive());
  EXPECT_TRUE(value_of(drops.take()).empty());

  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut(1)));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(client.send(kInnerB, 53), 0);
  const std::vector<OutgoingFlow> flows = value_of(drops.take());
  ASSERT_EQ(flows.size(), 1U);
  EXPECT_EQ(flows[0].flow.second.address.to_string(), kInnerB);
  EXPECT_EQ(flows[0].flow.second.port, 53);
  EXPECT_EQ(flows[0].dropped, 3U);
  EXPECT_TRUE(value_of(drops.take()).empty());
}

TEST(Tunnels, AGrayFailureTakesTheConnectionsInside) {
  constexpr std::uint16_t kServerPort = 7000;
  constexpr double kShare = 0.8;
  const Overlay nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  Impairment gray;
  gray.gray = kShare;
  check(gate.load(impair_sent(1, gray)));  // ARP has to pass it
  const UdpSocket server(nodes.b, kInnerB, kServerPort);
  for (const std::size_t size : {1U, 3000U}) {
    for (std::uint16_t port = 20'000; port < 20'040; ++port) {
      const Flow flow{{prefix(kInnerA).address(), port}, {prefix(kInnerB).address(), kServerPort}, IPPROTO_UDP};
      const bool is_taken = is_gray(flow_number(flow, 0), kShare);
      ASSERT_EQ(UdpSocket(nodes.a, kInnerA, port).send(kInnerB, kServerPort, std::string(size, 'x')), 0);
      if (!is_taken) {
        EXPECT_TRUE(server.receive()) << size << " bytes from " << port;
      }
    }
    EXPECT_FALSE(server.receive(100ms)) << size;
  }
}

TEST(Tunnels, AGrayFailureTakesOneOpenConnectionInside) {
  const Overlay nodes;
  Gate gate = nodes.attach();
  const UniqueFd server = listening_socket(nodes.b, kInnerB, 7000);
  const TcpConnection first(nodes.a, server), second(nodes.a, server);
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  Impairment gray;
  gray.gray = 1e-9;
  check(gate.load(impair_sent(1, gray)));
  EXPECT_FALSE(first.carries(100ms));
  EXPECT_TRUE(second.carries());
  EXPECT_TRUE(TcpConnection(nodes.a, server).carries());
}

TEST(Tunnels, ThroughAHubAreCutByWhoIsInside) {
  const Overlay nodes;  // to the gate the far end is no node
  PlacedGate gate(nodes.a, {TwoNodes::kA4, kInnerA}, {kInnerB});
  EXPECT_THAT(gate.devices(), testing::ElementsAre("up0"));
  EXPECT_EQ(gate.exchange(nodes.a, kInnerA, nodes.b, kInnerB), (Passed{5, 5}));
  check((*gate).load(cut(1)));
  ASSERT_TRUE(value_of((*gate).renew_lease(60s)));
  const UdpSocket here(nodes.a, kInnerA, 7001), there(nodes.b, kInnerB, 7001);
  EXPECT_EQ(here.send(kInnerB, 7001), 0);
  EXPECT_EQ(there.send(kInnerA, 7001), 0);
  EXPECT_FALSE(there.receive(100ms));
  EXPECT_FALSE(here.receive(100ms));

  add_address(nodes.a, "vx0", "10.67.0.9/24");
  EXPECT_EQ(UdpSocket(nodes.a, "10.67.0.9", 7001).send(kInnerB, 7001), 0);
  EXPECT_TRUE(there.receive()) << "an unrelated network, in which one address is the same";
}

// Two nodes with a tunnel of which their NICs see nothing.
struct Hidden : TwoNodes {
  VirtualNic vpn{a, "vpn0", b, "vpn0"};
  Gate gate = attach(with_inner());

  explicit Hidden(bool is_probed) {
    add_address(a, "vpn0", fmt::format("{}/24", kInnerA));
    add_address(b, "vpn0", fmt::format("{}/24", kInnerB));
    a.run([&] { check(gate.add_backstop({{"vpn0", a.device_index("vpn0")}, is_probed})); });
    EXPECT_TRUE(value_of(gate.renew_lease(60s)));
  }
  [[nodiscard]] GateConfig with_inner() const {
    GateConfig all = config();
    all.address_map.insert(all.address_map.end(), {{prefix(kInnerA), 0}, {prefix(kInnerB), 1}});
    return all;
  }
  [[nodiscard]] bool passes(std::uint16_t port, std::chrono::milliseconds within) const {
    const UdpSocket there(b, kInnerB, port);
    EXPECT_EQ(UdpSocket(a, kInnerA, 20'000).send(kInnerB, port), 0);
    return there.receive(within);
  }
  [[nodiscard]] std::uint64_t in_doubt() const { return value_of(gate.unattributed()).back().tunnelled_packets; }
};

TEST(Backstops, DropByPortsAndOnlyUnderTheLease) {
  Hidden nodes(/*is_probed=*/false);
  FaultSchedule schedule = cut(1);
  for (ScheduleEntry& entry : schedule.entries) entry.segments.front().scope.ports = {{7000, 7000}};
  check(nodes.gate.load(schedule));
  EXPECT_TRUE(nodes.passes(7001, 5s));
  EXPECT_FALSE(nodes.passes(7000, 100ms));
  EXPECT_EQ(evidence(nodes.gate, kEgress, 1).dropped_packets, 1);
  check(nodes.gate.end_lease());
  EXPECT_TRUE(nodes.passes(7000, 5s));
}

TEST(Backstops, CountWhatNoProbeShowsToBeImpaired) {
  Scope port;
  port.ports = {{7000, 7000}};
  for (const bool is_probed : {false, true}) {
    Hidden nodes(is_probed);
    check(nodes.gate.load(impair_sent(1, harmless())));
    EXPECT_TRUE(nodes.passes(7000, 5s));
    EXPECT_EQ(nodes.in_doubt(), is_probed ? 0 : 1);
    check(nodes.gate.load(impair_sent(1, harmless(), port)));
    EXPECT_TRUE(nodes.passes(7000, 5s));
    EXPECT_EQ(nodes.in_doubt(), is_probed ? 1 : 2) << "the NIC does not see the port";
    EXPECT_EQ(evidence(nodes.gate, kEgress, 1).impaired_packets, 0);
  }
}

TEST(Backstops, GoOnTunnelsThatComeLater) {
  const TwoNodes nodes;
  nodes.a.run([&] {
    DeviceWatch watch = value_of(DeviceWatch::open(nodes.config().uplinks));
    nodes.a.ip("tuntap add vpn0 mode tun");
    nodes.a.ip("link set vpn0 up");
    nodes.a.ip("route add 10.67.0.0/24 dev vpn0");
    const DeviceWatch::Fresh fresh = value_of(watch.poll());
    ASSERT_EQ(fresh.backstops.size(), 1U);
    EXPECT_EQ(fresh.backstops.front().tunnel.device, "vpn0");
  });
}

// A neighbour, which is of the node's group, sends to the other node by it.
struct WithNeighbour : TwoNodes {
  static constexpr const char* kNeighbour = "10.68.0.2";
  TestNetns neighbour;

  WithNeighbour() {
    connect_veth(a, "up1", neighbour, "up0");
    add_address(a, "up1", "10.68.0.1/24");
    add_address(neighbour, "up0", "10.68.0.2/24");
    neighbour.ip("route add default via 10.68.0.1");
    b.ip("route add 10.68.0.0/24 via 10.66.0.1");
    shell(fmt::format("ip netns exec {} sysctl -qw net.ipv4.ip_forward=1", a.name()));
  }
  [[nodiscard]] Gate attach_at_both(bool from_outside) const {
    GateConfig all = config();
    all.address_map.push_back({prefix(kNeighbour), 0});
    all.uplinks.push_back({.device = "up1", .index = a.device_index("up1"), .from_outside = from_outside});
    return attach(all);
  }
};

TEST(Gateway, ImpairsWhatItsContainersSendButNotAgainWhatItsNeighboursDo) {
  for (const bool is_node : {true, false}) {
    const WithNeighbour nodes;
    Gate gate = nodes.attach_at_both(is_node);
    ASSERT_TRUE(value_of(gate.renew_lease(60s)));
    check(gate.load(impair_sent(1, harmless())));
    const UdpSocket from(nodes.neighbour, WithNeighbour::kNeighbour, 7001), to(nodes.b, TwoNodes::kB4, 7001);
    EXPECT_EQ(from.send(TwoNodes::kB4, 7001), 0);
    EXPECT_TRUE(to.receive());
    EXPECT_EQ(evidence(gate, kEgress, 1).impaired_packets, is_node ? 0 : 1);
    check(gate.load(cut(1)));
    EXPECT_EQ(from.send(TwoNodes::kB4, 7001), 0);
    EXPECT_FALSE(to.receive(100ms)) << "to drop twice does no harm";
  }
}

TEST(Gateway, TakesForNeighboursOnlyWhoCannotBeItsContainer) {
  const TwoNodes nodes;
  const auto from_outside = [&] {
    return nodes.a.run([&] { return value_of(resolve_uplinks({prefix(TwoNodes::kB4).address()})).at(0).from_outside; });
  };
  EXPECT_TRUE(from_outside());
  nodes.a.ip("link add shim link up0 type macvlan mode bridge");
  EXPECT_FALSE(from_outside()) << "containers with a macvlan reach the node by it";
  nodes.a.ip("link delete shim");
  nodes.a.ip("addr flush dev up0");
  nodes.a.ip("link add br0 type bridge");
  nodes.a.ip("link set up0 master br0");
  nodes.a.ip("link set br0 up");
  add_address(nodes.a, "br0", "10.66.0.1/24");
  EXPECT_FALSE(from_outside()) << "it is a veth like those of containers";
}

TEST(Gateway, TakesNoContainerPortOfAContainerForAWayOut) {
  const Overlay nodes;
  const TestNetns container;
  connect_veth(nodes.a, "pod0", container, "eth0");
  add_address(nodes.a, "pod0", "10.80.1.1/24");
  nodes.a.ip("route add default via 10.66.0.2");
  const auto uplinks = nodes.a.run(
      [] { return value_of(resolve_uplinks({prefix(TwoNodes::kB4).address(), prefix(kInnerB).address()})); });
  std::map<std::string, bool> from_outside;
  for (const Uplink& uplink : uplinks) from_outside[uplink.device] = uplink.from_outside;
  EXPECT_THAT(from_outside, testing::ElementsAre(testing::Pair("pod0", false), testing::Pair("up0", true)));
}

FaultSchedule cut_pods(std::uint8_t set) {
  FaultSchedule schedule = cut(1);
  for (ScheduleEntry& entry : schedule.entries) entry.segments.front().scope.pod_set = set;
  return schedule;
}

void put_pod(Gate& gate, const char* address, std::uint8_t set) {
  check(gate.change_address_map({.put = {}, .gone = {}, .pods = {{prefix(address).address(), pod_set_bit(set)}}}));
}

TEST(PodSets, AFaultFollowsTheAddressesOfItsSetAtEitherEnd) {
  const Overlay nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut_pods(2)));
  for (const auto& [own, peer] : {std::pair<const char*, const char*>(kInnerA, kInnerB),
                                  {TwoNodes::kA4, TwoNodes::kB4},
                                  {TwoNodes::kA6, TwoNodes::kB6}}) {
    const UdpSocket here(nodes.a, own, 7000), there(nodes.b, peer, 7000);
    for (const auto& [pod, set, passes] : {std::tuple<const char*, std::uint8_t, bool>(own, 1, true),
                                           {own, 2, false},
                                           {peer, 2, false},
                                           {"10.67.0.9", 2, true}}) {
      put_pod(gate, pod, set);
      ASSERT_EQ(here.send(peer, 7000), 0);
      ASSERT_EQ(there.send(own, 7000), 0);
      EXPECT_EQ(bool{there.receive(passes ? 5000ms : 100ms)}, passes) << pod;
      EXPECT_EQ(bool{here.receive(passes ? 5000ms : 100ms)}, passes) << pod;
    }
  }
}

TEST(PodSets, APodIsLateOnlyIfItsPacketsPassedBefore) {
  const Overlay nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut_pods(1)));
  const UdpSocket here(nodes.a, kInnerA, 7000), there(nodes.b, kInnerB, 7000);
  put_pod(gate, kInnerA, 1);
  ASSERT_EQ(here.send(kInnerB, 7000), 0);
  ASSERT_TRUE(wait_until([&] { return counter(gate, kEgress, 1).dropped_packets > 0; }));
  EXPECT_THAT(value_of(gate.late_pods()), testing::IsEmpty());
  check(gate.change_address_map({}));
  ASSERT_EQ(here.send(kInnerB, 7000), 0);
  ASSERT_TRUE(there.receive());
  EXPECT_THAT(value_of(gate.late_pods()), testing::IsEmpty());
  put_pod(gate, kInnerA, 1);
  EXPECT_THAT(value_of(gate.late_pods()), testing::ElementsAre(prefix(kInnerA).address()));
}

TEST(PodSets, EncryptedPacketsCountAsHidden) {
  constexpr std::uint16_t kEspInUdp = 4500;
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut_pods(1)));
  for (const std::uint16_t port : {std::uint16_t{7000}, kEspInUdp}) {
    const UdpSocket there(nodes.b, TwoNodes::kB4, port);
    ASSERT_EQ(UdpSocket(nodes.a, TwoNodes::kA4, port).send(TwoNodes::kB4, port), 0);
    ASSERT_TRUE(there.receive());
    EXPECT_EQ(value_of(gate.unattributed()).front().hidden_packets, port == kEspInUdp ? 1U : 0U);
  }
}

}  // namespace
}  // namespace zq::test
