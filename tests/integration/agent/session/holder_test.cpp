// Tests which run may send commands to a node, and that invalid commands are refused before any change.
#include <sys/stat.h>

#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

TEST(Holder, ServesOneRunAtATime) {
  Fleet fleet(2);
  Node& node = fleet[0];
  const auto request = fleet.arm_request(node);
  const auto first = node.arm(request);
  ASSERT_EQ(first.code(), kOk) << first.status.error_message();
  EXPECT_EQ(node.describe().reply.holder(), fleet.run().run());
  EXPECT_EQ(first.reply.uplinks_size(), 1);
  EXPECT_EQ(first.reply.uplinks(0).device(), "up0");

  const auto repeated = node.arm(request);
  ASSERT_EQ(repeated.code(), kOk);
  EXPECT_EQ(repeated.reply.SerializeAsString(), first.reply.SerializeAsString());

  auto other = request;
  other.mutable_run()->set_run("another-run");
  other.mutable_run()->set_epoch(99);
  const auto refused = node.arm(other);
  EXPECT_EQ(refused.code(), kPrecondition);
  EXPECT_NE(refused.status.error_message().find(fleet.run().run()), std::string::npos);
  EXPECT_EQ(node.heal(other.run()).code(), kPrecondition);
  EXPECT_EQ(node.disarm(other.run()).code(), kPrecondition);
  EXPECT_EQ(node.paths(other.run()).code(), kPrecondition);
  EXPECT_EQ(node.describe().reply.holder(), fleet.run().run());

  auto changed = request;
  changed.mutable_address_map()->RemoveLast();
  EXPECT_EQ(node.arm(changed).code(), kPrecondition);
}

