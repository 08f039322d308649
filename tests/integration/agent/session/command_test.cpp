// Tests the agent's command line: its output, its errors and its exit codes.
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

TEST(Command, PrintsItsVersionAndHelp) {
  const auto version = run_agent({"--version"});
  EXPECT_EQ(version.code, 0);
  EXPECT_NE(version.output.find("zonequake-agent " ZQ_VERSION), std::string::npos);
  const auto help = run_agent({"--help"});
  EXPECT_EQ(help.code, 0);
  for (const auto* const word : {"serve", "check", "clean", "describe"}) {
    EXPECT_NE(help.output.find(word), std::string::npos) << word;
  }
}

TEST(Command, ChecksAConfiguration) {
  const TempDir dir;
  const std::string path = dir.path() + "/agent.toml";
  std::ofstream(path) << "[limits]\nlongest_fault = \"1m\"\n";
  const Finished right = run_agent({"check", "--config", path});
  EXPECT_EQ(right.code, 0) << right.output;
  std::ofstream(path, std::ios::app) << "longest = 1\n";
  const Finished wrong = run_agent({"check", "--config", path});
  EXPECT_EQ(wrong.code, 64);
  EXPECT_NE(wrong.output.find("agent.toml:3"), std::string::npos) << wrong.output;
  for (const char* refused_by_serve :
       {"listen = [\"nonsense\"]", "listen = [\"[::]:7667\"]\nidentity = \"/none.pem\""}) {
    std::ofstream(path) << refused_by_serve;
    EXPECT_EQ(run_agent({"check", "--config", path}).code, 64) << refused_by_serve;
  }
}

TEST(Command, RefusesBadArguments) {
  const TempDir dir;
  const std::string state = dir.path() + "/state";
  const auto serve = [&](const std::string& listen, const std::string& node = "n") {
    return run_agent({"serve", "--node", node, "--listen", listen, "--state-dir", state});
  };
  const std::vector<std::pair<Finished, std::string>> cases{
      {run_agent({}), "subcommand is required"},
      {run_agent({"fly"}), "subcommand is required"},
      {serve("unix:" + dir.path() + "/s", ""), "--node"},
      {serve("unix:relative"), "absolute"},
      {serve("unix:/" + std::string(200, 'x')), "longer"},
      {serve("nonsense"), "HOST:PORT"},
      {serve("127.0.0.1:notaport"), "not a port"},
      {serve("127.0.0.1:70000"), "not a port"},
      {serve("0.0.0.0:7000"), "TCP without a certificate"},
      {serve("127.0.0.1:7000"), "TCP without a certificate"},
      {serve("[fd66::1]:7000"), "TCP without a certificate"},
      {serve("unix:" + dir.path() + "/missing/too/agent.sock"), "cannot listen"},
      {run_agent({"serve", "--config", dir.path() + "/missing.toml"}), "missing.toml"},
      {run_agent({"serve", "--node", "n", "--listen", "unix:" + dir.path() + "/s", "--state-dir", state, "--netns",
                  "there-is-no-such-namespace"}),
       "there-is-no-such-namespace"},
      {run_agent({"describe", "--peer", "10.66.0.300"}), "10.66.0.300"},
  };
  for (const auto& [finished, word] : cases) {
    EXPECT_EQ(finished.code, 64) << finished.output;
    EXPECT_NE(finished.output.find(word), std::string::npos) << finished.output;
  }
}

TEST(Command, RefusesAnotherClock) {
  const TempDir dir;
  const auto finished =
      run_agent({"serve", "--node", "n", "--listen", "unix:" + dir.path() + "/s", "--state-dir", dir.path() + "/state"},
                {"unshare", "--time", "--fork", "--kill-child", "--monotonic", "1000"});
  EXPECT_EQ(finished.code, 64) << finished.output;
  EXPECT_NE(finished.output.find("time namespace"), std::string::npos) << finished.output;
}

TEST(Command, NamesTheNodeAfterItsHostAsClusterFilesDo) {
  const TempDir dir;
  const TestNetns netns;
  const Child agent(
      {"unshare", "--uts", "sh", "-c", "echo DB_01 >/proc/sys/kernel/hostname && exec \"$@\"", "sh", kAgent, "serve",
       "--listen", "unix:" + dir.path() + "/s", "--state-dir", dir.path() + "/state", "--netns", netns.name()},
      dir.path() + "/log");
  EXPECT_TRUE(wait_until([&] { return agent.output().find("node db-01: zonequake-agent") != std::string::npos; }))
      << agent.output();
}

