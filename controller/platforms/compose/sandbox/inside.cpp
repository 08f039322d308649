#include "controller/platforms/compose/sandbox/inside.h"

#include <ifaddrs.h>
#include <netinet/in.h>

#include <cstring>
#include <memory>

#include "agent/os/file.h"
#include "agent/os/names.h"
#include "agent/os/socket_address.h"

namespace zq::compose {
namespace {

constexpr const char* kDefaultBridge = "bridge";  // the containers of other projects are on it too
constexpr std::uint16_t kNameServerPort = 53;

void add_published_ports(const Container& holder, Inside& inside) {
  for (const Container::Binding& binding : holder.bindings) {
    const bool is_on_all = binding.host == IpAddress() || binding.host == IpAddress::from_v4(INADDR_ANY);
    for (const IpAddress& address : inside.machine) {
      if (is_on_all ? address.is_v4() == binding.host.is_v4() : address == binding.host)
        inside.ports.insert({address, binding.port, binding.is_udp});
    }
  }
}

}  // namespace

std::set<IpAddress> addresses_of_machine() {
  std::set<IpAddress> addresses;
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return addresses;
  const std::unique_ptr<ifaddrs, FreedBy<::freeifaddrs>> owner(first);
  for (const ifaddrs* entry = first; entry != nullptr; entry = entry->ifa_next) {
    const int family = entry->ifa_addr == nullptr ? AF_UNSPEC : entry->ifa_addr->sa_family;
    if (family != AF_INET && family != AF_INET6) continue;
    sockaddr_storage storage{};
    std::memcpy(&storage, entry->ifa_addr, family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
    addresses.insert(address_of(storage));
  }
  return addresses;
}

Inside inside_of(const std::vector<Container>& holders, const std::set<IpAddress>& machine) {
  Inside inside{.machine = machine};
  for (const Container& holder : holders) inside.machine.insert(holder.gateways.begin(), holder.gateways.end());
  for (const Container& holder : holders) {
    for (const auto& [network, addresses] : holder.networks) {
      for (const Container::Address& address : addresses)
        inside.subnets.insert(network == kDefaultBridge ? IpPrefix::host(address.host) : address.subnet);
    }
    add_published_ports(holder, inside);
    for (const IpAddress& server : parse_name_servers(read_file(holder.resolv_conf).value_or(""))) {
      for (const bool is_udp : {true, false}) inside.ports.insert({server, kNameServerPort, is_udp});
    }
  }
  return inside;
}

}  // namespace zq::compose
