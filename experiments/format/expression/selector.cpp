#include "experiments/format/expression/selector.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/expression/leader_name.h"
#include "experiments/format/expression/selector_parse.h"

namespace zq {
namespace {

using Term = Selector::Term;
using Kind = Term::Kind;

// Returns the root and then all its descendants, or nothing if the root is null.
std::vector<const Term*> terms_in(const TermPtr& root) {
  if (!root) return {};
  std::vector<const Term*> terms{root.get()};
  for (const TermPtr& operand : root->operands) {
    for (const Term* const term : terms_in(operand)) terms.push_back(term);
  }
  return terms;
}

std::unexpected<Error> unknown_selection(const Position& position, const std::string& name,
                                         const std::vector<std::string>& known) {
  std::string hint = nearest_hint(name, known, "known selections");
  if (!hint.starts_with("; did you mean")) {
    hint += fmt::format("; a zone, region, role or node is written like zone:{}", name);
  }
  return fail(ErrorCode::kInput, "{}: no earlier [select] entry has the name '{}'{}", position.to_string(), name, hint);
}

class Resolver {
 public:
  Resolver(const Position& position, const Cluster& cluster, const std::map<std::string, NodeSet>& named,
           const LiveCluster* live, std::optional<std::uint32_t> seed)
      : position_(position), cluster_(cluster), named_(named), live_(live), seed_(seed) {}

  Result<NodeSet> resolve(const Term& term) const {
    switch (term.kind) {
      case Kind::kAll:
        return nodes_where([](const Node&) { return true; });
      case Kind::kOutside:
        return NodeSet{};
      case Kind::kZone:
        return known(term, "zone", names_of(cluster_.zones), [&](const Node& node) { return node.zone == term.name; });
      case Kind::kRegion:
        return known(term, "region", cluster_.regions, [&](const Node& node) { return node.region == term.name; });
      case Kind::kRole:
        return known(term, "node with the role", cluster_.roles(),
                     [&](const Node& node) { return node.has_role(term.name); });
      case Kind::kNode:
        return known(term, "node", names_of(cluster_.nodes), [&](const Node& node) { return node.name == term.name; });
      case Kind::kSelection:
        return selection(term);
      case Kind::kNot:
      case Kind::kAnd:
      case Kind::kOr:
      case Kind::kOne:
        return combine(term);
      case Kind::kRandom:
        return draw(term);
      case Kind::kWithApps:
        return with_apps(term);
      case Kind::kZoneOf:
        return around(term, &Node::zone);
      case Kind::kRegionOf:
        return around(term, &Node::region);
      case Kind::kMajority:
      case Kind::kMinority:
        return share_of_voters(term);
      case Kind::kNodeOfLeader:
        return at_leader(term);
    }
    return fail(ErrorCode::kInternal, "a selector term of unknown kind");
  }

  Result<Places> places(const Term& term, const std::map<std::string, Places>& named) const {
    switch (term.kind) {
      case Kind::kOutside:
        return Places{.outside = true};
      case Kind::kSelection:
        return named.contains(term.name) ? named.at(term.name) : Places{};
      case Kind::kNot:
      case Kind::kAnd:
      case Kind::kOr:
        return combine_places(term, named);
      case Kind::kAll:
      case Kind::kZone:
      case Kind::kRegion:
      case Kind::kZoneOf:
      case Kind::kRegionOf: {
        ZQ_TRY(const NodeSet nodes, resolve(term));
        Places whole;
        for (const NodeId id : nodes) whole.zones.insert(cluster_.nodes[id].zone);
        return whole;
      }
      default:
        return Places{};
    }
  }

 private:
  Result<Places> combine_places(const Term& term, const std::map<std::string, Places>& named) const {
    ZQ_TRY(Places result, places(*term.operands.front(), named));
    if (term.kind == Kind::kNot) {
      Places rest;
      for (const Zone& zone : cluster_.zones) {
        if (!result.zones.contains(zone.name)) rest.zones.insert(zone.name);
      }
      return rest;
    }
    for (std::size_t i = 1; i < term.operands.size(); ++i) {
      ZQ_TRY(const Places other, places(*term.operands[i], named));
      if (term.kind == Kind::kOr) {
        result.zones.insert(other.zones.begin(), other.zones.end());
        result.outside = result.outside || other.outside;
      } else {
        std::erase_if(result.zones, [&](const auto& zone) { return !other.zones.contains(zone); });
        result.outside = result.outside && other.outside;
      }
    }
    return result;
  }

