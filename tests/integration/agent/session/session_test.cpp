// Runs the session inside the test process, where a test can break its dependencies.
#include "agent/session/session.h"

#include <bpf/bpf.h>
#include <fcntl.h>
#include <linux/bpf.h>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/schedule_codec.h"
#include "tests/integration/agent/session/agent_fixture.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

// A session on node `a`, without path probes.
class Armed {
 public:
  Armed() {
    nodes_.a.run([&] { session_ = value_of(Session::open("a", nodes_.state.path())); });
    run_.set_run(unique_name("run"));
    run_.set_epoch(1);
  }
  [[nodiscard]] const TwoNodes& nodes() const { return nodes_; }
  [[nodiscard]] Session& session() const { return *session_; }

  [[nodiscard]] zonequake::ArmRequest arm_request() const {
    zonequake::ArmRequest request;
    *request.mutable_run() = run_;
    request.set_groups(2);
    const std::vector<std::pair<std::string, std::uint32_t>> address_map{
        {TwoNodes::kA4, 0}, {TwoNodes::kA6, 0}, {TwoNodes::kB4, 1}, {TwoNodes::kB6, 1}};
    for (const auto& [address, group] : address_map) list(request, address, 128, group);
    return request;
  }
  static void list(zonequake::ArmRequest& request, const std::string& address, std::uint32_t mapped_length,
                   std::uint32_t group) {
    auto* const entry = request.add_address_map();
    entry->set_address(to_wire(value_of(IpAddress::parse(address))));
    entry->set_length(mapped_length);
    entry->set_group(group);
  }
  [[nodiscard]] Result<zonequake::ArmReply> arm(const zonequake::ArmRequest& request) const {
    return nodes_.a.run([&] { return session_->arm(request, std::nullopt); });
  }
  template <class Request>
  [[nodiscard]] Request about() const {
    Request request;
    *request.mutable_run() = run_;
    return request;
  }
  void load_cut() const {
    auto request = about<zonequake::LoadRequest>();
    *request.mutable_schedule() = to_wire(FaultSchedule{
        .entries = {{Direction::kEgress, 1, {{.window = {Nanos{0}, 60s}}}}}, .impairments = {}, .start = mono_now()});
    (void)value_of(session_->load(request));
  }
  [[nodiscard]] Result<zonequake::EvidenceReply> evidence() const {
    return session_->read_evidence(about<zonequake::EvidenceRequest>());
  }
  void heal() const { (void)value_of(session_->heal(about<zonequake::HealRequest>())); }

 private:
  TwoNodes nodes_;
  std::unique_ptr<Session> session_;
  zonequake::RunRef run_;
};

// Makes this process's descriptors of maps with that name useless; returns how many there were.
int break_maps(const std::string& name) {
  int broken = 0;
  const UniqueFd null(::open("/dev/null", O_RDWR | O_CLOEXEC));
  for (int fd = 0; fd < 1024; ++fd) {
    bpf_map_info info{};
    std::uint32_t size = sizeof info;
    if (::bpf_obj_get_info_by_fd(fd, &info, &size) != 0 || name != info.name) continue;
    if (::dup3(null.get(), fd, O_CLOEXEC) == fd) ++broken;
  }
  return broken;
}

TEST(SessionEvidence, AFailureToReadItAtTheHealIsNotSilence) {
  const Armed armed;
  (void)value_of(armed.arm(armed.arm_request()));
  armed.load_cut();
  EXPECT_EQ(value_of(armed.evidence()).windows_size(), 1);
  ASSERT_EQ(break_maps("zq_evidence"), 1);
  armed.heal();
  const auto evidence = armed.evidence();
  ASSERT_FALSE(evidence.has_value()) << "no windows would look like a fault that never was";
  EXPECT_THAT(evidence.error().message, testing::HasSubstr("cannot read the gate's counters"));
  EXPECT_EQ(error_of(armed.evidence()), evidence.error().message);
}

