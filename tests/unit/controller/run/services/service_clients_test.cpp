#include "controller/run/services/service_clients.h"

#include <gmock/gmock.h>

#include "agent/api/request_latencies.h"
#include "agent/base/url.h"
#include "results/store/redact.h"
#include "results/store/requests.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test::service_clients {
namespace {

using namespace std::chrono_literals;

class ServiceReports : public testing::Test {
 protected:
  static ServiceSpec shop() {
    ServiceSpec spec;
    spec.name = "shop";
    spec.http = "http://{ip}/";
    return spec;
  }

  // Adds requests to the next report. The successes take 10 ms.
  void add(bool kept, unsigned ok, unsigned timed_out, unsigned unknown = 0) {
    auto& interval = *next_.mutable_service()->add_intervals();
    interval.set_from_mono_ns(to_ns(now_ + kAgentAhead));
    interval.set_kept(kept);
    interval.set_ok(ok);
    interval.set_timed_out(timed_out);
    interval.set_unknown(unknown);
    interval.add_ok_by_session(ok);
    interval.add_failed_by_session(timed_out);
    RequestLatencies latencies;
    for (unsigned i = 0; i < ok; ++i) latencies.add(10ms);
    for (const std::uint32_t value : latencies.packed()) interval.add_latencies(value);
  }

  // Delivers that report a second after its interval, and returns the values by signal.
  std::map<std::string, std::optional<double>> deliver() {
    now_ += kRequestInterval;
    next_.set_at_mono_ns(to_ns(now_ + 1s + kAgentAhead));
    std::map<std::string, std::optional<double>> values;
    for (const Sample& sample : clients_.interpret({.node = 0, .query = "", .at = now_ + 1s, .observation = next_})) {
      EXPECT_EQ(sample.at, now_);
      values[sample.signal] = sample.value;
    }
    next_.Clear();
    return values;
  }

  static constexpr Nanos kAgentAhead = 1h;
  const Cluster cluster_ = three_zones();
  ClientLog log_;
  ServiceClients clients_{cluster_, shop(), &log_};
  MonoTime now_{100s};
  zonequake::Observation next_;
};

TEST_F(ServiceReports, ComeFromQueriesThatCauseLoadOnlyInARun) {
  const zonequake::Query query = clients_.queries().at(2).query;
  EXPECT_EQ(query.http().url(), "http://10.66.2.1/");
  EXPECT_EQ(query.service().kept_rate(), 2.5);
  EXPECT_EQ(query.service().sessions(), 6U);
  EXPECT_FALSE(ServiceClients(cluster_, shop(), nullptr).queries().at(2).query.has_service());
}

TEST_F(ServiceReports, ComeFromClientsThatReadTheirWritesInAnotherZone) {
  ServiceSpec spec = shop();
  spec.steps.resize(2);
  spec.steps[0].once = true;
  spec.steps[1].read_back.resize(1);
  for (StepSpec* const step : spec.all_steps()) step->http = "http://{name}/";
  std::set<std::string> zones_read;
  for (const NodeQuery& client : ServiceClients(cluster_, spec, &log_).queries()) {
    const auto& steps = client.query.service().journey().steps();
    ASSERT_EQ(steps.size(), 3);
    const Node& own = cluster_.nodes[client.node];
    EXPECT_EQ(parse_url(steps[1].http().url()).host, own.name);
    const Node* const read = cluster_.find_node(parse_url(steps[1].read_back().http().url()).host);
    EXPECT_NE(read->zone, own.zone);
    EXPECT_EQ(steps[2].http().url(), steps[1].read_back().http().url()) << "a cookie is valid for one host";
    zones_read.insert(read->zone);
  }
  EXPECT_EQ(zones_read.size(), 3U);
}

TEST_F(ServiceReports, StoreAUniqueValueOnlyOnceTwoWritesHaveIt) {
  const auto report = [&](const char* unique, const char* value) {
    zonequake::ServiceReport::Write& write = *next_.mutable_service()->add_writes();
    write.set_unique(unique);
    value != nullptr ? write.add_unique_values(value) : write.set_copies(1);
    deliver();
    return log_.take_requests().writes.at(0).repeats;
  };
  EXPECT_EQ(report("first", "number 17"), "");
  EXPECT_EQ(report("second", "number 18"), "");
  EXPECT_EQ(report("third", "number 17"), "number 17");
  EXPECT_EQ(report("third", nullptr), "number 17") << "its read-back replaces the record";
  EXPECT_EQ(report("first", nullptr), "");
}

// A client in zone a writes once a second for 200 s, and then that zone is lost.
class WritesBeforeFault : public ServiceReports {
 protected:
  using State = zonequake::ServiceReport::ReadBack;

