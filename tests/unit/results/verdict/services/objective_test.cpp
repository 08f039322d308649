#include "results/verdict/services/objective.h"

#include <gmock/gmock.h>

#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using test::shop_down;
using test::shop_time;

// Zone a is lost from T on.
class ServiceObjective : public testing::Test {
 protected:
  using enum ObjectiveOutcome;

  StageResult judged(const test::ShopFailure& fails, double seconds = 60) {
    stage_.until = shop_time(seconds);
    requests_ = test::shop_traffic(shop_, seconds, fails);
    return again();
  }
  StageResult again() const { return judge_stage(shop_, stage_, requests_); }
  StageResult healthy(double seconds = 60) { return judged(shop_down(0, 0), seconds); }

  // Lets one request of b1 fail.
  void fail_one(double at) {
    const auto found = std::ranges::find_if(requests_, [&](const RequestInterval& interval) {
      return interval.node == "b1" && interval.from() >= shop_time(at) && interval.ok > 0;
    });
    --found->ok;
    ++found->errors;
  }

  void forget(const std::string& node, double from, double until) {
    std::erase_if(requests_, [&](const RequestInterval& interval) {
      return interval.node == node && interval.from() >= shop_time(from) && interval.from() < shop_time(until);
    });
  }

  static RecordedFault loss(const std::string& node, Nanos from, Nanos until) {
    return {.kind = "partition", .phase = "", .from_ns = from.count(), .until_ns = until.count(), .lost = {node}};
  }

  PlannedService shop_ = test::shop_service();
  ServiceStage stage_{shop_time(0), shop_time(60), true, {"a1"}};
  std::vector<RequestInterval> requests_;
};

TEST_F(ServiceObjective, MeasuresTheRecovery) {
  EXPECT_EQ(healthy().recovered_after, 0s);
  const StageResult result = judged(shop_down(0, 3));
  EXPECT_EQ(result.outcome, kMet);
  EXPECT_EQ(result.requests, 1200U);
  EXPECT_EQ(result.failed, 60U);
  EXPECT_EQ(result.recovered_after, 3s);
  EXPECT_NEAR(to_milliseconds(result.p99.value()), 10, 0.5);
  EXPECT_EQ(judged(shop_down(12, 20)).recovered_after, 20s);
}

TEST_F(ServiceObjective, TheTimeToRecoverIsNeverExtended) {
  EXPECT_EQ(judged(shop_down(0, 30)).outcome, kMet);
  const StageResult late = judged(shop_down(0, 30.5), 600);
  EXPECT_EQ(late.miss, ObjectiveMiss::kLate);
  EXPECT_EQ(late.missed_at, shop_time(30));
  EXPECT_EQ(late.recovered_after, 30500ms);
  EXPECT_EQ(judged(shop_down(0, 60)).miss, ObjectiveMiss::kNoRecovery);
  EXPECT_EQ(again().recovered_after, std::nullopt);
}

TEST_F(ServiceObjective, TheTimeToRejoinCountsOnlyAfterTheHeal) {
  shop_.objective.rejoin_within = 90s;
  EXPECT_EQ(judged(shop_down(0, 55), 120).outcome, kMissed);
  stage_.has_fault = false;
  EXPECT_EQ(again().outcome, kMet);
  EXPECT_EQ(judged(shop_down(0, 95), 120).outcome, kMissed);
}

TEST_F(ServiceObjective, LostClientsCountOnlyAfterTheHeal) {
  EXPECT_EQ(judged([](double, const RequestInterval& interval) { return interval.node == "a1"; }).outcome, kMet);
  stage_.lost = {};
  EXPECT_EQ(again().outcome, kMissed);
  EXPECT_THAT(again().failing, testing::ElementsAre(ClientGroup{"a", false}, ClientGroup{"a", true}));
  stage_.lost = {"a1", "b1", "c1"};
  EXPECT_EQ(again().outcome, kNotObserved);
}

TEST_F(ServiceObjective, ClientsInADegradedZoneAreShownButDoNotCount) {
  stage_.degraded = std::exchange(stage_.lost, {});
  EXPECT_EQ(judged([](double, const RequestInterval& interval) { return interval.node == "a1"; }).outcome, kMet);
  EXPECT_EQ(again().uncounted.failed, 600U);
}

// If an earlier one counted, a service would pass by staying down in between.
TEST_F(ServiceObjective, ASecondOutageCountsOnlyAfterTheDeadline) {
  const auto again_at = [&](double from) {
    return judged([&](double at, const auto&) { return at < 3 || (at >= from && at < from + 2); });
  };
  EXPECT_EQ(again_at(10).recovered_after, 12s);
  EXPECT_EQ(again().outage, 5s);
  EXPECT_EQ(again_at(45).miss, ObjectiveMiss::kShare);
  EXPECT_EQ(again().missed_at, shop_time(45));
}

