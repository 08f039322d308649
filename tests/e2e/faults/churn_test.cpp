// Nodes come and go during a partition, with real agents and gates.
#include <gmock/gmock.h>
#include <signal.h>

#include "agent/os/file.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e::churn {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

void enlarge_zone_b(std::string& cluster) {
  cluster.insert(cluster.find("  { name = \"b2\""), R"(
{ name = "b3", roles = ["agent"], addresses = ["10.66.2.3"] },
{ name = "b4", roles = ["agent"], addresses = ["10.66.2.4"] },
)");
  cluster.insert(cluster.find("name = \"b\""), "subnets = ['10.66.2.0/24', 'fd66:2::/64']\n");
  cluster = "system_folders = ['.']\n" + cluster +
            "[[system]]\nname = 'roster'\nkind = 'roster'\nnodes = 'all'\nendpoint = '{ip}:1'\n";
}

// Runs in a new network namespace, and connects it to the bridge in the namespace $1.
constexpr const char* kJoin = R"(set -e
ip link add eth0 type veth peer name joiner netns $1
ip -n $1 link set joiner up master br0
ip address add 10.66.2.99/24 dev eth0
ip link set eth0 up
ip route add default via 10.66.2.254
echo connected
exec sleep infinity)";

bool pings(const std::string& netns, const std::string& address) {
  return run_to_end({"/usr/bin/nsenter", "--net=" + netns, "ping", "-c1", "-W0.3", address}, seconds(20)).exit_code ==
         0;
}

TEST(Churn, TheOtherSideKeepsUpThePartition) {
  const Workspace work("bare-3x2.toml", enlarge_zone_b);
  (void)work.file("roster.toml", value_of(zq::read_file(source_dir() + "/tests/support/systems/roster.toml")));
  (void)work.file("members.json", R"(["a1"])");
  // The agents fail in a phase of their own, so that the test need not guess when the partition has been observed.
  std::string experiment = partition_experiment("7s", "max_churn = '50%'");
  experiment.insert(experiment.find("name  = \"recovery\""), R"(name = "churn"
lasts = "12s"
fault = [{ kind = "partition", between = ["cut", "!cut"] }]
[[phase]]
)");
  Running run(work.run_command(work.file("e.toml", experiment), {"--keep", "--orphan", "5s"}));
  ASSERT_TRUE(run.wait_for_output("churn for", seconds(120))) << run.output();
  const pid_t stalled = work.agent_pid("b3");
  for (const auto& [node, signal] : {std::pair{"b2", SIGKILL}, {"b3", SIGSTOP}, {"b4", SIGTERM}}) {
    const pid_t agent = work.agent_pid(node);
    ASSERT_GT(agent, 0);
    ::kill(agent, signal);
  }
  Running joiner({"/usr/bin/unshare", "--net", "sh", "-c", kJoin, "sh", work.netns("zone-b")});
  ASSERT_TRUE(joiner.wait_for_output("connected", seconds(20))) << joiner.output();
  (void)work.file("members.json", R"(["a1", ["b9", "10.66.2.99"]])");

  const std::string a1 = "/run/netns/" + work.netns("a1");
  const std::pair<std::string, std::string> without_agent[] = {
      {"/run/netns/" + work.netns("b2"), "10.66.2.2"}, {fmt::format("/proc/{}/ns/net", joiner.pid()), "10.66.2.99"}};
  // Four rounds outlast the dead agent's lease.
  for (int round = 0; round < 4; ++round) {
    for (const auto& [netns, address] : without_agent) {
      EXPECT_FALSE(pings(netns, "10.66.1.1")) << address;
      EXPECT_FALSE(pings(a1, address)) << address;
    }
  }
  const Finished done = run.wait(seconds(120));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  for (const auto& node : without_agent) EXPECT_TRUE(eventually(seconds(10), [&] { return pings(a1, node.second); }));

  const std::string page = work.file("report.html", "");
  run_to_end({zonequake(), "report", "1", "--db", work.db(), "--output", page}, seconds(60));
  const Finished json = run_to_end({zonequake(), "show", "1", "--db", work.db(), "--json"}, seconds(60));
  for (const std::string& text : {done.out, json.out, value_of(zq::read_file(page))}) {
    for (const char* note : {"without b2", "without b3", "without b4", "b9 joined"})
      EXPECT_TRUE(text.find(note) != std::string::npos) << note << " in " << text.substr(0, 100);
  }

  // The stalled agent got neither a heal nor a disarm.
  const auto udp_sockets = [&] {
    return run_to_end({"/bin/ip", "netns", "exec", work.netns("b3"), "ss", "-Hlun"}, seconds(20)).out;
  };
  EXPECT_THAT(udp_sockets(), HasSubstr("UNCONN")) << "the socket of its path probes";
  ::kill(stalled, SIGCONT);
  EXPECT_TRUE(eventually(seconds(30), [&] { return udp_sockets().empty(); }));
}

}  // namespace
}  // namespace zq::e2e::churn
