#include "controller/verify/evidence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "results/records/queue_balance.h"

namespace zq {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr std::int64_t kT = 1'000'000'000'000;
constexpr std::int64_t kMs = 1'000'000;

// Two nodes in two groups, cut from each other for 10 s from T.
struct Fixture {
  Cluster cluster;
  Plan plan;
  std::vector<FaultEvidenceRecord> evidence;
  std::vector<PathRecord> paths;

  Fixture() {
    cluster.nodes.resize(2);
    cluster.nodes[0].name = "a1";
    cluster.nodes[1].name = "b1";
    plan.groups = {{0}, {1}};
    const std::vector<FaultSegment> segments{{.window = {Nanos{0}, std::chrono::seconds(10)}}};
    for (NodeId node = 0; node < 2; ++node) {
      const GroupId peer = 1 - node;
      PathRecord& path = paths.emplace_back();
      path.from = cluster.nodes[node].name;
      path.to = cluster.nodes[peer].name;
      path.stage = "during:partition";
      path.sent = path.sent_in_window = 100;
      plan.schedules.push_back(
          {.node = node,
           .group = node,
           .entries = {{Direction::kEgress, peer, segments}, {Direction::kIngress, peer, segments}},
           .path_targets = {1 - node}});
      for (const bool egress : {true, false}) {
        FaultEvidenceRecord& record = evidence.emplace_back();
        record.node = cluster.nodes[node].name;
        zonequake::WindowEvidence& reported = record.reported;
        reported.set_direction(egress ? zonequake::EGRESS : zonequake::INGRESS);
        reported.set_group(peer);
        reported.set_from_mono_ns(kT);
        reported.set_until_mono_ns(kT + 10'000 * kMs);
        reported.set_last_passed_mono_ns(kT - (node + 1) * kMs);
        reported.set_first_passed_mono_ns(kT + 10'001 * kMs);
        if (!egress) continue;
        reported.set_dropped_packets(100);
        reported.set_dropped_bytes(6400);
        reported.set_first_dropped_mono_ns(kT + (node + 2) * kMs);
        reported.set_last_dropped_mono_ns(kT + 9'999 * kMs);
      }
    }
  }

  [[nodiscard]] Findings assess() const { return assess_gates(plan, cluster, mono_from_ns(kT), evidence, paths); }
};

TEST(Gates, SoundEvidenceHasNoFindings) {
  const Findings findings = Fixture().assess();
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(findings.texts(FindingEffect::kUnproven), IsEmpty());
}

// The receivers' part of an impairment is about packets to many, of which there may be none.
TEST(Gates, PacketsToManyProveNothingAndNeedNotCome) {
  Fixture fixture;
  fixture.plan.impairments.emplace_back().delay = Nanos{kMs};
  for (std::size_t i = 0; i < 4; ++i) {
    const bool egress = i % 2 == 0;
    FaultSegment& segment = fixture.plan.schedules[i / 2].entries[i % 2].segments[0];
    segment.treatment = Treatment::kImpair;
    segment.to_many = !egress;
    zonequake::WindowEvidence& reported = fixture.evidence[i].reported;
    reported.set_treatment(zonequake::IMPAIR);
    reported.set_impaired_packets(egress ? 5 : 0);
  }
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), IsEmpty());
  fixture.evidence[0].reported.set_impaired_packets(0);
  fixture.evidence[3].reported.set_impaired_packets(5);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven),
              testing::ElementsAre(HasSubstr("no packet from {a1} to {b1} matched")));
}

TEST(Gates, PacketsThatPassedAreBlamedOnTheLeaseOnlyIfThatLapsed) {
  Fixture fixture;
  zonequake::WindowEvidence& reported = fixture.evidence[0].reported;
  reported.set_treatment(zonequake::FORGET);
  reported.set_passed_packets(3);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid), testing::Contains(HasSubstr("was full")));
  reported.set_first_passed_mono_ns(kT + 5'000 * kMs);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid), testing::Contains(HasSubstr("lease had expired")));
}