TEST(Command, RefusesASecondAgentOnTheSameState) {
  Fleet fleet(1);
  const auto second = run_agent({"serve", "--node", "other", "--listen", "unix:" + fleet[0].socket() + "2",
                                 "--state-dir", fleet[0].state_dir(), "--netns", fleet[0].netns().name()});
  EXPECT_EQ(second.code, 64);
  EXPECT_NE(second.output.find("an agent is running"), std::string::npos) << second.output;
  EXPECT_EQ(run_agent({"clean", "--state-dir", fleet[0].state_dir(), "--netns", fleet[0].netns().name()}).code, 64);
  EXPECT_TRUE(fleet[0].describe().status.ok());
}

TEST(Command, RefusesASecondAgentOnTheSameSocket) {
  Fleet fleet(1);
  const TempDir other;
  const std::vector<std::string> serve{"serve",
                                       "--node",
                                       "other",
                                       "--listen",
                                       "unix:" + fleet[0].socket(),
                                       "--state-dir",
                                       other.path(),
                                       "--netns",
                                       fleet[0].netns().name()};
  const auto refused = [&] {
    const auto second = run_agent(serve);
    EXPECT_EQ(second.code, 64);
    EXPECT_NE(second.output.find(fleet[0].socket()), std::string::npos) << second.output;
    EXPECT_NE(second.output.find(fmt::format("process {} ", fleet[0].process().pid())), std::string::npos)
        << second.output;
  };
  refused();
  EXPECT_TRUE(fleet[0].describe().status.ok());
  fleet[0].process().signal(SIGSTOP);
  refused();
  fleet[0].process().signal(SIGCONT);
  EXPECT_TRUE(fleet[0].describe().status.ok());
  // The path that a killed agent leaves is taken over.
  fleet[0].process().signal(SIGKILL);
  (void)fleet[0].process().wait();
  ASSERT_TRUE(std::filesystem::exists(fleet[0].socket()));
  fleet[0].start();
}

TEST(Command, CleansAfterAnAgentThatDied) {
  Fleet fleet(2);
  fleet.arm();
  fleet.stop_heart(0);
  fleet[0].process().signal(SIGKILL);
  (void)fleet[0].process().wait();
  const std::vector<std::string> clean{"clean", "--state-dir", fleet[0].state_dir(), "--netns",
                                       fleet[0].netns().name()};
  const auto first = run_agent(clean);
  EXPECT_EQ(first.code, 0) << first.output;
  // With tcx the kernel removed the gate when the agent died.
  EXPECT_EQ(first.output.find("up0") == std::string::npos, has_tcx()) << first.output;
  const auto second = run_agent(clean);
  EXPECT_EQ(second.code, 0);
  EXPECT_EQ(second.output, "");
}

TEST(Command, CleansWithoutAStateDirectory) {
  const TwoNodes nodes;
  const GateConfig config = nodes.config();
  // What an agent leaves that dies where the kernel has no tcx.
  nodes.a.run([&] {
    const GateObject object = value_of(GateObject::load(config));
    auto socket = value_of(NetlinkSocket::open());
    ASSERT_TRUE(value_of(add_clsact(socket, config.uplinks.front())));
    for (const Hook& hook : hooks_of(config.uplinks)) {
      check(add_gate_filter(socket, hook, object.program_fd(hook.direction)));
    }
  });
  const auto cleaned = run_agent({"clean", "--state-dir", nodes.state.path() + "/gone", "--netns", nodes.a.name()});
  EXPECT_EQ(cleaned.code, 0) << cleaned.output;
  nodes.a.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    EXPECT_EQ(value_of(ingress_qdisc(socket, config.uplinks.front().index)), "") << cleaned.output;
  });
}

TEST(Command, DescribesTheNode) {
  // The module ifb, where it is one, creates two devices when it is loaded, unless the machine has options against
  // that.
  const auto lasting = [] { return std::filesystem::exists("/sys/module/ifb"); };
  const bool before = lasting();
  Fleet fleet(2);
  const auto finished = run_agent({"describe", "--netns", fleet[0].netns().name(), "--peer", fleet[1].v4()});
  EXPECT_EQ(finished.code, 0) << finished.output;
  EXPECT_NE(finished.output.find("uplink   up0"), std::string::npos) << finished.output;
  EXPECT_NE(finished.output.find("clock    kernel clock"), std::string::npos) << finished.output;
  EXPECT_EQ(lasting(), before) << "looking at a node leaves nothing";
}

}  // namespace
}  // namespace zq::test
