// Converts the gate's uplinks and counters to gRPC messages.
#pragma once

#include "agent.pb.h"
#include "agent/dataplane/gate/gate.h"

namespace zq {

[[nodiscard]] zonequake::Uplink to_wire(const Uplink& uplink);
[[nodiscard]] zonequake::GateCounter to_wire(const GateCounter& counter);
[[nodiscard]] zonequake::WindowEvidence to_wire(const WindowEvidence& evidence);
[[nodiscard]] zonequake::QueueEvidence to_wire(const QueueState& state);
[[nodiscard]] zonequake::Unattributed to_wire(const UnattributedPackets& traffic);
// `exemption` is the index in the packet filter's list of traffic that is exempt from faults.
[[nodiscard]] zonequake::ExemptionEvidence to_wire(const zq_exempted& exempted, std::uint32_t exemption);

}  // namespace zq