TEST(Gates, BoundaryWithoutDropsDidNotBite) {
  Fixture fixture;
  fixture.evidence[2].reported.set_dropped_packets(0);  // b1's egress, the only one that saw b -> a
  const Findings findings = fixture.assess();
  ASSERT_THAT(findings.texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[0], HasSubstr("from {b1} to {a1}"));
}

TEST(Gates, WithoutAnAttemptItIsOpenWhetherItBites) {
  Fixture fixture;
  fixture.evidence[2].reported.set_dropped_packets(0);
  fixture.paths[1].sent_in_window = 0;
  const Findings findings = fixture.assess();
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid), IsEmpty());
  ASSERT_THAT(findings.texts(FindingEffect::kUnproven), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kUnproven)[0], HasSubstr("from {b1} to {a1}"));
}

TEST(Gates, EveryNodeMustReportEveryWindow) {
  Fixture fixture;
  fixture.evidence.erase(fixture.evidence.begin() + 1);  // a1's ingress
  Findings findings = fixture.assess();
  ASSERT_THAT(findings.texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[0], HasSubstr("a1 did not report packet counters"));
  fixture.evidence.clear();
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid),
              SizeIs(4));  // two nodes, two directions that did not bite
}

TEST(Gates, PacketsPassedInsideTheWindowMakeItInvalid) {
  Fixture fixture;
  fixture.evidence[1].reported.set_passed_packets(3);
  const Findings findings = fixture.assess();
  ASSERT_THAT(findings.texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[0], HasSubstr("a1 let 3 packets pass"));
}

TEST(Gates, DropBeforeTAndPassAfterTAreFound) {
  Fixture fixture;
  fixture.evidence[0].reported.set_first_dropped_mono_ns(kT - 5);
  fixture.evidence[3].reported.set_last_passed_mono_ns(kT + 5);
  const Findings findings = fixture.assess();
  ASSERT_THAT(findings.texts(FindingEffect::kInvalid), SizeIs(2));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[0],
              HasSubstr("a1 dropped a packet 5ns before the fault's start"));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[1],
              HasSubstr("b1 let a packet pass 5ns after the fault's start"));
}

// Both nodes' egress and ingress segments become that of the test.
void treat(Fixture& fixture, const FaultSegment& segment, zonequake::Treatment treatment) {
  for (NodeSchedule& schedule : fixture.plan.schedules) {
    for (ScheduleEntry& entry : schedule.entries) {
      entry.segments = {segment};
    }
  }
  for (FaultEvidenceRecord& record : fixture.evidence) {
    record.reported.set_treatment(treatment);
    record.reported.set_dropped_packets(0);
    record.reported.set_first_dropped_mono_ns(0);
  }
}

FaultSegment whole_window() {
  FaultSegment segment;
  segment.window = {Nanos{0}, std::chrono::seconds(10)};
  return segment;
}

TEST(Gates, APartThatNothingMatchesProvesNothing) {
  Fixture fixture;
  FaultSegment segment = whole_window();
  segment.scope.protocol = 6;
  treat(fixture, segment, zonequake::DROP);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid), IsEmpty());
  ASSERT_THAT(fixture.assess().texts(FindingEffect::kUnproven), SizeIs(2));
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven)[0], HasSubstr("matched the fault 'drop of tcp'"));
  for (FaultEvidenceRecord& record : fixture.evidence) record.reported.set_dropped_packets(1);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), IsEmpty());
}

