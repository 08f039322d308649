// The adapter for Docker Swarm. It queries the managers for their view of the cluster (/nodes, /tasks), and the workers
// for the containers that really run (/containers/json). Pitfalls:
// - `.Swarm.ControlAvailable` in /info stays true without a quorum, so it is not used. A manager serves while /nodes
//   returns 200. After the loss of quorum that call first hangs, which counts as not serving, and later returns 500.
// - An isolated leader lists itself as leader, with stale nodes, until its next quorum check. Meanwhile reads succeed
//   but no update commits; scheduler.accepts shows the difference.
// - Managers disagree during a partition, so each manager's view is a separate series (label seen_by).
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/swarm/answers.h"
#include "controller/systems/swarm/bounds.h"
#include "controller/systems/swarm/deploy.h"
#include "controller/systems/swarm/facts.h"
#include "controller/systems/system_kind.h"

namespace zq::swarm {
namespace {

using namespace std::chrono_literals;
using Outcome = zonequake::Observation;

constexpr auto kStateInterval = 500ms;
constexpr auto kTaskInterval = 1s;
constexpr auto kUpdateInterval = 3s;  // a no-op update costs a raft commit and a CLI run
constexpr auto kConfigInterval = 5s;
constexpr auto kTimeout = 2s;

// {"desired-state":["running"]}, {"label":["com.docker.swarm.service.name"]}
constexpr const char* kTasksPath = "/tasks?filters=%7B%22desired-state%22%3A%5B%22running%22%5D%7D";
constexpr const char* kContainersPath =
    "/containers/json?filters=%7B%22label%22%3A%5B%22com.docker.swarm.service.name%22%5D%7D";

class SwarmAdapter final : public SystemAdapter {
 public:
  // `client` is the path of the docker CLI. If it is empty, scheduler.accepts is not measured.
  SwarmAdapter(const Cluster& cluster, const SystemSpec& system, const std::string& client, ZoneLabels labels,
               const std::vector<HttpEndpoint>& endpoints)
      : SystemAdapter(system.name, system_nodes(cluster, system)), labels_(std::move(labels)), members_(nodes_) {
    for (const std::string& app : apps_of(cluster, system)) apps_.insert(app);
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto get = [&](const char* name, const char* path, Nanos interval, auto take) {
        set_http_request(add_query(nodes_[i], name, interval, kTimeout, take), endpoints[i], path);
      };
      if (nodes_[i].has_role("agent")) {
        app_zones_.insert(nodes_[i].zone);
        get("containers", kContainersPath, kTaskInterval, &SwarmAdapter::containers);
      }
      if (!nodes_[i].has_role("master")) continue;
      manager_zones_.insert(nodes_[i].zone);
      get("ping", "/_ping", kStateInterval, &SwarmAdapter::ping);
      get("nodes", "/nodes", kStateInterval, &SwarmAdapter::nodes);
      get("tasks", kTasksPath, kTaskInterval, &SwarmAdapter::tasks);
      get("services", "/services", kConfigInterval, &SwarmAdapter::services);
      get("info", "/info", kConfigInterval, &SwarmAdapter::info);
      if (!client.empty()) add_update_query(nodes_[i], client, endpoints[i]);
    }
  }

  std::map<std::string, Bound> bounds() const override {
    std::optional<std::vector<SwarmService>> watched = services_;
    if (watched) std::erase_if(*watched, [this](const SwarmService& service) { return !apps_.contains(service.name); });
    return swarm_bounds(spec_, watched, manager_zones_.size());
  }

  bool ready() const override { return spec_ && services_ && !versions_.empty() && listed_; }

  std::optional<NodeId> leader() const override { return leader_of_most(believed_leader_, count_of(nodes_, "master")); }

