// Builds the reply that a host sends when it rejects a packet.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "agent/base/flow.h"

namespace zq {

// Returns the IP packet that rejects `packet`, which starts at its IP header and may be truncated. Returns nullopt if a
// host would not reply, such as to a multicast, a TCP reset or an ICMP error.
[[nodiscard]] std::optional<std::vector<std::uint8_t>> reject_answer(std::span<const std::uint8_t> packet);

// The IP packets that end a TCP connection, of which one segment was dropped.
struct ConnectionResets {
  Flow flow;                                            // the sender first
  std::optional<std::vector<std::uint8_t>> for_sender;  // empty if the segment is a reset itself
  // These take the place of the segment. The second is for a probe, whose sequence number is one too low.
  std::vector<std::uint8_t> for_receiver, for_receiver_of_keepalive;
};

// Returns nothing if `packet` is no TCP segment.
[[nodiscard]] std::optional<ConnectionResets> connection_resets(std::span<const std::uint8_t> packet);

}  // namespace zq
