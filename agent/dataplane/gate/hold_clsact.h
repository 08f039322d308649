// Attaches the gate as clsact filters, for kernels without tcx.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/gate/hold.h"
#include "agent/dataplane/gate/uplink.h"

namespace zq {

// Attaches the gate to devices in the calling thread's namespace, and writes the journal (removal.h) to `state_dir`.
// `object` must outlive the result. Fails with kRefused if another filter or program would run before the gate.
Result<std::unique_ptr<Hold>> hold_by_clsact(const GateObject& object, const std::vector<Uplink>& uplinks,
                                             const std::string& state_dir);

// Fails with kRefused if one of the devices already has a gate, through tcx or clsact.
Status check_no_gate(const std::vector<Uplink>& uplinks);

}  // namespace zq
