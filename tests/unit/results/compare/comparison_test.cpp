#include "results/compare/comparison.h"

#include <gmock/gmock.h>

#include <bit>
#include <random>

#include "tests/unit/results/compare/vectors.h"

namespace zq::comparison {
namespace {

using nlohmann::json;
using Values = std::vector<Value>;

Values plain(const std::vector<double>& numbers) {
  Values values;
  for (const double number : numbers) values.push_back({.value = number});
  return values;
}

// null: it did not happen within the limit.
Values read_values(const json& list, const json& limit) {
  Values values;
  for (const json& entry : list) {
    values.push_back(entry.is_null() ? Value{.not_within = limit.get<double>()} : Value{.value = entry.get<double>()});
  }
  return values;
}

Quantity time(double relative = 0.1, double absolute = 0.1) {
  return {.id = "time", .title = "time", .unit = "s", .definition = "", .relative = relative, .absolute = absolute};
}

Difference difference_of(ComparedQuantity compared) {
  classify_differences(std::vector{&compared});
  return compared.differences.at(0);
}

TEST(Comparison, TwoSidesCompareAsInR) {
  for (const json& test_case : vectors().at("rank_sum")) {
    SCOPED_TRACE(test_case.at("name"));
    const json limits = test_case.value("limits", json::array({nullptr, nullptr}));
    const auto& relevance = test_case.at("relevance");
    const ComparedQuantity compared =
        compare_sides({time(relevance[0], relevance[1]),
                       {read_values(test_case.at("a"), limits[0]), read_values(test_case.at("b"), limits[1])}});
    const Difference& difference = compared.differences.at(0);
    const double up = test_case.at("up"), down = test_case.at("down"), counts = relevance[2];
    EXPECT_NEAR(difference.probability.above, up, 1e-6 * up);
    EXPECT_NEAR(difference.probability.below, down, 1e-6 * down);
    EXPECT_NEAR(difference.p, counts, 1e-6 * counts);
    const Shift& shift = difference.shift;
    const auto expected = test_case.at("shift").get<std::vector<double>>();
    EXPECT_NEAR(shift.median, expected[0], kTolerance);
    EXPECT_NEAR(shift.low, expected[1], kTolerance);
    EXPECT_NEAR(shift.high, expected[2], kTolerance);
    EXPECT_NEAR(shift.level, expected[3], kTolerance);
    const auto at_least = test_case.value("at_least", json::array({false, false, false})).get<std::vector<bool>>();
    EXPECT_EQ(difference.at_least.median, at_least[0]);
    EXPECT_EQ(difference.at_least.low, at_least[1]);
    EXPECT_EQ(difference.at_least.high, at_least[2]);
  }
}

TEST(Comparison, WholeReportsGetTheirWords) {
  for (const json& report : vectors().at("report")) {
    std::vector<ComparedQuantity> all;
    for (const json& compared : report.at("quantities")) {
      Quantity quantity = time(compared.at("relative"), compared.at("absolute"));
      quantity.more_is_worse = compared.at("bad") == "larger";
      all.push_back(
          compare_sides({quantity, {read_values(compared.at("a"), nullptr), read_values(compared.at("b"), nullptr)}}));
    }
    std::vector<ComparedQuantity*> pointers;
    for (ComparedQuantity& quantity : all) pointers.push_back(&quantity);
    const Family family = classify_differences(pointers);
    EXPECT_EQ(family.comparisons, all.size());
    EXPECT_EQ(family.tested, report.at("tested"));
    EXPECT_EQ(family.significant, report.at("named"));
    for (std::size_t i = 0; i < all.size(); ++i) {
      const json& expected = report.at("quantities")[i];
      SCOPED_TRACE(expected.at("name"));
      const Difference& difference = all[i].differences.at(0);
      // The reference only tests for differences.
      const DifferenceClass open =
          difference.more_runs > 0 ? DifferenceClass::kTooFewRuns : DifferenceClass::kNoEvidence;
      EXPECT_EQ(to_string(difference.word == DifferenceClass::kSame ? open : difference.word),
                expected.at("word").get<std::string>());
      EXPECT_EQ(difference.more_runs, expected.at("more_on_each_side"));
      EXPECT_EQ(difference.adjusted.has_value(), !expected.at("adjusted").is_null());
      if (difference.adjusted) {
        EXPECT_NEAR(*difference.adjusted, expected.at("adjusted"), kTolerance);
      }
    }
  }
}

// Ten equal runs, cut into halves in all 252 ways: chance alone may be named in 5 % of them.
TEST(Comparison, HalvesOfEqualRunsDifferInAtMostFivePercent) {
  std::mt19937 random(7);
  std::lognormal_distribution<double> noisy(2.0, 0.25);
  std::vector<Values> series(4);
  for (int run = 0; run < 10; ++run) {
    const double seconds = noisy(random);
    series[0].push_back({.value = seconds});
    series[1].push_back({.value = std::round(seconds)});         // many ties
    series[2].push_back({.value = run % 3 == 0 ? seconds : 0});  // 0 in most runs
    series[3].push_back(run % 4 == 0 ? Value{.not_within = 60}   // did not happen
                                     : Value{.value = seconds});
  }
  for (const Values& values : series) {
    int halves = 0, significant = 0;
    for (unsigned chosen = 0; chosen < 1U << 10U; ++chosen) {
      if (std::popcount(chosen) != 5) continue;
      std::vector<Values> sides(2);
      for (unsigned run = 0; run < 10; ++run) sides[chosen >> run & 1U].push_back(values[run]);
      ++halves;
      const DifferenceClass word = difference_of(compare_sides({time(), sides})).word;
      significant += word == DifferenceClass::kRegression || word == DifferenceClass::kImprovement ? 1 : 0;
    }
    EXPECT_EQ(halves, 252);
    EXPECT_LE(significant, 12);
  }
}

TEST(Comparison, OneRecordThatEndedEarlyIsLeftOut) {
  const Value ended{.not_within = 9, .record_ended = true};
  const ComparedQuantity quantity = compare_sides({time(), {{{.value = 10}, ended}, plain({10, 11})}});
  EXPECT_EQ(quantity.summaries[0].runs, 1U);
  EXPECT_EQ(quantity.summaries[0].unknown, 1U);
  EXPECT_FALSE(quantity.limit);
  // The shortest of several early ends is the limit for all.
  const ComparedQuantity two = compare_sides({time(), {{{.value = 8}, ended}, {{.value = 10}, ended}}});
  EXPECT_EQ(two.limit, 9);
  EXPECT_EQ(two.summaries[0].not_within, 1U);
  EXPECT_EQ(two.summaries[1].not_within, 2U);
}

TEST(Comparison, ASeriesIsComparedByNeighboursAndAsAWhole) {
  ComparedQuantity rising =
      compare_sides({time(), {plain({1, 2, 3, 4}), {}, plain({5, 6, 7, 8}), plain({9, 10, 11, 12})}});
  classify_differences(std::vector{&rising});
  ASSERT_EQ(rising.differences.size(), 3U);
  const auto ends = [&](std::size_t i) { return std::pair(rising.differences[i].from, rising.differences[i].to); };
  EXPECT_EQ(ends(0), std::pair(std::size_t{0}, std::size_t{2}));  // nothing ran on side 1
  EXPECT_EQ(ends(1), std::pair(std::size_t{2}, std::size_t{3}));
  EXPECT_EQ(ends(2), std::pair(std::size_t{0}, std::size_t{3}));
  EXPECT_TRUE(rising.differences[2].trend);
  for (const Difference& difference : rising.differences) {
    EXPECT_EQ(difference.word, DifferenceClass::kRegression);
  }
}

TEST(Comparison, TheSameMustBeShown) {
  const Values usual = plain({3, 3.05, 3.1, 3.15, 3.2, 3.25, 3.3, 3.35});
  const auto against = [&](const Values& other) { return difference_of(compare_sides({time(), {usual, other}})); };
  EXPECT_EQ(against(usual).word, DifferenceClass::kSame);
  EXPECT_DOUBLE_EQ(against(usual).within, 0.2);
  EXPECT_EQ(against(plain({3.2})).word, DifferenceClass::kTooFewRuns);
  EXPECT_EQ(against(plain({1, 2, 3, 4, 5, 6})).word, DifferenceClass::kNoEvidence);
  for (const Value& odd :
       {Value{.value = 30}, Value{.not_within = 3.4}, Value{}, Value{.value = 3, .record_ended = true}}) {
    Values other = usual;
    other.push_back(odd);
    EXPECT_EQ(against(other).word, DifferenceClass::kNoEvidence);
  }
}

TEST(Comparison, LessThroughputIsWorse) {
  Quantity throughput = time();
  throughput.more_is_worse = false;
  const QuantityValues values{throughput, {plain({90, 91, 92, 93, 94}), plain({70, 71, 72, 73, 74})}};
  EXPECT_EQ(difference_of(compare_sides(values)).word, DifferenceClass::kRegression);
}

}  // namespace
}  // namespace zq::comparison
