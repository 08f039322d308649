// Imitates the failover of one container of a copy. Its program runs on, so that no data is lost, and only what its
// clients see of it changes: its name (names.h), its old address (old_address.h), and its connections.
#pragma once

#include <memory>

#include "controller/run/failover/imitation.h"

namespace zq::compose {

// See FailoverMeans::imitate().
Result<std::unique_ptr<StoreImitation>> imitate_in_copy(const Cluster& cluster, const Node& store,
                                                        const Failover& failover);

}  // namespace zq::compose
