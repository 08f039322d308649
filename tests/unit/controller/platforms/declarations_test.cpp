#include "controller/platforms/declarations.h"

#include <gmock/gmock.h>

#include "controller/platforms/registry.h"
#include "controller/systems/files.h"
#include "experiments/format/cluster/address_check.h"

namespace zq {
namespace {

class Declarations : public testing::Test {
 protected:
  std::string addresses_if_dns_has(const std::vector<const char*>& texts) {
    const Status found = look_up_externals(cluster_, [&](const std::vector<std::string>& names) {
      FoundName answer{.name = names.at(0), .error = "no such name"};
      for (const char* const text : texts) answer.addresses.push_back(IpAddress::parse(text).value());
      return std::vector{answer};
    });
    std::string all;
    for (const IpPrefix& prefix : cluster_.externals.at(0).addresses) all += prefix.to_string() + " ";
    return found ? all : found.error().message;
  }

  Cluster cluster_ = read_cluster({.cluster = "shop"}).value();
};

TEST_F(Declarations, FollowTheirNames) {
  add_tables(cluster_, "[[external]]\nname = 'lb'\naddresses = ['10.66.9.1', 'LB.example']\nbackends = 'none'\n");
  cluster_ = parse_cluster(cluster_.text, cluster_.path).value();
  EXPECT_EQ(addresses_if_dns_has({"10.66.9.2"}), "10.66.9.1 10.66.9.2 ");
  EXPECT_EQ(addresses_if_dns_has({"10.66.9.3", "10.66.9.1", "10.66.1.1"}), "10.66.9.1 10.66.9.3 ") << "one is a node's";
  EXPECT_THAT(addresses_if_dns_has({}), testing::HasSubstr("cannot resolve lb.example"));
}

TEST_F(Declarations, OfACommandLineAreStoredInTheText) {
  ASSERT_TRUE(declare_addresses({{"10.66.9.1", "b"}, {"10.77.0.0/16", kNeverLostZone}}, cluster_));
  for (const Cluster& cluster : {cluster_, parse_cluster_offline(cluster_.text, cluster_.path).value()}) {
    ASSERT_EQ(cluster.externals.size(), 2U);
    EXPECT_EQ(cluster.externals[0].zone, "b");
    EXPECT_EQ(cluster.externals[1].zone, "");
    EXPECT_EQ(cluster.externals[1].backends, NodeSet());
  }
  for (const auto& [address, zone] :
       {std::pair("10.66.9.2", "z"), {"10.66.9.1", "a"}, {"10.66.1.1", "b"}, {"::1", "a"}})
    EXPECT_FALSE(declare_addresses({{address, zone}}, cluster_)) << address;
}

TEST_F(Declarations, OfHostsInSeveralZonesLeaveOpenWhetherTheyCallEachOther) {
  ASSERT_TRUE(declare_addresses({{"10.66.9.1", "b"}, {"10.66.9.2", "a"}}, cluster_));
  for (const Cluster& cluster : {cluster_, parse_cluster_offline(cluster_.text, cluster_.path).value()})
    EXPECT_EQ(cluster.externals.at(0).backends, std::nullopt);
}

TEST(NamesAnAddress, UnlessItCanBeAContainer) {
  for (const char* const text : {"10.0.0.1", "fd66::/16", "db.internal"}) EXPECT_TRUE(names_an_address(text)) << text;
  for (const char* const text : {"db", "app-2"}) EXPECT_FALSE(names_an_address(text)) << text;
}

}  // namespace
}  // namespace zq
