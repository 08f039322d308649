// Agents that are reached over TCP through the partitioned network, with certificates from `zonequake agents pki`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agent/base/text.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/agent_process.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

constexpr std::size_t kNodes = 3;  // each a zone of its own

class Tcp : public testing::Test {
 protected:
  Tcp() {
    core_.ip("link add br0 type bridge mcast_snooping 0");
    core_.ip("link set br0 up");
    std::string cluster = "name = \"tcp\"\n[[region]]\nname = \"r\"\n";
    for (std::size_t i = 0; i < kNodes; ++i) {
      const std::string device = fmt::format("p{}", i);
      connect_veth(netns_[i], "up0", core_, device);
      core_.ip(fmt::format("link set {} master br0", device));
      add_address(netns_[i], "up0", address(i) + "/24");
      cluster += fmt::format(
          "[[region.zone]]\nname = \"{0}\"\n[[region.zone.node]]\nname = \"{0}1\"\naddresses = [\"{1}\"]\n"
          "agent = \"{1}:7667\"\n",
          zone(i), address(i));
    }
    cluster_ = file("cluster.toml", cluster);
    ::setenv("ZONEQUAKE_IDENTITY", file("identity.pem").c_str(), 1);
  }
  ~Tcp() override { ::unsetenv("ZONEQUAKE_IDENTITY"); }

  static std::string address(std::size_t node) { return fmt::format("10.66.7.{}", node + 1); }
  static char zone(std::size_t node) { return "abc"[node]; }
  [[nodiscard]] std::string file(const std::string& name) const { return dir_.path() + "/" + name; }
  [[nodiscard]] std::string file(const std::string& name, const std::string& text) const {
    std::ofstream(file(name)) << text;
    return file(name);
  }
  // A command on the first node.
  [[nodiscard]] std::vector<std::string> on_first(std::vector<std::string> arguments) const {
    std::vector<std::string> argv{"/usr/bin/nsenter", "--net=/run/netns/" + netns_[0].name(), "--", zonequake()};
    argv.insert(argv.end(), arguments.begin(), arguments.end());
    return argv;
  }
  void make_identities() const {
    const auto pki = [](std::vector<std::string> arguments) {
      arguments.insert(arguments.begin(), {zonequake(), "agents", "pki"});
      const Finished done = run_to_end(arguments, seconds(20));
      EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
      return done.out;
    };
    EXPECT_THAT(pki({"init"}), HasSubstr("pki issue agent"));
    EXPECT_THAT(pki({"issue", "agent", "--cluster", cluster_}), HasSubstr("c1.pem"));
  }
  [[nodiscard]] Finished halt(std::size_t from) const {
    return run_to_end({"/usr/bin/nsenter", "--net=/run/netns/" + netns_[from].name(), "--", zonequake(), "halt",
                       "--cluster", cluster_, "--reason", "checkout is slow"},
                      seconds(60));
  }
  // Starts the node's agent, as an argument of the command `argv` if there is one.
  void start_agent(std::size_t node, std::vector<std::string> argv = {}) {
    const std::string name = fmt::format("{}1", zone(node));
    argv.insert(argv.end(), {test::kAgent, "serve", "--node", name, "--netns", netns_[node].name(), "--listen",
                             address(node) + ":7667", "--identity", file("pki/agents/" + name + ".pem"), "--state-dir",
                             file(name)});
    agents_[node] = std::make_unique<Running>(argv);
    ASSERT_TRUE(agents_[node]->wait_for_output("listens on", seconds(30))) << agents_[node]->output();
  }
  void start_agents() {
    for (std::size_t i = 0; i < kNodes; ++i) start_agent(i);
  }
  // Returns the command of a run whose hook on c1 creates the file "off", and whose undo removes it.
  [[nodiscard]] std::vector<std::string> hook_run(const std::string& lasts, const std::string& then) const {
    const std::string hook = fmt::format(
        "[[hook]]\nname = 'power'\nrun = ['sh', '-c', 'touch {0}; {1}']\nundo = ['rm', '{0}']\ntimeout = '10m'\n",
        file("off"), then);
    const std::string experiment = fmt::format(R"(title = "Power"
phase = [{{ name = "baseline", lasts = "3s" }},
         {{ name = "off", lasts = "{}", fault = [{{ kind = "hook", hook = "power", nodes = "zone:c" }}] }},
         {{ name = "recovery", lasts = "40s", until = "steady" }}]
expect = [{{ id = "back", during = "recovery", eventually = "min(net.reachable) == 1", within = "35s" }}]
)",
                                               lasts);
    return on_first({"run", file("power.toml", experiment), "--allow=node_kills", "--cluster",
                     file("hooked.toml", test::read_file(cluster_) + hook), "--db", file("results.db")});
  }
  [[nodiscard]] bool await_hook(bool is_off) const {
    return eventually(seconds(60), [&] { return std::filesystem::exists(file("off")) == is_off; });
  }

  test::TempDir dir_;
  test::TestNetns core_;
  std::array<test::TestNetns, kNodes> netns_;
  std::string cluster_;
  std::array<std::unique_ptr<Running>, kNodes> agents_;
};

