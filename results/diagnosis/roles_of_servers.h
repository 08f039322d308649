// Tells from the sockets what servers are to each other: members of one store, or instances that do the same work.
#pragma once

#include "results/traffic/failure_scene.h"

namespace zq {

// Returns whether two programs talk to each other, and are of one kind. Different services may share an interpreter and
// a port, so their names must agree too.
[[nodiscard]] bool are_members_of_one_store(const FailureScene& scene, const Party& party, const Party& other);

// Returns those of FailureScene::alternatives() that could stand in for the link's server. A cache and a queue may both
// be Redis on its usual port.
[[nodiscard]] std::vector<std::string> servers_with_same_work(const FailureScene& scene, const LinkFacts& facts);

// Returns the links of a party in both directions.
[[nodiscard]] std::span<const LinkFacts> links_of_party(const FailureScene& scene, const Party& party);

}  // namespace zq
