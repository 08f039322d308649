#include "results/verdict/invariants/members.h"

#include <algorithm>

namespace zq::invariants {
namespace {

using std::ranges::binary_search;

ViolationCause::Side side_at(const Evaluation& run, const RecordedSystem& system, const std::string& node,
                             MonoTime at) {
  const auto reaches = [&](const std::string& other) {
    return std::ranges::none_of(
        run.faults, [&](const FaultProof& fault) { return in_force(fault).has(at) && separates(fault, node, other); });
  };
  if (!reaches(node)) return ViolationCause::Side::kNodeFault;
  if (system.voters.empty()) return ViolationCause::Side::kUnknown;
  const auto reached = static_cast<std::size_t>(std::ranges::count_if(system.voters, reaches));
  if (reached == system.voters.size()) return ViolationCause::Side::kConnected;
  return 2 * reached > system.voters.size() + system.unobserved_voters ? ViolationCause::Side::kPartial
                                                                       : ViolationCause::Side::kMinority;
}

// Returns the node that was last seen leading, the newer one of two, or an empty name.
std::string latest_leader(const Group& leadership, MonoTime at) {
  std::map<std::pair<MonoTime, MonoTime>, std::string> claims;
  for (const Series* series : leadership) {
    for (const Segment& segment : series->segments) {
      if (segment.value > 0.0 && segment.from <= at)
        claims.emplace(std::pair(std::min(segment.last, at), segment.from), label_of(*series, "node"));
    }
  }
  return claims.empty() ? "" : claims.rbegin()->second;
}

}  // namespace

bool separates(const FaultProof& fault, const std::string& first, const std::string& second) {
  if (fault.processes) return binary_search(fault.nodes, first) || binary_search(fault.nodes, second);
  if (first == second || !binary_search(fault.nodes, first) || !binary_search(fault.nodes, second)) return false;
  const auto has_both = [&](const auto& side) { return binary_search(side, first) && binary_search(side, second); };
  return fault.sides.size() < 2 || !std::ranges::any_of(fault.sides, has_both);
}

Group leadership_of(const Evaluation& run, const RecordedSystem& system) {
  return run.first_known(system, {signals::kCoordinatorLeads, signals::kMasterLeads});
}

bool keeps_majority(const Evaluation& run, const RecordedSystem& system, const std::string& node, MonoTime at) {
  const ViolationCause::Side side = side_at(run, system, node, at);
  return side != ViolationCause::Side::kMinority && side != ViolationCause::Side::kNodeFault;
}

Stretches unless_cut_from_leader(const Evaluation& run, const RecordedSystem& system, const std::string& node,
                                 Stretches time) {
  for (const Series* leads : leadership_of(run, system)) {
    const std::string leader = label_of(*leads, "node");
    for (const FaultProof& fault : run.faults) {
      if (fault.processes || !separates(fault, node, leader)) continue;
      if (!keeps_majority(run, system, leader, in_force(fault).from)) continue;
      for (const Stretch& led : where(*leads, is_up, run.lingering(fault, system))) time = without(time, led);
    }
  }
  return time;
}

ViolationCause cause_at(const Evaluation& run, const RecordedSystem& system, const std::string& node, MonoTime at) {
  MonoTime last_faulty = MonoTime::min();
  for (const FaultProof& fault : run.faults) {
    if (in_force(fault).from <= at) last_faulty = std::max(last_faulty, std::min(at, in_force(fault).until - Nanos{1}));
  }
  ViolationCause cause;
  if (last_faulty != MonoTime::min())
    cause.stage = last_faulty == at ? ViolationCause::Stage::kFault : ViolationCause::Stage::kHealed;
  const std::string leader = latest_leader(leadership_of(run, system), at);
  const std::string& member = node.empty() ? leader : node;
  if (!leader.empty()) cause.role = member == leader ? ViolationCause::Role::kLeader : ViolationCause::Role::kFollower;
  if (!member.empty()) cause.side = side_at(run, system, member, last_faulty);
  return cause;
}

}  // namespace zq::invariants
