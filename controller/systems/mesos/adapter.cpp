// The adapter for Mesos. It queries the masters for their view of the cluster, and the Mesos agents for the tasks that
// really run. Pitfalls:
// - A non-leading master answers most paths with 307 (a URL without a scheme), or 503 while it knows no leader. The
//   queries never follow redirects. It answers /health, /flags, /metrics/snapshot, /version and the registry itself.
// - A partitioned leader returns 200 with stale agents and tasks until it exits. It counts as a leader, which is how
//   the overlap of two leaders is measured.
// - Unreachable agents disappear from /slaves; only the registry lists them, for weeks. The event stream has neither
//   unreachable nor inactive agents, so the adapter polls members and uses the stream only for tasks.
// - A master's task states may be stale; an agent's GET_TASKS is authoritative. The adapter never polls an agent's
//   /state: for each such request the agent resolves its master's name, and meanwhile answers no ping and starts no
//   task (Http::state in src/slave/http.cpp).
// - A starting master returns 404 until it has installed its routes.
#include <algorithm>
#include <array>

#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/common/text.h"
#include "controller/systems/marathon/app_names.h"
#include "controller/systems/mesos/bounds.h"
#include "controller/systems/mesos/launch_clients.h"
#include "controller/systems/mesos/members.h"
#include "controller/systems/mesos/tasks.h"
#include "controller/systems/system_kind.h"

namespace zq::mesos {
namespace {

using namespace std::chrono_literals;
using Outcome = zonequake::Observation;

constexpr auto kLeaderInterval = 250ms;  // short enough to see two leaders at once
constexpr auto kHealthInterval = 500ms;
constexpr auto kStateInterval = 1s;
constexpr auto kMetricsInterval = 2s;  // a master allows two metrics requests per second
constexpr auto kWriteInterval = 3s;    // each request writes to the replicated log
constexpr auto kMasterFlagsInterval = 10s;
constexpr auto kFactsInterval = 15s;
constexpr auto kAgentFlagsInterval = 30s;  // flags change only with a restart
constexpr auto kTimeout = 2s;
constexpr auto kFlagsTimeout = 3s;
constexpr auto kWriteTimeout = 5s;
constexpr std::uint32_t kStreamSilenceMs = 45'000;  // three heartbeats
constexpr std::size_t kLargeCluster = 500;          // with more agents, poll the masters less often

constexpr std::string_view kGetFrameworks = R"({"type":"GET_FRAMEWORKS"})";
constexpr std::string_view kSubscribe = R"({"type":"SUBSCRIBE"})";
// A no-op write: it changes no weight and rescinds no offer, but the registrar still stores the registry.
constexpr std::string_view kNoWeights = R"({"type":"UPDATE_WEIGHTS","update_weights":{"weight_infos":[]}})";

class MesosAdapter final : public SystemAdapter {
 public:
  MesosAdapter(const Cluster& cluster, const SystemSpec& system, const Options& options,
               const std::vector<HttpEndpoint>& masters, const std::vector<HttpEndpoint>& agents,
               ZooKeeperSettings zookeeper)
      : SystemAdapter(system.name, system_nodes(cluster, system)),
        apps_(AppNames::of_all_schedulers(cluster)),
        members_(nodes_),
        labels_(options, "attribute"),
        zookeeper_(std::move(zookeeper)) {
    settings_.pause = options.seconds("registration_pause_ms");
    settings_.start = options.seconds("start_ms");
    for (const SystemNode& node : nodes_) {
      if (!node.has_role("agent")) continue;
      settings_.largest_zone = std::max(settings_.largest_zone, ++agents_in_[node.zone]);
    }
    add_tcp_rto_queries(system, nodes_);
    for (NodeQuery& query : zookeeper_.queries()) {
      add(std::move(query), [this](const Answer& answer) { return zookeeper_.learn(answer); });
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (nodes_[i].has_role("master")) add_master_queries(nodes_[i], masters[i]);
      if (nodes_[i].has_role("agent")) add_agent_queries(nodes_[i], agents[i]);
    }
    leave_out(options.flag("poll") ? "events" : "tasks");
    if (!options.flag("accepts")) leave_out(kUpdateQuery);
  }

