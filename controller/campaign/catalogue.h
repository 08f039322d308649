// The catalogue of built-in experiments, with the duration and the faults of each.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

struct CatalogueEntry {
  std::string name;      // file name without the extension
  std::string topology;  // DC/OS guide topology "T1" to "T4", or "control" if it has no fault
  Experiment experiment;
  Nanos lasts{};                            // total duration of all phases
  std::vector<std::string> assumed_bounds;  // time limits guessed to compute `lasts`
  // If a cluster was given: either the blast radius, or the reasons why the experiment cannot run there.
  std::optional<BlastRadius> blast = {};
  std::vector<std::string> why_not = {};
  std::optional<RefusalCode> refusal = {};  // the code of `why_not`
  // The nodes that were assumed to be leaders, if the blast radius depends on which node leads.
  std::vector<std::string> leaders = {};
};

// Reads data_dir()/catalogue, sorted by topology, caveat and name. `bounds` has the --bound time limits in seconds;
// missing ones default to kAssumedBound. Fails with the error of the first unreadable file.
Result<std::vector<CatalogueEntry>> read_catalogue(const std::map<std::string, double>& bounds, const Cluster* cluster);

// Builds the catalogue entry of one experiment on a cluster. Fails like check_against() and make_plan().
Result<CatalogueEntry> plan_entry(Experiment experiment, const Cluster& cluster);

// Returns whether `selection` is empty or contains the experiment's topology ("T2"), caveat ("T2-C6") or a tag of it.
[[nodiscard]] bool is_selected(const Experiment& experiment, const std::vector<std::string>& selection);
// Fails with kInput if an element of `selection` selects no entry, and suggests the closest valid value.
Status check_selection(const std::vector<CatalogueEntry>& entries, const std::vector<std::string>& selection);

// Summarises the faults and limits of an experiment: "partitions up to 1 zone, kills, allows quorum loss".
[[nodiscard]] std::string describe_fault_kinds(const Experiment& experiment);
// Summarises the blast radius, which `entry` must have: "3 nodes, partitions a if m1 leads, kills".
[[nodiscard]] std::string describe_blast(const CatalogueEntry& entry);

// Returns a catalogue entry as JSON. `with_cluster` adds the blast radius, or the reasons why it cannot run.
[[nodiscard]] nlohmann::json as_json(const CatalogueEntry& entry, bool with_cluster);

}  // namespace zq
