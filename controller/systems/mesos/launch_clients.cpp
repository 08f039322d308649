#include "controller/systems/mesos/launch_clients.h"

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/common/options.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/mesos/answers.h"

namespace zq::mesos {
namespace {

using namespace std::chrono_literals;

constexpr auto kLaunchTimeout = 2s;
constexpr const char* kName = "zonequake-launch";
constexpr int kMostAgents = 8;  // Mesos agents used per zone; each is polled once a second

class MesosLaunches final : public QuerySource {
 public:
  MesosLaunches(const SystemSpec& system, std::vector<SystemNode> nodes, std::vector<HttpEndpoint> masters,
                std::vector<HttpEndpoint> agents, std::vector<SystemNode> from, Nanos every)
      : system_(system.name),
        nodes_(std::move(nodes)),
        masters_(std::move(masters)),
        agents_(std::move(agents)),
        from_(std::move(from)),
        every_(std::max(every, Nanos(1ms))) {}

  std::vector<NodeQuery> queries() const override {
    std::vector<NodeQuery> queries;
    for (const SystemNode& launcher : from_) {
      NodeQuery& query = queries.emplace_back(new_query(launcher, system_ + "/launch", every_, kLaunchTimeout));
      zonequake::LoadClient& launch = *query.query.mutable_load();
      const std::vector<std::string> arguments{"launch", fmt::format("--name={}", kName),
                                               fmt::format("--interval-ms={}", query.query.interval_ms())};
      *launch.mutable_arguments() = {arguments.begin(), arguments.end()};
      const auto hosts_of = [](const SystemNode& node) {
        std::string hosts = node.name;
        for (const IpAddress& address : node.addresses) hosts += "," + address.to_string();
        return hosts;
      };
      int agents = 0;
      for (std::size_t i = 0; i < nodes_.size(); ++i) {
        const SystemNode& node = nodes_[i];
        if (!node.has_role("agent") || node.zone != launcher.zone || agents == kMostAgents) continue;
        ++agents;
        launch.add_arguments("--agent=" + hosts_of(node));
        post_json(address_to(*launch.add_requests(), agents_[i], "/api/v1"), kGetTasks);
      }
      // List the nearest master first: during a partition it may be the only reachable one.
      const auto distance = [&](const SystemNode& node) {
        return node.id == launcher.id ? 0 : node.zone == launcher.zone ? 1 : 2;
      };
      for (int far = 0; far <= 2; ++far) {
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
          if (!nodes_[i].has_role("master") || distance(nodes_[i]) != far) continue;
          launch.add_arguments("--master=" + hosts_of(nodes_[i]));
          address_to(*launch.add_requests(), masters_[i], "");
        }
      }
    }
    return queries;
  }

  std::vector<Sample> interpret(const Answer& answer) override {
    const SystemNode* const node = find_node(from_, answer.node);
    if (node == nullptr || answer.query != system_ + "/launch") return {};
    std::optional<double> accepts, started, untracked;
    std::string error = answer.observation.error();
    if (answer.observation.outcome() == zonequake::Observation::ANSWER) {
      const nlohmann::json root = parse_json(answer.observation.body());
      if (const auto taken = json_bool(root, {"accepts"})) accepts = *taken ? 1 : 0;
      started = json_number(root, {"started"});
      untracked = json_number(root, {"untracked"});
      error = text_at(root, {"last_error"});
    }
    errors_[node->name] = error.empty() ? "no Mesos agent has started one" : error;
    if (started > 0) errors_.erase(node->name);
    return series_.settle(answer, {{node_series(signals::kLaunchAccepts, *node, system_), accepts},
                                   {node_series(signals::kLaunchStarted, *node, system_), started},
                                   {node_series(signals::kLaunchUntracked, *node, system_), untracked}});
  }

  std::vector<ObserverProblem> problems() const override {
    std::vector<ObserverProblem> all;
    for (const auto& [node, error] : errors_)
      all.push_back({fmt::format("cannot launch tasks of {} from {}: {}", system_, node, error)});
    return all;
  }

 private:
  const std::string system_;
  const std::vector<SystemNode> nodes_;               // all nodes of the system
  const std::vector<HttpEndpoint> masters_, agents_;  // one endpoint for each of nodes_
  const std::vector<SystemNode> from_;
  const Nanos every_;
  SeriesTracker series_;
  std::map<std::string, std::string> errors_;  // by the name of a node that has started no task
};

}  // namespace

Result<std::unique_ptr<QuerySource>> make_launches(const Cluster& cluster, const SystemSpec& system,
                                                   const NodeSet& from, Nanos every) {
  std::vector<SystemNode> nodes = system_nodes(cluster, system);
  ZQ_TRY(const Options options, Options::of(system));
  ZQ_TRY(auto masters, endpoints_of(cluster, system, system.endpoint, parse_http_endpoint));
  ZQ_TRY(auto agents, endpoints_of(cluster, system, options.text("agent_endpoint"), parse_http_endpoint));
  std::vector<SystemNode> launchers;
  for (const NodeId id : from) {
    const Node& node = cluster.nodes.at(id);
    const bool has_agent = std::ranges::any_of(
        nodes, [&](const SystemNode& other) { return other.has_role("agent") && other.zone == node.zone; });
    if (!has_agent)
      return fail(ErrorCode::kInput,
                  "{}: Mesos cluster '{}' has no agent in zone '{}', but the client on node '{}' launches its tasks "
                  "in that zone; remove the node from the client's 'from'",
                  system.position.to_string(), system.name, node.zone, node.name);
    launchers.push_back({id, node.name, node.zone, node.roles, {}, {}});
  }
  return std::make_unique<MesosLaunches>(system, std::move(nodes), std::move(masters), std::move(agents),
                                         std::move(launchers), every);
}

}  // namespace zq::mesos
