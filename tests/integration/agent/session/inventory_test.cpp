// Tests which addresses and containers an agent finds on its node.
#include "agent/session/inventory.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <thread>

#include "tests/support/agent_process.h"
#include "tests/support/capabilities.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;

std::vector<std::string> found(InventoryKeeper& keeper) {
  std::vector<std::string> lines;
  for (const auto& [address, device] : value_of(keeper.poll())->addresses) {
    lines.push_back(address.to_string() + " on " + device);
  }
  return lines;
}

std::vector<std::string> containers(const Inventory& inventory) {
  std::vector<std::string> lines;
  for (const Container& container : inventory.containers) {
    for (const auto& [address, device] : container.addresses) {
      lines.push_back(address.to_string() + " by " + device);
    }
  }
  std::ranges::sort(lines);
  return lines;
}

std::unique_ptr<InventoryKeeper> keeper_in(const TestNetns& netns) {
  return netns.run([] { return value_of(InventoryKeeper::open()); });
}

// A switch for several nodes, in a namespace of its own, as testbeds have it.
struct Switch {
  TestNetns netns;

  Switch() {
    netns.ip("link add br0 type bridge");
    netns.ip("link set br0 up");
  }
  // The node's end is eth0.
  void connect(const TestNetns& node, const std::string& port) const {
    connect_veth(node, "eth0", netns, port);
    netns.ip("link set " + port + " master br0");
  }
};

// Connects a container by its eth0 to the node's `container_port`.
void connect_container(const TestNetns& node, const std::string& container_port, const TestNetns& container,
                       const std::string& address) {
  connect_veth(node, container_port, container, "eth0");
  add_address(container, "eth0", address);
}

// Keeps a process in the namespace.
struct Resident {
  TempDir dir;
  Child process;
  explicit Resident(const TestNetns& netns)
      : process({"ip", "netns", "exec", netns.name(), "sleep", "600"}, dir.path() + "/log") {
    const auto inode = [](const std::string& path) {
      struct stat info{};
      return ::stat(path.c_str(), &info) == 0 ? info.st_ino : 0;
    };
    const std::string there = fmt::format("/proc/{}/ns/net", process.pid());
    EXPECT_TRUE(wait_until([&] { return inode(there) == inode("/run/netns/" + netns.name()); }));
  }
};

// Leaves the calling thread less than a hundredth of one processor. Afterwards the thread is to end.
class BusyProcessor {
 public:
  BusyProcessor() {
    cpu_set_t first;
    CPU_ZERO(&first);
    CPU_SET(0, &first);
    (void)::sched_setaffinity(0, sizeof first, &first);
    for (int count = 0; count < 4; ++count) {
      others_.emplace_back([](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
        }
      });
    }
    (void)::setpriority(PRIO_PROCESS, 0, 19);
  }

 private:
  std::vector<std::jthread> others_;
};

TEST(Inventory, HasExactlyTheContainersOfTheNode) {
  const Switch sw;
  const TestNetns a, b, routed, subnet, masqueraded, own_nic;
  sw.connect(a, "pa");
  sw.connect(b, "pb");
  for (const auto& [node, address] : {std::pair(&a, "10.66.0.1/24"), std::pair(&b, "10.66.0.2/24")}) {
    add_address(*node, "eth0", address);
    node->ip("route add default via 10.66.0.254");
  }
  connect_container(a, "cali1", routed, "10.80.1.2/32");
  add_address(routed, "eth0", "fd80::2/128");
  a.ip("route add 10.80.1.2 dev cali1");
  connect_container(a, "pod2", subnet, "10.80.2.2/24");
  add_address(a, "pod2", "10.80.2.1/24");
  a.ip("link add docker0 type bridge");
  a.ip("link set docker0 up");
  add_address(a, "docker0", "172.17.0.1/16");
  connect_container(a, "veth1", masqueraded, "172.17.0.2/16");
  a.ip("link set veth1 master docker0");
  const auto of_a = keeper_in(a);
  const auto of_b = keeper_in(b);
  const auto reported = value_of(of_a->poll());
  EXPECT_THAT(containers(*reported),
              ElementsAre("10.80.1.2 by cali1", "10.80.2.2 by pod2", "172.17.0.2 by docker0", "fd80::2 by cali1"));
  EXPECT_THAT(reported->inner, ElementsAre(prefix("172.17.0.0/16")));
  EXPECT_THAT(containers(*value_of(of_b->poll())), IsEmpty()) << "neighbours are not containers";

  // Container runtimes create the device inside the namespace: only the NIC shows that it exists.
  a.ip("link add mv0 link eth0 netns " + own_nic.name() + " type macvlan mode bridge");
  own_nic.ip("link set mv0 up");
  add_address(own_nic, "mv0", "10.66.0.101/24");
  const auto a_has = [&](const std::string& line) {
    return wait_until([&] { return testing::Value(containers(*value_of(of_a->poll())), Contains(line)); });
  };
  EXPECT_TRUE(a_has("10.66.0.101 by eth0"));
  add_address(own_nic, "mv0", "10.66.0.102/24");
  EXPECT_TRUE(a_has("10.66.0.102 by eth0")) << "changes inside are reported";
  EXPECT_THAT(containers(*value_of(of_b->poll())), IsEmpty());
}

