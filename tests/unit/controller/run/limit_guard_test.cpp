// An experiment's `abort_if` and its game day's guards, which end a run.
#include "controller/run/monitors/limit_guard.h"

#include <gmock/gmock.h>

#include "tests/unit/controller/plan/plan_builder.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class Guard : public ::testing::Test {
 protected:
  // Checks twice a second from `from` to `until`. Returns when the run is ended, or -1 if it isn't.
  double ends(const std::string& text, double from, double until) {
    Limits limits;
    limits.abort_if = condition(text);
    limits.abort_after = std::chrono::seconds(10);
    return ends(LimitGuard(limits), from, until);
  }
  double breaks(const std::string& text, double from, double until) {
    const GameDayGuard guard{
        .title = "the shop sells", .holds = condition(text), .for_ = std::chrono::seconds(10), .position = {}};
    return ends(LimitGuard(guard), from, until);
  }
  double ends(LimitGuard guard, double from, double until) {
    for (double second = from; second <= until; second += 0.5) {
      const Status status = guard.check(context(), series_, at(second));
      if (status) continue;
      EXPECT_EQ(status.error().code, ErrorCode::kRefused);
      why_ = status.error().message;
      return second;
    }
    return -1;
  }

  std::vector<Series> series_;
  std::string why_;
};

TEST_F(Guard, EndsARunThatHasBeenBeyondItsLimitForLongEnough) {
  series_ = {series("app.answers", {{"node", "a1"}}, {{0, 3}, {20, 0}, {25, 3}, {40, 0}})};
  EXPECT_EQ(ends("sum(app.answers) < 1", 0, 100), 50);
  EXPECT_THAT(why_, HasSubstr("was reached"));
}

// A limit stays exceeded while the signal is unknown.
TEST_F(Guard, IsNotResetByMissingData) {
  series_ = {series("app.answers", {{"node", "a1"}}, {{0, 3}, {20, 0}, {25, std::nullopt}, {28, 0}})};
  EXPECT_EQ(ends("sum(app.answers) < 1", 0, 100), 30);
}

TEST_F(Guard, EndsARunThatItIsBlindIn) {
  series_ = {series("app.answers", {{"node", "a1"}}, {{0, 3}, {20, std::nullopt}})};
  EXPECT_EQ(ends("sum(app.answers) < 1", 0, 100), 50) << "30 s later";
  EXPECT_THAT(why_, AllOf(HasSubstr("cannot determine"), HasSubstr("no data for app.answers")));
  series_ = {series("app.answers", {{"node", "a1"}}, {{0, 3}, {20, std::nullopt}, {45, 3}})};
  EXPECT_EQ(ends("sum(app.answers) < 1", 0, 100), -1) << "it may be natural for a while";
}

TEST_F(Guard, WaitsLessForTheUsersOwnService) {
  series_ = {series("shop.ok", {{"node", "a1"}}, {{0, 1}, {20, std::nullopt}})};
  EXPECT_EQ(ends("min(shop.ok) < 1", 0, 100), 30);
  EXPECT_THAT(why_, AllOf(HasSubstr("cannot determine"), HasSubstr("shop.ok{node=a1}")));
}

TEST_F(Guard, OfAGameDayEndsARunOnceItHasBeenBrokenForLongEnough) {
  series_ = {series("shop.ok", {{"node", "a1"}}, {{0, 1}, {20, 0}, {25, 1}, {40, 0}})};
  EXPECT_EQ(breaks("min(shop.ok) == 1", 0, 100), 50);
  EXPECT_EQ(why_, "the guard 'the shop sells' no longer holds");
}

TEST_F(Guard, OfAGameDayEndsARunInWhichItsSignalIsSilent) {
  series_ = {series("shop.ok", {{"node", "a1"}}, {{0, 1}, {20, std::nullopt}})};
  EXPECT_EQ(breaks("min(shop.ok) == 1", 0, 100), 30);
  EXPECT_EQ(why_, "cannot determine whether the guard 'the shop sells' holds: no data for shop.ok{node=a1}");
}

// Zone b is cut off for 20 s, after 30 s in which only b's way to c is cut.
class ForeseenGuard : public ::testing::Test {
 protected:
  // Seconds after T; -1 if it is unknown.
  double breaks(const std::string& text, double may_be_broken = 0) const {
    const GameDayGuard guard{.title = "the zones reach each other",
                             .holds = condition(text),
                             .for_ = from_seconds(may_be_broken),
                             .position = {}};
    auto plan = plan_of(cluster_, experiment_);
    if (!plan) ADD_FAILURE() << plan.error().message;
    const auto foreseen = LimitGuard(guard).foresee(cluster_, plan.value_or(Plan{}));
    return foreseen ? to_seconds(*foreseen) : -1;
  }

  const Cluster cluster_ = three_zones();
  const Experiment experiment_ = experiment({phase("one way", "30s", {fault(FaultKind::kOneWay, "zone:b", "zone:c")}),
                                             phase("cut", "20s", {fault(FaultKind::kPartition, "zone:b", "!zone:b")})});
};

TEST_F(ForeseenGuard, IsBrokenByTheCutsThemselves) {
  EXPECT_EQ(breaks("min(net.reachable) == 1"), 0);
  EXPECT_EQ(breaks("min(net.reachable) == 1", 12), 12);
  EXPECT_EQ(breaks("min(net.reachable{from_zone=b, to_zone=c}) == 1", 45), 45) << "through both";
  EXPECT_EQ(breaks("min(net.reachable{from_zone=a, to_zone=b}) == 1"), 30);
  EXPECT_EQ(breaks("max(net.loss) < 0.5 and min(shop.ok) == 1"), 0) << "whatever the shop does";
}

TEST_F(ForeseenGuard, IsTrustedWhereTheOutcomeDependsOnTheRun) {
  EXPECT_EQ(breaks("min(net.reachable{from_zone=a, to_zone=c}) == 1"), -1);
  EXPECT_EQ(breaks("min(net.reachable) == 1", 51), -1) << "it may be broken for longer";
  EXPECT_EQ(breaks("max(net.reachable) == 1"), -1);
  EXPECT_EQ(breaks("max(known net.reachable) == 1"), -1) << "other paths are well";
  EXPECT_EQ(breaks("min(shop.ok) == 1"), -1);
  EXPECT_EQ(breaks("min(net.reachable) == 1 or min(shop.ok) == 1"), -1);
}

}  // namespace
}  // namespace zq::test
