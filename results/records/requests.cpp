#include "results/records/requests.h"

#include <fmt/format.h>

namespace zq {

double PlannedService::rate() const {
  double total = 0;
  for (const PlannedClient& client : clients) total += client.rate();
  return total;
}

std::string FailedRequest::text() const {
  const std::string where = step.empty() ? "" : fmt::format("step {}: ", step);
  if (cause == FailureCause::kResponse)
    return fmt::format("{}status {}{}", where, status, status / 100 == 2 ? ", but not the expected response" : "");
  return where + (detail.empty() ? std::string(to_string(cause)) : detail);
}

}  // namespace zq
