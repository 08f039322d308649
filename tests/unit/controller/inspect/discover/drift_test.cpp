// Tests finding nodes that were added, removed or moved since the cluster file was written.
#include "controller/inspect/discover/drift.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/systems/files.h"

namespace zq {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr const char* kFile = R"(name = "prod"
[[region]]
name = "east"
[[region.zone]]
name = "a"
node = [
  { name = "m1", roles = ["master"], addresses = ["10.1.0.1"], agent = "unix:/m1" },
  { name = "a1", roles = ["agent"], addresses = ["10.1.0.2"], agent = "unix:/a1" },
]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["agent"], addresses = ["10.2.0.1"], agent = "unix:/b1" }]
[[system]]
name = "swarm"
kind = "swarm"
nodes = "all"
endpoint = "unix:/run/docker.sock"
)";

class DriftTest : public ::testing::Test {
 protected:
  DriftTest() {
    for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
      const Node& node = cluster_.nodes[id];
      Member member;
      member.node = id;
      member.name = node.name;
      member.addresses = {node.addresses[0].address()};
      member.where = {{.by = "label", .zone = node.zone, .region = node.region}};
      members().push_back(member);
      Inventory inventory;
      inventory.addresses = {{node.addresses[0].address(), "eth0"}};
      inventories_.push_back(std::make_shared<const Inventory>(inventory));
    }
  }
  std::vector<Member>& members() { return roll_.members["swarm"]; }
  void hold(NodeId node, const std::string& address) {
    Inventory inventory;
    inventory.addresses = {{*IpAddress::parse(address), "eth0"}};
    inventories_[node] = std::make_shared<const Inventory>(inventory);
  }
  [[nodiscard]] std::vector<std::string> drift() const {
    std::vector<std::string> lines;
    for (const Drift& drift : find_drift(cluster_, roll_, attribute_containers(cluster_, inventories_))) {
      lines.push_back(drift.kind + " " + drift.node + ": " + drift.text);
    }
    return lines;
  }

  Cluster cluster_ = *parse_cluster(kFile, "prod.toml");
  RollCall roll_;
  Inventories inventories_;
};

TEST_F(DriftTest, ThereIsNoneWhileAllIsAsWritten) { EXPECT_THAT(drift(), IsEmpty()); }

TEST_F(DriftTest, NodesComeAndGo) {
  members()[2].node.reset();
  members()[2].name = "c1";
  members()[2].addresses = {*IpAddress::parse("10.3.0.1")};
  EXPECT_THAT(drift(), ElementsAre("added c1: swarm lists c1 at 10.3.0.1, which prod.toml does not have",
                                   "removed b1: swarm does not list b1, but prod.toml:12:9 does"));
}

TEST_F(DriftTest, NodesMoveToOtherZones) {
  members()[1].where[0].zone = "b";
  EXPECT_THAT(drift(), ElementsAre("zone a1: swarm says a1 is in zone b, prod.toml:8:3 says a"));
}

// The system knows the new address already: it is the same node, as its agent says.
TEST_F(DriftTest, AddressesChange) {
  hold(2, "10.2.0.9");
  members()[2].node.reset();
  members()[2].addresses = {*IpAddress::parse("10.2.0.9")};
  EXPECT_THAT(drift(), ElementsAre("address b1: swarm reaches b1 at 10.2.0.9, which prod.toml:12:9 "
                                   "does not list"));
  members()[2].node = 2;  // known by its name
  EXPECT_EQ(drift().size(), 1U);
  hold(1, "10.2.0.1");
  EXPECT_THAT(drift(), Contains("address b1: 10.2.0.1 is not on b1, although prod.toml:12:9 says so; it is on "
                                "a1"));
}

// Virtual machines that are listed as they should be, and what only others see of a node.
TEST_F(DriftTest, AddressesThatNoNodeReportsAreIgnored) {
  cluster_.nodes[1].addresses.push_back(*IpPrefix::parse("10.1.0.77"));
  cluster_.nodes[1].addresses.push_back(*IpPrefix::parse("203.0.113.7"));
  EXPECT_THAT(drift(), IsEmpty());
  Inventory with_machine = *inventories_[1];
  with_machine.seen = {{*IpAddress::parse("10.1.0.77"), "br0", {}}};
  inventories_[1] = std::make_shared<const Inventory>(with_machine);
  EXPECT_THAT(drift(), IsEmpty());
  std::swap(inventories_[1], inventories_[2]);
  EXPECT_THAT(drift(), Contains(testing::HasSubstr("10.1.0.77 is not on a1"))) << "it moved";
}

TEST_F(DriftTest, ASystemThatFailsToListItsMembersIsReported) {
  roll_ = {};
  roll_.unable["apps"] = "systems of its kind do not list their members";
  EXPECT_THAT(drift(), IsEmpty());
  roll_.silent["swarm"] = "Connection refused";
  EXPECT_THAT(drift(), ElementsAre("silent swarm: swarm did not report its members: Connection refused"));
}

}  // namespace
}  // namespace zq