  // Returns what the only reader is told.
  zonequake::ServiceClient::EarlierWrites lose_zone(std::optional<Nanos> allowed_loss, const std::string& read_url) {
    ServiceSpec spec = shop();
    spec.allowed_loss = allowed_loss;
    spec.steps.resize(1);
    spec.steps[0].read_back.resize(1);
    for (StepSpec* const step : spec.all_steps()) step->http = read_url;
    writers_.emplace(cluster_, spec, &log_);
    const MonoTime fault = now_ + 200500ms;
    for (int second = 1; second < 210; ++second) {
      if (second == 199)
        writers_->expect_stages({{.from = fault, .until = fault + 1min, .has_fault = true, .lost = {"a1", "a2"}}}, 40s);
      now_ += 1s;
      zonequake::ServiceReport::Write& write = *next_.mutable_service()->add_writes();
      write.set_unique(std::to_string(second));
      write.set_values(write.unique());
      write.set_until_mono_ns(to_ns(now_));
      send();
    }
    std::vector<zonequake::ServiceClient::EarlierWrites> told;
    for (const NodeQuery& client : writers_->take_changed_queries()) {
      if (!client.query.service().has_earlier()) continue;
      reader_zone_ = cluster_.nodes[client.node].zone;
      told.push_back(client.query.service().earlier());
    }
    EXPECT_EQ(told.size(), 1U);
    return told.at(0);
  }
  // Delivers the next report, and returns the changed records.
  std::vector<ServiceWrite> send() {
    next_.set_at_mono_ns(to_ns(now_));
    writers_->interpret({.node = 0, .query = "", .at = now_, .observation = std::exchange(next_, {})});
    return log_.take_requests().writes;
  }
  void report_first_as(State::Reach reach) {
    State& state = *next_.mutable_service()->mutable_read_back();
    state.mutable_earlier()->Resize(EarlierWrites::kCount, State::UNREAD);
    state.set_earlier(0, reach);
  }

