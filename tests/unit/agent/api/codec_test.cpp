// Tests that random fault schedules, process actions and arm orders are equal after encoding and decoding, and that an
// agent does not silently drop unknown fields.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/api/address_map_codec.h"
#include "agent/api/arm_codec.h"
#include "agent/api/process_codec.h"
#include "agent/api/schedule_codec.h"
#include "agent/base/ip.h"
#include "tests/support/dice.h"

namespace zq::test {
namespace {

constexpr std::uint32_t kGroups = 50;
constexpr unsigned kSeeds = 300;

template <class T>
T value(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  return *std::move(result);
}

template <class Message>
Message sent(const Message& message) {
  Message received;
  if (!received.ParseFromString(message.SerializeAsString())) throw std::runtime_error("not read");
  return received;
}

double random_share(Dice& dice) { return dice.roll(0, 1'000'000) / 1e6; }

Impairment random_impairment(Dice& dice) {
  Impairment impairment;
  for_each_field([&](const auto& field) {
    if (dice.once_in(2)) return;
    using Value = decltype(field.most);
    if constexpr (std::is_same_v<Value, double>) {
      impairment.*field.member = field.most * random_share(dice);
    } else {
      impairment.*field.member = field.most / dice.roll(1, 1'000'000);
    }
  });
  impairment.distribution = static_cast<Distribution>(dice.roll(0, 4));
  for (unsigned i = dice.once_in(3) ? 16 : 0; i > 0; --i) {
    impairment.table.push_back(static_cast<std::int16_t>(static_cast<int>(dice.roll(0, 65'535)) - 32'768));
  }
  impairment.loss.kind = static_cast<LossModel::Kind>(dice.roll(0, 3));
  for (double& parameter : impairment.loss.parameters) parameter = random_share(dice);
  return impairment;
}

std::vector<PortRange> random_ports(Dice& dice) {
  std::vector<PortRange> ranges;
  for (unsigned more = dice.roll(0, 2); more > 0; --more) {
    const unsigned first = dice.roll(0, 65'535);
    ranges.push_back({static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(dice.roll(first, 65'535))});
  }
  return ranges;
}

FaultSegment random_segment(Dice& dice) {
  FaultSegment segment;
  segment.window.from = Nanos{static_cast<std::int64_t>(dice.roll(0, 1'000'000)) - 1000};
  segment.window.until = segment.window.from + Nanos{dice.roll(1, 4'000'000'000)};
  if (dice.once_in(3)) segment.period = Nanos{dice.roll(1, 1'000'000)};
  if (dice.once_in(3)) segment.on = Nanos{dice.roll(1, 1'000'000)};
  if (dice.once_in(2)) {
    segment.scope = {.protocol = static_cast<std::uint8_t>(dice.roll(0, 255)),
                     .ports = random_ports(dice),
                     .source_ports = random_ports(dice),
                     .destination_ports = random_ports(dice),
                     .network = static_cast<std::uint8_t>(dice.roll(0, kMaxNetworks))};
  }
  segment.treatment = static_cast<Treatment>(dice.roll(0, 2));
  segment.impairment = dice.roll(0, 999);
  segment.to_many = dice.once_in(4);
  return segment;
}

TEST(ScheduleCodec, ReadsWhatItWrites) {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice(seed);
    FaultSchedule schedule;
    schedule.start = mono_from_ns(dice.roll(0, 4'000'000'000));
    for (unsigned more = dice.roll(0, 5); more > 0; --more) {
      schedule.impairments.push_back(random_impairment(dice));
    }
    for (unsigned more = dice.roll(0, 5); more > 0; --more) {
      ScheduleEntry& entry = schedule.entries.emplace_back();
      entry.direction = dice.once_in(2) ? Direction::kEgress : Direction::kIngress;
      entry.peer = dice.roll(0, kGroups - 1);
      for (unsigned segments = dice.roll(0, 5); segments > 0; --segments) {
        entry.segments.push_back(random_segment(dice));
      }
    }
    ASSERT_EQ(value(read_schedule(sent(to_wire(schedule)), kGroups)), schedule);
  }
}

TEST(ScheduleCodec, RefusesAnImpairmentThatTheAgentDoesNotKnowOrThatIsOutOfBounds) {
  const auto refusal = [](const std::string& name, double number) {
    zonequake::FaultSchedule message;
    (*message.add_impairments()->mutable_values())[name] = number;
    const auto read = read_schedule(message, kGroups);
    return read ? "" : read.error().message;
  };
  EXPECT_EQ(refusal("delay_ns", 5e6), "");
  EXPECT_THAT(refusal("shuffle", 0.5), testing::HasSubstr("one of these fields: shuffle"));
  for_each_field([&](const auto& field) {
    const std::string name(field.name);
    const auto most = static_cast<double>(to_number(field.most));
    EXPECT_EQ(refusal(name, most), "");
    for (const double wrong :
         {-1.0, most * 1.001, std::numeric_limits<double>::quiet_NaN(), std::numeric_limits<double>::infinity()}) {
      EXPECT_THAT(refusal(name, wrong), testing::HasSubstr(name)) << wrong;
    }
  });
}

ProcessAction random_action(Dice& dice) {
  ProcessAction action;
  action.verb = static_cast<ProcessVerb>(dice.roll(0, static_cast<unsigned>(kProcessVerbs.size()) - 1));
  if (facts_of(action.verb).on_disk) action.disk = "/disk";
  if (!facts_of(action.verb).only_on_disk())
    (dice.once_in(2) ? action.unit : action.cgroup) = std::to_string(dice.roll(0, 1000));
  if (dice.once_in(2)) action.at = mono_from_ns(dice.roll(0, 4'000'000'000));
  return action;
}

TEST(ProcessCodec, RefusesATargetOfTheWrongKind) {
  for (const ProcessAction& action :
       std::vector<ProcessAction>{{.verb = ProcessVerb::kDiskStall, .unit = "", .cgroup = ""},
                                  {.verb = ProcessVerb::kDiskStall, .unit = "", .cgroup = "db", .disk = "/disk"},
                                  {.verb = ProcessVerb::kPowerOff, .unit = "", .cgroup = "", .disk = "/disk"},
                                  {.verb = ProcessVerb::kKill, .unit = "", .cgroup = "db", .disk = "/disk"}}) {
    zonequake::ProcessRequest request;
    *request.add_actions() = to_wire(action);
    EXPECT_FALSE(read_process_actions(request.actions())) << to_string(action);
  }
}

TEST(ProcessCodec, ReadsWhatItWrites) {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice(seed);
    std::vector<ProcessAction> actions;
    std::vector<ProcessResult> results;
    zonequake::ProcessRequest request;
    for (unsigned more = dice.roll(0, 5); more > 0; --more) {
      actions.push_back(random_action(dice));
      *request.add_actions() = to_wire(actions.back());
      results.push_back({.action = actions.back(),
                         .began = mono_from_ns(dice.roll(0, 1000)),
                         .done = mono_from_ns(dice.roll(0, 1000)),
                         .error = dice.once_in(2) ? "no such unit" : "",
                         .processes = dice.roll(0, 100)});
    }
    ASSERT_EQ(value(read_process_actions(sent(request).actions())), actions);
    const zonequake::ProcessReply reply = sent(to_wire(results));
    ASSERT_EQ(reply.results_size(), request.actions_size());
    for (int i = 0; i < reply.results_size(); ++i) {
      const zonequake::ProcessResult& message = reply.results(i);
      const ProcessResult& result = results[static_cast<std::size_t>(i)];
      EXPECT_EQ(message.action().SerializeAsString(), request.actions(i).SerializeAsString());
      EXPECT_EQ(message.began_mono_ns(), to_ns(result.began));
      EXPECT_EQ(message.done_mono_ns(), to_ns(result.done));
      EXPECT_EQ(message.error(), result.error);
      EXPECT_EQ(message.processes(), result.processes);
    }
  }
}

IpAddress random_address(Dice& dice) {
  if (dice.once_in(2)) return IpAddress::from_v4(dice.roll(1, 4'000'000'000));
  std::array<std::uint8_t, 16> bytes{0xfd};
  for (std::size_t i = 1; i < bytes.size(); ++i) {
    bytes.at(i) = static_cast<std::uint8_t>(dice.roll(0, 255));
  }
  return IpAddress::from_bytes(bytes);
}

TEST(AddressMapCodec, ReadsWhatItWrites) {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice(seed);
    AddressMapChange change;
    Inventory inventory;
    inventory.revision = dice.roll(1, 4'000'000'000);
    inventory.as_before = mono_from_ns(dice.roll(0, 1000));
    inventory.netns = dice.roll(0, 4'000'000'000);
    for (unsigned more = dice.roll(0, 9); more > 0; --more) {
      change.put.push_back({IpPrefix::host(random_address(dice)), dice.roll(0, kGroups - 1),
                            static_cast<std::uint8_t>(dice.roll(0, kMaxNetworks))});
      change.gone.push_back(IpPrefix::host(random_address(dice)));
      inventory.addresses.push_back({random_address(dice), std::to_string(dice.roll(0, 9))});
      inventory.containers.push_back({dice.roll(0, 9), inventory.addresses, {{random_address(dice), "net1"}}});
      inventory.seen.push_back({random_address(dice), "tap0", mono_from_ns(dice.roll(0, 1000))});
      inventory.inner.push_back(network_around(random_address(dice), dice.roll(0, 32)));
      inventory.local.push_back(network_around(random_address(dice), dice.roll(0, 32)));
    }
    ASSERT_EQ(value(read_address_map_change(sent(to_wire(change)), kGroups)), change);
    ASSERT_EQ(value(read_inventory(sent(to_wire(inventory)))), inventory);
  }
}

TEST(ArmCodec, ReadsWhatItWritesInTwoParts) {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice(seed);
    ArmOrder common;
    common.run = "run";
    common.epoch = dice.roll(1, 100);
    common.groups = kGroups;
    common.probe_rate = dice.roll(0, 100) / 4.0;
    common.probe_port = static_cast<std::uint16_t>(dice.roll(1, 65'535));
    common.flow_seed = dice.roll(0, 4'000'000'000);
    common.lease = std::chrono::milliseconds(dice.roll(200, 60'000));
    common.orphan = std::chrono::milliseconds(dice.roll(200, 60'000));
    for (unsigned more = dice.roll(0, 9); more > 0; --more) {
      common.address_map.push_back({IpPrefix::host(random_address(dice)), dice.roll(0, kGroups - 1),
                                    static_cast<std::uint8_t>(dice.roll(0, kMaxNetworks))});
      common.exempt.push_back({.prefix = {},
                               .any_address = true,
                               .protocol = static_cast<std::uint8_t>(dice.roll(0, 255)),
                               .port = static_cast<std::uint16_t>(dice.roll(0, 65'535))});
      if (dice.once_in(2)) continue;
      common.exempt.back().prefix = common.address_map.back().prefix;
      common.exempt.back().any_address = false;
    }
    ArmOrder own;
    own.group = dice.roll(0, kGroups - 1);
    own.own = {random_address(dice)};
    own.targets = {{"b1", random_address(dice), dice.roll(0, kGroups - 1), dice.once_in(2)}};
    if (own.targets[0].agentless) own.targets[0].tcp_port = static_cast<std::uint16_t>(dice.roll(0, 65'535));
    zonequake::ArmRequest request = to_wire(common);
    request.MergeFrom(to_wire(own));
    ArmOrder whole = common;
    whole.group = own.group;
    whole.own = own.own;
    whole.targets = own.targets;
    ASSERT_EQ(value(read_arm(sent(request))), whole);
  }
}

TEST(CompressedAddressMap, ArrivesWholeOrIsRefused) {
  ArmOrder order;
  order.run = "run";
  order.groups = 3;
  for (std::uint32_t i = 0; i < 100; ++i)
    order.address_map.push_back({IpPrefix::host(IpAddress::from_v4(0x0a420000 + i)), i % 3, 1});
  zonequake::ArmRequest request = to_wire(order);
  compress_address_map(request);
  EXPECT_TRUE(request.address_map().empty());
  EXPECT_EQ(value(read_arm(sent(request))).address_map, order.address_map);
  for (std::string& bytes = *request.mutable_compressed_address_map(); !bytes.empty();) {
    bytes.pop_back();
    const auto read = read_arm(request);
    EXPECT_TRUE(!read || read->address_map == order.address_map) << bytes.size();
  }
}

}  // namespace
}  // namespace zq::test
