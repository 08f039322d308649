// Tests the gate alongside other programs: filters before it, foreign devices, interference and leftovers.
#include <linux/bpf.h>

#include <fstream>

#include "agent/base/network_changes.h"
#include "agent/dataplane/gate/capability_report.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/hold_clsact.h"
#include "agent/dataplane/gate/hooks.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "tests/integration/agent/dataplane/delay_line/forked.h"
#include "tests/integration/agent/dataplane/gate/foreign.h"

namespace zq::test {
namespace {

std::string dump(const TwoNodes& nodes) {
  return nodes.a.run([&] { return value_of(dump_network(nodes.config().uplinks)); });
}
std::vector<std::string> violations(const Gate& gate) { return value_of(gate.violations()); }
bool journal_exists(const TwoNodes& nodes) { return std::ifstream(nodes.state.path() + "/gate.journal").good(); }

TEST(Ownership, DumpsBeforeAndAfterAreTheSame) {
  const TwoNodes nodes;
  nodes.a.tc("qdisc add dev up0 root handle 1: htb default 10");
  nodes.a.tc("class add dev up0 parent 1: classid 1:10 htb rate 1gbit");
  nodes.a.tc("filter add dev up0 parent 1: protocol ip prio 5 u32 match ip dport 9 0xffff flowid 1:10");
  const std::string before = dump(nodes);
  for (const char* expected : {"link up0", "qdisc up0 htb", "class up0 htb", "u32 handle"}) {
    EXPECT_THAT(before, testing::HasSubstr(expected));
  }
  for (const bool avoid_tcx : {false, true}) {
    GateConfig config = nodes.config();
    config.avoid_tcx = avoid_tcx;
    Gate gate = nodes.attach(config);
    EXPECT_EQ(gate.is_filter(), avoid_tcx || !has_tcx());
    EXPECT_EQ(journal_exists(nodes), gate.is_filter()) << "tcx leaves nothing to remember";
    EXPECT_THAT(dump(nodes), testing::HasSubstr(gate.is_filter() ? "clsact" : "tcx program"));
    ASSERT_TRUE(value_of(gate.renew_lease(30s)));
    check(gate.load(cut(1)));
    const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
    ASSERT_EQ(a.send(TwoNodes::kB4, 7000), 0);
    ASSERT_EQ(a.send("10.66.0.9", 7000), 0);
    check(gate.detach());
    EXPECT_EQ(dump(nodes), before);
    EXPECT_FALSE(journal_exists(nodes));
    check(gate.detach());
  }
  {
    const Gate gate = nodes.attach();
  }
  EXPECT_EQ(dump(nodes), before) << "the destructor detaches, too";
  EXPECT_FALSE(journal_exists(nodes));
  EXPECT_THAT(nodes.a.run([] { return value_of(dump_everything()); }), testing::HasSubstr("link lo"));
}

// A command query holds copies of all the agent's descriptors from its fork until it has closed them.
TEST(Ownership, AForkedChildKeepsNothingOfADetachedGate) {
  for (const bool avoid_tcx : {false, true}) {
    const TwoNodes nodes;
    const auto dump_all = [&] { return nodes.a.run([] { return value_of(dump_everything()); }); };
    const std::string before = dump_all();
    GateConfig config = nodes.config();
    config.avoid_tcx = avoid_tcx;
    Gate gate = nodes.attach(config);
    // Both need a TAP device: the exit of the queues, and without netem the delay line.
    Impairment rate, delay;
    rate.rate_bps = 1'000'000;
    delay.delay = 10ms;
    const FaultSegment slow{.window = {Nanos{0}, since_boot() + 60s}, .treatment = Treatment::kImpair};
    FaultSegment late = slow;
    late.impairment = 1;
    check(gate.load({{{kEgress, 1, {late}}, {kIngress, 1, {slow}}}, {rate, delay}}));
    const Forked child(::pause);
    check(gate.detach());
    EXPECT_THAT(changes_between(before, dump_all()).left, testing::IsEmpty());
  }
}

// Devices that a dead agent has left must not look like another program's changes.
TEST(Ownership, AllThatAGateMakesIsReportedAsOurs) {
  const TwoNodes nodes;
  const auto dump_all = [&] { return nodes.a.run([] { return value_of(dump_everything()); }); };
  const std::string before = dump_all();
  for (const bool avoid_tcx : {false, true}) {
    GateConfig config = nodes.config();
    config.avoid_tcx = avoid_tcx;
    Gate gate = nodes.attach(config);
    FaultSegment slow{.window = {Nanos{0}, since_boot() + 60s}, .treatment = Treatment::kImpair};
    Impairment rate;
    rate.rate_bps = 1'000'000;
    check(gate.load({{{kEgress, 1, {slow}}, {kIngress, 1, {slow}}}, {rate}}));
    const NetworkChanges changes = changes_between(before, dump_all());
    EXPECT_THAT(changes.others, testing::IsEmpty());
    EXPECT_THAT(changes.left, testing::Contains(testing::HasSubstr("up0: egress")));
    EXPECT_THAT(changes.left, testing::Contains(testing::HasSubstr("zq-egress: device")));
    check(gate.detach());
  }
}

// The device goes away when a virtual machine is killed, for example.
TEST(Ownership, AContainerPortMayGoAwayWithTheContainerBehindIt) {
  for (const bool avoid_tcx : {false, true}) {
    const TwoNodes nodes;
    const TestNetns container;
    connect_veth(nodes.a, "port0", container, "eth0");
    GateConfig config = nodes.config();
    config.avoid_tcx = avoid_tcx;
    config.uplinks.push_back(
        {.device = "port0", .index = nodes.a.device_index("port0"), .is_container_port = true, .may_go = true});
    Gate gate = nodes.attach(config);
    nodes.a.ip("link del port0");
    EXPECT_THAT(violations(gate), testing::IsEmpty());
    EXPECT_THAT(nodes.a.run([&] { return value_of(gate.stay_ahead()); }), testing::IsEmpty());
    FaultSegment slow{.window = {Nanos{0}, since_boot() + 60s}, .treatment = Treatment::kImpair};
    Impairment rate;
    rate.rate_bps = 1'000'000;
    check(gate.load({{{kEgress, 1, {slow}}}, {rate}}));
    nodes.a.ip("link del up0");
    EXPECT_THAT(violations(gate), testing::ElementsAre("device up0 went away"));
    check(gate.detach());
  }
}

TEST(Ownership, AScheduleThatFailsHalfWayLeavesNothing) {
  const TwoNodes nodes;
  nodes.a.ip("link add zq-ingress type bridge");
  const std::string before = dump(nodes);
  Gate gate = nodes.attach();
  FaultSegment slow{.window = {Nanos{0}, since_boot() + 60s}};
  slow.treatment = Treatment::kImpair;
  Impairment rate;
  rate.rate_bps = 1'000'000;
  const auto loaded = gate.load({{{kEgress, 1, {slow}}, {kIngress, 1, {slow}}}, {rate}});
  ASSERT_FALSE(loaded);
  EXPECT_THAT(loaded.error().message, testing::HasSubstr("zq-ingress: it already exists"));
  check(gate.detach());
  EXPECT_EQ(dump(nodes), before);
}

TEST(Ownership, TheDumpSeesWhatIsLeftBehind) {
  const TwoNodes nodes;
  const std::string before = dump(nodes);
  nodes.a.tc("qdisc add dev up0 clsact");
  const std::string with_clsact = dump(nodes);
  EXPECT_NE(with_clsact, before);
  add_foreign_filter(nodes, kEgress, 9, "other");
  EXPECT_NE(dump(nodes), with_clsact);
  nodes.a.ip("link set up0 mtu 1400");
  EXPECT_THAT(dump(nodes), testing::HasSubstr("mtu 1400"));
}

TEST(Ownership, JoinsAForeignClsactAndLeavesItAlone) {
  const TwoNodes nodes;
  nodes.a.tc("qdisc add dev up0 clsact");
  add_foreign_filter(nodes, kEgress, 7, "their_egress");
  add_foreign_filter(nodes, kIngress, 2, "their_ingress");
  nodes.a.tc("filter add dev up0 egress protocol ip prio 9 u32 match ip dport 9 0xffff flowid 1:1");
  const std::string before = dump(nodes);
  Gate gate = nodes.attach(nodes.config_of_filter());
  EXPECT_THAT(violations(gate), testing::IsEmpty());
  check(gate.detach());
  EXPECT_EQ(dump(nodes), before);
}

TEST(Ownership, KeepsClsactWhenOthersCameToUseIt) {
  const TwoNodes nodes;
  Gate gate = nodes.attach(nodes.config_of_filter());
  add_foreign_filter(nodes, kIngress, 7, "newcomer");
  EXPECT_THAT(violations(gate), testing::IsEmpty()) << "after the gate it does no harm";
  check(gate.detach());
  const std::string after = dump(nodes);
  EXPECT_THAT(after, testing::HasSubstr("clsact"));
  EXPECT_THAT(after, testing::HasSubstr("pref 7"));
  EXPECT_THAT(after, testing::Not(testing::HasSubstr("pref 1 ")));
}

// Like Cilium's, this filter has the first priority, and no later one sees what it passes.
TEST(Ownership, RunsBeforeABpfFilterOfItsOwnPriority) {
  const TwoNodes nodes;
  nodes.a.tc("qdisc add dev up0 clsact");
  add_filter(nodes.a, kEgress, 1, "cni", foreign_program(BPF_PROG_TYPE_SCHED_CLS, "other", TC_ACT_OK));
  const std::string before = dump(nodes);
  Gate gate = nodes.attach(nodes.config_of_filter());
  EXPECT_THAT(violations(gate), testing::IsEmpty());
  ASSERT_TRUE(value_of(gate.renew_lease(30s)));
  check(gate.load(cut(1)));
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000), b(nodes.b, TwoNodes::kB4, 7000);
  (void)a.send(TwoNodes::kB4, 7000);
  EXPECT_EQ(counter(gate, kEgress, 1).dropped_packets, 1U);
  check(gate.detach());
  EXPECT_EQ(dump(nodes), before);
}

TEST(Ownership, RefusesByNameWhatStandsAhead) {
  const TwoNodes nodes;
  nodes.a.tc("qdisc add dev up0 clsact");
  nodes.a.tc("filter add dev up0 ingress protocol ip prio 1 u32 match ip dport 9 0xffff");
  const std::string before = dump(nodes);
  const auto refused = nodes.try_attach(nodes.config_of_filter());
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, ErrorCode::kRefused);
  EXPECT_THAT(refused.error().message,
              testing::AllOf(testing::HasSubstr("up0 ingress: filter pref 1 u32"), testing::HasSubstr("Linux 6.6"),
                             testing::Not(testing::HasSubstr("remove"))));
  EXPECT_EQ(dump(nodes), before);
  EXPECT_FALSE(journal_exists(nodes));
  const auto ahead = nodes.a.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    return value_of(list_ahead(socket, nodes.config().uplinks));
  });
  EXPECT_THAT(ahead, testing::Contains(testing::HasSubstr("pref 1 u32")));
}

