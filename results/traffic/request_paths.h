// What the sampled connections show about the way that a run's requests took, apart from any failure.
#pragma once

#include <set>
#include <string>

#include "results/traffic/failure_scene.h"

namespace zq {

// A link with fewer requests a second than this cannot be told from a health check.
inline constexpr double kLeastRequests = 3;

// Returns the scene of the last seconds of the run's phases. It has the links of all nodes.
[[nodiscard]] FailureScene scene_after_heal(const RecordedRun& recorded);

// Returns whether the run shows that its faults hit a program that the requests use, or a replica or a peer of one.
[[nodiscard]] bool has_hit_used_program(const RecordedRun& recorded, const FailureScene& after_heal);

// Returns the nodes outside the zones on which a program has connected to one port in several zones, other than to its
// own peers. Health checks count.
[[nodiscard]] std::set<std::string> find_balancers(const RecordedRun& recorded, const FailureScene& after_heal);

// Returns a program that accepts the service's connections and was not lost, although a server behind it was. Returns
// nothing if there is none.
[[nodiscard]] std::optional<Party> find_proxy_of_lost_server(const RecordedRun& recorded, const std::string& service,
                                                             const ServiceStage& stage);

}  // namespace zq