  std::map<std::string, Bound> bounds() const override {
    if (!knows_settings()) return {};
    const ZooKeeperTiming zk = *zookeeper_.timing();
    return with_leeway(mesos_bounds(settings_, zk, *rto_max()), mesos_bounds(settings_, zk.at_maximum(), *rto_max()));
  }

  bool ready() const override {
    // A master whose log replica is still recovering does not count towards the quorum.
    const auto recovers = [](const auto& entry) { return !entry.second; };
    return knows_settings() && !versions_.empty() && std::ranges::none_of(log_recovered_, recovers);
  }

  std::optional<NodeId> leader() const override {
    // The leader must be followed by a majority of the masters, must report itself as leader, and must be the most
    // recently elected of those that do.
    std::map<NodeId, NodeId> beliefs = believed_leader_;
    for (const auto& [master, host] : redirects_) {
      const SystemNode* const named = members_.of(host) != nullptr ? members_.of(host) : members_.find(host);
      if (named != nullptr) beliefs[master] = named->id;
    }
    const auto leader = leader_of_most(beliefs, count_of(nodes_, "master"));
    if (!leader || !elected_at_.contains(*leader)) return std::nullopt;
    const auto is_newer = [&](const auto& entry) { return entry.second > elected_at_.at(*leader); };
    return std::ranges::none_of(elected_at_, is_newer) ? leader : std::nullopt;
  }

  std::vector<Member> members() const override {
    return members_of(known_agents_, settings_, nodes_, members_, labels_);
  }

  std::optional<NodeId> node_of_member(const std::string& id) const override {
    const SystemNode* const node = members_.of(id);
    return node == nullptr ? std::nullopt : std::optional(node->id);
  }

  Referrals referrals() const override { return referrals_of(listing_, settings_); }

  void add_facts(Facts& facts) const override {
    add_member_facts(system_, known_agents_, settings_, frameworks_, members_, facts);
    add_offer_doubts(registry_, facts);
    add_bounds(facts);
  }

 private:
  void add_master_queries(const SystemNode& node, const HttpEndpoint& endpoint) {
    using Self = MesosAdapter;
    const auto get = [&](const char* name, const char* path, Nanos interval, auto take) {
      set_http_request(add_query(node, name, interval, kTimeout, take), endpoint, path).add_want_headers("Location");
    };
    // The response grows with the number of agents, so larger clusters are polled less often.
    const auto get_list = [&](const char* name, const char* path, Nanos interval, auto take) {
      const std::size_t agents = std::max(count_of(nodes_, "agent"), kLargeCluster);
      get(name, path, interval * agents / kLargeCluster, take);
    };
    const auto post = [&](const char* name, std::string_view body, Nanos interval, Nanos timeout,
                          auto take) -> zonequake::HttpQuery& {
      zonequake::HttpQuery& request =
          set_http_request(add_query(node, name, interval, timeout, take), endpoint, "/api/v1");
      post_json(request, body);
      return request;
    };
    get("health", "/health", kHealthInterval, &Self::health);
    post("leader", kGetMaster, kLeaderInterval, kTimeout, &Self::leadership).add_want_headers("Location");
    get_list("agents", "/slaves", kStateInterval, &Self::agents);
    get_list("registry", "/registrar(1)/registry", kStateInterval, &Self::registry);
    get("metrics", "/metrics/snapshot?timeout=2secs", kMetricsInterval, &Self::metrics);
    get("version", "/version", kFactsInterval, &Self::versions);
    set_http_request(add_query(node, "master-flags", kMasterFlagsInterval, kFlagsTimeout, &Self::master_flags),
                     endpoint, "/flags");
    post("frameworks", kGetFrameworks, kFactsInterval, kTimeout, &Self::frameworks);
    post(kUpdateQuery, kNoWeights, kWriteInterval, kWriteTimeout, &Self::accepts);
    get_list("tasks", "/state", 2 * kStateInterval, &Self::tasks);
    zonequake::StreamQuery& events =
        *add_query(node, "events", kStateInterval, kTimeout, &Self::events).mutable_stream();
    post_json(address_to(*events.mutable_request(), endpoint, "/api/v1"), kSubscribe);
    events.set_framing(zonequake::StreamQuery::RECORD_IO);
    events.set_silence_ms(kStreamSilenceMs);
  }

