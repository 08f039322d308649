// A call to the outside that the firewall of a copy has refused.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <string>

namespace zq {

struct BlockedCall {
  std::string host;        // the name that the program had looked up, or else the address
  std::uint16_t port = 0;  // 0 for a protocol without ports
  bool is_this_machine = false;

  // Returns "api.example.com:443", or "172.17.0.1:5432 (this machine)".
  [[nodiscard]] std::string to_string() const;

  auto operator<=>(const BlockedCall&) const = default;
};

// Returns a sentence without a period that names the calls, and the options that allow them. There must be one.
[[nodiscard]] std::string explain_blocked(const std::set<BlockedCall>& calls);

}  // namespace zq
