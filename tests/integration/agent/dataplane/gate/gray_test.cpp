// Gray failures: some connections are cut off completely, and all others are untouched.
#include <map>

#include "agent/base/flow.h"
#include "tests/support/sockets.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr std::uint32_t kSeed = 7;
constexpr std::uint16_t kFirstClient = 20'000;
constexpr std::uint16_t kClients = 120;
constexpr std::uint16_t kServer = 7000;

class Gray : public testing::TestWithParam<Family> {
 protected:
  Gray() {
    for (std::uint16_t i = 0; i < kClients; ++i) {
      clients_.emplace_back(nodes_.a, GetParam().a, static_cast<std::uint16_t>(kFirstClient + i));
    }
  }
  void SetUp() override {
    ASSERT_TRUE(value_of(gate_.renew_lease(60s)));
    // The nodes know each other from now on: few packets wait for an unknown neighbour.
    ASSERT_EQ(clients_[0].send(GetParam().b, kServer), 0);
    ASSERT_TRUE(server_.receive());
  }

  // Loads the impairment in both directions at the only gate.
  void load(const Impairment& impairment, Nanos from = since_boot()) {
    const FaultSegment segment{.window = {from, since_boot() + 60s}, .treatment = Treatment::kImpair};
    check(gate_.load({{{kEgress, 1, {segment}}, {kIngress, 1, {segment}}}, {impairment}}));
  }
  void load(double share, Nanos from = since_boot()) {
    Impairment impairment;
    impairment.gray = share;
    load(impairment, from);
  }

  [[nodiscard]] bool taken(std::uint16_t client, double share) const {
    const auto at = [](const char* text) { return value_of(IpAddress::parse(text)); };
    const auto port = static_cast<std::uint16_t>(kFirstClient + client);
    const Flow flow{{at(GetParam().a), port}, {at(GetParam().b), kServer}, IPPROTO_UDP};
    return is_gray(flow_number(flow, kSeed), share);
  }
  [[nodiscard]] std::uint64_t count_taken(double share) const {
    std::uint64_t count = 0;
    for (std::uint16_t i = 0; i < kClients; ++i) count += taken(i, share) ? 1U : 0U;
    return count;
  }

  // Every client sends a datagram and every one is sent one; expects exactly those of taken connections
  // to be missing, in both directions.
  void expect_taken(double share, std::size_t size = 1) {
    const std::uint64_t spared = kClients - count_taken(share);
    const std::string text(size, 'x');
    for (const UdpSocket& client : clients_) ASSERT_EQ(client.send(GetParam().b, kServer, text), 0);
    std::size_t arrived = 0;
    wait_until([&] { return (arrived += server_.drain()) >= spared; });
    for (std::uint16_t i = 0; i < kClients; ++i) {
      ASSERT_EQ(server_.send(GetParam().a, static_cast<std::uint16_t>(kFirstClient + i), text), 0);
    }
    std::map<std::uint16_t, std::size_t> answers;
    wait_until([&] {
      std::size_t all = 0;
      for (std::uint16_t i = 0; i < kClients; ++i) all += answers[i] += clients_[i].drain();
      return all >= spared;
    });
    arrived += server_.drain();
    EXPECT_EQ(arrived, spared);
    for (std::uint16_t i = 0; i < kClients; ++i) {
      EXPECT_EQ(answers[i], taken(i, share) ? 0U : 1U) << "client " << i;
    }
  }

  [[nodiscard]] static GateConfig config(const TwoNodes& nodes) {
    GateConfig config = nodes.config();
    config.flow_seed = kSeed;
    return config;
  }

  TwoNodes nodes_;
  Gate gate_ = nodes_.attach(config(nodes_));
  std::vector<UdpSocket> clients_;
  UdpSocket server_{nodes_.b, GetParam().b, kServer};
};

TEST_P(Gray, TakesTheSameConnectionsAllTheTimeAndBothWays) {
  load(0.3);
  const std::uint64_t taken = count_taken(0.3);
  ASSERT_GT(taken, kClients / 5);
  ASSERT_LT(taken, kClients / 2);
  for (int i = 0; i < 3; ++i) expect_taken(0.3);
  for (const Direction direction : {kEgress, kIngress}) {
    const WindowEvidence proof = evidence(gate_, direction, 1);
    EXPECT_EQ(proof.gray_packets, 3 * taken);
    EXPECT_EQ(proof.gray_connections, taken);
    EXPECT_EQ(proof.spared_connections, kClients - taken);
    EXPECT_EQ(proof.lost_packets, 0U) << "no loss was requested";
    EXPECT_EQ(counter(gate_, direction, 1).lost_packets, 3 * taken);
  }
  load(0.6);
  expect_taken(0.6);
  EXPECT_EQ(evidence(gate_, kEgress, 1).gray_connections, count_taken(0.6)) << "counted anew";
  check(gate_.load({}));
  expect_taken(0);
}

TEST_P(Gray, TakesOneOpenConnectionToEachServerWhateverItsShare) {
  // The second port is above every client's, so its number does not show which end is the server.
  for (const std::uint16_t port : {kServer, std::uint16_t{65'000}}) {
    check(gate_.load({}));
    const UniqueFd server = listening_socket(nodes_.b, GetParam().b, port);
    const UniqueFd other = listening_socket(nodes_.b, GetParam().b, kServer + 1);
    const auto connect = [&](const UniqueFd& to) { return TcpConnection(nodes_.a, to); };
    const TcpConnection first = connect(server), second = connect(server), single = connect(other);
    const Nanos from = since_boot();
    load(1e-9, from);
    const TcpConnection later = connect(server);
    EXPECT_TRUE(later.carries());
    EXPECT_FALSE(first.carries(100ms));
    EXPECT_TRUE(second.carries());
    EXPECT_FALSE(single.carries(100ms));
    EXPECT_TRUE(connect(other).carries()) << "a client can replace it";
    EXPECT_FALSE(first.carries(100ms));
    EXPECT_EQ(evidence(gate_, kEgress, 1).gray_connections, 2U);

    const UniqueFd unused = listening_socket(nodes_.b, GetParam().b, kServer + 2);
    const TcpConnection only_later = connect(unused);
    load(1e-9, from);
    EXPECT_TRUE(only_later.carries()) << "a new end of the fault takes no further connection";
    EXPECT_TRUE(second.carries());
    EXPECT_FALSE(first.carries(100ms));
  }
}

TEST_P(Gray, ADatagramInFragmentsIsOfOneConnection) {
  load(0.3);
  expect_taken(0.3, 4000);
}

TEST_P(Gray, WhatIsSparedMeetsWhatElseIsRequested) {
  Impairment impairment;
  impairment.gray = 0.3;
  impairment.loss = {LossModel::Kind::kRandom, {1}};
  load(impairment);
  for (const UdpSocket& client : clients_) ASSERT_EQ(client.send(GetParam().b, kServer), 0);
  const WindowEvidence proof = evidence(gate_, kEgress, 1);
  EXPECT_EQ(proof.gray_packets, count_taken(0.3));
  EXPECT_EQ(proof.lost_packets, kClients - count_taken(0.3));
}

INSTANTIATE_TEST_SUITE_P(Both, Gray, testing::ValuesIn(kFamilies),
                         [](const auto& family) { return std::string(family.param.name); });

}  // namespace
}  // namespace zq::test
