#include "controller/systems/topology_labels.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/systems/registry.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

constexpr std::size_t kShown = 3;

// One level of the topology: zones or regions.
struct Level {
  std::string_view what;
  std::string_view option;
  std::string TopologyLabels::* said;
  std::string Node::* listed;
};
constexpr std::array kLevels{
    Level{"zone", "zone_names", &TopologyLabels::zone, &Node::zone},
    Level{"region", "region_names", &TopologyLabels::region, &Node::region},
};

// A zone or region name from a system or the cluster file. `region` is the zone's region, or empty if not reported.
struct PlaceName {
  std::string region, name;
  auto operator<=>(const PlaceName&) const = default;
};

std::vector<PlaceName> names_in_file(const Cluster& cluster, const Level& level) {
  std::vector<PlaceName> names;
  if (level.said == &TopologyLabels::zone) {
    for (const Zone& zone : cluster.zones) names.push_back({zone.region, zone.name});
  } else {
    for (const std::string& region : cluster.regions) names.push_back({"", region});
  }
  return names;
}

// Returns whether `text` ends with `word` at a word boundary: "us-east-1a" ends with "a", but "alpha" does not.
bool ends_in_word(std::string_view text, std::string_view word) {
  if (!text.ends_with(word)) return false;
  if (text.size() == word.size()) return true;
  return std::isalpha(static_cast<unsigned char>(text[text.size() - word.size() - 1])) == 0;
}

bool are_alike(const std::string& said, const std::string& listed) {
  return ends_in_word(said, listed) || ends_in_word(listed, said);
}

// Compares the zones (or regions) that one system reports through one kind of label with the cluster file.
class Comparison {
 public:
  Comparison(const Cluster& cluster, const Level& level, const NamePairs& pairs)
      : cluster_(cluster), level_(level), in_file_(names_in_file(cluster, level)), known_(names_of(in_file_)) {
    for (const auto& [said, listed] : pairs) options_[said].insert(listed);
  }

  void add(const TopologyClaim& claim) {
    const PlaceName said = said_by(claim);
    if (!said.name.empty()) ++counts_[{said, listed(claim)}];
  }

  // Maps the system's names to the cluster file's. Call it after adding every node's reported zone.
  void settle() {
    std::vector<PlaceName> unknown;
    MatchedNames taken;
    for (const auto& [pair, count] : counts_) {
      const auto& [said, listed] = pair;
      if (const auto reported = options_.find(said.name); reported != options_.end()) {
        meaning_[said] = reported->second;
      } else if (is_files_own(said)) {
        meaning_[said] = {said.name};
      }
      const auto known = meaning_.find(said);
      if (known == meaning_.end()) {
        add_once(unknown, said);
      } else if (known->second.contains(listed)) {
        taken.emplace(listed, said.name);
      }
    }
    if (!match_words(unknown, taken)) match_nodes(unknown, taken);
  }

  [[nodiscard]] std::optional<MisplacedNode> judge(const TopologyClaim& claim) const {
    const PlaceName said = said_by(claim);
    if (said.name.empty()) return std::nullopt;
    const Node& node = cluster_.nodes[claim.node];
    const auto known = meaning_.find(said);
    if (known != meaning_.end() && known->second.contains(listed(claim))) return std::nullopt;
    MisplacedNode result{.claim = claim, .what = level_.what, .text = {}, .hint = {}};
    result.text = fmt::format("{} says {} is in {} {}{}, {} says {}", claim.system, node.name, level_.what, said.name,
                              remark(said, listed(claim)), node.position.to_string(), listed(claim));
    if (!contains(known_, said.name)) result.hint = hint(said.name);
    return result;
  }

 private:
  // For each zone or region name of the cluster file that is already matched: the system's name for it.
  using MatchedNames = std::map<std::string, std::string>;

