// The adapter for Marathon. Pitfalls:
// - A standby proxies every request to the leader and marks the response with a header. Such a response does not
//   describe the standby, so a TCP query checks whether the standby is up.
// - Every update stores a version of the root group, even if it changes nothing, and Marathon then deletes the oldest.
// - The conditions Unreachable and UnreachableInactive both appear as TASK_UNREACHABLE in task lists. Only events
//   distinguish them, and only the lists show that an instance was expunged.
// - The unreachableStrategy is stored with each app. Marathon's defaults changed between versions, so older apps may
//   not have the current defaults.
#include <algorithm>
#include <iterator>

#include "agent/base/json.h"
#include "agent/base/url.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/marathon/app_facts.h"
#include "controller/systems/marathon/app_names.h"
#include "controller/systems/marathon/bounds.h"
#include "controller/systems/marathon/deploy.h"
#include "controller/systems/marathon/instance_history.h"
#include "controller/systems/marathon/leaders.h"
#include "controller/systems/marathon/referrals.h"
#include "controller/systems/marathon/requests.h"
#include "controller/systems/marathon/workloads.h"
#include "controller/systems/system_kind.h"

namespace zq::marathon {
namespace {

using namespace std::chrono_literals;
using Outcome = zonequake::Observation;

constexpr auto kLeaderInterval = 500ms;
constexpr auto kStateInterval = 1s;
constexpr auto kQueueInterval = 2s;
constexpr auto kFactsInterval = 30s;
constexpr auto kConfigInterval = 10s;
constexpr auto kTimeout = 2s;
constexpr auto kLeaderTimeout = 3500ms;  // a Marathon that knows no leader says so after 2.75 s
constexpr auto kWriteTimeout = 5s;
constexpr auto kListTimeout = 5s;
constexpr auto kFactsTimeout = 20s;
constexpr std::size_t kLargeGroup = 100;  // with more apps, poll them less often
// A larger list of all apps or pods is read only once, so that it burdens neither Marathon nor the run during a fault.
constexpr std::size_t kLargeInventoryBytes = std::size_t{1} << 20;
constexpr std::uint32_t kStreamSilenceMs = 60'000;
constexpr const char* kEvents = "/v2/events?event_type=instance_changed_event&event_type=event_stream_attached";

// Parses the answer, unless a standby proxied it from the leader.
template <class Parse>
auto read_own(const Answer& answer, Parse parse) {
  return is_proxied(answer.observation) ? std::nullopt : read_answer(answer, parse);
}

class MarathonAdapter final : public SystemAdapter {
 public:
  // `hosts` are the nodes that tasks can run on: those of the schedulers and the Mesos agents.
  MarathonAdapter(const Cluster& cluster, const SystemSpec& system, const Options& options,
                  const std::vector<HttpEndpoint>& endpoints, std::vector<SystemNode> hosts,
                  ZooKeeperSettings zookeeper, double registration_pause)
      : SystemAdapter(system.name, system_nodes(cluster, system)),
        options_(options),
        registration_pause_(registration_pause),
        apps_(AppNames::of_scheduler(cluster, system)),
        host_nodes_(std::move(hosts)),
        requests_(app_requests(cluster, system)),
        dry_run_group_(AppNames::in_canary_group(system, kDryRunGroup)),
        leaders_(nodes_),
        hosts_(host_nodes_),
        zookeeper_(std::move(zookeeper)) {
    for (const SystemNode& node : host_nodes_) {
      if (node.has_role("agent")) app_zones_.insert(node.zone);
    }
    add_tcp_rto_queries(system, host_nodes_);
    for (NodeQuery& query : zookeeper_.queries()) {
      add(std::move(query), [this](const Answer& answer) { return zookeeper_.learn(answer); });
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i) add_scheduler_queries(nodes_[i], endpoints[i]);
    if (!options.flag("accepts")) stop_writing();
  }

  void stop_writing() override {
    leave_out(kUpdateQuery);
    updated_endpoints_.clear();
  }

  void run_apps_on(const std::shared_ptr<const Adapter>& host) override { mesos_.push_back(host); }

