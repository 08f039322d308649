// Decides what a fault takes away. The limits, the clients and the rules for paths all read the result, so that none of
// them has to choose a side.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "experiments/format/cluster/cluster.h"

namespace zq {

struct ResolvedFault;  // controller/plan/faults.h

struct Impact {
  NodeSet lost = {};      // stopped as a whole, or separated from the side that has to keep serving
  NodeSet degraded = {};  // they run on, but their clients do not count
  NodeSet harmed = {};    // all that the fault names, except the majority side of a partition that is not `lost`
  NodeSet cut = {};       // their zones count for `max_zones_cut`, if the fault is severe enough
  // The sides that stand for their zones: those that are lost or impaired, or both ends of a link.
  std::vector<NodeSet> targets = {};
  // The side that still reaches the externals without a zone, if that is clear. An index into ResolvedFault::sides.
  std::optional<std::size_t> side_of_externals = {};
  bool is_partial = false;  // a network fault that lets some connections between its sides work
};

// The order of the sides matters only between two that are alike in size and spelling, such as "zone:a" and "zone:b".
// The first is then the one that is cut.
[[nodiscard]] Impact impact_of(const Cluster& cluster, const ResolvedFault& resolved);

}  // namespace zq
