#include "controller/verify/undeclared.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/api/address_codec.h"

namespace zq {
namespace {

// Nodes a1 and a2 are partitioned from b1.
class UndeclaredTrafficTest : public ::testing::Test {
 protected:
  using Fingerprints = std::vector<std::uint64_t>;
  static constexpr std::uint64_t kRequest = 100, kOtherRequest = 102, kResponse = 201;

  UndeclaredTrafficTest() {
    for (const char* name : {"a1", "a2", "b1"}) cluster_.nodes.emplace_back().name = name;
    for (const GroupId group : {0U, 0U, 1U}) plan_.schedules.emplace_back().group = group;
    plan_.bypassable = {{0, 1}, {1, 0}};
  }
  void talk(NodeId node, const Fingerprints& sent = {}, const Fingerprints& received = {}) {
    zonequake::EvidenceReply reply;
    auto& undeclared_peer = *reply.add_unattributed()->add_undeclared_peers();
    undeclared_peer.set_address(to_wire(address_));
    undeclared_peer.mutable_sent()->Add(sent.begin(), sent.end());
    undeclared_peer.mutable_received()->Add(received.begin(), received.end());
    traffic_.add(node, reply);
  }
  [[nodiscard]] Findings assess(bool is_target = false) const {
    QueryTargets targets;
    if (is_target) targets[address_] = "the target of check 'shop'";
    return assess_undeclared(cluster_, traffic_.on_both_sides(plan_), targets);
  }

  IpAddress address_ = *IpAddress::parse("10.66.0.99");
  Cluster cluster_;
  Plan plan_;
  UndeclaredTraffic traffic_;
};

TEST_F(UndeclaredTrafficTest, ATargetPreventsAPassOnlyIfItTalksToBothSides) {
  talk(0, {kRequest});
  talk(1, {}, {kRequest});
  EXPECT_THAT(assess(true).codes(), testing::IsEmpty());
  talk(2);
  EXPECT_THAT(assess(true).texts(FindingEffect::kInconclusive),
              testing::ElementsAre(testing::HasSubstr("10.66.0.99 is the target of check 'shop'")));
  plan_.bypassable.clear();
  EXPECT_THAT(assess(true).codes(), testing::IsEmpty()) << "the fault treats the outside";
}

TEST_F(UndeclaredTrafficTest, ATargetThatIsNoNodeMayConnectFromAnotherAddress) {
  plan_.groups = {{0, 1}, {2}};
  plan_.faults.push_back({.kind = "partition", .phase = "off", .packets = true, .impact = {.harmed = {2}}});
  plan_.address_map = {{*IpPrefix::parse("10.66.0.11"), 0}};
  const auto codes_with = [&](const char* target) {
    return assess_clients(cluster_, plan_, traffic_.clients_of_isolated_nodes(plan_),
                          {{*IpAddress::parse(target), "the target of check 'shop'"}})
        .codes();
  };
  talk(2, {kRequest}, {kResponse});
  EXPECT_THAT(codes_with("10.66.0.98"), testing::IsEmpty()) << "it only answers b1";
  talk(2, {kResponse}, {kRequest});
  EXPECT_THAT(codes_with("10.66.0.98"), testing::ElementsAre(FindingCode::kPathAroundFault));
  EXPECT_THAT(codes_with("10.66.0.11"), testing::IsEmpty()) << "the check goes to a node";
  EXPECT_THAT(codes_with("127.0.0.1"), testing::IsEmpty());
  talk(0, {kResponse}, {kRequest});
  EXPECT_THAT(codes_with("10.66.0.98"), testing::IsEmpty()) << "it monitors both sides";
}

TEST_F(UndeclaredTrafficTest, AMonitoringServerIsOnlyListed) {
  // It sends both sides the same request and gets the same response, which it also gives itself.
  talk(0, {kResponse, kOtherRequest}, {kRequest, kResponse});
  talk(2, {kResponse, kOtherRequest}, {kRequest, kResponse});
  EXPECT_THAT(assess().codes(), testing::ElementsAre(FindingCode::kTrafficLeftOut));
  EXPECT_THAT(assess().texts(FindingEffect::kNote), testing::ElementsAre(testing::HasSubstr("10.66.0.99 (a1 and b1)")));
}

TEST_F(UndeclaredTrafficTest, ARequestThatCrossesShowsARelay) {
  talk(0, {kRequest}, {kRequest});
  talk(2, {kRequest});
  EXPECT_THAT(assess().texts(FindingEffect::kUnproven),
              testing::ElementsAre(testing::HasSubstr("relayed traffic from b1 to a1")));
  plan_.bypassable = {{0, 1}};
  EXPECT_THAT(assess().codes(), testing::ElementsAre(FindingCode::kTrafficLeftOut)) << "that direction has no fault";
}

TEST_F(UndeclaredTrafficTest, ARequestThatLeavesByAnotherAddressShowsARelay) {
  talk(2, {kRequest});
  address_ = *IpAddress::parse("10.66.0.97");
  talk(0, {}, {kOtherRequest});
  EXPECT_THAT(assess().codes(), testing::IsEmpty());
  talk(0, {}, {kRequest});
  EXPECT_THAT(assess().texts(FindingEffect::kUnproven),
              testing::ElementsAre(testing::HasSubstr("10.66.0.99 relayed traffic from b1 to a1")));
}

TEST_F(UndeclaredTrafficTest, AStreamOfResponsesThatCrossesShowsARelay) {
  talk(0, {kResponse});
  talk(2, {}, {kResponse});
  EXPECT_THAT(assess().codes(), testing::ElementsAre(FindingCode::kTrafficNotCovered));
}

}  // namespace
}  // namespace zq
