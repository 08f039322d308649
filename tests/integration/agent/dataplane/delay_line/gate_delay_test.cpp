// Compares requested and measured delays end to end, with a fault schedule in the gates of two nodes and with netem or
// the delay line, whichever the kernel supports.
#include <array>
#include <cstdio>
#include <fstream>
#include <sstream>

#include "agent/dataplane/gate/removal.h"
#include "tests/integration/agent/dataplane/delay_line/forked.h"
#include "tests/integration/agent/dataplane/delay_line/one_way.h"
#include "tests/support/flood.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr double kOneWayError = 0.3;  // ms by which the median may exceed the floor
constexpr auto kLease = 3s;

Impairment delayed(Nanos delay, Nanos jitter = {}, Distribution distribution = Distribution::kUniform) {
  Impairment impairment;
  impairment.delay = delay;
  impairment.jitter = jitter;
  impairment.distribution = distribution;
  return impairment;
}

// Impairs everything that goes out to the group or comes from it, for long enough.
FaultSchedule impair(std::uint32_t group, const Impairment& impairment, Direction direction = Direction::kEgress) {
  FaultSchedule schedule;
  ScheduleEntry rule{direction, group, {}};
  FaultSegment segment;
  segment.window.from = since_boot();
  segment.window.until = segment.window.from + 10min;
  segment.treatment = Treatment::kImpair;
  rule.segments = {segment};
  schedule.entries = {rule};
  schedule.impairments = {impairment};
  return schedule;
}

// Returns round trips in ms, as ping(8) prints them. It runs at real-time priority to measure well.
std::vector<double> ping(const TestNetns& from, const std::string& address, int count) {
  const std::string command = fmt::format("chrt --fifo 20 ping -n -c {} -i 0.01 -W 3 {}", count, address);
  return from.run([&] {
    std::vector<double> times;
    FILE* output = ::popen(command.c_str(), "r");
    if (output == nullptr) throw std::runtime_error(command);
    std::array<char, 512> line{};
    while (std::fgets(line.data(), line.size(), output) != nullptr) {
      const char* time = std::strstr(line.data(), "time=");
      if (time != nullptr) times.push_back(std::strtod(time + 5, nullptr));
    }
    ::pclose(output);
    return times;
  });
}

double median(std::vector<double> values) {
  if (values.empty()) throw std::runtime_error("no reply");
  std::ranges::sort(values);
  return values[values.size() / 2];
}

struct GatesAtBothEnds {
  TwoNodes nodes;
  TempDir state_b;
  Gate at_a = nodes.attach();
  Gate at_b = value_of(nodes.b.run([&] {
    GateConfig config = nodes.config();
    config.own_group = 1;
    config.uplinks = {{"up0", nodes.b.device_index("up0")}};
    return Gate::attach(config, state_b.path());
  }));

  GatesAtBothEnds() {
    EXPECT_TRUE(value_of(at_a.renew_lease(10min)));
    EXPECT_TRUE(value_of(at_b.renew_lease(10min)));
  }
  void impair_both_ways(const Impairment& impairment) {
    check(at_a.load(impair(1, impairment)));
    check(at_b.load(impair(0, impairment)));
  }
  // Describes the queues of both nodes, for failure messages.
  [[nodiscard]] std::string queues() const {
    std::string text;
    for (const Gate* gate : {&at_a, &at_b}) {
      for (const QueueState& queue : value_of(gate->queues())) {
        text += fmt::format("{} in group {}'s queue {}: sent {}, inside {}, dropped {}\n", queue.shaping_device,
                            queue.queue.group, queue.queue.id, queue.sent_packets, queue.backlog_packets,
                            queue.dropped_packets);
      }
      for (const std::string& violation : value_of(gate->violations())) text += violation + "\n";
    }
    return text;
  }
};

class TimedGateDelay : public ::testing::TestWithParam<bool> {
 protected:
  // Measures one direction: from `a`, or from `b`.
  [[nodiscard]] OneWay measure(bool from_a, const OneWayPlan& plan = {}) const {
    const char* a = GetParam() ? TwoNodes::kA6 : TwoNodes::kA4;
    const char* b = GetParam() ? TwoNodes::kB6 : TwoNodes::kB4;
    return from_a ? measure_one_way(ends.nodes.a, a, ends.nodes.b, b, plan)
                  : measure_one_way(ends.nodes.b, b, ends.nodes.a, a, plan);
  }
  [[nodiscard]] double ping_median() const {
    const auto replies = ping(ends.nodes.a, GetParam() ? TwoNodes::kB6 : TwoNodes::kB4, 50);
    EXPECT_EQ(replies.size(), 50U);
    return median(replies);
  }
  GatesAtBothEnds ends;
};

