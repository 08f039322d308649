// The Kubernetes API, as a run uses it.
#pragma once

#include <memory>

#include "controller/run/cluster_api.h"
#include "controller/site/site.h"

namespace zq::kubernetes {

// The cluster and the site, which may be null, must outlive the result.
[[nodiscard]] std::unique_ptr<ClusterApi> open_pod_api(const Cluster& cluster, const Site* site);

}  // namespace zq::kubernetes
