// Verifies the gate's placement (placement.h) with path probes. Before the first fault, exactly one gated device must
// count each probe in each direction. With none, faults would miss that path; with two, delays would apply twice.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/schedule.h"

namespace zq {

// The probes that one gated device passed to or from a peer.
struct ProbeCount {
  unsigned device = 0;
  Direction direction{};
  IpAddress peer{};
  std::uint64_t seen = 0;    // path probes and their replies
  std::uint64_t veiled = 0;  // encrypted packets, which may contain probes
};

// The probes that the node's own sockets sent to a peer and received from it.
struct ProbeTraffic {
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
};

struct Imbalance {
  IpAddress peer;
  Direction direction{};
  std::vector<unsigned> devices;  // devices that counted the same probes; empty = none did
};

// Returns the peers and directions whose probes were not counted exactly once. Skips peers with too few probes in
// either direction.
[[nodiscard]] std::vector<Imbalance> find_imbalances(const std::map<IpAddress, ProbeTraffic>& traffic,
                                                     const std::vector<ProbeCount>& counts);

}  // namespace zq
