// Checks that every address in a cluster file identifies exactly one node.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/base/ip.h"
#include "agent/os/names.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct PlacedAddress {
  IpPrefix prefix;
  NodeId node = 0;
  Position position;
};

// Reports addresses that are listed twice, or overlap those of another node. O(n log n).
void check_addresses_apart(std::vector<PlacedAddress> addresses, const Cluster& cluster, TomlReport& report);

// Reports a host name that does not resolve, or that resolves to several addresses of one family. DNS returns those in
// any order, and the order determines the numbers of a node's networks.
void check_found_name(const FoundName& found, const Position& position, TomlReport& report);

// Reports an address that cannot be used between two nodes: loopback, multicast, link-local or unspecified.
void check_address_usable(const IpPrefix& prefix, const Position& position, TomlReport& report);

}  // namespace zq
