// Tests the lease: when it expires, faults end on their own and never resume.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <iostream>
#include <thread>

#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/dataplane/netlink/tcx.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

bool passes(const UdpSocket& a, const UdpSocket& b, std::chrono::milliseconds wait = 20ms) {
  EXPECT_EQ(a.send(TwoNodes::kB4, 7000), 0);
  return b.receive(wait);
}

TEST(Lease, LapsesByItselfAndIsNeverRevived) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  ASSERT_TRUE(value_of(gate.renew_lease(600ms)));
  check(gate.load(cut(1)));
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(value_of(gate.renew_lease(600ms)));
    EXPECT_FALSE(passes(a, b));
  }
  const Gate::Lease held = value_of(gate.lease());
  EXPECT_FALSE(held.lapsed);
  ASSERT_TRUE(wait_until([&] { return passes(a, b); }, 5s)) << "without renewal the fault must end";
  EXPECT_GE(mono_now(), held.until);
  EXPECT_TRUE(value_of(gate.lease()).lapsed);
  EXPECT_FALSE(value_of(gate.renew_lease(10s)));
  EXPECT_TRUE(passes(a, b, 1000ms));
  check(gate.load(cut(1)));
  EXPECT_TRUE(passes(a, b, 1000ms)) << "not even for a new schedule";
  EXPECT_FALSE(value_of(gate.renew_lease(10s)));
  const WindowEvidence proof = evidence(gate, kEgress, 1);
  EXPECT_GE(proof.passed_packets, 1U) << "and the evidence says that packets passed";
  EXPECT_GE(proof.first_passed_mono_ns, to_ns(held.until));
}

TEST(Lease, ALapseThatNoPacketSawIsNotRevivedEither) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(10ms)));
  ASSERT_TRUE(wait_until([&] { return value_of(gate.lease()).lapsed; }));
  EXPECT_FALSE(value_of(gate.renew_lease(10s)));
}

TEST(Lease, EndsAtOnceAndForGood) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut(1)));
  EXPECT_FALSE(passes(a, b));
  check(gate.end_lease());
  EXPECT_TRUE(passes(a, b, 1000ms));
  EXPECT_FALSE(value_of(gate.renew_lease(60s)));
  const Gate::Lease lease = value_of(gate.lease());
  EXPECT_TRUE(lease.lapsed);
  EXPECT_LE(lease.until, mono_now());
}

TEST(Lease, ALengthOfNothingIsRefused) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  EXPECT_NE(error_of(gate.renew_lease(0ns)), "");
  EXPECT_NE(error_of(gate.renew_lease(-1s)), "");
  EXPECT_TRUE(value_of(gate.renew_lease(1s))) << "and changes nothing";
}

// A child process that holds a gate that drops what `a` sends and queues what it receives,
// renewing its lease every 50 ms until a renewal is refused; then it exits with 7. It goes when the
// test goes.
class RenewingChild {
 public:
  static constexpr auto kLength = 800ms;
  static constexpr int kRefused = 7;

  RenewingChild(const TwoNodes& nodes, const GateConfig& config) : pid_(::fork()) {
    if (pid_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::_exit(live(nodes, config));
    }
  }
  RenewingChild(const RenewingChild&) = delete;
  RenewingChild& operator=(const RenewingChild&) = delete;
  ~RenewingChild() {
    if (pid_ > 0) {
      signal(SIGKILL);
      wait();
    }
  }
  void signal(int number) const {
    if (pid_ > 0) ::kill(pid_, number);
  }
  // Returns when the child stands still, and so renews no more.
  void stop() const {
    signal(SIGSTOP);
    int status = 0;
    EXPECT_EQ(::waitpid(pid_, &status, WUNTRACED), pid_);
    EXPECT_TRUE(WIFSTOPPED(status));
  }
  int wait() {
    int status = 0;
    ::waitpid(pid_, &status, 0);
    pid_ = -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }

 private:
  static int live(const TwoNodes& nodes, const GateConfig& config) {
    auto gate = nodes.try_attach(config);
    FaultSchedule schedule = cut(1);
    schedule.entries[1].segments[0].treatment = Treatment::kImpair;
    schedule.impairments.emplace_back().rate_bps = 100'000'000;
    if (!gate || !gate->renew_lease(kLength).value_or(false) || !gate->load(schedule)) return 1;
    for (;;) {
      auto renewed = gate->renew_lease(kLength);
      if (!renewed) return 2;
      if (!*renewed) return kRefused;
      ::usleep(50000);
    }
  }

  pid_t pid_;
};

