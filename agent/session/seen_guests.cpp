#include "agent/session/seen_guests.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "agent/base/list.h"
#include "agent/dataplane/gate/placement.h"
#include "agent/session/guests.h"

namespace zq {
namespace {

// More are a network that is routed through the node.
constexpr std::size_t kMostSeen = 256;
// An address that is back so soon had never gone.
constexpr Nanos kStillHere = std::chrono::seconds(1);
// Virtual machines use a card directly by these devices. Their packets look like the node's own.
constexpr std::string_view kDirectKinds[] = {"macvtap", "ipvtap"};

// Not unspecified, a loopback's, a group's, or known on one link alone.
bool can_be_reached(const IpAddress& address) {
  if (address.is_link_local()) return false;
  if (address.is_v4()) {
    const unsigned first = address.v4_bytes()[0];
    return first != 0 && first != 127 && first < 224;
  }
  const auto& bytes = address.bytes();
  return bytes[0] != 0xff &&
         std::any_of(bytes.begin(), bytes.end() - 1, [](unsigned byte) { return byte != 0; });
}

}  // namespace

SeenGuests::SeenGuests(const std::vector<Uplink>& uplinks, const std::set<unsigned>& doors,
                       std::uint32_t own_group)
    : own_group_(own_group) {
  for (const Uplink& uplink : uplinks) {
    if (!doors.contains(uplink.index)) gates_.insert(uplink.index);
  }
}

Status SeenGuests::take(const std::vector<Sighting>& sightings) {
  for (const Sighting& sighting : sightings) {
    const auto known = guests_.find(sighting.address);
    if (known == guests_.end()) {
      if (guests_.size() >= kMostSeen || !can_be_reached(sighting.address)) continue;
      ZQ_TRY(const std::string door, find_door(sighting.from));
      if (door.empty()) continue;
      guests_.emplace(sighting.address, Guest{.device = door, .since = sighting.at, .lost = {}});
      continue;
    }
    Guest& guest = known->second;
    if (!guest.lost || sighting.at <= *guest.lost) continue;
    guest.shared = sighting.at - *guest.lost < kStillHere;
    guest.since = sighting.at;
    guest.lost.reset();
  }
  return {};
}

Result<std::string> SeenGuests::find_door(unsigned device) {
  const auto [door, is_new] = doors_.try_emplace(device);
  if (is_new) {
    ZQ_TRY(auto socket, NetlinkSocket::open());
    ZQ_TRY(const auto links, list_links(socket));
    door->second = name_door(links, device);
  }
  return door->second;
}

std::string SeenGuests::name_door(const std::vector<Link>& links, unsigned device) const {
  if (device == 0) {
    const auto direct = std::ranges::find_if(
        links, [](const Link& link) { return contains(kDirectKinds, link.kind); });
    return direct == links.end() ? "" : direct->name;
  }
  const Link* door = find_link(links, device);
  if (door == nullptr) return "";
  // A tap is a virtual machine's card: on a bridge also where it has a gate.
  const bool is_tap = door->kind == "tun" && door->framing == Framing::kEthernet;
  const bool is_machine = is_tap && (door->master != 0 || !gates_.contains(device));
  if (!is_machine && way_out(links, gates_, device) != WayOut::kUngated) return "";
  return find_link(links, joined_by(links, device))->name;
}

void SeenGuests::settle(const std::vector<BookAddress>& book, MonoTime now) {
  for (auto& [address, guest] : guests_) {
    const IpPrefix host = IpPrefix::host(address);
    const auto entry = std::ranges::lower_bound(book, host, {}, &BookAddress::prefix);
    const bool counted = entry != book.end() && entry->prefix == host && entry->group == own_group_;
    if (guest.counted && !counted && !guest.shared) guest.lost = now;
    guest.counted = counted;
  }
}

std::vector<SeenAddress> SeenGuests::told() const {
  std::vector<SeenAddress> told;
  for (const auto& [address, guest] : guests_) {
    if (!guest.lost) told.push_back({address, guest.device, guest.since});
  }
  return told;
}

}  // namespace zq
