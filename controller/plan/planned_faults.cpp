#include "controller/plan/planned_faults.h"

#include "agent/base/list.h"
#include "experiments/format/experiment/fault_parse.h"

namespace zq {
namespace {

std::vector<std::string> requested_keys(const Impairment& impairment) {
  std::vector<std::string> keys;
  if (impairment.delay > Nanos{0}) keys.emplace_back("delay");
  if (impairment.loss.expected() > 0) keys.emplace_back("loss");
  for_each_field([&](const auto& field) {
    if (field.means != Means::kDelay && field.set_in(impairment)) keys.emplace_back(field.key);
  });
  return keys;
}

}  // namespace

std::vector<PlannedFault> describe_faults(const PlanInput& input, const std::vector<ResolvedFault>& faults) {
  std::vector<PlannedFault> all;
  for (const ResolvedFault& resolved : faults) {
    const Fault& fault = *resolved.fault;
    const Phase& phase = input.experiment.phases[resolved.phase];
    PlannedFault& planned = all.emplace_back();
    planned.kind = kind_name(fault);
    planned.phase = phase.name;
    planned.index = static_cast<std::size_t>(&fault - phase.faults.data());
    planned.processes = fault.of_processes();
    planned.packets = !planned.processes || fault.kind == FaultKind::kZoneDown;
    planned.window = resolved.window;
    if (!fault.inside) planned.sides = resolved.sides;
    for (const NodeSet& side : resolved.sides) planned.nodes.insert(side.begin(), side.end());
    planned.hit = planned.nodes;
    const bool partitions = !planned.processes && fault.kind != FaultKind::kImpair;
    for (const NodeSet& side : resolved.sides) {
      // Only a side of a partition that keeps most of the cluster's nodes is unharmed.
      if (!partitions || 2 * side.size() <= input.cluster.nodes.size()) continue;
      for (const NodeId node : side) planned.hit.erase(node);
    }
    for (const Impairment& impairment : fault.impairments) {
      for (const std::string& key : requested_keys(impairment)) add_once(planned.requests, key);
    }
    if (fault.cross_section_bps > 0) add_once(planned.requests, std::string("rate"));
  }
  return all;
}

}  // namespace zq
