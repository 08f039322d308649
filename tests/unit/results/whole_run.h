// Finished runs that have something in every table.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "results/records/gate_records.h"
#include "results/store/connections.h"
#include "results/store/database.h"
#include "results/store/instances.h"
#include "results/store/logs.h"
#include "results/store/requests.h"
#include "results/store/store.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::test {

class WholeRun : public ResultsTest {
 protected:
  static RecordedConnections some_connections() {
    return {.samples = {{.node = "a1", .missing = {"conntrack"}}},
            .groups = {{.node = "a1", .owner = "web", .kind = SocketKind::kUdp, .address = "10.66.1.2", .port = 53}},
            .listeners = {{.node = "a1", .owner = "web", .addresses = {"10.66.1.1"}, .port = 80}},
            .entries = {{.service = "shop", .address = "10.66.1.1", .port = 80, .node = "a1"}}};
  }

  static RecordedLogs some_logs() {
    return {.excerpts = {{.node = "a1", .source = "web.log", .lines = {"no route"}}},
            .patterns = {{.node = "a1", .source = "web.log", .example = "no route", .counts = {1, 0, 2}}}};
  }

  // Records runs that begin a minute after each other. The value changes with every observation.
  RunId recorded(int observations = 3) {
    constexpr std::int64_t kOneSecond = 1'000'000'000;
    RunRecord as = record();
    as.setup.insert({SetupKind::kParameter, "pre_vote", "false"});
    as.started_wall_ns += 60 * kOneSecond * recorded_;
    as.started_mono_ns += 60 * kOneSecond * recorded_++;
    const RunId run = store().begin_run(as).value_or(0);
    const std::int64_t start = as.started_mono_ns;
    const auto expect = [](const Status& status) { EXPECT_TRUE(status) << status.error().message; };
    NodeRecord node;
    node.name = "a1";
    expect(store().put_nodes(run, {&node, 1}));
    const PhaseRecord phase{"baseline", -10 * kOneSecond, 0, start, start + 10 * kOneSecond};
    expect(store().put_phases(run, {&phase, 1}));
    FaultEvidenceRecord evidence{.node = "a1", .reported = {}};
    evidence.reported.set_dropped_packets(7);
    expect(store().put_evidence(run, {&evidence, 1}));
    const QueueRecord queue{.node = "a1", .requested = "delay 50ms", .reported = {}};
    expect(store().put_queues(run, {&queue, 1}));
    const PathRecord path{"before", "a1", "b1", "10.66.1.2", true, 1, 2, 3, 4, 5};
    expect(store().add_paths(run, {&path, 1}));
    const MeasurementRecord measurement{.stage = "during:slow",
                                        .from = "a1",
                                        .to = "b1",
                                        .address = "10.66.1.2",
                                        .quantity = "delay_ms",
                                        .requested = 50,
                                        .measured = 50.5,
                                        .low = 45,
                                        .high = 55,
                                        .samples = 100,
                                        .within = "yes"};
    expect(store().add_measurements(run, {&measurement, 1}));
    expect(store().put_process(run, {.node = "a1", .step = "kill", .target = "web"}));
    const Operation write{.system = "db", .node = "a1", .key = "k", .value = "v"};
    expect(put_operations(store(), run, {&write, 1}));
    const RequestInterval sent{.service = "shop", .node = "a1", .ok = 2, .wrong = 1, .latencies = {40, 2}};
    const FailedRequest failed{"shop", "a1", false, 0, FailureCause::kResponse, 503};
    const ServiceWrite order{
        .service = "shop", .node = "a1", .unique = "zonequake1", .must_be_read = true, .copies = 1};
    expect(put_requests(store(), run, {&sent, 1}, {&failed, 1}, {&order, 1}));
    expect(put_connections(store(), run, some_connections()));
    expect(put_instances(store(), run,
                         {.all = {{.name = "db-0", .addresses = {"10.67.0.1"}}},
                          .addresses = {{"db", "shop", "10.99.0.1"}},
                          .events = {{.message = "no space left", .seen_by = "a1", .remedy = "a larger disk"}}}));
    expect(put_logs(store(), run, some_logs()));
    expect(store().add_event(run, {start + kOneSecond, EventKind::kNote, "a1", "steady, and \"quiet\""}));
    Check verdict;
    verdict.expectation = "apps-run-on";
    verdict.title = "apps run on";
    verdict.decide(VerdictCode::kHeld);
    verdict.unit = "s";
    verdict.measured = 1.5;
    verdict.at_mono_ns = start + 2 * kOneSecond;
    expect(store().put_verdicts(run, {&verdict, 1}));
    std::vector<Sample> samples;
    for (int i = 0; i < observations; ++i) {
      samples.push_back(sample(to_seconds(Nanos{start}) + i * 0.25, i));
    }
    std::vector<Store::SeriesSample> views;
    for (const Sample& sample : samples) views.push_back({&sample, std::chrono::seconds(3)});
    expect(store().add_samples(run, views));
    expect(store().finish_run(run, RunVerdict::kPassed, ""));
    return run;
  }

  // Counts the rows of each table that has records of runs.
  static std::map<std::string, int> rows_by_table(const Store& store) {
    std::map<std::string, int> rows;
    SQLite::Statement tables(store.database(),
                             "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE "
                             "'sqlite_%' AND name NOT LIKE 'game_day%'");
    while (tables.executeStep()) {
      const std::string name = tables.getColumn(0).getString();
      rows[name] = store.database().execAndGet(fmt::format("SELECT count(*) FROM \"{}\"", name)).getInt();
    }
    return rows;
  }

 private:
  std::int64_t recorded_ = 0;
};

}  // namespace zq::test
