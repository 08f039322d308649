// Building blocks for bounds, the time limits that zonequake derives from a system's timeouts, TCP's retransmission
// timeouts and fixed allowances. All values are in seconds.
#pragma once

#include <fmt/format.h>

#include <concepts>
#include <map>
#include <string>
#include <type_traits>

#include "controller/systems/adapter.h"
#include "controller/systems/common/options.h"
#include "experiments/format/expression/polling_delay.h"

namespace zq {

inline constexpr double kContainerStart = 10;  // a container's start on a busy machine
inline constexpr double kContainerStop = 5;    // container shutdown after the grace period
inline constexpr double kServerStart = 15;     // restart of a killed server
inline constexpr double kRoundTrip = 1;        // generous round-trip time between two regions

// Linux's minimum TCP retransmission timeout (TCP_RTO_MIN). The timeout doubles with each retransmission.
inline constexpr double kTcpRtoMin = 0.2;
// Linux's maximum TCP retransmission timeout (TCP_RTO_MAX), unless a sysctl lowers it.
inline constexpr double kTcpRtoMax = 120;

// Returns the longest partition that a system must not react to, because TCP retransmits a lost ping after the heal
// and within `deadline` seconds of its first transmission. The retransmission timeout doubles from kTcpRtoMin up to
// `rto_max`. It starts higher on a slow path, so the result holds only for an RTT well below kTcpRtoMin.
[[nodiscard]] double longest_safe_partition(double deadline, double rto_max);

// Formats a duration in seconds, such as "6.5s" or "12s".
[[nodiscard]] std::string seconds_text(double seconds);

using Bounds = std::map<std::string, Adapter::Bound>;

// Adds `more` to `bounds`. If both have a name, it keeps the value with which an expectation is less likely to fail.
void merge_cautiously(Bounds& bounds, const Bounds& more);

// Sets the leeway of `bounds` from `slowest`, which are the same bounds with the assumed settings at their plausible
// maximum. A plain sum of from_option() and other parts does not need that.
[[nodiscard]] Bounds with_leeway(Bounds bounds, const Bounds& slowest);

// Returns a bound that is the sum of `parts`. `derivation` has one {} for each part: "token {} + consensus {}".
template <std::same_as<double>... Parts>
[[nodiscard]] Adapter::Bound sum_of(fmt::format_string<std::conditional_t<true, std::string, Parts>...> derivation,
                                    Parts... parts) {
  return {(... + parts), fmt::format(derivation, seconds_text(parts)...)};
}
// Returns the part of a bound that a timeout adds which the system does not report, and which is the option `key`.
[[nodiscard]] Adapter::Bound from_option(std::string_view what, const Options& options, const std::string& key);
[[nodiscard]] Adapter::Bound operator+(const Adapter::Bound& first, const Adapter::Bound& second);

}  // namespace zq
