// The failovers that a copy of a Compose project can imitate.
#pragma once

#include "controller/run/failover/imitation.h"

namespace zq::compose {

[[nodiscard]] const FailoverMeans& means_of_copy();

}  // namespace zq::compose
