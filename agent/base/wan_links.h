// The permanent WAN emulation between the zones of a testbed: which packets the router between the zones impairs, and
// how. `zonequake testbed up` writes this configuration for `zonequake-agent wan`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/impairment.h"
#include "agent/base/ip.h"

namespace zq {

struct WanZone {
  std::string name;
  std::string device;               // the router's interface to the zone
  std::vector<IpPrefix> addresses;  // of the zone's nodes
  bool operator==(const WanZone&) const = default;
};

// An emulated link. Both directions get the same impairment, independently. All zone pairs of a link share its queues,
// so the rate limits their combined traffic in each direction.
struct WanLink {
  std::string a, b;  // names of the zones or regions, for display
  Impairment impairment;
  struct Pair {
    std::uint32_t a = 0, b = 0;  // indices into WanConfig::zones
    bool operator==(const Pair&) const = default;
  };
  std::vector<Pair> pairs;
  bool operator==(const WanLink&) const = default;
};

struct WanConfig {
  std::vector<WanZone> zones;
  std::vector<WanLink> links;
  bool operator==(const WanConfig&) const = default;
};

// Serialises the configuration as JSON for parse_wan_config().
[[nodiscard]] std::string to_text(const WanConfig& config);
// Parses and validates the JSON configuration of a testbed's WAN emulation. Errors are kInput.
Result<WanConfig> parse_wan_config(std::string_view text);

// Formats a link, for example "a <-> b: delay 50ms, rate 100Mbit/s".
[[nodiscard]] std::string describe_link(const std::string& a, const std::string& b, const Impairment& impairment);

}  // namespace zq
