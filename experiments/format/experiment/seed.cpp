#include "experiments/format/experiment/seed.h"

namespace zq {

void set_seed(Experiment& experiment, std::uint32_t seed) {
  const auto give = [&](Selector& selector) {
    if (!selector.is_random()) return;
    selector.set_seed(seed);
    experiment.seed = seed;
  };
  for (NamedSelector& entry : experiment.select) give(entry.selector);
  for (Workload& workload : experiment.workloads) {
    give(workload.from);
    give(workload.to);
  }
  for (Phase& phase : experiment.phases) {
    for (Fault& fault : phase.faults) {
      give(fault.a);
      give(fault.b);
      for (Selector& side : fault.more) give(side);
    }
  }
}

}  // namespace zq
