#include "controller/platforms/testbed/recipe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "controller/platforms/testbed/program.h"
#include "controller/site/layout.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"
#include "tests/unit/controller/platforms/testbed/clusters.h"

namespace zq::testbed {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr const char* kRecipe = R"([needs]
"/bin/sh" = "dash"
[sysctl]
"net.ipv4.tcp_rto_max_ms" = 1000
[[process]]
name = "server"
on = "role:master"
isolate = ["pid", "uts"]
setup = ["mkdir -p {dir}/x"]
command = ["/bin/server", "--name", "{name}", "{each role:master; ,; {ip}}"]
env = { WHO = "{name}" }
files = { "{dir}/conf" = "me={ip}" }
[process.ready]
http = "http://{ip}:80/ok"
contains = "yes"
timeout = "5s"
[[step]]
name = "token"
on = "role:master"
pick = "first"
command = ["/bin/token"]
capture = "token"
[[step]]
name = "join"
on = "role:master"
pick = "rest"
command = ["/bin/join", "{var:token}"]
retry = "30s"
[[step]]
name = "deploy"
on = "role:master"
pick = "first"
per = "app"
command = ["/bin/deploy", "{app}"]
)";

class RecipeTest : public ::testing::Test {
 protected:
  RecipeTest() {
    context_.cluster = &cluster_;
    context_.agent_binary = "/usr/bin/zonequake-agent";
  }
  static Recipe parsed(const std::string& text) {
    auto recipe = parse_recipe(text, "r.toml");
    if (!recipe) ADD_FAILURE() << recipe.error().message;
    return recipe ? std::move(*recipe) : Recipe{};
  }
  // The message for the recipe with `from` replaced by `to`.
  static std::string error(const std::string& from, const std::string& to) {
    const auto recipe = parse_recipe(with(kRecipe, from, to), "r.toml");
    if (recipe) {
      ADD_FAILURE() << "accepted with " << to;
      return {};
    }
    EXPECT_EQ(recipe.error().code, ErrorCode::kInput);
    EXPECT_THAT(recipe.error().message, HasSubstr("r.toml:"));
    return recipe.error().message;
  }

  Cluster cluster_ = parse_small_cluster();
  TemplateContext context_;
};

TEST_F(RecipeTest, ADiskIsInheritedUnlessItIsDeclined) {
  EXPECT_FALSE(parsed(kRecipe).has_disk);
  EXPECT_TRUE(parsed("include = ['etcd']").has_disk);
  EXPECT_FALSE(parsed("include = ['etcd']\ndisk = false").has_disk);
}

TEST_F(RecipeTest, LogsStayOffTheDisk) {
  const std::string process = "[[process]]\nname = 'p'\non = 'all'\ncommand = ['/bin/true']\n";
  EXPECT_TRUE(plan_launches(parsed(process + "logs = ['{data}/log']"), context_));
  EXPECT_TRUE(plan_launches(parsed("disk = true\n" + process + "logs = ['{dir}/log']"), context_));
  EXPECT_FALSE(plan_launches(parsed("disk = true\n" + process + "logs = ['{data}/log']"), context_));
}

// A name of its own lets two testbeds of one cluster file be up.
TEST_F(RecipeTest, ATestbedCanHaveANameOfItsOwn) {
  cluster_.testbed->name = "second";
  const auto recipe = parse_recipe(kRecipe, "r.toml");
  ASSERT_TRUE(recipe) << recipe.error().message;
  const auto launches = plan_launches(*recipe, context_);
  ASSERT_TRUE(launches) << launches.error().message;
  EXPECT_EQ(launches->front().request.netns, "zq-second-m1");
  EXPECT_THAT(launches->front().request.cgroup, HasSubstr("/second/"));
  EXPECT_EQ(cluster_.name, "small");
}

TEST_F(RecipeTest, ReadsEverything) {
  const Recipe recipe = parsed(kRecipe);
  ASSERT_EQ(recipe.processes.size(), 1U);
  const ProcessRecipe& process = recipe.processes.front();
  EXPECT_TRUE(process.own_pids);
  EXPECT_TRUE(process.own_hostname);
  EXPECT_TRUE(process.own_mounts) << "a PID namespace needs its own /proc";
  ASSERT_TRUE(process.ready);
  EXPECT_EQ(process.ready->kind, "http");
  EXPECT_EQ(process.ready->timeout, std::chrono::seconds(5));
  ASSERT_EQ(recipe.steps.size(), 3U);
  EXPECT_EQ(recipe.steps[0].pick, StepRecipe::Pick::kFirst);
  EXPECT_EQ(recipe.steps[1].retry, std::chrono::seconds(30));
  EXPECT_TRUE(recipe.steps[2].per_app);
  EXPECT_THAT(recipe.sysctls, ElementsAre(::testing::Pair("net.ipv4.tcp_rto_max_ms", "1000")));
}

