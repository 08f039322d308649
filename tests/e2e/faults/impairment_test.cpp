// Every kind of fault, from the command line to the store: each run passes, reports the requested and measured values,
// and restores the nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "controller/verify/evidence.h"
#include "results/records/gate_records.h"
#include "results/records/queue_balance.h"
#include "results/records/records.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string head(const std::string& title) {
  return "title = \"" + title + R"("
caveat = "T1-C4"
[verify]
throughput = true
[[phase]]
name = "baseline"
lasts = "3s"
)";
}

std::string phase(const std::string& name, const std::string& lasts, const std::string& fault) {
  return "[[phase]]\nname = \"" + name + "\"\nlasts = \"" + lasts + "\"\n" +
         (fault.empty() ? "" : "[[phase.fault]]\n" + fault);
}

std::string tail() {
  return R"([[phase]]
name = "recovery"
lasts = "4s"
[[expect]]
id = "healed"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "4s"
)";
}

void expect_clean(const Workspace& work, const Store& store) {
  for (const NodeRecord& node : value_of(store.nodes(1))) {
    if (node.agentless()) continue;
    EXPECT_FALSE(node.dump_before.empty()) << node.name;
    EXPECT_EQ(node.dump_before, node.dump_after) << node.name;
  }
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// Rows of a phase by quantity; of phases that were measured in parts, all of them.
using Rows = std::map<std::string, std::vector<MeasurementRecord>>;
Rows rows_of(const Store& store, const std::string& phase) {
  Rows rows;
  for (MeasurementRecord& measurement : value_of(store.measurements(1))) {
    if (measurement.stage.starts_with("during:" + phase)) rows[measurement.quantity].push_back(std::move(measurement));
  }
  return rows;
}

void expect_all_within(const Rows& rows) {
  for (const auto& [quantity, list] : rows) {
    for (const MeasurementRecord& measurement : list) {
      EXPECT_EQ(measurement.within, "yes")
          << measurement.stage << " " << measurement.from << " -> " << measurement.to << " " << quantity << ": asked "
          << measurement.requested << ", measured " << measurement.measured.value_or(-1) << " of "
          << measurement.samples << ", tolerance " << measurement.low << " to " << measurement.high;
    }
  }
}

TEST(Impairment, DelayLossRampsAndRatesAreMeasuredAsRequested) {
  Workspace work("bare-3x2.toml");
  const std::string experiment =
      head("Every impairment between two zones") +
      phase("far", "5s", "kind = \"impair\"\nbetween = [\"zone:a\", \"zone:b\"]\ndelay = \"40ms\"\n") +
      phase("lossy", "6s", "kind = \"impair\"\nbetween = [\"zone:a\", \"zone:b\"]\nloss = \"10%\"\n") +
      phase("ramp", "9s",
            "kind = \"impair\"\nfrom = \"zone:a\"\nto = \"zone:c\"\n"
            "delay = [\"10ms\", \"60ms\", \"200ms\"]\n") +
      phase("narrow", "9s", "kind = \"impair\"\nbetween = [\"zone:b\", \"zone:c\"]\nrate = \"20mbit\"\n") + tail();
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(150));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_THAT(done.out, HasSubstr("measurements are within tolerance"));
  const Store store = work.store();

  const Rows far = rows_of(store, "far"), lossy = rows_of(store, "lossy");
  ASSERT_EQ(far.at("delay_ms").size(), 16U);  // 4 pairs, both directions, both families
  EXPECT_DOUBLE_EQ(far.at("delay_ms").front().requested, 40);
  expect_all_within(far);
  EXPECT_DOUBLE_EQ(lossy.at("loss").front().requested, 0.1);
  expect_all_within(lossy);

  std::set<double> steps;
  const Rows ramp = rows_of(store, "ramp");
  for (const MeasurementRecord& measurement : ramp.at("delay_ms")) {
    steps.insert(measurement.requested);
    EXPECT_EQ(measurement.from.front(), 'a');
    EXPECT_EQ(measurement.to.front(), 'c');
  }
  EXPECT_EQ(steps, (std::set<double>{10, 60, 200}));
  expect_all_within(ramp);

  const Rows narrow = rows_of(store, "narrow");
  ASSERT_EQ(narrow.at("rate_mbps").size(), 2U);  // one pair a direction is enough
  expect_all_within(narrow);

  std::set<std::string> shaping_devices;
  for (const QueueRecord& queue : value_of(store.queues(1))) {
    shaping_devices.insert(queue.reported.shaping_device());
    EXPECT_EQ(queue.reported.dropped_packets(), 0U) << queue.node;
  }
  EXPECT_FALSE(shaping_devices.empty());
  const auto balances = balance_queues(value_of(store.evidence(1)), value_of(store.queues(1)));
  EXPECT_EQ(balances.size(), value_of(store.queues(1)).size());
  std::uint64_t given = 0;
  for (const QueueBalance& balance : balances) {
    EXPECT_TRUE(balance.balances()) << balance.to_string();
    given += balance.given;
  }
  EXPECT_GT(given, 1000U);
  const auto exported = run_to_end({zonequake(), "report", "1", "--format", "json", "--db", work.db()}, seconds(20));
  const auto document = nlohmann::json::parse(exported.out);
  EXPECT_EQ(document["measurements"].size(), value_of(store.measurements(1)).size());
  EXPECT_FALSE(document["queues"].empty());
  expect_clean(work, store);
}