  template <class... Args>
  [[nodiscard]] std::unexpected<Error> problem(const Term& term, fmt::format_string<Args...> format,
                                               Args&&... args) const {
    return fail(ErrorCode::kInput, "{}: {}", position_at(position_, term.offset).to_string(),
                fmt::format(format, std::forward<Args>(args)...));
  }

  template <class Predicate>
  NodeSet nodes_where(const Predicate& predicate) const {
    NodeSet result;
    for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
      if (predicate(cluster_.nodes[id])) result.insert(result.end(), id);
    }
    return result;
  }

  template <class Predicate>
  Result<NodeSet> known(const Term& term, std::string_view what, const std::vector<std::string>& names,
                        const Predicate& predicate) const {
    if (!contains(names, term.name)) {
      return problem(term, "cluster '{}' has no {} '{}'{}", cluster_.name, what, term.name,
                     nearest_hint(term.name, names, "it has"));
    }
    return nodes_where(predicate);
  }

  Result<NodeSet> selection(const Term& term) const {
    if (const auto found = named_.find(term.name); found != named_.end()) return found->second;
    return unknown_selection(position_at(position_, term.offset), term.name, names_of(named_));
  }

  Result<NodeSet> combine(const Term& term) const {
    ZQ_TRY(NodeSet result, resolve(*term.operands.front()));
    if (term.kind == Kind::kNot) {
      NodeSet rest;
      for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
        if (!result.contains(id)) rest.insert(rest.end(), id);
      }
      return rest;
    }
    if (term.kind == Kind::kOne) {
      return result.empty() ? NodeSet{} : NodeSet{*result.begin()};
    }
    for (std::size_t i = 1; i < term.operands.size(); ++i) {
      ZQ_TRY(const NodeSet other, resolve(*term.operands[i]));
      if (term.kind == Kind::kOr) {
        result.insert(other.begin(), other.end());
      } else {
        std::erase_if(result, [&](NodeId id) { return !other.contains(id); });
      }
    }
    return result;
  }

  Result<NodeSet> with_apps(const Term& term) const {
    ZQ_TRY(const NodeSet candidates, resolve(*term.operands.front()));
    NodeSet found = candidates;
    std::erase_if(found, [&](NodeId id) { return live_ == nullptr || !live_->app_nodes.contains(id); });
    return found.empty() ? candidates : found;
  }

  // Ranks the nodes by a hash of seed and name, so that a seed selects the same nodes on every
  // machine and in any order of the cluster file.
  Result<NodeSet> draw(const Term& term) const {
    if (!seed_)
      return problem(term, "random() is allowed only in experiments; select the nodes here by name, zone or role");
    ZQ_TRY(const NodeSet candidates, resolve(*term.operands.front()));
    const auto size = static_cast<double>(candidates.size());
    const double count =
        term.is_percent ? std::min(size, std::max(1.0, std::floor(term.amount * size / 100))) : term.amount;
    if (count > size) {
      return problem(term, "cannot select {} of {} in cluster '{}'; select fewer", count,
                     plural(candidates.size(), "node"), cluster_.name);
    }
    std::vector<std::pair<std::uint64_t, NodeId>> ranked;
    for (const NodeId id : candidates) {
      ranked.emplace_back(short_hash(fmt::format("{} {}", *seed_, cluster_.nodes[id].name)), id);
    }
    std::ranges::sort(ranked);
    ranked.resize(static_cast<std::size_t>(count));
    NodeSet drawn;
    for (const auto& [rank, id] : ranked) drawn.insert(id);
    return drawn;
  }

  // Returns all nodes that share a zone or region (`place`) with a node of the operand.
  Result<NodeSet> around(const Term& term, std::string Node::* place) const {
    ZQ_TRY(const NodeSet inner, resolve(*term.operands.front()));
    std::set<std::string> places;
    for (const NodeId id : inner) places.insert(cluster_.nodes[id].*place);
    return nodes_where([&](const Node& node) { return places.contains(node.*place); });
  }

