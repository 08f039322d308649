// A recorded run that has data for every section of a report.
#pragma once

#include <gmock/gmock.h>

#include "results/records/gate_records.h"
#include "results/verdict/expectations/judge.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::test {

inline constexpr std::int64_t kSecond = 1'000'000'000;
inline constexpr std::int64_t kFault = 110 * kSecond;  // T

class ReportTest : public ResultsTest {
 protected:
  // Zone b (one node) is cut from zone a (two nodes) for a minute.
  RunId recorded() {
    const RunId id = begin();
    RunRecord run = record();
    run.id = id;
    run.fault_mono_ns = kFault;
    EXPECT_TRUE(store().update_run(run));
    EXPECT_TRUE(store().put_phases(
        id, std::vector<PhaseRecord>{{"baseline", -10 * kSecond, 0, 100 * kSecond, kFault},
                                     {"partition", 0, 60 * kSecond, kFault, kFault + 60 * kSecond + 2'000'000},
                                     {"recovery", 60 * kSecond, 90 * kSecond, {}, {}}}));
    EXPECT_TRUE(
        store().put_nodes(id, std::vector<NodeRecord>{node("a1", "a", 0), node("a2", "a", 0), node("b1", "b", 1)}));
    EXPECT_TRUE(store().put_verdicts(id, verdicts()));
    EXPECT_TRUE(store().put_evidence(
        id, std::vector<FaultEvidenceRecord>{
                evidence("a1", zonequake::EGRESS, 1, 500, -2, 1), evidence("a2", zonequake::EGRESS, 1, 400, -3, 4),
                evidence("a1", zonequake::INGRESS, 1, 300, -1, 2), evidence("a2", zonequake::INGRESS, 1, 0, 0, 0),
                evidence("b1", zonequake::EGRESS, 0, 800, -1, 1)}));
    EXPECT_TRUE(store().add_paths(id, std::vector<PathRecord>{path("before", "a1", "b1", false, 50, 50),
                                                              path("during:partition", "a1", "b1", true, 600, 0),
                                                              path("after", "a1", "b1", false, 50, 49),
                                                              path("before", "a1", "a2", false, 50, 50)}));
    EXPECT_TRUE(store().add_event(id, {kFault - 5 * kSecond, EventKind::kNote, "", "steady"}));
    EXPECT_TRUE(store().add_event(id, {kFault + kSecond, EventKind::kViolation, "b1", "lease lapsed"}));
    return id;
  }

  static NodeRecord node(const std::string& name, const std::string& zone, std::uint32_t group) {
    NodeRecord result;
    result.name = name;
    result.zone = zone;
    result.group = group;
    result.dump_before = "eth0: qdisc noqueue\n";
    result.dump_after = result.dump_before;
    return result;
  }

  static std::vector<Check> verdicts() {
    Check met;
    met.expectation = "copies-elsewhere";
    met.title = "copies ran in the other zones";
    met.during = "partition";
    met.definition = "sum(app.instances{zone!=b}) >= replicas within reschedule_max";
    met.quote = "Schedulers might reschedule copies elsewhere.";
    met.verdict = VerdictKind::kConfirmed;
    met.unit = "s";
    met.evidence = "app.instances{zone=a} became 3";
    met.measured = 12.25;
    met.bound = 40;
    met.margin = 27.75;
    Check missed;
    missed.expectation = "apps-continue";
    missed.title = "apps kept running";
    missed.during = "partition";
    missed.definition = "always sum(app.answers) >= 3";
    missed.verdict = VerdictKind::kRefuted;
    missed.evidence = "it was 2";
    missed.measured = 2;
    missed.bound = 3;
    missed.margin = -1;
    met.code = VerdictCode::kHeld;
    met.kind = CheckKind::kEventually;
    missed.code = VerdictCode::kViolated;
    missed.kind = CheckKind::kAlways;
    missed.condition = "sum(app.answers) >= 3";
    met.rules = missed.rules = kJudgeRules;
    return {met, missed};
  }

  // Times in milliseconds from T; 0 = never.
  static FaultEvidenceRecord evidence(const std::string& node, zonequake::FlowDirection direction, std::uint32_t group,
                                      std::uint64_t dropped, std::int64_t last_passed_ms,
                                      std::int64_t first_dropped_ms) {
    FaultEvidenceRecord record;
    record.node = node;
    record.reported.set_direction(direction);
    record.reported.set_group(group);
    record.reported.set_from_mono_ns(kFault);
    record.reported.set_until_mono_ns(kFault + 60 * kSecond);
    record.reported.set_dropped_packets(dropped);
    if (last_passed_ms != 0) {
      record.reported.set_last_passed_mono_ns(kFault + last_passed_ms * 1'000'000);
    }
    if (first_dropped_ms != 0) {
      record.reported.set_first_dropped_mono_ns(kFault + first_dropped_ms * 1'000'000);
    }
    return record;
  }

  static PathRecord path(const std::string& stage, const std::string& from, const std::string& to, bool cut,
                         std::uint64_t sent, std::uint64_t received) {
    PathRecord result{stage, from, to, "10.66.0.1", cut, sent, received, 0, 0, 0};
    if (cut) {
      result.sent_in_window = sent;
      result.received_in_window = received;
    }
    return result;
  }

  std::string rendered(RunId run, std::size_t width = 110) { return test::whole_report(store(), run, width); }
};

}  // namespace zq::test
