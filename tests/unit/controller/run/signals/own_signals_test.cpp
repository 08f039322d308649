// Signals that users define, in a run: their queries, where these are made, and their values.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <mutex>

#include "controller/run/own_machine.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using testing::SizeIs;

constexpr const char* kCluster = R"(name = "own"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "unix:/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", addresses = ["10.66.2.1"], agent = "unix:/b1" },
        { name = "b2", addresses = ["10.66.2.2"], agent = "none" }]
[[signal]]
name = "shop"
http = "http://shop.example/health"
credentials = "env:ZQ_OWN_SIGNALS_TEST"
[[signal]]
name = "orders"
command = ["/bin/echo", "42"]
)";

class OwnSignals : public ::testing::Test {
 protected:
  OwnSignals() {
    ::setenv("ZQ_OWN_SIGNALS_TEST", "a:b", 1);
    auto cluster = parse_cluster(kCluster, "own.toml");
    EXPECT_TRUE(cluster) << cluster.error().message;
    cluster_ = std::move(*cluster);
    auto hub = SignalHub::make(cluster_, Experiment{}, "run", {});
    EXPECT_TRUE(hub) << hub.error().message;
    hub_ = std::move(*hub);
  }
  ~OwnSignals() override { ::unsetenv("ZQ_OWN_SIGNALS_TEST"); }

  std::optional<double> value(const std::string& signal, const Labels& labels, MonoTime at) const {
    for (const Series& series : hub_->series().at(at)) {
      if (series.signal == signal && series.labels == labels) return series.at(at);
    }
    ADD_FAILURE() << "no series " << signal;
    return std::nullopt;
  }

  Cluster cluster_;
  std::unique_ptr<SignalHub> hub_;
};

TEST_F(OwnSignals, AreQueriedByEveryAgentWithItsCredentials) {
  const auto sets = hub_->query_sets({});
  ASSERT_THAT(sets, SizeIs(3));
  for (const std::size_t node : {0U, 1U}) {
    ASSERT_EQ(sets[node].queries_size(), 1);
    EXPECT_EQ(sets[node].queries(0).http().headers().at("Authorization"), "Basic YTpi");
  }
  EXPECT_EQ(sets[2].queries_size(), 0) << "it has no agent";
  const auto names = hub_->used_names();
  ASSERT_THAT(names[0], SizeIs(1)) << "pinned before the fault";
  EXPECT_EQ(names[0].begin()->name, "shop.example");
  EXPECT_EQ(names[0].begin()->user, "own.toml:11:1: signal 'shop'");
}

TEST_F(OwnSignals, OfTheControllersMachineAreQueriedThere) {
  const auto queries = hub_->own_queries();
  ASSERT_THAT(queries, SizeIs(1));
  const MonoTime begun = mono_now();
  hub_->seed(begun);
  EXPECT_EQ(value("orders.value", {}, begun), std::nullopt);
  std::mutex mutex;
  std::condition_variable arrived;
  bool has_answer = false;
  {
    const OwnMachine machine(queries, [&](const zonequake::ObservationBatch& batch) {
      hub_->on_batch(kController, batch, Nanos{0});
      hub_->catch_up();
      const std::lock_guard lock(mutex);
      has_answer = true;
      arrived.notify_all();
    });
    std::unique_lock lock(mutex);
    ASSERT_TRUE(arrived.wait_for(lock, std::chrono::seconds(20), [&] { return has_answer; }));
  }
  EXPECT_EQ(value("orders.ok", {}, mono_now()), 1);
  EXPECT_EQ(value("orders.value", {}, mono_now()), 42);
}