  std::vector<ObserverProblem> problems() const override {
    if (const SystemNode* const node = leaders_.behind_proxy()) {
      return {
          {fmt::format("cannot observe system '{}' on {}: a proxy forwards its endpoint to the leader; use the port "
                       "of Marathon itself, as in \"http://{{ip}}:8080\"",
                       system_, node->name)}};
    }
    if (updated_endpoints_.empty() || !updated_path_.empty() || watched_.size() < apps_.apps().size()) return {};
    return {{fmt::format(
        "cannot store updates in system '{}': it runs no canary of the cluster file with the label {}={} and no env; "
        "run `zonequake canary deploy`, or remove the option store_updates",
        system_, kCanaryLabel, kCanaryLabelValue)}};
  }

  std::map<std::string, Bound> bounds() const override {
    if (!info_) return {};
    MarathonSettings settings{*info_, zookeeper_.timing(), rto_max(), registration_pause_, {}};
    for (const auto& [name, app] : watched_) {
      if (app) settings.apps.push_back(*app);
    }
    Bounds all = marathon_bounds(settings, options_);
    const bool sends_dry_runs = updated_endpoints_.empty() || updated_path_.empty();
    if (sends_dry_runs && all.contains("scheduler_exit_max")) all[kStaleDryRunMax] = all.at("scheduler_exit_max");
    // The long strategy of one app must not hide the late replacement of another.
    for (const auto& [name, app] : watched_) {
      if (!app || !app->unreachable) continue;
      settings.apps = {*app};
      const Bounds own = marathon_bounds(settings, options_);
      for (const char* const bound : {"reschedule_max", "reschedule_new_leader_max"}) {
        if (own.at(bound).seconds < all.at(bound).seconds) all[name + "." + bound] = own.at(bound);
      }
    }
    return all;
  }

  bool ready() const override {
    // A deployment can change a canary's number of instances. That of a workload may be stuck for good, and app.desired
    // follows it.
    const auto is_deploying = [this](const std::string& path) { return deploying_.contains(path); };
    return zookeeper_.timing() && rto_max() && info_ && watched_.size() == apps_.apps().size() &&
           std::ranges::none_of(apps_.canaries().paths(), is_deploying);
  }

  std::optional<NodeId> leader() const override { return leaders_.agreed(); }

  // Returns the schedulers that respond, and the hosts of tasks with the region and zone of their Mesos fault domains.
  std::vector<Member> members() const override {
    std::vector<Member> members;
    for (const SystemNode& node : nodes_) {
      if (!leaders_.has_answered(node.id)) continue;
      members.push_back(
          {.node = node.id, .name = node.name, .addresses = node.addresses, .roles = {"scheduler"}, .where = {}});
    }
    std::set<std::string> known;
    for (const MarathonApp& app : all_) {
      for (const MarathonTask& task : app.tasks) {
        if (task.host.empty() || !known.insert(task.host).second) continue;
        Member& member = members.emplace_back(hosts_.member({task.host, task.host_address}, {"agent"}));
        if (const SystemNode* const host = host_of(task)) member.node = host->id;
        if (task.zone.empty() && task.region.empty()) continue;
        member.where.push_back({.by = "fault domain", .zone = task.zone, .region = task.region});
      }
    }
    return members;
  }

  void add_instances(const FaultTimes& times, RecordedInstances& records) const override {
    history_.add_instances(times, info_ ? info_->scale_apps : std::nullopt, records);
  }

  Referrals referrals() const override { return referrals_of(info_); }

  std::optional<PodPlacement> placement() const override {
    if (has_inventory()) return place_instances(all_, apps_, std::bind_front(&MarathonAdapter::host_of, this));
    return PodPlacement{.incomplete = "no leader reported Marathon's apps and pods" + inventory_error_};
  }

