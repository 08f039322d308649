#include "controller/plan/addresses/multicast.h"

#include <netinet/in.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "controller/plan/capabilities.h"

namespace zq {

namespace {

// Returns whether the scope can match multicast or broadcast packets. Connection-oriented protocols are unicast only.
bool may_be_multicast(const Scope& scope) {
  return scope.protocol != IPPROTO_TCP && scope.protocol != IPPROTO_SCTP && scope.protocol != IPPROTO_DCCP;
}

// The nodes of one group, which share one fault schedule.
class Receivers {
 public:
  Receivers(const PlanInput& input, Plan& plan, GroupId group)
      : input_(input), plan_(plan), group_(group), entries_(plan.schedules[plan.groups[group].front()].entries) {}

  void settle() {
    const bool too_many = count_impairments() > kMaxQueues;
    bool changed = false;
    for (ScheduleEntry& entry : entries_) {
      std::string missing;
      const auto removed = std::erase_if(entry.segments, [&](const FaultSegment& segment) {
        if (!segment.to_many) return false;
        const std::string& why = too_many ? kTooMany : missing_for(segment.impairment);
        if (!why.empty()) missing = why;
        return !why.empty();
      });
      if (removed == 0) continue;
      changed = true;
      plan_.untreated.push_back({.from = entry.peer, .to = group_, .why = missing});
    }
    if (!changed) return;
    std::erase_if(entries_, [](const ScheduleEntry& entry) { return entry.segments.empty(); });
    for (const NodeId node : plan_.groups[group_]) plan_.schedules[node].entries = entries_;
  }

 private:
  inline static const std::string kTooMany = "too many different impairments for a receiver";

  // Counts the distinct impairments. Each may need its own queue and random state.
  [[nodiscard]] std::size_t count_impairments() const {
    std::set<std::tuple<Direction, GroupId, std::uint32_t>> distinct;
    for (const ScheduleEntry& entry : entries_) {
      for (const FaultSegment& segment : entry.segments) {
        if (segment.treatment != Treatment::kImpair) continue;
        distinct.insert({entry.direction, entry.peer, segment.impairment});
      }
    }
    return distinct.size();
  }

  // Returns a capability that some node of the group lacks for the impairment, or an empty string.
  const std::string& missing_for(std::uint32_t index) {
    const auto [known, fresh] = missing_.try_emplace(index);
    std::string& missing = known->second;
    if (!fresh || input_.capabilities.empty()) return missing;
    const Impairment& impairment = plan_.impairments[index];
    for (const NodeId node : plan_.groups[group_]) {
      for_each_field([&](const auto& field) {
        if (!field.set_in(impairment)) return;
        const auto pieces = missing_pieces(input_.capabilities[node], Direction::kIngress, field.means);
        if (!pieces.empty()) missing = fmt::format("no {}", pieces.front());
      });
    }
    return missing;
  }

  const PlanInput& input_;
  Plan& plan_;
  GroupId group_;
  std::vector<ScheduleEntry> entries_;
  std::map<std::uint32_t, std::string> missing_;  // by impairment
};

}  // namespace

std::vector<FaultSegment> segments_at_receiver(const std::vector<FaultSegment>& segments) {
  std::vector<FaultSegment> received;
  for (const FaultSegment& segment : segments) {
    const bool impairs = segment.treatment == Treatment::kImpair;
    if (impairs && !may_be_multicast(segment.scope)) continue;
    received.push_back(segment);
    received.back().to_many = impairs;
  }
  return received;
}

void settle_multicast(const PlanInput& input, Plan& plan) {
  for (GroupId group = 0; group < plan.groups.size(); ++group) {
    Receivers(input, plan, group).settle();
    for (const ScheduleEntry& entry : plan.schedules[plan.groups[group].front()].entries) {
      if (entry.direction == Direction::kIngress) continue;
      if (plan.is_external(entry.peer) || plan.has_agent(entry.peer)) continue;
      const bool open = std::ranges::any_of(
          entry.segments, [](const FaultSegment& segment) { return may_be_multicast(segment.scope); });
      if (open) plan.untreated.push_back({.from = group, .to = entry.peer, .why = "no agent"});
    }
  }
}

}  // namespace zq