TEST_F(ServiceObjective, EverySessionMustRecover) {
  shop_ = test::shop_service(600);
  shop_.clients[1].sessions = 2;
  // The second session sends once a second.
  const auto with_failures = [&](int count, bool sends = true) {
    healthy();
    for (RequestInterval& interval : requests_) {
      if (interval.node != "b1" || !interval.kept) continue;
      interval.ok_by_session = {interval.ok};
      if (!sends || (interval.from() - stage_.from) % 1s != 0s) continue;
      const bool fails = interval.from() >= shop_time(30) && count-- > 0;
      ++(fails ? interval.wrong : interval.ok);
      interval.ok_by_session.push_back(fails ? 0 : 1);
      if (fails) interval.failed_by_session = {0, 1};
    }
    return again().outcome;
  };
  EXPECT_EQ(with_failures(3), kMet);
  EXPECT_EQ(with_failures(0, false), kTooFewRequests);
  EXPECT_EQ(with_failures(30), kMissed);
  EXPECT_EQ(again().failing_sessions, 1U);
  EXPECT_THAT(again().failing, testing::IsEmpty());
}

TEST_F(ServiceObjective, EarlyHealthDoesNotDiluteLaterFailures) {
  EXPECT_EQ(judged(shop_down(40, 40.5)).miss, ObjectiveMiss::kShare);
  EXPECT_LT(again().failed * 100, again().requests);
}

TEST_F(ServiceObjective, OtherGroupsDoNotDiluteAFailingOne) {
  shop_ = test::shop_service(600);
  healthy();
  for (int i = 0; i < 90; ++i) fail_one(30 + i * 0.3);
  EXPECT_LT(again().judged.failed_share(), 0.01);
  EXPECT_THAT(again().failing, testing::ElementsAre(ClientGroup{"b", false}));
}

TEST_F(ServiceObjective, OneStrayFailureDecidesNothing) {
  for (const double at : {29.5, 30.0, 31.0, 59.0}) {
    judged(shop_down(0, 29.5));
    fail_one(at);
    EXPECT_EQ(again().outcome, kMet) << at;
  }
  healthy(4);
  fail_one(1);
  EXPECT_EQ(again().outcome, kMet);
}

TEST_F(ServiceObjective, AStageThatEndsInAnOutageDoesNotPass) {
  EXPECT_EQ(judged(shop_down(0, 20), 20).outcome, kStillFailing);
  EXPECT_EQ(judged(shop_down(0, 19), 20).outcome, kStillFailing);
  EXPECT_EQ(judged(shop_down(0, 16), 20).outcome, kMet);
  EXPECT_EQ(judged(shop_down(599, 600), 600).outcome, kStillFailing);
}

TEST_F(ServiceObjective, RequestsThatTheHealSavedAreNoRecovery) {
  shop_.objective.timeout = 10s;
  judged(shop_down(0, 10), 20);
  for (RequestInterval& interval : requests_) {
    if (interval.ok > 0) interval.latencies = test::packed_latency(stage_.until - interval.from());
  }
  EXPECT_EQ(again().outcome, kStillFailing);
}

TEST_F(ServiceObjective, AStricterObjectiveNeedsMoreRequests) {
  EXPECT_EQ(healthy(2).outcome, kTooFewRequests);
  EXPECT_EQ(healthy(4).outcome, kMet);
  shop_.objective.success = 0.999;
  EXPECT_EQ(healthy(20).outcome, kTooFewRequests);
  EXPECT_EQ(healthy(30).outcome, kMet);
}

TEST_F(ServiceObjective, ACommandIsJudgedAtItsLowRate) {
  shop_.clients = {{"", "", 2, 0}};
  EXPECT_EQ(judged(shop_down(0, 1)).recovered_after, 1250ms) << "that of the first success";
  EXPECT_EQ(judged(shop_down(0, 29)).outcome, kMet);
  EXPECT_EQ(judged(shop_down(0, 32)).outcome, kMissed);
}

TEST_F(ServiceObjective, MissingDataPreventsOnlyAPassThatItCouldChange) {
  for (const double from : {0, 20, 40, 58}) {
    healthy();
    forget("c1", from, from + 2);
    EXPECT_EQ(again().outcome, from < 30 ? kMet : kNotObserved) << from;
  }
  healthy();
  for (RequestInterval& interval : requests_) {
    if (interval.node == "c1" && interval.from() >= shop_time(55)) interval.unknown = std::exchange(interval.ok, 0);
  }
  EXPECT_EQ(again().outcome, kNotObserved);
  EXPECT_THAT(again().unobserved, testing::ElementsAre("c1"));
  judged(shop_down(0, 60));
  forget("c1", 0, 60);
  EXPECT_EQ(again().outcome, kMissed);
}

