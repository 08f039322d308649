// `zonequake why` and its repeats, on the built-in shop.
#include <gmock/gmock.h>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

TEST(WhyConfirm, ShowsThatTheShopNeedsItsRedisMaster) {
  const auto add_limit = [](std::string& text) { text += "[limits]\nsparing = true\n"; };
  const Workspace work("shop.toml", add_limit);
  const auto call = [&](std::vector<std::string> argv) {
    argv.insert(argv.begin(), zonequake());
    argv.insert(argv.end(), {"--db", work.db()});
    return run_to_end(argv, std::chrono::seconds(400));
  };
  const Finished failed = call({"survive", "--zone", "a", "--cluster", work.cluster_file(), "--testbed"});
  ASSERT_EQ(failed.exit_code, 1) << failed.out << failed.err;

  std::string strict = value_of(work.store().run(1)).cluster_text;
  replace_all(strict, "sparing = true", "sparing = false");
  const Finished refused = call({"why", "--confirm", "--cluster", work.file("strict.toml", strict), "--testbed"});
  EXPECT_THAT(refused.err, testing::HasSubstr("[beyond-limits]"));

  const Finished confirmed = call({"why", "--confirm", "--cluster", work.cluster_file(), "--testbed"});
  ASSERT_EQ(confirmed.exit_code, 0) << confirmed.out << confirmed.err;
  EXPECT_EQ(call({"why", "--confirm", "--resume", "--cluster", work.cluster_file(), "--testbed"}).exit_code, 0);
  const std::vector<RunRecord> runs = value_of(work.store().runs({}));
  EXPECT_EQ(runs.size(), 3U);
  for (const RunRecord& run : runs) EXPECT_NE(run.verdict, RunVerdict::kPassed);

  const nlohmann::json shown = parse_json(call({"why", "--json"}).out);
  EXPECT_EQ(shown.at("run"), 1);
  for (const nlohmann::json& suspect : shown.at("diagnoses").at(0).at("suspects"))
    EXPECT_EQ(suspect.at("confirmation") == "confirmed", suspect.at("port") == 6379 && suspect.at("inbound") == false);
  EXPECT_THAT(work.leftovers(), testing::IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
