// Declares addresses without an agent from a command line or an inventory, and follows the DNS names of all
// declarations.
#pragma once

#include "experiments/format/cluster/cluster.h"

namespace zq {

// The parts of a run's setup that have the arguments of declare_addresses(), as ADDRESS=ZONE.
inline constexpr const char* kPlaceOption = "--place";

// Stands for a zone there. Such an address is in none, but is named after itself and not as excluded.
inline constexpr const char* kStoreWithoutZone = "(store)";

// Returns whether an argument of --place or --exclude is an address, a prefix or a DNS name, and so no container.
[[nodiscard]] bool names_an_address(const std::string& text);

// Adds an [[external]] without backends for each address, in its zone, or in none for kNeverLostZone. Fails with kInput
// for an unknown zone or an address that is already declared, and like follow_declared_names().
Status declare_addresses(const std::map<std::string, std::string>& zones, Cluster& cluster);

// Adds an [[external]] in no zone whose backends are the workers. `addresses` are those of `host`. It does nothing if
// one of them is already declared, or if the cluster has an inventory, which knows more. Fails like
// follow_declared_names().
Status declare_balancer(const std::string& host, const std::vector<IpAddress>& addresses, Cluster& cluster);

// Runs the cluster's inventory command, if it has one, and adds what that lists. Call it once for a cluster. Fails with
// kUnavailable if the command fails or takes more than a minute, and like add_inventory() and follow_declared_names().
Status take_inventory(Cluster& cluster);

// Calls look_up_externals() with this machine's resolver.
Status follow_declared_names(Cluster& cluster);

}  // namespace zq
