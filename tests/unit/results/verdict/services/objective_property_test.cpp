// Measures how often chance gives a wrong verdict, at the default rate and durations.
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "experiments/format/experiment/survive_spec.h"
#include "tests/support/sanitizers.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq {
namespace {

class ObjectiveProperty : public testing::Test {
 protected:
  static constexpr int kRuns = test::case_count(10'000);
  static constexpr unsigned kSessions = 9;
  using Outcomes = std::map<ObjectiveOutcome, int>;

  // Two zones send the whole rate.
  ObjectiveProperty() {
    shop_.clients.erase(shop_.clients.begin());
    for (PlannedClient& client : shop_.clients) client.sessions = kSessions;
  }

  // Calls `visit` with `runs` recordings of a stage, in which each request that `is_hit` fails with a probability.
  template <class Visit>
  void simulate(const ServiceStage& stage, int runs, double probability, const test::ShopFailure& is_hit,
                const Visit& visit) {
    std::vector<RequestInterval> requests = test::shop_traffic(shop_, to_seconds(stage.until - stage.from), is_hit);
    std::vector<std::pair<RequestInterval*, std::size_t>> exposed;  // each request, with its session
    std::map<std::pair<std::string, bool>, std::size_t> turns;
    for (RequestInterval& interval : requests) {
      interval.latencies = {test::packed_latency(std::chrono::milliseconds(10)).front(), interval.ok + interval.wrong};
      interval.ok_by_session.resize(kSessions);
      interval.failed_by_session.resize(kSessions);
      for (std::uint32_t i = 0; i < interval.ok + interval.wrong; ++i) {
        const std::size_t session = turns[{interval.node, interval.kept}]++ % kSessions;
        ++interval.ok_by_session[session];
        if (interval.wrong > 0) exposed.emplace_back(&interval, session);
      }
      interval.ok += std::exchange(interval.wrong, 0);
    }
    std::geometric_distribution<std::size_t> successes(probability);
    for (int run = 0; run < runs; ++run) {
      std::vector<std::pair<RequestInterval*, std::size_t>> failed;
      for (std::size_t i = successes(random_); i < exposed.size(); i += 1 + successes(random_))
        failed.push_back(exposed[i]);
      for (const auto& [interval, session] : failed) {
        --interval->ok, --interval->ok_by_session[session];
        ++interval->wrong, ++interval->failed_by_session[session];
      }
      visit(requests);
      for (const auto& [interval, session] : failed) {
        ++interval->ok, ++interval->ok_by_session[session];
        --interval->wrong, --interval->failed_by_session[session];
      }
    }
  }

  Outcomes outcomes(const ServiceStage& stage, double probability, const test::ShopFailure& is_hit, int runs = kRuns) {
    Outcomes all;
    simulate(stage, runs, probability, is_hit,
             [&](const auto& requests) { ++all[judge_stage(shop_, stage, requests).outcome]; });
    return all;
  }

  PlannedService shop_ = test::shop_service(45);
  const MonoTime start_ = test::shop_time(0);
  const ServiceStage fault_{start_, start_ + shop_.objective.recover_within + kTimeToMeasure, true, {"a1"}};
  const test::ShopFailure all_ = test::shop_down(0, 75);
  std::mt19937_64 random_{55};
};

TEST_F(ObjectiveProperty, AServiceThatFailsOneInAThousandPasses) {
  const ServiceStage baseline{.from = start_, .until = test::shop_time(10), .is_undisturbed = true};
  const ServiceStage healed{fault_.from, fault_.until};
  int not_passed = 0, failed = 0;  // at most, since one run may be counted in several stages
  for (const ServiceStage& stage : {baseline, fault_, healed}) {
    Outcomes all = outcomes(stage, 0.001, all_);
    not_passed += kRuns - all[ObjectiveOutcome::kMet];
    failed += all[ObjectiveOutcome::kMissed];
  }
  EXPECT_LE(not_passed, kRuns / 100);
  EXPECT_LE(failed, kRuns / 1000);
}

TEST_F(ObjectiveProperty, AServiceThatLosesATenthFails) {
  EXPECT_GE(outcomes(fault_, 0.1, all_)[ObjectiveOutcome::kMissed], kRuns - kRuns / 1000);
}

TEST_F(ObjectiveProperty, AServiceThatLosesATenthOfOneGroupFails) {
  const auto one_group = [](double, const RequestInterval& interval) { return interval.node == "b1" && interval.kept; };
  EXPECT_GE(outcomes(fault_, 0.1, one_group)[ObjectiveOutcome::kMissed], kRuns - kRuns / 50);
}

// A run checks that once a second, and needs two more to end the fault.
TEST_F(ObjectiveProperty, EndingASettledStageKeepsThoseRates) {
  constexpr int kFewer = kRuns / 10;
  const auto passes = [&](double probability, const test::ShopFailure& is_hit) {
    int passed = 0;
    simulate(fault_, kFewer, probability, is_hit, [&](const auto& requests) {
      ServiceStage stage = fault_;
      stage.until = start_ + shop_.objective.recover_within;
      while (stage.until + std::chrono::seconds(2) < fault_.until && !has_settled(shop_, stage, requests))
        stage.until += std::chrono::seconds(1);
      stage.until += std::chrono::seconds(2);
      passed += judge_stage(shop_, stage, requests).outcome == ObjectiveOutcome::kMet ? 1 : 0;
    });
    return passed;
  };
  const auto one_group = [](double, const RequestInterval& interval) { return interval.node == "b1" && interval.kept; };
  EXPECT_GE(passes(0.001, all_), kFewer - kFewer / 100);
  EXPECT_LE(passes(0.1, all_), kFewer / 1000);
  EXPECT_LE(passes(0.1, one_group), kFewer / 50);
}

TEST_F(ObjectiveProperty, ALuckyStretchIsNoRecovery) {
  const ServiceStage brief{start_, test::shop_time(15), true, {"a1"}};
  EXPECT_LE(outcomes(brief, 0.1, all_, 1000)[ObjectiveOutcome::kMet], 10);
  // Nor are the failures that follow it a miss.
  for (const double share : {0.02, 0.05, 0.1, 0.5})
    EXPECT_GE(outcomes(fault_, share, test::shop_down(0, 20), 500)[ObjectiveOutcome::kMet], 490) << share;
}

TEST_F(ObjectiveProperty, ACertainMissIsAMissWheneverTheFaultEnds) {
  int certain = 0;
  const auto twice = [](double at, const RequestInterval&) { return at < 4 || (at >= 22 && at < 33); };
  simulate(fault_, 500, 0.2, twice, [&](const auto& requests) {
    if (!is_certain_to_miss(shop_, fault_, test::shop_time(34), requests)) return;
    ++certain;
    for (const double end : {34, 40, 60}) {
      const ServiceStage ended{start_, test::shop_time(end), true, fault_.lost};
      EXPECT_EQ(judge_stage(shop_, ended, requests).outcome, ObjectiveOutcome::kMissed);
    }
  });
  EXPECT_GT(certain, 100);
}

}  // namespace
}  // namespace zq
