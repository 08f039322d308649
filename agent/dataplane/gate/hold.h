// Hold is the attachment of the gate's programs to its devices. It uses tcx if the kernel has it (hold_tcx.h), which
// needs no qdisc, loses no packets and ends with the process. Otherwise it uses clsact filters (hold_clsact.h).
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/uplink.h"

namespace zq {

class Hold {
 public:
  Hold() = default;
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  virtual ~Hold() = default;

  // Attaches the gate to devices that do not have it yet. Call it in the gate's network namespace.
  virtual Status add(const std::vector<Uplink>& uplinks) = 0;

  // Returns a message for each change that detached or bypassed the gate. Call it in the gate's network namespace.
  virtual Result<std::vector<std::string>> violations() = 0;
  // Returns true if a cheap test shows that every device exists and runs the gate first. Any thread may call it.
  [[nodiscard]] virtual bool is_surely_intact() const { return false; }
  // Detaches the gate. Idempotent.
  virtual Status let_go() = 0;
};

}  // namespace zq
