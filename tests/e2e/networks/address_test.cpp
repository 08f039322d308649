// Addresses that are missing from the cluster file, or wrong in it.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <iostream>
#include <map>
#include <sstream>

#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

// A testbed that is up, whose nodes get addresses that its cluster file does not list.
class Addressed {
 public:
  explicit Addressed(const Workspace& work) : work_(work) {
    run({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  }

  // `router`: the node's own address, to which the routers send then.
  void add(const std::string& address, const std::string& node, const std::string& device,
           const std::string& router) const {
    ip(node, {"address", "add", address, "dev", device});
    ip("core", {"route", "replace", address, "via", router});
  }
  void remove(const std::string& address, const std::string& node) const {
    ip(node, {"address", "del", address, "dev", "eth0"});
  }
  // `source`: an address or a device.
  [[nodiscard]] bool reaches(const std::string& node, const std::string& address,
                             const std::string& source = "eth0") const {
    const std::vector<std::string> ping{"/bin/ip", "netns", "exec", work_.netns(node), "ping", "-c1", "-W0.3",
                                        "-I",      source,  address};
    return run_to_end(ping, seconds(10)).exit_code == 0;
  }

 private:
  static void run(const std::vector<std::string>& argv, seconds within) {
    const Finished done = run_to_end(argv, within);
    if (done.exit_code != 0) throw std::runtime_error(argv.back() + ": " + done.out + done.err);
  }
  void ip(const std::string& node, std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), {"/bin/ip", "-n", work_.netns(node)});
    run(arguments, seconds(10));
  }

  const Workspace& work_;
};

void shell(const std::string& command) {
  const Finished done = run_to_end({"/bin/sh", "-ec", command}, seconds(10));
  if (done.exit_code != 0) throw std::runtime_error(command + ": " + done.out + done.err);
}

// A container that a node routes for, 10.80.SUBNET.2, and one behind it, 10.80.SUBNET.3, that is in no table
// which an agent reads, like a virtual machine.
class Lodgers {
 public:
  Lodgers(const Workspace& work, unsigned subnet, const std::string& node, const std::string& router)
      : name_(fmt::format("{}-l{}", work.name(), subnet)), subnet_(subnet) {
    shell(
        fmt::format("host={} seen={}-s hidden={}-h net=10.80.{}\n"
                    "ip netns add $seen; ip netns add $hidden\n"
                    "ip -n $host link add pod0 type veth peer name eth0 netns $seen\n"
                    "ip -n $host link set pod0 up; ip -n $host addr add $net.1/24 dev pod0\n"
                    "ip -n $seen link set eth0 up; ip -n $seen addr add $net.2/24 dev eth0\n"
                    "ip -n $seen route add default via $net.1\n"
                    "ip -n $seen link add in0 type veth peer name eth0 netns $hidden\n"
                    "ip -n $seen link set in0 up; ip -n $seen route add $net.3 dev in0\n"
                    "ip -n $hidden link set eth0 up; ip -n $hidden addr add $net.3/32 dev eth0\n"
                    "ip -n $hidden route add default dev eth0\n"
                    "ip netns exec $host sysctl -qw net.ipv4.ip_forward=1\n"
                    "ip netns exec $seen sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.proxy_arp=1 "
                    "net.ipv4.neigh.eth0.proxy_delay=0 net.ipv4.neigh.in0.proxy_delay=0\n"
                    "ip -n {} route add $net.0/24 via {}\n",
                    work.netns(node), name_, name_, subnet_, work.netns("core"), router));
  }
  ~Lodgers() {
    for (const char* option : {"-s", "-h"}) {
      (void)run_to_end({"/bin/ip", "netns", "del", name_ + option}, seconds(10));
    }
  }
  Lodgers(const Lodgers&) = delete;
  Lodgers& operator=(const Lodgers&) = delete;

