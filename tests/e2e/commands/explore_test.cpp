// The clients, the checkers and `explore` against real stores.
#include <SQLiteCpp/Database.h>
#include <gmock/gmock.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

Finished call_on_testbed(const Workspace& work, std::vector<std::string> argv) {
  argv.insert(argv.begin(), zonequake());
  argv.insert(argv.end(), {"-c", work.cluster_file(), "--db", work.db(), "--testbed", "--json"});
  return run_to_end(argv, std::chrono::seconds(400));
}

TEST(Exploration, FindsStaleReadsAndWritesAnExperimentThatFailsOnlyWithThem) {
  const Workspace stale("etcd-3.toml", [](std::string& cluster) {
    replace_all(cluster, "options = {", "options = { serializable = true,");
  });
  const std::string out = stale.db() + ".out";
  const Finished found =
      call_on_testbed(stale, {"explore", "--only", "leader/drop/10s", "--for", "12s", "--output", out});
  const auto findings = nlohmann::json::parse(found.out).at("findings");
  const auto match = std::find_if(findings.begin(), findings.end(), [](const nlohmann::json& any) {
    return any.at("signature") == "etcd-not-linearizable";
  });
  ASSERT_TRUE(match != findings.end()) << found.err;
  EXPECT_THAT(found.err, testing::HasSubstr("show RUN --all --db "));
  const nlohmann::json& finding = *match;
  EXPECT_NE(finding["documented"], "");
  EXPECT_GE(finding["witness"].size(), 2U);
  const std::string search_site = R"("$0" report --db "$1" --format site -o "$2" &&
      grep -q etcd-not-linearizable "$2"/explore-*.html && grep -q '"page":"explore-' "$2"/run-2.html)";
  const Finished site =
      run_to_end({"/bin/sh", "-c", search_site, zonequake(), stale.db(), out}, std::chrono::seconds(60));
  EXPECT_EQ(site.exit_code, 0) << site.err;
  const auto report_on = [&](const std::string& cluster) {
    const std::string name = value_of(stale.store().run(1)).cluster_name;
    return run_to_end(
        {zonequake(), "explore", "--report", "-c", cluster, "--name", name, "--db", stale.db(), "--output", out},
        std::chrono::seconds(60));
  };
  EXPECT_THAT(report_on(stale.cluster_file()).out, testing::HasSubstr("etcd-not-linearizable"));
  EXPECT_THAT(report_on("consul-3").err, testing::HasSubstr("no trial of consul"));
  stale.store().database().exec("DELETE FROM run_labels WHERE name = 'subject'");  // as early builds stored them
  EXPECT_THAT(report_on(stale.cluster_file()).out, testing::HasSubstr("etcd-not-linearizable"));
  const std::vector<std::string> run{"run", out + "/etcd-not-linearizable.toml"};
  const Finished failed = call_on_testbed(stale, run);
  EXPECT_EQ(failed.exit_code, 1) << failed.err;
  const Finished passed = call_on_testbed(Workspace("etcd-3.toml"), run);
  EXPECT_EQ(passed.exit_code, 0) << passed.err;
}

TEST(Exploration, ZooKeeperKeepsThePromisesOfAllClientsThroughAFailover) {
  const Workspace work("zookeeper-3.toml");
  const Finished done = call_on_testbed(work, {"run", work.file("e.toml", R"toml(
title = "Failover"
select = { lead = "node_of(leader(coordinator))" }
client = [{ system = "coordinator", also = ["watches", "locks", "changes", "leases"] }]
expect = [{ invariant = "session-order" }, { invariant = "watch-order" }, { invariant = "lock-broken" }]
[[phase]]
name = "baseline"
lasts = "5s"
[[phase]]
name = "apart"
lasts = "10m"
until = "count(coordinator.leads{node!=lead} == 1) == 1"
fault = [{ kind = "partition", between = ["lead", "!lead"] }]
[[phase]]
name = "recovery"
lasts = "1m"
until = "steady"
)toml")});
  EXPECT_EQ(done.exit_code, 0) << done.err;
}

// The servers close no connection, and a client that does not notice that would blame them.
class SoundStores : public ::testing::TestWithParam<std::string> {};

TEST_P(SoundStores, GiveNoFindingWhenAllNodesLosePower) {
  const Workspace work(GetParam() + "-3.toml");
  const Finished done = call_on_testbed(
      work, {"explore", "--only", "cluster/power/brief", "--for", "30s", "--output", work.db() + ".out"});
  const auto search = nlohmann::json::parse(done.out);
  EXPECT_GT(search.at("trials"), search.at("unusable")) << done.err;
  EXPECT_TRUE(search.at("findings").empty()) << done.err;
}
INSTANTIATE_TEST_SUITE_P(Catalogue, SoundStores, ::testing::Values("etcd", "zookeeper"),
                         [](const auto& tried) { return tried.param; });

}  // namespace
}  // namespace zq::e2e