// A node on a switch.
struct Plugged {
  Switch sw;
  TestNetns node;
  Plugged() {
    sw.connect(node, "pa");
    add_address(node, "eth0", "10.66.0.1/24");
    node.ip("route add default via 10.66.0.254");
  }
  [[nodiscard]] Inventory poll() const { return *value_of(keeper_in(node)->poll()); }
};

TEST(Inventory, HasLinkLocalAddressesOnlyOnLinksThatLeadOut) {
  const Plugged at;
  const TestNetns beside, behind;
  at.node.ip("link add mv0 link eth0 netns " + beside.name() + " type macvlan mode bridge");
  beside.ip("link set mv0 up");
  add_address(beside, "mv0", "fe80::b/64");
  at.node.ip("link add docker0 type bridge");
  at.node.ip("link set docker0 up");
  add_address(at.node, "docker0", "172.17.0.1/16");
  add_address(at.node, "docker0", "fe80::1/64");
  add_address(at.node, "lo", "169.254.20.10/32");
  add_address(at.node, "eth0", "fe80::a/64");
  const auto own = testing::AllOf(Contains("fe80::a on eth0"), Not(Contains("fe80::1 on docker0")),
                                  Not(Contains("169.254.20.10 on lo")));
  EXPECT_THAT(found(*keeper_in(at.node)), own);
  connect_container(at.node, "veth1", behind, "fe80::c/64");
  at.node.ip("link set veth1 master docker0");
  EXPECT_THAT(found(*keeper_in(at.node)), own);
  EXPECT_THAT(containers(at.poll()), testing::AllOf(Contains("fe80::b by eth0"), Not(Contains("fe80::c by docker0"))));
}

TEST(Inventory, ReportsNicsThatContainersHaveOfTheirOwn) {
  const Plugged at;
  const TestNetns pod;
  connect_container(at.node, "cali1", pod, "10.80.1.2/32");
  at.node.ip("route add 10.80.1.2 dev cali1");
  at.node.ip("link add net1 link eth0 netns " + pod.name() + " type macvlan mode bridge");
  add_address(pod, "net1", "10.66.0.101/24");
  add_address(pod, "lo", "10.82.0.1/32");
  EXPECT_THAT(at.poll().containers.at(0).ungated, IsEmpty()) << "the node's NIC carries it";
  at.sw.netns.ip("link add net2 link br0 netns " + pod.name() + " type macvlan mode bridge");
  add_address(pod, "net2", "10.81.0.1/24");
  EXPECT_THAT(at.poll().containers.at(0).ungated, ElementsAre(LocalAddress{prefix("10.81.0.1").address(), "net2"}));
}

TEST(Inventory, HasWholeNetworksThatAreLocal) {
  const Plugged at;
  const auto keeper = keeper_in(at.node);
  EXPECT_THAT(value_of(keeper->poll())->local, IsEmpty());
  at.node.ip("route add local fd66:77::/64 dev lo");
  at.node.ip("route add local 10.78.0.0/16 dev lo table 100");  // for marked packets, as proxies have it
  EXPECT_THAT(value_of(keeper->poll())->local, ElementsAre(prefix("fd66:77::/64")));
  add_address(at.node, "lo", "10.77.1.1/24");
  EXPECT_THAT(value_of(keeper->poll())->local, ElementsAre(prefix("10.77.1.0/24"), prefix("fd66:77::/64")));
}