// A request that is dropped gets no answer that could be.
TEST(Gates, BlockedPortsAreProvenByDroppedRequests) {
  Fixture fixture;
  FaultSegment segment = whole_window();
  segment.scope.protocol = 6;
  segment.scope.ports = {{8080, 8080}};
  treat(fixture, segment, zonequake::DROP);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), SizeIs(2));
  fixture.evidence[0].reported.set_dropped_packets(3);  // a1's egress
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), IsEmpty());
  // No request was sent to the other ports.
  for (ScheduleEntry& entry : fixture.plan.schedules[1].entries) {
    if (entry.direction == Direction::kEgress) entry.segments[0].scope.ports = {{80, 80}};
  }
  for (ScheduleEntry& entry : fixture.plan.schedules[0].entries) {
    if (entry.direction == Direction::kIngress) entry.segments[0].scope.ports = {{80, 80}};
  }
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), ElementsAre(HasSubstr("from {b1} to {a1} matched")));
}

TEST(Gates, FlappingHasToDropAndToPass) {
  Fixture fixture;
  FaultSegment segment = whole_window();
  segment.period = std::chrono::seconds(1);
  segment.on = std::chrono::milliseconds(300);
  treat(fixture, segment, zonequake::DROP);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), SizeIs(2));  // dropped nothing
  for (FaultEvidenceRecord& record : fixture.evidence) record.reported.set_dropped_packets(30);
  for (PathRecord& path : fixture.paths) path.received = 70;
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), IsEmpty());
  fixture.paths[0].received = 0;
  ASSERT_THAT(fixture.assess().texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kInvalid)[0], HasSubstr("never let a packet pass"));
}

TEST(Gates, ImpairmentsHaveToMeetPacketsOnEveryBoundaryAndDirection) {
  Fixture fixture;
  fixture.plan.impairments.resize(1);
  fixture.plan.impairments[0].delay = std::chrono::milliseconds(50);
  FaultSegment segment = whole_window();
  segment.treatment = Treatment::kImpair;
  treat(fixture, segment, zonequake::IMPAIR);
  fixture.evidence[0].reported.set_impaired_packets(10);  // a1's egress
  const Findings findings = fixture.assess();
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid), IsEmpty());
  ASSERT_THAT(findings.texts(FindingEffect::kUnproven), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kUnproven)[0],
              HasSubstr("from {b1} to {a1} matched the fault 'delay 50ms'"));
}

TEST(Gates, AGrayFailureHasToTakeAConnectionSomewhere) {
  Fixture fixture;
  fixture.plan.impairments.resize(1);
  fixture.plan.impairments[0].gray = 0.2;
  FaultSegment segment = whole_window();
  segment.treatment = Treatment::kImpair;
  treat(fixture, segment, zonequake::IMPAIR);
  for (FaultEvidenceRecord& record : fixture.evidence) {
    record.reported.set_impaired_packets(10);
    record.reported.set_spared_connections(3);
  }
  const Findings findings = fixture.assess();
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid), IsEmpty());
  ASSERT_THAT(findings.texts(FindingEffect::kUnproven), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kUnproven)[0], HasSubstr("'gray 20%' hit none of the 12 connections"));
  fixture.evidence[2].reported.set_gray_connections(1);
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), IsEmpty());
}

