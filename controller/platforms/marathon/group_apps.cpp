#include "controller/platforms/marathon/group_apps.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "controller/inspect/query_once.h"
#include "controller/platforms/registry.h"
#include "controller/run/signals/access.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

constexpr Nanos kGroupListTimeout = std::chrono::seconds(30);  // a list can have tens of megabytes

// Tries one node after another.
Result<std::string> get_through_agents(const Cluster& cluster, const Site* testbed, const SystemSpec& system,
                                       const std::string& path) {
  ZQ_TRY(const std::vector<SystemNode> nodes, nodes_with_endpoints(cluster, system));
  ZQ_TRY(const Access access, resolve_access(system));
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "discover-" + cluster.name);
  std::string cause = "none of its nodes has an agent";
  for (const SystemNode& node : nodes) {
    if (!cluster.nodes[node.id].has_agent()) continue;
    ZQ_TRY(const HttpEndpoint endpoint, parse_http_endpoint(system, node.endpoint));
    NodeQuery request = new_query(node, system.name + "/group", kGroupListTimeout, kGroupListTimeout);
    (*set_http_request(request.query, endpoint, path).mutable_headers())["Accept"] = "application/json";
    access.attach(request.query);
    const Result<zonequake::Observation> seen = std::move(query_once(fleet, cluster, {request}, {}).front());
    if (seen && is_ok(*seen)) return seen->body();
    const std::string error = seen ? to_plain_text(seen->error()) : seen.error().message;
    cause = fmt::format("GET {} on {}: {}", path, node.name,
                        seen && error.empty() ? fmt::format("status {}", seen->status()) : error);
  }
  return fail(ErrorCode::kUnavailable, "cannot list the workloads of {}: {}; check its agents, leader and credentials",
              system.name, cause);
}

void add_group_app(Cluster& cluster, const SystemSpec& system, const std::string& group, AppSpec app) {
  const std::string& path = app.owner.name;
  const std::string below = path.substr(path == group ? path.rfind('/') : group.size());
  app.name = plain_name(below, NameRule::kPlain);
  // "shop-web" says more than "web-2".
  if (contains(names_of(cluster.apps), app.name))
    app.name = unused_name(plain_name(path, NameRule::kPlain), NameRule::kPlain, names_of(cluster.apps));
  app.system = system.name;
  app.position = system.position;
  // A run stores the text, and only runs with the same text resume each other.
  add_tables(cluster, fmt::format("\n[[app]]\nname = {}\nsystem = {}\nowner = {}\n", toml_string(app.name),
                                  toml_string(app.system), toml_string(app.owner.kind + path)));
  cluster.apps.push_back(std::move(app));
}

}  // namespace

Status add_groups(Cluster& cluster, const SystemSpec& system, const GetFromSystem& get) {
  ZQ_TRY(const SystemKind* const kind, require_kind(system.kind));
  for (AppSpec& app : cluster.apps) {
    if (app.system != system.name || app.is_canary()) continue;
    ZQ_TRY(const std::vector<AppSpec> listed, kind->list_group(cluster, system, app.owner.name, get));
    const auto found = std::ranges::find(listed, app.owner, &AppSpec::owner);
    if (found == listed.end()) {
      return fail(ErrorCode::kInput, "{}: cannot observe app '{}': {} runs no {} {}; correct its owner",
                  app.position.to_string(), app.name, system.name, app.owner.kind, app.owner.name);
    }
    app.needs_majority = found->needs_majority;
    app.is_never_replaced = found->is_never_replaced;
    app.health_delay = found->health_delay;
  }
  for (const std::string& group : system.groups) {
    ZQ_TRY(const std::vector<AppSpec> listed, kind->list_group(cluster, system, group, get));
    if (listed.empty()) {
      return fail(ErrorCode::kInput,
                  "cannot find workloads in group {} of cluster {}: it does not exist, or has only canaries and apps "
                  "that are scaled to 0; check the path, or use / for all groups",
                  group, cluster.name);
    }
    for (const AppSpec& app : listed) {
      const auto is_same = [&](const AppSpec& other) {
        return other.system == system.name && other.owner == app.owner;
      };
      if (std::ranges::none_of(cluster.apps, is_same)) add_group_app(cluster, system, group, app);
    }
  }
  return {};
}

Status add_current_groups(Cluster& cluster, const Site* testbed) {
  for (const SystemSpec& system : cluster.systems) {
    const auto get = [&](const std::string& path) {
      return get_through_agents(cluster, testbed, with_dir(system, testbed), path);
    };
    if (system.traits.groups) ZQ_RETURN_IF_ERROR(add_groups(cluster, system, get));
  }
  return {};
}

}  // namespace zq
