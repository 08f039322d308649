#include <gmock/gmock.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "tests/support/zonequake.h"

namespace zq {
namespace {

auto explain(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), {ZQ_BIN_DIR "/zonequake", "help"});
  return e2e::run_to_end(arguments, std::chrono::seconds(60));
}

TEST(Explain, EveryCodeIsUniqueAndHasACauseAndARemedy) {
  std::set<std::string> codes;
  for (const nlohmann::json& entry : nlohmann::json::parse(explain({"codes", "--json"}).out)) {
    const auto code = entry.at("code").get<std::string>();
    EXPECT_TRUE(codes.insert(code).second) << code;
    EXPECT_THAT(explain({code}).out, testing::StartsWith(code + " (")) << "a topic or command has the same name";
    EXPECT_THAT(code, testing::MatchesRegex("[a-z]+(-[a-z]+)*"));
    EXPECT_THAT(entry.at("cause").get<std::string>(), testing::EndsWith(".")) << code;
    EXPECT_THAT(entry.at("remedy").get<std::string>(), testing::EndsWith(".")) << code;
  }
  EXPECT_THAT(codes, testing::IsSupersetOf({"partition-leak", "short-of-cpu", "writes-lost"}));
}

TEST(Explain, OneCodeIsExplainedAndAnUnknownOneRefused) {
  EXPECT_THAT(explain({"partition-leak"}).out, testing::StartsWith("partition-leak (finding: invalid)\n\nCause: "));
  EXPECT_EQ(nlohmann::json::parse(explain({"partition-leak", "--json"}).out).at("effect"), "invalid");
  EXPECT_EQ(explain({"cluster", "--json"}).exit_code, 64);
  const auto unknown = explain({"partition-leek"});
  EXPECT_EQ(unknown.exit_code, 64);
  EXPECT_THAT(unknown.err, testing::HasSubstr("did you mean 'partition-leak'?"));
}

}  // namespace
}  // namespace zq