TEST(Queues, OverflowsAndPacketsThatWentPastAQueueMakeTheRunInvalid) {
  QueueRecord queue{.node = "a1"};
  queue.requested = "delay 50ms";
  queue.reported.set_shaping_device("netem");
  queue.reported.set_dropped_packets(3);
  ASSERT_THAT(assess_queues({queue}).texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(assess_queues({queue}).texts(FindingEffect::kInvalid)[0], HasSubstr("overflowed and dropped 3 packets"));
  queue.reported.set_dropped_packets(0);
  EXPECT_THAT(assess_queues({queue}).texts(FindingEffect::kInvalid), IsEmpty());
  zonequake::EvidenceReply reply;
  reply.add_counters();
  EXPECT_THAT(assess_counters("a1", reply).texts(FindingEffect::kInvalid), IsEmpty());
  reply.mutable_counters(0)->set_unqueued_packets(2);
  ASSERT_THAT(assess_counters("a1", reply).texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(assess_counters("a1", reply).texts(FindingEffect::kInvalid)[0], HasSubstr("did not delay 2 packets"));
}

TEST(Queues, EveryPacketThatWasGivenToOneIsAccountedFor) {
  FaultEvidenceRecord first{.node = "a1"}, second{.node = "a1"}, other{.node = "b1"};
  first.reported.set_queued_segments(60);
  second.reported.set_queued_segments(40);
  other.reported.set_queued_segments(7);
  QueueRecord queue{.node = "a1", .requested = "delay 50ms"};
  queue.reported.set_sent_packets(90);
  queue.reported.set_excess_packets(6);
  queue.reported.set_discarded_packets(3);
  queue.reported.set_backlog_packets(1);
  QueueRecord short_of_one{.node = "b1", .requested = "rate 1mbit"};
  short_of_one.reported.set_sent_packets(6);
  const auto balances = balance_queues({first, second, other}, {queue, short_of_one});
  ASSERT_THAT(balances, SizeIs(2));
  EXPECT_TRUE(balances[0].balances());
  EXPECT_EQ(balances[0].to_string(),
            "a1 egress to group 0: delay 50ms: 100 enqueued = 90 sent + 6 over the rate + 3 discarded "
            "at its removal + 1 held");
  EXPECT_FALSE(balances[1].balances());
  EXPECT_EQ(balances[1].to_string(), "b1 egress to group 0: rate 1mbit: 7 enqueued but 6 sent");
}

PathRecord path(bool cut, std::uint64_t sent, std::uint64_t received) {
  return {.stage = "during:partition",
          .from = "a1",
          .to = "b1",
          .address = "10.66.2.1",
          .expected_cut = cut,
          .sent = sent,
          .received = received,
          .sent_in_window = cut ? sent : 0,
          .received_in_window = 0,
          .rtt_p50_ns = 0};
}

TEST(Paths, BlockedAndOpenPathsAreDistinguished) {
  EXPECT_THAT(assess_paths({path(true, 100, 0), path(false, 100, 99)}).texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(assess_paths({path(true, 100, 1)}).texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(assess_paths({path(false, 100, 50)}).texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(assess_paths({path(false, 100, 0)}).texts(FindingEffect::kInvalid), SizeIs(1));
}

TEST(Paths, TheProbeKindIsNamedForAnUnansweredPath) {
  PathRecord silent = path(false, 100, 0);
  silent.tried = "pings";
  EXPECT_THAT(
      assess_paths({silent}).texts(FindingEffect::kInvalid),
      ElementsAre(AllOf(HasSubstr("b1 answered none of 100 pings from a1"), HasSubstr("tcp_probe_port = 5432"))));
  silent.tried = "connection attempts to port 5432";
  EXPECT_THAT(assess_paths({silent}).texts(FindingEffect::kInvalid),
              ElementsAre(AllOf(HasSubstr("none of 100 connection attempts to port 5432"),
                                HasSubstr("neither accepted nor refused"))));
}

TEST(Paths, AClosedPortIsNamedOnce) {
  EXPECT_THAT(assess_paths(std::vector(12, path(false, 100, 0))).texts(FindingEffect::kInvalid),
              ElementsAre(HasSubstr("UDP port 5799 (also on 11 other paths)")));
}

TEST(Paths, FewPacketsMayMissTwo) {
  EXPECT_THAT(assess_paths({path(false, 5, 3)}).texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(assess_paths({path(false, 2, 0)}).texts(FindingEffect::kInvalid), SizeIs(1));
}

TEST(Paths, NoAttemptIsInconclusiveNotProof) {
  const Findings findings = assess_paths({path(true, 0, 0), path(false, 0, 0)});
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid), IsEmpty());
  EXPECT_THAT(findings.texts(FindingEffect::kInconclusive), SizeIs(2));
}

TEST(Paths, ProbesSentInsideTheWindowThatArriveAreALeak) {
  PathRecord leak = path(true, 100, 1);
  leak.received_in_window = 1;
  const Findings findings = assess_paths({leak});
  ASSERT_THAT(findings.texts(FindingEffect::kInvalid), SizeIs(1));
  EXPECT_THAT(findings.texts(FindingEffect::kInvalid)[0], HasSubstr("1 of 100 probes"));
}

TEST(Gates, ANodeWithoutAnAgentThatGetsNoRequestsNeedNotAnswer) {
  Fixture fixture;
  fixture.plan.schedules[1] = {.node = 1, .group = 1, .entries = {}, .path_targets = {}, .has_agent = false};
  fixture.evidence.resize(2);
  fixture.paths.resize(1);
  EXPECT_THAT(fixture.assess().codes(), IsEmpty());
  fixture.plan.schedules[0].entries.erase(fixture.plan.schedules[0].entries.begin());
  EXPECT_THAT(fixture.assess().codes(), ElementsAre(FindingCode::kFaultNotHit)) << "one way only";
}

TEST(Gates, AnIdleExternalLeavesOpenOnlyAFaultThatIsAboutNothingElse) {
  Fixture fixture;
  fixture.plan.externals.push_back({"outside"});
  std::vector<ScheduleEntry>& entries = fixture.plan.schedules[0].entries;
  entries.push_back({Direction::kIngress, 2, entries[0].segments});
  fixture.evidence.push_back(fixture.evidence[1]);
  fixture.evidence.back().reported.set_group(2);
  EXPECT_THAT(fixture.assess().codes(), IsEmpty());
  entries.back().segments[0].scope.protocol = 6;
  EXPECT_THAT(fixture.assess().codes(), ElementsAre(FindingCode::kFaultNotHit)) << "another fault";
  entries.back().segments[0].scope = {};
  entries.erase(entries.begin(), entries.end() - 1);
  fixture.plan.schedules[1].entries.clear();
  EXPECT_THAT(fixture.assess().texts(FindingEffect::kUnproven), ElementsAre(HasSubstr("from outside to {a1}")));
  fixture.evidence.back().reported.set_dropped_packets(1);
  EXPECT_THAT(fixture.assess().codes(), IsEmpty());
}

TEST(Gates, ANodeWithoutPowerNeedsNoPacketToTheOutside) {
  Fixture run;
  run.plan.externals.push_back({"outside"});
  std::vector<ScheduleEntry>& entries = run.plan.schedules[0].entries;
  entries = {{Direction::kIngress, 2, entries[0].segments}};
  run.plan.schedules[1].entries.clear();
  run.evidence[1].reported.set_group(2);
  PlannedFault& power = run.plan.faults.emplace_back();
  power.packets = power.processes = true;
  power.window = entries[0].segments[0].window;
  power.nodes = {1};
  EXPECT_THAT(run.assess().codes(), ElementsAre(FindingCode::kFaultNotHit)) << "another node";
  power.nodes = {0};
  EXPECT_THAT(run.assess().codes(), IsEmpty());
  power.window.until /= 2;
  EXPECT_THAT(run.assess().codes(), ElementsAre(FindingCode::kFaultNotHit)) << "it has power again";
}

TEST(Gates, AFaultOnPodsNeedsOneOfTheirPackets) {
  Fixture run;
  for (NodeSchedule& schedule : run.plan.schedules) {
    for (ScheduleEntry& entry : schedule.entries) entry.segments.front().scope.pod_set = 1;
  }
  run.evidence[0].reported.set_dropped_packets(0);
  EXPECT_THAT(run.assess().codes(), IsEmpty());
  run.evidence[2].reported.set_dropped_packets(0);
  EXPECT_THAT(run.assess().codes(), testing::Contains(FindingCode::kFaultNotHit));
}

}  // namespace
}  // namespace zq
