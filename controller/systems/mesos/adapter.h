// The adapter for Mesos.
#pragma once

#include "controller/systems/system_kind.h"

namespace zq::mesos {

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system, const Options& options);

}  // namespace zq::mesos
