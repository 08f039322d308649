// The apps and pods in the groups of Marathon. Its adapter reports their placement and their history.
#pragma once

#include "controller/run/platform.h"

namespace zq::marathon {

[[nodiscard]] const Platform& platform();

}  // namespace zq::marathon
