// Decides from the members that a system lists which of them vote, and which nodes get its clients.
#pragma once

#include <vector>

#include "controller/plan/safety/voters.h"
#include "controller/systems/adapter.h"

namespace zq {

// Returns the members that vote, or assumed_voters() if the list does not say. Each is either unobserved or assumed to
// be up.
[[nodiscard]] std::vector<Voter> voters_among(const Cluster& cluster, const SystemSpec& system,
                                              const std::vector<Member>& members);

// Returns the fewest voters whose loss can leave no majority of `total` votes. `weights` has each voter's votes.
[[nodiscard]] std::size_t fewest_fatal_losses(std::vector<double> weights, double total);

// Returns whether the node has an agent, and the member behind its endpoint has a role that serves clients.
[[nodiscard]] bool takes_clients(const Cluster& cluster, NodeId node, const std::vector<Member>& members);

}  // namespace zq