TEST_F(RecipeTest, BecomesProcessesOnNodes) {
  const auto launches = plan_launches(parsed(kRecipe), context_);
  ASSERT_TRUE(launches) << launches.error().message;
  ASSERT_EQ(launches->size(), 2U);
  const Launch& second = (*launches)[1];
  EXPECT_EQ(second.node, "m2");
  EXPECT_EQ(second.request.netns, "zq-small-m2");
  EXPECT_EQ(second.request.cgroup, "zonequake/small/nodes/m2/server");
  EXPECT_THAT(second.request.argv, ElementsAre("/usr/bin/unshare", "--mount", "--propagation", "private", "--uts",
                                               "--pid", "--fork", "--kill-child", "--mount-proc", "/bin/sh", "-c",
                                               "set -e\nhostname m2\nmkdir -p /run/zonequake/testbed/small/m2/x\n"
                                               "exec \"$@\"",
                                               "server", "/bin/server", "--name", "m2", "10.66.1.1,10.66.1.2"));
  EXPECT_THAT(second.request.env, ::testing::Contains("WHO=m2"));
  EXPECT_THAT(second.files, ElementsAre(std::pair("/run/zonequake/testbed/small/m2/conf", "me=10.66.1.2")));
  ASSERT_TRUE(second.ready);
  EXPECT_EQ(second.ready->target.front(), "http://10.66.1.2:80/ok");
  EXPECT_EQ(second.ready->netns, "zq-small-m2");
}

TEST_F(RecipeTest, PicksTheNodesOfSteps) {
  const Recipe recipe = parsed(kRecipe);
  const auto first = step_targets(recipe.steps[0], cluster_);
  const auto rest = step_targets(recipe.steps[1], cluster_);
  const auto deploy = step_targets(recipe.steps[2], cluster_);
  ASSERT_TRUE(first && rest && deploy);
  ASSERT_EQ(first->size(), 1U);
  EXPECT_EQ(first->front().node->name, "m1");
  ASSERT_EQ(rest->size(), 1U);
  EXPECT_EQ(rest->front().node->name, "m2");
  ASSERT_EQ(deploy->size(), 1U);
  EXPECT_EQ(deploy->front().app->name, "web");
}

TEST_F(RecipeTest, ChecksTheStepsBeforehand) {
  EXPECT_TRUE(check_steps(parsed(kRecipe), context_));
  const auto late = check_steps(parsed(with(kRecipe, "{var:token}", "{var:later}")), context_);
  ASSERT_FALSE(late);
  EXPECT_THAT(late.error().message, AllOf(HasSubstr("r.toml:27:"), HasSubstr("'later'")));
  const auto no_node =
      check_steps(parsed(with(kRecipe, "on = \"role:master\"\npick", "on = \"zone:b & zone:a\"\npick")), context_);
  ASSERT_FALSE(no_node);
  EXPECT_THAT(no_node.error().message, HasSubstr("selects none"));
}

TEST_F(RecipeTest, NamesThePackageThatIsMissing) {
  EXPECT_TRUE(check_needs(parsed(kRecipe)));
  const auto missing = check_needs(parsed(with(kRecipe, R"("/bin/sh")", "'/nowhere/a' = 'dash'\n'/nowhere/b'")));
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, ErrorCode::kInput);
  EXPECT_THAT(missing.error().message, testing::EndsWith("/nowhere/a, /nowhere/b; install it: apt-get install dash"));
}

TEST_F(RecipeTest, SaysWhyItNeedsIpv4) {
  const Recipe recipe = parsed(std::string("needs_ipv4 = \"old software\"\n") + kRecipe);
  EXPECT_TRUE(check_families(recipe, cluster_));
  cluster_.nodes[1].addresses = {*IpPrefix::parse("fd66:1::1")};
  const auto refused = check_families(recipe, cluster_);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message,
              AllOf(HasSubstr("small.toml:"), HasSubstr("m2 has no IPv4 address: old software")));
  EXPECT_TRUE(check_families(parsed(kRecipe), cluster_));
}

