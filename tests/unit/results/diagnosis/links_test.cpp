#include "results/traffic/links.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace zq {
namespace {

ConnectionGroup sockets_to_b1(const std::string& owner, std::uint16_t port, const std::string& address = "10.66.0.2") {
  return {.node = "a1", .owner = owner, .address = address, .port = port, .peer_node = "b1"};
}

std::vector<std::string> outbound_link_names(const RecordedConnections& connections) {
  std::vector<std::string> names;
  for (const PartyLink& link : party_links(connections)) {
    if (!link.inbound) names.push_back(fmt::format("{}>{}:{}", link.party.owner, link.peer.owner, link.to.port));
  }
  return names;
}

TEST(PartyLinks, ASocketWithoutAnOwnerCountsOnlyForASoleUser) {
  RecordedConnections seen{.groups = {sockets_to_b1("", 80), sockets_to_b1("web", 80)}};
  EXPECT_THAT(outbound_link_names(seen), testing::ElementsAre("web>:80"));
  seen.groups.push_back(sockets_to_b1("cron", 80));
  EXPECT_THAT(outbound_link_names(seen), testing::ElementsAre(">:80", "cron>:80", "web>:80"));
}

TEST(PartyLinks, TheServicesClientsAreNotTakenForAProxyThatUsesTheSamePort) {
  const ConnectionGroup at_client{.node = "a1", .address = "10.66.0.1", .port = 80, .peer_node = "a1"};
  ConnectionGroup at_server = at_client;
  at_server.inbound = true;
  for (const ConnectionGroup& closed : {at_client, at_server}) {
    const RecordedConnections seen{.groups = {closed, sockets_to_b1("proxy", 80)},
                                   .listeners = {{.node = "a1", .owner = "proxy", .port = 80}},
                                   .entries = {{"shop", "10.66.0.1", 80, "a1"}}};
    EXPECT_THAT(outbound_link_names(seen), testing::ElementsAre(">proxy:80", "proxy>:80"));
  }
}

TEST(PartyLinks, APublishedPortLeadsToItsContainer) {
  const ConnectionGroup forwarded{.node = "b1",
                                  .address = "10.67.0.1",
                                  .port = 80,
                                  .peer_node = "b1",
                                  .dialed_address = "10.66.0.2",
                                  .dialed_port = 8080};
  const RecordedConnections seen{.groups = {sockets_to_b1("web", 8080), forwarded},
                                 .listeners = {{.node = "b1", .owner = "pod", .addresses = {"10.67.0.1"}, .port = 80}}};
  EXPECT_THAT(outbound_link_names(seen), testing::Contains("web>pod:8080"));
}

TEST(PartyLinks, ContainersOnOnePortDifferByAddress) {
  const RecordedConnections seen{.groups = {sockets_to_b1("web", 80), sockets_to_b1("web", 80, "10.67.0.1")},
                                 .listeners = {{.node = "b1", .owner = "host", .port = 80},
                                               {.node = "b1", .owner = "pod", .addresses = {"10.67.0.1"}, .port = 80}}};
  EXPECT_THAT(outbound_link_names(seen), testing::ElementsAre("web>host:80", "web>pod:80"));
}

TEST(PartyLinks, AConnectionThatOnlyItsServerSawIsFollowedAsAGuess) {
  const RecordedConnections seen{.groups = {{.node = "b1", .inbound = true, .port = 80, .peer_node = "a1"}},
                                 .listeners = {{.node = "b1", .owner = "app", .port = 80}}};
  const std::vector<PartyLink> links = party_links(seen);
  const Party proxy{"a1", "proxy"}, app{"b1", "app"};
  EXPECT_EQ(reached_parties(links, {proxy}).at(app).guesses, 1U);
  EXPECT_FALSE(reached_parties(links, {proxy}, {"a1"}).contains(app));
}

TEST(PartyLinks, AVirtualAddressLeadsToItsServers) {
  RecordedConnections seen{.groups = {sockets_to_b1("", 8000)},
                           .listeners = {{.node = "b1", .owner = "app", .port = 8000}},
                           .entries = {{"shop", "10.96.0.1", 80}}};
  EXPECT_TRUE(entry_parties(seen, "shop").empty());
  seen.groups[0].dialed_address = "10.96.0.1";
  seen.groups[0].dialed_port = 80;
  EXPECT_THAT(entry_parties(seen, "shop"), testing::ElementsAre(Party{"b1", "app"}));
}

}  // namespace
}  // namespace zq