TEST(Ownership, RefusesAnIngressQdiscInsteadOfClsact) {
  const TwoNodes nodes;
  nodes.a.tc("qdisc add dev up0 ingress");
  EXPECT_THAT(error_of(nodes.try_attach(nodes.config_of_filter())),
              testing::HasSubstr("'ingress' qdisc where the packet filter needs clsact"));
}

TEST(Ownership, RefusesASecondGate) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach();
  const TempDir other_state;
  const auto second = nodes.a.run([&] { return Gate::attach(nodes.config(), other_state.path()); });
  EXPECT_THAT(error_of(second), testing::HasSubstr("has a packet filter already"));
  EXPECT_THAT(violations(gate), testing::IsEmpty()) << "and leaves the first one alone";
}

// Two agents start together: both have checked for another gate before either has attached its own.
TEST(Ownership, AGateThatIsSlowerLeavesTheFirstOneAlone) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  const TempDir other_state;
  const Status second = nodes.a.run([&]() -> Status {
    const GateObject object = value_of(GateObject::load(nodes.config()));
    const auto hold = hold_by_clsact(object, nodes.config().uplinks, other_state.path());
    return hold ? Status() : std::unexpected(hold.error());
  });
  EXPECT_THAT(error_of(second), testing::HasSubstr("cannot add the gate to up0"));
  EXPECT_THAT(violations(gate), testing::IsEmpty());
}

