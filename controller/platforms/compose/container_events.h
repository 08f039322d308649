// Tells what happened to a project's containers during a run, from two inspections. It does no I/O.
#pragma once

#include "controller/platforms/compose/containers.h"
#include "results/records/instances.h"

namespace zq::compose {

// The time of the second inspection.
struct InspectedAt {
  std::int64_t mono_ns = 0, wall_ns = 0;
};

// Adds the exits, the restarts and the lost health of the containers that ran `before`. Only the services that had any
// of those get instances.
void add_container_events(const std::vector<Container>& before, const std::vector<Container>& now, InspectedAt at,
                          RecordedInstances& records);

}  // namespace zq::compose
