// The seed by which random() in an experiment's selectors picks nodes.
#pragma once

#include <cstdint>

#include "experiments/format/experiment/experiment.h"

namespace zq {

// Gives the seed to all selectors that use random(), and to the experiment if there are any.
void set_seed(Experiment& experiment, std::uint32_t seed);

}  // namespace zq
