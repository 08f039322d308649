#include "agent/connections/grouping.h"

#include <gmock/gmock.h>
#include <netinet/in.h>

namespace zq {
namespace {

// The node is 10.66.0.1, and has the container "web" at 10.90.0.2.
class GroupedConnections : public testing::Test {
 protected:
  using State = KernelSocket::State;
  static constexpr std::size_t kOnHost = 0, kInContainer = 1;

  GroupedConnections() {
    traffic_.ephemeral = {32'768, 60'999};
    traffic_.namespaces.push_back({.addresses = {ip("10.66.0.1")}});
    traffic_.namespaces.push_back({.is_container = true, .addresses = {ip("10.90.0.2")}, .owner = {.name = "web"}});
  }
  static IpAddress ip(const char* text) { return IpAddress::parse(text).value(); }
  static Flow tcp(const char* own, std::uint16_t own_port, const char* peer = "::", std::uint16_t peer_port = 0) {
    return {{ip(own), own_port}, {ip(peer), peer_port}, IPPROTO_TCP};
  }
  OwnedSocket& add(std::size_t netns, const char* owner, const Flow& flow, State state = State::kEstablished) {
    const OwnedSocket owned{.socket = {.flow = flow, .state = state}, .owner = {.name = owner}};
    return traffic_.namespaces[netns].sockets.emplace_back(owned);
  }
  void translate(const Flow& of_client, const Flow& of_server) {
    const auto end_of = [](const Flow& flow) {
      return TranslatedConnection::End{flow.first.address, flow.second.address, flow.first.port, flow.second.port};
    };
    traffic_.translated.push_back({.connection = {IPPROTO_TCP, end_of(of_client), end_of(of_server)}});
  }
  // Returns each group as "OWNER>ADDRESS:PORT" or, if inbound, with "<".
  std::vector<std::string> groups(std::size_t most_rows = 10) {
    sample_ = group_connections(traffic_, most_rows);
    std::vector<std::string> all;
    for (const auto& row : sample_.groups()) {
      all.push_back(fmt::format("{}{}{}:{}", row.owner(), row.inbound() ? '<' : '>', row.address(), row.port()));
    }
    return all;
  }

