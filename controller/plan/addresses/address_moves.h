// Describes addresses that appear, disappear or move between nodes during a run.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "controller/plan/addresses/address_map.h"

namespace zq {

class AddressMoves {
 public:
  // `cluster` must outlive this object.
  AddressMoves(const Cluster& cluster, const Attribution& now);

  // Returns one message per change since the last call, like "10.0.0.100 moved from a1 (zone a) to b1 (zone b)". It
  // ignores link-local addresses, which change with every new interface.
  std::vector<std::string> update(const Attribution& reported);

  // Returns whether a node has had the address at any time since construction.
  [[nodiscard]] bool was_on_node(const IpAddress& address) const { return holders_.contains(address); }

 private:
  struct Holders {
    std::vector<NodeId> now;     // the nodes that have the address
    std::optional<NodeId> last;  // the last node that was its only owner
  };

  std::string describe(const IpAddress& address, Holders& holders) const;
  [[nodiscard]] std::string name(NodeId node) const;

  const Cluster& cluster_;
  Inventories known_;
  std::map<IpAddress, Holders> holders_;
};

}  // namespace zq