  void add_facts(Facts& facts) const override {
    for (const SystemNode& node : nodes_) {
      SchedulerFacts& scheduler = facts.schedulers.emplace_back();
      scheduler.system = system_;
      scheduler.name = system_;
      scheduler.where = node.name;
      scheduler.node = node.id;
      scheduler.leads = leader() == node.id;
      if (info_ && scheduler.leads) {
        scheduler.checkpoint = info_->checkpoint;
        scheduler.failover_timeout_s = info_->failover_timeout;
      }
    }
    if (info_ && has_inventory()) {
      add_app_facts(system_, *info_, all_, deploying_, apps_, facts);
    } else {
      facts.missing.push_back(
          fmt::format("{}: no leader reported Marathon's apps and pods{}", system_, inventory_error_));
    }
    add_bounds(facts);
  }

 private:
  // A query with a large answer, which a standby would only fetch from the leader.
  struct LeaderQuery {
    NodeId node = 0;
    std::string name;
    zonequake::HttpQuery request;
    bool runs = false;
  };

  void add_scheduler_queries(const SystemNode& node, const HttpEndpoint& endpoint) {
    using Self = MarathonAdapter;
    const auto get = [&](const char* name, const char* path, Nanos interval, Nanos timeout, auto take) {
      *add_query(node, name, interval, timeout, take).mutable_http() = api_request(endpoint, path);
    };
    const Url url = parse_url(endpoint.base);
    zonequake::TcpQuery& server = *add_query(node, "port", kLeaderInterval, kTimeout, &Self::port).mutable_tcp();
    server.set_host(url.host);
    server.set_port(url.port);
    get("leader", "/v2/leader", kLeaderInterval, kLeaderTimeout, &Self::leadership);
    get("info", "/v2/info", kConfigInterval, kTimeout, &Self::info);
    get("deployments", "/v2/deployments", kQueueInterval, kTimeout, &Self::deployments);

    zonequake::StreamQuery& events =
        *add_query(node, "events", kStateInterval, kTimeout, &Self::events).mutable_stream();
    *events.mutable_request() = api_request(endpoint, kEvents, "text/event-stream");
    events.set_framing(zonequake::StreamQuery::SERVER_SENT);
    events.set_silence_ms(kStreamSilenceMs);

    *add_query(node, kUpdateQuery, kUpdateInterval, kWriteTimeout, &Self::accepts).mutable_http() =
        dry_run_request(endpoint, dry_run_group_);
    if (options_.flag("store_updates")) updated_endpoints_[node.id] = endpoint;
    add_app_queries(node, endpoint);
  }

  void add_app_queries(const SystemNode& node, const HttpEndpoint& endpoint) {
    const auto for_leader = [&](const std::string& name, const std::string& path, Nanos interval, Nanos timeout,
                                Handler take) {
      make_idle(add(new_query(node, system_ + "/" + name, interval, timeout), std::move(take)));
      leader_queries_.push_back({node.id, name, api_request(endpoint, path)});
    };
    for (const bool pods : {false, true}) {
      const auto take = [this, pods](const Answer& answer) { return inventory(answer, pods); };
      for_leader(pods ? "pods" : "apps", pods ? kAllPods : kAllApps, kFactsInterval, kFactsTimeout, take);
    }
    for_leader("queue", "/v2/queue", kQueueInterval, kListTimeout,
               [this, &node](const Answer& answer) { return queue(answer, node); });
    for (const AppRequest& request : requests_) {
      const auto take = [this, &node, &request](const Answer& answer) { return watch(answer, node, request); };
      if (request.kind != AppRequest::Kind::kCanary) {
        const Nanos interval = Nanos(kStateInterval) * std::max(request.apps.size(), kLargeGroup) / kLargeGroup;
        for_leader(request.query, request.path, interval, kListTimeout, take);
        continue;
      }
      zonequake::Query& query = add(new_query(node, system_ + "/" + request.query, kStateInterval, kTimeout), take);
      *query.mutable_http() = api_request(endpoint, request.path);
      query.set_timed(true);  // events change what an unchanged answer means
    }
  }