  std::optional<ServiceClients> writers_;
  std::string reader_zone_;
};

TEST_F(WritesBeforeFault, OneSurvivorReadsTheLastOnesOnceTheTimeToRecoverIsOver) {
  const auto earlier = lose_zone(std::nullopt, "http://shop/");
  EXPECT_EQ(reader_zone_, "b");
  ASSERT_EQ(earlier.writes_size(), 50);
  EXPECT_EQ(earlier.writes(49).values(), "200") << "a replica that lags lacks the newest";
  EXPECT_LE(Nanos{earlier.until_mono_ns() - earlier.from_mono_ns()}, 20s) << "a zone may be slow to go down";
}

TEST_F(WritesBeforeFault, AllowedLossExemptsOnlyTheWritesOfThatTime) {
  const auto earlier = lose_zone(30s, "http://shop/");
  ASSERT_EQ(earlier.writes_size(), 50);
  EXPECT_EQ(earlier.writes(49).values(), "170");
}

TEST_F(WritesBeforeFault, AreNotReadOnALostNode) {
  lose_zone(std::nullopt, "http://{ip}/");
  EXPECT_EQ(reader_zone_, "b") << "the clients of zone c read in zone a";
}

TEST_F(WritesBeforeFault, StayMissedUnlessTheReaderFindsThem) {
  lose_zone(std::nullopt, "http://shop/");
  report_first_as(State::MISSED);
  EXPECT_EQ(send().at(0).reach, WriteReach::kMissed);
  zonequake::ServiceReport::Write& read_back = *next_.mutable_service()->add_writes();
  read_back.set_unique("151");
  read_back.set_copies(1);
  EXPECT_EQ(send().at(0).reach, WriteReach::kMissed) << "the read-back after the heal does not excuse it";
  report_first_as(State::FOUND);
  EXPECT_EQ(send().at(0).reach, WriteReach::kFound);
}

TEST_F(ServiceReports, AreHealthyOnlyIfBothKindsOfConnectionAre) {
  add(false, 1, 0);
  EXPECT_EQ(deliver().at("shop.ok"), std::nullopt);
  add(true, 0, 1);
  EXPECT_EQ(deliver().at("shop.ok"), 0);
  add(false, 1, 0);
  add(true, 0, 0);
  EXPECT_EQ(deliver().at("shop.ok"), 0);
  add(true, 1, 0);
  EXPECT_EQ(deliver().at("shop.ok"), 1);
  add(true, 0, 0, 3);
  EXPECT_THAT(deliver(), testing::IsEmpty()) << "unknown requests confirm nothing";
}

TEST_F(ServiceReports, OfADegradedZoneAddLittleToTheLoadAndStayKnown) {
  clients_.expect_stages({{.from = now_, .until = now_ + 1min, .has_fault = true, .degraded = {"a1", "a2"}}});
  std::map<bool, double> rates;
  for (const NodeQuery& client : clients_.queries()) {
    const auto& stage = client.query.service().stages(0);
    rates[stage.counts()] += stage.fresh_rate() + stage.kept_rate();
  }
  EXPECT_DOUBLE_EQ(rates[true], 30);
  EXPECT_DOUBLE_EQ(rates[false], 2);

  add(false, 1, 0);
  add(true, 1, 0);
  deliver();
  for (MonoTime start = now_, confirmed = now_; now_ < start + 10s;) {
    add(false, 0, 0);
    if (deliver()["shop.ok"] == 1) confirmed = now_;
    EXPECT_LE(std::min(now_, start + 4s) - confirmed, clients_.queries().at(0).stale_after());
    EXPECT_LE(confirmed, start + 5s);
  }
}

TEST_F(ServiceReports, CountFailuresInRatesAndPercentilesForFiveSeconds) {
  add(false, 5, 0);
  add(true, 4, 1);
  const auto failing = deliver();
  EXPECT_EQ(failing.at("shop.success"), 0.9);
  EXPECT_NEAR(failing.at("shop.p50_ms").value(), 10, 0.45);
  EXPECT_EQ(failing.at("shop.p99_ms"), 1000);
  now_ += 5s;
  add(false, 1, 0);
  const auto recovered = deliver();
  EXPECT_EQ(recovered.at("shop.success"), 1);
  EXPECT_NEAR(recovered.at("shop.p99_ms").value(), 10, 0.45);
}

TEST_F(ServiceReports, AreStoredWithAFewRedactedExamples) {
  remember_secret("xyzzy-plugh-42");
  for (int i = 0; i < 40; ++i) {
    add(false, 1, 2, 3);
    auto& failure = *next_.mutable_service()->add_failures();
    failure.set_at_mono_ns(to_ns(now_ + kAgentAhead));
    failure.set_status(500);
    failure.set_detail("cannot\nuse xyzzy-plugh-42\x1b\n");
    deliver();
  }
  const RequestBatch batch = log_.take_requests();
  ASSERT_EQ(batch.intervals.size(), 40U);
  EXPECT_EQ(batch.intervals[0].from(), MonoTime{100s});
  ASSERT_EQ(batch.failures.size(), 2U);
  EXPECT_EQ(batch.failures[0].detail, "cannot use [redacted]?");

  Store store = Store::in_memory().value();
  const RunId run = store.begin_run({}).value();
  ASSERT_TRUE(put_requests(store, run, batch.intervals, batch.failures));
  EXPECT_EQ(recorded_requests(store, run).value(), batch.intervals);
  EXPECT_EQ(recorded_failed_requests(store, run).value(), batch.failures);
}

}  // namespace
}  // namespace zq::test::service_clients
