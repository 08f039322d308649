#include "controller/verify/fresh_contact.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

// A fault lasts from T to T+30s. Node a1 reports contacts from b1.
class FreshContact : public ::testing::Test {
 protected:
  [[nodiscard]] std::vector<FindingCode> codes(std::initializer_list<int> offsets) const {
    const auto plan = test::plan_of(cluster_, test::experiment({test::phase("off", "30s", {fault_})}));
    if (!plan) throw std::runtime_error(plan.error().message);
    const MonoTime t = mono_from_ns(1'000'000'000'000);
    std::vector<Contact> contacts;
    for (const int second : offsets) {
      const MonoTime at = t + std::chrono::seconds(second);
      contacts.push_back({2, 0, at, at + std::chrono::milliseconds(500)});
    }
    return assess_contacts(*plan, cluster_, t, "etcd", contacts, evidence_).codes();
  }

  Cluster cluster_ = test::three_zones();
  Fault fault_ = test::fault(FaultKind::kPartition, "zone:a", "!zone:a");
  std::map<NodeId, zonequake::EvidenceReply> evidence_{{0, {}}, {2, {}}};
};

TEST_F(FreshContact, RepeatedContactDisprovesACompletePartition) {
  EXPECT_THAT(codes({10, 12}), testing::ElementsAre(FindingCode::kPartitionLeak));
  fault_ = test::fault(FaultKind::kOneWay, "!zone:a", "zone:a");
  EXPECT_THAT(codes({10, 12}), testing::ElementsAre(FindingCode::kPartitionLeak));
}

TEST_F(FreshContact, ABacklogAndTheTimeAroundThePartitionDisproveNothing) {
  EXPECT_THAT(codes({-9, -5, -1, 0, 1, 30, 33, 36}), testing::IsEmpty());
  EXPECT_THAT(codes({1, 10, 11}), testing::IsEmpty());
}

TEST_F(FreshContact, APathThatTheExperimentLeavesOpenExplainsIt) {
  const Fault complete = fault_;
  fault_.scope.ports = {{2380, 2380}};
  EXPECT_THAT(codes({10, 20}), testing::IsEmpty()) << "other ports";
  fault_ = test::fault(FaultKind::kPartition, "zone:a", "zone:b");
  EXPECT_THAT(codes({10, 20}), testing::IsEmpty()) << "through zone c";
  fault_ = test::fault(FaultKind::kOneWay, "zone:a", "!zone:a");
  EXPECT_THAT(codes({10, 20}), testing::IsEmpty()) << "the other direction";
  fault_ = complete;
  cluster_.externals.push_back({"lb", {*IpPrefix::parse("10.66.9.9")}});
  EXPECT_THAT(codes({10, 20}), testing::ElementsAre(FindingCode::kPartitionLeak));
  fault_.externals.emplace_back().reachable = true;
  EXPECT_THAT(codes({10, 20}), testing::IsEmpty()) << "through the external";
}

TEST_F(FreshContact, AnExemptionExplainsItOnlyIfBothNodesUsedIt) {
  cluster_.exempt.emplace_back().port = 2380;
  evidence_[0].add_exemptions()->set_packets(5);
  EXPECT_THAT(codes({10, 20}), testing::ElementsAre(FindingCode::kPartitionLeak));
  evidence_[2].add_exemptions()->set_packets(5);
  EXPECT_THAT(codes({10, 20}), testing::ElementsAre(FindingCode::kTrafficLeftOut));
}

}  // namespace
}  // namespace zq