TEST_F(RecipeTest, RefusesWhatItDoesNotKnow) {
  EXPECT_THAT(error("isolate =", "isolat ="), HasSubstr("isolate"));
  EXPECT_THAT(error("\"pid\"", "\"pids\""), HasSubstr("'pid'"));
  EXPECT_THAT(error("pick = \"first\"", "pick = \"one\""), HasSubstr("first, rest or all"));
  EXPECT_THAT(error("per = \"app\"", "per = \"apps\""), HasSubstr("app"));
  EXPECT_THAT(error("[[process]]", "[[proces]]"), HasSubstr("process"));
}

TEST_F(RecipeTest, RefusesWhatCannotBe) {
  EXPECT_THAT(error("name = \"server\"", "name = \"agent\""), HasSubstr("taken"));
  EXPECT_THAT(error("name = \"server\"", "name = \"a/b\""), HasSubstr("cannot be used"));
  EXPECT_THAT(error("\"/bin/server\"", "\"server\""), HasSubstr("absolute"));
  EXPECT_THAT(error("command = [\"/bin/token\"]", ""), HasSubstr("command"));
  EXPECT_THAT(error("http =", "tcp = \"{ip}:1\"\nhttp ="), HasSubstr("exactly one"));
  EXPECT_THAT(error("http = \"http://{ip}:80/ok\"", "file = \"/x\""), HasSubstr("contains"));
  EXPECT_THAT(error("timeout = \"5s\"", "timeout = 5"), HasSubstr("duration"));
  EXPECT_THAT(error("\"net.ipv4.tcp_rto_max_ms\"", "\"kernel.pid_max\""), HasSubstr("net."));
  EXPECT_THAT(error("pick = \"rest\"", "pick = \"rest\"\ncapture = \"x\""), HasSubstr("capture"));
  EXPECT_THAT(error("on = \"role:master\"", "on = \"zone_of(leader(swarm))\""), HasSubstr("running cluster"));
  EXPECT_THAT(error("on = \"role:master\"", "on = \"role:(\""), HasSubstr("r.toml:7:"));
}

TEST_F(RecipeTest, ReportsTheSameNameTwice) {
  EXPECT_THAT(error("name = \"join\"", "name = \"token\""), HasSubstr("taken"));
}

constexpr const char* kWithParameters = R"([parameters]
mode = "a"
nodes = "all"
[choices]
mode = ["a", "b"]
[[process]]
name = "always"
on = "{param:nodes}"
command = ["{recipe_dir}/run", "{param:mode}"]
[[process]]
name = "sometimes"
on = "core"
when = { mode = "b" }
command = ["/bin/true"]
)";

TEST(RecipeParameters, FillStringsAndSelectEntries) {
  const auto usual = parse_recipe(kWithParameters, "/recipes/r.toml");
  ASSERT_TRUE(usual) << usual.error().message;
  ASSERT_EQ(usual->processes.size(), 1U);
  EXPECT_EQ(usual->processes[0].command[0].value, "/recipes/run");
  EXPECT_EQ(usual->processes[0].command[1].value, "a");

  const auto given = parse_recipe(kWithParameters, "r.toml", {{"mode", "b"}, {"nodes", "zone:a"}});
  ASSERT_TRUE(given) << given.error().message;
  ASSERT_EQ(given->processes.size(), 2U);
  EXPECT_EQ(given->processes[0].on.text(), "zone:a");
  EXPECT_TRUE(given->processes[1].on_core);
}

TEST(RecipeParameters, MustBeDeclaredAndAllowed) {
  EXPECT_FALSE(parse_recipe(kWithParameters, "r.toml", {{"mode", "c"}}));
  EXPECT_FALSE(parse_recipe(kWithParameters, "r.toml", {{"mood", "b"}}));
  EXPECT_FALSE(parse_recipe("choices = { mode = ['a'] }", "r.toml"));
  EXPECT_FALSE(parse_recipe("step = [{ name = 's', on = 'all', command = ['/s'], when = { a = 1 } }]", "r.toml"));
}

TEST(RecipeParameters, SetOnlySysctlsOfANetworkNamespace) {
  const auto recipe = parse_recipe("sysctl = { 'net.a' = 1 }", "r.toml", {{"net.a", "2"}, {"net.b", "3"}});
  ASSERT_TRUE(recipe) << recipe.error().message;
  EXPECT_EQ(recipe->sysctls, (Parameters{{"net.a", "2"}, {"net.b", "3"}}));
  EXPECT_FALSE(parse_recipe("", "r.toml", {{"kernel.pid_max", "1"}}));
  EXPECT_FALSE(parse_recipe("", "r.toml", {{"net./../kernel/pid_max", "1"}}));
}

