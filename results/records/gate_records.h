// Packet filter and delay queue counters. The agents' messages are stored whole, so a counter that is added to a
// message reaches the store and the export automatically. This header is separate from records.h so that users of the
// store do not depend on protobuf.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"

namespace zq {

// The counters of a node's gate (BPF packet filter) for one time interval of its fault schedule.
struct FaultEvidenceRecord {
  std::string node;
  std::string scope = "all";                // the affected traffic, such as "tcp ports 2181"
  std::string requested = {};               // "delay 50ms", "drop"
  zonequake::WindowEvidence reported = {};  // times are on the controller's clock

  [[nodiscard]] bool egress() const { return reported.direction() == zonequake::EGRESS; }
  [[nodiscard]] bool impairs() const { return reported.treatment() == zonequake::IMPAIR; }
};

// The counters of one delay queue. A node has one queue for each direction, peer group and impairment.
struct QueueRecord {
  std::string node;
  std::string requested = {};  // "delay 50ms +-5ms normal"
  std::uint64_t rate_bps = 0;  // 0 = no rate limit
  zonequake::QueueEvidence reported = {};

  [[nodiscard]] bool egress() const { return reported.direction() == zonequake::EGRESS; }
};

// Shows how precisely a fault began at its planned start T: the packets around T on each node, and their spread.
struct FaultStart {
  struct AtNode {
    std::string node;
    std::optional<Nanos> last_passed;    // relative to T, negative
    std::optional<Nanos> first_dropped;  // time since the fault's start, not negative
  };
  std::vector<AtNode> nodes;
  std::optional<Nanos> spread;       // between the earliest and the latest node's first drop
  std::optional<Nanos> largest_gap;  // largest first_dropped - last_passed of any node

  // "first drops spread over 120us on 6 nodes; largest gap between packets around T 180us"
  [[nodiscard]] std::string to_string() const;
};

// Computes the FaultStart from the packet counters, in both directions, of the fault intervals that begin at
// `fault_at`. Each node's times are relative to the instant at which the fault began on that node.
[[nodiscard]] FaultStart fault_start(MonoTime fault_at, const std::vector<FaultEvidenceRecord>& evidence);

}  // namespace zq
