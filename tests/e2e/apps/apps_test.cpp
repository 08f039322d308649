// Whole runs of `zonequake survive` and `why` on the shop and on real applications, whose recipes are in this
// directory.
#include <gmock/gmock.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/toml/toml_reader.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

constexpr const char* kBalancedService =
    "[[service]]\nname = 'web'\nhttp = 'http://10.66.9.9:8080/'\nrecover_within = '15s'\n";

// `more` is added to the cluster file.
Workspace app_workspace(const std::string& recipe, const std::string& more = "") {
  return Workspace("tests/e2e/apps/cluster.toml", [&](std::string& cluster) {
    replace_all(cluster, "backends.toml", recipe + ".toml");
    cluster += more;
  });
}

// Returns both streams in `out`.
Finished survive_on(const Workspace& work, std::vector<std::string> argv) {
  argv.insert(argv.begin(), {zonequake(), "survive"});
  argv.insert(argv.end(), {"--cluster", work.cluster_file(), "--db", work.db(), "--testbed"});
  Finished done = run_to_end(argv, std::chrono::seconds(500));
  done.out += done.err;
  EXPECT_THAT(work.leftovers(), testing::IsEmpty());
  return done;
}

TEST(SurviveOnApps, FailsOnlyForTheZoneThatTheServiceNeeds) {
  const Workspace work =
      app_workspace("backends", "[[service]]\nname = 'web'\nhttp = 'http://10.66.3.1:8080/'\nrecover_within = '15s'\n");
  const Finished done = survive_on(work, {});
  ASSERT_EQ(done.exit_code, 1) << done.out;
  const Store store = work.store();
  for (const RunId id : {1, 2, 3}) {  // in any order, as they may run side by side
    const RunRecord run = value_of(store.run(id));
    EXPECT_EQ(run.verdict, run.title.ends_with("zone c") ? RunVerdict::kFailed : RunVerdict::kPassed) << done.out;
  }
}

TEST(SurviveOnApps, PowersOffOrSlowsDownAZone) {
  const Workspace work =
      app_workspace("backends", "[[service]]\nname = 'web'\nhttp = 'http://10.66.3.1:8080/'\nrecover_within = '5s'\n");
  const Finished slow = survive_on(work, {"--zone", "c", "--fault", "slow,zone-link"});
  EXPECT_EQ(slow.exit_code, 0) << slow.out;
  const Finished down = survive_on(work, {"--zone", "c", "--fault", "down"});
  EXPECT_EQ(down.exit_code, 1) << down.out;
}

TEST(SurviveOnApps, NamesAnUndeclaredBalancerAndDoesNotPass) {
  const Finished done = survive_on(app_workspace("outside-balancer", kBalancedService), {"--zone", "a"});
  EXPECT_NE(done.exit_code, 0) << done.out;
  EXPECT_THAT(done.out, testing::HasSubstr("10.66.9.9"));
}

TEST(SurviveOnApps, TakesTheZoneFromADeclaredBalancer) {
  const std::string declared = "[[external]]\nname = 'balancer'\naddresses = ['10.66.9.9']\n";
  const Workspace work = app_workspace("outside-balancer", kBalancedService + declared);
  const Finished needed = survive_on(work, {"--zone", "a"});
  EXPECT_EQ(needed.exit_code, 1) << needed.out;
  const Finished spare = survive_on(work, {"--zone", "b"});
  EXPECT_EQ(value_of(work.store().run(2)).verdict, RunVerdict::kPassed) << spare.out;
  EXPECT_THAT(spare.out, testing::HasSubstr("No run lost a program that the requests use"));
}

TEST(SurviveOnApps, GivesTheErrorOfAWrongUrlBeforeAnyFault) {
  for (const auto& [url, error] : std::map<std::string, std::string>{{"http://app.invalid/", "[Rr]esolv"},
                                                                     {"https://10.66.3.1:8443/", "certificate"},
                                                                     {"http://10.66.3.1:8080/private", "401"}}) {
    const Workspace work = app_workspace("self-signed");
    const Finished done = survive_on(work, {url});
    EXPECT_GT(done.exit_code, 1) << done.out;
    EXPECT_THAT(done.out, testing::ContainsRegex(error));
    const std::vector<RunRecord> tries = value_of(work.store().runs({}));  // several on a busy machine
    ASSERT_FALSE(tries.empty());
    for (const RunRecord& run : tries) {
      EXPECT_EQ(run.title, "The loss of zone a") << "the other zones are not tried";
      EXPECT_FALSE(run.fault_mono_ns.has_value()) << url;
    }
  }
}

// An entry of defects.toml.
struct AppDefect {
  std::string name;
  bool is_shop = false;
  std::vector<std::string> broken = {}, fixed = {};
  std::string keys = {};
  std::map<std::string, std::string> cause = {};
};

void PrintTo(const AppDefect& defect, std::ostream* out) { *out << defect.name; }

