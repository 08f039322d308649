// Impairments that path probes cannot vouch for: offload, queues, shared addresses.
#include "controller/verify/impairment_witness.h"

#include <gmock/gmock.h>

#include "agent/api/address_codec.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

// Loss of what zone a sends to zone b.
Plan plan_of_loss(double share) {
  Fault lossy = test::fault(FaultKind::kImpair, "zone:a", "zone:b");
  lossy.one_way = true;
  lossy.impairments.emplace_back().loss = {LossModel::Kind::kRandom, {share}};
  return test::plan_of(test::three_zones(), test::experiment({test::phase("off", "10s", {lossy})})).value();
}

TEST(ImpairmentWitness, LossOfOffloadUnitsIsUnprovenWhereItMatters) {
  const auto texts = [](double loss, std::uint64_t units, std::uint64_t packets) {
    FaultEvidenceRecord record{.node = "a1"};
    record.reported.set_treatment(zonequake::IMPAIR);
    record.reported.set_impaired_packets(units);
    record.reported.set_impaired_segments(packets);
    return assess_offload(plan_of_loss(loss), {record}).texts(FindingEffect::kUnproven);
  };
  EXPECT_THAT(texts(0.003, 5'000, 120'000),
              testing::ElementsAre(testing::HasSubstr("offload on a1 merged 120000 packets")));
  EXPECT_THAT(texts(0.003, 120'000, 120'000), testing::IsEmpty());
  EXPECT_THAT(texts(0.003, 120'000, 125'000), testing::IsEmpty()) << "4 % more losses";
  EXPECT_THAT(texts(0.003, 500, 700), testing::IsEmpty()) << "less than one more loss";
  EXPECT_THAT(texts(1, 5'000, 120'000), testing::IsEmpty()) << "everything is lost either way";
}

TEST(ImpairmentWitness, AQueueMustSendAndKeepItsRate) {
  const auto codes = [](std::uint64_t packets) {
    FaultEvidenceRecord record{.node = "a1"};
    record.reported.set_queued_segments(100'000);
    record.reported.set_first_impaired_mono_ns(1'000'000'000);
    record.reported.set_last_impaired_mono_ns(11'000'000'000);
    QueueRecord queue{.node = "a1", .rate_bps = 8'000'000};
    queue.reported.set_sent_packets(packets);
    queue.reported.set_sent_bytes(packets * 1000);
    return assess_shaping({record}, {queue}).codes();
  };
  EXPECT_THAT(codes(10'000), testing::IsEmpty());
  EXPECT_THAT(codes(12'000), testing::ElementsAre(FindingCode::kQueueNotInForce));
  EXPECT_THAT(codes(0), testing::ElementsAre(FindingCode::kQueueNotInForce));
}

TEST(ImpairmentWitness, ASharedAddressIsNamedIfItsPacketsShouldHaveBeenImpaired) {
  constexpr NodeId kA1 = 0, kA2 = 1, kB1 = 2, kC1 = 4;
  const IpAddress service = IpAddress::parse("10.68.0.1").value();
  const auto texts = [&](const NodeSet& holders, NodeId sender, const char* used) {
    zonequake::EvidenceReply reply;
    reply.add_unattributed()->add_undeclared_peers()->set_address(to_wire(IpAddress::parse(used).value()));
    return assess_shared_addresses(plan_of_loss(0.5), test::three_zones(), {{service, holders}}, {{sender, reply}})
        .texts(FindingEffect::kUnproven);
  };
  EXPECT_THAT(texts({kB1, kC1}, kA1, "10.68.0.1"),
              testing::ElementsAre(testing::HasSubstr("from a1 to 10.68.0.1 were not impaired, because b1, c1")));
  EXPECT_THAT(texts({kB1, kC1}, kA1, "10.68.0.2"), testing::IsEmpty());
  EXPECT_THAT(texts({kA2, kC1}, kA1, "10.68.0.1"), testing::IsEmpty());
  EXPECT_THAT(texts({kA1, kC1}, kB1, "10.68.0.1"), testing::IsEmpty()) << "the other direction";
}

TEST(ImpairmentWitness, ASubnetDoesNotHideASharedAddress) {
  Plan plan = plan_of_loss(0.5);
  const auto subnet = static_cast<GroupId>(plan.groups.size());
  plan.address_map.push_back({IpPrefix::parse("10.68.0.0/24").value(), subnet});
  zonequake::EvidenceReply reply;
  const auto codes = [&] {
    const SharedAddresses shared{{IpAddress::parse("10.68.0.1").value(), NodeSet{2, 4}}};
    return assess_shared_addresses(plan, test::three_zones(), shared, {{0, reply}}).codes();
  };
  reply.add_counters()->set_group(subnet);
  EXPECT_THAT(codes(), testing::IsEmpty()) << "a1 sent nothing to the subnet";
  reply.mutable_counters(0)->set_passed_packets(1);
  EXPECT_THAT(codes(), testing::ElementsAre(FindingCode::kTrafficNotReadable));
  ScheduleEntry alike = plan.schedules[0].entries.front();
  alike.peer = subnet;
  plan.schedules[0].entries.push_back(alike);
  EXPECT_THAT(codes(), testing::IsEmpty()) << "the subnet has the same loss";
}

}  // namespace
}  // namespace zq
