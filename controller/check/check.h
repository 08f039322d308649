// Implements the recommendations of the DC/OS guide "Hybrid Cloud and Multi-Datacenter" as the checks P-01 to P-12.
// P-13 applies them to each workload of Kubernetes or Marathon, and P-14 and P-15 to what is special about Kubernetes.
// P-16 checks that a zone returns after a power failure, and P-17 the parts that a provider manages.
// The checks do no I/O: they evaluate the facts that cluster software and agents report (controller/systems/facts.h).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/check/placement_model.h"
#include "controller/systems/facts.h"
#include "results/report/services/predicted_survival.h"

namespace zq {

// The topologies of the DC/OS guide. T1: masters in one zone. T2: masters across the zones of one region. T3: masters
// in one region, agents in several. T4: masters in several regions.
enum class Topology { kT1, kT2, kT3, kT4 };

[[nodiscard]] std::string to_string(Topology topology);    // "T1"
[[nodiscard]] std::string describe(Topology topology);     // its heading in the DC/OS guide
Result<Topology> parse_topology(const std::string& text);  // accepts "T1" or "t1"

// Derives the topology from the placement of the nodes with the role master, or coordinator if there are no masters.
// Fails with kInput if there are neither, except for Kubernetes: a managed control plane is assumed to span zones.
Result<Topology> detect_topology(const Cluster& cluster);

enum class CheckStatus { kPassed, kFailed, kUnknown, kNotApplicable };
[[nodiscard]] std::string to_string(CheckStatus status);  // "passed", ..., "unknown"

struct CheckResult {
  std::string id;              // "P-04"
  std::string title;           // "spare capacity"
  std::string recommendation;  // quoted from the DC/OS guide; empty if it is not from there, and on Kubernetes
  std::set<Topology> topologies;
  CheckStatus status = CheckStatus::kPassed;
  std::vector<std::string> seen;     // observations, one line each
  std::vector<std::string> wrong;    // the observations that fail the check
  std::vector<std::string> unknown;  // descriptions of missing data
  std::string to_do;                 // remedy, if the status is failed or unknown
  PredictedSurvival table = {};      // has workloads only in P-13
};

// The predicted placement of app instances after the loss of one zone.
struct ZonePrediction {
  std::string zone;
  Prediction prediction;
};

struct CheckInput {
  const Cluster& cluster;
  const Facts& facts;
  Topology topology = Topology::kT1;
  bool throughput_requested = false;
  bool workloads_only = false;  // leaves out the checks of the DC/OS guide and of the nodes
  bool replacements = false;    // see PredictedSurvival
};

struct CheckReport {
  std::optional<Topology> topology;    // empty if the guide does not apply; only P-17 can then run
  std::vector<CheckResult> checks;     // in the order of their ids
  std::vector<std::string> warnings;   // about the topology and the workloads; they fail no check
  std::vector<std::string> misplaced;  // zone or region labels that contradict the cluster file
  std::vector<ZonePrediction> losses;  // input of P-04 (spare capacity)
  // The titles of the checks that were left out because this cluster does not offer their input, by the reason.
  std::map<std::string, std::vector<std::string>> omitted;
};

// Runs the checks whose ids are in `only`, or all checks if it is empty. Fails with kInput for an unknown id.
// On Kubernetes, "all" are those that apply and whose input the cluster offers. There and on Marathon, P-13 replaces
// P-03 and P-04.
Result<CheckReport> run_checks(const CheckInput& input, const std::set<std::string>& only = {});

[[nodiscard]] std::vector<ZonePrediction> predict_losses(const Cluster& cluster, const Facts& facts);

// Runs the one check that needs no masters, P-17, if `only` has it, or is empty and the cluster has managed parts.
[[nodiscard]] CheckReport check_without_topology(const Cluster& cluster, const Facts& facts,
                                                 const std::set<std::string>& only);

}  // namespace zq
