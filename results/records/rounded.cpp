#include "results/records/rounded.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace zq {

std::string rounded(Nanos duration) {
  const double seconds = to_seconds(duration);
  if (seconds < 0.095) return fmt::format("{:.0f} ms", std::max(seconds * 1e3, 1.0));
  if (seconds < 9.95) return fmt::format("{:g} s", std::round(seconds * 10) / 10);
  if (seconds < 59.5) return fmt::format("{:.0f} s", seconds);
  return format_duration(std::chrono::round<std::chrono::seconds>(duration));
}

std::string grouped(std::uint64_t count) {
  std::string digits = std::to_string(count);
  for (std::size_t at = digits.size(); at > 3;) digits.insert(at -= 3, ",");
  return digits;
}

}  // namespace zq