  // Runs the queries with large answers on each Marathon that claims to lead, and stops them on the others.
  void follow_leaders() {
    for (LeaderQuery& query : leader_queries_) {
      const auto read = inventory_bytes_.find(query.name);
      const bool is_done = read != inventory_bytes_.end() && read->second >= kLargeInventoryBytes;
      const bool wanted = leaders_.may_lead(query.node) && !is_done;
      if (std::exchange(query.runs, wanted) == wanted) continue;
      zonequake::Query& changed = change_query(query.node, query.name);
      make_idle(changed);
      if (wanted) *changed.mutable_http() = query.request;
    }
  }

  // Replaces the dry runs by real updates, if those are permitted, for as long as a canary has our label.
  void choose_update() {
    std::string path;
    for (const AppRequest& request : requests_) {
      const auto found = watched_.find(request.apps.begin()->second);
      if (request.kind != AppRequest::Kind::kCanary || found == watched_.end()) continue;
      const std::optional<MarathonApp>& app = found->second;
      if (path.empty() && app && may_update(*app)) path = app->path;
    }
    if (std::exchange(updated_path_, path) == path) return;
    for (const auto& [node, endpoint] : updated_endpoints_) {
      *change_query(node, kUpdateQuery).mutable_http() =
          path.empty() ? dry_run_request(endpoint, dry_run_group_) : update_request(endpoint, path);
    }
  }

  bool has_inventory() const { return inventory_bytes_.contains("apps") && inventory_bytes_.contains("pods"); }

  void learn_hosts(const std::vector<MarathonApp>& apps) {
    for (const MarathonApp& app : apps) {
      for (const MarathonTask& task : app.tasks) {
        if (!task.agent.empty()) hosts_.learn(task.agent, {task.host, task.host_address});
      }
    }
  }

  // Returns null if the task's node is not known to be in the cluster file.
  const SystemNode* host_of(const MarathonTask& task) const {
    for (const auto& adapter : mesos_) {
      if (const auto id = adapter->node_of_member(task.agent)) return find_node(host_nodes_, *id);
    }
    const SystemNode* const learned = hosts_.of(task.agent);
    return learned != nullptr ? learned : hosts_.find(task.host);
  }

  std::vector<Sample> port(const Answer& answer, const SystemNode& node) {
    return make_samples(answer, node, {{signals::kSchedulerUp, answers(answer.observation)}});
  }

  std::vector<Sample> leadership(const Answer& answer, const SystemNode& node) {
    const std::optional<double> leads = leaders_.take(answer);
    follow_leaders();
    const std::optional<double> up = leads ? listens(node, answer.observation) : std::nullopt;
    return make_samples(answer, node, {{signals::kSchedulerLeads, leads}}, process_series(node, up));
  }

  // Reports the apps of the cluster file that a request covers.
  std::vector<Sample> watch(const Answer& answer, const SystemNode& node, const AppRequest& request) {
    const auto list = request.read(answer);
    std::map<std::string, const MarathonApp*> listed;
    if (list) {
      learn_hosts(*list);
      for (const MarathonApp& app : *list) listed[app.path] = &app;
    }
    std::vector<Sample> samples;
    bool lacks_host = false;
    for (const auto& [path, name] : request.apps) {
      const MarathonApp* const app = listed.contains(path) ? listed.at(path) : nullptr;
      history_.take_app(node, answer.at, name, app, [this](const MarathonTask& task) { return host_of(task); });
      // An entry without an id may be any app.
      const bool known = app != nullptr ? !app->malformed : list && !listed.contains("");
      if (app != nullptr) {
        watched_[name] = *app;
        for (const MarathonTask& task : app->tasks) lacks_host |= host_of(task) == nullptr;
      } else if (known) {
        watched_[name] = std::nullopt;
      }
      const SeriesValues values = app_values(node, request, name, known ? app : nullptr, known);
      // Each app has its own set of series, because one may be unknown while the others are known.
      const Answer of_app{.node = node.id, .query = answer.query + path, .at = answer.at, .observation = {}};
      std::ranges::move(series_.settle(of_app, values, known ? Unnamed::kGone : Unnamed::kUnknown),
                        std::back_inserter(samples));
    }
    if (request.kind == AppRequest::Kind::kCanary) {
      choose_update();
    } else if (std::exchange(repeats_[{node.id, request.query}], lacks_host) != lacks_host) {
      // Mesos may yet identify the host, so even an unchanged answer must be read again.
      change_query(node.id, request.query).set_timed(lacks_host);
    }
    return samples;
  }