TEST_F(ServiceObjective, AClientHasTheTimeToRecoverForItsBoot) {
  stage_ = {shop_time(0), shop_time(60)};
  healthy();
  forget("a1", 0, 25);
  EXPECT_EQ(again().outcome, kMet);
  forget("a1", 0, 35);
  EXPECT_EQ(again().outcome, kNotObserved);
}

TEST_F(ServiceObjective, TheBaselineHasNoTimeToRecover) {
  EXPECT_EQ(judged(shop_down(0, 1)).outcome, kMet);
  EXPECT_EQ(judge_baseline(shop_, shop_time(0), shop_time(10), requests_).outcome, kMissed);
  EXPECT_EQ(judge_baseline(shop_, shop_time(1), shop_time(10), requests_).outcome, kMet);
}

TEST_F(ServiceObjective, AMissIsCertainSoonAfterTheDeadline) {
  judged(shop_down(0, 60));
  for (const double now : {0, 30}) EXPECT_FALSE(is_certain_to_miss(shop_, stage_, shop_time(now), requests_));
  EXPECT_TRUE(is_certain_to_miss(shop_, stage_, shop_time(32), requests_));
}

TEST_F(ServiceObjective, AStageSettlesAfterItsTimeToRecoverAndACleanStretch) {
  const auto settles = [&](const test::ShopFailure& fails, double seconds) {
    judged(fails, seconds);
    return has_settled(shop_, stage_, requests_);
  };
  EXPECT_FALSE(settles(shop_down(0, 0), 29));
  EXPECT_TRUE(settles(shop_down(0, 0), 32));
  EXPECT_FALSE(settles(shop_down(0, 25), 32));
  EXPECT_TRUE(settles(shop_down(0, 25), 37));
  EXPECT_FALSE(settles(shop_down(0, 35), 60));
  healthy(32);
  forget("b1", 26, 28);
  EXPECT_FALSE(has_settled(shop_, stage_, requests_));
}

TEST_F(ServiceObjective, AStageDoesNotSettleWhileItsLatencyRises) {
  healthy(40);
  for (RequestInterval& interval : requests_) {
    if (interval.ok > 0)
      interval.latencies = {test::packed_latency((interval.from() - shop_time(-1)) / 50).front(), interval.ok};
  }
  EXPECT_EQ(again().outcome, kMet);
  EXPECT_FALSE(has_settled(shop_, stage_, requests_));
}

TEST_F(ServiceObjective, AStageBeginsWhenTheFaultsChange) {
  const std::vector faults{loss("a1", 2s, 10s), loss("a1", 10s, 50s), loss("b1", 20s, 50s), loss("c1", 45s, 50s)};
  const auto is = [](double from, double until, const std::set<std::string>& lost) {
    return testing::FieldsAre(shop_time(from), shop_time(until), !lost.empty(), lost, from == 0, testing::IsEmpty(),
                              false);
  };
  EXPECT_THAT(service_stages(faults, shop_time(0), shop_time(40), shop_time(60)),
              testing::ElementsAre(is(0, 2, {}), is(2, 20, {"a1"}), is(20, 40, {"a1", "b1"}), is(40, 60, {})));
}

TEST_F(ServiceObjective, AStoreThatFailsOverWithItsZoneIsAwayOnlyInTheFirstStage) {
  std::vector faults{loss("a1", 0s, 40s), loss("db", 0s, 20s)};
  faults.back().outage_ns = Nanos(25s).count();
  const auto is = [](double from, const std::set<std::string>& lost, bool lacks_store) {
    return testing::FieldsAre(shop_time(from), testing::_, !lost.empty(), lost, false, testing::_, lacks_store);
  };
  EXPECT_THAT(service_stages(faults, shop_time(0), shop_time(40), shop_time(60)),
              testing::ElementsAre(is(0, {"a1", "db"}, true), is(25, {"a1"}, false), is(40, {}, false)));
}

TEST_F(ServiceObjective, BriefStagesShareTheirRequests) {
  const auto first_of = [&](const std::vector<RecordedFault>& faults) {
    const auto stages = service_stages(faults, shop_time(0), shop_time(30), shop_time(60));
    return judge_service(shop_, stages, requests_).stages.front().outcome;
  };
  healthy();
  EXPECT_EQ(first_of({loss("a1", 0s, 2s)}), kTooFewRequests);
  EXPECT_EQ(first_of({loss("a1", 0s, 2s), loss("b1", 2s, 4s)}), kMet);
  fail_one(1);
  EXPECT_EQ(first_of({loss("a1", 0s, 2s), loss("b1", 2s, 4s)}), kTooFewRequests);
}

}  // namespace
}  // namespace zq