TEST_P(TimedGateDelay, IsWhatWasRequestedInBothDirections) {
  const double floors[] = {measure(false).median(), measure(true).median()};
  const double floor_of_ping = ping_median();
  for (const auto delay : {1ms, 10ms, 100ms, 500ms}) {
    ends.impair_both_ways(delayed(delay));
    const auto requested = static_cast<double>(delay.count());
    for (const bool from_a : {true, false}) {
      const double expected = floors[from_a ? 1 : 0] + requested;
      const OneWay got = measure(from_a);
      ASSERT_EQ(got.lost(), 0U) << requested << " from a " << from_a << "\n" << ends.queues();
      EXPECT_NEAR(got.median(), expected, kOneWayError) << ends.queues();
      EXPECT_GE(got.quantile(0), requested) << "released before its time";
    }
    const double rounding = 2 * requested < 100 ? 0.05 : 0.5;  // of what ping prints
    EXPECT_NEAR(ping_median() - floor_of_ping, 2 * requested, 2 * kOneWayError + rounding) << ends.queues();
  }
  for (const Gate* gate : {&ends.at_a, &ends.at_b}) {
    EXPECT_THAT(value_of(gate->violations()), ::testing::IsEmpty());
    std::uint64_t sent = 0;
    for (const QueueState& queue : value_of(gate->queues())) {
      EXPECT_EQ(queue.dropped_packets, 0U);
      sent += queue.sent_packets;
    }
    EXPECT_GE(sent, 4 * (200U + 50U));
  }
}

TEST_P(TimedGateDelay, JitterHasItsMeanAndSpread) {
  const double floors[] = {measure(false).median(), measure(true).median()};
  ends.impair_both_ways(delayed(30ms, 5ms, Distribution::kNormal));
  OneWayPlan plan;  // flows apart, because order is kept within one
  plan.packets = 2000;
  plan.interval = 500us;
  plan.flows = 200;
  for (const bool from_a : {true, false}) {
    const OneWay got = measure(from_a, plan);
    EXPECT_EQ(got.lost(), 0U) << ends.queues();
    EXPECT_NEAR(got.mean() - floors[from_a ? 1 : 0], 30, 0.3 + 3 * 5 / std::sqrt(2000.0));
    EXPECT_NEAR(got.deviation(), 5, 0.5);
  }
}

INSTANTIATE_TEST_SUITE_P(Families, TimedGateDelay, ::testing::Bool(),
                         [](const auto& family) { return family.param ? "IPv6" : "IPv4"; });

// Counts packets that arrived after one that was sent later in the same flow.
std::size_t overtakings(const OneWay& got, std::size_t flows) {
  std::vector<std::uint64_t> last(flows, 0);
  std::size_t count = 0;
  for (const std::uint64_t number : got.numbers) {
    std::uint64_t& newest = last[number % flows];
    if (number < newest) ++count;
    newest = std::max(newest, number);
  }
  return count;
}

// Returns the number of TCP segments that arrived before those ahead of them.
std::uint64_t segments_out_of_order(const TestNetns& netns) {
  return netns.run([] {
    std::ifstream file("/proc/thread-self/net/netstat");
    for (std::string names, values; std::getline(file, names) && std::getline(file, values);) {
      std::istringstream name(names), value(values);
      for (std::string key, number; name >> key && value >> number;) {
        if (key == "TCPOFOQueue") return std::stoull(number);
      }
    }
    throw std::runtime_error("the kernel does not count TCPOFOQueue");
  });
}

