// Works out which addresses belong to a copy, from the containers that own its networks.
#pragma once

#include <compare>
#include <set>
#include <vector>

#include "agent/base/ip.h"
#include "controller/platforms/compose/containers.h"

namespace zq::compose {

// What a copy may always call, besides loopback and multicast. It may also answer any caller.
struct Inside {
  struct Port {
    IpAddress address;
    std::uint16_t number = 0;
    bool is_udp = false;

    auto operator<=>(const Port&) const = default;
  };

  std::set<IpPrefix> subnets = {};
  std::set<IpAddress> machine = {};  // its addresses are outside, even in those subnets
  std::set<Port> ports = {};
};

// Returns the addresses of all interfaces in the calling thread's network namespace.
[[nodiscard]] std::set<IpAddress> addresses_of_machine();

// Returns the holders' subnets, their published ports on those addresses, and the name servers in their resolv.conf.
[[nodiscard]] Inside inside_of(const std::vector<Container>& holders, const std::set<IpAddress>& machine);

}  // namespace zq::compose
