// Decides how to give every zone its share of the canaries on Marathon. Does no I/O.
#pragma once

#include <string>
#include <vector>

#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/marathon/answers.h"

namespace zq::marathon {

// Returns the lowest limit of MAX_PER with which all `replicas` can still run after the loss of any zone, or of any
// region that lacks a majority of the masters.
[[nodiscard]] std::size_t most_per_zone(const Cluster& cluster, std::size_t replicas);

// One canary per zone is not enough: Marathon forgets a replacement only if it loses several instances at once.
struct CanaryShortage {
  std::size_t usable_zones = 0;      // those with private agents that the app may use
  std::size_t share = 1;             // how many instances each of them should have at least
  std::vector<std::string> zones{};  // those that have fewer
};

// Lists no zone if each of the `replicas` has its own, or if a constraint selects the agents, which is then the
// user's choice. The share is 1 under a constraint on hosts, of which a zone may have only one.
[[nodiscard]] CanaryShortage find_shortage(const Cluster& cluster, const MarathonApp& app, const CanariesByZone& placed,
                                           std::size_t replicas);

// Returns how many instances to request instead of the `running` ones so that every zone gets its share. With MAX_PER
// on the zone, that is certain. Otherwise it is only likely, and the step doubles with each `round`, from 0.
[[nodiscard]] std::size_t instances_to_overflow(const MarathonApp& app, std::size_t running,
                                                const CanaryShortage& shortage, unsigned round);

// Returns the ids of the tasks to kill so that `replicas` remain, spread as evenly as possible over the zones, and then
// over the hosts of each. All are tasks of `app`.
[[nodiscard]] std::vector<std::string> surplus_tasks(const MarathonApp& app, CanariesByZone placed,
                                                     std::size_t replicas);

}  // namespace zq::marathon
