// How a store differs when it returns from a failover. See docs/failover.md.
#pragma once

#include <chrono>

#include "agent/base/time.h"

namespace zq {

// The TTL of the containers' names in a copy. It is that of the names of RDS and Aurora.
inline constexpr std::chrono::seconds kNameTtl{5};

struct Failover {
  bool moves_name = false;          // to a new address; otherwise the store keeps its own
  bool resets_connections = false;  // those from before; otherwise they stay silent
  // The old address is read-only from the return on, and the name moves this much later. With 0, it stays silent.
  Nanos read_only_for{};
  bool closes_after_refusal = false;  // no file sets it; see RunOptions

  [[nodiscard]] bool has_old_primary() const { return read_only_for > Nanos{}; }
  // Returns the time from the store's return until no client may hold the old answer for its name.
  [[nodiscard]] Nanos lingers() const { return moves_name ? read_only_for + kNameTtl : Nanos{}; }
};

}  // namespace zq
