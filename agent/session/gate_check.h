// Verifies before the first fault that each of the node's packets passes the gate (the BPF packet filter) exactly once.
// It uses the path probes (test packets between nodes), which are sent from the time the node is set up for the run.
#pragma once

#include <map>
#include <vector>

#include "agent/api/arm_codec.h"
#include "agent/base/error.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/paths/prober.h"

namespace zq {

class GateCheck {
 public:
  // Starts counting probes. The referenced objects must outlive the check.
  GateCheck(Gate& gate, PathProber& prober, const ArmOrder& order, std::vector<Uplink> uplinks);
  ~GateCheck();
  GateCheck(const GateCheck&) = delete;
  GateCheck& operator=(const GateCheck&) = delete;

  // Returns kRefused, naming the devices, if probes passed no gate or two. Call it in the node's network namespace.
  [[nodiscard]] Status result() const;

 private:
  Gate& gate_;
  PathProber& prober_;
  const ArmOrder& order_;
  const std::vector<Uplink> uplinks_;
  std::map<IpAddress, ProbeTraffic> before_;
};

}  // namespace zq
