// Expectations of a run that went on without node b1. The partition lasts from 10 to 50.
#include <gmock/gmock.h>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test::lost_nodes {
namespace {

using enum VerdictKind;
constexpr const char* kAll = "min(app.answers) == 1";

JudgeContext without_b1() {
  JudgeContext around = context();
  around.lost_nodes = {"b1"};
  return around;
}

std::vector<Series> until_20(const Points& lost, const Points& other = {{0, 1}}) {
  return {instance("1", "a1", other), instance("2", "b1", lost, 20)};
}

VerdictKind kind_of(const Expectation& expectation, const Points& lost, const Points& other = {{0, 1}}) {
  return judge(expectation, until_20(lost, other), without_b1()).kind;
}

TEST(LostNodes, AllNodesMeansTheRemainingOnes) {
  EXPECT_EQ(kind_of(always(kAll), {{0, 1}}), kConfirmed);
  EXPECT_EQ(kind_of(never("count(app.answers == 0) > 0"), {{0, 1}}), kConfirmed);
  EXPECT_EQ(kind_of(eventually(kAll, "9s"), {{0, 0}, {15, 1}}), kConfirmed);
  EXPECT_EQ(judge(always(kAll), until_20({{0, 1}})).kind, kInconclusive) << "no node was lost";
}

TEST(LostNodes, ObservationsStillRefute) {
  EXPECT_EQ(kind_of(always(kAll), {{0, 1}, {12, 0}, {15, 1}}), kRefuted);
  EXPECT_EQ(kind_of(always(kAll), {{0, 1}}, {{0, 1}, {30, 0}}), kRefuted);
}

TEST(LostNodes, NeitherConfirmNorRefute) {
  EXPECT_EQ(kind_of(always("sum(app.answers) == 2"), {{0, 1}}), kInconclusive);
  EXPECT_EQ(kind_of(always("min(app.answers{zone=cut}) == 1"), {{0, 1}}), kInconclusive);
  EXPECT_EQ(kind_of(always("max(app.answers) == 1"), {{0, 1}}, {{0, 0}}), kInconclusive);
}

TEST(LostNodes, ALossEndsNoViolation) {
  EXPECT_EQ(kind_of(eventually(kAll, "30s"), {{0, 0}}), kInconclusive);
  EXPECT_EQ(kind_of(tolerating(5, always(kAll)), {{0, 1}, {19, 0}}), kInconclusive);
  EXPECT_EQ(kind_of(always("sum(app.answers) <= 1"), {{0, 1}}, {{0, 0}, {30, 1}}), kInconclusive);
}

TEST(LostNodes, KnownDoesNotLetTheLossDecide) {
  EXPECT_EQ(kind_of(eventually("min(known app.answers) == 1", "30s"), {{0, 0}}), kInconclusive);
  EXPECT_EQ(kind_of(always("sum(known app.answers) == 2"), {{0, 1}}), kInconclusive);
  EXPECT_EQ(kind_of(always("min(known app.answers) == 1"), {{0, 1}}), kConfirmed);
}

TEST(LostNodes, OtherGapsStayUnknown) {
  const Points gap{{0, 1}, {12, std::nullopt}, {17, 1}};
  EXPECT_EQ(kind_of(always(kAll), gap), kInconclusive);
  EXPECT_EQ(kind_of(always(kAll), {{0, 1}}, {{0, 1}, {30, std::nullopt}}), kInconclusive);
}

TEST(LostNodes, ALossEarnsNoSafetyPropertyOfALaterPhase) {
  Expectation at_most_one = always("sum(app.answers) <= 1");
  at_most_one.during = "recovery";
  EXPECT_EQ(kind_of(at_most_one, {{0, 1}}), kInconclusive);
  EXPECT_EQ(kind_of(at_most_one, {{0, 0}}), kConfirmed);
}

TEST(LostNodes, TakeNoPartInLaterPhasesAndConditions) {
  Expectation recovers = eventually(kAll, "9s");
  recovers.during = "recovery";
  EXPECT_EQ(kind_of(recovers, {{0, 0}}), kConfirmed);
  const auto all = until_20({{0, 0}});
  EXPECT_EQ(evaluate_condition(condition(kAll), without_b1(), all, at(30)).value(), true);
  EXPECT_EQ(evaluate_condition(condition(kAll), context(), all, at(30)).value(), std::nullopt);
}

}  // namespace
}  // namespace zq::test::lost_nodes
