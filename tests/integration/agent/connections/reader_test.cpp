// Real agents report the connections of real sockets.
#include "agent/connections/owners.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/cgroup.h"
#include "tests/support/sockets.h"

namespace zq::test {
namespace {

using zonequake::ConnectionsRequest;
using zonequake::NodeConnections;

Answer<zonequake::ConnectionsReply> call_connections(Node& node, ConnectionsRequest::Step step,
                                                     const zonequake::RunRef& run = {}) {
  ConnectionsRequest request;
  *request.mutable_run() = run;
  request.set_step(step);
  request.set_most_rows(100);
  return node.call(&zonequake::Agent::Stub::ReadConnections, request);
}

NodeConnections last_sample(const Answer<zonequake::ConnectionsReply>& answer) {
  if (answer.reply.samples().empty()) throw std::runtime_error("no sample: " + answer.status.error_message());
  return *answer.reply.samples().rbegin();
}

NodeConnections::Group outbound_to(const NodeConnections& sample, std::uint32_t port) {
  for (const NodeConnections::Group& group : sample.groups()) {
    if (group.port() == port && !group.inbound()) return group;
  }
  throw std::runtime_error(fmt::format("no group for port {} in {}", port, sample.DebugString()));
}

TEST(SampledConnections, HaveOwnersAndQueuesWithoutARun) {
  Fleet fleet(2);
  const UniqueFd listener = listening_socket(fleet[1].netns(), "::", 5432);
  const UniqueFd client = connecting_socket(fleet[0].netns(), "::ffff:" + fleet[1].v4(), 5432);
  const TestCgroup cgroup;
  const auto server = hold_sockets(fleet[1].netns(), {listener.get()});
  const auto app = hold_sockets(fleet[0].netns(), {client.get()});
  cgroup.add(app->pid(), "orders.service");

  const NodeConnections of_client = last_sample(call_connections(fleet[0], ConnectionsRequest::WATCH));
  EXPECT_THAT(of_client.missing(), testing::IsEmpty());
  const NodeConnections::Group group = outbound_to(of_client, 5432);
  EXPECT_EQ(group.owner(), "orders.service");
  EXPECT_EQ(group.program(), "sleep");
  EXPECT_EQ(group.address(), fleet[1].v4());
  EXPECT_EQ(group.established(), 1U);
  EXPECT_EQ(group.opened() + group.stalled() + group.awaiting(), 0U);

  const NodeConnections of_server = last_sample(call_connections(fleet[1], ConnectionsRequest::WATCH));
  ASSERT_EQ(of_server.listeners_size(), 1);
  EXPECT_EQ(of_server.listeners(0).owner(), "sleep");
  EXPECT_EQ(of_server.listeners(0).queued(), 1U);
  ASSERT_EQ(of_server.groups_size(), 1);
  EXPECT_TRUE(of_server.groups(0).inbound());
}

TEST(SampledConnections, FollowAContainerThroughNatWithTheChartsPrivileges) {
  Fleet fleet(2);
  const TestNetns& host = fleet[0].netns();
  const TestNetns pod;
  connect_veth(host, "pod0", pod, "eth0");
  add_address(host, "pod0", "10.90.0.1/24");
  add_address(pod, "eth0", "10.90.0.2/24");
  pod.ip("route add default via 10.90.0.1");
  host.ip("route add default via " + fleet[1].v4());
  fleet[1].netns().ip("route add 10.90.0.0/24 via " + fleet[0].v4());
  host.run([] {
    shell("sysctl -qw net.ipv4.ip_forward=1");
    shell(
        "nft 'add table ip t; add chain ip t c { type nat hook prerouting priority -100; }; "
        "add rule ip t c ip daddr 10.96.0.1 tcp dport 80 dnat to 10.66.0.2:8080'");
  });
  const UniqueFd listener = listening_socket(fleet[1].netns(), "0.0.0.0", 8080);
  const UniqueFd client = connecting_socket(pod, "10.96.0.1", 80);
  const auto app = hold_sockets(pod, {client.get()});
  fleet[0].start("", {"unshare", "--pid", "--kill-child", "--mount-proc", "setpriv",
                      "--bounding-set=-all,+net_admin,+net_raw,+sys_admin,+sys_nice"});

  const auto group = outbound_to(last_sample(call_connections(fleet[0], ConnectionsRequest::WATCH)), 8080);
  EXPECT_EQ(group.owner(), "container 10.90.0.2");
  EXPECT_EQ(group.address(), fleet[1].v4());
  EXPECT_EQ(group.dialed_address(), "10.96.0.1");
  EXPECT_EQ(group.dialed_port(), 80U);
  EXPECT_EQ(group.established(), 1U);
}

TEST(SampledConnections, ShowWhatAPartitionStopsButNotTheAgentsOwnProbes) {
  Fleet fleet(2);
  Node& node = fleet[0];
  EXPECT_EQ(call_connections(node, ConnectionsRequest::BEGIN, fleet.run()).code(), kPrecondition);
  const UniqueFd listener = listening_socket(fleet[1].netns(), "0.0.0.0", 5432);
  const UniqueFd old = connecting_socket(node.netns(), fleet[1].v4(), 5432);
  const UdpSocket resolver(node.netns(), "0.0.0.0", 0);
  const auto app = hold_sockets(node.netns(), {old.get(), resolver.fd()});
  fleet.arm({.lease = 3s, .orphan = 60s});
  fleet.load_cut(mono_now(), mono_now() + 100s);
  ASSERT_EQ(::send(old.get(), "x", 1, 0), 1);
  ASSERT_EQ(resolver.send(fleet[1].v4(), 53), 0);
  connecting_socket(node.netns(), fleet[1].v4(), 6379, SOCK_NONBLOCK).reset();
  const auto is_stalled = [&] {
    return outbound_to(last_sample(call_connections(node, ConnectionsRequest::WATCH)), 5432).stalled() == 1;
  };
  ASSERT_TRUE(wait_until(is_stalled, 30s));

  const NodeConnections sample = last_sample(call_connections(node, ConnectionsRequest::BEGIN, fleet.run()));
  EXPECT_EQ(sample.groups_size(), 3) << sample.DebugString();
  EXPECT_GT(outbound_to(sample, 5432).dropped(), 0U);
  EXPECT_EQ(outbound_to(sample, 5432).attempts(), 0U);
  EXPECT_EQ(outbound_to(sample, 53).owner(), "sleep");
  EXPECT_GE(outbound_to(sample, 6379).attempts(), 1U);

  ASSERT_EQ(node.disarm(fleet.run()).code(), kOk);
  EXPECT_EQ(call_connections(node, ConnectionsRequest::END).code(), kPrecondition) << "another run";
  EXPECT_EQ(call_connections(node, ConnectionsRequest::END, fleet.run()).code(), kOk);
}

TEST(SampledConnections, NameTheUnitOfABriefCallToAnUndeclaredAddress) {
  Fleet fleet(2);
  Node& node = fleet[0];
  fleet[1].netns().ip("address add 10.77.0.1/32 dev lo");
  node.netns().ip("route add 10.77.0.1 via " + fleet[1].v4());
  const UniqueFd tokens = listening_socket(fleet[1].netns(), "10.77.0.1", 8200);
  const UniqueFd metrics = listening_socket(fleet[1].netns(), "10.77.0.1", 9091);
  const TestCgroup cgroup;
  const auto app = hold_sockets(node.netns(), {});
  cgroup.add(app->pid(), "orders.service");
  const auto call = [&](const std::string& unit, int port) {
    std::filesystem::create_directories(cgroup.directory(unit));
    node.netns().run([&] {
      shell(fmt::format("bash -c 'echo $$ >{}/cgroup.procs; (: </dev/tcp/10.77.0.1/{}) 2>/dev/null; true'",
                        cgroup.directory(unit), port));
    });
  };
  fleet.arm({.lease = 3s, .orphan = 60s});
  call("orders.service", 8200);
  call("orders.service", 8201);
  call("timer.service", 9091);

  const NodeConnections sample = last_sample(call_connections(node, ConnectionsRequest::BEGIN, fleet.run()));
  EXPECT_EQ(outbound_to(sample, 8200).owner(), "orders.service");
  EXPECT_EQ(outbound_to(sample, 9091).owner(), OwnerContext::read().sees_all ? "an ended job" : "");
  EXPECT_THROW(outbound_to(sample, 8201), std::runtime_error) << "nothing listens there";
}

}  // namespace
}  // namespace zq::test
