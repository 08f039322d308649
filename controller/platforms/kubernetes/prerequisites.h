// Tests what a run needs of Kubernetes itself, for `zonequake agents doctor`.
#pragma once

#include "controller/site/site.h"

namespace zq::kubernetes {

// Returns a message for missing zone labels, a missing chart, and each group of permissions that the user lacks. The
// cluster must have a pod_system(). `testbed` may be null.
[[nodiscard]] std::vector<std::string> find_missing_prerequisites(const Cluster& cluster, const Site* testbed);

}  // namespace zq::kubernetes
