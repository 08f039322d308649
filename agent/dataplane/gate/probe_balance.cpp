#include "agent/dataplane/gate/probe_balance.h"

#include <algorithm>
#include <utility>

#include "agent/base/enough_probes.h"

namespace zq {
namespace {

using CountsOfPeer = std::vector<const ProbeCount*>;

// Returns whether the `expected` probes were counted by no device or by several, and appends those devices.
bool is_unbalanced(std::uint64_t expected, const CountsOfPeer& counts, std::vector<unsigned>& devices) {
  std::uint64_t seen = 0;
  std::uint64_t veiled = 0;
  for (const ProbeCount* count : counts) {
    seen += count->seen;
    veiled += count->veiled;
    if (count->seen >= expected / 2) devices.push_back(count->device);
  }
  if (seen < expected / 2) return veiled == 0;
  // If the probe counts of two devices add up to the expected total, the route only moved from one to the other.
  return devices.size() > 1 && seen > expected + expected / 2;
}

}  // namespace

std::vector<Imbalance> find_imbalances(const std::map<IpAddress, ProbeTraffic>& traffic,
                                       const std::vector<ProbeCount>& counts) {
  std::map<std::pair<IpAddress, Direction>, CountsOfPeer> by_peer;
  for (const ProbeCount& count : counts) by_peer[{count.peer, count.direction}].push_back(&count);
  std::vector<Imbalance> found;
  for (const auto& [peer, of_peer] : traffic) {
    if (std::min(of_peer.sent, of_peer.received) < kEnoughProbes) continue;
    for (const Direction direction : {Direction::kEgress, Direction::kIngress}) {
      const auto expected = direction == Direction::kEgress ? of_peer.sent : of_peer.received;
      Imbalance imbalance{.peer = peer, .direction = direction, .devices = {}};
      if (is_unbalanced(expected, by_peer[{peer, direction}], imbalance.devices)) {
        found.push_back(std::move(imbalance));
      }
    }
  }
  return found;
}

}  // namespace zq
