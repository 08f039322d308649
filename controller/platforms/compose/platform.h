// The containers of a Compose project, which is running or is started as a copy. A testbed gives them their agents.
//
// This folder is the platform for Compose projects: the calls to Docker, containers as nodes, and disposable copies.
#pragma once

#include "controller/run/platform.h"

namespace zq::compose {

[[nodiscard]] const Platform& platform();

}  // namespace zq::compose