  [[nodiscard]] std::string seen() const { return fmt::format("10.80.{}.2", subnet_); }
  [[nodiscard]] std::string hidden() const { return fmt::format("10.80.{}.3", subnet_); }
  // `which`: seen() or hidden().
  [[nodiscard]] bool reaches(const std::string& which, const std::string& address) const {
    const std::string netns = name_ + (which == seen() ? "-s" : "-h");
    return run_to_end({"/bin/ip", "netns", "exec", netns, "ping", "-c1", "-W0.3", address}, seconds(10)).exit_code == 0;
  }

 private:
  std::string name_;
  unsigned subnet_;
};

std::vector<std::string> run_on(const Workspace& work, const std::string& experiment) {
  auto argv = work.run_command(experiment);
  std::erase(argv, "--testbed");
  return argv;
}

TEST(Address, ThatTheFileLacksIsCutWithItsNode) {
  const Workspace work("bare-3x2.toml");
  const Addressed testbed(work);
  constexpr const char* kVirtual = "10.80.1.100";
  testbed.add(kVirtual, "b1", "eth0", "10.66.2.1");
  // Addresses of services on loopback: the file has neither end of a packet between them.
  testbed.add("10.80.2.1", "b2", "lo", "10.66.2.2");
  testbed.add("10.80.3.1", "c1", "lo", "10.66.3.1");
  EXPECT_TRUE(testbed.reaches("c1", kVirtual));
  EXPECT_TRUE(testbed.reaches("c1", "10.80.2.1", "10.80.3.1"));
  Running run(run_on(work, work.file("e.toml", partition_experiment("40s"))));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  EXPECT_TRUE(testbed.reaches("b2", kVirtual));
  EXPECT_FALSE(testbed.reaches("c1", kVirtual)) << "it is in the zone that is cut off";
  EXPECT_FALSE(testbed.reaches("c1", "10.80.2.1", "10.80.3.1"));

  std::chrono::duration<double> slowest{};
  for (int moves = 0; moves < 10; ++moves) {
    const bool out = moves % 2 == 0;
    const auto moved = std::chrono::steady_clock::now();
    testbed.remove(kVirtual, out ? "b1" : "a1");
    testbed.add(kVirtual, out ? "a1" : "b1", "eth0", out ? "10.66.1.1" : "10.66.2.1");
    EXPECT_TRUE(eventually(
        seconds(5),
        [&] { return testbed.reaches(out ? "c1" : "b2", kVirtual) && !testbed.reaches(out ? "b2" : "c1", kVirtual); }))
        << "move " << moves;
    slowest = std::max<std::chrono::duration<double>>(slowest, std::chrono::steady_clock::now() - moved);
  }
  std::cout << "with the right side after " << slowest.count() << " s at most\n";

  const Finished done = run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  std::map<std::string, int> events;
  for (const EventRecord& event : value_of(work.store().events(1))) {
    if (event.kind == EventKind::kAddress) ++events[event.text.substr(0, event.text.find(';'))];
    if (event.kind == EventKind::kAddress) std::cout << event.text << '\n';
  }
  EXPECT_EQ(events["10.80.1.100 moved from b1 (zone b) to a1 (zone a)"], 5);
  EXPECT_EQ(events["10.80.1.100 moved from a1 (zone a) to b1 (zone b)"], 5);
}

