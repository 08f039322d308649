// The timeouts of a Kubernetes cluster, and the bounds that follow from them. All times are in seconds.
#pragma once

#include <optional>
#include <string>

#include "controller/systems/common/bounds.h"

namespace zq::kubernetes {

// The initial values are Kubernetes' defaults.
struct ElectionSettings {
  double lease_duration = 15, renew_deadline = 10, retry_period = 2;
};
struct ManagerSettings {
  std::string source;  // where the values come from, for the derivations
  double grace_period = 50, monitor_period = 5;
  double eviction_rate = 0.1;  // nodes per second and zone
  double qps = 20;             // of each controller's API client
  ElectionSettings election = {};
};
struct Timeouts {
  ManagerSettings manager;
  ElectionSettings scheduler;
  bool manager_is_live = false, scheduler_is_live = false;  // otherwise the options replace their values
  double node_lease_duration = 40;
  // The longest ones of the apps' pods; empty if no pod has one.
  std::optional<double> toleration, stop_grace;
  double largest_zone = 1;  // in nodes
};

// These parse the /configz of the controller-manager and of the scheduler. They return nullopt if a value is missing.
[[nodiscard]] std::optional<ManagerSettings> parse_manager_settings(const std::string& body);
[[nodiscard]] std::optional<ElectionSettings> parse_scheduler_settings(const std::string& body);
// Returns the defaults of a version such as "1.31.4-eks-2d5f260".
[[nodiscard]] ManagerSettings default_manager_settings(const std::string& version);

[[nodiscard]] Bounds bounds_from(Timeouts timeouts, const Options& options);

}  // namespace zq::kubernetes