TEST(Impairment, ScopedRejectedFlappingRollingAndThreeWayCutsAreProven) {
  Workspace work("bare-3x2.toml");
  const std::string experiment =
      head("Every kind of partition between two zones") +
      phase("probes-only", "4s",
            "kind = \"partition\"\nbetween = [\"zone:a\", \"zone:b\"]\nprotocol = \"udp\"\n"
            "ports = \"5799\"\n") +
      phase("rejected", "4s", "kind = \"partition\"\nbetween = [\"zone:a\", \"zone:b\"]\nreject = true\n") +
      phase("flapping", "8s",
            "kind = \"partition\"\nbetween = [\"zone:b\", \"zone:c\"]\n"
            "flap = { period = \"1s\", on = \"250ms\" }\n") +
      phase("first", "4s", "kind = \"partition\"\nbetween = [\"zone:a\", \"!zone:a\"]\nthrough = \"both\"\n") +
      phase("both", "4s", "kind = \"partition\"\nbetween = [\"zone:b\", \"!zone:b\"]\nthrough = \"second\"\n") +
      phase("second", "4s", "") +
      phase("parted", "4s", "kind = \"partition\"\nbetween = [\"zone:a\", \"zone:b\", \"zone:c\"]\n") + tail();
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(150));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  const Store store = work.store();
  const auto zones_cut = [&](const std::string& stage) {
    std::set<std::string> pairs;
    for (const PathRecord& path : value_of(store.paths(1))) {
      if (path.stage != "during:" + stage || !path.expected_cut) continue;
      EXPECT_EQ(path.received, 0U) << stage << " " << path.from << " -> " << path.to;
      pairs.insert({path.from.front(), path.to.front()});
    }
    return pairs;
  };
  using Pairs = std::set<std::string>;
  EXPECT_EQ(zones_cut("probes-only"), (Pairs{"ab", "ba"}));
  EXPECT_EQ(zones_cut("rejected"), (Pairs{"ab", "ba"}));
  EXPECT_EQ(zones_cut("flapping"), Pairs{});
  EXPECT_EQ(zones_cut("first"), (Pairs{"ab", "ba", "ac", "ca"}));
  EXPECT_EQ(zones_cut("both"), (Pairs{"ab", "ba", "ac", "ca", "bc", "cb"}));
  EXPECT_EQ(zones_cut("second"), (Pairs{"ab", "ba", "bc", "cb"}));
  EXPECT_EQ(zones_cut("parted"), (Pairs{"ab", "ba", "ac", "ca", "bc", "cb"}));
  const Rows flapping = rows_of(store, "flapping");
  EXPECT_DOUBLE_EQ(flapping.at("loss").front().requested, 0.25);
  expect_all_within(flapping);
  std::set<std::string> treatments;
  for (const FaultEvidenceRecord& evidence : value_of(store.evidence(1))) {
    if (evidence.reported.dropped_packets() > 0) treatments.insert(evidence.requested);
  }
  EXPECT_TRUE(treatments.contains("drop"));
  EXPECT_TRUE(treatments.contains("reject"));
  EXPECT_TRUE(treatments.contains("drop, 250ms of every 1s"));
  expect_clean(work, store);
}

TEST(Impairment, NothingThatMatchesAScopeIsInconclusive) {
  Workspace work("bare-3x2.toml");
  const std::string experiment = head("A TCP fault without TCP traffic") +
                                 phase("cut", "4s",
                                       "kind = \"partition\"\nbetween = [\"zone:a\", \"zone:b\"]\nprotocol = \"tcp\"\n"
                                       "ports = \"2181\"\n") +
                                 tail();
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(90));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kInconclusive);
  EXPECT_THAT(done.out, HasSubstr("matched the fault 'drop of tcp ports 2181', so it is unproven"));
}

TEST(Impairment, OneSideAloneImpairsBothDirections) {
  Workspace work("bare-one-sided.toml");
  const std::string experiment =
      head("Only zone a has agents") +
      phase("lossy", "6s", "kind = \"impair\"\nbetween = [\"zone:a\", \"zone:b\"]\nloss = \"20%\"\n") +
      phase("cut", "4s", "kind = \"one-way\"\nfrom = \"zone:b\"\nto = \"zone:a\"\n") + tail();
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(90));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  const Store store = work.store();
  const Rows lossy = rows_of(store, "lossy");
  EXPECT_NEAR(lossy.at("loss").front().requested, 0.36, 1e-9);  // round trip
  expect_all_within(lossy);
  std::size_t cut = 0;
  for (const PathRecord& path : value_of(store.paths(1))) {
    EXPECT_EQ(path.from.front(), 'a');
    if (path.stage == "during:cut" && path.to.front() == 'b') cut += path.received == 0 ? 1U : 0U;
  }
  EXPECT_GT(cut, 0U);
  expect_clean(work, store);
}

}  // namespace
}  // namespace zq::e2e