TEST(Ownership, ANewcomerAtOurPriorityIsAViolation) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  EXPECT_THAT(violations(gate), testing::IsEmpty());
  add_foreign_filter(nodes, kEgress, kGateFilter.priority, "intruder");
  EXPECT_THAT(violations(gate),
              testing::ElementsAre(testing::AllOf(testing::HasSubstr("up0 egress"), testing::HasSubstr("'intruder'"),
                                                  testing::HasSubstr("runs before the gate"))));
}

TEST(Ownership, RemovedFiltersAreViolations) {
  const TwoNodes nodes;
  Gate gate = nodes.attach(nodes.config_of_filter());
  nodes.a.tc("filter del dev up0 egress pref 1");
  EXPECT_THAT(violations(gate), testing::ElementsAre("up0 egress: the gate's filter is gone"));
  nodes.a.tc("qdisc del dev up0 clsact");
  EXPECT_THAT(violations(gate), testing::SizeIs(2));
  EXPECT_EQ(error_of(gate.detach()), "") << "what is gone need not be removed";
  EXPECT_FALSE(journal_exists(nodes));
}

TEST(Ownership, AReplacedProgramIsAViolation) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  nodes.a.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    const Uplink uplink = nodes.config().uplinks.front();
    ASSERT_TRUE(value_of(remove_filter(socket, {uplink, kEgress}, kGateFilter)));
    const UniqueFd impostor = foreign_program(BPF_PROG_TYPE_SCHED_CLS, "impostor", -1);
    check(add_gate_filter(socket, {uplink, kEgress}, impostor.get()));
  });
  EXPECT_THAT(violations(gate), testing::ElementsAre("up0 egress: zonequake's tc filter runs another program"));
}

