// Clusters, experiments and recipes that users give by name.
#include "controller/cli/inputs.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/results_access.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using testing::HasSubstr;

TEST(Inputs, ClusterIsAFileOrOneThatComesWithZonequake) {
  const auto named = find_cluster("swarm-one-zone");
  ASSERT_TRUE(named) << named.error().message;
  EXPECT_EQ(named->name, "swarm-one-zone");
  const auto file = find_cluster(ZQ_SOURCE_DIR "/experiments/clusters/etcd-3.toml");
  ASSERT_TRUE(file) << file.error().message;
  EXPECT_EQ(file->name, "etcd-3");
}

TEST(Inputs, ClusterIsASystemInATopology) {
  const Cluster cluster = find_cluster("etcd-t4").value();
  EXPECT_EQ(cluster.name, "etcd-t4");
  EXPECT_EQ(cluster.regions.size(), 3U);
  EXPECT_EQ(cluster.systems.at(0).kind, "etcd");
  EXPECT_THAT(cluster.testbed->recipe, testing::EndsWith("/experiments/recipes/etcd.toml"));
  EXPECT_EQ(find_cluster(cluster.path).value().text, cluster.text) << "commands that are printed have its path";
  EXPECT_FALSE(find_cluster("etcd-t5"));
}

TEST(Inputs, UnknownClusterIsNamedWithThoseThatAreKnown) {
  const auto unknown = find_cluster("swarm-no-zone");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, ErrorCode::kInput);
  EXPECT_THAT(unknown.error().message, HasSubstr("swarm-no-zone"));
  EXPECT_THAT(unknown.error().message, HasSubstr("swarm-one-zone"));
  const auto no_file = find_cluster("swarm-no-zone.toml");
  ASSERT_FALSE(no_file);
  EXPECT_THAT(no_file.error().message, HasSubstr("No such file"));
}

// Returns the recipe that is found for a cluster file with this name of one.
Result<std::string> recipe_found(const test::TemporaryDirectory& folder, const std::string& name) {
  const std::string file = folder.file("mine.toml");
  std::ofstream(file) << "name = \"mine\"\n[testbed]\nrecipe = \"" << name << R"("
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", addresses = ["10.66.1.1"] }]
)";
  ZQ_TRY(const Cluster cluster, find_cluster(file));
  return cluster.testbed->recipe;
}

TEST(Inputs, RecipeIsBesideTheClusterFileOrComesWithZonequake) {
  const test::TemporaryDirectory folder;
  const std::string shipped = shipped_files("recipes").at("zookeeper");
  EXPECT_EQ(recipe_found(folder, "zookeeper"), shipped);
  EXPECT_EQ(recipe_found(folder, "zookeeper.toml"), shipped);
  const auto elsewhere = recipe_found(folder, "recipes/zookeeper.toml");
  ASSERT_FALSE(elsewhere);
  EXPECT_THAT(elsewhere.error().message, HasSubstr("did you mean 'zookeeper'?"));
  const auto unknown = recipe_found(folder, "weather");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, ErrorCode::kInput);
  EXPECT_THAT(unknown.error().message, HasSubstr("mine.toml:3:"));
  EXPECT_THAT(unknown.error().message, HasSubstr("built-in recipes: bare, "));

  std::ofstream(folder.file("zookeeper.toml")) << "";
  EXPECT_EQ(recipe_found(folder, "zookeeper.toml"), folder.file("zookeeper.toml"));
}

TEST(Inputs, ADurationThatIsNoneIsNamedWithItsOption) {
  EXPECT_EQ(parse_duration_of("--lease", "3s"), std::chrono::seconds(3));
  EXPECT_EQ(parse_duration_of("--lease", "3").error().message,
            "--lease: '3' has no known unit; use ns, us, ms, s, m or h");
  const auto timers = parse_bounds({"reregister_max=3"});
  ASSERT_FALSE(timers);
  EXPECT_THAT(timers.error().message, HasSubstr("--bound reregister_max: '3' has no known unit"));
}

TEST(Inputs, UnknownExperimentIsNamedWithTheNearest) {
  const auto message = [](const std::string& name) {
    const auto found = find_experiment(name);
    return found ? *found : found.error().message;
  };
  EXPECT_THAT(message("t1-c2-blinks"), HasSubstr("t1-c2-blinks.toml"));
  EXPECT_THAT(message("t1-c2-blnks"), HasSubstr("did you mean 't1-c2-blinks'?"));
  EXPECT_THAT(message("t4-c6"), HasSubstr("candidates: t4-c6-leader-region or t4-c6-master"));
  EXPECT_THAT(message("weather"), HasSubstr("`zonequake catalogue` lists them"));

  const test::TemporaryDirectory folder;
  std::ofstream(folder.file("weather.toml")) << "";
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(std::filesystem::path(folder.file("x")).parent_path());
  EXPECT_THAT(message("weather"), HasSubstr("did you mean 'weather.toml'?"));
  std::filesystem::current_path(before);
}

TEST(Inputs, ProposedCommandsCanBeCopied) {
  const std::string command = own_invocation("b k.db").command("report 12");
  EXPECT_THAT(command, testing::EndsWith(" report 12 --db 'b k.db'"));
}

// 2 is for runs that leave a question open.
TEST(Inputs, AServerThatDoesNotAnswerIsNoVerdict) {
  using Add = void (*)(CLI::App&, int&);
  const std::vector<std::pair<Add, std::vector<std::string>>> commands{
      {add_results_commands, {"runs"}},
      {add_results_commands, {"show", "last"}},
      {add_report_command, {"report", "last", "--format", "json"}},
      {add_results_commands, {"judge", "last"}},
      {add_report_command, {"report", "last", "--output", "-"}},
      {add_compare_command, {"compare", "1", "2", "--fail-on", "regression"}}};
  for (auto [add, arguments] : commands) {
    arguments.insert(arguments.end(), {"--db", "postgresql://%2Fnowhere/results"});
    const test::Called called = test::call_command(add, arguments);
    EXPECT_EQ(called.exit_code, kExitInternal) << arguments.front() << ": " << called.err;
    EXPECT_THAT(called.err, HasSubstr("cannot connect to the PostgreSQL server"));
  }
}

}  // namespace
}  // namespace zq
