// Flattens all faults on the traffic from one node group to another into a list of timed packet filter rules.
#pragma once

#include <cstddef>
#include <unordered_map>
#include <vector>

#include "controller/plan/fault_demands.h"
#include "controller/plan/plan.h"

namespace zq {

// Builds Plan::impairments without duplicates.
class ImpairmentTable {
 public:
  std::uint32_t add(const Impairment& impairment);
  std::vector<Impairment> take() { return std::move(impairments_); }

 private:
  std::vector<Impairment> impairments_;
  std::unordered_multimap<std::size_t, std::uint32_t> by_hash_;
};

// Returns the effect of both impairments on one packet: delays and jitters add up, losses and other probabilities are
// independent, and the lower rate applies. Fails with kInput, without a file position, if one queue cannot do both.
Result<Impairment> combine(const Impairment& first, const Impairment& second);

// Returns the timed filter rules for one peer group, without limiting their number. Impairments that overlap in time
// and scope are combined, so a narrow scope also gets the impairment of all packets. None is kept during a full
// partition. Fails with kInput if two impairments cannot be combined, or if two different narrow scopes overlap.
Result<std::vector<FaultSegment>> flatten(const std::vector<FaultDemand>& demands, ImpairmentTable& table);

// Returns the periods in which all packets are dropped or rejected without flapping. They are sorted, and adjacent ones
// are merged.
[[nodiscard]] std::vector<Window> cut_windows(const std::vector<FaultSegment>& segments);

}  // namespace zq
