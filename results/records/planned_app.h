// A workload of the user, which every run judges by itself. It is an [[app]] that is no canary.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/list.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct PlannedApp {
  std::string name;
  std::string kind = {};                       // of its owner, such as "Deployment"; empty if unknown
  std::string name_space = {};                 // may be empty
  bool is_replaced = false;                    // the scheduler replaces its instances on unreachable nodes
  bool is_per_node = false;                    // each instance serves its own node, so no other can stand in
  std::vector<std::string> services = {};      // the names of the PlannedServices that it answers
  std::optional<NoRequests> no_requests = {};  // why discovery found no request for it
  Nanos recover_within{};                      // from a fault until enough instances are ready
  Nanos return_within{};                       // from the heal until as many are ready as before
  std::optional<Nanos> replace_within = {};    // from a fault until all are ready elsewhere; empty = not expected
  bool must_return = true;        // false if the experiment's own expectations say what becomes of it after the heal
  bool has_own_requests = false;  // one of `services` is more than a repetition of its readiness probe
  bool has_sole_service = false;  // one of `services` is answered by no other app
  bool needs_majority = false;    // see AppSpec
  std::vector<std::string> stand_ins = {};        // likewise; their instances count as its own
  std::vector<std::string> stale_balancers = {};  // see AppSpec
  std::string baseline_failure = {};  // how one of `services` failed before the faults; the plan then lacks that one
  bool has_health_check = false;      // only for an app in a group
  bool is_shared = false;             // see AppSpec

  [[nodiscard]] bool is_in_group() const { return kind == AppOwner::kGroupApp || kind == AppOwner::kGroupPod; }
  // Returns its scheduler's word for one of its instances.
  [[nodiscard]] const char* unit() const { return is_in_group() ? "instance" : "pod"; }
};

// Returns whether one of the apps answers the service.
[[nodiscard]] inline bool is_service_of_app(const std::vector<PlannedApp>& apps, const std::string& service) {
  return std::ranges::any_of(apps, [&](const PlannedApp& app) { return contains(app.services, service); });
}

}  // namespace zq
