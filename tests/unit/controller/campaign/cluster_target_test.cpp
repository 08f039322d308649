#include "controller/campaign/cluster_target.h"

#include <gmock/gmock.h>

#include "agent/base/list.h"
#include "controller/systems/files.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

// A testbed with every kind of input, in a directory of its own.
struct TestbedFiles {
  TestbedFiles() {
    std::filesystem::create_directory(folder.file("bin"));
    for (const char* name : kNames) {
      std::ofstream(folder.file(name)) << "#\n";
      std::filesystem::permissions(folder.file(name), std::filesystem::perms::owner_all);
    }
    std::ofstream(folder.file("recipe.toml")) << R"(include = ["included.toml"]
parameters = { pre_vote = true }
process = [{ name = "server", on = "role:master", command = ["{bin:/bin/true}", "--config={recipe_dir}/server.conf"] }]
before_run = [{ name = "fill", on = "role:master", command = ["/bin/sh", "-c", "'{recipe_dir}/fill' now"] }]
step = [{ name = "read", on = "role:master", command = [
  "/bin/sh", "-c", "cat {recipe_dir}/*.env; cd {recipe_dir}; . ./near",
] }]
)";
    cluster.testbed->recipe = folder.file("recipe.toml");
    cluster.hooks.emplace_back().run = {folder.file("hook")};
    cluster.hooks.back().undo = {"sh", folder.file("undo.sh")};
    cluster.signals.emplace_back().command = {folder.file("check")};
  }

  [[nodiscard]] RunSetup setup() const {
    const TestbedOptions options{folder.file("zonequake-agent"), folder.file("bin"), {}, {}};
    const auto target = ClusterTarget::open(cluster, ClusterTarget::Lifetime::kTemporary, options, nullptr);
    EXPECT_TRUE(target) << target.error().message;
    return target.value()->setup();
  }

  static constexpr std::array kNames{
      "recipe.toml",    "included.toml", "server.conf", "fill",  "bin/true", "bin/helper", "zonequake-agent",
      "zonequake-load", "hook",          "undo.sh",     "check", "any.env",  "near"};
  test::TemporaryDirectory folder;
  Cluster cluster = load_cluster(shipped_files("clusters").at("etcd-3")).value();
};

TEST(TestbedSetup, ChangesWithEveryInput) {
  TestbedFiles files;
  std::set hashes{setup_hash(files.setup())};
  const auto has_changed = [&] { return hashes.insert(setup_hash(files.setup())).second; };
  for (const char* name : TestbedFiles::kNames) {
    std::ofstream(files.folder.file(name), std::ios::app) << "#\n";
    EXPECT_TRUE(has_changed()) << name;
  }
  files.cluster.testbed->parameters["pre_vote"] = "false";
  EXPECT_TRUE(has_changed());
  files.cluster.text += "#\n";
  EXPECT_TRUE(has_changed());
}

TEST(TestbedSetup, HasTheSysctlsThatThisKernelKnows) {
  TestbedFiles files;
  RunSetup expected = files.setup();
  expected.insert({SetupKind::kSysctl, "net.ipv4.tcp_retries2", "5"});
  files.cluster.testbed->parameters["net.ipv4.tcp_retries2"] = "5";
  files.cluster.testbed->parameters["net.ipv4.unknown"] = "1";
  EXPECT_EQ(files.setup(), expected);
}

TEST(TestbedSetup, DependsOnContentsAndNotOnPlaces) {
  TestbedFiles here, there;
  there.cluster.testbed->name = "other";
  there.cluster.testbed->parameters["pre_vote"] = "true";
  const RunSetup setup = here.setup();
  EXPECT_EQ(setup_hash(setup), setup_hash(there.setup()));
  EXPECT_TRUE(setup.contains({SetupKind::kProgram, "true", digest_of("#\n")}));
  EXPECT_THAT(names_of(setup), testing::IsSupersetOf({"etcd.toml", "zonequake"}));
}

}  // namespace
}  // namespace zq
