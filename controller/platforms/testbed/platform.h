// Network namespaces on this machine, which run the processes of a recipe. The built-in clusters are such testbeds.
#pragma once

#include "controller/run/platform.h"

namespace zq::testbed {

[[nodiscard]] const Platform& platform();

}  // namespace zq::testbed
