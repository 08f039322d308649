#include "controller/verify/exempted.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

zonequake::EvidenceReply reported_of(std::uint32_t exemption, std::uint64_t packets) {
  zonequake::EvidenceReply reply;
  zonequake::ExemptionEvidence& reported = *reply.add_exemptions();
  reported.set_exemption(exemption);
  reported.set_packets(packets);
  return reply;
}

TEST(ExemptedTraffic, IsReportedByExemptionWithWhoCountedIt) {
  Cluster cluster;
  cluster.exempt.resize(2);
  cluster.exempt[0].protocol = "tcp";
  cluster.exempt[0].port = 22;
  cluster.exempt[0].why = "the operators' way in";
  cluster.exempt[1].prefix = *IpPrefix::parse("10.9.0.0/16");
  ExemptedTraffic exempted;
  EXPECT_THAT(exempted.lines(cluster), IsEmpty());
  exempted.add("a1", reported_of(0, 40));
  exempted.add("b1", reported_of(0, 8));
  for (const char* node : {"a1", "a2", "a3", "b1", "b2", "b3", "c1", "c2"}) {
    exempted.add(node, reported_of(2, 1));
  }
  exempted.add("b1", reported_of(1, 3));
  EXPECT_THAT(exempted.lines(cluster),
              ElementsAre("exemption for tcp port 22 (the operators' way in): 48 packets passed on a1, b1",
                          "exemption for address 10.9.0.0/16: 3 packets passed on b1",
                          "exemption for the controller's connections to its agents: 8 packets passed on a1, "
                          "a2, a3, b1, b2, b3 and 2 more"));
}

}  // namespace
}  // namespace zq
