// Tests running recipes: processes, their files, readiness checks and steps, killing and restarting.
#include <sys/wait.h>
#include <unistd.h>

#include "agent/os/cgroup.h"
#include "controller/site/layout.h"
#include "tests/integration/controller/platforms/testbed/testbed_fixture.h"
#include "tests/support/agent_process.h"

namespace zq::test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A web server that forks a child, as daemons do, with a private mount under its feet.
constexpr const char* kServer = R"(
[[process]]
name = "server"
on = "role:master"
isolate = ["mount", "pid", "uts"]
setup = [
  "mount -t tmpfs tmpfs /mnt",
  "echo started >> {dir}/starts",
  "sleep 1000 &",
]
command = ["/bin/busybox", "httpd", "-f", "-p", "{ip}:8080", "-h", "{dir}/www"]
files = { "{dir}/www/who" = "{name} of {count all}\n" }
[process.ready]
http = "http://{ip}:8080/who"
contains = "{name} of 3"
timeout = "20s"
)";

class RecipeRun : public ::testing::Test {
 protected:
  Result<Testbed> up(const std::string& recipe) {
    return Testbed::up(three_zones(name_, folder_.write("recipe.toml", recipe)), quiet_options());
  }
  // Returns the error of a recipe that cannot be brought up. It must leave nothing.
  std::string failure(const std::string& recipe) {
    const auto testbed = up(recipe);
    EXPECT_THAT(traces_of(name_), IsEmpty());
    if (!testbed) return testbed.error().message;
    ADD_FAILURE() << "it came up";
    return {};
  }
  static std::string output(const Testbed& testbed, const std::string& node, const std::string& command) {
    const std::string file = testbed.node_dir(node) + "/output";
    const auto code = testbed.exec(node, {"sh", "-c", command + " > " + file + " 2>&1"});
    EXPECT_TRUE(code);
    std::ifstream in(file);
    return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  }
  static std::size_t alive(const Testbed& testbed, const std::string& process) {
    const auto processes = testbed.status();
    EXPECT_TRUE(processes);
    std::size_t count = 0;
    for (const auto& info : *processes) count += info.alive && info.name == process ? 1U : 0U;
    return count;
  }

  const std::string name_ = unique_cluster_name("recipe");
  TemporaryFolder folder_;
  TakenDown cleanup_{name_};
};
class TimedRecipeRun : public RecipeRun {};

TEST_F(TimedRecipeRun, KillsTheProcessesOfNodesSoon) {
  auto testbed = up(kServer);
  ASSERT_TRUE(testbed) << testbed.error().message;
  const MonoTime begin = mono_now();
  const Status killed = testbed->kill({"b1", "c1"});
  EXPECT_TRUE(killed) << killed.error().message;
  EXPECT_LT(mono_now() - begin, std::chrono::seconds(3));
  EXPECT_EQ(alive(*testbed, "server"), 1U);
}

