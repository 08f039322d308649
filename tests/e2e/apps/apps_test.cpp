// Whole runs of `zonequake survive` on real applications, whose recipes are in this directory. The tutorial's test has
// the shop.
#include <gmock/gmock.h>

#include <map>

#include "agent/base/text.h"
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
  EXPECT_EQ(value_of(store.run(1)).verdict, RunVerdict::kPassed) << done.out;
  EXPECT_EQ(value_of(store.run(2)).verdict, RunVerdict::kPassed) << done.out;
  EXPECT_EQ(value_of(store.run(3)).verdict, RunVerdict::kFailed) << done.out;
}

TEST(SurviveOnApps, PowersOffOrSlowsDownAZone) {
  const Workspace work =
      app_workspace("backends", "[[service]]\nname = 'web'\nhttp = 'http://10.66.3.1:8080/'\nrecover_within = '5s'\n");
  const Finished slow = survive_on(work, {"--zone", "c", "--fault", "slow"});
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
  EXPECT_EQ(spare.exit_code, 0) << spare.out;
}

TEST(SurviveOnApps, GivesTheErrorOfAWrongUrlBeforeAnyFault) {
  for (const auto& [url, error] : std::map<std::string, std::string>{{"http://app.invalid/", "[Rr]esolv"},
                                                                     {"https://10.66.3.1:8443/", "certificate"},
                                                                     {"http://10.66.3.1:8080/private", "401"}}) {
    const Workspace work = app_workspace("self-signed");
    const Finished done = survive_on(work, {url});
    EXPECT_GT(done.exit_code, 1) << done.out;
    EXPECT_THAT(done.out, testing::ContainsRegex(error));
    EXPECT_EQ(value_of(work.store().runs({})).size(), 1U) << "the other zones are not tried";
    for (const RunRecord& run : value_of(work.store().runs({}))) EXPECT_FALSE(run.fault_mono_ns.has_value()) << url;
  }
}

// A failure from a public report, and the one parameter that fixes it.
struct AppDefect {
  const char* name;
  const char* recipe;
  const char* fix;
};

void PrintTo(const AppDefect& defect, std::ostream* out) { *out << defect.name; }

class AppDefects : public testing::TestWithParam<AppDefect> {
 protected:
  static constexpr const char* kUrl = "http://10.66.2.1:8080/";
};

TEST_P(AppDefects, Fail) {
  const Finished done = survive_on(app_workspace(GetParam().recipe), {kUrl, "--zone", "a"});
  EXPECT_EQ(done.exit_code, 1) << done.out;
}

TEST_P(AppDefects, PassWhenFixed) {
  const Finished done = survive_on(app_workspace(GetParam().recipe), {kUrl, "--zone", "a", "--set", GetParam().fix});
  EXPECT_EQ(done.exit_code, 0) << done.out;
}

// These need `scripts/setup apps`.
INSTANTIATE_TEST_SUITE_P(Apps, AppDefects,
                         testing::Values(AppDefect{"PoolHangs", "pool-hangs", "socket_timeout=2"},
                                         AppDefect{"DemotedPrimary", "demoted-primary", "session=read-write"},
                                         AppDefect{"CachedAddress", "cached-address", "upstream=$backend"},
                                         AppDefect{"BalancerKeepsSessions", "balancer-keeps-sessions",
                                                   "server_options=on-marked-down shutdown-sessions"},
                                         AppDefect{"GrpcWithoutKeepalive", "grpc-without-keepalive",
                                                   "keepalive_ms=2000"},
                                         AppDefect{"FirstNameServer", "first-name-server", "first=127.0.0.1"},
                                         AppDefect{"OneSentinel", "one-sentinel", "sentinels=a1+b1+c1"},
                                         AppDefect{"RetryStorm", "retry-storm", "retries=0"}),
                         [](const auto& instance) { return std::string(instance.param.name); });

}  // namespace
}  // namespace zq::e2e