TEST_F(Tcp, AClusterIsCutOverItsOwnNetwork) {
  const Finished without = run_to_end(on_first({"agents", "doctor", "--cluster", cluster_}), seconds(60));
  EXPECT_EQ(without.exit_code, 2);
  EXPECT_THAT(without.out + without.err, HasSubstr("zonequake agents pki issue operator"));
  make_identities();
  start_agents();

  const std::string db = file("results.db");
  const Finished run = run_to_end(
      on_first({"run", file("e.toml", partition_experiment("7s")), "--cluster", cluster_, "--db", db}), seconds(120));
  EXPECT_EQ(run.exit_code, 0) << run.out << run.err;
  EXPECT_THAT(run.out, HasSubstr("none passed"));

  // An operator halts the run from another machine, which does not reach all nodes.
  Running second(on_first({"run", file("long.toml", partition_experiment("60s")), "--cluster", cluster_, "--db", db}));
  ASSERT_TRUE(second.wait_for_output("partition for", seconds(60))) << second.output();
  netns_[2].ip("route add unreachable " + address(1) + "/32");
  const Finished halted = halt(2);
  EXPECT_EQ(halted.exit_code, 2) << halted.out << halted.err;
  EXPECT_THAT(halted.err, ContainsRegex("b1: .*its faults expire by [0-9:]+ at the latest"));
  const Finished ended = second.wait(seconds(60));
  EXPECT_EQ(ended.exit_code, 3) << "aborted, as the operator wished: nothing was wrong with the run";
  EXPECT_THAT(second.output(), HasSubstr("checkout is slow"));
  EXPECT_THAT(value_of(value_of(Store::open_to_read(db)).run(2)).reason, Not(HasSubstr("packet counters")))
      << "no node is reported as lost";
  const Finished refused =
      run_to_end(on_first({"run", file("e.toml"), "--cluster", cluster_, "--db", db}), seconds(60));
  EXPECT_NE(refused.exit_code, 0);
  EXPECT_THAT(refused.out + refused.err, HasSubstr("zonequake halt --lift"));
  EXPECT_EQ(
      run_to_end(on_first({"halt", "--lift", "--cluster", cluster_, "--reason", "it is over"}), seconds(30)).exit_code,
      0);
}

