// Additions of the store's version 2: evidence by segment, queues, measurements, process steps.
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "results/records/gate_records.h"
#include "results/report/report.h"
#include "results/report/run_json.h"
#include "results/store/database.h"
#include "results/store/migrations.h"
#include "results/store/store.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::ResultsTest;
using test::TemporaryDirectory;
using testing::HasSubstr;
using testing::Not;
using testing::SizeIs;

MeasurementRecord delay(const std::string& from, const std::string& to, double measured, const std::string& within) {
  return {.stage = "during:slow",
          .from = from,
          .to = to,
          .address = "10.66.2.1",
          .quantity = "delay_ms",
          .requested = 50,
          .measured = measured,
          .low = 42.5,
          .high = 57.5,
          .samples = 300,
          .within = within};
}

class ImpairmentsTest : public ResultsTest {
 protected:
  RunId filled() {
    const RunId run = begin();
    NodeRecord a1, b1, b2;
    a1.name = "a1";
    a1.zone = "a";
    a1.dump_before = a1.dump_after = "x";
    a1.capabilities = R"([{"name":"gate","present":true,"text":"here"},)"
                      R"({"name":"netem","present":false,"text":"not in this kernel"}])";
    b1 = a1;
    b1.name = "b1";
    b1.zone = "b";
    b1.group = 1;
    b2.name = "b2";
    b2.zone = "b";
    b2.group = 1;
    b2.agent_version = "none";
    EXPECT_TRUE(store().put_nodes(run, std::vector<NodeRecord>{a1, b1, b2}));
    FaultEvidenceRecord evidence;
    evidence.node = "a1";
    evidence.scope = "udp";
    evidence.requested = "delay 50ms";
    zonequake::WindowEvidence& reported = evidence.reported;
    reported.set_direction(zonequake::EGRESS);
    reported.set_group(1);
    reported.set_from_mono_ns(100'000'000'000);
    reported.set_until_mono_ns(110'000'000'000);
    reported.set_segment(3);
    reported.set_treatment(zonequake::IMPAIR);
    reported.set_impaired_packets(100);
    reported.set_impaired_bytes(90'000);
    reported.set_impaired_segments(250);
    reported.set_lost_packets(7);
    reported.set_duplicated_packets(8);
    reported.set_held_dropped_packets(9);
    reported.set_held_passed_packets(10);
    reported.set_last_held_mono_ns(110'043'000'000);
    reported.set_first_impaired_mono_ns(100'001'000'000);
    reported.set_last_impaired_mono_ns(109'999'000'000);
    EXPECT_TRUE(store().put_evidence(run, {&evidence, 1}));
    QueueRecord queue{.node = "a1", .requested = "delay 50ms"};
    queue.reported.set_direction(zonequake::EGRESS);
    queue.reported.set_group(1);
    queue.reported.set_shaping_device("delay-line");
    queue.reported.set_limit_packets(1000);
    queue.reported.set_burst_bytes(1600);
    queue.reported.set_quantum_bytes(1514);
    queue.reported.set_drain_ns(50'000'000);
    queue.reported.set_sent_packets(93);
    queue.reported.set_sent_bytes(84'000);
    queue.reported.set_dropped_packets(2);
    queue.reported.set_backlog_packets(1);
    queue.reported.set_discarded_packets(3);
    queue.reported.set_excess_packets(4);
    EXPECT_TRUE(store().put_queues(run, {&queue, 1}));
    MeasurementRecord silent = delay("a1", "b2", 0, "unknown");
    silent.measured.reset();
    EXPECT_TRUE(store().add_measurements(
        run, std::vector{delay("a1", "b1", 50.5, "yes"), delay("a2", "b1", 61, "no"), silent}));
    return run;
  }
};

TEST_F(ImpairmentsTest, EverythingIsReadBackAsItWasWritten) {
  const RunId run = filled();
  const auto evidence = store().evidence(run);
  ASSERT_TRUE(evidence) << evidence.error().message;
  ASSERT_THAT(*evidence, SizeIs(1));
  const FaultEvidenceRecord& record = evidence->front();
  EXPECT_EQ(record.scope, "udp");
  EXPECT_EQ(record.requested, "delay 50ms");
  EXPECT_TRUE(record.impairs());
  EXPECT_EQ(record.reported.segment(), 3U);
  EXPECT_EQ(record.reported.impaired_segments(), 250U);
  EXPECT_EQ(record.reported.last_held_mono_ns(), 110'043'000'000);
  EXPECT_EQ(record.reported.last_impaired_mono_ns(), 109'999'000'000);

  const auto queues = store().queues(run);
  ASSERT_TRUE(queues) << queues.error().message;
  ASSERT_THAT(*queues, SizeIs(1));
  EXPECT_EQ(queues->front().reported.shaping_device(), "delay-line");
  EXPECT_EQ(queues->front().reported.drain_ns(), 50'000'000);
  EXPECT_EQ(queues->front().reported.dropped_packets(), 2U);
  EXPECT_EQ(queues->front().reported.discarded_packets(), 3U);

  const auto measurements = store().measurements(run);
  ASSERT_TRUE(measurements) << measurements.error().message;
  ASSERT_THAT(*measurements, SizeIs(3));
  EXPECT_EQ((*measurements)[0].measured, 50.5);
  EXPECT_EQ((*measurements)[1].within, "no");
  EXPECT_EQ((*measurements)[1].high, 57.5);
  EXPECT_EQ((*measurements)[1].samples, 300U);
  EXPECT_FALSE((*measurements)[2].measured);
  const auto nodes = store().nodes(run);
  ASSERT_TRUE(nodes) << nodes.error().message;
  EXPECT_THAT((*nodes)[0].capabilities, HasSubstr("not in this kernel"));
  EXPECT_FALSE((*nodes)[0].agentless());
  EXPECT_TRUE((*nodes)[2].agentless());
}

TEST_F(ImpairmentsTest, AProcessStepIsReplacedByWhatBecameOfIt) {
  const RunId run = begin();
  ProcessRecord step{.node = "b1",
                     .step = "hook power",
                     .target = "/sbin/power b1 off",
                     .planned_mono_ns = 5,
                     .undo = "/sbin/power b1 on"};
  step.began_mono_ns = 6;
  ASSERT_TRUE(store().put_process(run, step));
  step.done_mono_ns = 7;
  step.error = "exit code 3";
  step.output = "no such machine";
  ASSERT_TRUE(store().put_process(run, step));
  const auto steps = store().processes(run);
  ASSERT_TRUE(steps) << steps.error().message;
  ASSERT_THAT(*steps, SizeIs(1));
  EXPECT_EQ(steps->front().began_mono_ns, 6);
  EXPECT_EQ(steps->front().done_mono_ns, 7);
  EXPECT_EQ(steps->front().error, "exit code 3");
  EXPECT_EQ(steps->front().output, "no such machine");
  EXPECT_EQ(steps->front().undo, "/sbin/power b1 on");
  EXPECT_FALSE(steps->front().by_agent);
  const std::string text = test::whole_report(store(), run, 160);
  EXPECT_THAT(text, HasSubstr("exit code 3: no such machine"));
}

TEST_F(ImpairmentsTest, ReportShowsTheConnectionsThatAGrayFailureTook) {
  const RunId run = filled();
  EXPECT_THAT(test::whole_report(store(), run, 300), Not(HasSubstr("Dead connections")));
  FaultEvidenceRecord evidence{.node = "b1", .requested = "gray 25%"};
  evidence.reported.set_direction(zonequake::EGRESS);
  evidence.reported.set_treatment(zonequake::IMPAIR);
  evidence.reported.set_gray_connections(3);
  evidence.reported.set_spared_connections(9);
  ASSERT_TRUE(store().put_evidence(run, {&evidence, 1}));
  PathRecord dead{.stage = "during:gray", .from = "a1", .to = "b1", .address = "10.66.2.1"};
  dead.expected_cut = true;
  dead.sent = 100;
  PathRecord spared = dead;
  spared.to = "b2";
  spared.expected_cut = false;
  spared.received = 100;
  ASSERT_TRUE(store().add_paths(run, std::vector{dead, spared}));
  const std::string text = test::whole_report(store(), run, 300);
  EXPECT_THAT(text, HasSubstr("Dead connections"));
  EXPECT_THAT(text, HasSubstr("3 of 12"));
  EXPECT_THAT(text, HasSubstr("1 of 2 blocked, 100/200"));
}

TEST_F(ImpairmentsTest, ReportShowsTheWorstPairOfEachBoundaryAndWhatWasHeld) {
  const RunId run = filled();
  const std::string text = test::whole_report(store(), run, 200);
  EXPECT_THAT(text, HasSubstr("61.000 ms"));
  EXPECT_THAT(text, HasSubstr("42.500 .. 57.500"));
  EXPECT_THAT(text, HasSubstr("2.50"));          // wire packets per packet
  EXPECT_THAT(text, HasSubstr("10, to +43ms"));  // left the queue after the window
  EXPECT_THAT(text, HasSubstr("delay-line, egress"));
  EXPECT_THAT(text, HasSubstr("has gate; lacks netem; packets were queued by delay-line"));
  EXPECT_THAT(text, HasSubstr("b2: no agent; its peers apply the faults"));
  EXPECT_THAT(text, HasSubstr("identical on 2 of 2 nodes"));
  EXPECT_THAT(text, Not(HasSubstr("Partition counters")));
}

TEST_F(ImpairmentsTest, JsonHoldsAllOfIt) {
  const RunId run = filled();
  const auto text = export_json(store(), run);
  ASSERT_TRUE(text) << text.error().message;
  const auto document = nlohmann::json::parse(*text);
  EXPECT_EQ(document["queues"][0]["shaping_device"], "delay-line");
  EXPECT_EQ(document["measurements"][1]["within"], "no");
  EXPECT_TRUE(document["measurements"][2]["measured"].is_null());
  EXPECT_EQ(document["evidence"][0]["impaired_segments"], 250);
  EXPECT_EQ(document["evidence"][0]["direction"], "egress");
  EXPECT_EQ(document["queues"][0]["excess_packets"], 4);
  EXPECT_EQ(document["paths"].size(), 0U);
  EXPECT_EQ(document["nodes"][0]["capabilities"][1]["name"], "netem");
  EXPECT_TRUE(document["nodes"][2]["agentless"].get<bool>());
  EXPECT_TRUE(document["processes"].is_array());
}

// A file as the first version wrote it keeps what it holds.
TEST(Migration, StoreOfTheFirstVersionIsUpgraded) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("old.db");
  {
    auto old = open_database(path, migrations().first(1));
    ASSERT_TRUE(old) << old.error().message;
    (*old)->exec(
        "INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, "
        "cluster_path, cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, "
        "verdict, controller_pid, controller_start_ticks, boot_id) VALUES ('old', 'T1-C2', '', '', "
        "'c', '', '', '', 1, 1, 1, 'passed', 1, 1, 'b')");
    (*old)->exec(
        "INSERT INTO nodes VALUES (1, 'a1', 0, 'a', 'r', '', '', 0, 'Linux', '0.1.0', 'b', 0, 0, "
        "'x', 'x')");
    (*old)->exec(
        "INSERT INTO evidence (run, node, direction, group_id, from_mono_ns, until_mono_ns, "
        "dropped_packets, dropped_bytes, passed_packets, exempt_packets, last_passed_ns, "
        "first_dropped_ns, last_dropped_ns, first_passed_ns) VALUES (1, 'a1', 'egress', 1, 2, 3, "
        "4, 5, 0, 0, 1, 2, 3, 4)");
    (*old)->exec(
        "INSERT INTO paths (run, stage, from_node, to_node, address, expected_cut, sent, received, "
        "sent_in_window, received_in_window, rtt_p50_ns) VALUES (1, 'before', 'a1', 'b1', "
        "'10.66.2.1', 0, 100, 99, 0, 0, 1)");
  }
  auto store = Store::open(path);
  ASSERT_TRUE(store) << store.error().message;
  const auto evidence = store->evidence(1);
  ASSERT_TRUE(evidence) << evidence.error().message;
  ASSERT_THAT(*evidence, SizeIs(1));
  EXPECT_EQ(evidence->front().reported.treatment(), zonequake::DROP);
  EXPECT_TRUE(evidence->front().egress());
  EXPECT_EQ(evidence->front().reported.last_passed_mono_ns(), 1);
  EXPECT_EQ(evidence->front().reported.dropped_packets(), 4U);
  EXPECT_EQ(evidence->front().reported.impaired_packets(), 0U);
  const auto paths = store->paths(1);
  ASSERT_TRUE(paths) << paths.error().message;
  EXPECT_TRUE(path_passes(paths->front()));
  const auto nodes = store->nodes(1);
  ASSERT_TRUE(nodes) << nodes.error().message;
  EXPECT_EQ(nodes->front().capabilities, "");
  EXPECT_THAT(test::whole_report(*store, 1, 100), HasSubstr("Run 1, passed: old"));
  EXPECT_TRUE(export_json(*store, 1));
}

TEST(PathPasses, MayLoseWhatThePlanAllows) {
  PathRecord path;
  path.sent = 1000;
  path.received = 550;
  EXPECT_FALSE(path_passes(path));
  path.allowed_loss = 0.45;
  EXPECT_TRUE(path_passes(path));
  path.received = 540;
  EXPECT_FALSE(path_passes(path));
  path.received = 0;
  EXPECT_FALSE(path_passes(path));
  path.allowed_loss = 1;
  EXPECT_TRUE(path_passes(path));
}

}  // namespace
}  // namespace zq
