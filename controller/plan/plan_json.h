// Serialises a plan as JSON, which is stored with each run.
#pragma once

#include <string>

#include "controller/plan/plan.h"

namespace zq {

// `settings` are those of the live cluster, if it was read.
[[nodiscard]] std::string plan_to_json(const Plan& plan, const Cluster& cluster, const ClusterSettings& settings = {});

}  // namespace zq
