// Tests which connections of a node are silenced in a simulated power loss, and which are not.
#include "agent/processes/connections.h"

#include "agent/processes/control.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/support/capabilities.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr std::uint16_t kReaderPort = 7200;

// A connection that one end has closed before the other has read anything: the kernel has to deliver the rest.
class ClosedEarly {
 public:
  ClosedEarly(const TestNetns& from, const TestNetns& to, const std::string& address) {
    const SocketAddress there(address, kReaderPort);
    const UniqueFd listening = to.run([&] {
      UniqueFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
      if (::bind(fd.get(), there.get(), there.size) != 0 || ::listen(fd.get(), 1) != 0) {
        throw std::runtime_error("listen");
      }
      return fd;
    });
    const UniqueFd closed = from.run([&] {
      UniqueFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
      if (::connect(fd.get(), there.get(), there.size) != 0) throw std::runtime_error("connect");
      return fd;
    });
    reader_.reset(::accept4(listening.get(), nullptr, nullptr, SOCK_CLOEXEC));
    const std::string some(65536, 'x');
    for (ssize_t bytes = 0; bytes >= 0; bytes = ::send(closed.get(), some.data(), some.size(), MSG_DONTWAIT)) {
      sent_ += static_cast<std::size_t>(bytes);
    }
  }

  // Returns whether the reader gets all data and the end of the stream.
  [[nodiscard]] bool is_delivered() const {
    const timeval time_limit{10, 0};
    (void)::setsockopt(reader_.get(), SOL_SOCKET, SO_RCVTIMEO, &time_limit, sizeof time_limit);
    std::string some(65536, 0);
    std::size_t read = 0;
    for (;;) {
      const ssize_t bytes = ::recv(reader_.get(), some.data(), some.size(), 0);
      if (bytes <= 0) return bytes == 0 && read == sent_;
      read += static_cast<std::size_t>(bytes);
    }
  }

 private:
  UniqueFd reader_;
  std::size_t sent_ = 0;
};

TEST(Connections, OfUndeclaredPeersAreDeliveredAlsoWhenOrphaned) {
  const TwoNodes nodes;
  const TestNetns undeclared_peer;
  connect_veth(nodes.a, "side0", undeclared_peer, "up0");
  add_address(nodes.a, "side0", "10.67.0.1/24");
  add_address(undeclared_peer, "up0", "10.67.0.2/24");
  const ClosedEarly to_node(nodes.a, nodes.b, TwoNodes::kB4);
  const ClosedEarly to_undeclared_peer(nodes.a, undeclared_peer, "10.67.0.2");
  NodeAddresses addresses;
  addresses.set(prefix(TwoNodes::kA4), false);
  addresses.set(prefix(TwoNodes::kB4), true);
  const Status silenced = nodes.a.run([&] { return silence_connections({}, addresses); });
  EXPECT_TRUE(to_undeclared_peer.is_delivered());
  EXPECT_EQ(silenced.has_value(), can_end_orphans()) << error_of(silenced);
  EXPECT_EQ(to_node.is_delivered(), !can_end_orphans());
}

// systemd holds the listening sockets of services that it starts on demand.
TEST(Connections, OfListenersThatOthersHaveTooStayAsTheyAre) {
  const TestNetns netns;
  const UniqueFd listening = netns.run([] { return UniqueFd(::socket(AF_INET, SOCK_STREAM, 0)); });
  ASSERT_EQ(::listen(listening.get(), 1), 0);
  const TempDir dir;
  const Child service({"sleep", "1000"}, dir.path() + "/log");
  check(netns.run([&] { return silence_connections({service.pid()}, {}); }));
  linger option{};
  socklen_t size = sizeof option;
  ASSERT_EQ(::getsockopt(listening.get(), SOL_SOCKET, SO_LINGER, &option, &size), 0);
  EXPECT_EQ(option.l_onoff, 0) << "whatever is accepted later would end with a reset";
}

TEST(Connections, ThatCannotBeSilencedMakeALossOfPowerFail) {
  const TempDir dir;
  const TestCgroup cgroup;
  Child foreign({"setpriv", "--reuid=65534", "--clear-groups", "sleep", "1000"}, dir.path() + "/log");
  cgroup.add(foreign.pid());
  ASSERT_TRUE(
      wait_until([&] { return read_file(fmt::format("/proc/{}/cmdline", foreign.pid())).starts_with("sleep"); }));
  const TestNetns netns;
  const auto result = netns.run([&] {
    give_up(CAP_SYS_PTRACE);  // needed to inspect processes of other users
    ProcessControl control(dir.path(), kAgent);
    check(control.schedule({{ProcessVerb::kKill, "", cgroup.name(), mono_now()}},
                           [](MonoTime) { return std::make_shared<const NodeAddresses>(); }));
    EXPECT_TRUE(wait_until([&] { return control.results()[0].done != MonoTime{}; }));
    return control.results()[0];
  });
  EXPECT_THAT(result.error, testing::HasSubstr("the power loss could not be simulated"));
  EXPECT_EQ(foreign.wait(), 128 + SIGKILL);
}

}  // namespace
}  // namespace zq::test