// A connection between two namespaces.
class TcpPair {
 public:
  TcpPair(const TestNetns& from, const TestNetns& to, const std::string& address, std::uint16_t port) {
    const SocketAddress target(address, port);
    const auto open = [&] { return UniqueFd(::socket(target.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0)); };
    const UniqueFd listener = to.run(open);
    sender_ = from.run(open);
    if (::bind(listener.get(), target.get(), target.size) != 0 || ::listen(listener.get(), 1) != 0 ||
        ::connect(sender_.get(), target.get(), target.size) != 0) {
      throw std::runtime_error("connecting to " + address + ": " + std::strerror(errno));
    }
    receiver_ = UniqueFd(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
  }
  void send(const std::string& data) const {
    const auto size = static_cast<ssize_t>(data.size());
    if (::send(sender_.get(), data.data(), data.size(), MSG_NOSIGNAL) != size) {
      throw std::runtime_error("the connection broke off");
    }
  }
  // Returns the number of bytes that have arrived, without waiting.
  [[nodiscard]] std::size_t receive() const {
    std::array<char, 65536> buffer{};
    std::size_t sum = 0;
    for (ssize_t got = 0; (got = ::recv(receiver_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT)) > 0;) {
      sum += static_cast<std::size_t>(got);
    }
    return sum;
  }

 private:
  UniqueFd sender_, receiver_;
};

// Packets of a flow stay in order when each has a delay of its own, at the sender and at the receiver.
class TimedGateDelayOrder : public ::testing::TestWithParam<Direction> {
 protected:
  // Impairs packets from `a` to `b`. Returns false if this kernel cannot.
  [[nodiscard]] bool impair_way(const Impairment& impairment) {
    const bool out = GetParam() == Direction::kEgress;
    Gate& gate = out ? ends.at_a : ends.at_b;
    const Status loaded = gate.load(impair(out ? 1 : 0, impairment, GetParam()));
    if (loaded) return true;
    EXPECT_THAT(loaded.error().message, ::testing::HasSubstr("sch_netem is not in this kernel"));
    EXPECT_TRUE(!out || impairment.reorder > 0) << "the delay line could do that";
    return false;
  }
  [[nodiscard]] OneWay measure(const OneWayPlan& plan) const {
    return measure_one_way(ends.nodes.a, TwoNodes::kA4, ends.nodes.b, TwoNodes::kB4, plan);
  }
  GatesAtBothEnds ends;
};

TEST_P(TimedGateDelayOrder, OfDatagramsIsKept) {
  if (!impair_way(delayed(20ms, 19ms))) return;
  OneWayPlan plan;
  plan.packets = 3000;
  plan.interval = 200us;
  plan.flows = 3;
  const OneWay got = measure(plan);
  EXPECT_EQ(got.lost(), 0U) << ends.queues();
  EXPECT_EQ(overtakings(got, plan.flows), 0U);
  EXPECT_GT(overtakings(got, 1), 0U) << "between flows: there is no jitter";
  EXPECT_GE(got.quantile(0), 1);
  EXPECT_LE(got.quantile(1), 39.5);
}

TEST_P(TimedGateDelayOrder, OfTcpIsKept) {
  if (!impair_way(delayed(20ms, 10ms))) return;
  const TcpPair pair(ends.nodes.a, ends.nodes.b, TwoNodes::kB4, 7300);
  const std::uint64_t before = segments_out_of_order(ends.nodes.b);
  constexpr std::size_t kPieces = 300;
  const std::string piece(6000, 'x');
  std::size_t received = 0;
  for (std::size_t i = 0; i < kPieces; ++i) {
    pair.send(piece);
    received += pair.receive();
    std::this_thread::sleep_for(1ms);
  }
  EXPECT_TRUE(wait_until([&] { return (received += pair.receive()) == kPieces * piece.size(); }));
  EXPECT_EQ(segments_out_of_order(ends.nodes.b), before);
}

// A rate has a queue of its own, behind that of the delay.
TEST_P(TimedGateDelayOrder, IsKeptUnderARateAndNothingIsLost) {
  Impairment impairment = delayed(20ms, 15ms);
  impairment.rate_bps = 20'000'000;
  if (!impair_way(impairment)) return;
  OneWayPlan plan;
  plan.packets = 2000;
  plan.interval = 500us;
  plan.flows = 2;
  const OneWay got = measure(plan);
  EXPECT_EQ(got.lost(), 0U) << ends.queues();
  EXPECT_EQ(overtakings(got, plan.flows), 0U);
  EXPECT_GE(got.quantile(0), 5);
  const Gate& gate = GetParam() == Direction::kEgress ? ends.at_a : ends.at_b;
  std::uint64_t given = 0, sent = 0;
  for (const WindowEvidence& evidence : value_of(gate.evidence())) given += evidence.queued_segments;
  for (const QueueState& state : value_of(gate.queues())) {
    sent += state.sent_packets;
    EXPECT_EQ(state.dropped_packets + state.excess_packets + state.backlog_packets, 0U);
  }
  EXPECT_GE(given, plan.packets);
  EXPECT_EQ(sent, given);
}

// A flow with few packets gets the delays that were requested, whatever the others send.
TEST_P(TimedGateDelayOrder, OfADenseFlowHoldsUpNoOther) {
  OneWayPlan plan;
  plan.packets = 600;
  plan.interval = 11ms;  // longer than the jitter reaches, so that order changes nothing
  const double floor = measure({}).median();
  if (!impair_way(delayed(10ms, 5ms))) return;
  const UdpSocket source(ends.nodes.a, TwoNodes::kA4, 0);
  const UdpSocket sink(ends.nodes.b, TwoNodes::kB4, 7200);
  Flood dense(source, TwoNodes::kB4, 7200, 1000);
  const OneWay got = measure(plan);
  dense.stop();
  EXPECT_EQ(got.lost(), 0U) << ends.queues();
  const double deviation = 5 / std::sqrt(3.0);  // standard deviation of a uniform distribution
  EXPECT_NEAR(got.mean() - floor, 10, 0.3 + 3 * deviation / std::sqrt(600.0));
  EXPECT_NEAR(got.deviation(), deviation, 0.3);
  EXPECT_GE(got.quantile(0), 5);
  EXPECT_LE(got.quantile(1) - floor, 15.5);
}

// Packets that come when a long delay has ended wait for those ahead of them.
TEST_P(TimedGateDelayOrder, IsKeptWhereADelayEnds) {
  const UdpSocket source(ends.nodes.a, TwoNodes::kA4, 7201);
  const UdpSocket sink(ends.nodes.b, TwoNodes::kB4, 7200);
  if (!impair_way(delayed(2s, 100ms))) return;
  ASSERT_EQ(source.send(TwoNodes::kB4, 7200, "first"), 0);
  std::this_thread::sleep_for(10ms);
  ASSERT_TRUE(impair_way(delayed(20ms, 10ms)));
  ASSERT_EQ(source.send(TwoNodes::kB4, 7200, "second"), 0);
  std::vector<std::string> got;
  EXPECT_TRUE(wait_until([&] {
    sink.drain([&](std::string_view text) { got.emplace_back(text); });
    return got.size() == 2;
  })) << ends.queues();
  EXPECT_THAT(got, ::testing::ElementsAre("first", "second"));
}

TEST_P(TimedGateDelayOrder, ChangesWhereThatIsRequested) {
  Impairment impairment = delayed(10ms, 1ms);
  impairment.reorder = 0.2;
  if (!impair_way(impairment)) return;
  const OneWay got = measure({});
  EXPECT_EQ(got.lost(), 0U) << ends.queues();
  EXPECT_GT(overtakings(got, 1), 20U);
}

INSTANTIATE_TEST_SUITE_P(Ways, TimedGateDelayOrder, ::testing::Values(Direction::kEgress, Direction::kIngress),
                         [](const auto& way) { return way.param == Direction::kEgress ? "Sender" : "Receiver"; });

// The process is gone, its filters stay, and packets go on without delay within the lease.
TEST(TimedGateDelayKilled, TrafficGoesOnUndelayedWithinTheLease) {
  TwoNodes nodes;
  int ready[2];
  ASSERT_EQ(::pipe(ready), 0);
  Forked child([&] {
    Gate gate = nodes.attach();
    (void)gate.renew_lease(kLease);
    const bool loaded = gate.load(impair(1, delayed(50ms))).has_value();
    (void)!::write(ready[1], &loaded, sizeof loaded);
    for (;;) {
      (void)gate.renew_lease(kLease);
      std::this_thread::sleep_for(kLease / 3);
    }
  });
  bool loaded = false;
  EXPECT_EQ(::read(ready[0], &loaded, sizeof loaded), static_cast<ssize_t>(sizeof loaded));
  EXPECT_TRUE(loaded);
  ::close(ready[0]);
  ::close(ready[1]);
  OneWayPlan plan;
  plan.packets = 50;
  EXPECT_NEAR(measure_one_way(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4, plan).median(), 50, 1.0);
  const MonoTime killed = mono_now();
  child.kill();
  // Whole measurements, so that nothing that is lost or late goes unseen; each takes some 150 ms.
  OneWay after;
  EXPECT_TRUE(wait_until(
      [&] {
        after = measure_one_way(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4, plan);
        return after.lost() == 0 && after.median() < 1.0;
      },
      4500ms));
  EXPECT_LT(mono_now() - killed, kLease + 1500ms);
  nodes.a.run([&] {
    EXPECT_THAT(value_of(clean_leftovers(nodes.state.path())), ::testing::Not(::testing::IsEmpty()));
    EXPECT_EQ(::if_nametoindex("zq-egress"), 0U);
  });
  EXPECT_LT(measure_one_way(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4, plan).median(), 1.0);
}

}  // namespace
}  // namespace zq::test
