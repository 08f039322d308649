// Converts the address map to the layout of the gate's BPF maps.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "agent/base/scope.h"
#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/address_tree.h"

namespace zq {

[[nodiscard]] zq_address to_kernel(const IpAddress& address);
[[nodiscard]] IpAddress from_kernel(const zq_address& address);

// The keys and values for one BPF map.
template <class Key>
struct AddressMapPart {
  std::vector<Key> keys;
  std::vector<std::uint32_t> places;

  void add(const Key& key, std::uint32_t place) {
    keys.push_back(key);
    places.push_back(place);
  }
};
struct KernelAddressMap {
  std::vector<AddressTree::Entry> v4;
  AddressMapPart<zq_address> hosts6;
  AddressMapPart<zq_prefix6> prefixes6;
};

// Splits the address prefixes by BPF map. Fails with kInput on a duplicate, or an unknown group of nodes or network.
Result<KernelAddressMap> sort_address_map(const std::vector<MappedPrefix>& entries, std::uint32_t groups);

}  // namespace zq
