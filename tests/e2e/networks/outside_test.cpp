// Whole runs with machines that are not nodes. The testbed's router stands in for them, at the address kOutsider.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "agent/base/text.h"
#include "tests/support/frames.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

constexpr const char* kOutsider = "10.66.9.9";
constexpr const char* kIsolateZoneB = "kind = 'partition'\nbetween = ['zone:b', '!zone:b']";
constexpr const char* kOutsiderCheck = "[[service]]\nname = 'shop'\ntcp = '10.66.9.9:8080'\n";
constexpr const char* kOutsiderDeclared = "[[external]]\nname = 'lb'\naddresses = ['10.66.9.9']\n";

// Listens on port 8080. The kernel completes the connections by itself.
UniqueFd listen_in(const test::TestNetns& netns, const char* host) {
  return netns.run([host] {
    UniqueFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const test::SocketAddress address(host, 8080);
    if (::bind(fd.get(), address.get(), address.size) != 0 || ::listen(fd.get(), 4096) != 0) {
      throw std::runtime_error("cannot listen");
    }
    return fd;
  });
}

class OutsideRun {
 public:
  explicit OutsideRun(const std::string& more, const char* cluster = "bare-3x2.toml")
      : work_(cluster, [&](std::string& text) { text += more; }) {
    const Finished up =
        run_to_end({zonequake(), "testbed", "up", "--cluster", work_.cluster_file()}, std::chrono::seconds(60));
    if (up.exit_code != 0) throw std::runtime_error(up.out + up.err);
    netns("core").ip(std::string("address add ") + kOutsider + " dev lo");
    listener_ = listen_in(netns("core"), kOutsider);
  }
  [[nodiscard]] test::TestNetns netns(const std::string& node) const { return test::TestNetns(work_.netns(node)); }
  // Runs the fault. Calls `meanwhile` again and again until the fault heals.
  Finished run(
      const std::string& fault, const std::string& always, const std::function<void()>& meanwhile = [] {}) const {
    Running running(
        {zonequake(), "run", experiment(fault, always), "--cluster", work_.cluster_file(), "--db", work_.db()});
    EXPECT_TRUE(running.wait_for_output("off for", std::chrono::seconds(60))) << running.output();
    (void)eventually(std::chrono::seconds(60), [&] {
      meanwhile();
      return running.output().find("recovery for") != std::string::npos;
    });
    return unfolded(running.wait(std::chrono::seconds(60)));
  }
  [[nodiscard]] Finished plan_live(const std::string& fault) const {
    return unfolded(run_to_end({zonequake(), "plan", experiment(fault, "max(net.reachable) == 1"), "--live",
                                "--cluster", work_.cluster_file()},
                               std::chrono::seconds(60)));
  }

 private:
  [[nodiscard]] std::string experiment(const std::string& fault, const std::string& always) const {
    return work_.file("e.toml",
                      "title = 'outside'\nexpects_outage = true\n"
                      "[[phase]]\nname = 'baseline'\nlasts = '4s'\n"
                      "[[phase]]\nname = 'off'\nlasts = '8s'\n[[phase.fault]]\n" +
                          fault +
                          "\n[[phase]]\nname = 'recovery'\nlasts = '5s'\n"
                          "[[expect]]\nid = 'holds'\nduring = 'off'\nalways = '" +
                          always + "'\n");
  }
  static Finished unfolded(Finished done) {
    done.out += done.err;
    replace_all(done.out, "\n", " ");
    while (done.out.find("  ") != std::string::npos) replace_all(done.out, "  ", " ");
    return done;
  }

  const Workspace work_;
  UniqueFd listener_;
};

TEST(Outside, AZoneWithoutPowerLosesItsCustomers) {
  const OutsideRun lab(std::string(kOutsiderCheck) + "from = 'zone:b'\n", "etcd-3.toml");
  const Finished done = lab.run("kind = 'zone-down'\nnodes = 'zone:b'", "min(shop.ok) == 1");
  EXPECT_EQ(done.exit_code, 1) << done.out;
}

TEST(Outside, IsASideOfItsOwn) {
  const OutsideRun lab(kOutsiderCheck);
  const Finished done = lab.run("kind = 'partition'\nbetween = ['zone:b', 'outside']",
                                "min(net.reachable) == 1 and min(shop.ok{zone!=b}) == 1");
  EXPECT_EQ(done.exit_code, 0) << done.out;
  EXPECT_THAT(done.out, testing::HasSubstr("between b and outside"));
}

TEST(Outside, AnUndeclaredTargetOfACheckPreventsAPass) {
  const OutsideRun lab(kOutsiderCheck);
  const char* const finding = "10.66.9.9 is the target of service 'shop'";
  EXPECT_THAT(lab.plan_live(kIsolateZoneB).out, testing::HasSubstr(finding));
  const Finished done = lab.run(kIsolateZoneB, "min(shop.ok) == 1");
  EXPECT_EQ(done.exit_code, 2) << done.out;
  EXPECT_THAT(done.out, testing::HasSubstr(finding));
}

