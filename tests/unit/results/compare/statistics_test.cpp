#include "results/compare/statistics.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/dice.h"
#include "tests/unit/results/compare/vectors.h"

namespace zq::comparison {
namespace {

using Numbers = std::vector<double>;

void expect_probability(const Probability& probability, const nlohmann::json& expected) {
  const auto near = [](double p) { return std::max(kTolerance * p, 1e-6 * p); };
  const double above = expected.at("up"), below = expected.at("down");
  EXPECT_NEAR(probability.above, above, near(above));
  EXPECT_NEAR(probability.below, below, near(below));
}

TEST(Statistics, SharesCompareAsInR) {
  for (const auto& test_case : vectors().at("yes_no")) {
    SCOPED_TRACE(test_case.at("name"));
    const auto share = [&](const char* side) {
      return Share{.some = test_case.at(side)[0], .all = test_case.at(side)[1]};
    };
    const auto values = [&](const char* side) {
      Numbers zeros_and_ones(share(side).all);
      std::fill_n(zeros_and_ones.begin(), share(side).some, 1.0);
      return zeros_and_ones;
    };
    expect_probability(rank_sum(values("a"), values("b")), test_case);
    const Shift difference = share_difference(share("a"), share("b"));
    EXPECT_NEAR(difference.median, test_case.at("difference")[0], kTolerance);
    EXPECT_NEAR(difference.low, test_case.at("difference")[1], kTolerance);
    EXPECT_NEAR(difference.high, test_case.at("difference")[2], kTolerance);
  }
}

TEST(Statistics, ManyComparisonsAreCorrectedAsInR) {
  for (const auto& test_case : vectors().at("false_discoveries")) {
    SCOPED_TRACE(test_case.at("name"));
    const Numbers corrected = adjusted(test_case.at("p").get<Numbers>());
    const auto expected = test_case.at("adjusted").get<Numbers>();
    ASSERT_EQ(corrected.size(), expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) {
      EXPECT_NEAR(corrected[i], expected[i], kTolerance);
    }
  }
}

TEST(Statistics, TrendsAreFoundAsInR) {
  for (const auto& test_case : vectors().at("trend")) {
    SCOPED_TRACE(test_case.at("name"));
    const auto groups = test_case.at("groups").get<std::vector<Numbers>>();
    const Probability probability = trend(groups);
    // The chance is estimated if there are ties, to three standard errors of 20,000 shuffles.
    const bool ties = test_case.at("name").get<std::string>().ends_with("ties");
    if (!ties) {
      expect_probability(probability, test_case);
      continue;
    }
    EXPECT_NEAR(probability.above, test_case.at("up"), 0.005);
    EXPECT_NEAR(probability.below, test_case.at("down"), 0.005);
    EXPECT_EQ(probability.above, trend(groups).above);  // the same every time
  }
}

TEST(Statistics, SaysHowManyMoreRunsItTakes) {
  for (const auto& test_case : vectors().at("too_few_runs")) {
    EXPECT_EQ(more_runs({test_case[0], test_case[1]}, test_case[2]), test_case[3]) << test_case;
  }
}

// Swapping the sides mirrors every result, and moving b by 1 moves the shift by 1.
TEST(Statistics, SidesAreTreatedAlike) {
  test::Dice dice(1);
  for (int round = 0; round < 200; ++round) {
    const auto draw = [&] {
      Numbers values(dice.roll(1, 9));
      for (double& value : values) value = dice.roll(0, 12);
      return values;
    };
    const Numbers a = draw(), b = draw();
    const Probability there = rank_sum(a, b), back = rank_sum(b, a);
    EXPECT_DOUBLE_EQ(there.above, back.below);
    EXPECT_DOUBLE_EQ(there.below, back.above);
    EXPECT_GE(there.either(), smallest_p(std::vector{a.size(), b.size()}) * (1 - kTolerance));
    const Shift forward = shift(a, b), mirrored = shift(b, a);
    EXPECT_EQ(forward.median, -mirrored.median);
    EXPECT_EQ(forward.low, -mirrored.high);
    Numbers moved = b;
    for (double& value : moved) ++value;
    EXPECT_EQ(shift(a, moved).median, forward.median + 1);
  }
}

// The approximation must agree with the exact count at the size where it takes over.
TEST(Statistics, ManyRunsAreApproximated) {
  test::Dice dice(2);
  for (const unsigned more : {0U, 4U, 8U}) {
    Numbers a(kMostExact / 2), b(kMostExact / 2);
    for (double& value : a) value = dice.roll(0, 40);
    for (double& value : b) value = dice.roll(more, 40 + more);
    const Probability exact = rank_sum(a, b);
    const Shift exact_shift = shift(a, b);
    // Another run, which adds no information, makes the sample too large for the exact count.
    a.push_back(20 + more / 2.0);
    const Probability approximate = rank_sum(a, b);
    EXPECT_NEAR(approximate.above, exact.above, 0.02 + exact.above / 10);
    EXPECT_NEAR(approximate.below, exact.below, 0.02 + exact.below / 10);
    EXPECT_NEAR(shift(a, b).low, exact_shift.low, 1);
    EXPECT_NEAR(shift(a, b).high, exact_shift.high, 1);
  }
}

}  // namespace
}  // namespace zq::comparison
