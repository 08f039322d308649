// Reads the outgoing flows whose packets the gate has dropped or rejected, and those that opened a TCP connection to an
// undeclared address; see bpf/gate_outgoing.h.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/flow.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct OutgoingFlow {
  Flow flow;                  // source first; after NAT, and inside any tunnel
  std::uint32_t dropped = 0;  // packets
  bool opens = false;         // the first of those was a SYN
  bool connected = false;     // an undeclared server has accepted it
  std::uint64_t cgroup = 0;   // the ID of the sending socket's cgroup; 0 = unknown
};

// It has its own descriptor of the BPF map, so it needs no lock and may outlive the gate.
class OutgoingFlows {
 public:
  static Result<OutgoingFlows> open(int map);

  // Returns the flows since the previous call. The gate keeps about the last ZQ_MAX_OUTGOING_FLOWS.
  [[nodiscard]] Result<std::vector<OutgoingFlow>> take() const;

 private:
  explicit OutgoingFlows(UniqueFd map) : map_(std::move(map)) {}

  UniqueFd map_;
};

}  // namespace zq
