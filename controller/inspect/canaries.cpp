#include "controller/inspect/canaries.h"

#include <set>

#include "agent/base/list.h"
#include "agent/os/clocks.h"
#include "agent/toml/hint.h"
#include "controller/inspect/query_once.h"
#include "controller/inspect/roll_call.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/placement.h"
#include "controller/systems/registry.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

constexpr Nanos kRequestTimeout = std::chrono::seconds(20);  // importing an image is slow
constexpr Nanos kCanaryTimeout = std::chrono::seconds(2);
constexpr Nanos kDescribeTimeout = std::chrono::seconds(10);
constexpr Nanos kSpreadPollInterval = std::chrono::milliseconds(250);
constexpr Nanos kTestbedSpreadTime = std::chrono::seconds(30);

}  // namespace

Result<std::unique_ptr<Canaries>> Canaries::make(const Cluster& cluster, const Hosting& hosting, const std::string& app,
                                                 std::stop_token stop) {
  std::vector<AppSpec> apps;
  for (const AppSpec& spec : cluster.apps) {
    if (spec.is_canary() && (app.empty() || spec.name == app)) apps.push_back(spec);
  }
  if (apps.empty()) {
    const std::vector<std::string> names = names_of(cluster.apps);
    return fail(ErrorCode::kInput, "{}: {}", cluster.path,
                names.empty() ? "there is no [[app]] in the cluster file to deploy canaries (test instances) for"
                              : fmt::format("there is no [[app]] '{}'{}", app, nearest_hint(app, names, "there are")));
  }
  std::unique_ptr<Canaries> canaries(new Canaries(cluster, hosting, std::move(stop)));
  ZQ_RETURN_IF_ERROR(canaries->check_agents());
  for (const AppSpec& spec : apps) {
    if (canaries->systems_.contains(spec.system)) continue;
    ZQ_RETURN_IF_ERROR(canaries->add_system(with_dir(*cluster.find_system(spec.system), hosting.site)));
  }
  canaries->apps_ = std::move(apps);
  return canaries;
}

Status Canaries::check_agents() {
  for (const NodeDiagnosis& node : fleet_.describe(kDescribeTimeout)) {
    if (!node.error.empty())
      return fail(ErrorCode::kUnavailable, "cannot use the agent of {}: {}", node.node, node.error);
    if (!node.reply.holder().empty())
      return fail(RefusalCode::kNodeInUse, "run {} is using node {}; wait until that run has ended",
                  node.reply.holder(), node.node);
  }
  return {};
}

Status Canaries::add_system(const SystemSpec& spec) {
  auto system = std::make_unique<System>();
  system->name = spec.name;
  ZQ_TRY(const std::vector<SystemNode> nodes, nodes_with_endpoints(cluster_, spec));
  for (const SystemNode& node : nodes) {
    if (!cluster_.nodes[node.id].has_agent()) continue;  // API requests go through an agent
    ZQ_TRY(HttpEndpoint endpoint, parse_http_endpoint(spec, node.endpoint));
    system->nodes.push_back(node);
    system->endpoints.push_back(std::move(endpoint));
  }
  ZQ_TRY(system->access, resolve_access(spec));
  const System* const raw = system.get();
  ZQ_TRY(system->scheduler, make_scheduler(cluster_, *cluster_.find_system(spec.name), system->nodes.size(),
                                           [this, raw](std::size_t node_index, const zonequake::HttpQuery& request) {
                                             return send_request(*raw, node_index, request);
                                           }));
  systems_[spec.name] = std::move(system);
  return {};
}

Result<SchedulerAnswer> Canaries::send_request(const System& system, std::size_t node_index,
                                               const zonequake::HttpQuery& request) {
  NodeQuery query = new_query(system.nodes[node_index], "canary/request", kRequestTimeout, kRequestTimeout);
  zonequake::HttpQuery& http = *query.query.mutable_http();
  http = request;
  http.set_url(system.endpoints[node_index].base + request.url());
  http.set_unix_socket(system.endpoints[node_index].unix_socket);
  system.access.attach(http);
  ZQ_TRY(const zonequake::Observation seen, std::move(query_once(fleet_, cluster_, {query}, stop_).front()));
  if (seen.outcome() != zonequake::Observation::ANSWER) {
    return fail(ErrorCode::kUnavailable, "{} on {}: {}", system.name, system.nodes[node_index].name, seen.error());
  }
  return SchedulerAnswer{.status = seen.status(), .body = seen.body()};
}

