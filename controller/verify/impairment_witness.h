// Checks the aspects of impairments that path probes miss, because probes are small single packets between the nodes'
// own addresses. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "agent.pb.h"
#include "controller/plan/addresses/address_map.h"
#include "controller/plan/plan.h"
#include "results/records/findings.h"
#include "results/records/gate_records.h"

namespace zq {

// Checks for loss distorted by segmentation offload: the packet filter decides once per GSO batch, a real link once per
// packet. The fault is unproven on a node where a link would have had at least 10 % more, and one more, loss events.
[[nodiscard]] Findings assess_offload(const Plan& plan, const std::vector<FaultEvidenceRecord>& evidence);

// Verifies rate limits and unprobed delays with the kernel's queue counters. A queue that received packets must have
// sent some, and no more bytes than its rate allows.
[[nodiscard]] Findings assess_shaping(const std::vector<FaultEvidenceRecord>& evidence,
                                      const std::vector<QueueRecord>& queues);

// Checks addresses that several nodes share. A sender cannot know which of them gets a packet, and does not impair it.
// The fault is unproven if a node that should impair packets to one of them used the address, or an enclosing declared
// subnet that its packet filter treats differently.
[[nodiscard]] Findings assess_shared_addresses(const Plan& plan, const Cluster& cluster, const SharedAddresses& shared,
                                               const std::map<NodeId, zonequake::EvidenceReply>& evidence);

}  // namespace zq
