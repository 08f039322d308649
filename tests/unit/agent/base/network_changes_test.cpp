#include "agent/base/network_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

constexpr const char* kBefore =
    "link eth0 index 2 mtu 1500 flags 0x1003 master 0 kind veth xdp -\n"
    "link lo index 1 mtu 65536 flags 0x9 master 0 kind - xdp -\n"
    "qdisc eth0 noqueue handle 0:0 parent ffff:ffff options -\n"
    "way b1 10.66.2.1 eth0 via 10.66.1.254\n";

std::string with(std::string text, const std::string& old, const std::string& replacement) {
  const std::size_t at = text.find(old);
  EXPECT_NE(at, std::string::npos) << old;
  return text.replace(at, old.size(), replacement);
}

TEST(NetworkChanges, OthersAreReportedFromWhatToWhat) {
  std::string after = with(kBefore, "mtu 1500", "mtu 1400");
  after = with(after, "noqueue handle 0:0 parent ffff:ffff options -",
               "pfifo handle 8001:0 parent ffff:ffff options f4010000");
  after = with(after, "eth0 via 10.66.1.254", "eth1");
  after = with(after, "0x9", "0x8");
  const NetworkChanges changes = changes_between(kBefore, after);
  EXPECT_THAT(changes.left, IsEmpty());
  EXPECT_THAT(changes.others,
              UnorderedElementsAre("eth0: mtu 1500 -> 1400", "eth0: root qdisc noqueue -> pfifo limit 500",
                                   "lo: state up -> down", "route to b1: 10.66.2.1 eth0 via 10.66.1.254 -> eth1"));
  EXPECT_THAT(changes_between(kBefore, kBefore).others, IsEmpty());
}

TEST(NetworkChanges, ADeviceComesAndGoesWithAllItHas) {
  const std::string after = std::string(kBefore) +
                            "link x0 index 9 mtu 1500 flags 0x1003 master 0 kind veth xdp -\n"
                            "qdisc x0 noqueue handle 0:0 parent ffff:ffff options -\n";
  EXPECT_THAT(changes_between(kBefore, after).others, ElementsAre("x0: device of kind veth added"));
  EXPECT_THAT(changes_between(after, kBefore).others, ElementsAre("x0: device removed"));
}

constexpr const char* kClsact = "qdisc eth0 clsact handle ffff:0 parent ffff:fff1 options -\n";
constexpr const char* kForeign =
    "filter eth0 parent ffff:fff3 pref 9 protocol 0x0003 chain 0 bpf handle 0x1 options "
    "name=counter 8=01000000\n";
constexpr const char* kGate =
    "filter eth0 parent ffff:fff3 pref 1 protocol 0x0003 chain 0 bpf handle 0x7a71 options "
    "name=zonequake_gate 8=01000000\n";

TEST(NetworkChanges, OurLeftoversAreReportedSeparately) {
  const NetworkChanges changes =
      changes_between(kBefore, std::string(kBefore) + kClsact + kGate +
                                   "link zq-egress index 7 mtu 1500 flags 0x83 master 0 kind ifb xdp -\n");
  EXPECT_THAT(changes.others, IsEmpty());
  EXPECT_THAT(changes.left,
              UnorderedElementsAre("eth0: hooks clsact", "eth0: egress filter pref 1 bpf 0x7a71 zonequake_gate",
                                   "zq-egress: device ifb"));
}

TEST(NetworkChanges, OurClsactStaysForAForeignFilter) {
  const NetworkChanges changes = changes_between(kBefore, std::string(kBefore) + kClsact + kForeign);
  EXPECT_THAT(changes.left, IsEmpty());
  EXPECT_THAT(changes.others,
              UnorderedElementsAre("eth0: hooks none -> clsact", "eth0: egress filter pref 9 bpf 0x1 none -> counter"));
  EXPECT_THAT(changes_between(kBefore, std::string(kBefore) + kClsact).left, ElementsAre("eth0: hooks clsact"));
}

TEST(NetworkChanges, OtherProgramsOnAHookAreNamed) {
  const std::string after = std::string(kBefore) + "hook eth0 egress tcx program 12 'lb'\n" +
                            "hook eth0 ingress tcx program 13 'zq_gate_ingress'\n";
  const NetworkChanges changes = changes_between(kBefore, after);
  EXPECT_THAT(changes.others, ElementsAre("eth0: egress tcx program 12 'lb' none -> present"));
  EXPECT_THAT(changes.left, ElementsAre("eth0: ingress tcx program 13 'zq_gate_ingress' present"));
}

}  // namespace
}  // namespace zq
