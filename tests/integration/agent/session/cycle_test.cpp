// Tests the normal course of a run on its nodes: arm, partition, heal, disarm, and no leftovers.
#include <array>

#include "agent/os/realtime.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

TEST(TimedCycle, CutsAndHealsAndLeavesNothing) {
  Fleet fleet(2);
  fleet.arm();
  for (const std::size_t i : {0U, 1U}) {
    EXPECT_TRUE(path_opens(fleet[i], fleet[1 - i], fleet.run(), 3s)) << fleet[i].log();
    ASSERT_TRUE(wait_until([&] { return fleet.heart(i).newest().lease_held(); }));
  }
  const MonoTime from = mono_now() + 300ms;
  const MonoTime until = from + 1500ms;
  fleet.load_cut(from, until);

  std::this_thread::sleep_until(from + 100ms);
  std::vector<zonequake::PathsReply> begin;
  for (const std::size_t i : {0U, 1U}) begin.push_back(fleet[i].paths(fleet.run()).reply);
  std::this_thread::sleep_until(until - 100ms);
  for (const std::size_t i : {0U, 1U}) {
    SCOPED_TRACE(fleet[i].name());
    const auto end = fleet[i].paths(fleet.run()).reply;
    EXPECT_EQ(received_from(end, fleet[1 - i].name()), received_from(begin[i], fleet[1 - i].name()));
    ASSERT_EQ(end.sent_size(), 2);
    for (int path = 0; path < end.sent_size(); ++path) {
      EXPECT_GT(end.sent(path).sent(), begin[i].sent(path).sent() + 100);
      EXPECT_GT(end.sent(path).sent_in_window(), 100U);
      EXPECT_EQ(end.sent(path).send_errors(), 0U) << "the sender must get no error";
    }
  }
  std::this_thread::sleep_until(until);
  for (const std::size_t i : {0U, 1U}) {
    EXPECT_TRUE(path_opens(fleet[i], fleet[1 - i], fleet.run(), 2s)) << "after the window";
  }
  for (const std::size_t i : {0U, 1U}) {
    SCOPED_TRACE(fleet[i].name());
    const auto evidence = fleet[i].evidence(fleet.run()).reply;
    ASSERT_EQ(evidence.windows_size(), 2);
    for (const auto& window : evidence.windows()) {
      // Packets that the other end drops at its egress never reach this node's ingress.
      if (window.direction() == zonequake::EGRESS) {
        EXPECT_GT(window.dropped_packets(), 200U);
        EXPECT_GE(window.first_dropped_mono_ns(), to_ns(from));
      }
      EXPECT_EQ(window.passed_packets(), 0U);
      EXPECT_LT(window.last_passed_mono_ns(), to_ns(from));
      EXPECT_GE(window.first_passed_mono_ns(), to_ns(until));
    }
    EXPECT_TRUE(fleet.heart(i).newest().lease_held());
    const auto paths = fleet[i].paths(fleet.run()).reply;
    EXPECT_EQ(leaked(paths), 0U);
    ASSERT_TRUE(wait_until([&] { return fleet[i].paths(fleet.run()).reply.sent(0).echoed() > 0; }));

    const auto healed = fleet[i].heal(fleet.run());
    ASSERT_EQ(healed.code(), kOk) << healed.status.error_message();
    EXPECT_EQ(fleet[i].heal(fleet.run()).reply.healed_mono_ns(), healed.reply.healed_mono_ns());
    EXPECT_EQ(fleet[i].evidence(fleet.run()).reply.windows_size(), 2) << "kept over the heal";
    EXPECT_EQ(fleet[i].load(fleet.cut_request({1}, mono_now(), mono_now() + 1s)).code(), kPrecondition);
    EXPECT_EQ(fleet.heart(i).violations(), "") << "a heal is no violation";
  }
  for (const std::size_t i : {0U, 1U}) {
    const auto first = fleet[i].disarm(fleet.run());
    ASSERT_EQ(first.code(), kOk) << first.status.error_message();
    EXPECT_EQ(first.reply.dump(), fleet.dump_before(i));
    EXPECT_EQ(first.reply.other_changes_size(), 0) << first.reply.other_changes(0);
    const auto second = fleet[i].disarm(fleet.run());
    ASSERT_EQ(second.code(), kOk) << second.status.error_message();
    EXPECT_EQ(second.reply.dump(), first.reply.dump());
    EXPECT_EQ(fleet[i].describe().reply.holder(), "");
  }
}

