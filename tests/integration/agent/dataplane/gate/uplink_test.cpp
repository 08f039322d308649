// Tests how the gate's devices are found, and the monitor that watches them.
#include "agent/dataplane/gate/uplink.h"

#include <poll.h>

#include "agent/dataplane/gate/monitor.h"
#include "agent/dataplane/netlink/routes.h"
#include "tests/integration/agent/dataplane/gate/foreign.h"

namespace zq::test {
namespace {

std::vector<std::string> resolve(const TestNetns& netns, const std::vector<std::string>& peers) {
  std::vector<IpAddress> addresses;
  for (const std::string& peer : peers) addresses.push_back(value_of(IpAddress::parse(peer)));
  std::vector<std::string> names;
  for (const Uplink& uplink : netns.run([&] { return value_of(resolve_uplinks(addresses)); })) {
    EXPECT_EQ(uplink.index, netns.device_index(uplink.device));
    names.push_back(uplink.device);
  }
  return names;
}

TEST(Uplinks, EveryNicOnceAPeerCanBeReached) {
  const TwoNodes nodes;
  const TestNetns c;
  connect_veth(nodes.a, "side0", c, "up0");
  add_address(nodes.a, "side0", "10.67.0.1/24");
  using testing::ElementsAre;
  using testing::IsEmpty;
  EXPECT_THAT(resolve(nodes.a, {TwoNodes::kB4}), ElementsAre("up0", "side0"));
  EXPECT_THAT(resolve(nodes.a, {TwoNodes::kB6, "10.99.0.1"}), ElementsAre("up0", "side0"));
  EXPECT_THAT(resolve(nodes.a, {TwoNodes::kA4, TwoNodes::kA6, "127.0.0.1", "::1"}), IsEmpty())
      << "one's own addresses need no uplink";
  EXPECT_THAT(resolve(nodes.a, {"10.99.0.1", "fd66:99::1"}), IsEmpty()) << "unreachable";
  nodes.a.ip("route add unreachable 10.72.0.0/16");
  nodes.a.ip("route add blackhole 10.73.0.0/16");
  nodes.a.ip("route add prohibit 10.74.0.0/16");
  nodes.a.ip("-6 route add unreachable fd66:72::/32");
  nodes.a.ip("-6 route add blackhole fd66:73::/32");
  EXPECT_THAT(resolve(nodes.a, {"10.72.0.1", "10.73.0.1", "10.74.0.1", "fd66:72::1", "fd66:73::1"}), IsEmpty());
}

TEST(Uplinks, NeverADeviceAndItsLowerDevice) {
  const TwoNodes nodes;
  nodes.a.ip("link add link up0 name mac0 type macvlan mode bridge");
  nodes.a.ip("link set mac0 up");
  add_address(nodes.a, "mac0", "10.67.0.1/24");
  using testing::ElementsAre;
  EXPECT_THAT(resolve(nodes.a, {"10.67.0.2"}), ElementsAre("up0"));
  EXPECT_THAT(resolve(nodes.a, {"10.67.0.2", TwoNodes::kB4}), ElementsAre("up0"));
}

TEST(Routes, NameEveryDeviceThatTheyUse) {
  const TwoNodes nodes;
  const TestNetns c;
  connect_veth(nodes.a, "side0", c, "up0");
  add_address(nodes.a, "side0", "10.67.0.1/24");
  nodes.a.ip("route add 10.70.0.1 via 10.67.0.2 table 100");
  nodes.a.ip("route add 10.71.0.0/16 nexthop via 10.66.0.2 nexthop dev side0");
  const unsigned up = nodes.a.device_index("up0");
  const unsigned side = nodes.a.device_index("side0");
  auto socket = nodes.a.run([] { return value_of(NetlinkSocket::open()); });
  const auto ways = [&](const char* address) {
    return value_of(find_ways(socket, value_of(IpAddress::parse(address))));
  };
  using testing::UnorderedElementsAre;
  EXPECT_THAT(ways("10.71.0.1"), UnorderedElementsAre(up, side));
  EXPECT_THAT(ways("10.67.0.9"), UnorderedElementsAre(side));
  EXPECT_THAT(ways(TwoNodes::kA4), testing::IsEmpty());
  std::vector<std::tuple<unsigned, bool, bool>> listed;
  for (const Route& route : value_of(list_routes(socket))) {
    listed.emplace_back(route.device, route.gateway, route.one_host);
  }
  EXPECT_THAT(listed, UnorderedElementsAre(std::tuple(up, false, false), std::tuple(up, false, false),  // subnets
                                           std::tuple(side, false, false), std::tuple(side, true, true),
                                           std::tuple(up, true, false), std::tuple(side, false, false)));
}

TEST(Routes, GroupOnlyAddressesThatNoRouteOrRuleSeparates) {
  const TwoNodes nodes;
  for (const char* const command : {"route add default via 10.66.0.2", "route add 10.70.0.0/16 via 10.66.0.3",
                                    "route add blackhole 10.70.1.0/24", "route add 10.70.2.2 dev up0 table 1000",
                                    "rule add to 10.70.3.0/24 table 1000", "-6 rule add to fd66:70::/32 prohibit"}) {
    nodes.a.ip(command);
  }
  const std::vector<std::vector<const char*>> alike{{"10.69.0.1", "10.71.0.1"},
                                                    {"10.70.0.1", "10.70.2.1", "10.70.4.1"},
                                                    {"10.70.1.1", "10.70.1.9"},
                                                    {"10.70.2.2"},
                                                    {"10.70.3.1", "10.70.3.9"},
                                                    {TwoNodes::kA4},
                                                    {"fd66:70::1"},
                                                    {"fd66:69::1", "fd66:71::1"}};
  std::set<IpAddress> all;
  std::vector<std::set<IpAddress>> expected;
  for (const auto& texts : alike) {
    std::set<IpAddress>& group = expected.emplace_back();
    for (const char* const text : texts) group.insert(value_of(IpAddress::parse(text)));
    all.insert(group.begin(), group.end());
  }
  auto socket = nodes.a.run([] { return value_of(NetlinkSocket::open()); });
  EXPECT_THAT(value_of(group_by_routes(socket, all)), testing::UnorderedElementsAreArray(expected));
}

TEST(Gateways, AreFoundInEveryFormOfRoute) {
  const TwoNodes nodes;
  shell("ip netns exec " + nodes.a.name() + " sh -c 'echo 0 >/proc/sys/net/ipv4/nexthop_compat_mode'");
  for (const char* const command :
       {"route add 10.70.0.0/16 via 10.66.0.3 table 1000", "route add 10.70.0.0/16 via 10.66.0.4 table 1000 metric 9",
        "route add 10.70.1.0/24 dev up0 table 1000", "nexthop add id 2 via 10.66.0.5 dev up0",
        "nexthop add id 3 via 10.66.0.6 dev up0", "nexthop add id 1 group 2/3", "route add 10.71.0.1 nhid 1",
        "route add 10.72.0.1 via inet6 fd66::7 dev up0"}) {
    nodes.a.ip(command);
  }
  auto socket = nodes.a.run([] { return value_of(NetlinkSocket::open()); });
  const auto gateways_to = [&](const char* text) {
    const IpAddress destination = value_of(IpAddress::parse(text));
    const GatewaysByAddress found = value_of(find_gateways(socket, {destination}, {}));
    std::vector<std::string> names;
    for (const IpAddress& gateway : found.at(destination)) names.push_back(gateway.to_string());
    return names;
  };
  EXPECT_THAT(gateways_to("10.70.0.1"), testing::ElementsAre("10.66.0.3"));
  EXPECT_THAT(gateways_to("10.70.1.1"), testing::IsEmpty());
  EXPECT_THAT(gateways_to("10.71.0.1"), testing::ElementsAre("10.66.0.5", "10.66.0.6"));
  EXPECT_THAT(gateways_to("10.72.0.1"), testing::ElementsAre("fd66::7"));
}

TEST(TimedUplinks, ManyPeersTakeNoTime) {
  const TwoNodes nodes;
  nodes.a.ip("route add default via 10.66.0.2");
  std::vector<IpAddress> peers;
  for (std::uint32_t i = 0; i < 5000; ++i) peers.push_back(IpAddress::from_v4(0x0a420000U + i * 2));
  const MonoTime begun = mono_now();
  const auto uplinks = nodes.a.run([&] { return value_of(resolve_uplinks(peers)); });
  ASSERT_EQ(uplinks.size(), 1U);
  EXPECT_EQ(uplinks.front().device, "up0");
  EXPECT_LT(mono_now() - begun, 5s);
}

// Waits until the monitor's descriptor is readable, and reads its messages.
bool change_within(FilterMonitor& monitor, std::chrono::milliseconds deadline) {
  const MonoTime end = mono_now() + deadline;
  while (mono_now() < end) {
    pollfd waits{monitor.fd(), POLLIN, 0};
    if (::poll(&waits, 1, 20) == 1 && value_of(monitor.relevant_change())) return true;
  }
  return false;
}

TEST(Monitor, NoticesChangesOfItsDevicesOnly) {
  const TwoNodes nodes;
  const TestNetns c;
  connect_veth(nodes.a, "side0", c, "up0");
  const Gate gate = nodes.attach(nodes.config_of_filter());
  auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
  // The kernel may still be telling about the devices' coming up.
  (void)change_within(monitor, 200ms);
  nodes.a.tc("qdisc add dev side0 clsact");
  nodes.a.tc("filter add dev side0 ingress protocol ip prio 1 u32 match ip dport 9 0xffff");
  EXPECT_FALSE(change_within(monitor, 100ms)) << "not a device of ours";
  nodes.a.tc("filter add dev up0 ingress protocol ip prio 9 u32 match ip dport 9 0xffff");
  EXPECT_TRUE(change_within(monitor, 2s));
  EXPECT_FALSE(value_of(monitor.relevant_change())) << "reported once";
  nodes.a.tc("filter del dev up0 egress pref 1");
  EXPECT_TRUE(change_within(monitor, 2s));
  nodes.a.ip("link set up0 mtu 1400");
  EXPECT_TRUE(change_within(monitor, 2s));
  nodes.a.ip("link del up0");
  EXPECT_TRUE(change_within(monitor, 2s));
}

std::vector<std::string> seen(FilterMonitor& monitor) {
  (void)value_of(monitor.relevant_change());
  return monitor.violations();
}

TEST(Monitor, RemembersAFilterThatCameAheadAndWentAgain) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
  add_foreign_filter(nodes, Direction::kEgress, 7, "behind");
  nodes.a.tc("filter add dev up0 ingress chain 5 protocol ip prio 1 u32 match ip dport 9 0xffff");
  nodes.a.tc("filter del dev up0 ingress chain 5");
  EXPECT_THAT(seen(monitor), testing::IsEmpty()) << "behind us, and in another chain";

