// Chooses the failovers of each store, and their lengths.
#pragma once

#include <vector>

#include "controller/survive/failover/used_stores.h"
#include "controller/survive/zone_fault.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

struct FailoverCase {
  ZoneCase of;
  ZoneFault fault;
  UsedStore store;
  Nanos away{};
};

// Returns them by store, and then in the order of the faults. The spec must have a `failover`. With providers, a store
// that none of them offers has no case. Fails like load_zone_faults() and load_store_providers(), also without stores.
Result<std::vector<FailoverCase>> failover_cases(const SurviveSpec& spec, const std::vector<UsedStore>& stores);

// Returns whether such a store can fail over like that at all.
[[nodiscard]] bool can_happen_to(const Failover& failover, const UsedStore& store);

}  // namespace zq