TEST(Inventory, FollowsContainersAlsoWhereTheirNoticesCannotBeHeard) {
  const Switch sw;
  const TestNetns a, container;
  sw.connect(a, "pa");
  add_address(a, "eth0", "10.66.0.1/24");
  a.ip("route add default via 10.66.0.254");
  connect_container(a, "pod1", container, "10.80.1.2/24");
  const auto keeper = a.run([] {
    give_up(CAP_NET_BROADCAST);
    return value_of(InventoryKeeper::open());
  });
  EXPECT_THAT(containers(*value_of(keeper->poll())), ElementsAre("10.80.1.2 by pod1"));
  add_address(container, "eth0", "10.80.1.3/24");
  EXPECT_TRUE(
      wait_until([&] { return testing::Value(containers(*value_of(keeper->poll())), Contains("10.80.1.3 by pod1")); }));
}

TEST(Inventory, FollowsContainersAlsoAfterABusyMachineHeldItUp) {
  const Switch sw;
  const TestNetns a, container;
  sw.connect(a, "pa");
  add_address(a, "eth0", "10.66.0.1/24");
  a.ip("route add default via 10.66.0.254");
  connect_container(a, "pod1", container, "10.80.1.2/24");
  const auto keeper = keeper_in(a);
  std::thread([&] {
    const BusyProcessor busy;
    EXPECT_THAT(containers(*value_of(keeper->poll())), ElementsAre("10.80.1.2 by pod1"));
  }).join();
  add_address(container, "eth0", "10.80.1.3/24");
  EXPECT_TRUE(
      wait_until([&] { return testing::Value(containers(*value_of(keeper->poll())), Contains("10.80.1.3 by pod1")); }));
}

TEST(Inventory, DistinguishesTheContainersOfABridgeFromItsWayOut) {
  const Switch sw;
  const TestNetns a, container;
  sw.connect(a, "pa");
  a.ip("link add br0 type bridge");
  a.ip("link set br0 up");
  a.ip("link set eth0 master br0");
  add_address(sw.netns, "br0", "10.66.0.254/24");
  add_address(a, "br0", "10.66.0.1/24");
  connect_container(a, "v0", container, "10.66.0.101/24");
  a.ip("link set v0 master br0");
  for (const bool with_gateway : {false, true}) {
    if (with_gateway) a.ip("route add default via 10.66.0.254");
    const auto reported = value_of(keeper_in(a)->poll());
    EXPECT_THAT(containers(*reported), ElementsAre("10.66.0.101 by br0")) << with_gateway;
    EXPECT_THAT(reported->inner, IsEmpty()) << "others are in the bridge's network";
  }
}

TEST(Inventory, KnowsAContainerThatIsANodeByItsNumber) {
  const Switch sw;
  const TestNetns machine, node, container;
  sw.connect(machine, "pa");
  add_address(machine, "eth0", "10.66.0.1/24");
  machine.ip("route add default via 10.66.0.254");
  machine.ip("link add br1 type bridge");
  machine.ip("link set br1 up");
  connect_container(machine, "v0", node, "10.70.0.2/24");
  machine.ip("link set v0 master br1");
  node.ip("route add default via 10.70.0.1");
  node.ip("link add br1 type bridge");
  node.ip("link set br1 up");
  connect_container(node, "v0", container, "10.71.0.2/24");
  node.ip("link set v0 master br1");
  const Resident in_node(node), in_container(container);
  const auto reported = value_of(keeper_in(machine)->poll());
  const auto inside = value_of(keeper_in(node)->poll());
  EXPECT_THAT(containers(*reported), ElementsAre("10.70.0.2 by br1", "10.71.0.2 by br1"));
  EXPECT_THAT(containers(*inside), ElementsAre("10.71.0.2 by br1"));
  std::set<std::uint64_t> numbers;
  for (const Container& inner : reported->containers) numbers.insert(inner.netns);
  EXPECT_THAT(numbers, testing::UnorderedElementsAre(inside->netns, inside->containers.at(0).netns));
  EXPECT_NE(reported->netns, inside->netns);
}