std::vector<AppDefect> app_defects() {
  const std::string path = source_dir() + "/tests/e2e/apps/defects.toml";
  const std::string text = value_of(read_file(path));
  const TomlValue document = value_of(parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the file", report);
  std::vector<AppDefect> defects;
  for (TomlTable& table : root.tables("defect")) {
    AppDefect defect{.name = table.required_text("name", "a name"),
                     .is_shop = table.boolean("shop").value_or(false),
                     .keys = table.optional_text("keys", "lines of a [[service]]"),
                     .cause = table.scalars("cause")};
    for (const TomlString& parameter : table.strings("broken")) defect.broken.push_back(parameter.value);
    for (const TomlString& parameter : table.strings("fixed")) defect.fixed.push_back(parameter.value);
    defects.push_back(std::move(defect));
  }
  return defects;
}

std::vector<AppDefect> app_defects_with_fixes() {
  std::vector<AppDefect> defects = app_defects();
  std::erase_if(defects, [](const AppDefect& defect) { return defect.fixed.empty(); });
  return defects;
}

std::string app_test_name(const testing::TestParamInfo<AppDefect>& instance) {
  std::string name = instance.param.name;
  replace_all(name, "-", "_");
  return name;
}

// Loses zone a, expects the exit code, and returns the diagnoses of `zonequake why`.
nlohmann::json diagnoses_without_zone_a(const AppDefect& defect, const std::vector<std::string>& parameters,
                                        int exit_code) {
  const std::string service =
      defect.keys.empty() ? "" : "[[service]]\nname = 'web'\nhttp = 'http://10.66.2.1:8080/'\n" + defect.keys;
  const Workspace work = defect.is_shop ? Workspace("shop.toml") : app_workspace(defect.name, service);
  std::vector<std::string> arguments{"--zone", "a"};
  if (!defect.is_shop) arguments.insert(arguments.begin(), "http://10.66.2.1:8080/");
  for (const std::string& parameter : parameters) arguments.insert(arguments.end(), {"--set", parameter});
  const Finished done = survive_on(work, arguments);
  EXPECT_EQ(done.exit_code, exit_code) << done.out;
  const Finished why = run_to_end({zonequake(), "why", "1", "--db", work.db(), "--json"}, std::chrono::seconds(60));
  return nlohmann::json::parse(why.out).at("diagnoses");
}

class AppDefects : public testing::TestWithParam<AppDefect> {};
class AppFixes : public testing::TestWithParam<AppDefect> {};

TEST_P(AppDefects, FailWithTheTrueCauseFirst) {
  const nlohmann::json diagnoses = diagnoses_without_zone_a(GetParam(), GetParam().broken, 1);
  SCOPED_TRACE(diagnoses.dump(2));
  const auto is_of_requests = [](const nlohmann::json& diagnosis) { return diagnosis.at("about_writes") == false; };
  ASSERT_EQ(std::count_if(diagnoses.begin(), diagnoses.end(), is_of_requests), 1);
  const nlohmann::json& suspects = diagnoses.at(0).at("suspects");
  ASSERT_FALSE(suspects.empty());
  const nlohmann::json& first = suspects.at(0);
  const std::map<std::string, std::string>& cause = GetParam().cause;
  EXPECT_EQ(first.at("kind").get<std::string>(), cause.at("kind"));
  EXPECT_EQ(first.at("parties").at(0).at("owner").get<std::string>(), cause.at("owner"));
  EXPECT_EQ(first.at("address").get<std::string>() + ":" + first.at("port").dump(), cause.at("to"));
  if (cause.contains("log")) {
    EXPECT_THAT(first.at("log").dump(), testing::HasSubstr(cause.at("log")));
  }
}

TEST_P(AppFixes, PassWithoutADiagnosis) {
  EXPECT_EQ(diagnoses_without_zone_a(GetParam(), GetParam().fixed, 0).dump(), "[]");
}

TEST(ShopOrders, AreLostByTheMasterOfTheLostZone) {
  const Workspace work("shop.toml");
  const Finished done = survive_on(work, {"--zone", "a", "--measure", "15s", "--set", "redis_timeout=0.5"});
  EXPECT_EQ(done.exit_code, 1);
  EXPECT_THAT(done.out, testing::HasSubstr("shop does not keep its writes"));
  const Finished why = run_to_end({zonequake(), "why", "1", "--db", work.db(), "--json"}, std::chrono::seconds(60));
  const nlohmann::json writes = nlohmann::json::parse(why.out).at("wrong_writes");
  ASSERT_FALSE(writes.empty());
  EXPECT_EQ(writes.at(writes.size() / 2).at("zone"), "a");
  EXPECT_THAT(writes.at(writes.size() / 2).at("leaders").get<std::string>(), testing::HasSubstr("both led redis"));
}

// The gate of its client imitates this, as on staging.
TEST(RealStore, FailsOverForAnAppThatRecoversOnlyWithATimeout) {
  for (const auto& [timeout, exit_code, said] : {std::tuple("none", 1, "help dead-connection"), {"0.5", 0, "PASSED"}}) {
    const Workspace work("orders.toml");
    const Finished done = run_to_end(
        {zonequake(), "failover", "--cluster", work.cluster_file(), "--db", work.db(), "--testbed", "--store", "db",
         "--away", "3s", "--fault", "same-address-silent", "--set", fmt::format("db_timeout={}", timeout)},
        std::chrono::seconds(250));
    EXPECT_EQ(done.exit_code, exit_code) << done.out << done.err;
    EXPECT_THAT(done.out, testing::HasSubstr(said));
    EXPECT_THAT(work.leftovers(), testing::IsEmpty());
  }
}

// These need `scripts/setup apps`.
INSTANTIATE_TEST_SUITE_P(Apps, AppDefects, testing::ValuesIn(app_defects()), app_test_name);
INSTANTIATE_TEST_SUITE_P(Apps, AppFixes, testing::ValuesIn(app_defects_with_fixes()), app_test_name);

}  // namespace
}  // namespace zq::e2e
