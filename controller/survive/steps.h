// Writes the experiments of `zonequake survive`, one for each zone fault in each zone or region, and those of
// `zonequake failover`, one for each failover of each store.
#pragma once

#include "controller/plan/safety/control_path.h"
#include "controller/survive/failover/used_stores.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

struct SurviveStep : ZoneCase {
  Experiment experiment = {};         // its `path` is a file name under which its `text` can be saved
  bool is_optional = false;           // see ZoneFault::is_optional
  std::string why_not = {};           // why an optional step is left out; it may then have no experiment
  bool is_timed_by_failover = false;  // see StepFacts::failover
  // A failure does not end it early: it is accepted, and the other services need the whole fault.
  bool outlasts_failure = false;
  // Only for `isolate` of the default length: the same with a longer fault, for when a survivor still needs the zone.
  std::optional<Experiment> longer = {};
};

// What only the live cluster or earlier runs can show.
struct StepFacts {
  ControlPath control = {};
  std::optional<Nanos> failover = {};  // the value of {failover}, instead of 5 s
  bool has_fixed_lengths = false;      // no phase ends early, so that runs can be compared
  FoundStores found = {};              // those of `failover`, or the managed ones
};

// Returns the steps by fault, and then in the order of the cluster file. They are not yet checked against its limits.
// Fails like load_zone_faults(), and with kInput if a zone is unknown, or if a step would leave no service, node or
// client to judge. Where the answer rests on a scheduler, the steps spare nodes without agents, and the masters that
// the quorum or the control path needs.
// For a spec with a `failover`, it returns the steps by store, and none until the stores are known. It then fails like
// failover_cases(), and with kInput if a failover that the user has named cannot be imitated, or if none can.
Result<std::vector<SurviveStep>> survive_steps(const Cluster& cluster, const SurviveSpec& spec,
                                               const StepFacts& facts = {});

// Returns the service's reason for accepting a failure in this case, or null.
[[nodiscard]] const std::string* reason_to_accept(const ServiceSpec& service, const ZoneCase& of);

}  // namespace zq
