// Checks that every address in a cluster file has exactly one owner: a node, a zone or an [[external]].
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "agent/base/ip.h"
#include "agent/os/names.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/cluster/cluster_parse.h"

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

// Reads the addresses that belong to no node: the zones' subnets and [[external]].
// IP prefixes may nest; the longest match owns an address. The reader reports a prefix that the file lists twice.
class ExternalReader {
 public:
  // Reads an optional list of addresses and prefixes. With `named`, it may also have host names, which go there.
  std::vector<IpPrefix> read_prefixes(TomlTable& table, std::string_view key, External* named = nullptr);
  // Reads [[external]]. Call it last, when `cluster` has all its zones and nodes.
  std::vector<External> read_externals(TomlTable& root, const Cluster& cluster);

 private:
  std::map<IpPrefix, Position> listed_;
};

// Replaces the addresses of the externals' DNS names with the current ones, except for those that a node or another
// declaration has. Fails with kInput if a name does not resolve.
Status look_up_externals(Cluster& cluster, const LookUpNames& look_up);

}  // namespace zq
