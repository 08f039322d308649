// The parts of a run's stored plan that verdicts and reports use. stored_plan.h has their keys.
// Nodes are given by name, and times count from T, the start of the first fault phase.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/process_action.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/promises.h"
#include "results/records/planned_app.h"
#include "results/records/requests.h"

namespace zq {

// See PlannedFault.
struct RecordedFault {
  std::string kind, phase;
  std::size_t index = 0;
  bool packets = false, processes = false;
  std::vector<std::string> nodes = {}, hit = {}, requests = {};
  std::vector<std::vector<std::string>> sides = {};
  std::int64_t from_ns = 0, until_ns = 0;
  std::set<std::string> lost = {};  // the nodes whose clients and instances do not count; "" is the controller
  bool is_partial = false;
  std::set<std::string> degraded = {};  // the nodes whose clients do not count, although their instances do
  // For a failover, the time from `from_ns` until the store is back and the old answer for its name has expired.
  std::int64_t outage_ns = 0;
};

// A node fault or hook; see ProcessStep.
struct RecordedStep {
  ProcessEffect effect = ProcessEffect::kKilled;  // a hook may kill
  std::set<std::string> nodes = {};
  std::string system = {};  // empty = all
  std::int64_t at_ns = 0, undo_at_ns = 0;
};

struct RecordedSystem {
  std::string name;
  std::vector<std::string> voters = {};  // the nodes of those that the queries observe
  std::size_t unobserved_voters = 0;
  Promises promises = {};                           // without `documented`
  std::vector<DocumentedWeakness> documented = {};  // those that apply to its known modes
  std::set<std::uint16_t> ports = {};               // see SystemSpec::ports(); older versions did not record them
  bool may_lose_writes = true;                      // the user allows the losses that are `documented`
};

struct RecordedPlan {
  using Selections = std::map<std::string, std::set<std::string>>;  // the nodes of each name in [select]

  // Reads as much as it can, so that any run can be shown, and lists the rest in `unreadable`.
  [[nodiscard]] static RecordedPlan parse(const std::string& text);

  // The keys that are missing or malformed. A run with any must not be judged, since each may call for a check.
  std::set<std::string> unreadable;
  std::vector<RecordedFault> faults;
  std::vector<RecordedStep> steps;
  std::vector<RecordedSystem> systems;  // empty if any key is unreadable
  Selections selections;
  std::map<std::string, Selections> selections_in;       // by phase: those that differ there
  std::map<std::uint32_t, std::string> external_groups;  // their names
  std::set<std::string> zones_cut;
  ClusterSettings settings = {};
  bool has_settings = false;  // older versions did not record them
  std::vector<PlannedService> services = {};
  bool expects_outage = false;             // see Experiment
  std::optional<std::uint32_t> seed = {};  // of random() in selectors
  std::vector<PlannedApp> apps = {};
};

}  // namespace zq
