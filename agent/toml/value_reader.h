// Parses values that TOML has no type for: durations, percentages, rates and ports.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "agent/base/scope.h"
#include "agent/toml/toml_reader.h"

namespace zq {

// Parses a percentage into [0, 1]: "1%" is 0.01. Errors are kInput.
Result<double> parse_probability(std::string_view text);

// Parses "100mbit", "1.5gbit", "64kbit" or "9600bit" into bits per second (1k = 1000). Errors are kInput.
Result<std::uint64_t> parse_rate(std::string_view text);

// Parses "FIRST-LAST" or a single port, with optional spaces. Does not check that FIRST <= LAST.
std::optional<PortRange> parse_port_range(std::string_view text);

// Each overload parses the value of `key`. On error it adds a message to the report and returns false.
bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, Nanos& duration);
bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, double& share);
bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, std::uint64_t& rate_bps);

}  // namespace zq
