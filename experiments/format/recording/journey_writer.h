// Chooses the requests of a visit that its write needs, ties their values together, and writes them as steps.
#pragma once

#include "experiments/format/recording/import.h"
#include "experiments/format/recording/recording.h"

namespace zq {

// `name` is that of the service, and may be empty.
Result<ImportedSteps> steps_of_recording(std::vector<recording::Exchange> recorded, const std::string& name);

}  // namespace zq
