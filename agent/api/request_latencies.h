// The histogram of a service's response times. Unlike that of the path probes, it is coarse, so that each client can
// send and store several a second.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// Bucket i begins at 2^(i/8) microseconds, so a percentile between 1 us and an hour errs by at most 4.5 %.
class RequestLatencies {
 public:
  void add(Nanos latency);
  // Adds a result of packed(). Buckets that do not exist count as the last.
  void merge(std::span<const std::uint32_t> other);

  // Returns the number of the first bucket in use, followed by the counts from there to the last; empty if none is.
  [[nodiscard]] std::vector<std::uint32_t> packed() const;
  // Returns the nearest-rank percentile for a share such as 0.99, or nothing if the histogram is empty.
  [[nodiscard]] std::optional<Nanos> percentile(double share) const;

 private:
  std::array<std::uint32_t, 256> counts_{};
};

}  // namespace zq