TEST_F(OwnSignals, ExplainWhyTheyAreUnhealthyToConditionsThatUseThem) {
  const auto troubles = [&](const char* text) {
    return hub_->own_troubles(*Expression::parse_condition(text, {}), {}, hub_->series().at(mono_now()));
  };
  zonequake::ObservationBatch batch;
  zonequake::Observation& seen = *batch.add_observations();
  seen.set_query("[[signal]]/shop");
  seen.set_outcome(zonequake::Observation::ANSWER);
  seen.set_status(503);
  hub_->on_batch(1, batch, Nanos{0});
  for (const char* const text : {"min(shop.ok) == 1", "min(shop.ok{zone!=a}) == 1"})
    EXPECT_EQ(troubles(text), " (shop from b1: status 503)") << text;
  for (const char* const text : {"min(shop.ok{zone!=b}) == 1", "min(orders.ok) == 1", "min(net.reachable) == 1"})
    EXPECT_THAT(troubles(text), IsEmpty()) << text;
  // A bad answer is an answer; a1 and the controller's machine have given none.
  EXPECT_THAT(hub_->own_signals(&OwnSignal::silent),
              ElementsAre(Pair("a1", "shop: no answer"), Pair("", "orders: no answer")));
}

// An agent that was alone tells in one word that nothing changed, and when it has told everything.
TEST_F(OwnSignals, ThatAnAgentKeptCountForTheWholeTime) {
  const Labels labels{{"node", "a1"}, {"zone", "a"}};
  const MonoTime begun = mono_now();
  const auto after = [&](int count) { return begun + std::chrono::seconds(count); };
  zonequake::ObservationBatch batch;
  auto& seen = *batch.add_observations();
  seen.set_query("[[signal]]/shop");
  seen.set_status(200);
  seen.set_at_mono_ns(to_ns(after(0)));
  auto& again = *batch.add_confirmations();
  again.set_query(seen.query());
  again.set_since_mono_ns(to_ns(after(1)));
  again.set_at_mono_ns(to_ns(after(60)));
  batch.add_paths()->set_at_mono_ns(to_ns(after(5)));
  hub_->on_batch(0, batch, Nanos{0});
  EXPECT_EQ(value("shop.ok", labels, after(30)), 1);
  EXPECT_EQ(value("shop.ok", labels, after(60)), 1);
  EXPECT_EQ(value("shop.ok", labels, after(70)), std::nullopt);

  EXPECT_FALSE(hub_->take_kept_paths({0}));
  batch.Clear();
  batch.set_caught_up(true);
  hub_->on_batch(0, batch, Nanos{0});
  EXPECT_FALSE(hub_->take_kept_paths({0, 1})) << "b1 still has something to tell";
  const auto kept = hub_->take_kept_paths({0});
  ASSERT_TRUE(kept);
  EXPECT_THAT(kept->at(0), SizeIs(1));
}

TEST_F(OwnSignals, EachValueKnowsWhenItsQueryBegan) {
  const auto took = [&] {
    for (const Series& series : hub_->series().recent()) {
      if (series.signal == "shop.ok") return series.segments.back().took;
    }
    return Nanos{-1};
  };
  zonequake::ObservationBatch batch;
  zonequake::Observation& answer = *batch.add_observations();
  answer.set_query("[[signal]]/shop");
  answer.set_status(200);
  answer.set_at_mono_ns(5'000'000'000);
  answer.set_took_ns(700);
  hub_->on_batch(0, batch, Nanos{});
  EXPECT_EQ(took(), Nanos{700});
  batch.Clear();
  zonequake::Confirmation& again = *batch.add_confirmations();
  again.set_query("[[signal]]/shop");
  again.set_at_mono_ns(6'000'000'000);
  again.set_took_ns(900);
  hub_->on_batch(0, batch, Nanos{});
  EXPECT_EQ(took(), Nanos{900});
}

TEST_F(OwnSignals, AMeasurementHasAValueAndIsNeverUnhealthy) {
  SignalSpec spec = cluster_.signals.front();
  spec.is_measurement = true;
  OwnSignal signal(cluster_, spec);
  Answer answer;
  answer.observation.set_status(503);
  const std::vector<Sample> samples = signal.interpret(answer);
  ASSERT_THAT(samples, SizeIs(1));
  EXPECT_EQ(samples[0].signal, "shop.value");
  EXPECT_EQ(samples[0].value, 0);
  EXPECT_THAT(signal.unhealthy(), IsEmpty());
}

}  // namespace
}  // namespace zq