// The controller is on a1, and its connections to b1 are cut like everything else.
TEST_F(Tcp, AClusterIsCutOffFromItsController) {
  make_identities();
  start_agents();
  const auto disconnected = [](const char* length) {
    return "control = \"disconnected\"\n" + partition_experiment(length);
  };
  // Every node checks a1's agent over the network that is cut.
  const std::string cluster = file(
      "watched.toml", test::read_file(cluster_) + "[[signal]]\nname = \"first\"\nkind = \"measurement\"\ntcp = \"" +
                          address(0) + ":7667\"\n");
  const std::string db = file("results.db");
  // These expectations need observations that b1 alone can make.
  const std::string inside = R"(
[[expect]]
id         = "lost-from-inside"
during     = "partition"
eventually = "max(first.value{node=b1}) == 0"
within     = "5s"
for        = "2s"

[[expect]]
id         = "cut-from-inside"
during     = "partition"
eventually = "max(net.reachable{from!=cut, to=cut}) == 0"
within     = "5s"

[[expect]]
id         = "back-from-inside"
during     = "recovery"
eventually = "min(first.value{node=b1}) == 1"
within     = "4s"
)";
  const Finished run = run_to_end(
      on_first({"run", file("e.toml", disconnected("8s") + inside), "--cluster", cluster, "--db", db}), seconds(120));
  EXPECT_EQ(run.exit_code, 0) << run.out << run.err;
  const auto events_of = [&](RunId id) {
    std::string events;
    const auto all = value_of(Store::open_to_read(db)).events(id);
    if (!all) return events;
    for (const EventRecord& event : *all) events += std::string(to_string(event.kind)) + ": " + event.text + "\n";
    return events;
  };
  const std::string events = events_of(1);
  EXPECT_THAT(events, HasSubstr("fault: disconnected from the controller as planned: b1"));
  EXPECT_THAT(events, Not(HasSubstr("exemption for"))) << "no packet crossed the partition";
  const Store store = value_of(Store::open_to_read(db));
  for (const Series& series : value_of(store.series(1))) {
    if (series.signal != "first.value" || series.labels.at("node") != "b1") continue;
    EXPECT_EQ(std::ranges::count(series.segments, std::optional(0.0), &Segment::value), 1)
        << "it was lost once, as b1 saw it";
  }

  // The partition makes b1 unreachable until its fault has ended, and `halt` reports that.
  Running second(on_first({"run", file("long.toml", disconnected("30s")), "--cluster", cluster_, "--db", db}));
  ASSERT_TRUE(eventually(seconds(60), [&] { return events_of(2).find("phase: partition") != std::string::npos; }))
      << second.output();
  const Finished halted = halt(0);
  EXPECT_EQ(halted.exit_code, 2) << halted.out;
  EXPECT_THAT(halted.err, HasSubstr("its faults expire within"));
  const Finished ended = second.wait(seconds(90));
  EXPECT_NE(ended.exit_code, 0);
  EXPECT_THAT(value_of(value_of(Store::open_to_read(db)).run(2)).reason, HasSubstr("after the others: b1"));
  EXPECT_EQ(
      run_to_end(on_first({"halt", "--lift", "--cluster", cluster_, "--reason", "it is over"}), seconds(30)).exit_code,
      0);
}

TEST_F(Tcp, AnAgentRejoinsAfterAHookAndOnlyANewBootIdProvesIt) {
  make_identities();
  start_agents();
  const std::string boot_id = file("boot_id", "00000000-0000-4000-8000-000000000000\n");
  const std::vector<std::string> after_boot{"/usr/bin/unshare",
                                            "--mount",
                                            "sh",
                                            "-c",
                                            R"(mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@")",
                                            boot_id};
  for (const bool boots : {false, true}) {
    Running run(hook_run("5s", "true"));
    ASSERT_TRUE(await_hook(true)) << run.output();
    agents_[2]->signal(SIGTERM);
    agents_[2]->wait(seconds(30));
    ASSERT_TRUE(await_hook(false)) << run.output();
    start_agent(2, boots ? after_boot : std::vector<std::string>{});
    run.wait(seconds(120));
    const RunRecord record = value_of(value_of(Store::open_to_read(file("results.db"))).run(boots ? 2 : 1));
    EXPECT_EQ(record.verdict, boots ? RunVerdict::kPassed : RunVerdict::kInconclusive) << run.output();
  }
}