TEST(Outside, ADeclaredExternalLosesTheIsolatedSideUnlessItStaysReachable) {
  const OutsideRun lab(std::string(kOutsiderCheck) + kOutsiderDeclared);
  const Finished lost = lab.run(kIsolateZoneB, "min(shop.ok{zone=b}) == 1");
  EXPECT_EQ(lost.exit_code, 1) << lost.out;
  const Finished kept = lab.run(std::string(kIsolateZoneB) + "\nexternals = 'reachable'", "min(shop.ok) == 1");
  EXPECT_EQ(kept.exit_code, 0) << kept.out;
}

TEST(Outside, ARelayPreventsAPassAndAServerThatOnlyAnswersIsListed) {
  const OutsideRun lab("");
  const test::UdpSocket a1(lab.netns("a1"), "10.66.1.1", 7000);
  const test::UdpSocket b1(lab.netns("b1"), "10.66.2.1", 7000);
  const test::UdpSocket outsider(lab.netns("core"), kOutsider, 7000);
  const auto run = [&](const char* passes_to) {
    return lab.run(kIsolateZoneB, "max(net.reachable) == 1", [&] {
      a1.send(kOutsider, 7000, std::string(64, 'a'));
      b1.send(kOutsider, 7000);
      outsider.drain([&](std::string_view payload) { outsider.send(passes_to, 7000, payload); });
    });
  };
  const Finished answered = run("10.66.1.1");
  EXPECT_EQ(answered.exit_code, 0) << answered.out;
  EXPECT_THAT(answered.out, testing::HasSubstr("talk to both sides of the fault: 10.66.9.9"));
  const Finished relayed = run("10.66.2.1");
  EXPECT_EQ(relayed.exit_code, 2) << relayed.out;
  EXPECT_THAT(relayed.out, testing::HasSubstr("10.66.9.9 relayed traffic from a1 to b1"));
}

TEST(Outside, AGatewayInTheLostZonePreventsAPass) {
  const OutsideRun lab(std::string(kOutsiderCheck) +
                       "from = 'node:a1'\n[[external]]\nname = 'nat'\naddresses = ['10.66.2.200']\nzone = 'b'\n");
  lab.netns("core").ip("address add 10.66.2.200 dev lo");
  lab.netns("a1").ip(fmt::format("route add {} via 10.66.2.200 dev eth0 onlink", kOutsider));
  const Finished bypassed = lab.run(kIsolateZoneB, "min(shop.ok) == 1");
  EXPECT_EQ(bypassed.exit_code, 2) << bypassed.out;
  EXPECT_THAT(bypassed.out, testing::HasSubstr("path-around-fault"));
  const Finished lost = lab.run("kind = 'partition'\nbetween = ['zone:b | outside', '!zone:b']", "min(shop.ok) == 1");
  EXPECT_EQ(lost.exit_code, 1) << lost.out;
}

TEST(Outside, TranslatedAddressesPreventAPass) {
  const OutsideRun lab("");
  const auto in = [&](const char* node, const char* command) {
    test::shell(fmt::format("ip netns exec {} {} >/dev/null", lab.netns(node).name(), command));
  };
  in("core", R"(nft 'add table floating
add chain floating in { type nat hook prerouting priority -100; }
add chain floating out { type nat hook postrouting priority 100; }
add rule floating in ip daddr 10.70.0.2 dnat to 10.66.2.1
add rule floating out ct status dnat snat to 10.70.0.1')");
  const UniqueFd server = listen_in(lab.netns("b1"), "10.66.2.1");
  for (const char* client : {"ping -c1 10.70.0.2", "socat -u /dev/null TCP:10.70.0.2:8080",
                             "bash -c 'echo beat >/dev/udp/10.70.0.2/7000'"}) {
    const Finished done = lab.run(kIsolateZoneB, "max(net.reachable) == 1", [&] { in("a1", client); });
    EXPECT_EQ(done.exit_code, 2) << client << done.out;
    EXPECT_THAT(done.out, testing::HasSubstr("traffic-not-covered")) << client;
  }
}

// Zone b has no agents, only answers, and is behind a router.
TEST(Outside, OrdinaryNetworksDoNotPreventAPass) {
  const OutsideRun lab("", "bare-one-sided.toml");
  const test::UdpSocket a1(lab.netns("a1"), "10.66.1.1", 5353);
  const test::TestNetns core = lab.netns("core");
  const std::string loop_detection =
      std::string(6, '\xff') + test::frame(0x8899, "").substr(6);  // a switch's own broadcast
  const Finished done = lab.run(kIsolateZoneB, "max(net.reachable) == 1", [&] {
    EXPECT_EQ(a1.send("224.0.0.251", 5353), 0);
    test::send_frame(core, loop_detection, "z1");
  });
  EXPECT_EQ(done.exit_code, 0) << done.out;
}

}  // namespace
}  // namespace zq::e2e