  // `app` is null if it does not exist, or if it is not `known`.
  SeriesValues app_values(const SystemNode& node, const AppRequest& request, const std::string& name,
                          const MarathonApp* app, bool known) {
    const auto series = [&](const std::string& zone, const std::string& state) {
      return instance_series(name, zone, state, "scheduler", node);
    };
    const bool is_canary = request.kind == AppRequest::Kind::kCanary;
    SeriesValues values;
    if (!is_canary)
      values = workloads_[name].take(waiting_series(name, node).second, app,
                                     std::bind_front(&MarathonAdapter::host_of, this));
    if (!is_canary && known && app == nullptr) values[{signals::kAppDesired, waiting_series(name, node).second}] = 0;
    for (const std::string& zone : app_zones_) {
      values[series(zone, "running")] = zero_if(known);
      if (is_canary) values[series(zone, "unreachable_inactive")] = zero_if(known);
    }
    if (app == nullptr) return values;
    const std::map<std::string, double>& inactive = inactive_[node.id];
    for (const MarathonTask& task : app->tasks) {
      const std::string zone = zone_of(host_of(task));
      add_count(values, series(zone, task.state));
      if (!is_canary || task.state != "unreachable") continue;
      const auto told = inactive.find(instance_of_task(task.id));
      add_count(values, series(zone, "unreachable_inactive"),
                told == inactive.end() ? std::nullopt : std::optional(told->second));
    }
    return values;
  }

  std::vector<Sample> queue(const Answer& answer, const SystemNode& node) {
    const auto waiting = read_own(answer, parse_marathon_queue);
    SeriesValues values;
    for (std::size_t i = 0; i < apps_.apps().size(); ++i) {
      history_.take_queue(node, answer.at, apps_.apps()[i], apps_.paths()[i], waiting ? &*waiting : nullptr);
      std::optional<double>& value = values[waiting_series(apps_.apps()[i], node)];
      if (!waiting) continue;
      const auto found = waiting->find(apps_.paths()[i]);
      value = found == waiting->end() ? 0 : found->second.count;
    }
    return series_.settle(answer, values);
  }

  // Notes which unreachable instances are inactive. The stream omits what happened while it was closed.
  std::vector<Sample> events(const Answer& answer, const SystemNode& node) {
    std::map<std::string, double>& inactive = inactive_[node.id];
    const auto event = read_own(answer, parse_marathon_event);
    if (!event) {
      inactive.clear();
    } else if (event->condition.starts_with("Unreachable")) {
      inactive[event->instance] = event->condition == "UnreachableInactive" ? 1 : 0;
    } else {
      inactive.erase(event->instance);
    }
    return {};
  }

  // Reports scheduler.accepts. A proxied response counts too, because clients of the standby are served.
  std::vector<Sample> accepts(const Answer& answer, const SystemNode& node) {
    std::optional<double> accepts;
    const zonequake::Observation& seen = answer.observation;
    if (seen.outcome() == Outcome::REFUSED || seen.outcome() == Outcome::TIMED_OUT) accepts = 0;
    if (seen.outcome() == Outcome::ANSWER) {
      if (seen.status() == 200 && parse_json(seen.body()).is_object()) accepts = 1;
      // 409 (a deployment locks the app) and other client errors leave the result unknown.
      if (seen.status() >= 500) accepts = 0;
    }
    return make_samples(answer, node, {{signals::kSchedulerAccepts, accepts}});
  }

  // Stores the leader's configuration. A response that a standby proxied is equally valid.
  std::vector<Sample> info(const Answer& answer, const SystemNode& /*node*/) {
    if (auto info = read_answer(answer, parse_marathon_info)) {
      versions_.insert(info->version);
      info_ = std::move(info);
    }
    return {};
  }