  add_foreign_filter(nodes, Direction::kIngress, kGateFilter.priority, "flash");
  nodes.a.tc("filter del dev up0 ingress protocol all pref 1 handle 0x1 bpf");
  EXPECT_THAT(value_of(gate.violations()), testing::IsEmpty()) << "a poll comes too late";
  using testing::HasSubstr;
  const auto both =
      testing::ElementsAre(testing::AllOf(HasSubstr("up0 ingress: filter pref 1"), HasSubstr("'flash' runs before")),
                           testing::AllOf(HasSubstr("up0 ingress: filter pref 1"), HasSubstr("'flash' ran before")));
  EXPECT_THAT(seen(monitor), both);
  EXPECT_THAT(seen(monitor), both) << "not forgotten";
}

TEST(Monitor, AFilterBehindTheGateMayBeReplacedButNotAddedAgain) {
  const TwoNodes nodes;
  const auto put = [&](const std::string& verb) {
    nodes.a.tc("filter " + verb + " dev up0 ingress protocol all pref 1 handle 1 bpf bytecode '1,6 0 0 0'");
  };
  nodes.a.tc("qdisc add dev up0 clsact");
  put("add");
  const Gate gate = nodes.attach(nodes.config_of_filter());
  auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
  put("replace");
  EXPECT_THAT(value_of(gate.violations()), testing::IsEmpty());
  nodes.a.tc("filter del dev up0 ingress protocol all pref 1 handle 1 bpf");
  EXPECT_THAT(seen(monitor), testing::IsEmpty());
  put("add");
  EXPECT_THAT(seen(monitor), testing::ElementsAre(testing::HasSubstr("runs before the gate")));
  EXPECT_THAT(value_of(gate.violations()), testing::SizeIs(1));
}

TEST(Monitor, RemembersThatAFilterOfTheGateWent) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
  nodes.a.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    const Uplink uplink = nodes.config().uplinks.front();
    ASSERT_TRUE(value_of(remove_filter(socket, {uplink, Direction::kEgress}, kGateFilter)));
    const UniqueFd impostor = foreign_program(BPF_PROG_TYPE_SCHED_CLS, "impostor", -1);
    check(add_gate_filter(socket, {uplink, Direction::kEgress}, impostor.get()));
  });
  nodes.a.tc("filter del dev up0 ingress pref 1");  // the notice names the priority alone
  EXPECT_THAT(seen(monitor), testing::ElementsAre("up0 egress: the gate's filter is gone",
                                                  "up0 egress: the gate's filter was replaced",
                                                  "up0 ingress: the gate's filter is gone"));
}

