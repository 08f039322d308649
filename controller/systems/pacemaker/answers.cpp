#include "controller/systems/pacemaker/answers.h"

#include <algorithm>
#include <numeric>

#include "agent/base/text.h"
#include "controller/systems/common/text.h"
#include "controller/systems/common/xml.h"
#include "controller/systems/member_roles.h"

namespace zq {
namespace {

using boost::property_tree::ptree;

std::string attribute(const ptree& element, const char* name) {
  return element.get<std::string>(std::string("<xmlattr>.") + name, "");
}

bool is_true(const ptree& element, const char* name) { return attribute(element, name) == "true"; }

// The members of Pacemaker's resource groups and clones are nested in <group> and <clone> elements.
void add_resources(const ptree& parent, std::vector<PacemakerResource>& resources) {
  for (const auto& [name, element] : parent) {
    if (name == "<xmlattr>") continue;
    if (name != "resource") {
      add_resources(element, resources);
      continue;
    }
    PacemakerResource resource;
    resource.id = attribute(element, "id");
    std::string role = attribute(element, "role");
    if (!role.empty()) role.front() = static_cast<char>(role.front() | 0x20);
    resource.state = role == "started" && is_true(element, "active") ? "running" : role;
    if (is_true(element, "failed")) resource.state = "failed";  // it keeps its role until it has been stopped
    for (const auto& [child, node] : element) {
      if (child == "node") resource.nodes.push_back(attribute(node, "name"));
    }
    resources.push_back(std::move(resource));
  }
}

// Reads a line like "runtime.config.totem.token (u32) = 1650".
std::optional<double> corosync_number(const std::string& body, const std::string& key) {
  const auto at = body.find(key + " (u32) = ");
  if (at == std::string::npos) return std::nullopt;
  const auto begin = body.find("= ", at) + 2;
  return parse_whole_number(body.substr(begin, body.find('\n', begin) - begin));
}

// The expected votes include those of a quorum device. Nothing shows which side it would give them to.
std::size_t corosync_quorum(const std::string& body) {
  std::vector<double> weights;
  while (true) {
    const std::string node = "nodelist.node." + std::to_string(weights.size()) + ".";
    if (body.find(node) == std::string::npos) break;
    weights.push_back(corosync_number(body, node + "quorum_votes").value_or(1));
  }
  const double expected = corosync_number(body, "runtime.votequorum.ev_barrier").value_or(0);
  const double total = std::max(expected, std::reduce(weights.begin(), weights.end()));
  return weights.size() + 1 - fewest_fatal_losses(weights, total);
}

}  // namespace

std::optional<PacemakerState> parse_crm_mon(const std::string& body) {
  const std::optional<ptree> root = parse_xml(body);
  if (!root) return std::nullopt;
  const auto result = root->get_child_optional("pacemaker-result");
  if (!result) return std::nullopt;
  const auto nodes = result->get_child_optional("nodes");
  if (!nodes) return std::nullopt;
  PacemakerState state;
  if (const auto dc = result->get_child_optional("summary.current_dc")) {
    // "2.1.5-a3f44794f94"
    state.version = attribute(*dc, "version");
    state.version = state.version.substr(0, state.version.find('-'));
    state.quorum = is_true(*dc, "present") && is_true(*dc, "with_quorum");
  }
  for (const auto& [name, element] : *nodes) {
    if (name != "node") continue;
    state.nodes.push_back({.name = attribute(element, "name"),
                           .online = is_true(element, "online") && !is_true(element, "pending") &&
                                     !is_true(element, "unclean") && !is_true(element, "standby"),
                           .leads = is_true(element, "is_dc"),
                           .votes = attribute(element, "type") != "remote"});
  }
  if (const auto resources = result->get_child_optional("resources")) {
    add_resources(*resources, state.resources);
  }
  return state;
}

std::optional<CorosyncSettings> parse_corosync_totem(const std::string& body) {
  const auto token = corosync_number(body, "runtime.config.totem.token");
  const auto consensus = corosync_number(body, "runtime.config.totem.consensus");
  if (!token || !consensus) return std::nullopt;
  return CorosyncSettings{*token / 1000, *consensus / 1000, corosync_quorum(body)};
}

bool is_instance_of(const std::string& resource, const std::string& app) {
  if (!resource.starts_with(app)) return false;
  if (resource.size() == app.size()) return true;
  const std::string rest = resource.substr(app.size() + 1);
  return (resource[app.size()] == '-' || resource[app.size()] == ':') && !rest.empty() &&
         std::ranges::all_of(rest, is_digit);
}

}  // namespace zq
