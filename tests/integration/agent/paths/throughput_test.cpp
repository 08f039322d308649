// TCP goodput between agents.
#include "agent/paths/throughput.h"

#include <thread>

#include "tests/integration/agent/dataplane/delay_line/forked.h"
#include "tests/integration/agent/dataplane/delay_line/line_nodes.h"
#include "tests/integration/agent/dataplane/queues/shaping_device_fixture.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

// Two nodes; what `a` sends is capped by a queue of the test's own.
class Goodputs : public testing::Test {
 protected:
  Goodputs() {
    connect_veth(a_, "up0", b_, "up0");
    for (const auto& [node, last] : {std::pair(&a_, 1), {&b_, 2}}) {
      add_address(*node, "up0", fmt::format("10.66.0.{}/24", last));
      add_address(*node, "up0", fmt::format("fd66::{}/64", last));
    }
    a_.tc("qdisc add dev up0 root handle 1: htb default 1");
  }
  static IpAddress address(const std::string& text) { return value_of(IpAddress::parse(text)); }
  static std::unique_ptr<Throughput> start(const TestNetns& node, int last, const std::string& run = "run") {
    return node.run([&] {
      return value_of(Throughput::start(
          run, {address(fmt::format("10.66.0.{}", last)), address(fmt::format("fd66::{}", last))}, kProbePort));
    });
  }
  void cap(const std::string& rate) const {
    a_.tc(fmt::format("class replace dev up0 parent 1: classid 1:1 htb rate {} burst 16k quantum 1514", rate));
  }

  TestNetns a_, b_;
};
class TimedGoodputs : public Goodputs {};

double megabits(const Goodput& goodput) {
  if (goodput.took <= Nanos{0}) return 0;
  return static_cast<double>(goodput.bytes) * 8e-6 / to_seconds(goodput.took);
}

TEST_F(TimedGoodputs, IsCloseBelowTheCapAlsoWhereItIsLow) {
  const auto from = start(a_, 1);
  const auto to = start(b_, 2);
  for (const auto& [rate, length] : {std::pair(1.0, 3000ms), {10.0, 1000ms}, {100.0, 1000ms}}) {
    cap(fmt::format("{}mbit", rate));
    for (const std::string peer : {"10.66.0.2", "fd66::2"}) {
      if (rate < 10 && peer != "fd66::2") continue;  // takes long enough once
      // A machine that stands still for a moment makes one measurement too low, never too high.
      Goodput goodput;
      for (int attempt = 0; attempt < 4 && megabits(goodput) <= 0.9 * rate; ++attempt) {
        goodput = value_of(from->measure(address(peer), length));
        fmt::print("{} Mbit/s to {}: {:.3f} in {}\n", rate, peer, megabits(goodput), format_duration(goodput.took));
        EXPECT_LE(megabits(goodput), rate);
      }
      EXPECT_GT(megabits(goodput), 0.9 * rate);
      EXPECT_GT(goodput.took, length / 3);
      EXPECT_LE(goodput.took, length);
    }
  }
}

TEST_F(TimedGoodputs, LeavesOutTheTimeInWhichTheMachineStoodStill) {
  constexpr double kCap = 50;
  cap("50mbit");
  const auto from = start(a_, 1), to = start(b_, 2);
  const pid_t both_ends = ::getpid();
  const Forked stopper([&] {
    for (;;) {
      ::usleep(150'000);
      ::kill(both_ends, SIGSTOP);
      ::usleep(150'000);
      ::kill(both_ends, SIGCONT);
    }
  });
  const Goodput goodput = value_of(from->measure(address("10.66.0.2"), 3s));
  fmt::print("{:.3f} Mbit/s in {}\n", megabits(goodput), format_duration(goodput.took));
  EXPECT_GT(megabits(goodput), 0.85 * kCap);
  EXPECT_LE(megabits(goodput), kCap);
  EXPECT_LT(goodput.took, 1500ms) << "of two seconds";
}

TEST_F(Goodputs, IsRefusedOrEndedWhereItCannotBe) {
  const auto from = start(a_, 1);
  {
    const auto undeclared_peer = start(b_, 2, "another run");
    const auto refused = from->measure(address("10.66.0.2"), 500ms);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, testing::HasSubstr("armed for the same run"));
  }
  const auto no_listener = from->measure(address("10.66.0.2"), 500ms);
  ASSERT_FALSE(no_listener);
  EXPECT_EQ(no_listener.error().code, ErrorCode::kUnavailable) << no_listener.error().message;
  EXPECT_EQ(from->measure(address("10.66.0.2"), 1ms).error().code, ErrorCode::kInput);

  const auto to = start(b_, 2);
  Result<Goodput> result;
  std::jthread measuring([&] {
    do {
      result = from->measure(address("10.66.0.2"), 30s);
    } while (!result && result.error().code == ErrorCode::kRefused);
  });
  ASSERT_TRUE(wait_until([&] {
    const auto second = from->measure(address("10.66.0.2"), 100ms);
    return !second && second.error().code == ErrorCode::kRefused;
  })) << "one at a time";
  from->cancel();
  measuring.join();
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, ErrorCode::kCancelled);
  EXPECT_TRUE(from->measure(address("10.66.0.2"), 200ms)) << "a later one may be made";
  from->stop();
  EXPECT_EQ(from->measure(address("10.66.0.2"), 200ms).error().code, ErrorCode::kCancelled);
}