TEST(Holder, ServesNewerControllersAndRefusesOlderOnes) {
  Fleet fleet(2);
  zonequake::DescribeRequest request;
  request.set_protocol(kProtocol + 1);
  const auto newer = fleet[0].call(&zonequake::Agent::Stub::Describe, request);
  EXPECT_EQ(newer.code(), kOk);
  EXPECT_EQ(newer.reply.protocol(), kProtocol);
  request.set_protocol(kProtocol - 1);
  EXPECT_EQ(fleet[0].call(&zonequake::Agent::Stub::Describe, request).code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST(Holder, RefusesAnOutdatedEpoch) {
  Fleet fleet(2);
  Node& node = fleet[0];
  auto request = fleet.arm_request(node);
  ASSERT_EQ(node.arm(request).code(), kOk);
  request.mutable_run()->set_epoch(8);
  ASSERT_EQ(node.arm(request).code(), kOk) << "a newer epoch of the same run takes over";
  const auto outdated = node.heal(fleet.run());  // epoch 7
  EXPECT_EQ(outdated.code(), kPrecondition);
  EXPECT_NE(outdated.status.error_message().find("epoch 8"), std::string::npos);
  EXPECT_EQ(node.load(fleet.cut_request({1}, mono_now(), mono_now() + 1s)).code(), kPrecondition);
  EXPECT_EQ(node.disarm(fleet.run()).code(), kPrecondition);
  ASSERT_EQ(node.disarm(request.run()).code(), kOk);
  // The agent remembers the epoch when the node is free again, and after a restart.
  EXPECT_EQ(node.arm(fleet.arm_request(node)).code(), kPrecondition);
  node.process().signal(SIGTERM);
  ASSERT_EQ(node.process().wait(), 0);
  node.start();
  EXPECT_EQ(node.arm(fleet.arm_request(node)).code(), kPrecondition);
  EXPECT_EQ(node.arm(request).code(), kOk);
}

TEST(Holder, KnowsRunsThatAreOver) {
  Fleet fleet(2);
  Node& node = fleet[0];
  const auto suspended = fleet.arm_request(node);
  ASSERT_EQ(node.arm(suspended).code(), kOk);
  ASSERT_EQ(node.disarm(suspended.run()).code(), kOk);
  auto other = suspended;
  other.mutable_run()->set_run("another-run");
  ASSERT_EQ(node.arm(other).code(), kOk);
  ASSERT_EQ(node.disarm(other.run()).code(), kOk);
  // The first controller was suspended and knows no other run. The agent may have been restarted.
  for (const bool anew : {false, true}) {
    if (anew) {
      node.process().signal(SIGKILL);
      (void)node.process().wait();
      node.start();
    }
    const auto refused = node.arm(suspended);
    EXPECT_EQ(refused.code(), kPrecondition);
    EXPECT_NE(refused.status.error_message().find("another-run"), std::string::npos);
  }
}

// Writing to a pipe succeeds, but syncing it fails.
TEST(Holder, HoldsARunOnlyOnceItsRecordIsOnDisk) {
  Fleet fleet(2);
  const std::string pipe = fleet[0].state_dir() + "/run.json.new";
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  const UniqueFd reader(::open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  const auto refused = fleet[0].arm(fleet.arm_request(fleet[0]));
  EXPECT_NE(refused.code(), kOk);
  EXPECT_NE(refused.status.error_message().find("syncing"), std::string::npos) << refused.status.error_message();
  EXPECT_EQ(fleet[0].describe().reply.holder(), "");
}

TEST(Holder, HaltsAnyRunThatHoldsTheNode) {
  Fleet fleet(2);
  fleet.arm();
  fleet.load_cut(mono_now(), mono_now() + 60s);
  const Flow flow(fleet[0], fleet[1]);
  ASSERT_TRUE(flow.is_cut(200ms));
  zonequake::HaltRequest halt;
  halt.set_why("checkout is slow");
  for (const std::size_t i : {0U, 1U}) {
    const auto halted = fleet[i].call(&zonequake::Agent::Stub::Halt, halt);
    ASSERT_EQ(halted.code(), kOk) << halted.status.error_message();
    EXPECT_EQ(halted.reply.run(), fleet.run().run());
    EXPECT_EQ(Nanos{halted.reply.unheard_ns()}, ArmSettings{}.lease + ArmSettings{}.orphan);
  }
  EXPECT_TRUE(flow.to_b(1s));
  const auto evidence = fleet[0].evidence(fleet.run());
  ASSERT_EQ(evidence.reply.windows_size(), 2) << evidence.status.error_message();
  EXPECT_GT(evidence.reply.windows(0).dropped_packets() + evidence.reply.windows(1).dropped_packets(), 0)
      << "it still knows what the fault did";
  EXPECT_TRUE(wait_until([&] { return fleet.heart(0).ended().has_value(); }));
  EXPECT_EQ(fleet.heart(0).ended()->error_code(), grpc::StatusCode::ABORTED);
  EXPECT_NE(fleet.heart(0).ended()->error_message().find("halted by root: checkout is slow"), std::string::npos)
      << fleet.heart(0).ended()->error_message();

  auto next = fleet.arm_request(fleet[0]);
  next.mutable_run()->set_run("the-next");
  const auto refused = [&] {
    const auto answer = fleet[0].arm(next);
    EXPECT_EQ(answer.code(), kPrecondition);
    EXPECT_NE(answer.status.error_message().find("checkout is slow"), std::string::npos);
    EXPECT_NE(fleet[0].describe().reply.halted().find("checkout is slow"), std::string::npos);
  };
  refused();
  fleet[0].process().signal(SIGKILL);
  (void)fleet[0].process().wait();
  fleet[0].start();
  refused();
  // A later caller does not know why the node is halted.
  zonequake::HaltRequest again;
  again.set_why("no reason was given");
  EXPECT_EQ(fleet[0].call(&zonequake::Agent::Stub::Halt, again).code(), kOk);
  const auto resume = [&] { return fleet[0].call(&zonequake::Agent::Stub::Resume, zonequake::ResumeRequest{}); };
  const auto resumed = resume();
  ASSERT_EQ(resumed.code(), kOk);
  EXPECT_NE(resumed.reply.halted().find("checkout is slow"), std::string::npos);
  EXPECT_EQ(resume().reply.halted(), "") << "it is lifted once";
  EXPECT_EQ(fleet[0].arm(next).code(), kOk);

  const auto remembered = [&] {
    const auto reported = fleet[0].describe().reply;
    EXPECT_EQ(reported.halted(), "");
    EXPECT_EQ(reported.last_halt().why(), "checkout is slow");
    EXPECT_GT(reported.last_halt().ago_ns(), 0);
    EXPECT_LT(reported.last_halt().ago_ns(), Nanos{10min}.count());
  };
  remembered();
  fleet[0].process().signal(SIGKILL);
  (void)fleet[0].process().wait();
  fleet[0].start();
  remembered();
}

TEST(Holder, RefusesCommandsWithoutARun) {
  Fleet fleet(1);
  EXPECT_EQ(fleet[0].load(fleet.cut_request({}, mono_now(), mono_now())).code(), kPrecondition);
  EXPECT_EQ(fleet[0].paths(fleet.run()).code(), kPrecondition);
  EXPECT_EQ(fleet[0].evidence(fleet.run()).code(), kPrecondition);
  EXPECT_EQ(fleet[0].heal(fleet.run()).code(), kOk) << "nothing impairs an idle node";
  EXPECT_EQ(fleet[0].disarm(fleet.run()).code(), kOk);
  EXPECT_EQ(fleet[0].heal({}).code(), kInvalid);
}

TEST(Holder, RefusesBadRequestsAndNamesTheField) {
  Fleet fleet(2);
  Node& node = fleet[0];
  const std::string dump = node.describe({fleet[1].v4()}).reply.dump();
  const std::string v4 = to_wire(*IpAddress::parse("10.66.0.9"));
  using Request = zonequake::ArmRequest;
  const std::vector<std::pair<std::string, std::function<void(Request&)>>> cases{
      {"run", [](Request& r) { r.mutable_run()->set_run(""); }},
      {"groups", [](Request& r) { r.set_groups(0); }},
      {"group 2", [](Request& r) { r.set_group(2); }},
      {"map", [](Request& r) { r.mutable_address_map(0)->set_address("abc"); }},
      {"map", [&](Request& r) { r.mutable_address_map(0)->set_length(95); }},
      {"map", [&](Request& r) { r.mutable_address_map(0)->set_length(100); }},
      {"map", [](Request& r) { r.mutable_address_map(0)->set_group(2); }},
      {"map", [](Request& r) { r.clear_address_map(), r.clear_targets(); }},
      {"hash", [](Request& r) { r.set_address_map_hash("0000"); }},
      {"exempt", [](Request& r) { r.add_exempt()->set_port(70000); }},
      {"exempt", [](Request& r) { r.add_exempt()->set_protocol(256); }},
      {"exempt",
       [](Request& r) {
         for (int i = 0; i < 33; ++i) r.add_exempt()->set_port(22);
       }},
      {"target", [](Request& r) { r.mutable_targets(0)->set_group(2); }},
      {"target", [](Request& r) { r.mutable_targets(0)->set_address(""); }},
      {"own", [](Request& r) { r.add_own("x"); }},
      {"probe_rate", [](Request& r) { r.set_probe_rate(-1); }},
      {"probe_rate", [](Request& r) { r.set_probe_rate(1e9); }},
      {"probe_rate", [](Request& r) { r.set_probe_rate(std::numeric_limits<double>::quiet_NaN()); }},
      {"probe_rate 20000 with 11 targets is 220000 probes",
       [](Request& r) {
         while (r.targets_size() < 11) *r.add_targets() = r.targets(0);
         r.set_probe_rate(20'000);
       }},
      {"probe_port", [](Request& r) { r.set_probe_port(0); }},
      {"probe_port", [](Request& r) { r.set_probe_port(65536); }},
      {"lease_ms", [](Request& r) { r.set_lease_ms(1); }},
      {"orphan_ms", [](Request& r) { r.set_orphan_ms(1); }},
  };
  for (const auto& [field, spoil] : cases) {
    auto request = fleet.arm_request(node);
    spoil(request);
    const auto answer = node.arm(request);
    EXPECT_EQ(answer.code(), kInvalid) << field << ": " << answer.status.error_message();
    EXPECT_NE(answer.status.error_message().find(field), std::string::npos)
        << field << ": " << answer.status.error_message();
  }
  auto strange = fleet.arm_request(node);
  strange.set_own(0, v4);
  const auto answer = node.arm(strange);
  EXPECT_EQ(answer.code(), kPrecondition);
  EXPECT_NE(answer.status.error_message().find("10.66.0.9"), std::string::npos);
  EXPECT_EQ(node.describe({fleet[1].v4()}).reply.dump(), dump) << "nothing may be left";

  ASSERT_EQ(node.arm(fleet.arm_request(node)).code(), kOk);
  const MonoTime now = mono_now();
  auto backwards = fleet.cut_request({1}, now, now - 1s);
  EXPECT_EQ(node.load(backwards).code(), kInvalid);
  EXPECT_EQ(node.load(fleet.cut_request({2}, now, now + 1s)).code(), kInvalid);
  EXPECT_EQ(node.load(fleet.cut_request({1, 1}, now, now + 1s)).code(), kInvalid);
  auto overlapping = fleet.cut_request({1}, now, now + 1ms);
  const auto first = [](zonequake::LoadRequest& request) { return request.mutable_schedule()->mutable_entries(0); };
  *first(overlapping)->add_segments() = first(overlapping)->segments(0);
  EXPECT_EQ(node.load(overlapping).code(), kOk) << "the first decides";
  auto unknown = overlapping;
  first(unknown)->mutable_segments(0)->set_treatment(zonequake::IMPAIR);
  EXPECT_EQ(node.load(unknown).code(), kInvalid) << "no such impairment";
  auto ports = overlapping;
  auto* const range = first(ports)->mutable_segments(0)->mutable_scope()->add_ports();
  range->set_first(70'000);
  range->set_last(70'001);
  EXPECT_EQ(node.load(ports).code(), kInvalid);
  auto flapping = overlapping;
  first(flapping)->mutable_segments(0)->set_period_ns(1000);
  EXPECT_EQ(node.load(flapping).code(), kInvalid) << "never on";
  auto impairing = overlapping;
  auto& values = *impairing.mutable_schedule()->add_impairments()->mutable_values();
  values["duplicate"] = 1.5;
  EXPECT_EQ(node.load(impairing).code(), kInvalid);
  auto many = fleet.cut_request({1}, now, now + 1s);
  for (int i = 0; i < 64; ++i) *first(many)->add_segments() = first(many)->segments(0);
  EXPECT_EQ(node.load(many).code(), kInvalid);
}

}  // namespace
}  // namespace zq::test