TEST(Ownership, ADeviceThatGoesAwayIsAViolation) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  nodes.a.ip("link del up0");
  EXPECT_THAT(violations(gate), testing::ElementsAre("device up0 went away"));
  EXPECT_EQ(error_of(gate.detach()), "");
  EXPECT_FALSE(journal_exists(nodes));
}

TEST(Ownership, AProgramOfTcxAheadOfAFilterIsRefusedByName) {
  const TwoNodes nodes;
  if (!has_tcx()) return;  // without tcx no program can be there
  const UniqueFd program = foreign_program(BPF_PROG_TYPE_SCHED_CLS, "their_tcx", 0);
  const UniqueFd link = put_ahead(nodes.a, kEgress, program);
  EXPECT_THAT(error_of(nodes.try_attach(nodes.config_of_filter())),
              testing::ContainsRegex("up0 egress: tcx program [0-9]+ 'their_tcx'"));
  EXPECT_THAT(dump(nodes), testing::HasSubstr("hook up0 egress tcx program"));
}

TEST(Ownership, ADamagedJournalIsReported) {
  const TwoNodes nodes;
  std::ofstream(nodes.state.path() + "/gate.journal") << "{\"version\": 1";
  const auto cleaned = nodes.a.run([&] { return clean_leftovers(nodes.state.path()); });
  EXPECT_THAT(error_of(cleaned),
              testing::AllOf(testing::HasSubstr("gate.journal is damaged"), testing::HasSubstr("zonequake_gate")));
}

TEST(Ownership, AJournalOfAnotherNamespaceIsNotActedUpon) {
  const TwoNodes nodes;
  const Gate gate = nodes.attach(nodes.config_of_filter());
  const auto in_b = nodes.b.run([&] { return clean_leftovers(nodes.state.path()); });
  EXPECT_THAT(error_of(in_b), testing::HasSubstr("another network namespace (/run/netns/" + nodes.a.name() + ")"));
  EXPECT_THAT(violations(gate), testing::IsEmpty());
}

TEST(Ownership, NothingIsChangedWithoutAJournal) {
  const TwoNodes nodes;
  const std::string before = dump(nodes);
  const auto attached =
      nodes.a.run([&] { return Gate::attach(nodes.config_of_filter(), nodes.state.path() + "/missing"); });
  EXPECT_THAT(error_of(attached), testing::HasSubstr("does its directory exist?"));
  EXPECT_EQ(dump(nodes), before);
}

TEST(Ownership, ThisKernelLacksNothing) { EXPECT_THAT(missing_capabilities(), testing::IsEmpty()); }

}  // namespace
}  // namespace zq::test