  void add_agent_queries(const SystemNode& node, const HttpEndpoint& endpoint) {
    const auto post = [&](const char* name, std::string_view body, Nanos interval, auto take) {
      post_json(set_http_request(add_query(node, name, interval, kTimeout, take), endpoint, "/api/v1"), body);
    };
    post("state", kGetTasks, kStateInterval, &MesosAdapter::state);
    post("agent-id", kGetAgent, kFactsInterval, &MesosAdapter::agent_id);
    set_http_request(add_query(node, "agent-flags", kAgentFlagsInterval, kFlagsTimeout, &MesosAdapter::agent_flags),
                     endpoint, "/flags");
  }

  // Returns whether the bounds can be derived. The flags of a majority of the masters and of one agent are enough.
  bool knows_settings() const {
    return zookeeper_.timing() && rto_max() && 2 * settings_.masters.size() > count_of(nodes_, "master") &&
           (agents_in_.empty() || !settings_.agents.empty());
  }

  std::vector<Sample> master_flags(const Answer& answer, const SystemNode& node) {
    std::optional<double> voters;
    if (const auto flags = read_answer(answer, parse_mesos_flags)) {
      settings_.masters[node.id] = *flags;
      // The masters do not list each other. This is the number of which --quorum is a majority.
      if (const auto quorum = flags->read({"quorum"}, parse_decimal); quorum >= 1) voters = 2 * *quorum - 1;
    }
    return make_samples(answer, node, {{signals::kMemberVoters, voters}});
  }

  std::vector<Sample> agent_flags(const Answer& answer, const SystemNode& node) {
    if (auto flags = read_answer(answer, parse_mesos_flags)) settings_.agents[node.id] = *flags;
    return {};
  }

  std::vector<Sample> agent_id(const Answer& answer, const SystemNode& node) {
    if (const auto id = read_answer(answer, parse_mesos_agent_id)) members_.learn(*id, node);
    return {};
  }

  // A 404 means a starting master only if its API has responded before; otherwise the endpoint may be wrong.
  bool is_down(const Answer& answer) const {
    return answer.observation.outcome() == Outcome::REFUSED ||
           (answer.observation.status() == 404 && has_api_.contains(answer.node));
  }

  std::vector<Sample> health(const Answer& answer, const SystemNode& node) {
    return make_samples(answer, node, {{signals::kMasterUp, answers(answer.observation)}},
                        process_series(node, listens(node, answer.observation)));
  }

  std::vector<Sample> leadership(const Answer& answer, const SystemNode& node) {
    std::optional<double> serves, leads;
    const zonequake::Observation& seen = answer.observation;
    believed_leader_.erase(node.id);
    redirects_.erase(node.id);
    elected_at_.erase(node.id);
    if (is_down(answer)) serves = leads = 0;
    if (seen.outcome() == Outcome::TIMED_OUT) serves = 0;
    if (is_ok(seen)) {
      if (const auto master = parse_mesos_master(seen.body())) {
        // If the response describes another master, a proxy forwarded the request to that one.
        const SystemNode* named = members_.find(master->host);
        if (named == nullptr) named = members_.find(master->hostname);
        const bool itself = named == nullptr || named->id == node.id;
        serves = 1;
        leads = itself ? 1 : 0;
        believed_leader_[node.id] = itself ? node.id : named->id;
        if (itself) elected_at_[node.id] = master->elected_time;
        // The other masters redirect to this name, which the cluster file may not know.
        if (itself && !master->hostname.empty()) members_.learn(master->hostname, node);
      }
    } else if (seen.outcome() == Outcome::ANSWER) {
      if (seen.status() == 307) {
        // A non-leading master redirects clients to the leader.
        serves = 1;
        leads = 0;
        believe_redirect(answer);
      }
      if (seen.status() == 503) {
        // Either no leader is elected, or this master is elected and still recovers the registry.
        serves = 0;
        leads = seen.body().find("not finished recovery") == std::string::npos ? 0 : 1;
      }
    }
    if (leads && seen.outcome() == Outcome::ANSWER) has_api_.insert(node.id);
    return make_samples(answer, node, {{signals::kMasterServes, serves}, {signals::kMasterLeads, leads}});
  }

