// For tests that build or change a recorded run by hand.
#pragma once

#include "results/store/recorded_run.h"

namespace zq::test {

// Returns a copy of a RecordedRun or RunReport whose result agrees with its observations.
template <class Run>
Run evaluated(Run run) {
  run.result = evaluate_run(run);
  return run;
}

}  // namespace zq::test
