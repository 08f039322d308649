#include "controller/site/layout.h"

#include <algorithm>
#include <filesystem>
#include <map>

#include "agent/base/text.h"

namespace zq::testbed {
namespace {

// Limits the length of names, so that the path of a node's unix socket stays within the kernel's 107 bytes.
constexpr std::size_t kMaxName = 24;

std::string at(const Position& position) { return position.line == 0 ? std::string() : position.to_string() + ": "; }

}  // namespace

std::string Layout::data_dir() const {
  std::error_code error;
  const std::filesystem::path root = std::filesystem::weakly_canonical(kDataRoot, error);
  return (error ? kDataRoot : root.string()) + "/" + cluster;
}

Status check_name(const std::string& what, const std::string& name, const Position& position) {
  const bool good = !name.empty() && name.size() <= kMaxName && std::ranges::all_of(name, is_name_character) &&
                    name.front() != '.' && name.front() != '-';
  if (good) return {};
  return fail(ErrorCode::kInput,
              "{}{} name '{}' cannot be used in a testbed; use 1 to {} letters, digits, '-', '_' "
              "or '.', and start with a letter or digit",
              at(position), what, name, kMaxName);
}

Status check_names(const Cluster& cluster) {
  ZQ_RETURN_IF_ERROR(check_name("cluster", cluster.testbed_name(), Position{cluster.path, 0, 0}));
  const Layout layout{cluster.testbed_name()};
  std::map<std::string, std::string> owners{{layout.core_netns(), "the core namespace"}};
  const auto claim = [&](const std::string& netns, const std::string& owner, const Position& position) -> Status {
    const auto [entry, added] = owners.emplace(netns, owner);
    if (added) return {};
    return fail(ErrorCode::kInput, "{}{} and {} would share the network namespace {}; rename one of them", at(position),
                owner, entry->second, netns);
  };
  for (const Zone& zone : cluster.zones) {
    ZQ_RETURN_IF_ERROR(check_name("zone", zone.name, zone.position));
    ZQ_RETURN_IF_ERROR(claim(layout.zone_netns(zone.name), "zone " + zone.name, zone.position));
  }
  for (const Node& node : cluster.nodes) {
    ZQ_RETURN_IF_ERROR(check_name("node", node.name, node.position));
    ZQ_RETURN_IF_ERROR(claim(layout.node_netns(node.name), "node " + node.name, node.position));
  }
  return {};
}

}  // namespace zq::testbed
