// Compares, for random clusters and faults of every kind, what the schedules of every ordered pair
// of nodes do to a packet with what the faults say when they are read one by one, at instants
// around every boundary.
#include <gmock/gmock.h>

#include <algorithm>

#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/naive_faults.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)

Cluster random_cluster(Dice& dice) {
  Cluster cluster = empty_testbed("random");
  const unsigned zones = dice.roll(2, 5);
  for (unsigned zone = 0; zone < zones; ++zone) add_zone(cluster, fmt::format("z{}", zone));
  const unsigned nodes = dice.roll(zones, 12);
  const bool agentless = dice.once_in(3);
  for (unsigned node = 0; node < nodes; ++node) {
    add_node(cluster, fmt::format("n{}", node), fmt::format("z{}", node % zones), {"agent"},
             {fmt::format("10.70.{}.1", node)});
    if (agentless && node % zones == 0) cluster.nodes.back().agent = kNoAgent;
  }
  return cluster;
}

Scope random_scope(Dice& dice, bool two_sides) {
  Scope scope;
  switch (dice.roll(0, 7)) {
    case 0:
      scope.protocol = IPPROTO_ICMP;
      break;
    case 1:
      scope.protocol = IPPROTO_UDP;
      break;
    case 2:
      scope.ports = {{2181, 2181}, {2888, 3888}};
      break;
    case 3:
      scope.protocol = IPPROTO_TCP;
      if (two_sides) scope.source_ports = {{5050, 5050}};
      break;
    default:
      break;
  }
  return scope;
}

Impairment random_impairment(Dice& dice) {
  Impairment impairment;
  if (dice.once_in(2)) impairment.delay = std::chrono::milliseconds(dice.roll(1, 500));
  if (impairment.delay > Nanos{0} && dice.once_in(2)) impairment.jitter = impairment.delay / 2;
  if (dice.once_in(3)) impairment.loss = {LossModel::Kind::kRandom, {dice.roll(1, 99) / 100.0}};
  if (dice.once_in(8)) impairment.loss = {LossModel::Kind::kGilbertElliott, {0.1, 0.3, 0.9, 0.05}};
  if (dice.once_in(4)) impairment.rate_bps = dice.roll(1, 50) * 1'000'000ULL;
  for_each_field([&](const auto& field) {
    if constexpr (std::is_same_v<decltype(field.most), double>) {
      if (!dice.once_in(5)) return;
      Impairment more = impairment;
      more.*field.member = field.most * dice.roll(1, 99) / 100;
      if (check(more)) impairment = more;  // some need others
    }
  });
  if (!check(impairment)) impairment.duplicate = 0.25;
  return impairment;
}

std::vector<NodeSet> random_sides(Dice& dice, const Cluster& cluster, std::size_t count) {
  std::vector<NodeSet> sides(count);
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    const std::size_t zone = std::stoul(cluster.nodes[node].zone.substr(1));
    if (zone < count || dice.once_in(3)) sides[zone % count].insert(node);
  }
  if (dice.once_in(2)) std::swap(sides.front(), sides.back());
  return sides;
}

NaiveFault random_fault(Dice& dice, const Cluster& cluster) {
  NaiveFault fault;
  const std::vector<FaultKind> kinds{FaultKind::kPartition, FaultKind::kOneWay, FaultKind::kImpair,
                                     FaultKind::kImpair,    FaultKind::kImpair, FaultKind::kZoneDown};
  const FaultKind kind = dice.one_of(kinds);
  std::size_t sides = 2;
  if (kind == FaultKind::kZoneDown) sides = 1;
  if (kind == FaultKind::kPartition && cluster.zones.size() > 2 && dice.once_in(3)) sides = 3;
  fault.sides = random_sides(dice, cluster, sides);
  if (kind == FaultKind::kZoneDown) std::erase_if(fault.sides[0], [](NodeId id) { return id > 1; });
  fault.spec =
      test::fault(kind, nodes_text(cluster, fault.sides[0]), sides > 1 ? nodes_text(cluster, fault.sides[1]) : "");
  if (sides > 2) fault.spec.more.push_back(selector(nodes_text(cluster, fault.sides[2])));
  if (kind == FaultKind::kZoneDown) return fault;
  fault.spec.scope = random_scope(dice, sides == 2);
  fault.spec.reject = kind != FaultKind::kImpair && dice.once_in(3);
  if (dice.once_in(4)) {
    fault.spec.period = std::chrono::milliseconds(dice.roll(300, 3000));
    fault.spec.on = fault.spec.period * dice.roll(1, 9) / 10;
  }
  if (kind != FaultKind::kImpair) return fault;
  fault.spec.one_way = dice.once_in(3);
  for (unsigned step = dice.once_in(3) ? dice.roll(2, 4) : 1; step > 0; --step) {
    fault.spec.impairments.push_back(random_impairment(dice));
  }
  if (dice.once_in(5)) {
    fault.spec.cross_section_bps = dice.roll(1, 100) * 1'000'000ULL;
    for (Impairment& impairment : fault.spec.impairments) impairment.rate_bps = 0;
  }
  return fault;
}