TEST(RecipeInclude, FindsBuiltInRecipesUnlessTheFolderHasThatFile) {
  const std::string folder = ::testing::TempDir() + fmt::format("zq-include-{}/", ::getpid());
  const auto processes = [&](const std::string& name, const std::string& including) {
    const auto recipe = parse_recipe("include = ['" + name + "']", folder + including);
    return recipe ? std::ssize(recipe->processes) : -1;
  };
  EXPECT_EQ(processes("etcd", "mine.toml"), 1);
  EXPECT_EQ(processes("etcd.toml", "mine.toml"), 1);
  EXPECT_EQ(processes("other/etcd.toml", "mine.toml"), -1);
  std::filesystem::create_directory(folder);
  std::ofstream(folder + "etcd.toml") << "# no process";
  EXPECT_EQ(processes("etcd.toml", "mine.toml"), 0);
  EXPECT_EQ(processes("etcd.toml", "etcd.toml"), 1);
  std::filesystem::remove_all(folder);
}

TEST(RecipeInclude, ReadsEachFileOnceWithTheIncludersDefaults) {
  const auto recipe = parse_recipe("include = ['etcd.toml', './etcd.toml']\nparameters.heartbeat_ms = 77",
                                   ZQ_SOURCE_DIR "/experiments/recipes/mine.toml");
  ASSERT_TRUE(recipe) << recipe.error().message;
  ASSERT_EQ(recipe->processes.size(), 1U);
  EXPECT_THAT(recipe->processes[0].command, ::testing::Contains(::testing::Field(&TemplateText::value, "77")));
  EXPECT_FALSE(parse_recipe("include = ['missing.toml']", "r.toml"));
}

// Stand-ins for the programs that no package brings.
class StandIns {
 public:
  StandIns() {
    std::filesystem::create_directories(path_);
    for (const char* program : {"mesos-master", "mesos-agent", "marathon"}) {
      std::filesystem::create_symlink("/bin/true", path_ + "/" + program);
    }
  }
  StandIns(const StandIns&) = delete;
  StandIns& operator=(const StandIns&) = delete;
  ~StandIns() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  const std::string path_ = "/tmp/zq-stand-ins-" + std::to_string(::getpid());
};

// Returns whether a cluster has a recipe, which must then fit it.
bool recipe_fits(const Result<Cluster>& cluster, const std::string& bin_dir) {
  EXPECT_TRUE(cluster) << cluster.error().message;
  if (!cluster || !cluster->testbed) return false;
  EXPECT_TRUE(check_names(*cluster)) << cluster->name;
  TemplateContext context;
  context.cluster = &*cluster;
  context.agent_binary = "/usr/bin/zonequake-agent";
  context.bin_dir = bin_dir;
  const auto recipe = load_recipe(cluster->testbed->recipe, cluster->testbed->parameters);
  EXPECT_TRUE(recipe) << recipe.error().message;
  if (!recipe) return false;
  const Status steps = check_steps(*recipe, context);
  EXPECT_TRUE(steps) << cluster->name << ": " << steps.error().message;
  EXPECT_TRUE(plan_launches(*recipe, context)) << cluster->name;
  return true;
}

// Shorter timeouts in the kernel would hide that a client has none.
TEST(ShippedRecipes, UseStockTcp) {
  for (const auto& [name, path] : shipped_files("recipes")) {
    const auto recipe = load_recipe(path);
    ASSERT_TRUE(recipe) << recipe.error().message;
    EXPECT_THAT(recipe->sysctls, ::testing::Each(::testing::Key(::testing::Not(HasSubstr("tcp"))))) << name;
  }
}

TEST(ShippedRecipes, FitTheirClustersInEveryTopology) {
  const StandIns programs;
  for (const std::string& name : built_in_clusters())
    EXPECT_EQ(recipe_fits(load_built_in_cluster(name), programs.path()), name != "dcos-one-zone") << name;
}

TEST(ShippedRecipes, FitTheCalibrationClusters) {
  const StandIns programs;
  for (const auto& file : std::filesystem::directory_iterator(ZQ_SOURCE_DIR "/tests/calibration/clusters"))
    EXPECT_TRUE(recipe_fits(load_cluster(file.path()), programs.path())) << file;
}

}  // namespace
}  // namespace zq::testbed