  std::vector<Member> members() const override {
    const auto nodes = parse_swarm_nodes(best_bodies().nodes).value_or(std::vector<SwarmMember>());
    std::set<std::string> alive;
    for (const SwarmMember& node : nodes) {
      if (node.healthy != false) alive.insert(node.hostname);
    }
    std::vector<Member> members;
    for (const SwarmMember& node : nodes) {
      // A node that left and joined again is listed twice. A manager keeps its vote until it is demoted.
      const bool is_replaced = node.healthy == false && alive.contains(node.hostname);
      if (is_replaced && !node.manager) continue;
      std::vector<std::string> hosts{node.hostname}, roles;
      for (const IpAddress& address : node.addresses) hosts.push_back(address.to_string());
      if (node.manager) roles = {"master", "scheduler"};
      if (node.takes_tasks && !is_replaced) roles.emplace_back("agent");
      Member& member = members.emplace_back(members_.member(hosts, std::move(roles)));
      member.id = node.id;
      member.votes = node.manager;
      if (!is_replaced) labels_.read(node.labels, member);
    }
    return members;
  }

  void add_facts(Facts& facts) const override {
    add_swarm_facts(
        system_, best_bodies(),
        [this](const std::string& hostname, const std::vector<IpAddress>& addresses) {
          const SystemNode* const node = find_member(hostname, addresses);
          return node == nullptr ? std::nullopt : std::optional(node->id);
        },
        facts);
    add_bounds(facts);
  }

 private:
  // Returns the leader's responses, or any manager's if the leader is unknown.
  SwarmBodies best_bodies() const {
    const auto led = bodies_.find(leader().value_or(NodeId(-1)));
    if (led != bodies_.end()) return led->second;
    return bodies_.empty() ? SwarmBodies{} : bodies_.begin()->second;
  }

  void keep(std::string SwarmBodies::* body, const Answer& answer) {
    if (is_ok(answer.observation)) bodies_[answer.node].*body = answer.observation.body();
  }

  // Adds a query that makes a no-op update of the manager's own node. swarmkit still commits it through raft, so it
  // succeeds only where app updates would. Each manager updates only itself, so that the updates never conflict.
  void add_update_query(const SystemNode& node, const std::string& client, const HttpEndpoint& endpoint) {
    const std::string host = endpoint.unix_socket.empty() ? "tcp://" + endpoint.base.substr(sizeof("http://") - 1)
                                                          : "unix://" + endpoint.unix_socket;
    set_command(add_query(node, "update", kUpdateInterval, kTimeout, &SwarmAdapter::update),
                {client, "-H", host, "node", "update", node.name});
  }

  std::vector<Sample> ping(const Answer& answer, const SystemNode& node) {
    return make_samples(answer, node, {{signals::kMasterUp, answers(answer.observation)}});
  }

  std::vector<Sample> nodes(const Answer& answer, const SystemNode& node) {
    keep(&SwarmBodies::nodes, answer);
    const auto outcome = answer.observation.outcome();
    const auto members = read_answer(answer, parse_swarm_nodes);
    std::optional<double> serves, leads;
    if (members) serves = 1;
    if (outcome == Outcome::TIMED_OUT) serves = 0;
    if (outcome == Outcome::REFUSED || (outcome == Outcome::ANSWER && answer.observation.status() != 200)) {
      serves = leads = 0;
    }
    believed_leader_.erase(node.id);
    SeriesValues values;
    // A node that the manager does not list counts as unhealthy.
    for (const SystemNode& other : nodes_) {
      values[member_series(signals::kMemberState, other, node)] = zero_if(members.has_value());
    }
    if (members) {
      listed_ = true;
      leads = believe(*members, node);
      for (const SwarmMember& member : *members) add_member(values, member, node);
    }
    // member.unreachable is the inverse of member.state, because Swarm has no state between healthy and unreachable.
    for (const SystemNode& other : nodes_) {
      const auto state = values.at(member_series(signals::kMemberState, other, node));
      values[member_series(signals::kMemberUnreachable, other, node)] =
          state ? std::optional(1 - *state) : std::nullopt;
    }
    return make_samples(
        answer, node,
        {{signals::kMasterServes, serves}, {signals::kMasterLeads, leads}, {signals::kSchedulerLeads, leads}},
        std::move(values));
  }

  // Records the node ids and the leader that `manager` reports. Returns 1 if `manager` is the leader, 0 if it is not,
  // and nullopt if it does not list itself.
  std::optional<double> believe(const std::vector<SwarmMember>& members, const SystemNode& manager) {
    std::optional<double> leads;
    for (const SwarmMember& member : members) {
      const SystemNode* const node = node_of(member);
      node_ids_[member.id] = node;
      if (node == nullptr) continue;
      if (node->id == manager.id) leads = std::max(leads.value_or(0), member.leader ? 1.0 : 0.0);
      if (member.leader) believed_leader_[manager.id] = node->id;
    }
    return leads;
  }

