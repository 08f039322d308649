// Detects a leak in a complete partition from what the systems under test report. It does no I/O.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "controller/site/contact.h"
#include "results/records/findings.h"

namespace zq {

// Returns a finding if `system` repeatedly had contact between two nodes while the plan left no path from one to the
// other, not even through a third node or a declared external. If an exemption can explain the contact, the finding
// is only a note. `contacts` are in order of time for each pair; `evidence` has the counts of exempt packets.
[[nodiscard]] Findings assess_contacts(const Plan& plan, const Cluster& cluster, MonoTime fault_at,
                                       const std::string& system, const std::vector<Contact>& contacts,
                                       const std::map<NodeId, zonequake::EvidenceReply>& evidence);

}  // namespace zq