  void believe_redirect(const Answer& answer) {
    const auto& headers = answer.observation.headers();
    const auto location = headers.find("Location");
    if (location != headers.end()) redirects_[answer.node] = host_of_address(location->second);
  }

  void put_agents(SeriesValues& values, const std::string& signal, const SystemNode& seen_by,
                  std::optional<double> value) const {
    for (const SystemNode& node : nodes_) {
      if (node.has_role("agent")) values[member_series(signal, node, seen_by)] = value;
    }
  }

  std::vector<Sample> agents(const Answer& answer, const SystemNode& node) {
    SeriesValues values;
    std::optional<std::vector<MesosAgent>> list = read_answer(answer, parse_mesos_agents);
    // Non-leading masters redirect, so their view of the agents is unknown.
    put_agents(values, signals::kMemberState, node, zero_if(list.has_value()));
    const auto& headers = answer.observation.headers();
    if (headers.contains("Location")) listing_.redirect = headers.at("Location");
    if (!list) return series_.settle(answer, values);
    listing_.is_known = true;
    for (const MesosAgent& agent : *list) {
      members_.learn(agent.id, {agent.host, agent.hostname});
      const SystemNode* const member = members_.of(agent.id);
      if (member == nullptr || (!agent.active && !agent.recovered)) continue;
      const auto found = values.find(member_series(signals::kMemberState, *member, node));
      if (found == values.end() || found->second == 1.0) continue;
      // The state of an agent that has not yet reregistered with a new leader is unknown.
      found->second = agent.active ? std::optional<double>(1.0) : std::nullopt;
    }
    listing_.recovered = std::erase_if(*list, [](const MesosAgent& agent) { return agent.recovered; });
    known_agents_ = std::move(*list);
    return series_.settle(answer, values);
  }

  std::vector<Sample> registry(const Answer& answer, const SystemNode& node) {
    SeriesValues values;
    const auto registry = read_answer(answer, parse_mesos_registry);
    put_agents(values, signals::kMemberUnreachable, node, zero_if(registry.has_value()));
    if (!registry) return series_.settle(answer, values);
    registry_ = registry;
    listing_.unreachable = registry->unreachable.size();
    std::set<const SystemNode*> admitted;
    for (const auto& [id, hostname] : registry->admitted) {
      members_.learn(id, {hostname});
      admitted.insert(members_.of(id));
    }
    for (const auto* const ids : {&registry->unreachable, &registry->gone}) {
      for (const std::string& id : *ids) {
        const SystemNode* const member = members_.of(id);
        // Ignore the old id of a node that has registered again under a new one.
        if (member == nullptr || admitted.contains(member)) continue;
        const auto found = values.find(member_series(signals::kMemberUnreachable, *member, node));
        if (found != values.end()) found->second = 1;
      }
    }
    return series_.settle(answer, values);
  }

  std::vector<Sample> events(const Answer& answer, const SystemNode& node) {
    return count_tasks(answer, node, &MesosTasks::take_event);
  }

  std::vector<Sample> tasks(const Answer& answer, const SystemNode& node) {
    return count_tasks(answer, node, &MesosTasks::take_state);
  }