// Two nodes on one switch, which have a second network too.
TEST(Address, OfTheLinkAndOfASecondNetworkAreCutLikeThoseOfTheFile) {
  const Workspace work("bare-3x2.toml");
  const Addressed testbed(work);
  shell(
      fmt::format("ip -n {0} link add eth1 type veth peer name eth1 netns {1}\n"
                  "ip -n {0} addr add 10.67.0.1/24 dev eth1; ip -n {0} link set eth1 up\n"
                  "ip -n {1} addr add 10.67.0.2/24 dev eth1; ip -n {1} link set eth1 up\n",
                  work.netns("b1"), work.netns("b2")));
  const std::string of_link = run_to_end({"/bin/sh", "-c",
                                          "ip -n " + work.netns("b2") +
                                              " -6 -o addr show dev eth0 scope link | "
                                              "sed 's/.*inet6 //; s,/.*,,' | tr -d '\\n'"},
                                         seconds(10))
                                  .out;
  const std::vector<std::pair<std::string, std::string>> ways{{"10.67.0.2", "eth1"}, {of_link, "eth0"}};
  for (const auto& [address, device] : ways) {
    EXPECT_TRUE(eventually(seconds(5), [&] { return testbed.reaches("b1", address, device); })) << address;
  }
  std::string experiment = partition_experiment("8s");
  experiment.replace(experiment.find("zone:b"), 6, "node:b1");
  Running run(run_on(work, work.file("e.toml", experiment)));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  for (const auto& [address, device] : ways) {
    EXPECT_FALSE(testbed.reaches("b1", address, device)) << address;
  }
  const Finished done = run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  for (const auto& [address, device] : ways) {
    EXPECT_TRUE(testbed.reaches("b1", address, device)) << address << " after the fault";
  }
}

TEST(Address, OfAContainerIsCutWithItsNode) {
  const Workspace work("bare-3x2.toml");
  const Addressed testbed(work);
  const Lodgers b(work, 1, "b1", "10.66.2.1"), c(work, 2, "c1", "10.66.3.1");
  EXPECT_TRUE(c.reaches(c.seen(), b.seen()));
  EXPECT_TRUE(c.reaches(c.hidden(), b.hidden()));
  Running run(run_on(work, work.file("e.toml", partition_experiment("20s"))));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  EXPECT_FALSE(c.reaches(c.seen(), b.seen())) << "neither end is in the file";
  EXPECT_TRUE(c.reaches(c.seen(), "10.66.1.1"));
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(eventually(seconds(10), [&] { return !c.reaches(c.hidden(), b.hidden()); }));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  std::cout << "cut " << took.count() << " s after the first packet\n";
  EXPECT_TRUE(c.reaches(c.hidden(), "10.66.1.1"));

  const Finished done = run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  std::string events;
  for (const EventRecord& event : value_of(work.store().events(1))) events += event.text + "\n";
  EXPECT_THAT(events, AllOf(HasSubstr("10.80.1.3 appeared on b1 (zone b); the packet filters of all nodes"),
                            HasSubstr("10.80.2.3 appeared on c1 (zone c); the packet filters of all nodes"),
                            HasSubstr("from or to undeclared addresses"),
                            ContainsRegex("10.80.1.3 \\([0-9]+ on [^)]*eth0 of c1")));
}

TEST(Address, ThatTheFileGivesToAnotherNodeIsRefusedBeforeTheCut) {
  const Workspace work("bare-3x2.toml");
  const Addressed testbed(work);
  std::ostringstream text;
  text << std::ifstream(work.cluster_file()).rdbuf();
  std::string wrong = text.str();
  const std::size_t a1 = wrong.find("\"10.66.1.1\"");
  const std::size_t a2 = wrong.find("\"10.66.1.2\"");
  ASSERT_TRUE(a1 != std::string::npos && a2 != std::string::npos);
  std::swap(wrong[a1 + 9], wrong[a2 + 9]);
  const Finished done = run_to_end({zonequake(), "run", work.file("e.toml", partition_experiment("5s")), "--cluster",
                                    work.file("wrong.toml", wrong), "--db", work.db()},
                                   seconds(60));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const Store store = work.store();
  EXPECT_THAT(value_of(store.run(1)).reason, AllOf(HasSubstr("10.66.1.2 is listed for node a1 (zone a, "),
                                                   HasSubstr("but a2 (zone a, "), HasSubstr("wrong.toml:")));
  EXPECT_TRUE(value_of(store.paths(1)).empty()) << "no node was armed";
}

}  // namespace
}  // namespace zq::e2e
