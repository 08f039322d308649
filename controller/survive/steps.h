// Writes the experiments of `zonequake survive`: one for each zone or region that it takes away.
#pragma once

#include "controller/plan/safety/control_path.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

struct SurviveStep {
  std::string place;      // the name of the zone or region
  Experiment experiment;  // its `path` is a file name under which its `text` can be saved
};

// Returns the steps in the order of the cluster file. They are not yet checked against its limits. Fails with kInput if
// a zone is unknown, or if a step would leave no service, node or client to judge. Where the answer rests on a
// scheduler, the steps spare nodes without agents, and the masters that the quorum or `control` needs.
Result<std::vector<SurviveStep>> survive_steps(const Cluster& cluster, const SurviveSpec& spec,
                                               const ControlPath& control = {});

}  // namespace zq
