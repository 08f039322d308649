#include "controller/inspect/discover/draft.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/names.h"
#include "controller/check/rules.h"
#include "controller/systems/common/endpoint.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

class DraftJoiner {
 public:
  DraftJoiner(const std::vector<AgentNode>& agents, const DraftHints& hints) : agents_(agents), hints_(hints) {
    for (const AgentNode& agent : agents) {
      const std::size_t node = draft_.nodes.size();
      DraftNode& added = draft_.nodes.emplace_back();
      added.name = agent.name;
      added.agent = agent.agent;
      by_name_.emplace(agent.name, node);
      for (const IpAddress& address : agent.addresses) by_address_.emplace(address, node);
    }
  }

  void add(const ListedSystem& listed) {
    const SystemKind* const kind = find_kind(listed.source.kind);
    DraftSystem& system = system_of(listed.source);
    for (const Member& member : listed.members) {
      const std::size_t node = find_or_add(member);
      DraftNode& known = draft_.nodes[node];
      for (const IpAddress& address : member.addresses) {
        if (!rules::is_unroutable(address)) add_once(known.addresses, address);
      }
      known.roles.insert(member.roles.begin(), member.roles.end());
      for (const TopologyLabels& where : member.where) {
        if (known.zone.empty()) known.zone = plain_name(where.zone, NameRule::kPlain);
        if (known.region.empty()) known.region = plain_name(where.region, NameRule::kPlain);
      }
      // Nodes that only run this system's apps belong to the underlying system, as Marathon's do to Mesos.
      const bool runs_apps_only = member.roles == std::vector<std::string>{"agent"};
      if (kind != nullptr && !kind->apps_run_on.empty() && runs_apps_only) continue;
      system.nodes.insert(node);
      system.roles.insert(member.roles.begin(), member.roles.end());
    }
  }

  Draft finish() {
    for (std::size_t i = 0; i < draft_.nodes.size(); ++i) {
      DraftNode& node = draft_.nodes[i];
      // The node's agent knows addresses that no system has reported.
      if (node.addresses.empty() && i < agents_.size() && !agents_[i].addresses.empty()) {
        if (agents_[i].rivals.size() > 1) {
          node.candidates = agents_[i].rivals;
        } else {
          node.addresses.push_back(agents_[i].addresses.front());
        }
      }
      if (node.name.empty() && !node.addresses.empty()) {
        node.name = plain_name(node.addresses.front().to_string(), NameRule::kHost);
      }
      place(node, i);
    }
    settle_regions();
    sort();
    for (DraftSystem& system : draft_.systems) {
      system.source.endpoint = general_endpoint(system.source.endpoint, draft_.nodes);
    }
    return std::move(draft_);
  }

 private:
  DraftSystem& system_of(const SystemSource& source) {
    for (DraftSystem& known : draft_.systems) {
      if (known.source.name == source.name) return known;
    }
    return draft_.systems.emplace_back(DraftSystem{source, {}, {}});
  }

  std::size_t find_or_add(const Member& member) {
    std::optional<std::size_t> found;
    if (member.node && *member.node < agents_.size()) found = *member.node;
    for (const IpAddress& address : member.addresses) {
      const auto known = by_address_.find(address);
      if (!found && known != by_address_.end()) found = known->second;
    }
    const std::string name = plain_name(member.name, NameRule::kHost);
    const bool is_named = !name.empty() && !IpAddress::parse(member.name);
    const auto known = by_name_.find(name);
    // Machines may share a default host name, so match two nodes by name only if one of them has no address.
    if (!found && is_named && known != by_name_.end() &&
        !(has_address(member.addresses) && has_address(known->second))) {
      found = known->second;
    }
    if (!found) {
      found = draft_.nodes.size();
      draft_.nodes.emplace_back();
    }
    DraftNode& node = draft_.nodes[*found];
    if (is_named && node.name.empty() && by_name_.emplace(name, *found).second) node.name = name;
    for (const IpAddress& address : member.addresses) {
      if (!rules::is_unroutable(address)) by_address_.emplace(address, *found);
    }
    return *found;
  }

  static bool has_address(const std::vector<IpAddress>& addresses) {
    return !std::ranges::all_of(addresses, rules::is_unroutable);
  }
  [[nodiscard]] bool has_address(std::size_t node) const {
    return !draft_.nodes[node].addresses.empty() || (node < agents_.size() && !agents_[node].addresses.empty());
  }

  // Applies --zone, which overrides what the systems report. The address at which systems reach the node takes
  // precedence over its other addresses, which may belong to containers.
  void place(DraftNode& node, std::size_t index) {
    std::vector<IpAddress> all = node.addresses;
    if (index < agents_.size()) std::ranges::copy(agents_[index].addresses, std::back_inserter(all));
    std::optional<IpAddress> placed_by;
    for (const IpAddress& address : all) {
      const auto hint =
          std::ranges::find_if(hints_.zones, [&](const auto& zone) { return zone.first.contains(address); });
      if (hint == hints_.zones.end() || (placed_by && hint->second == node.zone)) continue;
      if (placed_by) {
        draft_.notes.push_back(
            fmt::format("{} is placed in zone {} by its address {}, although its address {} matches zone {}", node.name,
                        node.zone, placed_by->to_string(), address.to_string(), hint->second));
        return;
      }
      placed_by = address;
      node.zone = hint->second;
    }
  }