  // A node that left and rejoined is listed twice. Of its two states, healthy wins, then unknown.
  void add_member(SeriesValues& values, const SwarmMember& member, const SystemNode& manager) const {
    const SystemNode* const node = node_of(member);
    if (node == nullptr) return;
    std::optional<double>& value = values[member_series(signals::kMemberState, *node, manager)];
    if (value == 1.0 || member.healthy == false) return;
    value = member.healthy ? std::optional<double>(1.0) : std::nullopt;
  }

  const SystemNode* node_of(const SwarmMember& member) const { return find_member(member.hostname, member.addresses); }

  // Finds the member's node by host name, or else by address, since host names may differ from the cluster file.
  const SystemNode* find_member(const std::string& hostname, const std::vector<IpAddress>& addresses) const {
    const SystemNode* found = members_.find(hostname);
    for (const IpAddress& address : addresses) {
      if (found == nullptr) found = members_.find(address.to_string());
    }
    return found;
  }

  std::vector<Sample> tasks(const Answer& answer, const SystemNode& node) {
    keep(&SwarmBodies::tasks, answer);
    const auto counts = count_tasks(answer);
    SeriesValues values;
    for (const std::string& app : apps_) {
      for (const std::string& zone : app_zones_) {
        values[instance_series(app, zone, "running", "scheduler", node)] = zero_if(counts.has_value());
      }
      values[waiting_series(app, node)] = zero_if(counts.has_value());
    }
    if (!counts) return series_.settle(answer, values);
    for (const auto& [key, count] : *counts) {
      const auto& [app, zone, state] = key;
      add_count(values, instance_series(app, zone, state, "scheduler", node), count);
      // A pending task without a node is one that the scheduler cannot place.
      if (zone.empty() && state == "pending") values[waiting_series(app, node)] = count;
    }
    return series_.settle(answer, values, Unnamed::kGone);
  }

  using Counts = std::map<std::tuple<std::string, std::string, std::string>, double>;

  // Counts tasks by app, zone and state. Returns nullopt if the answer is invalid, or if a task refers to a node or
  // service that the last poll did not list. Exception: tasks of an unlisted service are skipped if every watched app
  // has tasks in a listed service, since the unlisted one then cannot be a watched app that was just recreated.
  std::optional<Counts> count_tasks(const Answer& answer) const {
    const auto tasks = read_answer(answer, parse_swarm_tasks);
    if (!tasks || !services_) return std::nullopt;
    Counts counts;
    std::set<std::string> counted;
    bool has_younger = false;
    for (const SwarmTask& task : *tasks) {
      const auto service = std::ranges::find(*services_, task.service_id, &SwarmService::id);
      has_younger = has_younger || service == services_->end();
      if (service == services_->end() || !apps_.contains(service->name)) continue;
      counted.insert(service->name);
      std::string zone;
      if (!task.node_id.empty()) {
        const auto node = node_ids_.find(task.node_id);
        if (node == node_ids_.end()) return std::nullopt;
        zone = zone_of(node->second);
      }
      ++counts[{service->name, zone, task.state}];
    }
    if (has_younger && counted != apps_) return std::nullopt;
    return counts;
  }

  std::vector<Sample> update(const Answer& answer, const SystemNode& node) {
    std::optional<double> accepts;
    const zonequake::Observation& seen = answer.observation;
    if (seen.outcome() == Outcome::TIMED_OUT) accepts = 0;
    if (seen.outcome() == Outcome::ANSWER) {
      // "out of sequence" means that the node's record changed between the client's read and write. "not found" means
      // that its host name differs from the cluster file. Neither error shows whether the leader can commit.
      const bool says_nothing = std::ranges::any_of(std::array{"out of sequence", "not found"}, [&](const char* text) {
        return seen.body().find(text) != std::string::npos || seen.error().find(text) != std::string::npos;
      });
      if (seen.status() == 0) {
        accepts = 1;
      } else if (!says_nothing) {
        accepts = 0;
      }
    }
    return make_samples(answer, node, {{signals::kSchedulerAccepts, accepts}});
  }

