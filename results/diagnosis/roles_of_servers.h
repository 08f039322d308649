// Tells from the sockets what programs are to each other: members of one store, instances of one program, or balancers.
#pragma once

#include <cmath>

#include "results/traffic/failure_scene.h"

namespace zq {

// Returns whether two parties are instances of one program, as their scheduler or else their names say.
[[nodiscard]] bool are_of_one_program(const FailureScene& scene, const Party& party, const Party& other);
// Returns the surviving instances of a party's program that have any socket.
[[nodiscard]] std::vector<Party> surviving_instances_like(const FailureScene& scene, const Party& party);

// Returns whether a party calls several servers on one port, and nothing else.
[[nodiscard]] bool is_balancer(const FailureScene& scene, const Party& party);
// Returns whether a party got data from its clients while the service failed.
[[nodiscard]] bool gets_requests(const FailureScene& scene, const Party& party);
// Returns whether the service's clients or a survivor had been calling the party.
[[nodiscard]] bool was_called_by_survivor(const FailureScene& scene, const Party& party);

// Returns whether the link's server had replicas, and all of them still follow it. A replica calls its primary on the
// port of the clients and is never called there, whereas the members of a cluster call each other.
[[nodiscard]] bool has_only_followers(const FailureScene& scene, const LinkFacts& facts);

// Returns whether two programs talk to each other, and are of one kind. Different services may share an interpreter and
// a port, so their names must agree too.
[[nodiscard]] bool are_members_of_one_store(const FailureScene& scene, const Party& party, const Party& other);

// Returns those of FailureScene::alternatives() that could stand in for the link's server. A cache and a queue may both
// be Redis on its usual port.
[[nodiscard]] std::vector<std::string> servers_with_same_work(const FailureScene& scene, const LinkFacts& facts);

// Returns the party and all that observed connections lead to from there.
[[nodiscard]] std::map<Party, PartyReach> parties_behind(const FailureScene& scene, const Party& party);

[[nodiscard]] inline std::uint32_t whole_sockets(double mean) { return static_cast<std::uint32_t>(std::lround(mean)); }

// Returns the links of a party in both directions.
[[nodiscard]] std::span<const LinkFacts> links_of_party(const FailureScene& scene, const Party& party);

}  // namespace zq
