// Tests failures during a run: traffic flows again, nothing is left behind, and the controller is notified.
#include <bpf/bpf.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/netlink/tcx.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/gate_off.h"

namespace zq::test {
namespace {

const ArmSettings kShort{.rate = 200, .lease = 600ms, .orphan = 900ms};

std::string network(Node& node, const std::string& peer) { return node.describe({peer}).reply.dump(); }

TEST(TimedSurvival, AgentKilledInsideTheFault) {
  Fleet fleet(2);
  fleet.arm({.lease = 600ms, .orphan = 30s});
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(200ms));

  fleet.stop_heart(0);
  fleet[0].process().signal(SIGKILL);
  const MonoTime killed = mono_now();
  (void)fleet[0].process().wait();
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);  // a controller that notices does the same
  EXPECT_TRUE(flow.to_b(2s));
  EXPECT_TRUE(flow.to_a(2s));
  const Nanos took = mono_now() - killed;
  fmt::print("traffic flows {} after SIGKILL (lease 600ms)\n", format_duration(took));
  EXPECT_LT(took, 600ms + 500ms);

  fleet[0].start();
  const bool left = fleet[0].log().find("removed leftover of a previous agent") != std::string::npos;
  EXPECT_NE(left, has_tcx()) << fleet[0].log();
  const auto disarmed = fleet[0].disarm(fleet.run());
  ASSERT_EQ(disarmed.code(), kOk) << disarmed.status.error_message();
  EXPECT_EQ(disarmed.reply.dump(), fleet.dump_before(0));
  EXPECT_EQ(network(fleet[0], fleet[1].v4()), fleet.dump_before(0));
  const Heart late(fleet[0].stub(), fleet.run());
  ASSERT_TRUE(wait_until([&] { return late.ended().has_value(); }));
  EXPECT_EQ(late.ended()->error_code(), kPrecondition);
  EXPECT_NE(late.ended()->error_message().find("started again"), std::string::npos) << late.ended()->error_message();
}

TEST(TimedSurvival, AgentStoppedLongerThanItsLease) {
  Fleet fleet(2);
  fleet.arm({.lease = 600ms, .orphan = 10s});
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(200ms));
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  ASSERT_TRUE(flow.is_cut(100ms)) << "node 0 must keep up the partition by itself";

  fleet[0].process().signal(SIGSTOP);
  EXPECT_TRUE(flow.to_b(600ms + 500ms));
  fleet[0].process().signal(SIGCONT);
  ASSERT_TRUE(wait_until([&] { return fleet.heart(0).newest().violations_size() > 0; }));
  EXPECT_NE(fleet.heart(0).violations().find("lease lapsed"), std::string::npos) << fleet.heart(0).violations();
  // Beats go on arriving; the lease never comes back, and no fault schedule is accepted any more.
  const MonoTime end = mono_now() + 1500ms;
  while (mono_now() < end) {
    ASSERT_TRUE(flow.to_b(100ms));
    ASSERT_FALSE(fleet.heart(0).newest().lease_held());
  }
  const auto again = fleet[0].load(fleet.cut_request({1}, mono_now(), mono_now() + 5s));
  EXPECT_EQ(again.code(), kPrecondition);
  EXPECT_NE(again.status.error_message().find("lease lapsed"), std::string::npos);
  ASSERT_EQ(fleet[0].disarm(fleet.run()).reply.dump(), fleet.dump_before(0));
}

TEST(Survival, AgentStoppedWithinItsLease) {
  Fleet fleet(2);
  fleet.arm({.lease = 10s, .orphan = 30s});
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  fleet[0].process().signal(SIGSTOP);
  EXPECT_TRUE(flow.is_cut(2500ms)) << "the lease holds on";
  fleet[0].process().signal(SIGCONT);
  ASSERT_TRUE(wait_until([&] { return fleet.heart(0).newest().violations_size() > 0; }));
  EXPECT_NE(fleet.heart(0).violations().find("stalled for"), std::string::npos) << fleet.heart(0).violations();
  EXPECT_TRUE(flow.to_b(1s));
}

