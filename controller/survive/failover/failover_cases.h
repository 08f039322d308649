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
  AddedFailovers added = {};  // the same, for a step that has a fault of its own
  std::string why_not = {};   // why it cannot be imitated for this store; may be empty

  // Returns those of its fault's placeholders that are only for failovers.
  [[nodiscard]] PlaceholderValues values() const;
};

// Returns them by store, and then in the order of the faults. A store has none that cannot happen to it, or that none
// of the chosen providers has. Fails like load_zone_faults() and load_store_providers(), also without stores.
Result<std::vector<FailoverCase>> failover_cases(const FailoverSpec& asked, const std::vector<std::string>& faults,
                                                 const std::vector<UsedStore>& stores);

// One way in which the managed stores of a zone fail over when it is lost.
struct ZoneFailover {
  ZoneCase of;
  AddedFailovers added;
  std::string why_not = {};
};

// Returns one for each failover that any of the stores has. Those that lack it take their first. Fails like
// failover_cases(), and with kInput if a store has none that can be imitated.
Result<std::vector<ZoneFailover>> zone_failovers(const SurviveSpec& spec, const ZoneCase& of,
                                                 const std::vector<UsedStore>& stores);

}  // namespace zq