World random_world(unsigned seed) {
  Dice dice(seed);
  World world{random_cluster(dice), {}, {}};
  const unsigned count = dice.roll(1, 4);
  std::vector<unsigned> lengths;
  for (unsigned i = 0; i < count; ++i) lengths.push_back(dice.roll(2, 9));
  std::vector<Phase> phases;
  Nanos start{0};
  for (unsigned number = 0; number < count; ++number) {
    const Nanos end = start + std::chrono::seconds(lengths[number]);
    std::vector<Fault> faults;
    for (unsigned more = dice.roll(0, 3); more > 0; --more) {
      NaiveFault fault = random_fault(dice, world.cluster);
      if (dice.once_in(3)) fault.spec.after = std::chrono::milliseconds(dice.roll(1, 1500));
      fault.from = start + fault.spec.after;
      fault.until = end;
      if (dice.once_in(3)) {
        fault.spec.lasts = std::chrono::milliseconds(dice.roll(100, 500));
        fault.until = fault.from + *fault.spec.lasts;
      } else if (number + 1 < count && dice.once_in(2)) {
        fault.spec.through = fmt::format("p{}", number + 1);
        fault.until = end + std::chrono::seconds(lengths[number + 1]);
      }
      faults.push_back(fault.spec);
      world.faults.push_back(std::move(fault));
    }
    phases.push_back(phase(fmt::format("p{}", number), fmt::format("{}s", lengths[number]), std::move(faults)));
    start = end;
  }
  world.experiment = experiment(std::move(phases));
  return world;
}

// Evaluates the segments as the kernel of one of the two nodes does.
Outcome planned(const Plan& plan, const NodeSchedule& schedule, Direction direction, GroupId peer, const Packet& packet,
                Nanos at, bool to_many = false) {
  Outcome outcome;
  const ScheduleEntry* entry = find_entry(schedule, direction, peer);
  if (entry == nullptr) return outcome;
  for (const FaultSegment& segment : entry->segments) {
    const Window& window = segment.window;
    if (at < window.from || window.until <= at || !matches(segment.scope, packet)) continue;
    if (segment.to_many && !to_many) continue;
    if (segment.period > Nanos{0} && (at - window.from) % segment.period >= segment.on) continue;
    outcome.dropped = segment.treatment == Treatment::kDrop;
    outcome.rejected = segment.treatment == Treatment::kReject;
    if (segment.treatment == Treatment::kImpair) {
      outcome.impairment = plan.impairments[segment.impairment];
    }
    break;
  }
  return outcome;
}

bool alike(const Outcome& first, const Outcome& second) {
  if (first.dropped != second.dropped || first.rejected != second.rejected ||
      first.impairment.has_value() != second.impairment.has_value()) {
    return false;
  }
  if (!first.impairment) return true;
  const Impairment& a = *first.impairment;
  const Impairment& b = *second.impairment;
  const auto near = [](auto x, auto y) { return std::abs(static_cast<double>(x) - static_cast<double>(y)) < 1e-9; };
  bool same = near(a.loss.expected(), b.loss.expected());
  for_each_field(
      [&](const auto& field) { same = same && near(to_number(a.*field.member), to_number(b.*field.member)); });
  return same;
}

std::string say(const Outcome& outcome) {
  if (outcome.dropped) return "dropped";
  if (outcome.rejected) return "rejected";
  return outcome.impairment ? to_string(*outcome.impairment) : "untouched";
}

