#include "agent/dataplane/gate/kernel_address_map.h"

#include <arpa/inet.h>

#include <array>
#include <bit>
#include <set>

namespace zq {

zq_address to_kernel(const IpAddress& address) { return std::bit_cast<zq_address>(address.bytes()); }

IpAddress from_kernel(const zq_address& address) {
  return IpAddress::from_bytes(std::bit_cast<std::array<std::uint8_t, 16>>(address));
}

Result<KernelAddressMap> sort_address_map(const std::vector<MappedPrefix>& entries, std::uint32_t groups) {
  KernelAddressMap address_map;
  std::set<IpPrefix> seen;
  for (const MappedPrefix& entry : entries) {
    const IpPrefix& prefix = entry.prefix;
    if (entry.group >= groups) {
      return fail(ErrorCode::kInput, "invalid address map: {} is in group {}, but there are {} groups of nodes",
                  prefix.to_string(), entry.group, groups);
    }
    if (!seen.insert(prefix).second) {
      return fail(ErrorCode::kInput, "invalid address map: {} is listed twice", prefix.to_string());
    }
    if (entry.network > kMaxNetworks) {
      return fail(ErrorCode::kInput, "invalid address map: {} is in network {}, but the limit is {} networks per node",
                  prefix.to_string(), entry.network, kMaxNetworks);
    }
    const zq_address address = to_kernel(prefix.address());
    const std::uint32_t place = entry.group | static_cast<std::uint32_t>(entry.network) << ZQ_NETWORK_SHIFT;
    if (prefix.is_v4()) {
      address_map.v4.push_back({ntohl(address.word[3]), prefix.length(), place});
    } else if (prefix.is_host()) {
      address_map.hosts6.add(address, place);
    } else {
      address_map.prefixes6.add({prefix.length(), address}, place);
    }
  }
  return address_map;
}

}  // namespace zq
