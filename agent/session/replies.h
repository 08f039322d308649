// Converts the state of a run and its packet filter to gRPC messages.
#pragma once

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/session/held_run.h"

namespace zq {

// Returns the packet filter's counters, overall and for each time window of the fault schedule.
Result<zonequake::EvidenceReply> make_evidence_reply(HeldRun& run);
// Builds the reply to a halt, without the run's name. It says how long the faults of `run` (if any) may still last, and
// lists the disconnected nodes whose faults continue because the halt may not reach them.
[[nodiscard]] zonequake::HaltReply make_halt_reply(HeldRun* run, const zonequake::Disconnection& disconnection,
                                                   MonoTime now);

// Adds the run's leftovers to the reply of a call that ends the run.
void add_leftovers(const RunLeftovers& remains, auto& reply) {
  reply.mutable_left()->Add(remains.of_ours.begin(), remains.of_ours.end());
  reply.mutable_dead()->Add(remains.dead.begin(), remains.dead.end());
}

[[nodiscard]] zonequake::Uplink to_wire(const Uplink& uplink);
[[nodiscard]] zonequake::GateCounter to_wire(const GateCounter& counter);
[[nodiscard]] zonequake::WindowEvidence to_wire(const WindowEvidence& evidence);
[[nodiscard]] zonequake::QueueEvidence to_wire(const QueueState& state);
[[nodiscard]] zonequake::Unattributed to_wire(const UnattributedPackets& traffic);
// `exemption` is the index in the packet filter's list of traffic that is exempt from faults.
[[nodiscard]] zonequake::ExemptionEvidence to_wire(const zq_exempted& exempted, std::uint32_t exemption);

}  // namespace zq