// Open after attach, closed before detach: see FilterMonitor.
TEST(Monitor, TheGateItselfIsNoViolation) {
  const TwoNodes nodes;
  for (int i = 0; i < 3; ++i) {
    Gate gate = nodes.attach(nodes.config_of_filter());
    auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
    ASSERT_TRUE(value_of(gate.renew_lease(30s)));
    check(gate.load(cut(1)));
    check(gate.load({}));
    EXPECT_THAT(seen(monitor), testing::IsEmpty());
    check(gate.detach());
  }
}

TEST(Monitor, LostNoticesCountAsAChange) {
  const TwoNodes nodes;
  const TestNetns c;
  connect_veth(nodes.a, "side0", c, "up0");
  auto monitor = nodes.a.run([&] { return value_of(FilterMonitor::open(nodes.config().uplinks, true)); });
  (void)change_within(monitor, 200ms);
  const int little = 1;
  ASSERT_EQ(::setsockopt(monitor.fd(), SOL_SOCKET, SO_RCVBUF, &little, sizeof little), 0);
  std::string batch;
  for (int i = 0; i < 40; ++i) batch += fmt::format("link set side0 mtu {}\n", 1300 + i);
  nodes.a.run([&] { shell("printf '" + batch + "' | ip -batch -"); });
  EXPECT_TRUE(value_of(monitor.relevant_change()));
  EXPECT_FALSE(value_of(monitor.relevant_change()));
}

}  // namespace
}  // namespace zq::test
