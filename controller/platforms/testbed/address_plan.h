// Plans the subnets, gateways and addresses of a testbed's network namespaces. Does no I/O.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::testbed {

// Returns the prefix length of a testbed subnet: 24 for IPv4, 64 for IPv6.
[[nodiscard]] unsigned subnet_length(const IpAddress& address);

struct NodeAddresses {
  std::string node;
  std::vector<IpAddress> addresses;  // in the order of the cluster file
};

// A zone's subnet for one IP family in one of the networks that connect the nodes (see kMaxNetworks).
struct Subnet {
  std::uint8_t network = 0;
  IpAddress address;
  IpAddress gateway;
};

struct ZoneAddresses {
  std::string zone;
  std::vector<Subnet> subnets;  // the subnets in which its nodes have addresses
  std::vector<NodeAddresses> nodes;

  [[nodiscard]] const Subnet* subnet(std::uint8_t network, bool v4) const;
};

// Returns one entry per zone that has nodes, in the cluster's order. Returns kInput if a node has no host address, a
// zone spans several subnets of one network, two zones share a subnet, or an address is used twice.
Result<std::vector<ZoneAddresses>> plan_addresses(const Cluster& cluster);

}  // namespace zq::testbed