  std::vector<Sample> containers(const Answer& answer, const SystemNode& node) {
    const auto list = read_answer(answer, parse_swarm_containers);
    SeriesValues values =
        process_series(node, list ? std::optional(1.0) : zero_if(listens(node, answer.observation) == 0));
    for (const std::string& app : apps_) {
      values[instance_series(app, node.zone, "running", "node", node)] = zero_if(list.has_value());
    }
    // If dockerd is down or hangs, its containers are unknown: they can outlive it.
    if (!list) return series_.settle(answer, values);
    for (const SwarmContainer& container : *list) {
      if (!apps_.contains(container.service)) continue;
      add_count(values, instance_series(container.service, node.zone, container.state, "node", node));
    }
    return series_.settle(answer, values, Unnamed::kGone);
  }

  std::vector<Sample> services(const Answer& answer, const SystemNode& /*node*/) {
    keep(&SwarmBodies::services, answer);
    if (auto services = read_answer(answer, parse_swarm_services)) services_ = std::move(services);
    return {};
  }

  std::vector<Sample> info(const Answer& answer, const SystemNode& /*node*/) {
    const auto info = read_answer(answer, parse_swarm_info);
    if (!info) return {};
    versions_.insert(info->version);
    if (info->spec) spec_ = info->spec;
    return {};
  }

  const ZoneLabels labels_;
  const MemberNodes members_;
  std::set<std::string> apps_, app_zones_;
  std::set<std::string> manager_zones_;
  std::map<std::string, const SystemNode*> node_ids_;  // by Swarm id; null: not in cluster file
  std::map<NodeId, NodeId> believed_leader_;           // manager -> the leader that it reports
  std::map<NodeId, SwarmBodies> bodies_;               // each manager's last HTTP 200 bodies
  bool listed_ = false;                                // a manager has listed the nodes
  std::optional<std::vector<SwarmService>> services_;
  std::optional<SwarmInfo::Spec> spec_;
};

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& options) {
  ZQ_TRY(const auto endpoints, endpoints_of(cluster, system, system.endpoint, parse_http_endpoint));
  if (count_of(system_nodes(cluster, system), "master") == 0) {
    return fail(ErrorCode::kInput, "{}: no node of the swarm '{}' has the role master; give it to its managers",
                system.position.to_string(), system.name);
  }
  std::string client = options.text("docker");
  if (client == "none") client.clear();
  if (!client.empty() && std::ranges::any_of(endpoints, [](const HttpEndpoint& endpoint) {
        return endpoint.base.starts_with("https:");
      })) {
    return fail(ErrorCode::kInput,
                "{}: cannot measure scheduler.accepts of swarm '{}': the docker CLI cannot be given "
                "certificates for the endpoint '{}'; set the option docker = \"none\" to skip it",
                system.position.to_string(), system.name, system.endpoint);
  }
  return std::make_unique<SwarmAdapter>(cluster, system, client, ZoneLabels(options, "label"), endpoints);
}

constexpr std::array kOptions = join(
    std::array{
        Option{"docker", Option::Type::kText, "/usr/bin/docker",
               "path of the docker CLI, used to measure scheduler.accepts; \"none\" skips that"},
    },
    kZoneLabelOptions);

constexpr std::array<std::string_view, 1> kMemberQueries{"nodes"};

constexpr std::array kPorts{PeerPort{"master", 2377}, PeerPort{"", 7946}};
constexpr std::array<std::string_view, 2> kLivenessQueries{"ping", "containers"};

}  // namespace

extern const SystemKind kKind{
    .name = "swarm",
    .software = "Docker Swarm, of Docker 20.10",
    .traits = {.scheduler = true, .masters = true, .voters = Voters::kMasters},
    .endpoint = "the Engine API, \"unix:{dir}/docker.sock\" or \"http://{ip}:2375\"",
    .notes = "Nodes with the role master are managers, those with the role agent run apps",
    .options = kOptions,
    .ports = kPorts,
    .member_queries = kMemberQueries,
    .liveness_queries = kLivenessQueries,
    .make_adapter = make_adapter,
    .make_scheduler = make_scheduler,
    .canaries =
        "Swarm services named NAME, spread by the node label `zone`, with the host's /usr mounted; their image "
        "is created on every node unless --image names one",
};

}  // namespace zq::swarm