  std::vector<Sample> count_tasks(const Answer& answer, const SystemNode& node,
                                  bool (MesosTasks::*take)(const std::string& body)) {
    const auto app_of = [this](const std::string& id, const std::string& name) { return apps_.app_of_task(id, name); };
    MesosTasks& known = tasks_.try_emplace(node.id, app_of).first->second;
    if (!is_ok(answer.observation) || !(known.*take)(answer.observation.body())) known.forget();
    SeriesValues values;
    for (const std::string& app : apps_.apps()) {
      for (const auto& [zone, agents] : agents_in_) {
        values[instance_series(app, zone, "running", "master", node)] = zero_if(known.known());
      }
    }
    if (!known.known()) return series_.settle(answer, values);
    for (const MesosAgent& agent : known.take_agents()) {
      members_.learn(agent.id, {agent.host, agent.hostname});
    }
    // Each container of a pod's instance is a task.
    std::map<std::array<std::string, 3>, std::set<std::array<std::string, 3>>> instances;
    for (const auto& [key, task] : known.all()) {
      instances[{task.app, zone_of(members_.of(task.agent)), task.state}].insert(
          std::array{key.first, task.agent, instance_of_task(key.second)});
    }
    for (const auto& [what, ids] : instances) {
      const auto& [app, zone, state] = what;
      add_count(values, instance_series(app, zone, state, "master", node), static_cast<double>(ids.size()));
    }
    return series_.settle(answer, values, Unnamed::kGone);
  }

  std::vector<Sample> accepts(const Answer& answer, const SystemNode& node) {
    std::optional<double> accepts;
    const zonequake::Observation& seen = answer.observation;
    if (seen.outcome() == Outcome::TIMED_OUT || is_down(answer)) accepts = 0;
    if (seen.outcome() == Outcome::ANSWER) {
      if (seen.status() == 200 || seen.status() == 202) accepts = 1;
      // This master is not the leader, or leads but cannot write. Client errors leave the result unknown.
      if (seen.status() == 307 || seen.status() >= 500) accepts = 0;
    }
    return make_samples(answer, node, {{signals::kMasterAccepts, accepts}});
  }

  std::vector<Sample> state(const Answer& answer, const SystemNode& node) {
    const auto state = read_answer(answer, parse_mesos_agent_tasks);
    SeriesValues values;
    for (const std::string& app : apps_.apps()) {
      values[instance_series(app, node.zone, "running", "node", node)] = zero_if(state.has_value());
    }
    // No agent queries the instances of workloads. The label `source` says so; see subjects_of().
    const auto running = [&](const std::string& app, const std::string& instance) {
      return SeriesId{
          signals::kAppAnswers,
          {{"app", app}, {"instance", instance}, {"node", node.name}, {"zone", node.zone}, {"source", "node"}}};
    };
    for (const std::string& app : workloads_.apps()) values[running(app, "")] = zero_if(state.has_value());
    // If the Mesos agent is down or hangs, its tasks are unknown: they can outlive it.
    if (!state) return series_.settle(answer, values);
    std::set<std::pair<std::string, std::string>> counted;
    for (const MesosTask& task : *state) {
      const auto app = apps_.app_of_task(task.id, task.name);
      if (!app) continue;
      const std::string instance = instance_of_task(task.id);
      if (!counted.emplace(instance, task.state).second && instance != task.id) continue;
      add_count(values, instance_series(*app, node.zone, task.state, "node", node));
      if (task.state == "running" && workloads_.app_of_task(task.id, task.name)) values[running(*app, instance)] = 1;
    }
    return series_.settle(answer, values, Unnamed::kGone);
  }

  std::vector<Sample> versions(const Answer& answer, const SystemNode& /*node*/) {
    if (const auto version = read_answer(answer, parse_mesos_version)) versions_.insert(*version);
    return {};
  }

  std::vector<Sample> frameworks(const Answer& answer, const SystemNode& /*node*/) {
    if (auto reported = read_answer(answer, parse_mesos_frameworks)) frameworks_ = std::move(*reported);
    return {};
  }

  std::vector<Sample> metrics(const Answer& answer, const SystemNode& node) {
    const auto recovered = read_answer(answer, parse_mesos_log_recovered);
    if (recovered) log_recovered_[node.id] = *recovered;
    return {};
  }

