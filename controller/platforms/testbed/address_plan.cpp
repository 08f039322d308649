#include "controller/platforms/testbed/address_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

namespace zq::testbed {
namespace {

// Returns the address with number `host` in the subnet of `any`: the last byte for IPv4, the last two for IPv6.
IpAddress in_subnet(const IpAddress& any, std::uint16_t host) {
  auto bytes = any.bytes();
  if (any.is_v4()) {
    bytes[15] = static_cast<std::uint8_t>(host);
  } else {
    for (std::size_t i = subnet_length(any) / 8; i < 14; ++i) bytes[i] = 0;
    bytes[14] = static_cast<std::uint8_t>(host >> 8U);
    bytes[15] = static_cast<std::uint8_t>(host & 0xffU);
  }
  return IpAddress::from_bytes(bytes);
}

class Planner {
 public:
  Status add_node(const Node& node, ZoneAddresses& zone) {
    NodeAddresses entry{node.name, {}};
    const std::vector<std::uint8_t> networks = node.address_networks();
    for (std::size_t i = 0; i < networks.size(); ++i) {
      const IpPrefix& prefix = node.addresses[i];
      if (!prefix.is_host()) {
        return fail(ErrorCode::kInput, "{}: node {} has the prefix {}, but a testbed supports only host addresses",
                    node.position.to_string(), node.name, prefix.to_string());
      }
      ZQ_RETURN_IF_ERROR(add_address(prefix.address(), networks[i], node));
      entry.addresses.push_back(prefix.address());
    }
    if (entry.addresses.empty()) {
      return fail(ErrorCode::kInput, "{}: node {} has no address; give it one, such as 10.66.1.1",
                  node.position.to_string(), node.name);
    }
    zone.nodes.push_back(std::move(entry));
    return {};
  }

  [[nodiscard]] Result<std::vector<Subnet>> subnets(const Zone& zone) const {
    std::vector<Subnet> subnets;
    for (const auto& [key, address] : subnets_) {
      const auto& [name, network, v4] = key;
      // Each subnet needs only one gateway.
      const bool known = std::ranges::count(subnets, address, &Subnet::address) > 0;
      if (name != zone.name || known) continue;
      ZQ_TRY(const IpAddress gateway, free_address(zone, address));
      subnets.push_back({network, address, gateway});
    }
    return subnets;
  }

 private:
  // Returns the highest address of the subnet that no node has.
  [[nodiscard]] Result<IpAddress> free_address(const Zone& zone, const IpAddress& subnet) const {
    for (std::uint16_t host = subnet.is_v4() ? 0xfe : 0xfffe; host > 0; --host) {
      const IpAddress address = in_subnet(subnet, host);
      if (!used_.contains(address)) return address;
    }
    return fail(ErrorCode::kInput, "{}: zone {} has no address left for its gateway in {}/{}",
                zone.position.to_string(), zone.name, subnet.to_string(), subnet_length(subnet));
  }

  Status add_address(const IpAddress& address, std::uint8_t network, const Node& node) {
    const bool v4 = address.is_v4();
    if (!used_.insert(address).second) {
      return fail(ErrorCode::kInput, "{}: node {} has the address {}, which another node has too",
                  node.position.to_string(), node.name, address.to_string());
    }
    const IpAddress subnet = in_subnet(address, 0);
    if (v4 && (address == subnet || address == in_subnet(address, 0xff))) {
      return fail(ErrorCode::kInput, "{}: node {} cannot have {}: it is the network or broadcast address of its /24",
                  node.position.to_string(), node.name, address.to_string());
    }
    const auto known = subnets_.try_emplace({node.zone, network, v4}, subnet).first;
    if (known->second != subnet) {
      return fail(ErrorCode::kInput,
                  "{}: node {} has {}, but its zone {} is {}/{}; in a testbed all nodes of a zone "
                  "share one /{} in each network",
                  node.position.to_string(), node.name, address.to_string(), node.zone, known->second.to_string(),
                  subnet_length(address), subnet_length(address));
    }
    const auto owner = zone_of_subnet_.try_emplace(subnet, node.zone).first;
    if (owner->second != node.zone) {
      return fail(ErrorCode::kInput,
                  "{}: node {} of zone {} has {}, which is in the subnet of zone {} ({}/{}); give "
                  "each zone a subnet of its own",
                  node.position.to_string(), node.name, node.zone, address.to_string(), owner->second,
                  subnet.to_string(), subnet_length(address));
    }
    return {};
  }

  // Maps (zone, network, is IPv4) to the subnet's network address.
  std::map<std::tuple<std::string, std::uint8_t, bool>, IpAddress> subnets_;
  std::map<IpAddress, std::string> zone_of_subnet_;
  std::set<IpAddress> used_;
};

}  // namespace

unsigned subnet_length(const IpAddress& address) { return address.is_v4() ? 24 : 64; }

const Subnet* ZoneAddresses::subnet(std::uint8_t network, bool v4) const {
  const auto found = std::ranges::find_if(subnets, [&](const Subnet& candidate) {
    return candidate.network == network && candidate.address.is_v4() == v4;
  });
  return found == subnets.end() ? nullptr : &*found;
}

Result<std::vector<ZoneAddresses>> plan_addresses(const Cluster& cluster) {
  std::vector<ZoneAddresses> zones;
  Planner planner;
  for (const Zone& zone : cluster.zones) {
    ZoneAddresses entry;
    entry.zone = zone.name;
    for (const Node& node : cluster.nodes) {
      if (node.zone == zone.name) ZQ_RETURN_IF_ERROR(planner.add_node(node, entry));
    }
    if (entry.nodes.empty()) continue;
    ZQ_TRY(entry.subnets, planner.subnets(zone));
    zones.push_back(std::move(entry));
  }
  if (zones.empty()) {
    return fail(ErrorCode::kInput, "{}: the cluster has no nodes to build", cluster.path);
  }
  return zones;
}

}  // namespace zq::testbed
