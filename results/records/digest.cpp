#include "results/records/digest.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <span>

namespace zq {
namespace {

constexpr std::size_t kNamesInFull = 12;
constexpr std::size_t kNamesPerZone = 3;
constexpr std::size_t kZonesListed = 6;
constexpr std::size_t kRepeatsInFull = 5;  // so that five masters keep a line each

}  // namespace

std::string Digest::list(const std::vector<std::string>& nodes, std::string_view separator) const {
  if (!is_large() || nodes.size() <= kNamesInFull) return fmt::to_string(fmt::join(nodes, separator));
  std::map<std::string, std::vector<std::string>> zones;
  for (const std::string& node : nodes) zones[zone_of_.contains(node) ? zone_of_.at(node) : ""].push_back(node);
  std::vector<std::string> parts;
  std::size_t whole = 0;
  for (const auto& [zone, names] : zones) {
    if (zone_sizes_.contains(zone) && zone_sizes_.at(zone) == names.size()) {
      parts.push_back(fmt::format("all {} in zone {}", names.size(), zone));
      whole += names.size();
      continue;
    }
    const auto named = std::span(names).first(std::min(names.size(), kNamesPerZone));
    const std::size_t more = names.size() - named.size();
    parts.push_back(fmt::format("{}{} {}", fmt::join(named, ", "), more > 0 ? fmt::format(" and {} more", more) : "",
                                zone.empty() ? "not in the cluster file" : "in zone " + zone));
  }
  if (whole == nodes.size() && whole == zone_of_.size()) return fmt::format("all {} nodes", whole);
  if (whole > 0 && zones.size() == 1) return fmt::format("all {} nodes of zone {}", whole, zones.begin()->first);
  if (parts.size() > kZonesListed) {
    parts.resize(kZonesListed - 1);
    parts.push_back(fmt::format("the others in {} more zones", zones.size() - parts.size()));
  }
  return fmt::format("{} nodes: {}", nodes.size(), fmt::join(parts, "; "));
}

// Errors of gRPC, the kernel and SSH reach the controller only as text, so their wording has to tell causes apart.
std::string Digest::pattern_of(std::string_view text) const {
  std::string pattern;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(" \n,;:/()[]{}'\""));
    const bool varies = word.find_first_of("0123456789") != word.npos || zone_of_.contains(word) ||
                        zone_of_.contains(word.substr(0, word.find('.')));
    pattern += varies && !zone_sizes_.contains(word) ? "#" : word;
    pattern += text.substr(word.size(), 1);
    text.remove_prefix(std::min(text.size(), word.size() + 1));
  }
  return pattern;
}

std::vector<Digest::Similar> Digest::group(const std::vector<NodeMessage>& messages) const {
  std::vector<Similar> groups;
  std::map<std::pair<std::string, std::string>, std::size_t> known;
  std::set<std::pair<std::size_t, std::string_view>> named;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    const auto& [text, node, kind] = messages[i];
    const std::size_t at = known.try_emplace({kind, pattern_of(text)}, known.size()).first->second;
    groups.resize(known.size());
    groups[at].indexes.push_back(i);
    if (!node.empty() && named.emplace(at, node).second) groups[at].nodes.push_back(node);
  }
  return groups;
}

std::map<std::size_t, std::string> Digest::kept(const std::vector<NodeMessage>& messages) const {
  std::map<std::size_t, std::string> suffixes;
  for (const auto& [indexes, nodes] : group(messages)) {
    if (!is_large() || indexes.size() <= kRepeatsInFull) {
      for (const std::size_t index : indexes) suffixes.emplace(index, "");
    } else if (nodes.size() > 1) {
      suffixes[indexes.front()] = fmt::format(" (likewise on {})", list(nodes));
    } else {
      suffixes[indexes.front()] = fmt::format(" (and {} more like it)", indexes.size() - 1);
    }
  }
  return suffixes;
}

std::vector<std::string> Digest::texts(const std::vector<NodeMessage>& messages) const {
  std::vector<std::string> all;
  for (const auto& [index, suffix] : kept(messages)) all.push_back(messages[index].text + suffix);
  return all;
}

std::vector<std::string> Digest::texts(const Findings& findings, FindingEffect effect) const {
  std::vector<std::string> all;
  for (RunFinding& finding : merge(findings)) {
    if (finding.effect() == effect) all.push_back(std::move(finding.text));
  }
  return all;
}

std::vector<RunFinding> Digest::merge(const Findings& findings) const {
  return merge(findings.all(), [](const RunFinding& finding) {
    return NodeMessage{finding.text, finding.node, fmt::format("{} {}", to_string(finding.code), finding.phase)};
  });
}

}  // namespace zq
