#include "controller/platforms/compose/sandbox/firewall.h"

#include <absl/cleanup/cleanup.h>

#include <fstream>

#include "agent/base/text.h"
#include "tests/support/cgroup.h"
#include "tests/support/sockets.h"

namespace zq::compose {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The copy is 10.9.0.2. The other namespace has the machine (10.9.0.1), another container (10.9.0.3) and the outside.
class FirewallOfACopy : public testing::Test {
 protected:
  void SetUp() override {
    test::connect_veth(copy_, "eth0", rest_, "eth0");
    for (const char* const address : {"10.9.0.2/24", "fd09::2/64"}) test::add_address(copy_, "eth0", address);
    for (const char* const address :
         {"10.9.0.1/24", "10.9.0.3/24", "fd09::3/64", "203.0.113.10/32", "203.0.113.11/32", "2001:db8::10/128"})
      test::add_address(rest_, "eth0", address);
    copy_.ip("route add default via 10.9.0.1");
    copy_.ip("-6 route add default via fd09::3");
    server_ = test::listening_socket(rest_, "::", kPort);
    const IpAddress machine = IpAddress::parse("10.9.0.1").value();
    // Nothing keeps the result, as after `kill -9`.
    (void)test::value_of(Firewall::attach(cgroup_.name(), {.subnets = {prefix("10.9.0.0/24"), prefix("fd09::/64")},
                                                           .machine = {machine},
                                                           .ports = {{machine, kPublishedPort, false}}}));
  }

  static IpPrefix prefix(const char* text) { return IpPrefix::parse(text).value(); }
  [[nodiscard]] Firewall firewall() const { return test::value_of(Firewall::open(cgroup_.name())); }
  [[nodiscard]] std::vector<std::string> blocked() const {
    std::vector<std::string> texts;
    for (const BlockedCall& call : firewall().blocked_calls()) texts.push_back(call.to_string());
    return texts;
  }

  // A socket stays in the cgroup in which it was created. A container's is below that of its copy.
  template <class Create>
  auto in_container(Create create) const -> decltype(create()) {
    const std::string own = test::value_of(cgroup2_mount()) + cgroup_of(::getpid()) + "/cgroup.procs";
    const absl::Cleanup leave = [&] { std::ofstream(own) << ::getpid(); };
    cgroup_.add(::getpid(), "container");
    return create();
  }
  [[nodiscard]] test::UdpSocket udp_socket(std::uint16_t port = 0) const {
    return in_container([&] { return test::UdpSocket(copy_, "10.9.0.2", port); });
  }
  // Returns 0 or errno.
  [[nodiscard]] int call(const std::string& address, std::uint16_t port = kPort) const {
    const test::SocketAddress to(address, port);
    const UniqueFd socket(
        in_container([&] { return copy_.run([&] { return ::socket(to.get()->sa_family, SOCK_STREAM, 0); }); }));
    return ::connect(socket.get(), to.get(), to.size) == 0 ? 0 : errno;
  }
  [[nodiscard]] bool server_was_called() const {
    pollfd waiting{server_.get(), POLLIN, 0};
    return ::poll(&waiting, 1, 0) != 0;
  }

  // Delivers a DNS response in which the name is an alias of a host with the IPv4 address.
  void answer(const std::string& name, const char* address) const {
    using namespace std::string_literals;
    std::string message = "\0\1\x81\x80\0\1\0\2\0\0\0\0"s;
    for (const std::string_view label : split(name, '.'))
      message += static_cast<char>(label.size()) + std::string(label);
    message += "\0\0\1\0\1"s + "\xc0\x0c\0\5\0\1\0\0\0\1\0\5\3lb1\0"s + "\3lb1\0\0\1\0\1\0\0\0\1\0\4"s;
    for (const std::uint8_t byte : IpAddress::parse(address)->v4_bytes()) message += static_cast<char>(byte);
    const test::UdpSocket resolver = udp_socket(kResolverPort);
    ASSERT_EQ(test::UdpSocket(rest_, "10.9.0.3", 53).send("10.9.0.2", kResolverPort, message), 0);
    ASSERT_TRUE(resolver.receive());
  }