Scheduler& Canaries::scheduler(const AppSpec& app) { return *systems_.at(app.system)->scheduler; }

Result<bool> Canaries::tidy() {
  bool all = true;
  for (const auto& [name, system] : systems_) {
    ZQ_TRY(const bool gone, system->scheduler->tidy());
    all = all && gone;
  }
  return all;
}

Result<CanaryState> Canaries::inspect(const AppSpec& app) {
  CanaryState state;
  state.app = app.name;
  state.system = app.system;
  state.requested = app.replicas;
  ZQ_TRY(state.counted, scheduler(app).count(app));
  // An instance may run on any node, so every node is queried.
  std::vector<NodeQuery> queries;
  for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
    if (!cluster_.nodes[id].has_agent()) continue;
    SystemNode node;
    node.id = id;
    NodeQuery query = new_query(node, "canary/" + app.name, kCanaryTimeout, kCanaryTimeout);
    zonequake::CanaryQuery& canary = *query.query.mutable_canary();
    canary.set_host("127.0.0.1");
    canary.set_port_first(app.port_first);
    canary.set_port_last(app.port_last);
    canary.set_app(app.name);
    queries.push_back(std::move(query));
  }
  const auto answers = query_once(fleet_, cluster_, queries, stop_);
  // An instance answers on several nodes if these share a network.
  std::set<std::string> seen;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Node& node = cluster_.nodes[queries[i].node];
    if (!answers[i]) {
      if (answers[i].error().code == ErrorCode::kCancelled) return std::unexpected(answers[i].error());
      state.silent.push_back(node.name);
      continue;
    }
    if (answers[i]->outcome() != zonequake::Observation::ANSWER) continue;
    const auto found = parse_json(answers[i]->body());
    if (!found.is_array()) continue;
    for (const auto& entry : found) {
      const auto instance = json_string(entry, {"instance"});
      if (instance && seen.insert(*instance).second) state.answers[node.zone].push_back(*instance);
    }
  }
  return state;
}

Result<std::vector<TopologyClaim>> Canaries::topology() {
  const auto query = [this](const std::vector<NodeQuery>& queries) {
    return query_once(fleet_, cluster_, queries, stop_);
  };
  ZQ_TRY(const RollCall roll, call_roll(cluster_, hosting_, query));
  return roll.topology_labels();
}

Result<std::string> Canaries::spread(const AppSpec& app, MonoTime deadline) {
  const auto locate = [&]() -> Result<CanariesByZone> {
    ZQ_TRY(CanaryState state, inspect(app));
    return std::move(state.answers);
  };
  const auto pause = [&] { return mono_now() < deadline && sleep_unless_stopped(kSpreadPollInterval, stop_); };
  return scheduler(app).spread(app, {.locate = locate, .pause = pause});
}

void spread_testbed_canaries(const Cluster& cluster, const Hosting& hosting, const std::stop_token& stop,
                             const std::function<void(const std::string&)>& print) {
  if (!cluster.has_recipe()) return;
  for (const AppSpec& app : cluster.apps) {
    const SystemKind* const kind = find_kind(cluster.find_system(app.system)->kind);
    if (!app.is_canary() || kind == nullptr || kind->make_scheduler == nullptr) continue;
    const auto spread = [&]() -> Result<std::string> {
      ZQ_TRY(const auto canaries, Canaries::make(cluster, hosting, app.name, stop));
      return canaries->spread(app, mono_now() + kTestbedSpreadTime);
    }();
    const std::string& why_not = spread ? *spread : spread.error().message;
    if (!why_not.empty()) print(fmt::format("cannot spread {} over the zones: {}", app.name, why_not));
  }
}

}  // namespace zq
