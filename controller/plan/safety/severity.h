// Decides when an impairment is so severe that the limits count it as a partition.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/base/impairment.h"

namespace zq {

// The least impairment of one direction that counts as a partition. The values are those with which `explore` provokes
// elections. A gray failure always counts, because the connections that it drops may be the ones that a quorum needs.
struct PartitionThreshold {
  double loss = 0.3;                      // the share of packets that are lost or corrupted
  std::uint64_t rate_bps = 500'000;       // for each node
  Nanos delay = std::chrono::seconds(1);  // including the jitter

  // Returns whether the impairments reach the threshold if they all act on the same packets.
  [[nodiscard]] bool is_reached_by(const std::vector<const Impairment*>& impairments) const;
};

// Lowers the default delay to an eighth of the shortest election_max of any system in `bounds` (in seconds).
[[nodiscard]] PartitionThreshold partition_threshold(const std::map<std::string, double>& bounds);

}  // namespace zq
