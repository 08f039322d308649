#include "experiments/format/cluster/address_check.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/names.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

struct SpecialRange {
  std::string_view prefix;
  std::string_view what;
};
constexpr std::array kSpecialRanges{
    SpecialRange{"127.0.0.0/8", "a loopback address, which faults never affect"},
    SpecialRange{"::1", "a loopback address, which faults never affect"},
    SpecialRange{"224.0.0.0/4", "a multicast address, which does not identify a node"},
    SpecialRange{"ff00::/8", "a multicast address, which does not identify a node"},
    SpecialRange{"fe80::/10",
                 "a link-local address, which is neither unique nor routable; list another "
                 "address of the node"},
    SpecialRange{"0.0.0.0/8", "not a valid node address"},
    SpecialRange{"::", "not a valid node address"},
};

void report_overlap(const PlacedAddress& a, const PlacedAddress& b, const Cluster& cluster, TomlReport& report) {
  const bool in_order = std::tie(a.position.line, a.position.column) < std::tie(b.position.line, b.position.column);
  const PlacedAddress& first = in_order ? a : b;
  const PlacedAddress& second = in_order ? b : a;
  const std::string owner =
      first.node == second.node ? "this node" : fmt::format("node '{}'", cluster.nodes[first.node].name);
  if (first.prefix == second.prefix) {
    report.add(second.position, "address {} is already listed for {} on line {}", second.prefix.to_string(), owner,
               first.position.line);
  } else {
    report.add(second.position, "address {} overlaps {} of {} on line {}", second.prefix.to_string(),
               first.prefix.to_string(), owner, first.position.line);
  }
}

}  // namespace

void check_addresses_apart(std::vector<PlacedAddress> addresses, const Cluster& cluster, TomlReport& report) {
  // Two prefixes are either disjoint or nested. After sorting, a prefix directly precedes all that it contains.
  std::sort(addresses.begin(), addresses.end(), [](const PlacedAddress& a, const PlacedAddress& b) {
    return std::tuple(a.prefix.is_v4(), a.prefix.address(), a.prefix.length()) <
           std::tuple(b.prefix.is_v4(), b.prefix.address(), b.prefix.length());
  });
  const PlacedAddress* holder = nullptr;
  const PlacedAddress* previous = nullptr;
  for (const PlacedAddress& address : addresses) {
    const bool inside = holder != nullptr && holder->prefix.overlaps(address.prefix);
    if (previous != nullptr && previous->prefix == address.prefix) {
      report_overlap(*previous, address, cluster, report);
    } else if (inside && holder->node != address.node) {
      report_overlap(*holder, address, cluster, report);
    }
    if (!inside) holder = &address;
    previous = &address;
  }
}

void check_found_name(const FoundName& found, const Position& position, TomlReport& report) {
  if (!found.error.empty()) {
    report.add(position, "'{}' is not an IP address, and cannot be resolved as a host name: {}", found.name,
               found.error);
  }
  std::vector<std::string> v4, v6;
  for (const IpAddress& address : found.addresses) {
    (address.is_v4() ? v4 : v6).push_back(address.to_string());
  }
  for (std::vector<std::string>* const texts : {&v4, &v6}) {
    if (texts->size() < 2) continue;
    std::ranges::sort(*texts);
    report.add(position,
               "'{}' resolves to several addresses, in no fixed order ({}); list the node's own "
               "addresses in the order of its networks",
               found.name, fmt::join(*texts, ", "));
  }
}

void check_address_usable(const IpPrefix& prefix, const Position& position, TomlReport& report) {
  for (const SpecialRange& range : kSpecialRanges) {
    const auto special = IpPrefix::parse(range.prefix);
    if (special && special->contains(prefix.address()) && special->length() <= prefix.length()) {
      report.add(position, "{} is {}", prefix.to_string(), range.what);
      return;
    }
  }
}

std::vector<IpPrefix> ExternalReader::read_prefixes(TomlTable& table, std::string_view key, External* named) {
  std::vector<IpPrefix> prefixes;
  for (const TomlString& text : table.strings(key)) {
    const auto prefix = IpPrefix::parse(text.value);
    if (!prefix && named != nullptr && is_host_name(text.value)) {
      named->names.try_emplace(lower_case(text.value));
      continue;
    }
    if (!prefix) {
      table.report().add_inside(text, prefix.error());
      continue;
    }
    check_address_usable(*prefix, text.position, table.report());
    if (const auto [first, is_new] = listed_.emplace(*prefix, text.position); !is_new) {
      table.report().add(text.position, "{} is already listed on line {}; list it once", prefix->to_string(),
                         first->second.line);
    }
    prefixes.push_back(*prefix);
  }
  return prefixes;
}