TEST_F(RecipeRun, RestartsAProcessThatExitsButNotOneThatIsKilled) {
  auto testbed = up(R"(
env = { LOG = "{cluster_data}/log", WORD = "recipe" }
[[before_start]]
name = "prepare"
on = "node:a1"
command = ["/bin/sh", "-c", "echo $WORD >$LOG"]
[[process]]
name = "brief"
on = "core"
restart = true
env = { WORD = "own" }
command = ["/bin/sh", "-c", "echo $WORD >>$LOG"]
ready = { command = ["/bin/cat", "{cluster_data}/log"], contains = "recipe\nown\nown" }
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
  EXPECT_EQ(output(*testbed, "core", "echo $WORD"), "recipe\n");
  EXPECT_EQ(alive(*testbed, "brief"), 1U);
  ASSERT_TRUE(testbed->kill({"core"}));
  EXPECT_EQ(alive(*testbed, "brief"), 0U);
}

TEST_F(RecipeRun, KillsAndRestartsTheProcessesOfNodes) {
  auto testbed = up(kServer);
  ASSERT_TRUE(testbed) << testbed.error().message;
  EXPECT_EQ(output(*testbed, "a1", "curl -s -m 3 http://10.66.2.1:8080/who"), "b1 of 3\n");
  EXPECT_EQ(alive(*testbed, "server"), 3U);

  const auto cgroup = ProcessCgroup::find(testbed::Layout{name_}.node_cgroup("b1"));
  ASSERT_TRUE(cgroup) << cgroup.error().message;
  EXPECT_THAT(cgroup->processes(), ::testing::SizeIs(::testing::Ge(3U))) << "unshare, httpd, sleep";
  const Status killed = testbed->kill({"b1", "c1"});
  EXPECT_TRUE(killed) << killed.error().message;
  EXPECT_EQ(alive(*testbed, "server"), 1U);
  EXPECT_EQ(alive(*testbed, "agent"), 3U) << "agents are outside of what is killed";
  EXPECT_EQ(output(*testbed, "a1", "curl -s -m 3 http://10.66.2.1:8080/who || echo dead"), "dead\n");
  // The child that the server's shell left behind is gone with it.
  EXPECT_THAT(cgroup->processes(), IsEmpty());

  const Status restarted = testbed->restart({"b1", "c1"});
  ASSERT_TRUE(restarted) << restarted.error().message;
  EXPECT_EQ(alive(*testbed, "server"), 3U);
  EXPECT_TRUE(
      eventually([&] { return output(*testbed, "a1", "curl -s -m 3 http://10.66.3.1:8080/who") == "c1 of 3\n"; }));
  EXPECT_EQ(output(*testbed, "b1", "cat $ZQ_DIR/starts"), "started\nstarted\n");
  ASSERT_TRUE(testbed->restart({"a1"})) << "a running process is not restarted";
  EXPECT_EQ(output(*testbed, "a1", "cat $ZQ_DIR/starts"), "started\n");
  EXPECT_FALSE(testbed->kill({"z9"}));

  // The node is in the state in which a killed controller leaves it.
  ASSERT_TRUE(testbed->kill({"c1"}));
  const Cluster cluster = three_zones(name_, folder_.write("recipe.toml", kServer));
  TestbedOptions options = quiet_options();
  std::string reported;
  options.progress = [&](const std::string& line) { reported += line; };
  const Status prepared = testbed->prepare_run(cluster, options);
  ASSERT_TRUE(prepared) << prepared.error().message;
  EXPECT_EQ(reported, "server on c1 is not running; restarting it");
  EXPECT_EQ(alive(*testbed, "server"), 3U);

  const Status down = testbed->down();
  EXPECT_TRUE(down) << down.error().message;
  EXPECT_THAT(traces_of(name_), IsEmpty());
}

TEST_F(RecipeRun, IsNotTakenFromUnderTheRunOfAnotherProcess) {
  auto testbed = up(kServer);
  ASSERT_TRUE(testbed) << testbed.error().message;
  const Cluster cluster = three_zones(name_, folder_.write("recipe.toml", kServer));
  const auto reported_elsewhere = [&] {
    const std::string file = folder_.write("reported", "");
    const pid_t pid = ::fork();
    if (pid == 0) {
      const Status unused = check_testbed_unused(name_);
      std::ofstream(file) << (unused ? "unused" : unused.error().message);
      ::_exit(0);
    }
    (void)::waitpid(pid, nullptr, 0);
    std::ifstream reported(file);
    return std::string(std::istreambuf_iterator<char>(reported), {});
  };
  EXPECT_EQ(reported_elsewhere(), "unused");
  ASSERT_TRUE(testbed->prepare_run(cluster, quiet_options()));
  EXPECT_THAT(reported_elsewhere(), testing::HasSubstr(fmt::format("process {} is running an", ::getpid())));
  ASSERT_TRUE(testbed->down());
}

// Another process competes for the CPU that these are bound to. It is in a session of its own, as they are: CPU time is
// shared between sessions first, and that of the test may have little.
TEST_F(RecipeRun, KnowsHowLongItsProcessesWereShortOfCpu) {
  auto testbed = up(R"(
[[process]]
name = "busy"
on = "role:master"
command = ["/usr/bin/taskset", "1", "/bin/sh", "-c", "while :; do :; done"]
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
  const auto before = testbed->cpu_wait();
  ASSERT_TRUE(before);
  const Child other({"setsid", "taskset", "1", "sh", "-c", "while :; do :; done"}, folder_.path() + "/other");
  EXPECT_TRUE(eventually([&] { return *testbed->cpu_wait() - *before > std::chrono::milliseconds(500); }));
  ASSERT_TRUE(testbed->kill({"a1", "b1", "c1"}));
  const auto after = testbed->cpu_wait();
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  EXPECT_EQ(testbed->cpu_wait(), after) << "no process waits any more";
}

TEST_F(RecipeRun, KeepsHostNameMountsAndProcessesApart) {
  auto testbed = up(R"(
[[process]]
name = "inspect"
on = "zone:a"
isolate = ["mount", "pid", "uts"]
setup = [
  "mount -t tmpfs tmpfs /mnt",
  "hostname > {dir}/seen",
  "echo $$ >> {dir}/seen",
  "grep -c ' /mnt tmpfs' /proc/mounts >> {dir}/seen",
]
command = ["/bin/sh", "-c", "touch {dir}/done; exec sleep 1000"]
ready = { file = "{dir}/done" }
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
  EXPECT_EQ(output(*testbed, "a1", "cat $ZQ_DIR/seen"), "a1\n1\n1\n");
  EXPECT_EQ(output(*testbed, "a1", "grep -c ' /mnt tmpfs' /proc/mounts"), "0\n");
}

TEST_F(RecipeRun, PassesCapturesOnAndRetries) {
  auto testbed = up(R"(
[[step]]
name = "make a token"
on = "role:master"
pick = "first"
command = ["/bin/sh", "-c", "echo '  secret of {name} '"]
capture = "token"

[[step]]
name = "fail twice"
on = "role:master"
pick = "rest"
parallel = true
command = ["/bin/sh", "-c", "echo x >> {dir}/tries; [ $(wc -l < {dir}/tries) -ge 3 ]"]
retry = "20s"

[[step]]
name = "use the token"
on = "role:master"
pick = "rest"
command = ["/bin/sh", "-c", "printf %s '{var:token}' > {dir}/token"]
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
  EXPECT_EQ(output(*testbed, "c1", "cat $ZQ_DIR/token"), "secret of a1");
  EXPECT_EQ(output(*testbed, "b1", "cat $ZQ_DIR/tries"), "x\nx\nx\n");
  EXPECT_THAT(output(*testbed, "a1", "ls $ZQ_DIR"),
              ::testing::AllOf(::testing::Not(HasSubstr("token")), ::testing::Not(HasSubstr("tries"))));
}

TEST_F(RecipeRun, SaysWhichStepFailedAndTearsDown) {
  const std::string message = failure(R"(
[[step]]
name = "break"
on = "zone:b"
command = ["/bin/sh", "-c", "echo out of luck >&2; exit 3"]
)");
  EXPECT_THAT(message, HasSubstr("step 'break' on b1: exit code 3: out of luck"));
}

TEST_F(RecipeRun, EndsAStepThatHangs) {
  const std::string message = failure(R"(
[[step]]
name = "hang"
on = "zone:b"
command = ["/bin/sh", "-c", "sleep 1000 & sleep 1000"]
timeout = "300ms"
)");
  EXPECT_THAT(message, HasSubstr("did not finish within 300ms"));
}

TEST_F(RecipeRun, SaysWhatAProcessThatEndedSaid) {
  const std::string message = failure(R"(
[[process]]
name = "weak"
on = "zone:b"
command = ["/bin/sh", "-c", "echo no disk left; seq 50; exit 1"]
ready = { file = "{dir}/never" }
)");
  EXPECT_THAT(message, HasSubstr("weak on b1 has exited"));
  EXPECT_THAT(message, HasSubstr("no disk left | 1 | 2 | ... | 47 | 48 | 49 | 50"));
}

TEST_F(RecipeRun, KeepsTheRedactedEndOfEachLogIfItDoesNotStart) {
  const std::string recipe = folder_.write("recipe.toml", R"(
[[process]]
name = "weak"
on = "zone:b"
setup = ["mkfifo {dir}/fifo.log", "ln -s /etc/passwd {dir}/link.log", "truncate -s 10G {dir}/huge.log"]
command = ["/bin/sh", "-c", "printf 'bad %s=Hunter2' password; exit 1"]
ready = { file = "{dir}/never" }
)");
  const TemporaryFolder kept;
  TestbedOptions options = quiet_options();
  options.failure_logs = kept.path();
  const auto failed = Testbed::up(three_zones(name_, recipe), options);
  ASSERT_FALSE(failed);
  ASSERT_FALSE(std::filesystem::is_empty(kept.path())) << failed.error().message;
  const std::string logs = std::filesystem::directory_iterator(kept.path())->path();
  EXPECT_THAT(failed.error().message, HasSubstr(logs));
  EXPECT_THAT(failed.error().message, ::testing::Not(HasSubstr("Hunter2")));
  EXPECT_EQ(read_file(logs + "/b1/weak.log"), "bad password=[redacted]");
  for (const char* name : {"/b1/fifo.log", "/b1/link.log", "/b1/huge.log"}) {
    EXPECT_FALSE(std::filesystem::exists(logs + name)) << name;
  }
}

TEST_F(RecipeRun, LetsNodesResolveEachOthersNames) {
  auto testbed = up(R"(
[[process]]
name = "resolver"
on = "zone:b"
isolate = ["mount"]
command = ["/bin/sh", "-c", "getent hosts {first zone:a; {ip}} | grep -w a1 > {dir}/found && exec sleep 1000"]
ready = { command = ["/bin/sh", "-c", "getent hosts c1 && test -s {dir}/found"] }
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
  EXPECT_THAT(output(*testbed, "a1", "getent hosts b1"), HasSubstr("b1"));
  EXPECT_TRUE(testbed->down());
}

TEST_F(RecipeRun, RemembersItsBinDirForLaterRuns) {
  const std::string tool = folder_.write("zq-tool", "#!/bin/sh\nexec sleep \"$1\"\n");
  std::filesystem::permissions(tool, std::filesystem::perms::owner_all);
  const Cluster cluster = three_zones(name_, folder_.write("recipe.toml", R"(
process = [{ name = "tool", on = "zone:b", command = ["{bin:zq-tool}", "1000"] }]
before_run = [{ name = "use it", on = "zone:b", command = ["{bin:zq-tool}", "0"] }]
)"));
  TestbedOptions options = quiet_options();
  options.bin_dir = folder_.path();
  ASSERT_TRUE(Testbed::up(cluster, options));
  Testbed testbed = Testbed::open(cluster).value();
  const Status prepared = testbed.prepare_run(cluster, quiet_options());
  EXPECT_TRUE(prepared) << prepared.error().message;
  EXPECT_TRUE(testbed.down());
}

TEST_F(RecipeRun, GivesUpOnAProcessThatIsNeverReady) {
  const std::string message = failure(R"(
[[process]]
name = "mute"
on = "zone:b"
command = ["/bin/sleep", "1000"]
ready = { tcp = "{ip}:9", timeout = "200ms" }
)");
  EXPECT_THAT(message, HasSubstr("mute on b1 is not ready after 200ms"));
}

TEST_F(RecipeRun, KnowsAllReadinessChecks) {
  auto testbed = up(R"(
[[process]]
name = "echo"
on = "zone:a"
isolate = ["pid"]
command = ["/bin/sh", "-c", """
  while true; do busybox nc -l -p 9 -e /bin/sh -c 'head -c 4 > /dev/null; echo imok'; done"""]
ready = { four_letter = "{ip}:9/ruok", contains = "imok", timeout = "20s" }

[[process]]
name = "port"
on = "zone:b"
command = ["/bin/busybox", "httpd", "-f", "-p", "[{ip6}]:9"]
ready = { tcp = "[{ip6}]:9", timeout = "20s" }

[[process]]
name = "file"
on = "zone:c"
command = ["/bin/sh", "-c", "touch {dir}/there; exec sleep 1000"]
ready = { file = "{dir}/there", timeout = "20s" }

[[process]]
name = "command"
on = "zone:c"
command = ["/bin/sleep", "1000"]
ready = { command = ["/bin/sh", "-c", "ip -brief address; exit 0"], contains = "{ip}", timeout = "20s" }
)");
  ASSERT_TRUE(testbed) << testbed.error().message;
}

}  // namespace
}  // namespace zq::test
