// Builds the reply that a host sends when it rejects a packet.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace zq {

// Returns the IP packet that rejects `packet`, which starts at its IP header and may be truncated. Returns nullopt if a
// host would not reply, such as to a multicast, a TCP reset or an ICMP error.
[[nodiscard]] std::optional<std::vector<std::uint8_t>> reject_answer(std::span<const std::uint8_t> packet);

}  // namespace zq
