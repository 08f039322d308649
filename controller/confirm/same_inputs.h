// Rebuilds the inputs of a recorded run, to repeat it. Anything that can run a command or raise a limit comes from the
// user instead, because a results file may have been written by another user.
#pragma once

#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "results/store/recorded_run.h"

namespace zq {

// Returns the run's experiment, with the seed that it had.
Result<Experiment> experiment_to_repeat(const RecordedRun& original);
// Returns `cluster` with the services of the run's URLs, if it had any. Fails with kInput if it is another cluster.
Result<Cluster> cluster_to_repeat(const RunRecord& original, Cluster cluster);
// Fails with kInput, and names the --set options, if a testbed with this setup has other parameters than the run's.
Status check_same_parameters(const RunRecord& original, const RunSetup& setup);
// Returns the options to suggest for a repeat, such as "-c shop --testbed". They raise the limits that the
// stored plan shows the need for, which leaves out `bystanders` and `max_fault_length`.
[[nodiscard]] std::string options_to_repeat(const RunRecord& original, const std::string& cluster_name_or_path);

}  // namespace zq
