#include "controller/run/judging.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

// The recovery began at 50 s; what happens when is seen at `now`.
class Decided : public ::testing::Test {
 protected:
  bool at_second(double now, bool read_back = true) {
    JudgeContext around = context();
    around.phases.back().until = at(now);
    if (unreachable_max_) around.variables["unreachable_max"] = *unreachable_max_;
    return all_is_decided(
        experiment_, around, series_,
        {read_back, from_seconds(faults_lasted_), from_seconds(now - 50), from_seconds(now - steady_from_)});
  }
  void expect(Expectation expectation, const std::string& during) {
    expectation.during = during;
    experiment_.expectations.push_back(std::move(expectation));
  }

  Experiment experiment_;
  std::optional<double> unreachable_max_;
  double faults_lasted_ = 40, steady_from_ = 55;
  std::vector<Series> series_{series("master.leads", {{"node", "a1"}}, {{0, 0}, {55, 1}}),
                              series("write.lost", {{"node", "a1"}}, {{0, 0}})};
};

TEST_F(Decided, OnceWhatMustHappenHasLasted) {
  expect(always("max(master.leads) == 0"), "partition");
  expect(eventually("max(master.leads) == 1", "30", 5), "recovery");
  EXPECT_FALSE(at_second(54));
  EXPECT_FALSE(at_second(64));
  EXPECT_TRUE(at_second(65.1));
  experiment_.expectations.back().hold = from_seconds(20);
  EXPECT_FALSE(at_second(74));
  EXPECT_TRUE(at_second(75.1));
}

TEST_F(Decided, NotBeforeABoundThatExtendsIntoTheRecoveryIsMet) {
  expect(eventually("max(master.leads) == 2", "80"), "partition");
  EXPECT_TRUE(at_second(80));
  experiment_.expectations.back().through = "recovery";
  EXPECT_FALSE(at_second(80));
}

TEST_F(Decided, ARecoveryGoesOnUntilAHoldIsLongEnoughOrABoundHasPassed) {
  const auto goes_on = [&](double now) {
    JudgeContext around = context();
    around.phases.back().until = at(now);
    return needs_longer_recovery(experiment_, around, series_);
  };
  expect(eventually("max(master.leads) == 1", "6", 3), "recovery");
  EXPECT_TRUE(goes_on(57));
  EXPECT_FALSE(goes_on(58));
  expect(eventually("max(master.leads) == 2", "20"), "recovery");
  EXPECT_TRUE(goes_on(69));
  EXPECT_FALSE(goes_on(70));
}

TEST_F(Decided, WhatMustHoldThroughoutWaitsForTheTimersOfTheSystemAndOfTcp) {
  expect(always("max(master.leads) <= 1"), "recovery");
  EXPECT_FALSE(at_second(900)) << "the system's timers are unknown";
  unreachable_max_ = 20;
  EXPECT_FALSE(at_second(89));
  EXPECT_TRUE(at_second(90));
  steady_from_ = 80;
  EXPECT_FALSE(at_second(99));
  EXPECT_TRUE(at_second(100));
  faults_lasted_ = 3600;
  EXPECT_FALSE(at_second(169));
  EXPECT_TRUE(at_second(170));
}

TEST_F(Decided, AViolationThatIsToleratedSoFarMayGoOn) {
  unreachable_max_ = 20;
  expect(always("max(master.leads) == 1"), "recovery");
  experiment_.expectations.back().tolerate.share = 0.5;
  series_[0] = series("master.leads", {{"node", "a1"}}, {{0, 1}});
  EXPECT_TRUE(at_second(90));
  series_[0] = series("master.leads", {{"node", "a1"}}, {{0, 1}, {88, 0}});
  EXPECT_FALSE(at_second(90));
}

TEST_F(Decided, WritesAreDecidedWhenTheyAreReadBack) {
  expect(never("sum(write.lost) > 0"), "recovery");
  EXPECT_FALSE(at_second(60, false));
  EXPECT_TRUE(at_second(60, true));
}

// The partition began at 10 s and goes on.
class RestDecided : public Decided {
 protected:
  RestDecided() {
    for (const char* const name : {"baseline", "partition", "recovery"}) {
      experiment_.phases.emplace_back().name = name;
    }
    series_[0] = series("master.leads", {{"node", "a1"}}, {{0, 0}, {20, 1}});
  }
  bool at_second(double now) {
    JudgeContext around = context();
    around.phases.pop_back();
    around.phases.back().until = at(now);
    return rest_is_decided(experiment_, around, series_);
  }
};

TEST_F(RestDecided, OnceWhatMustHappenHasLasted) {
  expect(eventually("max(master.leads) == 1", "30", 5), "partition");
  expect(always("max(master.leads) == 0"), "baseline");
  expect(always("max(master.leads) <= 1"), "recovery");
  EXPECT_FALSE(at_second(29));
  EXPECT_TRUE(at_second(31));
}

TEST_F(RestDecided, NeverWhileSomethingHasToHold) {
  expect(eventually("max(master.leads) == 1", "30"), "partition");
  expect(always("max(master.leads) <= 0"), "partition");  // and does not
  EXPECT_FALSE(at_second(49));
}

TEST_F(RestDecided, NeverAfterWhatCameTooLate) {
  expect(eventually("max(master.leads) == 1", "5"), "partition");
  EXPECT_FALSE(at_second(49));
}

TEST_F(RestDecided, NotWhileWritesAreCounted) {
  expect(eventually("max(master.leads) == 1", "30"), "partition");
  EXPECT_TRUE(at_second(30));
  expect(never("sum(write.lost) > 0"), "recovery");
  EXPECT_FALSE(at_second(49));
}

TEST_F(RestDecided, APhaseOfWhichNothingIsPredictedIsItsLength) {
  expect(eventually("max(master.leads) == 1", "30"), "recovery");
  EXPECT_FALSE(at_second(49));
}

}  // namespace
}  // namespace zq::test
