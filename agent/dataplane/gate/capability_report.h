// Tests which data plane features the kernel of this node supports, by trying each of them.
#pragma once

#include <string>
#include <vector>

#include "agent/base/capability.h"
#include "agent/base/error.h"

namespace zq {

// Fails with kRefused if this process runs in a time namespace that offsets CLOCK_MONOTONIC, because faults would then
// start at the wrong time.
Status check_kernel_clock();

// Returns a message for each kernel feature that the gate needs and that is missing, with the consequence. Once
// nothing is missing, this process does not test again.
[[nodiscard]] std::vector<std::string> missing_capabilities();

// Returns every capability of the data plane, in the order of capability.h. The tests run in a temporary network
// namespace on a separate thread, so they leave nothing behind. Takes tens of milliseconds.
[[nodiscard]] std::vector<Capability> capability_report();

}  // namespace zq