  NodeTraffic traffic_;
  zonequake::NodeConnections sample_;
};

TEST_F(GroupedConnections, NeedNatForContainersAndForAllButLocalDns) {
  EXPECT_TRUE(may_need_nat(traffic_));
  traffic_.namespaces.pop_back();
  translate(tcp("127.0.0.1", 40'000, "127.0.0.11", 53), tcp("127.0.0.11", 41'000, "127.0.0.1", 40'000));
  EXPECT_FALSE(may_need_nat(traffic_));
  translate(tcp("10.66.0.1", 40'000, "10.96.0.10", 53), tcp("10.66.0.2", 53, "10.66.0.1", 40'000));
  EXPECT_TRUE(may_need_nat(traffic_));
}

TEST_F(GroupedConnections, DropsAfterMasqueradingCountForTheContainersSocket) {
  const Flow dialed = tcp("10.90.0.2", 40'000, "10.96.0.1", 80);
  add(kInContainer, "web", dialed, State::kConnecting);
  translate(dialed, tcp("10.66.0.2", 8080, "10.66.0.1", 1234));
  traffic_.outgoing.push_back(
      {.seen = {.flow = tcp("10.66.0.1", 1234, "10.66.0.2", 8080), .dropped = 3, .opens = true}});
  ASSERT_THAT(groups(), testing::ElementsAre("web>10.66.0.2:8080"));
  EXPECT_EQ(sample_.groups(0).dialed_address(), "10.96.0.1");
  EXPECT_EQ(sample_.groups(0).connecting(), 1U);
  EXPECT_EQ(sample_.groups(0).attempts(), 3U);
}

TEST_F(GroupedConnections, BriefOnesCountOnceForTheirSenderIfTheyWereAccepted) {
  const auto send = [&](const char* owner, const Flow& flow, bool connected = true) {
    traffic_.outgoing.push_back({.seen = {.flow = flow, .connected = connected}, .owner = {.name = owner}});
  };
  add(kOnHost, "", tcp("10.66.0.1", 40'000, "10.77.0.1", 443), State::kClosed).is_new = true;
  send("shop.service", tcp("10.66.0.1", 40'000, "10.77.0.1", 443));
  send("cron.service", tcp("10.66.0.1", 40'001, "10.77.0.2", 443));
  send("cron.service", tcp("10.66.0.1", 40'002, "10.77.0.3", 443), /*connected=*/false);
  translate(tcp("10.90.0.2", 40'000, "10.77.0.4", 443), tcp("10.77.0.4", 443, "10.66.0.1", 1234));
  traffic_.translated.back().is_new = true;
  send("an ended job", tcp("10.66.0.1", 1234, "10.77.0.4", 443));
  EXPECT_THAT(groups(), testing::UnorderedElementsAre("shop.service>10.77.0.1:443", "cron.service>10.77.0.2:443",
                                                      "web>10.77.0.4:443"));
  for (const auto& group : sample_.groups()) EXPECT_EQ(std::pair(group.opened(), group.closed()), std::pair(1U, 1U));
}

TEST_F(GroupedConnections, APublishedPortLeadsToItsContainer) {
  const Flow accepted = tcp("10.90.0.2", 8080, "10.90.0.1", 50'000);
  add(kInContainer, "web", tcp("::", 8080), State::kListening);
  add(kInContainer, "web", accepted).socket.queued = 10;
  translate(tcp("10.66.0.2", 40'000, "10.66.0.1", 80), accepted);
  ASSERT_THAT(groups(), testing::ElementsAre(">10.90.0.2:8080", "web<10.66.0.2:8080"));
  EXPECT_TRUE(sample_.groups(0).is_local());
  EXPECT_THAT(sample_.listeners(0).addresses(), testing::ElementsAre("10.90.0.2"));
  EXPECT_EQ(sample_.listeners(0).unread(), 1U);
}

TEST_F(GroupedConnections, EachNamespaceHasItsOwnLoopbackAndPorts) {
  add(kOnHost, "proxy", tcp("::", 40'000), State::kListening);
  add(kInContainer, "web", tcp("127.0.0.1", 40'000, "127.0.0.1", 6432));
  EXPECT_THAT(groups(), testing::ElementsAre("web>10.90.0.2:6432"));
}

TEST_F(GroupedConnections, ClosedSocketsStayUnlessTheyAreOnTheAgentsPort) {
  add(kOnHost, "zonequake", tcp("::", 7667), State::kListening).owner.is_agent = true;
  add(kOnHost, "", tcp("10.66.0.1", 7667, "10.66.0.2", 40'000), State::kClosed);
  add(kOnHost, "", tcp("10.66.0.1", 80, "10.66.0.2", 40'000), State::kClosed);
  add(kOnHost, "", tcp("10.66.0.1", 40'000, "10.66.0.2", 9000), State::kClosed);
  EXPECT_THAT(groups(), testing::ElementsAre(">10.66.0.2:9000", "<10.66.0.2:80"));
  EXPECT_EQ(sample_.listeners_size(), 0);
}

TEST_F(GroupedConnections, UnixSocketsCountOnlyBetweenOwners) {
  add(kOnHost, "php", {}, State::kListening).socket.path = "/run/php.sock";
  for (const char* owner : {"php", "proxy"}) add(kOnHost, owner, {}).socket.path = "/run/php.sock";
  EXPECT_THAT(groups(), testing::ElementsAre("proxy>/run/php.sock:0"));
}

TEST_F(GroupedConnections, AnIdleUnixListenerCountsIfItsOwnerCallsOtherHosts) {
  for (const char* owner : {"pooler", "udev"}) add(kOnHost, owner, {}, State::kListening).socket.path = owner;
  add(kOnHost, "pooler", tcp("10.66.0.1", 40'000, "10.66.0.2", 5432));
  groups();
  ASSERT_EQ(sample_.listeners_size(), 1);
  EXPECT_EQ(sample_.listeners(0).owner(), "pooler");
}

TEST_F(GroupedConnections, TheLimitKeepsThoseInTrouble) {
  for (std::uint16_t port = 1; port <= 50; ++port) {
    add(kOnHost, "busy", tcp("10.66.0.1", 40'000, "10.66.0.2", port)).socket.sent = 1000;
  }
  add(kOnHost, "stuck", tcp("10.66.0.1", 40'001, "10.66.0.3", 5432)).socket.is_stalled = true;
  EXPECT_THAT(groups(1), testing::ElementsAre("stuck>10.66.0.3:5432"));
  EXPECT_EQ(sample_.omitted(), 50U);
}

}  // namespace
}  // namespace zq