  const AppNames apps_;
  const AppNames workloads_ = apps_.workloads();
  MemberNodes members_;
  const ZoneLabels labels_;
  ZooKeeperSettings zookeeper_;
  MesosSettings settings_;
  std::map<std::string, unsigned> agents_in_;  // number of agents by zone
  std::map<NodeId, NodeId> believed_leader_;   // by master, if its leader is in the cluster file
  std::map<NodeId, std::string> redirects_;    // by master: the host to which it sends clients
  std::map<NodeId, double> elected_at_;        // by master, if it reports itself as leader
  std::set<NodeId> has_api_;                   // masters whose /api/v1 has answered
  std::map<NodeId, MesosTasks> tasks_;
  std::map<NodeId, bool> log_recovered_;
  // The latest agent list that a leader returned.
  std::vector<MesosAgent> known_agents_;
  std::optional<MesosRegistry> registry_;  // likewise
  AgentListing listing_;
  std::vector<MesosFramework> frameworks_;
};

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& options) {
  ZQ_TRY(const auto masters, endpoints_of(cluster, system, system.endpoint, parse_http_endpoint));
  ZQ_TRY(const auto agents, endpoints_of(cluster, system, options.text("agent_endpoint"), parse_http_endpoint));
  if (count_of(system_nodes(cluster, system), "master") == 0) {
    return fail(ErrorCode::kInput,
                "{}: no node of the Mesos cluster '{}' has the role master; give it to the nodes "
                "that run mesos-master",
                system.position.to_string(), system.name);
  }
  ZQ_TRY(ZooKeeperSettings zookeeper, ZooKeeperSettings::make(cluster, system, options));
  return std::make_unique<MesosAdapter>(cluster, system, options, masters, agents, std::move(zookeeper));
}

constexpr std::array kOptions =
    join(join(
             std::array{
                 Option{"agent_endpoint", Option::Type::kText, "http://{ip}:5051", "the agents' URL"},
                 Option{"accepts", Option::Type::kBoolean, "true",
                        "measure master.accepts with a no-op write to the registry: POST /api/v1 "
                        "UPDATE_WEIGHTS with no weights, every 3 s. Like any write, it makes a leader that "
                        "has lost the log's quorum exit after --registry_store_timeout"},
                 Option{"poll", Option::Type::kBoolean, "false",
                        "poll all tasks every 2 s instead of using the event stream (SUBSCRIBE)"},
                 Option{"registration_pause_ms", Option::Type::kMilliseconds, "60000",
                        "the longest pause between an agent's attempts to register, a constant of "
                        "mesos-agent (REGISTER_RETRY_INTERVAL_MAX)"},
                 Option{"start_ms", Option::Type::kMilliseconds, "15000",
                        "how long a killed master or agent may take to start"},
             },
             kZoneLabelOptions),
         kZooKeeperOptions);

constexpr std::array kPorts{PeerPort{"master", 5050}, PeerPort{"agent", 5051}};
constexpr std::array<std::string_view, 4> kMemberQueries{"registry", "agents", "master-flags", "agent-flags"};
constexpr std::array<std::string_view, 2> kLivenessQueries{"health", "state"};

}  // namespace

extern const SystemKind kKind{
    .name = "mesos",
    .software = "Apache Mesos 1.12",
    .traits = {.masters = true, .voters = Voters::kMasters, .promises = {.exits_by_design = true}},
    .endpoint =
        "the masters' URL, \"http://{ip}:5050\". It may have a path, as in \"https://{ip}/mesos\" "
        "for the DC/OS Admin Router; that forwards every request to the leading master, so only "
        "the leader can be observed",
    .notes =
        "Nodes with the role master run mesos-master, and nodes with the role agent run "
        "mesos-agent. The apps are those of the cluster's Marathon systems. With more than 500 "
        "agents, the masters' lists are polled less often. If a list exceeds 32 MiB, or the event "
        "stream's first event exceeds 16 MiB, the signals from it are unknown; the tasks that "
        "each Mesos agent reports are not affected",
    .options = kOptions,
    .ports = kPorts,
    .all_answer_endpoint = false,
    .servers_know_each_other = false,
    .member_queries = kMemberQueries,
    .liveness_queries = kLivenessQueries,
    .make_adapter = make_adapter,
    .make_launches = make_launches,
};

}  // namespace zq::mesos
