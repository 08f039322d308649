#include "controller/run/service_uses.h"

#include <gmock/gmock.h>

#include "controller/plan/scope_facts.h"
#include "controller/run/offline_plan.h"
#include "controller/survive/steps.h"
#include "controller/systems/files.h"
#include "results/verdict/scope/service_paths.h"

namespace zq {
namespace {

// On b1, `app` calls `pool` on c1, which calls a database. Beside them, a log shipper serves its metrics.
class ServiceUses : public testing::Test {
 protected:
  ServiceUses() {
    cluster_.externals.push_back({"balancer", {*IpPrefix::parse("10.77.0.5"), *IpPrefix::parse("10.77.0.6")}});
    seen_.listeners = {{.node = "b1", .owner = "app", .port = 8080},
                       {.node = "b1", .owner = "shipper", .port = 2020},
                       {.node = "c1", .owner = "pool", .port = 6432}};
    call("b1", "app", "10.66.3.1", 6432).peer_node = "c1";
    call("c1", "pool", "10.77.0.200", 5432);
    call("b1", "shipper", "10.77.0.100", 9200);
    call("b1", "shipper", "10.77.0.101", 2020).inbound = true;
  }
  ConnectionGroup& call(const char* node, const char* owner, const char* address, std::uint16_t port) {
    return seen_.groups.emplace_back(
        ConnectionGroup{.node = node, .owner = owner, .address = address, .port = port, .established = 1});
  }
  auto& count_packets(const char* address, std::uint64_t packets, std::uint64_t fingerprint = 2) {
    auto& peer = *counters_[1].add_unattributed()->add_undeclared_peers();
    const auto bytes = IpAddress::parse(address).value().bytes();
    peer.set_address(std::string(bytes.begin(), bytes.end()));
    peer.set_packets(packets);
    peer.add_sent(fingerprint);
    peer.add_received(fingerprint ^ 1U);
    return peer;
  }
  std::set<std::string> used_behind(const char* entry, const char* node = "") {
    seen_.entries = {{cluster_.services.at(0).name, entry, 8080, node}};
    const Plan plan = plan_offline(survive_steps(cluster_, {}).value().at(0).experiment, cluster_, {}).value().plan;
    std::set<std::string> addresses;
    others_.clear();
    for (const UsedAddress& use : used_by_services(cluster_, plan, {seen_, placement_, counters_}))
      (use.is_needed ? addresses : others_).insert(use.address.to_string());
    return addresses;
  }

