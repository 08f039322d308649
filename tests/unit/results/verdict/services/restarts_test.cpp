#include "results/verdict/services/restarts.h"

#include <gtest/gtest.h>

#include "results/store/recorded_run.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq {
namespace {

// The fault lasts for 90 s, and the program "app" on b1 restarts after 45 s. Samples are taken every 4 s.
class RestartedApp : public testing::Test {
 protected:
  static constexpr double kRestart = 45, kHeal = 90, kEnd = 130;
  static constexpr std::uint32_t kBusy = 40, kHealthChecks = 4;  // segments in a sample
  static std::int64_t at(double seconds) { return to_ns(test::shop_time(seconds)); }

  // The segments that it receives in each sample, or nothing while it does not run.
  struct Life {
    std::optional<std::uint32_t> before = kBusy, during = kBusy, after = kBusy;
    bool tries_lost_zone = true;  // after its restart
  };

  void add(const std::string& node, const Life& life, std::uint16_t port = 8000) {
    run_.run.fault_mono_ns = at(0);
    run_.phases = {{"fault", 0, 0, at(0), at(kHeal)}, {"recovery", 0, 0, at(kHeal), at(kEnd)}};
    run_.plan.faults = {{.kind = "partition", .phase = "fault", .until_ns = at(kHeal) - at(0)}};
    run_.plan.steps.push_back({.nodes = {node}, .at_ns = at(kRestart) - at(0), .undo_at_ns = at(kRestart) - at(0)});
    if (life.tries_lost_zone)
      run_.connections.groups.push_back({.node = node, .at_mono_ns = at(kRestart + 3), .owner = "app", .dropped = 1});
    for (int second = 0; second <= kEnd; second += 4) {
      run_.connections.samples.push_back({node, at(second), at(4) - at(0)});
      const auto& later = second < kHeal ? life.during : life.after;
      const std::optional<std::uint32_t> segments = second < kRestart ? life.before : later;
      if (!segments) continue;
      if (port != 0)
        run_.connections.listeners.push_back({.node = node, .at_mono_ns = at(second), .owner = "app", .port = port});
      run_.connections.groups.push_back({.node = node,
                                         .at_mono_ns = at(second),
                                         .owner = "app",
                                         .inbound = port != 0,
                                         .port = port,
                                         .received = *segments});
    }
  }

  VerdictKind judged(const Life& life, std::uint16_t port = 8000) {
    run_ = {};
    add("b1", life, port);
    return check_restarts(run_).at(0).verdict;
  }

  RecordedRun run_;
};

TEST_F(RestartedApp, MustListenAndGetItsTrafficBackBeforeTheHeal) {
  EXPECT_EQ(judged({}), VerdictKind::kConfirmed);
  EXPECT_EQ(judged({.during = std::nullopt}), VerdictKind::kRefuted);
  EXPECT_EQ(judged({.during = std::nullopt, .after = std::nullopt}), VerdictKind::kRefuted);
  EXPECT_EQ(judged({.during = kHealthChecks, .after = kBusy / 3}), VerdictKind::kRefuted);
}

TEST_F(RestartedApp, MayJustBeSlowIfItHasNotTriedTheLostZone) {
  EXPECT_EQ(judged({.tries_lost_zone = false}), VerdictKind::kConfirmed);
  EXPECT_EQ(judged({.during = std::nullopt, .tries_lost_zone = false}), VerdictKind::kInconclusive);
  EXPECT_EQ(judged({.during = kHealthChecks, .tries_lost_zone = false}), VerdictKind::kInconclusive);
}

TEST_F(RestartedApp, IsUndecidedIfItsCallersStayAway) {
  EXPECT_EQ(judged({.during = kHealthChecks, .after = kHealthChecks}), VerdictKind::kInconclusive);
}

TEST_F(RestartedApp, MustRelieveTheOtherInstances) {
  const auto beside = [&](const Life& own, const Life& other) {
    run_ = {};
    add("b1", own);
    add("c1", other);
    run_.plan.steps.pop_back();
    return check_restarts(run_).at(0).verdict;
  };
  EXPECT_EQ(beside({}, {}), VerdictKind::kConfirmed);
  EXPECT_EQ(beside({.during = kBusy * 3 / 4}, {.during = kBusy * 5 / 4}), VerdictKind::kConfirmed) << "a slow start";
  EXPECT_EQ(beside({}, {.during = 2 * kBusy}), VerdictKind::kInconclusive) << "each request is repeated there";
}

TEST_F(RestartedApp, AWorkerMustResumeItsOwnCalls) {
  EXPECT_EQ(judged({}, 0), VerdictKind::kConfirmed);
  EXPECT_EQ(judged({.during = std::nullopt, .after = std::nullopt}, 0), VerdictKind::kRefuted);
  EXPECT_EQ(judged({.during = kBusy / 3}, 0), VerdictKind::kRefuted) << "only its heartbeat";
}

TEST_F(RestartedApp, IsUndecidedIfItWasIdle) {
  for (const bool tries : {false, true}) {
    EXPECT_EQ(judged({kHealthChecks, kHealthChecks, kHealthChecks, tries}), VerdictKind::kInconclusive);
    add("c1", {});
    EXPECT_EQ(check_restarts(run_).at(0).verdict, VerdictKind::kInconclusive) << "a busy one proves nothing for it";
  }
}

TEST_F(RestartedApp, IsUndecidedWithoutSamples) {
  judged({});
  std::erase_if(run_.connections.samples, [](const ConnectionSample& sample) { return sample.at_mono_ns > at(60); });
  EXPECT_EQ(check_restarts(run_).at(0).verdict, VerdictKind::kInconclusive);
}

}  // namespace
}  // namespace zq