  // Gives a node without a region the region of the other nodes in its zone if they agree, else that of --region.
  void settle_regions() {
    std::map<std::string, std::set<std::string>> regions;  // by zone
    for (const DraftNode& node : draft_.nodes) {
      if (!node.region.empty()) regions[node.zone].insert(node.region);
    }
    for (DraftNode& node : draft_.nodes) {
      if (!node.region.empty()) continue;
      const std::set<std::string>& known = regions[node.zone];
      node.region = !node.zone.empty() && known.size() == 1 ? *known.begin() : hints_.region;
    }
    // Zone names must be unique in a cluster file, so prefix a name that several regions use.
    for (DraftNode& node : draft_.nodes) {
      if (!node.zone.empty() && !node.region.empty() && regions[node.zone].size() > 1) {
        node.zone = plain_name(node.region + "-" + node.zone, NameRule::kPlain);
      }
    }
  }

  void sort() {
    std::vector<std::size_t> order(draft_.nodes.size()), place(order.size());
    for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
    // Nodes with an unknown region or zone come last.
    const auto key = [this](std::size_t i) {
      const DraftNode& node = draft_.nodes[i];
      return std::tuple(node.region.empty(), node.region, node.zone.empty(), node.zone, node.name);
    };
    std::ranges::stable_sort(order, {}, key);
    std::vector<DraftNode> sorted;
    for (std::size_t i = 0; i < order.size(); ++i) {
      place[order[i]] = i;
      sorted.push_back(std::move(draft_.nodes[order[i]]));
    }
    draft_.nodes = std::move(sorted);
    for (DraftSystem& system : draft_.systems) {
      std::set<std::size_t> nodes;
      for (const std::size_t node : system.nodes) nodes.insert(place[node]);
      system.nodes = std::move(nodes);
    }
  }

  const std::vector<AgentNode>& agents_;  // by node index; nodes with agents come first
  const DraftHints& hints_;
  Draft draft_;
  std::map<IpAddress, std::size_t> by_address_;
  std::map<std::string, std::size_t> by_name_;
};

}  // namespace

Result<SystemSource> parse_source(const std::string& argument) {
  std::vector<std::string> known;
  for (const SystemKind* const kind : system_kinds()) {
    if (!kind->member_queries.empty()) known.emplace_back(kind->name);
  }
  const std::size_t equals = argument.find('=');
  SystemSource source;
  source.kind = argument.substr(0, equals);
  if (equals == std::string::npos || !contains(known, source.kind)) {
    return fail(ErrorCode::kInput,
                "'{}' does not start with a known system kind; expected KIND=ENDPOINT with one of the kinds {}",
                argument, fmt::join(known, ", "));
  }
  source.name = source.kind;
  const std::string rest = argument.substr(equals + 1);
  for (const std::string_view part : split(rest, ',')) {
    const std::size_t sign = part.find('=');
    if (source.endpoint.empty()) {
      source.endpoint = part;
    } else if (sign == 0 || sign == std::string_view::npos) {
      return fail(ErrorCode::kInput, "'{}': '{}' is not of the form KEY=VALUE", argument, part);
    } else {
      source.settings.emplace(part.substr(0, sign), part.substr(sign + 1));
    }
  }
  if (source.endpoint.empty()) {
    return fail(ErrorCode::kInput, "'{}' has no endpoint; expected {}", argument, find_kind(source.kind)->endpoint);
  }
  return source;
}

AgentNode agent_node(const std::string& name, const std::string& agent, const Inventory& inventory,
                     const std::set<std::string>& uplinks) {
  std::vector<std::pair<bool, LocalAddress>> found;
  for (const LocalAddress& local : inventory.addresses) {
    if (!rules::is_unroutable(local.address)) found.emplace_back(!uplinks.contains(local.device), local);
  }
  // Addresses on interfaces that connect to other nodes come first, and IPv4 before IPv6.
  std::ranges::sort(found, {}, [](const auto& entry) {
    const auto& [aside, local] = entry;
    return std::tuple(aside, !local.address.is_v4(), local.address);
  });
  AgentNode node{.name = name, .agent = agent, .addresses = {}};
  for (const auto& [aside, local] : found) {
    add_once(node.addresses, local.address);
    const LocalAddress& first = found.front().second;
    if (local.device == first.device && local.address.is_v4() == first.address.is_v4()) {
      add_once(node.rivals, local.address);
    }
  }
  return node;
}

Draft make_draft(const std::vector<AgentNode>& agents, const std::vector<ListedSystem>& systems,
                 const DraftHints& hints) {
  DraftJoiner joiner(agents, hints);
  for (const ListedSystem& system : systems) joiner.add(system);
  return joiner.finish();
}

std::string general_endpoint(const std::string& endpoint, const std::vector<DraftNode>& nodes) {
  const std::string host = host_of_address(endpoint);
  if (host.empty() || endpoint.find('{') != std::string::npos) return endpoint;
  const auto replace_host = [&](const std::string& written, const char* placeholder) {
    const std::size_t scheme = endpoint.find("://");
    const std::size_t at = endpoint.find(written, scheme == std::string::npos ? 0 : scheme);
    return at == std::string::npos ? endpoint : std::string(endpoint).replace(at, written.size(), placeholder);
  };
  if (const auto address = IpAddress::parse(host)) {
    const auto is_its = [&](const DraftNode& node) {
      return !node.addresses.empty() && node.addresses.front() == *address;
    };
    if (std::ranges::none_of(nodes, is_its)) return endpoint;
    return replace_host(host_in_url(host), "{ip}");
  }
  return std::ranges::find(nodes, host, &DraftNode::name) != nodes.end() ? replace_host(host, "{name}") : endpoint;
}

}  // namespace zq