TEST(SessionEvidence, ReportsExemptAndUndeclaredTraffic) {
  const Armed armed;
  constexpr const char* kUndeclared = "10.66.0.9";
  add_address(armed.nodes().b, "up0", std::string(kUndeclared) + "/24");
  auto request = armed.arm_request();
  for (const std::uint32_t port : {22U, 5405U}) request.add_exempt()->set_port(port);
  (void)value_of(armed.arm(request));
  armed.load_cut();
  const UdpSocket client(armed.nodes().a, TwoNodes::kA4, 50'000);
  ASSERT_EQ(client.send(TwoNodes::kB4, 5405), 0);
  for (int i = 0; i < 2; ++i) ASSERT_EQ(client.send(kUndeclared, 7000), 0);
  const UdpSocket at_undeclared(armed.nodes().b, kUndeclared, 7001);
  ASSERT_EQ(client.send(kUndeclared, 7001), 0);
  ASSERT_TRUE(at_undeclared.receive()) << "by now all have left";
  const auto evidence = value_of(armed.evidence());
  ASSERT_EQ(evidence.exemptions_size(), 1);
  EXPECT_EQ(evidence.exemptions(0).exemption(), 1U);
  EXPECT_EQ(evidence.exemptions(0).packets(), 1U);
  ASSERT_EQ(evidence.unattributed_size(), 1);
  const zonequake::Unattributed& by_uplink = evidence.unattributed(0);
  EXPECT_EQ(by_uplink.device(), "up0");
  EXPECT_GE(by_uplink.undeclared_packets(), 3U);  // and what the kernel answers
  ASSERT_EQ(by_uplink.undeclared_peers_size(), 1);
  EXPECT_EQ(by_uplink.undeclared_peers(0).address(), to_wire(value_of(IpAddress::parse(kUndeclared))));
}

TEST(TimedSessionBeats, AreAnsweredWhileTheNodeIsArmed) {
  const Armed armed;
  auto request = armed.arm_request();
  for (std::uint32_t i = 0; i < 40'000; ++i) {
    Armed::list(request, IpAddress::from_v4(0x0a430000U + i).to_string(), 128, 1);  // 10.67.0.0
  }
  std::atomic<bool> done = false;
  const MonoTime begun = mono_now();
  std::jthread arming([&] {
    EXPECT_EQ(error_of(armed.arm(request)), "");
    done = true;
  });
  int answers = 0;
  Nanos slowest{};
  while (!done) {
    const MonoTime requested = mono_now();
    ASSERT_EQ(error_of(armed.session().beat(armed.about<zonequake::Beat>(), requested)), "");
    slowest = std::max<Nanos>(slowest, mono_now() - requested);
    ++answers;
    std::this_thread::sleep_for(5ms);
  }
  fmt::print("{} beats answered in the {} of arming, the slowest in {}\n", answers, format_duration(mono_now() - begun),
             format_duration(slowest));
  EXPECT_GT(answers, 5);
  EXPECT_LT(slowest, 1s);
  zonequake::DescribeReply described;
  armed.session().name_holder(described);
  EXPECT_EQ(described.holder_run(), request.run().run());
}

TEST(SessionBeats, ReportTheAddressesUntilTheControllerHasThem) {
  const Armed armed;
  auto beat = armed.about<zonequake::Beat>();
  const auto reported = [&] { return value_of(armed.session().beat(beat, mono_now())); };
  EXPECT_TRUE(reported().has_inventory());
  // The kernel's own link-local addresses are in use a moment after the devices.
  ASSERT_TRUE(wait_until([&] {
    const auto reply = reported();
    if (reply.has_inventory()) beat.set_inventory(reply.inventory().revision());
    return !reply.has_inventory();
  }));
  add_address(armed.nodes().a, "up0", "10.66.0.9/24");
  const auto reply = reported();
  ASSERT_TRUE(reply.has_inventory());
  EXPECT_THAT(value_of(read_inventory(reply.inventory())).addresses,
              testing::Contains(LocalAddress{value_of(IpAddress::parse("10.66.0.9")), "up0"}));
}

// No table that the agent reads has this container, as another one routes for it.
TEST(SessionBeats, ReportContainersByTheirPackets) {
  const Armed armed;
  const TestNetns& a = armed.nodes().a;
  const TestNetns container, hidden;
  a.ip(fmt::format("route add default via {}", TwoNodes::kB4));
  connect_veth(a, "port", container, "eth0");
  add_address(a, "port", "10.90.0.1/24");
  add_address(container, "eth0", "10.90.0.2/24");
  container.ip("route add default via 10.90.0.1");
  connect_veth(container, "eth1", hidden, "eth0");
  container.ip("route add 10.90.0.3 dev eth1");
  add_address(hidden, "eth0", "10.90.0.3/32");
  hidden.ip("route add default dev eth0");
  for (const TestNetns* router : {&a, &container}) {
    shell(
        fmt::format("ip netns exec {} sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.proxy_arp=1", router->name()));
  }
  (void)value_of(armed.arm(armed.arm_request()));
  const auto inventory = [&] {
    const auto reply = value_of(armed.session().beat(armed.about<zonequake::Beat>(), mono_now()));
    return value_of(read_inventory(reply.inventory()));
  };
  EXPECT_THAT(inventory().seen, testing::IsEmpty());
  const MonoTime before = mono_now();
  ASSERT_EQ(UdpSocket(hidden, "10.90.0.3", 7000).send(TwoNodes::kB4, 7001), 0);
  ASSERT_TRUE(wait_until([&] { return !inventory().seen.empty(); }));
  const Inventory reported = inventory();
  EXPECT_EQ(reported.seen.at(0).address.to_string(), "10.90.0.3");
  EXPECT_EQ(reported.seen.at(0).device, "port");
  EXPECT_GE(reported.seen.at(0).since, before);
  EXPECT_LE(reported.as_before, reported.seen.at(0).since);
  ASSERT_EQ(reported.containers.size(), 1U);
  EXPECT_EQ(reported.containers.at(0).addresses.at(0).address.to_string(), "10.90.0.2");
}

TEST(SessionAddressMap, AnAddressThatMovesIsCutAsItsNewNode) {
  const Armed armed;
  constexpr const char* kMoving = "10.66.0.9";
  add_address(armed.nodes().b, "up0", std::string(kMoving) + "/24");
  const auto request = armed.arm_request();
  (void)value_of(armed.arm(request));
  armed.load_cut();
  const auto address_map = value_of(read_address_map(request.address_map(), request.groups()));
  const auto change = [&](const AddressMapChange& wanted) {
    auto message = to_wire(wanted);
    *message.mutable_run() = request.run();
    message.set_address_map_hash(hash_address_map(with_change(address_map, wanted)));
    return error_of(armed.session().change_address_map(message));
  };
  const UdpSocket from(armed.nodes().a, TwoNodes::kA4, 7100);
  const UdpSocket to(armed.nodes().b, kMoving, 7100);
  const auto reaches = [&](std::chrono::milliseconds within) {
    EXPECT_EQ(from.send(kMoving, 7100), 0);
    return to.receive(within);
  };
  EXPECT_TRUE(reaches(5s)) << "an undeclared address";
  EXPECT_EQ(change({.put = {{prefix(kMoving), 1}}, .gone = {}}), "");
  EXPECT_FALSE(reaches(100ms));
  EXPECT_EQ(change({.put = {{prefix(kMoving), 0}}, .gone = {}}), "");
  EXPECT_TRUE(reaches(5s));
  EXPECT_EQ(change({.put = {}, .gone = {prefix(TwoNodes::kB4)}}), "");
  EXPECT_TRUE(reaches(5s)) << "each change is to the armed address map";
  EXPECT_EQ(change({}), "");

  zonequake::AddressMapRequest other = to_wire(AddressMapChange{.put = {{prefix(kMoving), 1}}, .gone = {}});
  *other.mutable_run() = request.run();
  other.set_address_map_hash(hash_address_map(address_map));
  EXPECT_THAT(error_of(armed.session().change_address_map(other)), testing::HasSubstr("address_map_hash"));
  EXPECT_TRUE(reaches(5s)) << "nothing of it was done";
}

}  // namespace
}  // namespace zq::test