TEST(TimedSurvival, ControllerGone) {
  Fleet fleet(2);
  fleet.arm(kShort);
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(200ms));
  const MonoTime gone = mono_now();
  for (const std::size_t i : {0U, 1U}) fleet.stop_heart(i);
  EXPECT_TRUE(flow.to_b(5s));
  const Nanos took = mono_now() - gone;
  fmt::print("traffic flows {} after the last heartbeat (orphan 900ms, lease 600ms)\n", format_duration(took));
  EXPECT_GT(took, 700ms) << "a short silence must not end a run";
  EXPECT_LT(took, 900ms + 600ms + 500ms);
  for (const std::size_t i : {0U, 1U}) {
    ASSERT_TRUE(wait_until([&] { return fleet[i].describe().reply.holder().empty(); }));
    EXPECT_EQ(network(fleet[i], fleet[1 - i].v4()), fleet.dump_before(i));
    const Heart late(fleet[i].stub(), fleet.run());
    ASSERT_TRUE(wait_until([&] { return late.ended().has_value(); }));
    EXPECT_EQ(late.ended()->error_code(), kPrecondition);
    EXPECT_NE(late.ended()->error_message().find("no heartbeat"), std::string::npos);
    // The same run does not come back to life; a new one may begin.
    EXPECT_EQ(fleet[i].arm(fleet.arm_request(fleet[i], kShort)).code(), kPrecondition);
    auto next = fleet.arm_request(fleet[i], kShort);
    next.mutable_run()->set_run("next");
    EXPECT_EQ(fleet[i].arm(next).code(), kOk);
    EXPECT_EQ(fleet[i].disarm(next.run()).reply.dump(), fleet.dump_before(i));
  }
}

// A detach can also fail while the agent lives on.
TEST(Survival, LeftoversOfAnEarlierRunDoNotStrandTheNode) {
  Fleet fleet(2);
  fleet.arm();
  fleet.stop_heart(0);
  fleet[0].process().signal(SIGKILL);
  (void)fleet[0].process().wait();
  if (has_tcx()) {
    fleet[0].start();
    EXPECT_EQ(network(fleet[0], fleet[1].v4()), fleet.dump_before(0)) << "gone with the agent";
  } else {
    const std::string journal = fleet[0].state_dir() + "/gate.journal";
    std::filesystem::rename(journal, journal + ".hidden");
    fleet[0].start();
    EXPECT_NE(network(fleet[0], fleet[1].v4()), fleet.dump_before(0));
    std::filesystem::rename(journal + ".hidden", journal);
  }
  auto next = fleet.arm_request(fleet[0]);
  next.mutable_run()->set_run("next");
  const auto armed = fleet[0].arm(next);
  ASSERT_EQ(armed.code(), kOk) << armed.status.error_message();
  EXPECT_EQ(armed.reply.dump(), fleet.dump_before(0)) << "cleaned before it looks";
  EXPECT_EQ(fleet[0].disarm(next.run()).reply.dump(), fleet.dump_before(0));
}

TEST(TimedSurvival, AgentReportedToEndInsideTheFault) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(200ms));
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  const MonoTime begin = mono_now();
  fleet[0].process().signal(SIGTERM);
  EXPECT_EQ(fleet[0].process().wait(), 0) << fleet[0].log();
  EXPECT_LT(mono_now() - begin, 3s);
  EXPECT_TRUE(flow.to_b(50ms)) << "healed before it ended, not by the lease";
  EXPECT_FALSE(std::filesystem::exists(fleet[0].socket()));
  fleet[0].start();
  EXPECT_EQ(fleet[0].log().find("leftover of a previous agent"), std::string::npos) << fleet[0].log();
  EXPECT_EQ(network(fleet[0], fleet[1].v4()), fleet.dump_before(0));
}

// Returns a foreign program that says "pass", after which the kernel calls no further program.
UniqueFd blinding_program() {
  const bpf_insn code[] = {{BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, 0}, {BPF_JMP | BPF_EXIT, 0, 0, 0, 0}};
  UniqueFd program(::bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "foreign", "GPL", code, 2, nullptr));
  if (!program) throw std::runtime_error("loading a program: " + std::string(strerror(errno)));
  return program;
}

// Adds it as the first filter of a device, which needs a clsact.
void add_foreign_filter(const Node& node) {
  const UniqueFd program = blinding_program();
  node.netns().run([&] {
    auto socket = value_of(NetlinkSocket::open());
    const Uplink uplink{"up0", ::if_nametoindex("up0")};
    (void)value_of(add_clsact(socket, uplink));
    // The filter has the gate's place, but not its name.
    NetlinkMessage message(RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL);
    message.header(tc_header(uplink.index, hook_parent(Direction::kEgress), 1, 1U << 16 | htons(ETH_P_ALL)))
        .put_string(TCA_KIND, "bpf")
        .nest(TCA_OPTIONS, [&](NetlinkMessage& options) {
          options.put(TCA_BPF_FD, static_cast<std::uint32_t>(program.get()))
              .put_string(TCA_BPF_NAME, "foreign")
              .put(TCA_BPF_FLAGS, std::uint32_t{TCA_BPF_FLAG_ACT_DIRECT});
        });
    check(socket.request(message).status("a foreign filter"));
  });
}

