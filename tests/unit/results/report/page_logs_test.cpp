#include "results/report/page_logs.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace zq {
namespace {

TEST(PageLogs, SumsAPatternOverTheNodesByTime) {
  RecordedLogs logs;
  logs.patterns.push_back({.node = "a1", .source = "a1.log", .first_mono_ns = 7'000'000'000, .counts = {10, 20}});
  logs.patterns.push_back({.node = "b1", .source = "b1.log", .first_mono_ns = 5'000'000'000, .counts = {1, 2, 3}});
  const nlohmann::json shown = logs_for_page(logs, {}, LogDetail::kWhole);
  ASSERT_EQ(shown["patterns"].size(), 1U);
  EXPECT_EQ(shown["patterns"][0]["nodes"], 2);
  EXPECT_EQ(shown["patterns"][0]["first_mono_ns"], 5'000'000'000);
  EXPECT_EQ(shown["patterns"][0]["counts"], nlohmann::json::array({1, 2, 13, 20}));
  EXPECT_EQ(shown["is_shortened"], false);
}

TEST(PageLogs, IsBoundedAndKeepsWhatASuspectQuotes) {
  RecordedLogs logs;
  for (std::uint32_t i = 1; i <= 200; ++i) {
    const std::string name = std::to_string(i);
    logs.patterns.push_back({.node = name, .source = "app.log", .pattern = name, .example = name, .counts = {i}});
    logs.excerpts.push_back({.node = name, .source = "app.log"});
  }
  std::vector<Diagnosis> diagnoses(1);
  diagnoses[0].suspects.push_back({.log = QuotedLog{.node = "77", .source = "app.log", .example = "77"}});
  const nlohmann::json shown = logs_for_page(logs, diagnoses, LogDetail::kWhole);
  for (const char* const key : {"patterns", "excerpts"}) {
    EXPECT_LE(shown[key].size(), 50U);
    EXPECT_EQ(shown[key][0]["node"], "77");
    EXPECT_EQ(shown[key][1]["node"], "200");
  }
  EXPECT_EQ(shown["is_shortened"], true);
}

}  // namespace
}  // namespace zq
