// Tests a simulated power loss: data that the node had sent but not delivered never arrives.
#include <poll.h>
#include <sys/stat.h>

#include "agent/api/process_codec.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

constexpr std::uint16_t kPort = 7100;

UniqueFd listen_on(const Node& node) {
  const SocketAddress local(node.v4(), kPort);
  return node.netns().run([&] {
    UniqueFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (::bind(fd.get(), local.get(), local.size) != 0 || ::listen(fd.get(), 1) != 0) {
      throw std::runtime_error("listen");
    }
    return fd;
  });
}

bool is_heard(const UniqueFd& connection, std::chrono::milliseconds within) {
  pollfd look{connection.get(), POLLIN, 0};
  return ::poll(&look, 1, static_cast<int>(within.count())) > 0;
}

// Two nodes that are cut off from each other at an instant, in which the first one loses its power.
class LossOfPower : public testing::Test {
 protected:
  void cut(MonoTime at, MonoTime killed_at, const std::string& cgroup, bool whole_node = false) {
    auto dies = fleet_.cut_request({1}, at, at + 1h);
    if (whole_node) *dies.add_processes() = to_wire(ProcessAction{ProcessVerb::kKill, "", "", at});
    *dies.add_processes() = to_wire(ProcessAction{ProcessVerb::kKill, "", cgroup, killed_at});
    const auto loaded = fleet_[0].load(dies);
    ASSERT_EQ(loaded.code(), kOk) << loaded.status.error_message();
    ASSERT_EQ(fleet_[1].load(fleet_.cut_request({0}, at, at + 1h)).code(), kOk);
  }
  // A shell on the first node, with the connection in descriptor 3.
  [[nodiscard]] std::vector<std::string> talking(const std::string& script) {
    return {"nsenter", "--net=/run/netns/" + fleet_[0].netns().name(), "bash", "-c",
            fmt::format("exec 3<>/dev/tcp/{}/{}; {}", fleet_[1].v4(), kPort, script)};
  }
  void expect_silence_after_the_heal(const UniqueFd& connection) {
    char said[65536];
    while (::read(connection.get(), said, sizeof said) > 0) {
    }
    for (const std::size_t node : {0U, 1U}) ASSERT_EQ(fleet_[node].heal(fleet_.run()).code(), kOk);
    Flow flow(fleet_[0], fleet_[1]);
    EXPECT_TRUE(flow.to_b(5s)) << "the network is whole again";
    EXPECT_FALSE(is_heard(connection, 3s)) << "TCP repeats itself after 0.2, 0.6, 1.4 ... s";
  }

  Fleet fleet_{2};
  const TestCgroup cgroup_;
  const TempDir dir_;
};

TEST_F(LossOfPower, EndsConnectionsWithoutAWordAlsoAfterTheHeal) {
  const UniqueFd listening = listen_on(fleet_[1]);
  Child talker(talking("while :; do echo line >&3; sleep 0.002; done"), dir_.path() + "/log");
  ASSERT_TRUE(is_heard(listening, 5s)) << talker.output();
  const UniqueFd connection(::accept4(listening.get(), nullptr, nullptr, SOCK_NONBLOCK));
  ASSERT_TRUE(is_heard(connection, 5s));
  cgroup_.add(talker.pid());
  fleet_.arm({.lease = 3s});
  const MonoTime at = mono_now() + 500ms;
  cut(at, at, cgroup_.name());
  EXPECT_EQ(talker.wait(), 128 + SIGKILL);
  expect_silence_after_the_heal(connection);
}

// The kernel goes on delivering what a process wrote before it closed the connection.
TEST_F(LossOfPower, EndsConnectionsThatNoProcessHasAnyMore) {
  const UniqueFd listening = listen_on(fleet_[1]);
  const std::string pipe = dir_.path() + "/pipe";
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  Child talker(
      talking("echo first >&3; read -r line <" + pipe + "; echo last >&3; exec 3>&-; echo closed; exec sleep 1000"),
      dir_.path() + "/log");
  ASSERT_TRUE(is_heard(listening, 5s)) << talker.output();
  const UniqueFd connection(::accept4(listening.get(), nullptr, nullptr, SOCK_NONBLOCK));
  ASSERT_TRUE(is_heard(connection, 5s));
  cgroup_.add(talker.pid());
  fleet_.arm({.lease = 3s});
  const MonoTime at = mono_now() + 500ms;
  cut(at, at + 2s, cgroup_.name());
  std::this_thread::sleep_until(at + 100ms);
  std::ofstream(pipe) << "now\n";
  EXPECT_EQ(talker.wait(), 128 + SIGKILL);
  EXPECT_EQ(talker.output(), "closed\n");
  expect_silence_after_the_heal(connection);
}

// A machine as a PID namespace of its own, with a daemon that is named, a container that it starts
// again whenever it dies, and a service that is none of the node's business.
TEST_F(LossOfPower, TakesContainersWithTheNodeAndNothingElse) {
  fleet_[0].start("", {"unshare", "--pid", "--fork", "--mount-proc", "--kill-child", "nsenter",
                       "--net=/run/netns/" + fleet_[0].netns().name(), "tini", "--"});
  const std::string first = read_file(fmt::format("/proc/{0}/task/{0}/children", fleet_[0].process().pid()));
  const auto on_machine = [&](const std::string& name, const std::string& script) {
    std::filesystem::create_directories(cgroup_.directory(name));
    return std::vector<std::string>{"nsenter",
                                    "--target",
                                    std::to_string(std::stoi(first)),
                                    "--pid",
                                    "--mount",
                                    "sh",
                                    "-c",
                                    fmt::format("echo 0 >{}/cgroup.procs; {}", cgroup_.directory(name), script)};
  };
  const std::string box(64, 'b');
  std::filesystem::create_directories(cgroup_.directory(box));
  Child daemon(on_machine("daemon", fmt::format("while :; do sh -c 'echo 0 >{}/cgroup.procs; "
                                                "echo starts; exec sleep 1002'; echo died; done",
                                                cgroup_.directory(box))),
               dir_.path() + "/daemon");
  Child unrelated(on_machine("unrelated", "exec sleep 1003"), dir_.path() + "/unrelated");
  const auto lives = [&](const std::string& name) {
    return value_of(ProcessCgroup::find(cgroup_.name() + "/" + name)).populated();
  };
  ASSERT_TRUE(wait_until([&] { return lives("unrelated") && lives(box); })) << daemon.output();
  fleet_.arm({.lease = 3s});
  const MonoTime at = mono_now() + 500ms;
  cut(at, at, cgroup_.name() + "/daemon", true);
  EXPECT_TRUE(wait_until([&] { return !lives("daemon") && !lives(box); }));
  EXPECT_TRUE(lives("unrelated"));
  EXPECT_EQ(daemon.output(), "starts\n") << "no process sees another die";
  const auto disarmed = fleet_[0].disarm(fleet_.run());
  EXPECT_THAT(disarmed.reply.dead(),
              testing::Contains(testing::AllOf(testing::HasSubstr("sleep 1002"), testing::HasSubstr(box))));
}

}  // namespace
}  // namespace zq::test
