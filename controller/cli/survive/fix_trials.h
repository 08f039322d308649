// `--fix`: repeats the steps of a failed answer in a copy that has the remedies of its diagnoses.
#pragma once

#include "controller/cli/survive/survive_command.h"
#include "results/report/services/survival.h"

namespace zq {

// Returns whether the diagnoses have a remedy that a copy of the cluster could try.
[[nodiscard]] bool has_fix_to_try(const Cluster& cluster, const Survival& survival);

// Adds the trials to the survival, and shows each. One flaw can hide another, so it goes on while a trial fails in a
// way for which there is a further change. No testbed of the cluster may be up.
void try_fixes(const SurviveArguments& arguments, const Cluster& cluster, Survival& survival);

}  // namespace zq
