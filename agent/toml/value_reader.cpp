#include "agent/toml/value_reader.h"

#include <array>
#include <charconv>
#include <cmath>

#include "agent/base/impairment.h"
#include "agent/base/text.h"
#include "agent/base/url.h"

namespace zq {

namespace {

// A number and the unit that follows it.
struct Quantity {
  double number = 0;
  std::string_view unit;
};

std::optional<Quantity> split(std::string_view text) {
  Quantity result;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, result.number, std::chars_format::fixed);
  if (error != std::errc{} || !std::isfinite(result.number)) return std::nullopt;
  result.unit = {rest, static_cast<std::size_t>(end - rest)};
  while (result.unit.starts_with(' ')) result.unit.remove_prefix(1);
  return result;
}

// Parses a string value and stores it in `into`, or reports the error. Returns whether it succeeded.
template <class T>
bool read_quoted(const TomlValue& value, std::string_view key, TomlReport& report, T& into,
                 Result<T> (*parse)(std::string_view), std::string_view expected) {
  if (const auto* const text = std::get_if<std::string>(&value.data); text == nullptr) {
    report.add(value.position, "'{}' must be {}, but is {}", key, expected, value.type_name());
  } else if (const Result<T> parsed = parse(*text); !parsed) {
    report.add(value.position, "'{}': {}", key, parsed.error().message);
  } else {
    into = *parsed;
    return true;
  }
  return false;
}

}  // namespace

Result<double> parse_probability(std::string_view text) {
  const auto quantity = split(text);
  // Require the percent sign, because a bare 1 could mean 1% or 100%.
  if (!quantity || quantity->unit != "%") {
    return fail(ErrorCode::kInput, "'{}' is not a percentage; expected a value like 1%", text);
  }
  const double share = quantity->number / 100;
  if (share >= 0 && share <= 1) return share;
  return fail(ErrorCode::kInput, "'{}' is out of range; expected 0% to 100%", text);
}

Result<std::uint64_t> parse_rate(std::string_view text) {
  struct Unit {
    std::string_view name;
    double bits;
  };
  static constexpr std::array kUnits{Unit{"bit", 1}, Unit{"kbit", 1e3}, Unit{"mbit", 1e6}, Unit{"gbit", 1e9}};
  const auto quantity = split(text);
  if (!quantity) {
    return fail(ErrorCode::kInput, "'{}' is not a rate; expected a value like 100mbit or 1.5gbit", text);
  }
  std::string unit = lower_case(quantity->unit);
  if (unit.ends_with("/s")) unit.resize(unit.size() - 2);
  for (const Unit& known : kUnits) {
    if (unit != known.name) continue;
    const double bits = quantity->number * known.bits;
    if (bits >= static_cast<double>(kMinRateBps) && bits <= static_cast<double>(kMaxRateBps)) {
      return static_cast<std::uint64_t>(std::llround(bits));
    }
    return fail(ErrorCode::kInput, "the rate '{}' is out of range; expected 8kbit to 100gbit", text);
  }
  return fail(ErrorCode::kInput,
              "'{}' has no known unit of bits per second; use bit, kbit, mbit "
              "or gbit (steps of 1000)",
              text);
}

std::optional<PortRange> parse_port_range(std::string_view text) {
  const std::size_t dash = text.find('-');
  const auto first = parse_port(trim(text.substr(0, dash)));
  const auto last = dash == std::string_view::npos ? first : parse_port(trim(text.substr(dash + 1)));
  if (!first || !last) return std::nullopt;
  return PortRange{*first, *last};
}

bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, Nanos& duration) {
  return read_quoted(value, key, report, duration, parse_duration, "a duration in quotes, like \"10ms\"");
}

bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, double& share) {
  return read_quoted(value, key, report, share, parse_probability, "a percentage in quotes, like \"1%\"");
}

bool read_value(const TomlValue& value, std::string_view key, TomlReport& report, std::uint64_t& rate_bps) {
  return read_quoted(value, key, report, rate_bps, parse_rate, "a rate in quotes, like \"100mbit\"");
}

}  // namespace zq
