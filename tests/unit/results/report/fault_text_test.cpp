#include "results/report/fault_text.h"

#include <gmock/gmock.h>

#include "agent/base/schedule.h"
#include "results/report/run_summary.h"
#include "results/report/verdict_text.h"
#include "tests/unit/results/report/summary_fixture.h"

namespace zq {
namespace {

using test::fault_summary_of;
using test::kFault;
using test::kSecond;
using test::SummaryTest;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class ProofTest : public SummaryTest {
 protected:
  using Boundaries = std::vector<std::pair<std::uint32_t, std::uint32_t>>;  // groups: from, to

  // Each zone has one node and is a group: a1, b1, ...
  ProofTest() { set_zones("abc"); }

  void set_zones(const std::string& zones) {
    run_.nodes.clear();
    for (const char zone : zones) {
      const std::string name(1, zone);
      run_.nodes.push_back(node(name + "1", name, static_cast<std::uint32_t>(run_.nodes.size())));
    }
  }

  // Senders drop it all, as they do; receivers have the same fault.
  std::string proof(const Boundaries& boundaries) {
    run_.evidence.clear();
    for (const auto& [from, to] : boundaries) {
      run_.evidence.push_back(evidence(run_.nodes[from].name, zonequake::EGRESS, to, 10, -1, 1));
      run_.evidence.push_back(evidence(run_.nodes[to].name, zonequake::INGRESS, from, 0, 0, 0));
    }
    return fault_summary_of(run_);
  }

  static Boundaries both_ways(Boundaries boundaries) {
    const Boundaries there = boundaries;
    for (const auto& [from, to] : there) boundaries.emplace_back(to, from);
    return boundaries;
  }

  RunReport run_;
};

TEST_F(ProofTest, NamesASideWithoutNodesByItsExternalGroups) {
  run_.group_names[3] = "outside";
  run_.evidence = {evidence("a1", zonequake::EGRESS, 3, 10, -1, 1), evidence("a1", zonequake::INGRESS, 3, 10, -1, 1)};
  EXPECT_THAT(fault_summary_of(run_), StartsWith("The partition between a and outside was in force"));
}

TEST_F(ProofTest, NamesTheSidesThatWereCutFromEachOther) {
  EXPECT_THAT(proof(both_ways({{0, 2}, {1, 2}})),
              StartsWith("The partition between a+b and c was in force on all 3 nodes for 1m00s: 40 "
                         "packets dropped, none passed."));
  EXPECT_THAT(proof(both_ways({{0, 1}, {0, 2}, {1, 2}})), StartsWith("The partition between a, b and c "));
  run_.nodes[1].zone = "a";  // as if faults of processes had split the zone
  EXPECT_THAT(proof(both_ways({{0, 2}, {1, 2}})), StartsWith("The partition between a and c "));
  EXPECT_THAT(proof(both_ways({{1, 2}})), StartsWith("The partition between group 1 (a) and c "));
}

TEST_F(ProofTest, OfOneWayReceiversNeedNothingToDrop) {
  EXPECT_THAT(proof({{0, 2}, {1, 2}}),
              StartsWith("The partition from a+b to c was in force on all 3 nodes for 1m00s: 20 "));
  run_.evidence[2].reported.set_dropped_packets(0);  // b1 sends nothing
  EXPECT_THAT(fault_summary_of(run_), HasSubstr(" was in force on all 3 nodes (proven on 2) "));
  run_.evidence[0].reported.set_dropped_packets(0);
  EXPECT_THAT(fault_summary_of(run_),
              StartsWith("The partition from a+b to c was injected on all 3 nodes for 1m00s, but no packet matched it, "
                         "so it is not proven."));
}

TEST_F(ProofTest, SaysThatExemptTrafficPassed) {
  (void)proof({{0, 2}});
  run_.evidence[0].reported.set_exempt_packets(3);
  EXPECT_THAT(fault_summary_of(run_), HasSubstr("none passed apart from exempt traffic."));
}

TEST_F(ProofTest, ReceiversDropWhatNodesWithoutAnAgentSend) {
  run_.nodes[0].agent_version = "none";
  run_.evidence = {evidence("b1", zonequake::INGRESS, 0, 7, -1, 1), evidence("c1", zonequake::INGRESS, 0, 0, 0, 0)};
  EXPECT_THAT(fault_summary_of(run_),
              StartsWith("The partition from a to b+c was in force on all 2 nodes (proven on 1) for 1m00s: 7 "));
}

TEST_F(ProofTest, NamesTheSidesOfAnImpairment) {
  proof({{0, 2}, {1, 2}});
  for (FaultEvidenceRecord& evidence : run_.evidence) {
    evidence.requested = "delay 50ms";
    evidence.reported.set_treatment(zonequake::IMPAIR);
    evidence.reported.set_impaired_packets(evidence.reported.dropped_packets());
  }
  EXPECT_THAT(fault_summary_of(run_),
              StartsWith("Delay 50ms from a+b to c was in force on all 3 nodes for 1m00s: 20 "));
  FaultEvidenceRecord to_many = run_.evidence[1];  // where it is received
  to_many.requested += kOfManycast;
  run_.evidence.push_back(to_many);
  EXPECT_THAT(fault_summary_of(run_), StartsWith("Delay 50ms from a+b to c was in force "));
  run_.evidence[0].requested = "loss 1%";
  EXPECT_THAT(fault_summary_of(run_), StartsWith("The impairment from a+b to c (2 settings) was in force "));
}

TEST_F(ProofTest, SaysHowLongEachBoundaryWasCutWhereTheyDiffer) {
  proof(both_ways({{0, 1}, {0, 2}, {1, 2}}));
  for (FaultEvidenceRecord& evidence : run_.evidence) {
    if (evidence.node != "c1" && evidence.reported.group() != 2) continue;
    evidence.reported.set_from_mono_ns(kFault + 40 * kSecond);
  }
  EXPECT_THAT(fault_summary_of(run_), StartsWith("The partition between a, b and c was in force on all 3 "
                                                 "nodes for 20 s to 1m00s, depending on the zones: "));
}

TEST_F(ProofTest, SaysWhichPacketsWereCutWhereNotAllWere) {
  proof(both_ways({{0, 1}}));
  for (FaultEvidenceRecord& evidence : run_.evidence) {
    evidence.requested = evidence.egress() ? "drop of tcp to 2181" : "drop of tcp from 2181";
  }
  EXPECT_THAT(fault_summary_of(run_),
              StartsWith("The partition between a and b (drop of tcp from 2181, drop of tcp to 2181) "));
}

TEST_F(ProofTest, LeavesOutFaultsThatTheEndOfTheRunForestalled) {
  proof(both_ways({{0, 1}, {1, 2}}));
  for (FaultEvidenceRecord& evidence : run_.evidence) {
    if (evidence.node == "c1" || evidence.reported.group() == 2) {
      evidence.reported.set_from_mono_ns(kFault + 40 * kSecond);
    }
  }
  run_.recorded_until_mono_ns = kFault + 18 * kSecond;
  EXPECT_THAT(fault_summary_of(run_), StartsWith("The partition between a and b was in force on 2 nodes for 18 s: "));
}

TEST_F(ProofTest, NamesUnrelatedBoundariesEachOrNone) {
  set_zones("abcd");
  EXPECT_THAT(proof(both_ways({{0, 1}, {2, 3}})),
              StartsWith("The partition between a and b and between c and d was in force on all 4 "));
  EXPECT_THAT(proof({{0, 1}, {1, 0}, {2, 3}}),
              StartsWith("The partition between a and b and from c to d was in force on all 4 nodes "));
  EXPECT_THAT(proof(both_ways({{0, 1}, {1, 2}, {2, 3}})), StartsWith("The partition was in force on all 4 nodes "));
}

TEST_F(SummaryTest, OnlyWhatWasMeasuredDuringAnImpairmentCounts) {
  RunReport run = report(RunVerdict::kPassed);
  run.evidence.resize(1);
  run.evidence[0].requested = "delay 50ms +-5ms normal, loss 1%, rate 8Mbit/s";
  run.evidence[0].reported.set_treatment(zonequake::IMPAIR);
  run.evidence[0].reported.set_impaired_packets(12);
  run.plan.faults = {{.kind = "impair",
                      .phase = "partition",
                      .packets = true,
                      .requests = {"delay", "loss", "rate"},
                      .until_ns = 60'000'000'000}};
  run.measurements = {measured("before", "delay_ms", "yes"), measured("after", "loss", "yes"),
                      measured("during:partition", "loss", "unknown")};
  EXPECT_THAT(fault_summary_of(run),
              HasSubstr(": 12 packets matched. Not measured during the fault: delay, loss and rate. "));
  run.measurements.push_back(measured("during:partition", "delay_ms", "yes"));
  EXPECT_THAT(fault_summary_of(run),
              HasSubstr("matched, and the measurement is within tolerance. Not measured during the fault: "
                        "loss and rate. "));
  run.evidence[0].reported.set_impaired_packets(0);
  EXPECT_THAT(fault_summary_of(run), HasSubstr("but no packet matched it, so it is not proven. "));
}

TEST_F(SummaryTest, RepeatingARunIsAdvisedOnlyIfThatCanDecideIt) {
  RunReport run = report(RunVerdict::kInconclusive, "inconclusive: apps-continue");
  run.verdicts.back().verdict = VerdictKind::kInconclusive;
  constexpr const char* kAgain = "Run it again to decide it.";
  EXPECT_THAT(render_summary(run, {}), HasSubstr(kAgain));
  run.run.reason = "no gate is on the interfaces that containers have of their own";
  run.events.push_back(finding_event(kFault, {FindingCode::kTrafficNotCovered, run.run.reason}));
  EXPECT_THAT(render_summary(run, {}), AllOf(HasSubstr("Remove the cause"), Not(HasSubstr(kAgain))));
  for (FaultEvidenceRecord& evidence : run.evidence) evidence.reported.set_dropped_packets(0);
  EXPECT_THAT(render_summary(run, {}), AllOf(HasSubstr("Add a [[client]]"), Not(HasSubstr(kAgain))));
}

TEST_F(SummaryTest, TheAdviceForAnAssumedBoundNamesItsOption) {
  RunReport run = report(RunVerdict::kInconclusive, "inconclusive: apps-continue");
  run.verdicts.back().verdict = VerdictKind::kInconclusive;
  run.verdicts.back().code = VerdictCode::kAssumption;
  run.plan.settings["db"].bounds["election_max"]["lease_ms"] = SettingOrigin::kAssumed;
  EXPECT_THAT(render_summary(run, {}), AllOf(HasSubstr("set lease_ms"), Not(HasSubstr("it again"))));
}

TEST_F(SummaryTest, ProofOfOtherFaults) {
  RunReport run = report(RunVerdict::kPassed);
  run.evidence.resize(1);
  run.evidence[0].requested = "delay 50ms";
  run.evidence[0].reported.set_treatment(zonequake::IMPAIR);
  run.evidence[0].reported.set_impaired_packets(1234567);
  run.measurements = {measured("during:partition", "delay_ms", "yes"), measured("during:partition", "delay_ms", "no")};
  run.nodes[2].dump_after += "qdisc eth0 clsact handle ffff:0 parent ffff:fff1\n";
  run.nodes[1].dump_after.clear();
  EXPECT_EQ(fault_summary_of(run),
            "Delay 50ms from a to b was in force on 1 node for 1m00s: 1,234,567 packets matched, and "
            "1 of 2 measurements are within tolerance. zonequake left network changes on b1. "
            "Network cleanup was not verified on a2.");
  run.evidence.clear();
  run.processes = {{.node = "b1", .step = "kill", .target = "a.service", .done_mono_ns = 1},
                   {.node = "a1", .step = "kill", .target = "a.service", .done_mono_ns = 1},
                   {.node = "a1", .step = "start", .target = "a.service", .error = "no such unit", .heals = true}};
  EXPECT_THAT(fault_summary_of(run), StartsWith("Processes: kill on 2 nodes, 1 action not done."));
  run.processes.clear();
  EXPECT_THAT(fault_summary_of(run), StartsWith("No packets or processes were affected."));
}

}  // namespace
}  // namespace zq
