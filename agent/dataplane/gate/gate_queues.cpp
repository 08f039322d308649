#include "agent/dataplane/gate/gate_queues.h"

#include <algorithm>
#include <utility>

#include "agent/dataplane/queues/shaper_numbers.h"

namespace zq {
namespace {

constexpr Nanos kTimeoutMargin = std::chrono::seconds(1);
constexpr Nanos kMaxTimeout = std::chrono::seconds(65);

}  // namespace

Result<QueueIds> GateQueues::prepare(const FaultSchedule& schedule) {
  // Point each existing queue at its impairment's index in the new fault schedule, if that schedule lists it too.
  for (QueueClass& queue : classes_) {
    const auto listed = std::ranges::find(schedule.impairments, queue.impairment);
    if (listed == schedule.impairments.end()) continue;
    queue.impairment_index = static_cast<std::uint32_t>(listed - schedule.impairments.begin());
  }
  std::vector<QueueClass> classes = classes_;
  QueueIds in_use;
  for (const ScheduleEntry& entry : schedule.entries) {
    for (const FaultSegment& segment : entry.segments) {
      if (segment.treatment != Treatment::kImpair) continue;
      const Impairment& impairment = schedule.impairments[segment.impairment];
      if (!impairment.queues()) continue;
      const auto key = std::tuple(entry.direction, entry.peer, segment.impairment);
      if (in_use.contains(key)) continue;
      const auto known = std::ranges::find_if(classes, [&](const QueueClass& queue) {
        return queue.direction == entry.direction && queue.group == entry.peer && queue.impairment == impairment;
      });
      if (known != classes.end()) {
        known->impairment_index = segment.impairment;
        in_use[key] = known->id;
        continue;
      }
      if (classes.size() == kMaxQueues) {
        return fail(
            ErrorCode::kRefused,
            "the run needs more than {} queues on this node (one per group of peer nodes, direction and impairment)",
            kMaxQueues);
      }
      classes.push_back({.id = static_cast<std::uint16_t>(classes.size() + 1),
                         .direction = entry.direction,
                         .group = entry.peer,
                         .impairment_index = segment.impairment,
                         .impairment = impairment});
      in_use[key] = classes.back().id;
    }
  }
  if (in_use.empty()) return in_use;
  ZQ_RETURN_IF_ERROR(shaper_.prepare(classes));
  classes_ = std::move(classes);
  return in_use;
}

Result<std::vector<QueueState>> GateQueues::state() const {
  ZQ_TRY(auto states, shaper_.state());
  for (QueueState& state : states) {
    const auto index = static_cast<std::size_t>(state.queue.id) - 1;
    if (index < classes_.size()) state.queue.impairment_index = classes_[index].impairment_index;
  }
  return states;
}

Result<std::vector<std::string>> GateQueues::violations() const { return shaper_.violations(); }

Nanos GateQueues::longest_drain() const {
  Nanos longest{};
  for (const QueueClass& queue : classes_) {
    longest = std::max(longest, shaper_numbers(queue.impairment).drain);
  }
  return longest;
}

Status GateQueues::remove() {
  ZQ_RETURN_IF_ERROR(shaper_.remove(std::min(longest_drain() + kTimeoutMargin, kMaxTimeout)));
  classes_.clear();
  return {};
}

}  // namespace zq
