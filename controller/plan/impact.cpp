#include "controller/plan/impact.h"

#include <algorithm>
#include <tuple>

#include "controller/plan/faults.h"
#include "experiments/format/experiment/process_target.h"

namespace zq {
namespace {

// Ranks the sides of a network fault, to find the one from which the others are cut off.
class SideRanking {
 public:
  SideRanking(const Cluster& cluster, const ResolvedFault& resolved) : resolved_(resolved) {
    std::size_t nodes = 0;
    for (const NodeSet& side : resolved.sides) {
      nodes += side.size();
      zones_.push_back(zones_of_nodes(cluster, side));
    }
    has_all_nodes_ = nodes == cluster.nodes.size();
  }

  [[nodiscard]] bool has_all_nodes() const { return has_all_nodes_; }

  [[nodiscard]] std::optional<std::size_t> with_outside() const {
    const auto found = std::ranges::find(resolved_.places, true, &Places::outside);
    if (found == resolved_.places.end()) return std::nullopt;
    return static_cast<std::size_t>(found - resolved_.places.begin());
  }

  // Returns the side that the user has written as everything else: the one with `outside`, or the "!X" of an X.
  [[nodiscard]] std::optional<std::size_t> named_rest() const {
    return only_highest([this](std::size_t side) { return std::pair(resolved_.places[side].outside, negates(side)); });
  }

  // Customers are outside, so that side outranks any number of zones.
  [[nodiscard]] std::optional<std::size_t> largest() const {
    // Of a cluster's two zones, the one with more nodes can be lost like the other.
    const bool nodes_count = zones_.size() == 2 && (zones_[0] == zones_[1] || !has_all_nodes_);
    return only_highest([&](std::size_t side) {
      return std::tuple(resolved_.places[side].outside, zones_[side].size(),
                        nodes_count ? resolved_.sides[side].size() : 0, negates(side));
    });
  }

 private:
  [[nodiscard]] bool negates(std::size_t side) const {
    return zones_.size() == 2 && selectors_of(*resolved_.fault)[side]->text().starts_with('!');
  }

  [[nodiscard]] std::optional<std::size_t> only_highest(const auto& rank_of) const {
    std::vector<decltype(rank_of(0))> ranks;
    ranks.reserve(zones_.size());
    for (std::size_t side = 0; side < zones_.size(); ++side) ranks.push_back(rank_of(side));
    const auto highest = std::max_element(ranks.begin(), ranks.end());
    if (ranks.size() < 2 || std::count(ranks.begin(), ranks.end(), *highest) > 1) return std::nullopt;
    return static_cast<std::size_t>(highest - ranks.begin());
  }

  const ResolvedFault& resolved_;
  std::vector<std::set<std::string>> zones_;  // by side
  bool has_all_nodes_ = false;
};

std::vector<NodeSet> sides_except(const ResolvedFault& resolved, std::optional<std::size_t> spared) {
  std::vector<NodeSet> others;
  for (std::size_t side = 0; side < resolved.sides.size(); ++side) {
    if (side != spared && !resolved.sides[side].empty()) others.push_back(resolved.sides[side]);
  }
  return others;
}

NodeSet nodes_of_sides(const std::vector<NodeSet>& sides) {
  NodeSet nodes;
  for (const NodeSet& side : sides) nodes.insert(side.begin(), side.end());
  return nodes;
}

bool stops_whole_nodes(const Cluster& cluster, const Fault& fault) {
  if (!fault.pods.empty() || (fault.kind == FaultKind::kProcesses && !fault.system.empty())) return false;
  return facts_of(fault.verb).effect != ProcessEffect::kNone &&
         part_of(cluster, fault).value_or(SystemPart{}).system == nullptr;
}

Impact impact_on_processes(const Cluster& cluster, const ResolvedFault& resolved) {
  const NodeSet& nodes = resolved.sides.front();
  return {.lost = stops_whole_nodes(cluster, *resolved.fault) ? nodes : NodeSet(),
          .harmed = nodes,
          .cut = nodes,
          .targets = {nodes}};
}

Impact impact_on_packets(const Cluster& cluster, const ResolvedFault& resolved) {
  const Fault& fault = *resolved.fault;
  const SideRanking ranking(cluster, resolved);
  const bool is_pair = resolved.sides.size() == 2;
  const bool impairs = fault.kind == FaultKind::kImpair;
  const bool hits_all_packets = fault.pods.empty() && resolved.scope.everything();
  const std::optional<std::size_t> largest = ranking.largest(), named_rest = ranking.named_rest();
  const std::optional<std::size_t> rest = is_pair ? std::optional(largest.value_or(1)) : largest;

  Impact impact{.cut = nodes_of_sides(sides_except(resolved, rest)),
                .side_of_externals = is_pair && ranking.has_all_nodes() ? largest : ranking.with_outside(),
                .is_partial = impairs || fault.period > Nanos{} || !resolved.scope.everything()};
  // Other nodes, or a load balancer, may still reach every side.
  const auto spares_all = [](const ExternalChoice& choice) { return choice.name.empty() && choice.reachable; };
  const bool divides_all = ranking.has_all_nodes() && std::ranges::none_of(fault.externals, spares_all);
  std::optional<std::size_t> spared;
  if (!impairs && hits_all_packets && divides_all && rest) {
    impact.lost = impact.cut;
    spared = rest;
  } else if (impact.is_partial && (ranking.has_all_nodes() || ranking.with_outside())) {
    spared = named_rest ? named_rest : largest;
  }
  if (!fault.inside) impact.targets = sides_except(resolved, spared);
  if (fault.kind == FaultKind::kDns) impact.degraded = resolved.sides.front();
  if (impairs && hits_all_packets && is_pair && ranking.has_all_nodes() && named_rest)
    impact.degraded = nodes_of_sides(impact.targets);

  impact.harmed = impact.lost;
  const bool partitions = fault.kind == FaultKind::kPartition || fault.kind == FaultKind::kOneWay;
  for (const NodeSet& side : resolved.sides) {
    if (!partitions || 2 * side.size() <= cluster.nodes.size()) impact.harmed.insert(side.begin(), side.end());
  }
  return impact;
}

// Its clients go on, and have to recover. An [[external]] is on no side.
Impact impact_of_failover(const ResolvedFault& resolved) {
  const NodeSet server = resolved.server ? NodeSet{*resolved.server} : NodeSet();
  return {.degraded = server, .harmed = server, .cut = server, .is_partial = true};
}

}  // namespace

Impact impact_of(const Cluster& cluster, const ResolvedFault& resolved) {
  if (!resolved.fault->server.empty()) return impact_of_failover(resolved);
  return resolved.fault->of_processes() ? impact_on_processes(cluster, resolved) : impact_on_packets(cluster, resolved);
}

}  // namespace zq
