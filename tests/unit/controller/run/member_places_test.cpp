#include <gtest/gtest.h>

#include "controller/run/monitors/member_follower.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

class MemberPlacesTest : public testing::Test {
 protected:
  static MemberPod pod_on(NodeId node, const char* name = "s-0") {
    return {name, node, {IpAddress::parse(fmt::format("10.98.{}.1", node)).value()}, "uid", "s-0.store"};
  }
  static Cluster with_store() {
    Cluster cluster = test::three_zones();
    test::add_system(cluster, "etcd", "all");
    cluster.systems[0].name_space = "shop";
    cluster.systems[0].members = {pod_on(0)};
    return cluster;
  }
  Findings take(const std::vector<MemberPod>& pods) { return places_.take(cluster_.systems[0], pods); }

  const Cluster cluster_ = with_store();
  MemberPlaces places_{cluster_};
};

TEST_F(MemberPlacesTest, FollowsAPodByItsName) {
  EXPECT_TRUE(take({pod_on(0)}).all().empty());
  EXPECT_TRUE(take({}).all().empty());
  EXPECT_EQ(take({pod_on(1)}).codes(), std::vector{FindingCode::kMemberReplaced});
  EXPECT_TRUE(take({pod_on(1), pod_on(2, "s-1")}).has(FindingEffect::kInvalid));
}

TEST_F(MemberPlacesTest, APodMayChangeSidesOnlyAfterTheFault) {
  Plan plan;
  plan.faults.emplace_back().sides = {NodeSet{0, 1}, NodeSet{2}};
  const Nanos end = plan.faults[0].window.until = std::chrono::seconds(10);
  take({pod_on(1)});
  EXPECT_FALSE(places_.on_wrong_side(plan, {}));
  take({pod_on(2)});
  EXPECT_TRUE(places_.on_wrong_side(plan, {}));
  EXPECT_FALSE(places_.on_wrong_side(plan, end));
}

TEST_F(MemberPlacesTest, AllNamesOfAPodLeadToItsNewAddress) {
  take({pod_on(2)});
  std::vector<zonequake::HostName> names(1);
  names[0].set_name("s-0.example");
  names[0].add_addresses("10.98.0.1");
  places_.update_names(names);
  std::map<std::string, std::string> pinned;
  for (const zonequake::HostName& name : names) pinned[name.name()] = name.addresses(0);
  for (const char* const name : {"s-0.example", "10.98.0.1", "s-0.store", "s-0.store.shop.svc.cluster.local"})
    EXPECT_EQ(pinned[name], "10.98.2.1") << name;
}

TEST_F(MemberPlacesTest, APodWithTheAddressOfAMissingOneDoesNotVoteTwice) {
  Cluster two = with_store();
  two.systems[0].members.push_back(pod_on(1, "s-1"));
  EXPECT_TRUE(MemberPlaces(two).take(two.systems[0], {pod_on(1)}).has(FindingEffect::kInvalid));
}

}  // namespace
}  // namespace zq