TEST_F(Tcp, HaltWaitsForNoLoginNoDeadAgentAndNoHook) {
  make_identities();
  start_agents();
  Running run(hook_run("5m", "sleep 1000"));
  ASSERT_TRUE(await_hook(true)) << run.output();
  agents_[2]->signal(SIGSTOP);
  const std::string kubeconfig = file("kubeconfig", R"(current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://10.66.7.99:6443"}}]
users: [{name: u, user: {exec: {command: sleep, args: ["1000"]}}}]
)");
  const std::string system =
      fmt::format("[[system]]\nname = 'k'\nkind = 'kubernetes'\nnodes = 'all'\nkubeconfig = '{}'\n", kubeconfig);
  Running halting(on_first({"halt", "--cluster", file("kubernetes.toml", test::read_file(cluster_) + system)}));
  ASSERT_TRUE(await_hook(false)) << halting.output();
  EXPECT_THAT(halting.output(), testing::Not(HasSubstr("--lift"))) << "the undo began only when halt had ended";
  agents_[2]->signal(SIGCONT);
  EXPECT_EQ(halting.wait(seconds(40)).exit_code, 0) << halting.output();
  EXPECT_EQ(run.wait(seconds(60)).exit_code, 3) << run.output();
}

TEST_F(Tcp, HaltingANodeThatWasLostEndsTheRun) {
  make_identities();
  start_agents();
  const std::string cluster = test::read_file(cluster_);
  const std::size_t b = cluster.find("[[region.zone]]\nname = \"b\""),
                    c = cluster.find("[[region.zone]]\nname = \"c\"");
  // c1 joins zone b, which then keeps an agent.
  const std::string two_zones = cluster.substr(0, c) + cluster.substr(cluster.find("[[region.zone.node]]", c));
  const std::string only_b1 = cluster.substr(0, cluster.find("[[region.zone]]")) + cluster.substr(b, c - b);
  Running run(on_first({"run", file("e.toml", partition_experiment("5m", "max_churn = '50%'")), "--cluster",
                        file("two.toml", two_zones), "--db", file("results.db")}));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  agents_[1]->signal(SIGTERM);
  agents_[1]->wait(seconds(30));
  start_agent(1);
  cluster_ = file("b1.toml", only_b1);
  EXPECT_EQ(halt(2).exit_code, 0);
  EXPECT_EQ(run.wait(seconds(60)).exit_code, 3) << run.output();
}

TEST_F(Tcp, DoctorNamesThePortsThatAreBlocked) {
  make_identities();
  start_agents();
  const auto diagnosis = [&] {
    return run_to_end(on_first({"agents", "doctor", "--cluster", cluster_, "--json"}), seconds(60)).out;
  };
  EXPECT_THAT(diagnosis(),
              testing::AllOf(HasSubstr("blocked_ports"), testing::Not(ContainsRegex("cannot (reach|test)"))));
  for (const auto& [protocol, other] : {std::pair("udp", "tcp"), std::pair("tcp", "udp")}) {
    const std::string rules = fmt::format(
        "flush ruleset; add table inet t; add chain inet t in {{ type filter hook input priority 0; }}; add rule inet "
        "t in {} dport 5799 drop",
        protocol);
    ASSERT_EQ(
        run_to_end({"/usr/bin/nsenter", "--net=/run/netns/" + netns_[2].name(), "nft", rules}, seconds(10)).exit_code,
        0);
    const std::string found = lower_case(diagnosis());
    EXPECT_THAT(found, HasSubstr(fmt::format("{} by {} port 5799", address(2), protocol)));
    EXPECT_THAT(found, testing::Not(HasSubstr(fmt::format("{} port 5799", other))));
  }
}

}  // namespace
}  // namespace zq::e2e
