#include "controller/platforms/compose/sandbox/inside.h"

#include <gmock/gmock.h>

#include "agent/base/json.h"

namespace zq::compose {
namespace {

IpAddress ip(const char* text) { return IpAddress::parse(text).value(); }

TEST(InsideOfACopy, HasItsSubnetsAndItsPublishedPortsButNotTheMachine) {
  const std::vector<Container> holders = inspected_containers(parse_json(R"([{"NetworkSettings": {
    "Networks": {"copy_front": {"IPAddress": "10.89.1.2", "IPPrefixLen": 24, "Gateway": "10.89.1.1"},
                 "bridge": {"IPAddress": "10.88.0.5", "IPPrefixLen": 16, "Gateway": ""}},
    "Ports": {"80/tcp": [{"HostIp": "192.0.2.1", "HostPort": "8080"}], "81/tcp": null,
              "53/udp": [{"HostIp": "0.0.0.0", "HostPort": "5353"}]}}}])"));
  const Inside inside = inside_of(holders, {ip("192.0.2.1"), ip("2001:db8::1")});
  EXPECT_THAT(inside.subnets,
              testing::ElementsAre(IpPrefix::parse("10.88.0.5").value(), IpPrefix::parse("10.89.1.0/24").value()))
      << "other projects share the default bridge";
  EXPECT_THAT(inside.machine, testing::Contains(ip("10.89.1.1")));
  EXPECT_THAT(inside.ports, testing::UnorderedElementsAre(Inside::Port{ip("192.0.2.1"), 8080, false},
                                                          Inside::Port{ip("192.0.2.1"), 5353, true},
                                                          Inside::Port{ip("10.89.1.1"), 5353, true}));
}

}  // namespace
}  // namespace zq::compose