// Sends a datagram each way between the first two nodes every half millisecond, at real-time
// priority, as the test VM has a single processor.
class SteadyTraffic {
 public:
  explicit SteadyTraffic(Fleet& fleet)
      : sockets_{{{fleet[0].netns(), fleet[0].v4(), kPort}, {fleet[1].netns(), fleet[1].v4(), kPort}}},
        thread_([this, to = std::array{SocketAddress(fleet[1].v4(), kPort), SocketAddress(fleet[0].v4(), kPort)}](
                    const std::stop_token& stop) {
          EXPECT_TRUE(run_in_real_time(Urgency::kDelayLine));
          for (MonoTime next = mono_now(); !stop.stop_requested(); next += 500us) {
            std::this_thread::sleep_until(next);
            for (const std::size_t i : {0U, 1U}) (void)sockets_[i].send(to[i], "x", 1);
          }
        }) {}

 private:
  static constexpr std::uint16_t kPort = 9000;
  std::array<UdpSocket, 2> sockets_;
  std::jthread thread_;
};

// A fault armed ahead starts on every node at the same instant of the kernel's clock.
TEST(TimedCycle, OpensTheWindowAtOneInstantEverywhere) {
  Fleet fleet(2);
  fleet.arm({.rate = 3000});  // two families: 6,000 packets a second between the two nodes
  for (const std::size_t i : {0U, 1U}) {
    ASSERT_TRUE(path_opens(fleet[i], fleet[1 - i], fleet.run(), 3s));
  }
  // Each side cuts one direction only, so that each hook has packets to decide about.
  for (const auto direction : {zonequake::EGRESS, zonequake::INGRESS}) {
    const MonoTime T = mono_now() + 500ms;
    const auto begin = fleet[0].paths(fleet.run()).reply;
    for (const std::uint32_t i : {0U, 1U}) {
      zonequake::LoadRequest request = fleet.cut_request({1 - i}, T, T + 400ms);
      auto& entries = *request.mutable_schedule()->mutable_entries();
      entries.DeleteSubrange(direction == zonequake::EGRESS ? 1 : 0, 1);
      ASSERT_EQ(fleet[i].load(request).code(), kOk);
    }
    // The answer takes the only processor a millisecond, so it is fetched before the window.
    std::this_thread::sleep_until(T - 100ms);
    const auto end = fleet[0].paths(fleet.run()).reply;
    double rate = 0;
    for (int path = 0; path < end.sent_size(); ++path) {
      rate += static_cast<double>(end.sent(path).sent() - begin.sent(path).sent()) /
              (static_cast<double>(end.at_mono_ns() - begin.at_mono_ns()) / 1e9);
    }
    EXPECT_GE(rate, 5000);
    {
      const SteadyTraffic traffic(fleet);
      std::this_thread::sleep_until(T + 450ms);
    }
    for (const std::uint32_t i : {0U, 1U}) {
      const auto evidence = fleet[i].evidence(fleet.run()).reply;
      ASSERT_EQ(evidence.windows_size(), 1);
      const auto& window = evidence.windows(0);
      const Nanos before{to_ns(T) - window.last_passed_mono_ns()};
      const Nanos after{window.first_dropped_mono_ns() - to_ns(T)};
      fmt::print("{} {}: last passed {} before, first dropped {} after\n", fleet[i].name(),
                 zonequake::FlowDirection_Name(direction), format_duration(before), format_duration(after));
      EXPECT_GT(before, 0ns);
      EXPECT_LT(before, 2ms);
      EXPECT_GE(after, 0ns);
      EXPECT_LT(after, 2ms);
      EXPECT_EQ(window.passed_packets(), 0U);
    }
    for (const std::size_t i : {0U, 1U}) {
      EXPECT_EQ(leaked(fleet[i].paths(fleet.run()).reply), 0U);
    }
  }
}

TEST(Cycle, CutsOnePairWhileAThirdNodeSeesBoth) {
  Fleet fleet(3);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  EXPECT_TRUE(Flow(fleet[0], fleet[1]).is_cut(400ms));
  for (const std::size_t i : {0U, 1U}) {
    EXPECT_TRUE(path_opens(fleet[i], fleet[2], fleet.run(), 2s));
    EXPECT_TRUE(path_opens(fleet[2], fleet[i], fleet.run(), 2s));
  }
  for (const std::size_t i : {0U, 1U}) ASSERT_EQ(fleet[i].heal(fleet.run()).code(), kOk);
  EXPECT_TRUE(path_opens(fleet[0], fleet[1], fleet.run(), 2s));
  EXPECT_TRUE(path_opens(fleet[1], fleet[0], fleet.run(), 2s));
  for (const std::size_t i : {0U, 1U}) {
    EXPECT_EQ(leaked(fleet[i].paths(fleet.run()).reply), 0U) << "a heal inside the window is clean";
  }
}

}  // namespace
}  // namespace zq::test