std::vector<Nanos> interesting_instants(const World& world, Dice& dice) {
  std::vector<Nanos> instants;
  for (const NaiveFault& fault : world.faults) {
    std::vector<Nanos> edges{fault.from, fault.until};
    const auto steps = static_cast<std::int64_t>(fault.spec.impairments.size());
    for (std::int64_t n = 1; n < steps; ++n) {
      edges.push_back(fault.from + (fault.until - fault.from) * n / steps);
    }
    if (fault.spec.period > Nanos{0}) {
      const Nanos cycle = fault.from + fault.spec.period * dice.roll(0, 3);
      edges.insert(edges.end(), {cycle, cycle + fault.spec.on});
    }
    for (const Nanos edge : edges) {
      for (const int offset : {-1, 0}) instants.push_back(edge + Nanos{offset});
    }
  }
  for (int i = 0; i < 10; ++i) instants.push_back(std::chrono::milliseconds(dice.roll(0, 30'000)));
  return instants;
}

Packet random_packet(Dice& dice) {
  static const std::vector<std::uint8_t> kProtocols{IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP, 47};
  static const std::vector<std::uint16_t> kPorts{80, 2181, 3000, 5050, 40000};
  return {dice.one_of(kProtocols), dice.one_of(kPorts), dice.one_of(kPorts)};
}

// The number of comparisons; the first difference is described and ends it.
std::size_t compare(const World& world, const Plan& plan, unsigned seed) {
  Dice dice(seed);
  const std::vector<Nanos> instants = interesting_instants(world, dice);
  std::size_t compared = 0;
  for (NodeId from = 0; from < world.cluster.nodes.size(); ++from) {
    for (NodeId to = 0; to < world.cluster.nodes.size(); ++to) {
      if (from == to) continue;
      const NodeSchedule& sender = plan.schedules[from];
      const NodeSchedule& receiver = plan.schedules[to];
      for (const Nanos at : instants) {
        const Packet packet = random_packet(dice);
        const Outcome wanted = naive(world, plan, from, to, packet, at);
        // Multicast packets pass the sender's gate untreated, as it has no group for them.
        const bool to_many = packet.protocol == IPPROTO_UDP && dice.once_in(2);
        Outcome sent;
        if (!to_many) {
          sent = planned(plan, sender, Direction::kEgress, receiver.group, packet, at);
        }
        const Outcome received = planned(plan, receiver, Direction::kIngress, sender.group, packet, at, to_many);
        const bool cuts = wanted.dropped || wanted.rejected;
        // Impairments happen once, cuts at every end that can.
        const Outcome untouched;
        const bool sent_well = alike(sent, sender.has_agent && !to_many ? wanted : untouched);
        const bool at_receiver = receiver.has_agent && (cuts || to_many || !sender.has_agent);
        const bool received_well = alike(received, at_receiver ? wanted : untouched);
        if (to_many && !receiver.has_agent && !wanted.nothing()) {
          EXPECT_TRUE(std::ranges::any_of(plan.untreated, [&](const UntreatedMulticast& boundary) {
            return boundary.from == sender.group && boundary.to == receiver.group;
          }));
        }
        ++compared;
        if (sent_well && received_well) continue;
        ADD_FAILURE() << "n" << from << " -> n" << to << " at " << at.count() << " ns, protocol "
                      << int{packet.protocol} << " ports " << packet.source << " " << packet.destination
                      << ": should be " << say(wanted) << ", but is " << say(sent) << " as sent and " << say(received)
                      << " as received\n"
                      << describe_plan(plan, world.cluster, world.experiment);
        return compared;
      }
    }
  }
  return compared;
}

TEST(TreatmentProperty, EveryPacketGetsWhatTheFaultsSayTogether) {
  std::size_t planned_worlds = 0;
  std::size_t compared = 0;
  std::map<std::string, std::size_t> refused;
  for (unsigned seed = 1; seed <= 400 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const World world = random_world(seed);
    const auto plan = plan_of(world.cluster, world.experiment);
    if (!plan) {
      // Only documented reasons may refuse a plan.
      const auto code = plan.error().refusal;
      ASSERT_TRUE(code == RefusalCode::kFaultsConflict || code == RefusalCode::kFaultNotEnforceable)
          << plan.error().message;
      ++refused[std::string(type_of(*code).code)];
      continue;
    }
    ++planned_worlds;
    compared += compare(world, *plan, seed);
  }
  EXPECT_GT(planned_worlds, 200U);
  EXPECT_GT(compared, 200'000U);
  for (const auto& [reason, times] : refused) RecordProperty(reason, std::to_string(times));
}

TEST(TreatmentProperty, SegmentsAreInOrderAndWithinTheirTimes) {
  for (unsigned seed = 1000; seed < 1200; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const World world = random_world(seed);
    const auto plan = plan_of(world.cluster, world.experiment);
    if (!plan) continue;
    std::set<std::size_t> used;
    for (const NodeSchedule& schedule : plan->schedules) {
      EXPECT_EQ(schedule.has_agent, world.cluster.nodes[schedule.node].has_agent());
      if (!schedule.has_agent) {
        EXPECT_TRUE(schedule.entries.empty());
        EXPECT_TRUE(schedule.path_targets.empty());
      }
      for (const ScheduleEntry& entry : schedule.entries) {
        ASSERT_FALSE(entry.segments.empty());
        EXPECT_LE(entry.segments.size(), kMaxSegments);
        EXPECT_TRUE(std::is_sorted(
            entry.segments.begin(), entry.segments.end(),
            [](const FaultSegment& first, const FaultSegment& second) { return first.treatment < second.treatment; }));
        for (const FaultSegment& segment : entry.segments) {
          EXPECT_LT(segment.window.from, segment.window.until);
          EXPECT_LE(segment.window.until, plan->fault_end());
          EXPECT_LE(segment.on, segment.period);
          if (segment.treatment == Treatment::kImpair) used.insert(segment.impairment);
        }
        const std::vector<Window> windows = cut_windows(entry.segments);
        for (std::size_t i = 1; i < windows.size(); ++i) {
          EXPECT_LT(windows[i - 1].until, windows[i].from);
        }
      }
    }
    EXPECT_EQ(used.size(), plan->impairments.size());
    for (std::size_t i = 0; i < plan->impairments.size(); ++i) {
      EXPECT_TRUE(check(plan->impairments[i]));
      for (std::size_t j = 0; j < i; ++j) {
        EXPECT_FALSE(plan->impairments[i] == plan->impairments[j]);
      }
    }
  }
}

}  // namespace
}  // namespace zq