  Cluster cluster_ = load_cluster(shipped_files("clusters").at("shop")).value();
  RecordedConnections seen_;
  std::optional<PodPlacement> placement_;
  std::map<NodeId, zonequake::EvidenceReply> counters_;
  std::set<std::string> others_;
  const std::set<std::string> database_{"10.77.0.200"};
};

TEST_F(ServiceUses, FollowTheRequestsButNotOtherPrograms) { EXPECT_EQ(used_behind("10.66.2.1", "b1"), database_); }

TEST_F(ServiceUses, ABalancerThatGetsFewerPacketsThanRequestsIsBypassed) {
  seen_.entries = {{cluster_.services.at(0).name, "10.77.0.5", 80}};
  const Plan plan = plan_offline(survive_steps(cluster_, {}).value().at(0).experiment, cluster_, {}).value().plan;
  const Node* const client = cluster_.find_node(plan.services.at(0).clients.at(0).node);
  const auto is_bypassed = [&] {
    const ServicePaths paths{.entries = count_entry_traffic(cluster_, plan, {seen_, placement_, counters_})};
    return assess_service_paths(scope_facts(cluster_, plan, placement_, paths))
        .findings.has(FindingEffect::kInconclusive);
  };
  EXPECT_FALSE(is_bypassed()) << "before the faults";
  zonequake::GateCounter& counter = *counters_[static_cast<NodeId>(client - cluster_.nodes.data())].add_counters();
  counter.set_group(*groups_by_address(plan).find(*IpAddress::parse("10.77.0.5")));
  counter.set_direction(static_cast<zonequake::FlowDirection>(Direction::kEgress));
  counter.set_passed_packets(40);
  EXPECT_TRUE(is_bypassed());
  counter.set_passed_packets(4000);
  EXPECT_FALSE(is_bypassed());
}

TEST_F(ServiceUses, NameWhatTheRequestsMayNeedUnseen) {
  call("b1", "app", "10.77.0.1", 8080).inbound = true;  // a customer
  call("c1", "pool", "10.77.0.2", 6432).inbound = true;
  call("c1", "pod 7", "10.77.0.3", 5432);
  seen_.groups.push_back({.node = "b1", .address = "10.77.0.4", .port = 443, .closed = 1});  // before the run
  count_packets("10.77.0.5", 10);
  count_packets("10.77.0.6", 90'000, /*fingerprint=*/1ULL << 63U);  // of short messages
  count_packets("10.77.0.7", 10, /*fingerprint=*/3);                // a caller
  EXPECT_EQ(used_behind("10.66.2.1", "b1"), database_);
  EXPECT_THAT(others_, testing::ElementsAre("10.77.0.100", "10.77.0.2", "10.77.0.4", "10.77.0.5", "10.77.0.6"));
}

TEST_F(ServiceUses, TakeTheNameServersOfTheNodesForThoseBehindALocalCache) {
  const std::set<IpAddress> known{*IpAddress::parse("10.77.0.53")};
  NameServers servers{{}, {}, known};
  seen_.listeners.push_back({.node = "b1", .owner = "cache", .addresses = {"127.0.0.1"}, .port = 53});
  EXPECT_FALSE(assume_name_servers(cluster_, seen_.listeners, servers));
  seen_.listeners.push_back({.node = "a1", .owner = "named", .port = 53});
  EXPECT_TRUE(assume_name_servers(cluster_, seen_.listeners, servers));
  EXPECT_THAT(servers[1], testing::Contains(*IpAddress::parse("10.66.1.1")));
  EXPECT_EQ(servers[2], known);
}

TEST_F(ServiceUses, BeginAtTheServersThatABalancerCalls) {
  EXPECT_TRUE(used_behind("10.77.0.5").empty()) << "the first sample is no reason to suspect all";
  call("b1", "app", "10.77.0.6", 8080).inbound = true;
  EXPECT_EQ(used_behind("10.77.0.5"), database_);
}

TEST_F(ServiceUses, BeginAtTheBusyServersOrElseAtAllIfTheBalancerIsInvisible) {
  counters_[1];
  EXPECT_THAT(used_behind("10.77.0.5"), testing::ElementsAre("10.77.0.100", "10.77.0.200"));
  ConnectionGroup& customers = call("b1", "app", "10.88.0.1", 8080);
  customers.inbound = true;
  customers.received = 5000;
  EXPECT_EQ(used_behind("10.77.0.5"), database_);
}

TEST_F(ServiceUses, IncludeThoseOfTheTestedPodsHoweverTheAgentNamesThem) {
  std::vector<PodPlacement::Pod>& pods = placement_.emplace().hosts.emplace_back("b1", "b", 1U).pods;
  pods = {{.name_space = "shop", .name = "worker", .is_app = true, .socket_owner = "pod 1"},
          {.name_space = "other", .name = "worker", .socket_owner = "pod 2"},
          {.name_space = "shop", .name = "mailer", .is_app = true, .socket_owner = "pod 3"}};
  pods[2].addresses = {*IpAddress::parse("10.98.2.4")};
  call("b1", "pod 1", "10.77.0.1", 443);
  call("b1", "pod 2", "10.77.0.2", 443);
  call("b1", "container 10.98.2.4", "10.77.0.3", 443);
  call("b1", "container 10.98.2.5", "10.77.0.4", 443);
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::ElementsAre("10.77.0.1", "10.77.0.200", "10.77.0.3"));
}

TEST_F(ServiceUses, FollowTheBusyConsumersOfABroker) {
  for (const char* const program : {"worker", "exporter"}) {
    for (const char* const node : {"a1", "c1"}) {
      ConnectionGroup& queue = call(node, program, "10.66.3.1", 6432);
      queue.peer_node = "c1";
      queue.program = program;
      queue.received = program == std::string("worker") ? 100 : 20;
    }
  }
  call("c1", "worker", "10.77.0.1", 5432);
  call("c1", "exporter", "10.77.0.2", 8086);
  ConnectionGroup& customer = call("a1", "frontend", "10.66.2.1", 8080);
  customer.peer_node = "b1";
  customer.received = 5000;
  call("a1", "frontend", "10.77.0.3", 5432);
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::ElementsAre("10.77.0.1", "10.77.0.200"));
}

TEST_F(ServiceUses, FollowABusyProgramWithAUnixSocketOnTheirHosts) {
  int host = 0;
  for (const auto& [node, owner, has_socket, calls] : {std::tuple("b1", "pooler", true, 5000U),
                                                       {"b1", "monitor", true, 500U},
                                                       {"b1", "mirror", false, 5000U},
                                                       {"a1", "batch", true, 5000U}}) {
    if (has_socket) seen_.listeners.push_back({.node = node, .owner = owner, .kind = SocketKind::kUnix});
    ConnectionGroup& group = call(node, owner, fmt::format("10.77.0.{}", ++host).c_str(), 6379);
    group.program = owner;
    group.opened = calls;
  }
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::ElementsAre("10.77.0.1", "10.77.0.200"));
}

TEST_F(ServiceUses, IncludeASingleCallUnlessItIsKnownToBeOfAnotherProgram) {
  seen_.groups.push_back({.node = "b1", .address = "10.77.0.9", .port = 7000, .closed = 1, .opened = 1});
  for (const char* const owner : {"app", ""}) {
    seen_.groups.back().owner = owner;
    EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::ElementsAre("10.77.0.200", "10.77.0.9")) << owner;
  }
  seen_.groups.back().owner = "cron.service";
  seen_.groups.back().opened = 1000;
  count_packets("10.77.0.9", 10'000);
  EXPECT_EQ(used_behind("10.66.2.1", "b1"), database_);
}

TEST_F(ServiceUses, IncludeABusyConnectionWithoutAnOwnerUnlessOnlyPodsServeOnItsNode) {
  call("b1", "", "10.77.0.9", 443).received = 100;
  count_packets("10.77.0.9", 1000);
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::Contains("10.77.0.9"));
  seen_.listeners[0].owner = "pod 1";
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::IsEmpty());
}

TEST_F(ServiceUses, IncludeABusyServerThatNoSocketShowed) {
  count_packets("10.77.0.100", 90'000);
  count_packets("10.77.0.1", 1000);
  count_packets("10.77.0.2", 50);
  count_packets("10.77.0.4", 90'000).clear_received();
  count_packets("10.77.0.3", 90'000, /*fingerprint=*/3);  // a caller
  EXPECT_THAT(used_behind("10.66.2.1", "b1"), testing::ElementsAre("10.77.0.1", "10.77.0.200"));
}

}  // namespace
}  // namespace zq
