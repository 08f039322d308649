// Tests the mistakes that `plan` finds without querying the live cluster.
#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>

#include "agent/base/text.h"
#include "controller/campaign/catalogue.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/systems/files.h"
#include "results/report/table.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::Called;
using testing::HasSubstr;

class PlanCommand : public ::testing::Test {
 protected:
  // `system` are lines of the cluster's only one.
  std::string cluster_with(const std::string& system, const std::string& nodes = "all") {
    const std::string file = folder_.file("mine.toml");
    std::ofstream(file) << R"(name = "mine"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"], agent = "unix:/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["master"], addresses = ["10.66.2.1"], agent = "unix:/b1" }]
[[region.zone]]
name = "c"
node = [{ name = "c1", roles = ["master"], addresses = ["10.66.3.1"], agent = "unix:/c1" }]
[[system]]
name = "keeper"
kind = "zookeeper"
nodes = ")" << nodes << "\"\n"
                        << system;
    return file;
  }

  // The same cluster as a testbed, whose recipe has one process on these nodes.
  std::string testbed_with_process_on(const std::string& nodes) {
    std::ofstream(folder_.file("own.toml"))
        << "[[process]]\nname = \"idle\"\ncommand = [\"/bin/true\"]\non = \"" << nodes << "\"\n";
    return cluster_with("endpoint = \"{ip}:2181\"\n[testbed]\nrecipe = \"own.toml\"\n");
  }

  static Called plan(const std::string& cluster, std::vector<std::string> more = {}) {
    std::vector<std::string> words{"plan", "t2-c5-coordinator-follower-zone", "--cluster", cluster};
    words.insert(words.end(), more.begin(), more.end());
    return test::call_command(add_plan_command, words);
  }

 private:
  test::TemporaryDirectory folder_;
};

TEST_F(PlanCommand, SaysWhatStoredUpdatesCost) {
  const std::string marathon = R"(endpoint = "{ip}:2181"
[[app]]
name = "web"
system = "marathon"
replicas = 3
ports = "18080-18089"
[[system]]
name = "marathon"
kind = "marathon"
nodes = "all"
endpoint = "http://{ip}:8080"
)";
  const Called harmless = plan(cluster_with(marathon), {"--leader", "keeper=a1"});
  EXPECT_EQ(harmless.exit_code, 0);
  EXPECT_THAT(harmless.out, testing::Not(HasSubstr("rollback")));
  const std::string file = cluster_with(marathon + "options = { store_updates = true }\n");
  EXPECT_THAT(plan(file, {"--leader", "keeper=a1"}).out, HasSubstr("rollback"));
  EXPECT_THAT(plan(file, {"--leader", "keeper=a1", "--json"}).out, HasSubstr("36 times"));
}

TEST_F(PlanCommand, ARefusalShowsItsCode) {
  const std::string cluster = cluster_with("endpoint = \"{ip}:2181\"");
  const Called planned = test::call_command(add_plan_command, {"plan", "control-scheduler", "--cluster", cluster});
  EXPECT_EQ(planned.exit_code, kExitBadInput);
  EXPECT_THAT(planned.err, testing::EndsWith(" [needs-not-met]\n"));
  const Called listed = test::call_command(add_catalogue_command, {"catalogue", "--cluster", cluster, "--json"});
  EXPECT_THAT(listed.out, HasSubstr(R"("refusal": "needs-not-met")"));
}

TEST_F(PlanCommand, ShowsWhatSharedDefinitionsExpandTo) {
  const std::string cluster = cluster_with("endpoint = \"{ip}:2181\"");
  EXPECT_THAT(plan(cluster, {"--leader", "keeper=a1"}).out, HasSubstr("sum(write.lost) > 0"));
  const auto expanded = parse_experiment(plan(cluster, {"--expanded"}).out, "expanded");
  ASSERT_TRUE(expanded) << expanded.error().message;
  EXPECT_EQ(expanded->expectations.back().id, "nothing-acknowledged-is-lost");
}

TEST_F(PlanCommand, RefusesASystemThatARunCouldNotQuery) {
  for (const std::string wrong : {"endpoint = \"{ip}\"", "endpoint = \"http://{ip}:2181\"",
                                  "endpoint = \"{ip}:2181\"\noptions = { foo = \"x\" }"}) {
    const std::string cluster = cluster_with(wrong);
    const Called planned = plan(cluster);
    EXPECT_EQ(planned.exit_code, kExitBadInput) << wrong << planned.out;
    EXPECT_THAT(planned.err, HasSubstr("mine.toml:13:")) << wrong;
    const Called listed = test::call_command(add_catalogue_command, {"catalogue", "--cluster", cluster});
    EXPECT_EQ(listed.exit_code, kExitBadInput) << wrong << listed.out;
    EXPECT_EQ(listed.err, planned.err);
  }
}

TEST_F(PlanCommand, RefusesATestbedWhoseRecipeNeedsOtherNodes) {
  const Called fitting = plan(testbed_with_process_on("role:master"), {"--leader", "keeper=a1"});
  EXPECT_EQ(fitting.exit_code, kExitPassed) << fitting.err;
  const Called refused = plan(testbed_with_process_on("role:worker"), {"--leader", "keeper=a1"});
  EXPECT_EQ(refused.exit_code, kExitBadInput) << refused.out;
  EXPECT_THAT(refused.err, HasSubstr("has no node with the role 'worker'"));
}

TEST_F(PlanCommand, TakesTheLeadersOfSystemsThatTheClusterHas) {
  const std::string cluster = cluster_with("endpoint = \"{ip}:2181\"");
  const Called unknown = plan(cluster, {"--leader", "zz=a1"});
  EXPECT_EQ(unknown.exit_code, kExitBadInput) << unknown.out;
  EXPECT_THAT(unknown.err, HasSubstr("has no system 'zz'; it has: keeper, zookeeper"));
  for (const std::string known : {"keeper=a1", "coordinator=a1"}) {
    const Called planned = plan(cluster, {"--leader", known});
    EXPECT_EQ(planned.exit_code, kExitPassed) << known << planned.err;
  }
}

TEST_F(PlanCommand, TakesOnlyLeadersThatTheSystemCanHave) {
  const std::string cluster = cluster_with("endpoint = \"{ip}:2181\"", "zone:a | zone:b");
  for (const std::string other : {"c1", "missing"}) {
    const Called planned = plan(cluster, {"--leader", "keeper=" + other});
    EXPECT_EQ(planned.exit_code, kExitBadInput) << planned.out;
    EXPECT_THAT(planned.err,
                HasSubstr("--leader: node '" + other + "' cannot be the leader of keeper; possible leaders: a1, b1"));
  }
}

TEST_F(PlanCommand, BreaksLinesWhereTheTerminalEnds) {
  ::setenv("COLUMNS", "80", 1);
  const Called narrow = test::call_command(
      add_plan_command, {"plan", "t2-c5-coordinator-leader-zone-dies", "--cluster",
                         ZQ_SOURCE_DIR "/experiments/clusters/zookeeper-3.toml", "--leader", "zookeeper=z1"});
  ::unsetenv("COLUMNS");
  ASSERT_EQ(narrow.exit_code, kExitPassed) << narrow.err;
  EXPECT_THAT(narrow.out, HasSubstr("\nPhases\n"));
  EXPECT_THAT(narrow.out, HasSubstr("\nbounds assumed to be 30s "));
  for (const std::string_view line : lines_of(narrow.out)) EXPECT_LE(length(line), 80U) << line;
}

}  // namespace
}  // namespace zq
