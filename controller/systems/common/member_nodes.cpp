#include "controller/systems/common/member_nodes.h"

#include <utility>

#include "agent/base/list.h"

namespace zq {
namespace {

std::string without_domain(const std::string& name) { return name.substr(0, name.find('.')); }

}  // namespace

MemberNodes::MemberNodes(const std::vector<SystemNode>& nodes) {
  for (const SystemNode& node : nodes) {
    by_name_.emplace(node.name, &node);
    if (const std::string name = without_domain(node.name); name != node.name) {
      const auto [known, first] = by_short_name_.emplace(name, &node);
      if (!first) known->second = nullptr;
    }
    for (const IpAddress& address : node.addresses) by_address_.emplace(address, &node);
  }
}

const SystemNode* MemberNodes::find(const std::string& host) const {
  if (const auto address = IpAddress::parse(host)) {
    const auto found = by_address_.find(*address);
    return found == by_address_.end() ? nullptr : found->second;
  }
  if (const auto found = by_name_.find(host); found != by_name_.end()) return found->second;
  // Strip the domain from `host` or from the nodes' names, never from both: "db1.a" must not match "db1.b".
  const std::string name = without_domain(host);
  const auto& others = name == host ? by_short_name_ : by_name_;
  const auto found = others.find(name);
  return found == others.end() ? nullptr : found->second;
}

Member MemberNodes::member(const std::vector<std::string>& hosts, std::vector<std::string> roles) const {
  Member member;
  member.roles = std::move(roles);
  for (const std::string& host : hosts) {
    if (host.empty()) continue;
    if (const auto address = IpAddress::parse(host)) {
      add_once(member.addresses, *address);
    } else if (member.name.empty()) {
      member.name = host;
    }
    const SystemNode* const node = member.node ? nullptr : find(host);
    if (node != nullptr) member.node = node->id;
  }
  return member;
}

void MemberNodes::learn(const std::string& id, std::initializer_list<std::string> hosts) {
  if (nodes_.contains(id)) return;
  for (const std::string& host : hosts) {
    if (const SystemNode* const node = find(host)) return learn(id, *node);
  }
}

const SystemNode* MemberNodes::of(const std::string& id) const {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? nullptr : found->second;
}

}  // namespace zq
