#include "agent/session/guests.h"

#include <algorithm>
#include <optional>

namespace zq {
namespace {

// Neither end of a pair carries the other.
bool is_pair_end(const Link& link) { return link.kind == "veth" || link.kind == "netkit"; }

class Machine {
 public:
  Machine(const Surroundings& around, int own, const std::vector<OtherNetns>& others)
      : links_(around.links), gates_(place_gates(around)), own_(own), others_(others) {
    for (const Route& route : around.routes) {
      if (route.gateway) gateways_.insert(route.device);
    }
  }

  Guests guests() {
    for (const Link& door : links_) {
      if (!is_door(door) || door.away_netns == own_ || !leads_in(door)) continue;
      guests_.doors.insert(door.index);
      guests_.by.emplace(door.away_netns, joined_by(links_, door.index));
    }
    // Guests carry others, and so on.
    for (bool more = true; more;) {
      more = false;
      for (const OtherNetns& other : others_) {
        if (other.id == own_ || guests_.by.contains(other.id)) continue;
        const auto device = carrier_of(other);
        if (device) guests_.by.emplace(other.id, *device);
        more = more || device.has_value();
      }
    }
    return guests_;
  }

 private:
  static bool is_door(const Link& link) { return is_pair_end(link) && link.lower_away; }

  [[nodiscard]] bool is_port_there(int netns, unsigned index) const {
    const auto other = std::ranges::find(others_, netns, &OtherNetns::id);
    return other != others_.end() && is_port(other->links, index);
  }

  [[nodiscard]] bool leads_out(const Link& door) const {
    return gateways_.contains(door.index) || is_port_there(door.away_netns, door.away_index);
  }

  [[nodiscard]] bool leads_in(const Link& door) const {
    if (!gates_.empty() && way_out(links_, gates_, door.index) == WayOut::kUngated) return true;
    // Where the node is a container itself, routes do not tell guests from a way out. That ends at a
    // switch, or has a gateway; and where none does, nothing is known.
    return !leads_out(door) && std::ranges::any_of(links_, [&](const Link& link) {
      return is_door(link) && leads_out(link);
    });
  }

  // The node's device that carries the packets of the namespace, if one does.
  [[nodiscard]] std::optional<unsigned> carrier_of(const OtherNetns& other) const {
    for (const Link& link : other.links) {
      if (!link.lower_away) continue;
      if (!is_pair_end(link) && link.away_netns == own_) return link.away_index;
      const auto host = guests_.by.find(link.away_netns);
      if (host == guests_.by.end()) continue;
      const bool behind_a_port =
          link.master == 0 && is_port_there(link.away_netns, link.away_index);
      if (!is_pair_end(link) || behind_a_port) return host->second;
    }
    return std::nullopt;
  }

  const std::vector<Link>& links_;
  const std::set<unsigned> gates_;
  std::set<unsigned> gateways_;  // devices with a gateway behind them
  const int own_;
  const std::vector<OtherNetns>& others_;
  Guests guests_;
};

}  // namespace

Guests find_guests(const Surroundings& around, int own, const std::vector<OtherNetns>& others) {
  return Machine(around, own, others).guests();
}

std::set<unsigned> find_own_cards(const OtherNetns& guest, int own, const Guests& guests) {
  const Surroundings inside{.links = guest.links, .routes = {}, .ways = {}, .nodes = {}};
  std::set<unsigned> cards = find_ways_out(inside);
  std::erase_if(cards, [&](unsigned card) {
    const Link& link = *find_link(guest.links, card);
    return link.lower_away && (link.away_netns == own || guests.by.contains(link.away_netns));
  });
  return cards;
}

std::set<unsigned> find_inner_bridges(const Surroundings& around) {
  std::set<unsigned> inner;
  const std::set<unsigned> gates = place_gates(around);
  if (gates.empty()) return inner;  // nothing tells what leads out
  for (const Link& bridge : around.links) {
    if (bridge.kind != "bridge") continue;
    bool has_ports = false;
    bool has_pair = false;  // by which it may be joined to another bridge
    for (const Link& link : around.links) {
      has_ports = has_ports || link.master == bridge.index;
      has_pair = has_pair || (link.master == bridge.index && link.lower != 0 && is_pair_end(link));
    }
    if (has_pair) continue;
    if (!has_ports || way_out(around.links, gates, bridge.index) == WayOut::kUngated) {
      inner.insert(bridge.index);
    }
  }
  return inner;
}

unsigned joined_by(const std::vector<Link>& links, unsigned device) {
  return is_port(links, device) ? find_link(links, device)->master : device;
}

}  // namespace zq
