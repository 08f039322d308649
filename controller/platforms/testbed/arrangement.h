// Changes a testbed's canaries for one run, so that the premises of its experiment hold.
#pragma once

#include "controller/platforms/testbed/recipe.h"
#include "experiments/format/experiment/experiment.h"

namespace zq::testbed {

// Returns the cluster's apps for a run. Canaries that the recipe deploys before each run get new replicas and the label
// `share` or `tied_to`, and those in pods get options instead. All other apps stay as they are.
[[nodiscard]] std::vector<AppSpec> arrange_apps(const Cluster& cluster, const Recipe& recipe, Arrangement arrangement);

}  // namespace zq::testbed