  [[nodiscard]] PlaceName said_by(const TopologyClaim& claim) const {
    const bool is_zone = level_.said == &TopologyLabels::zone;
    return {is_zone ? claim.where.region : std::string(), claim.where.*level_.said};
  }
  [[nodiscard]] const std::string& listed(const TopologyClaim& claim) const {
    return cluster_.nodes[claim.node].*level_.listed;
  }

  // Returns the cluster file's names that may match the system's name `said`: suffix matches in its region, else all.
  [[nodiscard]] std::vector<std::string> candidates(const PlaceName& said) const {
    std::vector<std::string> there;
    for (const PlaceName& declared : in_file_) {
      if (declared.region == said.region && are_alike(said.name, declared.name)) there.push_back(declared.name);
    }
    return there.empty() ? known_ : there;
  }

  // Returns whether `said` certainly means the cluster file's zone or region of the same name. That is not certain if
  // the system has zones of this name in several regions, and the cluster file lacks the reported region.
  [[nodiscard]] bool is_files_own(const PlaceName& said) const {
    if (!contains(candidates(said), said.name)) return false;
    const bool file_has_region =
        std::ranges::any_of(in_file_, [&](const PlaceName& declared) { return declared.region == said.region; });
    return said.region.empty() || file_has_region || std::ranges::all_of(counts_, [&](const auto& entry) {
             const PlaceName& other = entry.first.first;
             return other.name != said.name || other.region == said.region;
           });
  }

  // Matches names by suffix ("us-east-1a" to "a"). Succeeds only if every name gets a distinct match.
  bool match_words(const std::vector<PlaceName>& unknown, MatchedNames taken) {
    std::map<PlaceName, std::string> matches;
    for (const PlaceName& said : unknown) {
      std::string longest;
      std::size_t whole = 0;  // candidates that end with the system's name; two are ambiguous
      for (const std::string& name : candidates(said)) {
        if (!are_alike(said.name, name)) continue;
        if (name.size() >= said.name.size()) ++whole;
        if (name.size() > longest.size()) longest = name;
      }
      if (longest.empty() || whole > 1) return false;
      if (taken.emplace(longest, said.name).first->second != said.name) return false;
      matches.emplace(said, longest);
    }
    for (const auto& [said, name] : matches) meaning_[said] = {name};
    return true;
  }

  // Maps each name that the system uses to the zone with most of its nodes, unless another name has more nodes there.
  void match_nodes(const std::vector<PlaceName>& unknown, MatchedNames taken) {
    std::vector<std::pair<std::size_t, std::pair<PlaceName, std::string>>> most;
    for (const auto& [pair, count] : counts_) {
      if (contains(unknown, pair.first)) most.emplace_back(count, pair);
    }
    std::ranges::stable_sort(most, std::greater(), [](const auto& entry) { return entry.first; });
    for (const auto& [count, pair] : most) {
      const auto& [said, listed] = pair;
      if (meaning_.contains(said)) continue;
      if (taken.emplace(listed, said.name).first->second == said.name) meaning_[said] = {listed};
    }
  }

  // Returns a remark on what the system's name maps to, if the cluster file does not have that name.
  [[nodiscard]] std::string remark(const PlaceName& said, const std::string& listed) const {
    if (contains(known_, said.name)) return "";
    if (const auto known = meaning_.find(said); known != meaning_.end()) {
      return fmt::format(" (its name for {})", fmt::join(known->second, " and "));
    }
    for (const auto& [reported, meant] : meaning_) {
      if (reported.name != listed && meant.contains(listed))
        return fmt::format(" (its name for {} is {})", listed, reported.name);
    }
    return "";
  }

  // Suggests an option value that maps the name to all zones of its nodes. A partial mapping would misplace the rest.
  [[nodiscard]] std::string hint(const std::string& said) const {
    std::vector<std::string> pairs;
    for (const auto& [pair, count] : counts_) {
      if (pair.first.name == said) add_once(pairs, fmt::format("{}={}", said, pair.second));
    }
    return fmt::format("{} = \"{}\"", level_.option, fmt::join(pairs, ", "));
  }