// The tests of the gate cover kernels without tcx.
TEST(Survival, ForeignFiltersHinderNoFault) {
  if (!has_tcx()) return;
  Fleet fleet(2);
  add_foreign_filter(fleet[0]);
  const auto described = fleet[0].describe({fleet[1].v4()}).reply;
  EXPECT_EQ(described.ahead_size(), 0) << described.ahead(0);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  const Flow flow(fleet[0], fleet[1]);
  EXPECT_TRUE(flow.is_cut(200ms)) << "node 0 drops alone";
  EXPECT_EQ(fleet.heart(0).violations(), "");
  const auto disarmed = fleet[0].disarm(fleet.run());
  ASSERT_EQ(disarmed.code(), kOk) << disarmed.status.error_message();
  EXPECT_EQ(disarmed.reply.dump(), described.dump());
}

TEST(Survival, ProgramsThatComeAheadAreOvertaken) {
  if (!has_tcx()) return;
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(100ms));
  const UniqueFd program = blinding_program();
  const auto link = fleet[0].netns().run(
      [&] { return value_of(attach_by_tcx({{"up0", ::if_nametoindex("up0")}, Direction::kEgress}, program.get())); });
  EXPECT_TRUE(wait_until([&] { return flow.is_cut(100ms); }));
  EXPECT_TRUE(flow.is_cut(300ms));
  EXPECT_EQ(fleet.heart(0).violations(), "");
}

TEST(Survival, OurGateRemovedEndsTheFault) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  take_gate_off(fleet[0].netns(), "up0");
  ASSERT_TRUE(wait_until([&] { return fleet.heart(0).newest().violations_size() > 0; }));
  EXPECT_NE(fleet.heart(0).violations().find("up0"), std::string::npos);
  const std::string first = fleet.heart(0).newest().violations(0);
  ASSERT_EQ(fleet[1].heal(fleet.run()).code(), kOk);
  EXPECT_TRUE(Flow(fleet[0], fleet[1]).to_b(1s));
  EXPECT_EQ(fleet.heart(0).newest().violations(0), first) << "violations never shrink";
  const auto disarmed = fleet[0].disarm(fleet.run());
  ASSERT_EQ(disarmed.code(), kOk) << disarmed.status.error_message();
  EXPECT_EQ(disarmed.reply.dump(), fleet.dump_before(0));
}

// The controller has set another start since, which such a request must not replace.
TEST(Postponement, ALoadThatIsReadAfterItsDeadlineIsRefused) {
  Fleet fleet(2);
  fleet.arm({.lease = 10s, .orphan = 30s});
  const Flow flow(fleet[0], fleet[1]);
  zonequake::LoadRequest late = fleet.cut_request({1}, mono_now(), mono_now() + 60s);
  late.set_deadline_mono_ns(to_ns(mono_now()));
  EXPECT_NE(fleet[0].load(late).code(), kOk);
  EXPECT_TRUE(flow.to_b(5s));
}

TEST(Postponement, IsAViolationOnceTheFaultHasBegun) {
  Fleet fleet(2);
  fleet.arm({.lease = 10s, .orphan = 30s});
  for (const std::uint32_t node : {0U, 1U}) {
    for (const Nanos lead : {node == 0 ? Nanos{0} : Nanos{1h}, Nanos{2h}}) {
      auto request = fleet.cut_request({1 - node}, mono_now() + lead, mono_now() + lead + 60s);
      request.set_deadline_mono_ns(to_ns(mono_now() + 1h));
      ASSERT_EQ(fleet[node].load(request).code(), kOk);
    }
  }
  ASSERT_TRUE(wait_until([&] { return fleet.heart(0).newest().violations_size() > 0; }));
  EXPECT_EQ(fleet.heart(0).violations(), "the request to postpone the fault came after its start");
  EXPECT_EQ(fleet[1].load(fleet.cut_request({0}, mono_now() + 3h, mono_now() + 4h)).code(), kOk);
}

}  // namespace
}  // namespace zq::test
