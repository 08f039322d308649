// Faults that select packets by their size on the wire, with and without segmentation offload.
#include <netinet/tcp.h>
#include <netinet/udp.h>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

class PacketSize : public testing::TestWithParam<Family> {
 protected:
  static constexpr std::uint16_t kLimit = 1200;
  static constexpr std::uint16_t kServerPort = 7000;

  void SetUp() override { ASSERT_TRUE(value_of(gate_.renew_lease(60s))); }

  void drop_large(Direction direction) {
    const Nanos now = since_boot();
    FaultSegment segment{.window = {now, now + 60s}};
    segment.scope.larger_than = kLimit;
    check(gate_.load({{{direction, 1, {segment}}}, {}}));
  }

  static int ip_header() { return std::string_view(GetParam().name) == "IPv4" ? 20 : 40; }

  // Sends that much as one unit of datagrams of `each` bytes, or as one datagram if `each` is 0.
  // Returns how many arrive ahead of a small one that follows.
  static int count_arrivals(const UdpSocket& from, const UdpSocket& to, const char* address, int bytes, int each = 0) {
    EXPECT_EQ(::setsockopt(from.fd(), SOL_UDP, UDP_SEGMENT, &each, sizeof each), 0);
    EXPECT_EQ(from.send(address, kServerPort, std::string(static_cast<std::size_t>(bytes), 'x')), 0);
    EXPECT_EQ(from.send(address, kServerPort, "end"), 0);
    int arrived = 0;
    bool ended = false;
    EXPECT_TRUE(wait_until([&] {
      to.drain([&](std::string_view text) {
        ended = ended || text == "end";
        if (text != "end") ++arrived;
      });
      return ended;
    }));
    return arrived;
  }

  // Sends 8 kB from a to b over TCP in IP packets of that size. Returns whether all of it arrives
  // before the gate drops anything.
  bool streams(const char* address, int headers, int packet_size) {
    const SocketAddress server(address, next_port_++);
    const auto open_on = [&](const TestNetns& node) {
      return node.run([&] { return UniqueFd(::socket(server.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0)); });
    };
    const UniqueFd listener = open_on(nodes_.b), client = open_on(nodes_.a);
    const int segment = packet_size - headers - 20;  // TCP's options take their room from it
    EXPECT_EQ(::setsockopt(client.get(), SOL_TCP, TCP_MAXSEG, &segment, sizeof segment), 0);
    EXPECT_EQ(::bind(listener.get(), server.get(), server.size), 0);
    EXPECT_EQ(::listen(listener.get(), 1), 0);
    EXPECT_EQ(::connect(client.get(), server.get(), server.size), 0) << "the handshake is small";
    const UniqueFd accepted(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    std::string data(8000, 'x');
    EXPECT_EQ(::send(client.get(), data.data(), data.size(), 0), 8000);
    ssize_t received = 0;
    EXPECT_TRUE(wait_until([&] {
      received += std::max<ssize_t>(0, ::recv(accepted.get(), data.data(), data.size(), MSG_DONTWAIT));
      return received == 8000 || evidence(gate_, kEgress, 1).dropped_packets > 0;
    }));
    return received == 8000;
  }

  TwoNodes nodes_;
  Gate gate_ = nodes_.attach();
  std::uint16_t next_port_ = kServerPort;
};

TEST_P(PacketSize, IsExactToTheByteAtEitherHook) {
  const UdpSocket a(nodes_.a, GetParam().a, kServerPort), b(nodes_.b, GetParam().b, kServerPort);
  const int fits = kLimit - ip_header() - 8;
  for (const Direction direction : {kEgress, kIngress}) {
    drop_large(direction);
    const auto arrivals = [&](int bytes, int each) {
      return direction == kEgress ? count_arrivals(a, b, GetParam().b, bytes, each)
                                  : count_arrivals(b, a, GetParam().a, bytes, each);
    };
    EXPECT_EQ(arrivals(fits, 0), 1);
    EXPECT_EQ(arrivals(fits + 1, 0), 0);
    EXPECT_EQ(arrivals(10 * fits, fits), 10) << "a large unit of small packets";
    EXPECT_EQ(arrivals(10 * (fits + 1), fits + 1), 0);
    // The veth devices of Linux 5.10 split units of UDP before they arrive.
    const std::uint64_t drops = evidence(gate_, direction, 1).dropped_packets;
    EXPECT_TRUE(drops == 2 || (direction == kIngress && drops == 11)) << drops;
  }
}

TEST_P(PacketSize, FragmentsCountByThemselves) {
  const UdpSocket a(nodes_.a, GetParam().a, kServerPort), b(nodes_.b, GetParam().b, kServerPort);
  drop_large(kEgress);
  EXPECT_EQ(count_arrivals(a, b, GetParam().b, 2000), 0);
  EXPECT_EQ(evidence(gate_, kEgress, 1).dropped_packets, 1U) << "the second fragment is small";
}

TEST_P(PacketSize, TcpUnitsHaveTheSizeOfTheirSegments) {
  drop_large(kEgress);
  EXPECT_TRUE(streams(GetParam().b, ip_header(), kLimit));
  EXPECT_FALSE(streams(GetParam().b, ip_header(), kLimit + 1));
  const WindowEvidence proof = evidence(gate_, kEgress, 1);
  EXPECT_GT(proof.dropped_bytes / proof.dropped_packets, 1500U) << "TCP sent no units";
}

TEST_P(PacketSize, TheHeadersOfATunnelCount) {
  for (const auto& [node, own, other] :
       {std::tuple(&nodes_.a, "10.67.0.1/24", GetParam().b), std::tuple(&nodes_.b, "10.67.0.2/24", GetParam().a)}) {
    node->ip(fmt::format("link add vx0 up type vxlan id 42 remote {} dstport 4789", other));
    add_address(*node, "vx0", own);
  }
  drop_large(kEgress);
  const int headers = ip_header() + 8 + 8 + 14 + 20;  // UDP, VXLAN, Ethernet, IPv4
  EXPECT_TRUE(streams("10.67.0.2", headers, kLimit));
  EXPECT_FALSE(streams("10.67.0.2", headers, kLimit + 1));
}

INSTANTIATE_TEST_SUITE_P(Both, PacketSize, testing::ValuesIn(kFamilies),
                         [](const auto& family) { return std::string(family.param.name); });

}  // namespace
}  // namespace zq::test