namespace {

// Returns the nodes within the prefixes, or nothing if a single host among them is no node.
std::optional<NodeSet> nodes_within(const std::vector<TomlString>& texts, const Cluster& cluster, TomlReport& report) {
  NodeSet nodes;
  bool has_other_host = false;
  for (const TomlString& text : texts) {
    const auto prefix = IpPrefix::parse(text.value);
    if (!prefix) {
      report.add_inside(text, prefix.error());
      continue;
    }
    bool has_node = false;
    for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
      if (std::ranges::none_of(cluster.nodes[id].addresses, std::bind_front(&IpPrefix::overlaps, *prefix))) continue;
      nodes.insert(id);
      has_node = true;
    }
    has_other_host |= prefix->is_host() && !has_node;
  }
  return has_other_host ? std::nullopt : std::optional(nodes);
}

std::optional<NodeSet> read_backends(TomlTable& table, const Cluster& cluster, bool nodes_known,
                                     const std::string& name) {
  if (const TomlValue* value = table.raw("backends"); value != nullptr && std::holds_alternative<TomlList>(value->data))
    return nodes_within(table.strings("backends"), cluster, table.report());
  const auto backends = table.string("backends");
  if (!backends) return std::nullopt;
  if (backends->value == kNoBackends) return NodeSet();
  const auto selector = read_fixed_nodes(*backends, cluster, nodes_known, "external '" + name + "'", table.report());
  if (!selector || !nodes_known) return std::nullopt;
  return selector->resolve(cluster, {}, nullptr).value_or(NodeSet{});
}

}  // namespace

std::vector<External> ExternalReader::read_externals(TomlTable& root, const Cluster& cluster) {
  std::vector<External> externals;
  UniqueNames names("external");
  const bool nodes_known = root.report().empty();
  for (TomlTable& table : root.tables("external")) {
    External& external = externals.emplace_back();
    external.name = read_name(table, "name", NameRule::kPlain, "external", names);
    external.addresses = read_prefixes(table, "addresses", &external);
    if (table.lacks("addresses")) {
      table.add_missing("addresses", "at least one address, prefix or DNS name, like [\"10.0.0.1\"]");
    }
    if (const auto zone = table.string("zone")) {
      check_choice(*zone, names_of(cluster.zones), "zone", root.report());
      external.zone = zone->value;
    }
    if (const auto kind = table.string("kind")) {
      check_choice(*kind, {kExternalKindNames.begin(), kExternalKindNames.end()}, "kind", root.report());
      external.kind = find_external_kind(kind->value);
    }
    external.fails_over = table.boolean("fails_over").value_or(false);
    external.backends = read_backends(table, cluster, nodes_known, external.name);
    table.finish();
  }
  for (const Node& node : cluster.nodes) {
    for (const IpPrefix& address : node.addresses) {
      const auto same = listed_.find(address);
      if (same == listed_.end()) continue;
      root.report().add(same->second, "{} is an address of node '{}'; list it once", address.to_string(), node.name);
    }
  }
  return externals;
}

Status look_up_externals(Cluster& cluster, const LookUpNames& look_up) {
  std::vector<std::string> names;
  std::set<IpPrefix> taken;
  for (External& external : cluster.externals) {
    for (auto& [name, addresses] : external.names) {
      names.push_back(name);
      for (const IpPrefix& former : std::exchange(addresses, {})) std::erase(external.addresses, former);
    }
    taken.insert(external.addresses.begin(), external.addresses.end());
  }
  if (names.empty()) return {};
  for (const Node& node : cluster.nodes) taken.insert(node.addresses.begin(), node.addresses.end());
  const std::vector<FoundName> all = look_up(names);
  auto found = all.begin();
  for (External& external : cluster.externals) {
    for (auto& [name, addresses] : external.names) {
      if (found->addresses.empty()) {
        return fail(ErrorCode::kInput,
                    "cannot resolve {} of external '{}' on this machine: {}; list its addresses instead", name,
                    external.name, found->error);
      }
      for (const IpAddress& address : (found++)->addresses) {
        if (taken.insert(IpPrefix::host(address)).second) addresses.push_back(IpPrefix::host(address));
      }
      external.addresses.insert(external.addresses.end(), addresses.begin(), addresses.end());
    }
  }
  return {};
}

}  // namespace zq
