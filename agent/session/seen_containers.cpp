#include "agent/session/seen_containers.h"

#include <algorithm>
#include <string_view>

#include "agent/base/list.h"
#include "agent/dataplane/gate/placement.h"
#include "agent/session/containers.h"

namespace zq {
namespace {

// More addresses than this indicate a network that is routed through the node, not containers.
constexpr std::size_t kMostSeen = 256;
// A container address that sends from this node this soon after it was reported as moved never left the node.
constexpr Nanos kStillHere = std::chrono::seconds(1);
// VMs use a NIC directly through these devices. Their packets look like the node's own.
constexpr std::string_view kDirectKinds[] = {"macvtap", "ipvtap"};

// Returns false for unspecified, loopback, multicast and link-local addresses.
bool can_be_reached(const IpAddress& address) {
  if (address.is_link_local()) return false;
  if (address.is_v4()) {
    const unsigned first = address.v4_bytes()[0];
    return first != 0 && first != 127 && first < 224;
  }
  const auto& bytes = address.bytes();
  return bytes[0] != 0xff && std::any_of(bytes.begin(), bytes.end() - 1, [](unsigned byte) { return byte != 0; });
}

}  // namespace

SeenContainers::SeenContainers(const std::vector<Uplink>& uplinks, const std::set<unsigned>& container_ports,
                               std::uint32_t own_group)
    : own_group_(own_group) {
  for (const Uplink& uplink : uplinks) {
    if (!container_ports.contains(uplink.index)) gates_.insert(uplink.index);
  }
}

Status SeenContainers::take(const std::vector<Sighting>& sightings) {
  for (const Sighting& sighting : sightings) {
    const auto known = containers_.find(sighting.address);
    if (known == containers_.end()) {
      if (containers_.size() >= kMostSeen || !can_be_reached(sighting.address)) continue;
      ZQ_TRY(const std::string container_port, find_container_port(sighting.from));
      if (container_port.empty()) continue;
      containers_.emplace(sighting.address, Container{.device = container_port, .since = sighting.at, .lost = {}});
      continue;
    }
    Container& container = known->second;
    if (!container.lost || sighting.at <= *container.lost) continue;
    container.shared = sighting.at - *container.lost < kStillHere;
    container.since = sighting.at;
    container.lost.reset();
  }
  return {};
}

Result<std::string> SeenContainers::find_container_port(unsigned device) {
  const auto [container_port, is_new] = container_ports_.try_emplace(device);
  if (is_new) {
    ZQ_TRY(auto socket, NetlinkSocket::open());
    ZQ_TRY(const auto links, list_links(socket));
    container_port->second = name_container_port(links, device);
  }
  return container_port->second;
}

std::string SeenContainers::name_container_port(const std::vector<Link>& links, unsigned device) const {
  if (device == 0) {
    const auto direct = std::ranges::find_if(links, [](const Link& link) { return contains(kDirectKinds, link.kind); });
    return direct == links.end() ? "" : direct->name;
  }
  const Link* container_port = find_link(links, device);
  if (container_port == nullptr) return "";
  // A tap device counts as a VM's NIC if it is a bridge port, or if our packet filter is not attached to it.
  const bool is_tap = container_port->kind == "tun" && container_port->framing == LinkFraming::kEthernet;
  const bool is_machine = is_tap && (container_port->master != 0 || !gates_.contains(device));
  if (!is_machine && way_out(links, gates_, device) != WayOut::kUngated) return "";
  return find_link(links, joined_by(links, device))->name;
}

void SeenContainers::settle(const std::vector<MappedPrefix>& address_map, MonoTime now) {
  for (auto& [address, container] : containers_) {
    const IpPrefix host = IpPrefix::host(address);
    const auto entry = std::ranges::lower_bound(address_map, host, {}, &MappedPrefix::prefix);
    const bool counted = entry != address_map.end() && entry->prefix == host && entry->group == own_group_;
    if (container.counted && !counted && !container.shared) container.lost = now;
    container.counted = counted;
  }
}

std::vector<SeenAddress> SeenContainers::reported() const {
  std::vector<SeenAddress> reported;
  for (const auto& [address, container] : containers_) {
    if (!container.lost) reported.push_back({address, container.device, container.since});
  }
  return reported;
}

}  // namespace zq
