// Attaches the gate with tcx links, in front of all other programs.
#pragma once

#include <memory>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/gate/hold.h"
#include "agent/dataplane/gate/uplink.h"

namespace zq {

// Attaches the gate to devices in the calling thread's namespace. `object` must outlive the result. Returns nullptr if
// this kernel has no tcx. violations() moves the gate back to the front if another program takes that position.
Result<std::unique_ptr<Hold>> hold_by_tcx(const GateObject& object, const std::vector<Uplink>& uplinks);

}  // namespace zq
