// The nodes and the workloads that the Kubernetes API lists.
#pragma once

#include "controller/run/platform.h"

namespace zq::kubernetes {

[[nodiscard]] const Platform& platform();

}  // namespace zq::kubernetes
