#include "controller/inspect/discover/cluster_text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <set>
#include <string_view>

#include "agent/base/list.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"

namespace zq {
namespace {

constexpr std::array<std::string_view, 6> kOfTheTable{"credentials", "auth", "ca", "unit", "kubeconfig", "context"};

std::string or_to_fill_in(const std::string& text) {
  return toml_string(text.empty() ? kToFillIn : std::string_view(text));
}

std::string list(const auto& texts) {
  std::vector<std::string> words;
  for (const auto& text : texts) words.push_back(toml_string(text));
  return fmt::format("[{}]", fmt::join(words, ", "));
}

std::string node_line(const DraftNode& node) {
  std::vector<std::string> addresses;
  for (const IpAddress& address : node.addresses) addresses.push_back(address.to_string());
  if (addresses.empty()) addresses.emplace_back(kToFillIn);
  for (const IpPrefix& prefix : node.pod_prefixes) addresses.push_back(prefix.to_string());
  std::string choice;
  for (const IpAddress& address : node.candidates) {
    choice += (choice.empty() ? "  # its own address is " : " or ") + address.to_string();
  }
  return fmt::format("  {{ name = {}, roles = {}, addresses = {}, agent = {} }},{}\n", or_to_fill_in(node.name),
                     list(node.roles), list(addresses), or_to_fill_in(node.agent), choice);
}

// Returns a selector for the system's nodes: a minimal set of roles if one matches exactly, else the node names.
std::string selector_of(const Draft& draft, const DraftSystem& system) {
  if (system.nodes.size() == draft.nodes.size()) return "all";
  const auto selects_them = [&](const std::set<std::string>& roles) {
    for (std::size_t i = 0; i < draft.nodes.size(); ++i) {
      const bool selected =
          std::ranges::any_of(draft.nodes[i].roles, [&](const std::string& role) { return roles.contains(role); });
      if (selected != system.nodes.contains(i)) return false;
    }
    return true;
  };
  std::vector<std::string> words;
  if (selects_them(system.roles)) {
    std::set<std::string> roles = system.roles;
    for (const std::string& role : system.roles | std::views::reverse) {
      std::set<std::string> fewer = roles;
      fewer.erase(role);
      if (selects_them(fewer)) roles = std::move(fewer);
    }
    for (const std::string& role : roles) words.push_back("role:" + role);
  } else {
    for (const std::size_t node : system.nodes) words.push_back("node:" + draft.nodes[node].name);
  }
  return fmt::format("{}", fmt::join(words, " | "));
}

std::string system_table(const Draft& draft, const DraftSystem& system) {
  const SystemSource& source = system.source;
  std::string text = fmt::format("\n[[system]]\nname = {}\nkind = {}\nnodes = {}\n", toml_string(source.name),
                                 toml_string(source.kind), toml_string(selector_of(draft, system)));
  if (!source.endpoint.empty()) text += fmt::format("endpoint = {}\n", toml_string(source.endpoint));
  std::vector<std::string> options;
  for (const auto& [key, value] : source.settings) {
    if (key == "tls_verify") {  // a boolean
      text += fmt::format("{} = {}\n", key, value);
    } else if (contains(kOfTheTable, key)) {
      text += fmt::format("{} = {}\n", key, toml_string(value));
    } else {
      options.push_back(fmt::format("{} = {}", key, toml_string(value)));
    }
  }
  if (!options.empty()) text += fmt::format("options = {{ {} }}\n", fmt::join(options, ", "));
  return text;
}

}  // namespace

std::string topology_text(const Draft& draft) {
  std::string text;
  const DraftNode* last = nullptr;
  for (const DraftNode& node : draft.nodes) {
    const bool new_region = last == nullptr || last->region != node.region;
    const bool new_zone = new_region || last->zone != node.zone;
    if (new_zone && last != nullptr) text += "]\n";
    if (new_region) text += fmt::format("\n[[region]]\nname = {}\n", or_to_fill_in(node.region));
    if (new_zone) {
      text += fmt::format("\n[[region.zone]]\nname = {}\nnode = [\n", or_to_fill_in(node.zone));
    }
    text += node_line(node);
    last = &node;
  }
  if (last != nullptr) text += "]\n";
  for (const External& external : draft.externals) {
    std::vector<std::string> addresses;
    for (const IpPrefix& prefix : external.addresses) addresses.push_back(prefix.to_string());
    text += fmt::format("\n[[external]]\nname = {}\naddresses = {}\n", toml_string(external.name), list(addresses));
    if (!external.zone.empty()) text += fmt::format("zone = {}\n", toml_string(external.zone));
    if (external.backends == NodeSet()) text += fmt::format("backends = {}\n", toml_string(kNoBackends));
  }
  return text;
}

std::string cluster_text(const Draft& draft, const std::string& name, const std::string& origin) {
  std::string text = fmt::format(
      "# Written by `zonequake discover` from {}.\n"
      "# See `zonequake help cluster` for more keys, such as the apps to observe.\n\n"
      "name = {}\n",
      origin, toml_string(name));
  text +=
      draft.nodes_from.empty() ? topology_text(draft) : fmt::format("nodes_from = {}\n", toml_string(draft.nodes_from));
  for (const DraftSystem& system : draft.systems) text += system_table(draft, system);
  return text +
         "\n# Faults never affect this traffic. Remove it only if you do not need SSH to nodes and agents.\n"
         "[[exempt]]\nprotocol = \"tcp\"\nport = 22\nwhy = \"SSH access for operators\"\n";
}

}  // namespace zq