TEST(Inventory, IsEveryAddressThatOthersCanMean) {
  const TwoNodes nodes;
  const TestNetns c;
  connect_veth(nodes.a, "port0", c, "up0");
  nodes.a.ip("link add br0 type bridge");
  nodes.a.ip("link set br0 up");
  nodes.a.ip("link set port0 master br0");
  add_address(nodes.a, "lo", "10.68.0.1/32");
  add_address(nodes.a, "br0", "172.17.0.1/16");
  add_address(nodes.a, "up0", "fe80::6/64");
  add_address(nodes.a, "port0", "fe80::5/64");
  add_address(nodes.a, "up0", "10.69.0.1 peer 10.69.0.2");
  const auto keeper = nodes.a.run([] { return value_of(InventoryKeeper::open()); });
  for (const char* line : {"10.66.0.1 on up0", "fd66::1 on up0", "10.68.0.1 on lo", "172.17.0.1 on br0",
                           "fe80::6 on up0", "10.69.0.1 on up0"}) {
    EXPECT_THAT(found(*keeper), Contains(line));
  }
  for (const char* line : {"127.0.0.1 on lo", "::1 on lo", "10.69.0.2 on up0"}) {
    EXPECT_THAT(found(*keeper), Not(Contains(line)));
  }
  EXPECT_THAT(found(*keeper), Not(Contains("fe80::5 on port0"))) << "no traffic is addressed to a port";
}

TEST(Inventory, HasTheAddressesThatTheKernelMakesUpForPrivacy) {
  const TwoNodes nodes;
  const auto keeper = nodes.a.run([] { return value_of(InventoryKeeper::open()); });
  shell(fmt::format("ip netns exec {} sysctl -qw net.ipv6.conf.up0.use_tempaddr=2", nodes.a.name()));
  nodes.a.ip("addr add fd67::1/64 dev up0 mngtmpaddr nodad");
  EXPECT_TRUE(wait_until(
      [&] {
        return testing::Value(found(*keeper),
                              Contains(testing::AllOf(testing::StartsWith("fd67::"), Not("fd67::1 on up0"))));
      },
      20s));
}

TEST(Inventory, HasNoAddressOfAnotherHost) {
  const TwoNodes nodes;
  const auto keeper = nodes.a.run([] { return value_of(InventoryKeeper::open()); });
  nodes.a.ip(fmt::format("addr add {}/64 dev up0", TwoNodes::kB6));
  const std::string line = std::string(TwoNodes::kB6) + " on up0";
  ASSERT_TRUE(wait_until(
      [&] {
        EXPECT_THAT(found(*keeper), Not(Contains(line))) << "while it is checked";
        return std::system(fmt::format("ip -n {} -6 addr show dadfailed | grep -q {}", nodes.a.name(), TwoNodes::kB6)
                               .c_str()) == 0;
      },
      20s));
  EXPECT_THAT(found(*keeper), Not(Contains(line)));
}

TEST(Inventory, HasAnotherRevisionForOtherAddressesOnly) {
  const TwoNodes nodes;
  const auto keeper = nodes.a.run([] { return value_of(InventoryKeeper::open()); });
  // The kernel's own link-local address is in use a moment after the device.
  ASSERT_TRUE(wait_until([&] { return testing::Value(found(*keeper), Contains(testing::StartsWith("fe80::"))); }, 20s));
  const auto before = value_of(keeper->poll());
  nodes.a.ip("addr change 10.66.0.1/24 dev up0 valid_lft 1000 preferred_lft 1000");
  EXPECT_EQ(value_of(keeper->poll()), before) << "a notice, and nothing new";

  const MonoTime looked = mono_now();
  (void)value_of(keeper->poll());
  add_address(nodes.a, "up0", "10.66.0.9/24");
  const auto after = value_of(keeper->poll());
  EXPECT_NE(after->revision, before->revision);
  EXPECT_GE(after->as_before, looked);
  EXPECT_LT(after->as_before, mono_now());
  EXPECT_THAT(found(*keeper), Contains("10.66.0.9 on up0"));
  nodes.a.ip("addr del 10.66.0.9/24 dev up0");
  EXPECT_THAT(found(*keeper), Not(Contains("10.66.0.9 on up0")));
}

}  // namespace
}  // namespace zq::test
