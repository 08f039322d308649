// From the failed queries of a real adapter to the time of an outage.
#include <gmock/gmock.h>

#include "controller/plan/plan.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/files.h"

namespace zq::outage_dating_test {
namespace {

using namespace std::chrono_literals;

constexpr const char* kOneMember = R"(name = "single"
[[region]]
name = "local"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"], agent = "unix:/a1" }]
[[system]]
name = "etcd"
kind = "etcd"
nodes = "all"
endpoint = "http://{ip}:2379"
)";

// Returns when etcd stops serving if a fault starts at 10 s, and a query that is sent at `sent` fails a second later.
MonoTime start_of_outage(Nanos sent) {
  const Cluster cluster = parse_cluster(kOneMember, "cluster.toml").value();
  const auto hub = make_read_only_hub(cluster, {}).value();
  hub->seed(MonoTime{1s});
  Plan plan;
  plan.faults.emplace_back();
  hub->expect_faults(FaultOutlook(cluster, plan, MonoTime{10s}));
  zonequake::ObservationBatch batch;
  zonequake::Observation& seen = *batch.add_observations();
  seen.set_query("etcd/health");
  seen.set_outcome(zonequake::Observation::TIMED_OUT);
  seen.set_at_mono_ns((sent + 1s).count());
  seen.set_took_ns(Nanos{1s}.count());
  hub->on_batch(0, batch, Nanos{});
  hub->catch_up();
  for (const Series& series : hub->series().recent()) {
    if (series.signal == "coordinator.serves" && series.segments.back().value == 0) return series.segments.back().from;
  }
  return {};
}

TEST(OutageDating, AFailedQueryCountsFromItsStartOrThatOfTheFaultThatHitIt) {
  EXPECT_EQ(start_of_outage(10'300ms), MonoTime{10'300ms});
  EXPECT_EQ(start_of_outage(9'990ms), MonoTime{10s});
  EXPECT_EQ(start_of_outage(5s), MonoTime{5s});
}

TEST(OutageDating, NoPauseProlongsAnOutage) {
  const Cluster cluster = parse_cluster(kOneMember, "cluster.toml").value();
  const auto adapter = make_adapter(cluster, cluster.systems[0]).value();
  for (const NodeQuery& query : adapter->queries()) {
    EXPECT_EQ(query.query.backs_off(), query.query.id() != "etcd/health") << query.query.id();
  }
}

}  // namespace
}  // namespace zq::outage_dating_test
