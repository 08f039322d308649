// Words the rate of a service's clients, for plans and reports.
#pragma once

#include <fmt/format.h>

#include <string>

#include "results/records/requests.h"

namespace zq {

// Returns "20 requests a second" or "1 journey a second".
[[nodiscard]] inline std::string describe_rate(const PlannedService& service, double rate) {
  const std::string number = fmt::format("{:g}", rate);
  return fmt::format("{} {}{} a second", number, service.has_steps ? "journey" : "request", number == "1" ? "" : "s");
}

}  // namespace zq
