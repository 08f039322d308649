// Selectors name sets of nodes, like "zone:b & role:agent" or "zone_of(leader(master))". `zonequake help` lists their
// forms.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/position.h"

namespace zq {

struct Cluster;
using NodeSet = std::set<std::uint32_t>;  // elements are NodeIds

// Queries the running cluster for selectors that depend on its state.
struct LiveCluster {
  // Returns the node that currently leads the system.
  std::function<Result<std::uint32_t>(const std::string& system)> leader;
  // The node of each voter by system, sorted, for majority() and minority(). Otherwise they use voters_of().
  std::map<std::string, std::vector<std::uint32_t>> voters = {};
  NodeSet app_nodes = {};  // those that are known to run an instance of an app, for with_apps()
};

// The addresses that a selector covers in addition to its nodes.
struct Places {
  // Zones whose subnets and [[external]] addresses are selected. These match like a node without a role or name.
  std::set<std::string> zones = {};
  // All addresses that belong to no node and no zone. Only the selector `outside` adds them.
  bool outside = false;
};

class Selector {
 public:
  struct Term;  // the parsed form, private to selector.cpp

  Selector() = default;  // selects nothing
  // Parses a selector. `position` is that of the text's first character.
  static Result<Selector> parse(std::string_view text, const Position& position);

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] const Position& position() const { return position_; }
  [[nodiscard]] bool empty() const { return root_ == nullptr; }
  // Returns whether the selector itself uses leader(), and so needs a LiveCluster. Referenced selections do not count.
  [[nodiscard]] bool is_dynamic() const;
  // Returns whether the selector uses random(), which resolves only after set_seed().
  [[nodiscard]] bool is_random() const;
  void set_seed(std::uint32_t seed) { seed_ = seed; }
  // Return the [select] entries and the systems that the selector refers to.
  [[nodiscard]] std::vector<std::string> referenced_names() const;
  [[nodiscard]] std::vector<std::string> referenced_systems() const;
  // Fails with kInput if the selector refers to a [select] entry that is not in `known`, and suggests the nearest name.
  [[nodiscard]] Status check_names(const std::set<std::string>& known) const;

  // Returns the selected nodes, possibly none. `named` holds the resolved [select] entries. Fails with kInput and a
  // file position for an unknown zone, region, role, node or selection, and for leader() without `live`.
  [[nodiscard]] Result<NodeSet> resolve(const Cluster& cluster, const std::map<std::string, NodeSet>& named,
                                        const LiveCluster* live) const;
  // Returns the selected addresses that belong to no node. `named_places` has those of the [select] entries; the other
  // arguments and the errors are those of resolve().
  [[nodiscard]] Result<Places> resolve_places(const Cluster& cluster, const std::map<std::string, NodeSet>& named,
                                              const std::map<std::string, Places>& named_places,
                                              const LiveCluster* live) const;
  // Returns whether the selector itself uses the keyword `outside`.
  [[nodiscard]] bool mentions_outside() const;

 private:
  std::string text_;
  Position position_;
  std::shared_ptr<const Term> root_;
  std::optional<std::uint32_t> seed_;
};

}  // namespace zq
