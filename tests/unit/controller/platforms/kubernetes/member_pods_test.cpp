#include "controller/platforms/kubernetes/api/member_pods.h"

#include <gtest/gtest.h>

#include "controller/platforms/kubernetes/api/fault_targets.h"
#include "controller/systems/files.h"

namespace zq::kubernetes {
namespace {

class MemberPodsTest : public testing::Test {
 protected:
  static Result<Cluster> cluster_with(const std::string& keys) {
    return zq::parse_cluster(R"(name = "test"
[[region]]
name = "r"
zone = [{ name = "a", node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "none" },
                              { name = "ip-10-66-1-2.internal", addresses = ["10.66.1.2"], agent = "none" }] }]
[[system]]
name = "store"
endpoint = "http://{ip}:2379"
selector = "app=store"
)" + keys,
                             "test.toml");
  }
  Status take(const std::vector<nlohmann::json>& items) {
    ZQ_TRY(const ListedMembers listed, parse_member_pods(cluster_, system_, items));
    return set_members(cluster_, system_, listed);
  }

  const std::string keys_ = "kind = 'etcd'\nnamespace = 'shop'\n";
  Cluster cluster_ = cluster_with(keys_).value();
  SystemSpec& system_ = cluster_.systems[0];
  nlohmann::json pod_ = nlohmann::json::parse(R"({"metadata": {"name": "store-0"},
    "spec": {"nodeName": "ip-10-66-1-2.internal", "subdomain": "peers"},
    "status": {"podIPs": [{"ip": "10.98.0.7"}]}})");
};

TEST_F(MemberPodsTest, RefusesKeysThatDoNotFitPods) {
  EXPECT_TRUE(cluster_with(keys_ + "nodes = 'all'\ncredentials = 'secret:login/password'\nca = 'secret:tls/ca.crt'"));
  for (const char* const key : {"nodes = 'node:a1'", "unit = 'etcd.service'", "credentials = 'secret:hunter2'"})
    EXPECT_FALSE(cluster_with(keys_ + key)) << key;
  EXPECT_FALSE(cluster_with("kind = 'etcd'"));
  EXPECT_FALSE(cluster_with("kind = 'swarm'\nnamespace = 'shop'"));
}

TEST_F(MemberPodsTest, TheSystemRunsWhereItsUnfinishedPodsAre) {
  nlohmann::json backup = pod_;
  backup["spec"]["nodeName"] = "a1";
  backup["status"]["phase"] = "Succeeded";
  ASSERT_TRUE(take({pod_, backup}));
  EXPECT_EQ(voters_of(cluster_, system_).value(), NodeSet{1});
  EXPECT_EQ(system_.members.at(0).dns_name, "store-0.peers");
}

TEST_F(MemberPodsTest, MembersAndFaultsFindARenamedNodeByItsAddress) {
  pod_["spec"]["nodeName"] = "ip-10-66-1-1.internal";
  pod_["status"]["hostIP"] = "10.66.1.1";
  ASSERT_TRUE(take(std::vector<nlohmann::json>(1, pod_)));
  EXPECT_EQ(voters_of(cluster_, system_).value(), NodeSet{0});
  EXPECT_EQ(parse_selected_pods(cluster_, nlohmann::json::array({pod_})).at(0).node, "a1");
}

TEST_F(MemberPodsTest, NoPodIsLeftOutSilently) {
  EXPECT_FALSE(take({}));
  nlohmann::json other = pod_;
  other["spec"]["nodeName"] = "new";
  EXPECT_FALSE(take({pod_, other}));
  other.erase("status");
  EXPECT_FALSE(take({pod_, other}));
}

}  // namespace
}  // namespace zq::kubernetes
