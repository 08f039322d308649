// The phase before the fault: all nodes armed, the cluster in its steady state, the paths whole.
#pragma once

#include "controller/run/preparation.h"
#include "controller/run/watch.h"

namespace zq {

struct Baseline {
  MonoTime from;
  PathSnapshot reference;  // what the paths do without a fault
  Nanos lead = {};  // from loading the faults to T: RunOptions::lead, or more for slow agents
};

// Arms the nodes, measures the paths, and looks up once more who leads. An error says what is not as it must be; nothing was
// impaired then.
Result<Baseline> measure_baseline(RunContext& run, Watch& watch, Preparation& preparation);

}  // namespace zq
