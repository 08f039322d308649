// Tests which machines an agent reports as the next hops of its traffic.
#include "agent/session/neighbours.h"

#include <gmock/gmock.h>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

TEST(NextHops, IncludeADeclaredGatewayThatOnlyItsMacAddressIdentifies) {
  const TwoNodes nodes;
  for (const std::string address : {"10.66.0.4", "10.66.0.5", "fe80::4", "10.70.0.3"})
    nodes.a.ip("neighbour add " + address + " lladdr 02:00:00:00:00:04 dev up0");
  nodes.a.ip("neighbour add 10.66.0.6 lladdr 02:00:00:00:00:06 dev up0");
  nodes.a.ip("route add 10.70.0.1 via 10.66.0.5");
  nodes.a.ip("route add 10.70.0.2 via inet6 fe80::4 dev up0");
  nodes.a.ip("route add 10.70.0.3 dev up0");
  nodes.a.ip("route add 10.70.0.4 via 10.66.0.6");
  ArmOrder order;
  order.groups = 2;
  order.external.first = 1;
  order.address_map = {{prefix(TwoNodes::kB4), 0}, {prefix("10.66.0.4"), 1}};
  const auto takes_the_gateway = [&](const char* destination) {
    const auto hops = nodes.a.run([&] { return value_of(find_next_hops(order, {prefix(destination).address()})); });
    return std::ranges::count(hops, prefix("10.66.0.4").address(), &NextHop::gateway) > 0;
  };
  EXPECT_TRUE(takes_the_gateway("10.70.0.1")) << "a second address";
  EXPECT_TRUE(takes_the_gateway("10.70.0.2")) << "a link-local address";
  EXPECT_TRUE(takes_the_gateway("10.70.0.3")) << "proxy ARP";
  EXPECT_FALSE(takes_the_gateway("10.70.0.4")) << "another machine";
  nodes.a.ip("neighbour replace 10.66.0.2 lladdr 02:00:00:00:00:04 dev up0");
  EXPECT_FALSE(takes_the_gateway("10.70.0.3")) << "a network that gives all neighbours one MAC address";
}

}  // namespace
}  // namespace zq::test
