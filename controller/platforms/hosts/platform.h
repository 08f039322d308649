// Machines that a cluster file lists, each with the address of its agent.
#pragma once

#include "controller/run/platform.h"

namespace zq::hosts {

[[nodiscard]] const Platform& platform();

}  // namespace zq::hosts
