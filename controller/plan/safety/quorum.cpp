#include "controller/plan/safety/quorum.h"

#include <algorithm>
#include <functional>
#include <map>

#include "controller/plan/processes.h"

namespace zq {
namespace {

struct VoterGroup {
  GroupId group = 0;
  std::size_t voters = 0;
};

// Searches for a set of mutually connected groups with at least `majority` voters. After kMaxSteps, which no real
// cluster comes near, it gives the safe answer that there is none.
class MajoritySearch {
 public:
  MajoritySearch(std::size_t majority, std::function<bool(GroupId, GroupId)> connected)
      : majority_(majority), connected_(std::move(connected)) {}

  bool found(const std::vector<VoterGroup>& candidates, std::size_t held) {
    if (held >= majority_) return true;
    std::size_t left = 0;
    for (const VoterGroup& candidate : candidates) left += candidate.voters;
    for (std::size_t i = 0; i < candidates.size(); ++i) {
      if (held + left < majority_ || ++steps_ > kMaxSteps) return false;
      std::vector<VoterGroup> rest;
      for (std::size_t j = i + 1; j < candidates.size(); ++j) {
        if (connected_(candidates[i].group, candidates[j].group)) rest.push_back(candidates[j]);
      }
      if (found(rest, held + candidates[i].voters)) return true;
      left -= candidates[i].voters;
    }
    return false;
  }

 private:
  static constexpr std::size_t kMaxSteps = 200'000;
  std::size_t majority_;
  std::function<bool(GroupId, GroupId)> connected_;
  std::size_t steps_ = 0;
};

bool is_partitioned_at(const Plan& plan, GroupId from, GroupId to, Nanos at) {
  const auto found = plan.partitions.find({from, to});
  return found != plan.partitions.end() && std::ranges::any_of(found->second, [at](const Window& window) {
           return window.from <= at && at < window.until;
         });
}

}  // namespace

std::set<Nanos> fault_starts(const Plan& plan) {
  if (plan.faults.empty()) return {};
  Nanos first = Nanos::max();
  for (const PlannedFault& fault : plan.faults) first = std::min(first, fault.window.from);
  std::set<Nanos> starts{first};
  for (const ProcessStep& step : plan.processes) starts.insert(step.at);
  for (const auto& [groups, windows] : plan.partitions) {
    for (const Window& window : windows) {
      if (!is_partitioned_at(plan, groups.first, groups.second, window.from - Nanos{1})) starts.insert(window.from);
    }
  }
  return starts;
}

bool keeps_majority(const Plan& plan, const SystemSpec& system, const std::vector<Voter>& voters, Nanos at) {
  if (voters.empty()) return true;
  const auto are_connected = [&](GroupId first, GroupId second) {
    return !is_partitioned_at(plan, first, second, at) && !is_partitioned_at(plan, second, first, at);
  };
  const NodeSet dead = dead_nodes(plan, system, at);
  std::map<GroupId, std::size_t> alive;
  for (const Voter& voter : voters) {
    if (voter.state == Voter::State::kUp && voter.node && !dead.contains(*voter.node))
      ++alive[plan.schedules[*voter.node].group];
  }
  std::vector<VoterGroup> candidates;
  candidates.reserve(alive.size());
  // A fault may also separate the nodes of one group.
  for (const auto& [group, count] : alive) candidates.push_back({group, are_connected(group, group) ? count : 1});
  std::ranges::stable_sort(candidates, std::greater{}, &VoterGroup::voters);
  return MajoritySearch(voters_needed(voters), are_connected).found(candidates, 0);
}

bool loses_quorum(const Plan& plan, const SystemSpec& system, const std::vector<Voter>& voters) {
  return std::ranges::any_of(fault_starts(plan), [&](Nanos at) { return !keeps_majority(plan, system, voters, at); });
}

}  // namespace zq
