#include "controller/plan/shortening.h"

#include <algorithm>

namespace zq {

bool can_end_early(const Plan& plan, Nanos now, bool with_impairments) {
  // Nodes that are disconnected from the controller cannot receive a new end time for their faults.
  if (plan.phases.size() < 3 || !plan.disconnected.empty()) return false;
  const PlannedPhase& last = plan.phases[plan.phases.size() - 2];
  const auto steady = [&](const FaultSegment* segment) {
    return segment->window.until <= now ||
           (segment->window.from <= now && segment->window.until == last.until &&
            (with_impairments || segment->treatment != Treatment::kImpair) && segment->period == Nanos{0} &&
            (segment->scope.everything() || segment->treatment == Treatment::kForget));
  };
  const auto begun = [&](const auto& step) {
    return step.at <= now && (step.undo_at <= now || step.undo_at == last.until);
  };
  return last.from <= now && std::ranges::all_of(plan.segments(), steady) &&
         std::ranges::all_of(plan.processes, begun) && std::ranges::all_of(plan.zone_hooks, begun);
}

void end_faults_at(Plan& plan, Nanos end) {
  PlannedPhase& last = plan.phases[plan.phases.size() - 2];
  const Nanos planned = last.until;
  for (NodeSchedule& schedule : plan.schedules) {
    for (ScheduleEntry& entry : schedule.entries) {
      for (FaultSegment& segment : entry.segments) {
        if (segment.window.until == planned) segment.window.until = end;
      }
    }
  }
  for (ProcessStep& step : plan.processes) {
    if (step.undo_at == planned) step.undo_at = end;
  }
  for (ZoneHook& hook : plan.zone_hooks) {
    if (hook.undo_at == planned) hook.undo_at = end;
  }
  last.until = end;
  PlannedPhase& recovery = plan.phases.back();
  recovery.from -= planned - end;
  recovery.until -= planned - end;
}

}  // namespace zq