TEST(Lease, AStoppedProcessHealsAndDoesNotComeBack) {
  const TwoNodes nodes;
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  RenewingChild child(nodes, nodes.config());
  ASSERT_TRUE(wait_until([&] { return !passes(a, b); }, 30s)) << "the partition never started";
  EXPECT_FALSE(passes(a, b, 2 * RenewingChild::kLength)) << "it must hold while renewed";
  child.stop();
  std::this_thread::sleep_for(RenewingChild::kLength);
  ASSERT_TRUE(passes(a, b, 5s)) << "the first packet after the last lease must pass";
  EXPECT_TRUE(passes(a, b, 1000ms));
  child.signal(SIGCONT);
  EXPECT_EQ(child.wait(), RenewingChild::kRefused) << "the renewal after waking must be refused";
  EXPECT_TRUE(wait_until([&] { return passes(a, b); }));
}

std::string network_of(const TwoNodes& nodes) {
  return nodes.a.run([&] { return value_of(dump_network(nodes.config().uplinks)); });
}

// The schedule has a queue, whose devices must go too.
TEST(Lease, AKilledProcessLeavesNothing) {
  const TwoNodes nodes;
  if (!has_tcx()) return;  // the next test is for kernels without tcx
  const std::string before = network_of(nodes);
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  RenewingChild child(nodes, nodes.config());
  ASSERT_TRUE(wait_until([&] { return !passes(a, b); }, 30s)) << "the partition never started";
  EXPECT_THAT(network_of(nodes),
              testing::AllOf(testing::HasSubstr("link zq-ingress"), testing::HasSubstr("tcx program")));
  child.signal(SIGKILL);
  child.wait();
  EXPECT_TRUE(passes(a, b, 100ms)) << "without waiting for the lease";
  EXPECT_EQ(network_of(nodes), before);
  EXPECT_EQ(error_of(nodes.try_attach(nodes.config())), "") << "there is nothing to clean up";
}

TEST(Lease, AKilledProcessWithoutTcxHealsAndTheNextLifeCleansUp) {
  const TwoNodes nodes;
  const std::string before = network_of(nodes);
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  {
    RenewingChild child(nodes, nodes.config_of_filter());
    ASSERT_TRUE(wait_until([&] { return !passes(a, b); }, 30s)) << "the partition never started";
    child.signal(SIGKILL);
    child.wait();
  }
  std::this_thread::sleep_for(RenewingChild::kLength);
  ASSERT_TRUE(passes(a, b, 5s)) << "the first packet after the last lease must pass";
  EXPECT_THAT(network_of(nodes), testing::Not(testing::HasSubstr("link zq-"))) << "the queues are gone";
  EXPECT_NE(network_of(nodes), before) << "the filters are still there";
  EXPECT_THAT(error_of(nodes.try_attach(nodes.config())), testing::HasSubstr("journal"));

  const auto removed = nodes.a.run([&] { return value_of(clean_leftovers(nodes.state.path())); });
  EXPECT_THAT(removed, testing::IsSupersetOf(
                           {"up0 egress: the gate's filter", "up0 ingress: the gate's filter", "up0: clsact"}));
  EXPECT_EQ(network_of(nodes), before);
  EXPECT_TRUE(nodes.a.run([&] { return value_of(clean_leftovers(nodes.state.path())); }).empty());
  EXPECT_EQ(error_of(nodes.try_attach(nodes.config())), "");
}

TEST(Lease, TheGateOfADeadProcessIsFoundWithoutItsJournal) {
  const TwoNodes nodes;
  const std::string before = network_of(nodes);
  const auto clean = [&] { return nodes.a.run([] { return value_of(remove_orphaned_gates()); }); };
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  {
    RenewingChild child(nodes, nodes.config_of_filter());
    ASSERT_TRUE(wait_until([&] { return !passes(a, b); }, 30s)) << "the partition never started";
    EXPECT_THAT(clean(), testing::IsEmpty()) << "it lives";
    // On a busy machine it may renew its lease a moment late.
    EXPECT_TRUE(wait_until([&] { return !passes(a, b); }, 5s)) << "its gate is gone";
    child.signal(SIGKILL);
    child.wait();
  }
  ASSERT_TRUE(std::filesystem::remove(nodes.state.path() + "/gate.journal"));
  EXPECT_THAT(clean(),
              testing::ElementsAre("up0 egress: the gate's filter", "up0 ingress: the gate's filter", "up0: clsact"));
  EXPECT_EQ(network_of(nodes), before);
}

}  // namespace
}  // namespace zq::test