  const Cluster& cluster_;
  const Level& level_;
  const std::vector<PlaceName> in_file_;
  const std::vector<std::string> known_;
  std::map<std::string, std::set<std::string>> options_;             // from zone/region_names
  std::map<std::pair<PlaceName, std::string>, std::size_t> counts_;  // nodes per name mapping
  std::map<PlaceName, std::set<std::string>> meaning_;               // reported -> file's names
};

}  // namespace

std::vector<TopologyClaim> claims_of(const std::string& system, const std::vector<Member>& members) {
  std::vector<TopologyClaim> claims;
  for (const Member& member : members) {
    if (!member.node) continue;
    for (const TopologyLabels& where : member.where) {
      claims.push_back({.system = system, .node = *member.node, .where = where});
    }
  }
  return claims;
}

std::vector<MisplacedNode> find_misplaced(const Cluster& cluster, const std::vector<TopologyClaim>& claims) {
  std::vector<MisplacedNode> misplaced;
  for (const Level& level : kLevels) {
    std::map<std::pair<std::string, std::string>, Comparison>
        comparisons;  // by system under test and kind of topology label
    const auto comparison_of = [&](const TopologyClaim& claim) {
      return comparisons.find({claim.system, claim.where.by});
    };
    for (const TopologyClaim& claim : claims) {
      auto found = comparison_of(claim);
      if (found == comparisons.end()) {
        const SystemSpec* const system = cluster.find_system(claim.system);
        const auto options = system == nullptr ? Options() : Options::of(*system).value_or(Options());
        if (!options.has(level.option) || options.text(level.option) == kNoNames) continue;
        const std::pair key(claim.system, claim.where.by);
        found = comparisons.try_emplace(key, cluster, level, options.name_pairs(level.option)).first;
      }
      found->second.add(claim);
    }
    for (auto& [key, comparison] : comparisons) comparison.settle();
    for (const TopologyClaim& claim : claims) {
      const auto found = comparison_of(claim);
      if (found == comparisons.end()) continue;
      if (auto wrong = found->second.judge(claim)) misplaced.push_back(std::move(*wrong));
    }
  }
  return misplaced;
}

Status check_topology_labels(const Cluster& cluster, const std::vector<TopologyClaim>& claims) {
  const std::vector<MisplacedNode> misplaced = find_misplaced(cluster, claims);
  if (misplaced.empty()) return {};
  std::vector<std::string> texts;
  std::string hint;
  for (const MisplacedNode& mismatch : misplaced) {
    texts.push_back(mismatch.text);
    if (!hint.empty() || mismatch.hint.empty()) continue;
    hint = fmt::format(
        "; if only the names differ, set options = {{ {} }} of system '{}' (see `zonequake "
        "systems {}`)",
        mismatch.hint, mismatch.claim.system, cluster.find_system(mismatch.claim.system)->kind);
  }
  return fail(RefusalCode::kClusterDiffers,
              "the cluster file and its systems disagree on the zones or regions of nodes: {}; "
              "correct the cluster file or the system's labels{}",
              join_first(std::move(texts), kShown), hint);
}

Status check_zone_names(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(const Options options, Options::of(system));
  for (const Level& level : kLevels) {
    if (!options.has(level.option)) continue;
    const std::vector<std::string> known = names_of(names_in_file(cluster, level));
    for (const auto& [said, listed] : options.name_pairs(level.option)) {
      if (contains(known, listed)) continue;
      return fail(ErrorCode::kInput, "{}: option '{}' of system '{}': there is no {} '{}'{}",
                  system.position.to_string(), level.option, system.name, level.what, listed,
                  nearest_hint(listed, known, "there are"));
    }
  }
  return {};
}

}  // namespace zq