  std::vector<Sample> deployments(const Answer& answer, const SystemNode& /*node*/) {
    if (auto paths = read_answer(answer, parse_marathon_deployments)) deploying_ = std::move(*paths);
    return {};
  }

  // Stores all apps, or all pods.
  std::vector<Sample> inventory(const Answer& answer, bool pods) {
    auto list = read_answer(answer, pods ? parse_marathon_pods : parse_marathon_apps);
    if (pods && answer.observation.status() == 404) list.emplace();  // before 1.4
    if (leaders_.may_lead(answer.node) && !answer.observation.error().empty())
      inventory_error_ = ": " + answer.observation.error();
    if (!list) return {};
    learn_hosts(*list);
    std::erase_if(all_, [&](const MarathonApp& app) { return app.pod == pods; });
    std::ranges::move(*list, std::inserter(all_, pods ? all_.end() : all_.begin()));
    inventory_bytes_[pods ? "pods" : "apps"] = answer.observation.body().size();
    follow_leaders();
    return {};
  }

  const Options options_;
  const double registration_pause_;  // Mesos agents' maximum registration backoff, in seconds
  const AppNames apps_;
  const std::vector<SystemNode> host_nodes_;
  const std::vector<AppRequest> requests_;
  const std::string dry_run_group_;
  Leaders leaders_;
  MemberNodes hosts_;
  std::vector<std::shared_ptr<const Adapter>> mesos_;
  ZooKeeperSettings zookeeper_;
  std::set<std::string> app_zones_;
  std::vector<LeaderQuery> leader_queries_;
  std::map<std::pair<NodeId, std::string>, bool> repeats_;     // whether a query reports unchanged answers
  std::map<NodeId, HttpEndpoint> updated_endpoints_;           // empty unless real updates are permitted
  std::string updated_path_;                                   // of the canary that they go to
  std::map<NodeId, std::map<std::string, double>> inactive_;   // 1 or 0, by Marathon and unreachable instance
  std::map<std::string, std::optional<MarathonApp>> watched_;  // nullopt: the app does not exist
  std::map<std::string, WorkloadSeries> workloads_;            // by name
  std::set<std::string> deploying_;                            // paths of apps
  std::vector<MarathonApp> all_;                               // the apps, then the pods
  std::map<std::string, std::size_t> inventory_bytes_;         // of the lists in `all_`, by query
  std::string inventory_error_;                                // ": CAUSE", or empty
  std::optional<MarathonInfo> info_;
  InstanceHistory history_;
};

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& options) {
  ZQ_TRY(const auto endpoints, endpoints_of(cluster, system, system.endpoint, parse_http_endpoint));
  if (std::ranges::any_of(endpoints, [](const HttpEndpoint& endpoint) { return !endpoint.unix_socket.empty(); })) {
    return fail(ErrorCode::kInput,
                "{}: the endpoint of system '{}' is '{}', but Marathon has no Unix socket; use a URL",
                system.position.to_string(), system.name, system.endpoint);
  }
  ZQ_TRY(const SystemSpec* const partner, find_partner(cluster, system, options, "mesos"));
  SystemSpec mesos;
  mesos.kind = "mesos";
  std::vector<SystemNode> hosts = system_nodes(cluster, system);
  if (partner != nullptr) {
    mesos = *partner;
    for (SystemNode& node : system_nodes(cluster, mesos)) {
      const bool known = std::ranges::find(hosts, node.id, &SystemNode::id) != hosts.end();
      if (node.has_role("agent") && !known) hosts.push_back(std::move(node));
    }
  }
  std::ranges::sort(hosts, {}, &SystemNode::id);
  ZQ_TRY(const Options of_mesos, Options::of(mesos));
  ZQ_TRY(ZooKeeperSettings zookeeper, ZooKeeperSettings::make(cluster, system, options));
  return std::make_unique<MarathonAdapter>(cluster, system, options, endpoints, std::move(hosts), std::move(zookeeper),
                                           of_mesos.seconds("registration_pause_ms"));
}

constexpr std::array kOptions =
    join(join(
             std::array{
                 Option{"group", Option::Type::kText, "/",
                        "the Marathon group of the cluster file's apps: with \"/\", app \"web\" is \"/web\""},
                 Option{"accepts", Option::Type::kBoolean, "true",
                        "measure scheduler.accepts in runs, every 5 s on each Marathon, with a dry run: PUT "
                        "/v2/groups/GROUP/zonequake-dry-run?dryRun=true. It stores nothing, and shows that a leader "
                        "answers, not that it can write to ZooKeeper"},
                 Option{"store_updates", Option::Type::kBoolean, "false",
                        "instead of dry runs, send no-op updates of the first canary that has the label of 'canary "
                        "deploy'; without one, no run starts. Each stores a version of the root group, so Marathon "
                        "soon deletes the rollback history "
                        "of all groups (--zk_max_versions)"},
                 Option{"mesos", Option::Type::kText, "",
                        "the [[system]] of kind mesos that Marathon runs apps on; needed only if the cluster has "
                        "several"},
                 Option{"agent_ping_ms", Option::Type::kMilliseconds, "15000",
                        "the Mesos masters' --agent_ping_timeout, used for the bound reregister_max; it "
                        "cannot be read through Marathon"},
                 Option{"elected_prepare_ms", Option::Type::kMilliseconds, "30000",
                        "how long a new leader may take to load its state; a shorter --on_elected_prepare_timeout "
                        "replaces it"},
                 Option{"kill_retry_ms", Option::Type::kMilliseconds, "30000",
                        "Marathon's --kill_retry_timeout; its API does not report it"},
                 Option{"reconciliation_ms", Option::Type::kMilliseconds, "600000",
                        "Marathon's --reconciliation_interval, if /v2/info does not report it"},
                 Option{"scale_apps_ms", Option::Type::kMilliseconds, "300000", "--scale_apps_interval, likewise"},
                 Option{"zk_session_ms", Option::Type::kMilliseconds, "10000", "--zk_session_timeout, likewise"},
                 Option{"start_ms", Option::Type::kMilliseconds, "60000",
                        "how long Marathon may take to start again, including its supervisor's delay"},
             },
             kZoneNameOptions),
         kZooKeeperOptions);

constexpr std::array<std::string_view, 3> kMemberQueries{"info", "leader", "apps"};
constexpr std::array<std::string_view, 1> kLivenessQueries{"leader"};
constexpr std::array<const char*, 2> kVotingRoles{"master", "coordinator"};
constexpr WorkloadTraits kWorkloadTraits{
    .unit = "instance",
    .scope = "group",
    .replaces_at_once = true,
    .voting_roles = kVotingRoles,
    .standby_role = "scheduler",
    .replaced_after_election =
        "scheduler_election_max + max(unreachable_max, unreachable_new_leader_max) + reschedule_new_leader_max"};

}  // namespace

extern const SystemKind kKind{
    .name = "marathon",
    .software = "Marathon 1.8 and 1.11",
    .traits = {.scheduler = true, .promises = {.exits_by_design = true}, .groups = true, .workloads = &kWorkloadTraits},
    .endpoint =
        "its own URL, \"http://{ip}:8080\", on every node that runs one (role scheduler). A proxy that forwards to "
        "the leader, such as the DC/OS Admin Router, does not work",
    .notes =
        "Only the leader is queried for the queue and for lists of apps and pods, which may have 32 MiB. The "
        "signals of an app with a malformed task are unknown. The state unreachable_inactive is reported only for "
        "canaries",
    .options = kOptions,
    .servers_know_each_other = false,
    .apps_run_on = "mesos",
    .member_queries = kMemberQueries,
    .liveness_queries = kLivenessQueries,
    .make_adapter = make_adapter,
    .make_scheduler = make_scheduler,
    .canaries =
        "apps /GROUP/NAME (option `group` of the [[system]]) on the hosts' network, spread over "
        "zones by a constraint, and moved until each zone has one",
    .list_group = list_group,
    .side_effect = describe_stored_updates,
};

}  // namespace zq::marathon
