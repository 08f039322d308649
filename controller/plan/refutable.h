// A prediction that nothing could refute would pass whatever the cluster does.
#pragma once

#include <span>

#include "controller/plan/plan.h"

namespace zq {

// kInput, with the place of the first such prediction: its `for` or `tolerate` excuses a whole phase, or one of the user's own
// `signals` is too slow to show a failure within it. Of the phases only names and times are read.
Status check_refutable(const Experiment& experiment, std::span<const PlannedPhase> phases,
                       std::span<const SignalSpec> signals);

}  // namespace zq