  Result<const SystemSpec*> system(const Term& term) const {
    auto found = find_system_by(cluster_, term.name);
    if (!found) return problem(term, "{}", found.error().message);
    return *found;
  }

  Result<NodeSet> share_of_voters(const Term& term) const {
    ZQ_TRY(const SystemSpec* spec, system(term));
    ZQ_TRY(const NodeSet assumed, voters_of(cluster_, *spec));
    std::vector<NodeId> voters(assumed.begin(), assumed.end());
    if (live_ != nullptr && live_->voters.contains(spec->name)) voters = live_->voters.at(spec->name);
    if (voters.empty()) return NodeSet{};
    std::map<std::string, unsigned> in_region;
    std::map<std::string, unsigned> in_zone;
    for (const NodeId id : voters) {
      ++in_region[cluster_.nodes[id].region];
      ++in_zone[cluster_.nodes[id].zone];
    }
    // If a region or a zone holds a quorum, the majority must be there, in whichever order the file lists them.
    std::ranges::stable_sort(voters, std::greater{}, [&](NodeId id) {
      return std::pair(in_region.at(cluster_.nodes[id].region), in_zone.at(cluster_.nodes[id].zone));
    });
    const NodeId middle = voters[voters.size() / 2];
    const auto boundary = std::find(voters.rbegin(), voters.rend(), middle).base();  // a node may have several votes
    return term.kind == Kind::kMajority ? NodeSet(voters.begin(), boundary) : NodeSet(boundary, voters.end());
  }

  Result<NodeSet> at_leader(const Term& term) const {
    ZQ_TRY(const SystemSpec* spec, system(term));
    if (live_ == nullptr) {
      return problem(term, "the leader of '{}' is known only once its cluster is running", term.name);
    }
    ZQ_TRY(const NodeId leader, live_->leader(leader_name(*spec, term.name)));
    if (leader >= cluster_.nodes.size()) {
      return fail(ErrorCode::kInternal, "the leader of '{}' is not a node of the cluster", term.name);
    }
    return NodeSet{leader};
  }

  const Position& position_;
  const Cluster& cluster_;
  const std::map<std::string, NodeSet>& named_;
  const LiveCluster* live_;
  std::optional<std::uint32_t> seed_;
};

}  // namespace

Result<Selector> Selector::parse(std::string_view text, const Position& position) {
  Selector result;
  result.text_ = text;
  result.position_ = position;
  ZQ_TRY(result.root_, parse_selector_term(text, position));
  return result;
}

bool Selector::is_dynamic() const { return std::ranges::any_of(terms_in(root_), &Term::needs_leader); }

bool Selector::is_random() const { return std::ranges::count(terms_in(root_), Kind::kRandom, &Term::kind) > 0; }

std::vector<std::string> Selector::referenced_names() const {
  std::set<std::string> names;
  for (const Term* const term : terms_in(root_)) {
    if (term->kind == Kind::kSelection) names.insert(term->name);
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> Selector::referenced_systems() const {
  std::set<std::string> names;
  for (const Term* const term : terms_in(root_)) {
    if (term->names_system()) names.insert(term->name);
  }
  return {names.begin(), names.end()};
}

Status Selector::check_names(const std::set<std::string>& known) const {
  for (const Term* const term : terms_in(root_)) {
    if (term->kind != Kind::kSelection || known.contains(term->name)) continue;
    return unknown_selection(position_at(position_, term->offset), term->name, {known.begin(), known.end()});
  }
  return {};
}

Result<NodeSet> Selector::resolve(const Cluster& cluster, const std::map<std::string, NodeSet>& named,
                                  const LiveCluster* live) const {
  if (!root_) return NodeSet{};
  return Resolver(position_, cluster, named, live, seed_).resolve(*root_);
}

Result<Places> Selector::resolve_places(const Cluster& cluster, const std::map<std::string, NodeSet>& named,
                                        const std::map<std::string, Places>& named_places,
                                        const LiveCluster* live) const {
  if (!root_) return Places{};
  return Resolver(position_, cluster, named, live, seed_).places(*root_, named_places);
}

bool Selector::mentions_outside() const { return std::ranges::count(terms_in(root_), Kind::kOutside, &Term::kind) > 0; }

}  // namespace zq