// Clients of other networks, too, can connect to the port.
TEST_F(Goodputs, IdleForeignConnectionsDoNotBlockMeasurements) {
  const auto from = start(a_, 1), to = start(b_, 2);
  std::vector<UniqueFd> silent;
  a_.run([&] {
    const SocketAddress port("10.66.0.2", kProbePort);
    for (int i = 0; i < 70; ++i) {
      silent.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
      ASSERT_EQ(::connect(silent.back().get(), port.get(), port.size), 0) << std::strerror(errno);
    }
  });
  EXPECT_EQ(error_of(from->measure(address("10.66.0.2"), 200ms)), "");
}

// Drops about every other packet while the object lives.
class Losses {
 public:
  explicit Losses(const TestNetns& node) : node_(node), uplink_{"up0", node.device_index("up0")} {
    const UniqueFd program = bpf::load_program(
        "test_lossy", {bpf::instruction(BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_get_prandom_u32),
                       bpf::bits(BPF_AND, BPF_REG_0, 1), bpf::skip_unless_equal(BPF_REG_0, 0, 2),
                       bpf::set(BPF_REG_0, TC_ACT_SHOT), bpf::leave(), bpf::set(BPF_REG_0, -1), bpf::leave()});
    node_.run([&] {
      auto netlink = value_of(NetlinkSocket::open());
      (void)value_of(add_clsact(netlink, uplink_));
      check(add_gate_filter(netlink, {uplink_, Direction::kIngress}, program.get()));
    });
  }
  ~Losses() {
    node_.run([&] {
      auto netlink = value_of(NetlinkSocket::open());
      (void)remove_filter(netlink, {uplink_, Direction::kIngress}, kGateFilter);
    });
  }
  Losses(const Losses&) = delete;
  Losses& operator=(const Losses&) = delete;

 private:
  const TestNetns& node_;
  const Uplink uplink_;
};

