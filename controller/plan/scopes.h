// Operations on scopes, which select the packets that a fault affects.
#pragma once

#include "agent/base/scope.h"

namespace zq {

// Returns whether the scope is limited to some ports.
[[nodiscard]] bool names_ports(const Scope& scope);

// Returns the scope for the opposite direction, with source and destination ports swapped.
[[nodiscard]] Scope reversed(Scope scope);

// Returns whether some packet can match both scopes. Scopes for different networks can overlap, because a packet's two
// ends can be in different networks.
[[nodiscard]] bool overlap(const Scope& first, const Scope& second);

// Returns whether the scope matches any TCP or UDP packets, and so can break a system's connections.
[[nodiscard]] bool carries_connections(const Scope& scope);

}  // namespace zq
