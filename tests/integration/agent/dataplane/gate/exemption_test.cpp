// Tests that an exemption matches only the server's port, and not a client whose ephemeral port is the same.
#include <poll.h>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr std::uint16_t kService = 40'001;  // exempt; also a port that a client may get for its own
constexpr std::uint16_t kOther = 2181;

GateExemption exempt(std::uint8_t protocol, std::uint16_t port) {
  GateExemption exemption;
  exemption.protocol = protocol;
  exemption.port = port;
  return exemption;
}

UniqueFd bound_socket(const TestNetns& netns, const SocketAddress& own) {
  return netns.run([&] {
    UniqueFd fd(::socket(own.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int enabled = 1;
    (void)::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
    const timeval wait{1, 0};
    (void)::setsockopt(fd.get(), SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
    if (!fd || ::bind(fd.get(), own.get(), own.size) != 0) throw std::runtime_error("bind");
    return fd;
  });
}

// A TCP service on a port of a node.
class Service {
 public:
  Service(const TestNetns& netns, const char* address, std::uint16_t port)
      : address_(address, port), listener_(bound_socket(netns, address_)) {
    if (::listen(listener_.get(), 8) != 0) throw std::runtime_error("listen");
  }
  [[nodiscard]] const SocketAddress& address() const { return address_; }
  [[nodiscard]] UniqueFd accept() const { return UniqueFd(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)); }

 private:
  SocketAddress address_;
  UniqueFd listener_;
};

// A connection to a service; not open when the service cannot be reached.
struct Connection {
  UniqueFd client, server;

  Connection(const TestNetns& netns, const char* own, std::uint16_t port, const Service& service)
      : client(bound_socket(netns, SocketAddress(own, port))) {
    const SocketAddress& to = service.address();
    if (::connect(client.get(), to.get(), to.size) == 0) server = service.accept();
  }
  [[nodiscard]] bool open() const { return static_cast<bool>(server); }
  // Returns whether data gets through in both directions (`blocked`: in neither).
  [[nodiscard]] bool carries() const { return passes(client, server) && passes(server, client); }
  [[nodiscard]] bool blocked() const { return !passes(client, server) && !passes(server, client); }

 private:
  static bool passes(const UniqueFd& from, const UniqueFd& to) {
    char byte = 'x';
    if (::send(from.get(), &byte, 1, MSG_NOSIGNAL) != 1) return false;
    pollfd polled{to.get(), POLLIN, 0};
    return ::poll(&polled, 1, 700) == 1 && ::recv(to.get(), &byte, 1, 0) == 1;
  }
};

class Exemptions : public testing::TestWithParam<Family> {
 protected:
  // The gate is on node a.
  Gate attach(const std::vector<GateExemption>& exemptions) {
    GateConfig config = nodes_.config();
    config.exempt = exemptions;
    Gate gate = nodes_.attach(config);
    EXPECT_TRUE(value_of(gate.renew_lease(60s)));
    return gate;
  }

  const char* a_ = GetParam().a;
  const char* b_ = GetParam().b;
  TwoNodes nodes_;
};

TEST_P(Exemptions, ATcpConnectionIsReportedByItsServerAlsoWhenItIsOlderThanTheFault) {
  Gate gate = attach({exempt(IPPROTO_TCP, kService), exempt(IPPROTO_TCP, 22)});
  const Service exempted_at_a(nodes_.a, a_, kService), exempted_at_b(nodes_.b, b_, kService);
  const Service other_at_a(nodes_.a, a_, kOther), other_at_b(nodes_.b, b_, kOther);
  // The clients' ports are as high as the service's, so that the numbers do not tell them apart.
  const Connection to_b(nodes_.a, a_, 50'000, exempted_at_b);
  const Connection to_a(nodes_.b, b_, 50'000, exempted_at_a);
  ASSERT_TRUE(to_a.carries() && to_b.carries());
  check(gate.load(cut(1)));
  EXPECT_TRUE(to_b.carries());
  EXPECT_TRUE(to_a.carries());
  EXPECT_TRUE(Connection(nodes_.a, a_, 50'001, exempted_at_b).open()) << "a new one";
  EXPECT_TRUE(Connection(nodes_.b, b_, 50'001, exempted_at_a).open());
  EXPECT_FALSE(Connection(nodes_.a, a_, 50'002, other_at_b).open());
  EXPECT_FALSE(Connection(nodes_.b, b_, 50'002, other_at_a).open());
  const auto exempted = value_of(gate.exempted());
  ASSERT_EQ(exempted.size(), 2U);
  EXPECT_GE(exempted[0].packets, 8U);
  EXPECT_GE(exempted[0].bytes, 54 * exempted[0].packets);
  EXPECT_EQ(exempted[1].packets, 0U) << "the other one was not used";
}

TEST_P(Exemptions, ATcpClientOnTheSamePortIsNoException) {
  Gate gate = attach({exempt(IPPROTO_TCP, kService)});
  const Service at_a(nodes_.a, a_, kOther), at_b(nodes_.b, b_, kOther);
  const Service high_at_b(nodes_.b, b_, 45'000);
  const Connection to_b(nodes_.a, a_, kService, at_b), to_a(nodes_.b, b_, kService, at_a);
  const Connection to_high(nodes_.a, a_, kService, high_at_b);
  ASSERT_TRUE(to_a.carries() && to_b.carries() && to_high.carries());
  check(gate.load(cut(1)));
  EXPECT_TRUE(to_b.blocked()) << "older than the fault";
  EXPECT_TRUE(to_a.blocked());
  EXPECT_TRUE(to_high.blocked()) << "a service on a port that a client might have";
  const Service another(nodes_.b, b_, 2182);
  EXPECT_FALSE(Connection(nodes_.a, a_, kService, another).open()) << "begun in the fault";
  EXPECT_EQ(value_of(gate.exempted())[0].packets, 0U);
}

// The node itself has no sockets of its containers' connections.
TEST(ExemptionsOfContainers, AreReportedByTheKindOfPort) {
  const TwoNodes nodes;
  const TestNetns container;
  connect_veth(nodes.a, "down0", container, "up0");
  add_address(nodes.a, "down0", "10.67.0.1/24");
  add_address(container, "up0", "10.67.0.2/24");
  container.ip("route add default via 10.67.0.1");
  nodes.b.ip("route add 10.67.0.0/24 via 10.66.0.1");
  nodes.a.run([] { shell("sysctl -q -w net.ipv4.ip_forward=1"); });
  GateConfig config = nodes.config();
  config.exempt = {exempt(IPPROTO_TCP, kService)};
  Gate gate = nodes.attach(config);
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  const Service exempted(nodes.b, TwoNodes::kB4, kService), other(nodes.b, TwoNodes::kB4, kOther);
  const Connection meant(container, "10.67.0.2", 50'000, exempted);
  const Connection by_probability(container, "10.67.0.2", kService, other);
  ASSERT_TRUE(meant.carries() && by_probability.carries());
  check(gate.load(cut(1)));
  EXPECT_TRUE(meant.carries());
  EXPECT_TRUE(by_probability.blocked());
}

TEST_P(Exemptions, ADatagramIsExemptWhenItAsksOrAnswers) {
  Gate gate = attach({exempt(IPPROTO_UDP, 5405), exempt(IPPROTO_UDP, kService)});
  check(gate.load(cut(1)));
  const auto crosses = [](const UdpSocket& from, const UdpSocket& to, const char* address, std::uint16_t port) {
    EXPECT_EQ(from.send(address, port), 0);
    return to.receive(100ms);
  };
  const UdpSocket service(nodes_.b, b_, 5405), other(nodes_.b, b_, 7000);
  const UdpSocket client(nodes_.a, a_, 50'000), fixed(nodes_.a, a_, 6000);
  EXPECT_TRUE(crosses(service, client, a_, 50'000)) << "the client's port is not a server's";
  EXPECT_TRUE(crosses(client, service, b_, 5405));
  EXPECT_FALSE(crosses(service, fixed, a_, 6000)) << "either could be the one that serves";
  EXPECT_TRUE(crosses(fixed, service, b_, 5405));
  EXPECT_TRUE(crosses(service, fixed, a_, 6000)) << "the request came first";
  const UdpSocket same(nodes_.a, a_, 5405), random(nodes_.a, a_, kService);
  EXPECT_TRUE(crosses(same, service, b_, 5405)) << "both ends serve";
  EXPECT_FALSE(crosses(same, other, b_, 7000));
  EXPECT_FALSE(crosses(random, other, b_, 7000));
  EXPECT_FALSE(crosses(other, random, a_, kService)) << "an answer to a client's own port";
  const auto exempted = value_of(gate.exempted());
  EXPECT_EQ(exempted[0].packets, 5U);
  EXPECT_EQ(exempted[1].packets, 0U);
}

TEST_P(Exemptions, ADatagramInFragmentsIsExemptAsAWhole) {
  Gate gate = attach({exempt(IPPROTO_UDP, 5405)});
  check(gate.load(cut(1)));
  const UdpSocket client(nodes_.a, a_, 50'000), service(nodes_.b, b_, 5405);
  const std::string large(4000, 'x');  // three fragments in either family
  ASSERT_EQ(client.send(b_, 5405, large), 0);
  EXPECT_TRUE(service.receive());
  ASSERT_EQ(service.send(a_, 50'000, large), 0);
  EXPECT_TRUE(client.receive());
  EXPECT_EQ(value_of(gate.exempted())[0].packets, 6U);
}

INSTANTIATE_TEST_SUITE_P(Both, Exemptions, testing::ValuesIn(kFamilies),
                         [](const auto& family) { return std::string(family.param.name); });

}  // namespace
}  // namespace zq::test
