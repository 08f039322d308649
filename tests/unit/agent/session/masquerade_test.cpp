#include "agent/session/masquerade.h"

#include <gtest/gtest.h>
#include <netinet/in.h>

namespace zq {
namespace {

// This node has 10.66.1.0/24, and a fault on the pods with the addresses *.7 separates it from 10.66.2.0/24.
class Masquerade : public testing::Test {
 protected:
  Masquerade() { segment_.scope.pod_set = 1; }
  static IpAddress ip(const std::string& end) { return *IpAddress::parse("10.66." + end); }
  bool escapes(const char* client, const char* dialled, const char* server, const char* seen) {
    return !find_masqueraded({{IPPROTO_TCP, {ip(client), ip(dialled), 40'000}, {ip(server), ip(seen), 8080}}}, order_,
                             {{*IpPrefix::parse("10.66.1.0/24"), 0}, {*IpPrefix::parse("10.66.2.0/24"), 1}},
                             {{ip("1.7"), 1}, {ip("2.7"), 1}}, {{Direction::kEgress, 1, {segment_}}})
                .empty();
  }

  ArmOrder order_;
  FaultSegment segment_;
};

TEST_F(Masquerade, EscapesOnlyIfNoSelectedAddressCrossesTheFault) {
  EXPECT_TRUE(escapes("1.7", "2.1", "2.1", "1.1")) << "masqueraded";
  EXPECT_TRUE(escapes("2.1", "1.1", "1.7", "2.1")) << "a node port";
  EXPECT_FALSE(escapes("1.8", "2.1", "2.1", "1.1")) << "another pod";
  EXPECT_FALSE(escapes("1.7", "3.1", "3.1", "1.1")) << "not across the fault";
  EXPECT_FALSE(escapes("1.7", "9.9", "2.7", "1.1")) << "the server is selected too";
  EXPECT_FALSE(escapes("1.7", "9.9", "2.8", "1.7")) << "to a Service";
  EXPECT_FALSE(escapes("1.8", "9.9", "2.7", "1.8")) << "to the selected pods' Service";
}

TEST_F(Masquerade, OtherPortsAndExemptConnectionsDoNotCount) {
  segment_.scope.ports = {{443, 443}};
  EXPECT_FALSE(escapes("1.7", "2.1", "2.1", "1.1"));
  segment_.scope.ports = {{8080, 8080}};
  EXPECT_TRUE(escapes("1.7", "2.1", "2.1", "1.1"));
  order_.exempt.emplace_back().port = 8080;
  EXPECT_FALSE(escapes("1.7", "2.1", "2.1", "1.1"));
}

}  // namespace
}  // namespace zq
