#include "agent/api/log_tally.h"

#include <gmock/gmock.h>

#include <random>

namespace zq {
namespace {

constexpr std::size_t kLogRoom = 10'000;

MonoTime log_second(int number) { return MonoTime(std::chrono::seconds(number)); }

TEST(LogTally, CountsThePatternsThatTheBaselineLacked) {
  LogTally tally;
  tally.add({"served 1\n"}, log_second(1));
  tally.add({"served 2\nelected\ntimeout 3\r\ntime"}, log_second(10));
  tally.add({"out 4\n\033[1;31mtimeout\033[0m 5\n"}, log_second(12));
  const zonequake::LogReport report = tally.report(log_second(10), kLogRoom);
  ASSERT_EQ(report.patterns_size(), 2);
  EXPECT_EQ(report.patterns(0).example(), "timeout 3");
  EXPECT_EQ(report.patterns(0).first_mono_ns(), to_ns(log_second(10)));
  EXPECT_THAT(report.patterns(0).counts(), testing::ElementsAre(1U, 0U, 2U));
  EXPECT_THAT(report.excerpt(),
              testing::ElementsAre("served 1", "served 2", "elected", "timeout 3", "timeout 4", "timeout 5"));
}

TEST(LogTally, KeepsNoFragmentInWhichASecretCouldHide) {
  LogTally tally;
  tally.add({.text = "word=Hunter2\nwhole\n", .follows_gap = true}, {});
  tally.add({"cannot reach db://shop:" + std::string(LogTally::kLongestLine, 'x') + "@db\n"}, {});
  EXPECT_THAT(tally.report({}, kLogRoom).excerpt(), testing::ElementsAre("whole", "cannot reach "));
}

TEST(LogTally, FindsAFrequentLineAmongRubbishAndCountlessPatterns) {
  std::mt19937 engine(1);
  LogTally tally;
  for (std::size_t line = 0; line < 3 * LogTally::kMostPatterns; ++line) {
    std::string word(20, ' '), rubbish(100, ' ');
    for (char& letter : word) letter = static_cast<char>('a' + engine() % 26);
    for (char& letter : rubbish) letter = static_cast<char>(engine());
    tally.add({fmt::format("{}\n{}\ntimeout\n", word, rubbish)}, {});
  }
  const zonequake::LogReport report = tally.report({}, kLogRoom);
  EXPECT_EQ(report.patterns(0).example(), "timeout");
  EXPECT_EQ(report.patterns(0).counts(0), 3 * LogTally::kMostPatterns);
  EXPECT_GT(report.skipped_bytes(), 0U);
  EXPECT_LT(report.ByteSizeLong(), kLogRoom * 5 / 4);
  EXPECT_LE(tally.report({}, 1000 * kLogRoom).patterns_size(), static_cast<int>(LogTally::kMostPatterns));
}

}  // namespace
}  // namespace zq