  static constexpr std::uint16_t kPort = 5432, kPublishedPort = 8080, kResolverPort = 4000;
  test::TestNetns copy_, rest_;
  test::TestCgroup cgroup_;
  UniqueFd server_;
};

TEST_F(FirewallOfACopy, RefusesCallsToTheOutsideAndToTheMachine) {
  for (const char* const address : {"203.0.113.10", "::ffff:203.0.113.11", "2001:db8::10", "10.9.0.1"})
    EXPECT_EQ(call(address), ECONNREFUSED) << address;
  EXPECT_FALSE(server_was_called());
  EXPECT_THAT(blocked(), ElementsAre("10.9.0.1:5432 (this machine)", "[2001:db8::10]:5432", "203.0.113.10:5432",
                                     "203.0.113.11:5432"));
  EXPECT_TRUE(test::connecting_socket(copy_, "203.0.113.10", kPort))
      << "other processes in its network are not affected";
  EXPECT_TRUE(test::wait_until([&] { return server_was_called(); }));
}

TEST_F(FirewallOfACopy, LetsItCallItselfAndItsPublishedPorts) {
  const UniqueFd own = test::listening_socket(copy_, "::", kPort);
  const UniqueFd published = test::listening_socket(rest_, "::", kPublishedPort);
  for (const char* const address : {"10.9.0.3", "fd09::3", "127.0.0.1", "0.0.0.0", "::1"})
    EXPECT_EQ(call(address), 0) << address;
  EXPECT_EQ(call("10.9.0.1", kPublishedPort), 0);
  EXPECT_THAT(blocked(), IsEmpty());
  EXPECT_EQ(call("203.0.113.10", kPublishedPort), ECONNREFUSED);
}

TEST_F(FirewallOfACopy, LetsItAnswerTheOutside) {
  const UniqueFd listener = in_container([&] { return test::listening_socket(copy_, "10.9.0.2", kPort); });
  EXPECT_TRUE(test::connecting_socket(rest_, "10.9.0.2", kPort));
  const test::UdpSocket server = udp_socket(kPort), caller(rest_, "203.0.113.10", kPort);
  ASSERT_EQ(caller.send("10.9.0.2", kPort), 0);
  ASSERT_TRUE(server.receive());
  EXPECT_EQ(server.send("203.0.113.10", kPort), 0);
  EXPECT_TRUE(caller.receive());
  EXPECT_THAT(blocked(), IsEmpty());
}

TEST_F(FirewallOfACopy, TreatsDatagramsAsAClosedPortDoes) {
  const test::UdpSocket sender = udp_socket(), receiver(rest_, "0.0.0.0", kPort);
  EXPECT_EQ(sender.send("203.0.113.10", kPort, "out"), 0);
  EXPECT_EQ(sender.send("10.9.0.3", kPort, "in"), 0);
  const test::SocketAddress outside("203.0.113.11", kPort);
  EXPECT_EQ(::connect(sender.fd(), outside.get(), outside.size), 0) << "programs find their own address like this";
  EXPECT_LT(::send(sender.fd(), "out", 3, 0), 0);
  std::vector<std::string> received;
  EXPECT_TRUE(test::wait_until(
      [&] { return receiver.drain([&](std::string_view text) { received.emplace_back(text); }) > 0; }));
  EXPECT_THAT(received, ElementsAre("in"));
  EXPECT_THAT(blocked(), ElementsAre("203.0.113.10:5432", "203.0.113.11:5432"));
}

TEST_F(FirewallOfACopy, AllowsOnlyTheDeclaredAddresses) {
  test::check(firewall().allow(prefix("203.0.113.10")));
  test::check(firewall().allow(prefix("10.9.0.0/16")));
  EXPECT_EQ(call("203.0.113.10"), 0);
  EXPECT_EQ(call("10.9.0.1"), 0);
  EXPECT_EQ(call("203.0.113.11"), ECONNREFUSED);
}

TEST_F(FirewallOfACopy, NamesABlockedHostAsTheProgramDid) {
  answer("API.Example.com", "203.0.113.10");
  EXPECT_EQ(call("203.0.113.10"), ECONNREFUSED);
  EXPECT_THAT(blocked(), ElementsAre("api.example.com:5432"));
}

TEST_F(FirewallOfACopy, FollowsADeclaredNameToEachAddress) {
  test::check(firewall().allow(std::string("db.example.com")));
  answer("db.example.com.test", "203.0.113.11");
  EXPECT_EQ(call("203.0.113.11"), ECONNREFUSED);
  for (const char* const address : {"203.0.113.10", "203.0.113.11"}) {
    answer("DB.example.com", address);
    answer("neighbour.example.com", address);
    EXPECT_EQ(call(address), 0) << address;
  }
}

TEST_F(FirewallOfACopy, IsFoundOnlyOnItsCgroup) {
  const test::TestCgroup other;
  EXPECT_EQ(Firewall::open(other.name()).error().code, ErrorCode::kNotFound);
}

}  // namespace
}  // namespace zq::compose
