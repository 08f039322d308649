#include "controller/run/signals/series_memory.h"

#include <random>

#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

constexpr int kSeries = 20;
constexpr double kTwoHours = 7200;

// Paths between two zones that come and go, and round trips that are never the same twice.
void add_second(double second, std::mt19937& random, const std::function<void(Sample)>& add) {
  std::uniform_int_distribution<int> one_of(0, 9);
  for (int path = 0; path < kSeries; ++path) {
    const Labels labels{{"from", "a" + std::to_string(path)}, {"to", "b1"}};
    std::optional<double> reachable = one_of(random) < 7 ? 1 : 0;
    if (one_of(random) == 0) reachable.reset();
    add({"net.reachable", labels, at(second), reachable});
    add({"net.rtt_ms", labels, at(second), 1 + second});
  }
}

void add_to(SeriesMemory& memory, const Sample& sample) {
  // The two signals of add_second() alternate, and other tests have no labels.
  std::size_t index = sample.labels.empty() ? 0 : 2 * std::stoul(sample.labels.at("from").substr(1));
  while (index < memory.all().size() && memory.all()[index].signal != sample.signal) ++index;
  if (index == memory.all().size()) memory.add_series(sample, from_seconds(3));
  memory.add(index, sample.at, sample.value);
}

std::size_t count_segments(const std::vector<Series>& all) {
  std::size_t count = 0;
  for (const Series& series : all) count += series.segments.size();
  return count;
}

// Counts what a look has to go through instead of timing it.
TEST(SeriesMemory, TheLastMinuteOfTwoHoursCostsWhatTheFirstDid) {
  SeriesMemory memory({"net.reachable"});
  std::mt19937 random(1);
  std::size_t first = 0, last = 0, most = 0;
  for (double second = 0; second < kTwoHours; ++second) {
    add_second(second, random, [&](const Sample& sample) { add_to(memory, sample); });
    if (second == 9) memory.keep(at(second));
    if (second >= 60 && second < 120) first += count_segments(memory.at(at(second)));
    if (second >= kTwoHours - 60) last += count_segments(memory.at(at(second)));
    if (static_cast<int>(second) % 300 == 0) most = std::max(most, count_segments(memory.all()));
  }
  EXPECT_EQ(last, first);
  EXPECT_EQ(first, 60U * 2 * 2 * kSeries) << "the kept instant and now, of two signals";
  // Round trips are kept for minutes only.
  EXPECT_LT(most, kSeries * (2 * SeriesMemory::kMostSegments + 200));
}

TEST(SeriesMemory, ConditionsHaveTheValuesThatTheWholeHistoryGivesThem) {
  const Expression conditions[] = {condition("min(net.reachable) == 1"), condition("sum(net.reachable) < baseline"),
                                   condition("max(net.rtt_ms) > 2 * baseline(max(net.rtt_ms))"),
                                   condition("count(known net.reachable == 0) >= 5")};
  SeriesMemory memory;
  std::map<std::pair<std::string, Labels>, Series> whole;
  std::mt19937 random(2);
  int held = 0;
  for (double second = 0; second < 1500; ++second) {
    add_second(second, random, [&](const Sample& sample) {
      add_to(memory, sample);
      Series& series = whole[{sample.signal, sample.labels}];
      series.signal = sample.signal;
      series.labels = sample.labels;
      series.stale_after = from_seconds(3);
      append_sample(series, sample.at, sample.value);
    });
    JudgeContext around = context();  // its baseline ends at 10 s
    if (second == 10) memory.keep(around.phases.front().until - Nanos{1});
    if (second < 10 || static_cast<int>(second) % 7 != 0) continue;
    std::vector<Series> all;
    for (const auto& [key, series] : whole) all.push_back(series);
    const MonoTime now = at(second + 0.2);
    for (const Expression& condition : conditions) {
      const auto expected = evaluate_condition(condition, around, all, now);
      const auto got = evaluate_condition(condition, around, memory.all(), now);
      ASSERT_TRUE(expected && got);
      ASSERT_EQ(*got, *expected) << condition.text() << " at " << second;
      held += expected->value_or(false) ? 1 : 0;
    }
  }
  EXPECT_GT(held, 100);
}

TEST(SeriesMemory, SaysWhenItHasForgottenWhatWasRequestedFor) {
  SeriesMemory memory({"master.leads"});
  const auto add = [&](const std::string& signal, std::size_t changes) {
    for (std::size_t i = 0; i < changes; ++i) {
      const auto number = static_cast<double>(i);
      add_to(memory, {signal, {}, at(number), number});
    }
  };
  add("net.rtt_ms", 3 * SeriesMemory::kMostSegments);
  add("master.leads", SeriesMemory::kMostSegments);
  EXPECT_TRUE(memory.is_whole()) << "no expectation needs the whole RTT history";
  add("master.serves", 10);
  add("master.leads", 2 * SeriesMemory::kMostSegments);
  EXPECT_FALSE(memory.is_whole());
}

}  // namespace
}  // namespace zq::test