// TCP delivers data behind lost packets only when those have come again, on a long path a tenth of
// a second later: that time's goodput must not include what arrived earlier.
class TimedLongPath : public testing::Test {
 protected:
  // The cap's queue holds a tenth of a second.
  void start(double cap_mbps, Nanos delay) {
    nodes_.a.tc("qdisc add dev up0 root handle 1: htb default 1");
    nodes_.a.tc(fmt::format("class add dev up0 parent 1: classid 1:1 htb rate {}mbit burst 3k quantum 1514", cap_mbps));
    nodes_.a.tc(fmt::format("qdisc add dev up0 parent 1:1 bfifo limit {:.0f}", cap_mbps * 12'500));
    nodes_.start({line_class(1, delayed(delay))});
    from_ = start(nodes_.a, LineNodes::kA4);
    to_ = start(nodes_.b, LineNodes::kB4);
  }
  [[nodiscard]] double measure() const {
    const Goodput goodput = value_of(from_->measure(value_of(IpAddress::parse(LineNodes::kB4)), 2s));
    fmt::print("{:.3f} Mbit/s in {}\n", megabits(goodput), format_duration(goodput.took));
    return megabits(goodput);
  }

  LineNodes nodes_;

 private:
  static std::unique_ptr<Throughput> start(const TestNetns& node, const char* own) {
    return node.run([&] { return value_of(Throughput::start("run", {value_of(IpAddress::parse(own))}, kProbePort)); });
  }
  std::unique_ptr<Throughput> from_, to_;
};

TEST_F(TimedLongPath, IsNotMeasuredAboveItsCapAfterLosses) {
  constexpr double kCap = 2.5;
  start(kCap, 100ms);
  // The start-up, a third of the time, ends while the lost ones are sent again.
  for (const auto lossy_at : {600ms, 800ms}) {
    std::jthread losing([&] {
      std::this_thread::sleep_for(lossy_at);
      const Losses losses(nodes_.b);
      std::this_thread::sleep_for(50ms);
    });
    const double goodput = measure();
    EXPECT_LE(goodput, kCap);
    EXPECT_GT(goodput, kCap / 4);
  }
}

// The start-up overfills the queue: each packet that comes again fills one hole of many.
TEST_F(TimedLongPath, IsNotMeasuredAboveAHighCapWhileManyPacketsAreMissing) {
  constexpr double kCap = 100;
  start(kCap, 50ms);
  for (int i = 0; i < 3; ++i) {
    const double goodput = measure();
    EXPECT_LE(goodput, kCap);
    EXPECT_GT(goodput, kCap / 4);
  }
}

TEST(AgentThroughput, IsMeasuredWhileTheNodeGoesOnAndEndsWithTheRun) {
  Fleet fleet(2);
  fleet.arm();
  zonequake::ThroughputRequest request;
  *request.mutable_run() = fleet.run();
  request.set_address(to_wire(*IpAddress::parse(fleet[1].v6())));
  request.set_milliseconds(400);
  const auto measure = &zonequake::Agent::Stub::MeasureThroughput;
  const auto good = fleet[0].call(measure, request);
  ASSERT_EQ(good.code(), kOk) << good.status.error_message();
  EXPECT_GT(good.reply.bytes(), 1'000'000U);
  EXPECT_GT(good.reply.took_ns(), 0);

  auto longer = request;
  longer.set_milliseconds(9'000);
  Answer<zonequake::ThroughputReply> ended;
  std::jthread measuring([&] {
    do {
      ended = fleet[0].call(measure, longer);
    } while (ended.code() == kPrecondition);
  });
  request.set_milliseconds(100);
  ASSERT_TRUE(wait_until([&] { return fleet[0].call(measure, request).code() == kPrecondition; }));
  EXPECT_EQ(fleet[0].paths(fleet.run()).code(), kOk) << "others are not kept waiting";
  EXPECT_EQ(fleet[0].disarm(fleet.run()).code(), kOk);
  measuring.join();
  EXPECT_EQ(ended.code(), grpc::StatusCode::ABORTED) << ended.status.error_message();
  EXPECT_EQ(fleet[0].call(measure, request).code(), kPrecondition);
}

TEST(AgentCapabilities, AreAllNamedWithWhatFollows) {
  Fleet fleet(1);
  const auto described = fleet[0].describe();
  ASSERT_EQ(described.code(), kOk);
  std::vector<std::string> names;
  std::map<std::string, bool> present;
  for (const auto& capability : described.reply.capabilities()) {
    names.push_back(capability.name());
    present[capability.name()] = capability.present();
    EXPECT_FALSE(capability.text().empty());
  }
  EXPECT_THAT(names,
              testing::ElementsAre("gate", "tcx", "reject", "queues", "htb", "netem", "delay-line", "zonequake-load",
                                   "freezer", "systemd", "pod-network", "pod-processes", "host"));
  for (const std::string name : {"gate", "reject", "zonequake-load", "freezer"}) EXPECT_TRUE(present[name]) << name;
}

TEST(TimedAgentCapabilities, AreTriedOnce) {
  Fleet fleet(1);
  const auto described = fleet[0].describe();
  ASSERT_EQ(described.code(), kOk);
  const MonoTime requested = mono_now();
  EXPECT_EQ(fleet[0].describe().reply.capabilities_size(), described.reply.capabilities_size());
  EXPECT_LT(mono_now() - requested, 1s) << "what is costly is tried once";
}

}  // namespace
}  // namespace zq::test
