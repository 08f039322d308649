// The adapter for Marathon. Pitfalls:
// - A standby proxies every request to the leader and marks the response with a header. Such a response does not
//   describe the standby, so a TCP probe checks whether the standby is up.
// - The conditions Unreachable and UnreachableInactive both appear as TASK_UNREACHABLE in task lists. Only events
//   distinguish them.
// - The unreachableStrategy is stored with each app. Marathon's defaults changed between versions, so older apps may
//   not have the current defaults.
#include <algorithm>

#include "agent/base/url.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/marathon/app_names.h"
#include "controller/systems/marathon/bounds.h"
#include "controller/systems/marathon/deploy.h"
#include "controller/systems/system_kind.h"

namespace zq::marathon {
namespace {

using namespace std::chrono_literals;
using Outcome = zonequake::Observation;

constexpr auto kLeaderInterval = 500ms;
constexpr auto kStateInterval = 1s;
constexpr auto kQueueInterval = 2s;
constexpr auto kWriteInterval = 5s;  // each test write adds an app group version to ZooKeeper
constexpr auto kFactsInterval = 30s;
constexpr auto kConfigInterval = 10s;
constexpr auto kTimeout = 2s;
constexpr auto kWriteTimeout = 5s;
constexpr std::uint32_t kStreamSilenceMs = 60'000;
constexpr const char* kEvents = "/v2/events?event_type=instance_changed_event&event_type=event_stream_attached";

// App labels that `zonequake check` evaluates.
constexpr const char* kFrameworkLabel = "DCOS_PACKAGE_FRAMEWORK_NAME";
constexpr const char* kIoLabel = "ZONEQUAKE_IO_INTENSIVE";  // "true"

bool is_proxied(const zonequake::Observation& seen) { return seen.headers().contains("X-Marathon-Via"); }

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
        schedulers_(nodes_),
        hosts_(host_nodes_),
        zookeeper_(std::move(zookeeper)) {
    for (const SystemNode& node : host_nodes_) {
      if (node.has_role("agent")) app_zones_.insert(node.zone);
    }
    add_tcp_rto_probes(system, host_nodes_);
    for (NodeProbe& probe : zookeeper_.probes()) {
      add(std::move(probe), [this](const Answer& answer) { return zookeeper_.learn(answer); });
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i) add_scheduler_probes(nodes_[i], endpoints[i]);
  }

  std::map<std::string, Bound> bounds() const override {
    if (!info_) return {};
    MarathonSettings settings{*info_, zookeeper_.timing(), rto_max(), registration_pause_, {}};
    for (const auto& [name, app] : watched_) {
      if (app) settings.apps.push_back(*app);
    }
    return marathon_bounds(settings, options_);
  }

  bool ready() const override {
    return zookeeper_.timing() && rto_max() && info_ && watched_.size() == apps_.apps().size() &&
           // Wait until no watched app is being deployed, because a deployment can change its target instance count.
           std::ranges::none_of(apps_.paths(), [this](const std::string& path) { return deploying_.contains(path); });
  }

  std::optional<NodeId> leader() const override { return leader_of_most(believed_leader_, nodes_.size()); }

  // Returns the schedulers that respond, and the hosts of tasks with the region and zone of their Mesos fault domains.
  std::vector<Member> members() const override {
    std::vector<Member> members;
    for (const SystemNode& node : nodes_) {
      if (!answering_.contains(node.id)) continue;
      members.push_back(
          {.node = node.id, .name = node.name, .addresses = node.addresses, .roles = {"scheduler"}, .where = {}});
    }
    if (!all_) return members;
    std::set<std::string> known;
    for (const MarathonApp& app : *all_) {
      for (const MarathonTask& task : app.tasks) {
        if (task.host.empty() || !known.insert(task.host).second) continue;
        Member& member = members.emplace_back(hosts_.member({task.host}, {"agent"}));
        if (task.zone.empty() && task.region.empty()) continue;
        member.where.push_back({.by = "fault domain", .zone = task.zone, .region = task.region});
      }
    }
    return members;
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
    add_apps(facts);
    for (const auto& [name, bound] : bounds()) facts.bounds[{system_, name}] = bound.seconds;
  }

 private:
  void add_scheduler_probes(const SystemNode& node, const HttpEndpoint& endpoint) {
    using Self = MarathonAdapter;
    const auto address = [&](zonequake::HttpProbe& request, const std::string& path) -> zonequake::HttpProbe& {
      address_to(request, endpoint, path).add_want_headers("X-Marathon-Via");
      (*request.mutable_headers())["Accept"] = "application/json";  // /v2/tasks is text otherwise
      return request;
    };
    const auto get = [&](const char* name, const char* path, Nanos interval, auto take) {
      address(*add_probe(node, name, interval, kTimeout, take).mutable_http(), path);
    };
    const Url url = parse_url(endpoint.base);
    zonequake::TcpProbe& server = *add_probe(node, "port", kLeaderInterval, kTimeout, &Self::port).mutable_tcp();
    server.set_host(url.host);
    server.set_port(url.port);
    get("leader", "/v2/leader", kLeaderInterval, &Self::leadership);
    get("info", "/v2/info", kConfigInterval, &Self::info);
    get("apps", "/v2/apps?embed=apps.tasks", kFactsInterval, &Self::apps);
    get("queue", "/v2/queue", kQueueInterval, &Self::queue);
    get("deployments", "/v2/deployments", kQueueInterval, &Self::deployments);

    zonequake::StreamProbe& events =
        *add_probe(node, "events", kStateInterval, kTimeout, &Self::events).mutable_stream();
    (*address(*events.mutable_request(), kEvents).mutable_headers())["Accept"] = "text/event-stream";
    events.set_framing(zonequake::StreamProbe::SERVER_SENT);
    events.set_silence_ms(kStreamSilenceMs);

    for (std::size_t i = 0; i < apps_.apps().size(); ++i) {
      const std::string& name = apps_.apps()[i];
      zonequake::Probe& probe = add(new_probe(node, fmt::format("{}/app/{}", system_, name), kStateInterval, kTimeout),
                                    [this, &node, &name](const Answer& answer) { return app(answer, node, name); });
      address(*probe.mutable_http(), "/v2/apps" + apps_.paths()[i] + "?embed=app.tasks");
    }
    if (apps_.apps().empty() || !options_.flag("accepts")) return;
    // Test whether Marathon accepts writes, with a no-op update of the first app.
    const std::string& app = apps_.paths().front();
    zonequake::HttpProbe& update =
        *add_probe(node, kUpdateProbe, kWriteInterval, kWriteTimeout, &Self::accepts).mutable_http();
    post_json(address(update, "/v2/apps" + app), fmt::format(R"({{"id":"{}"}})", app));
    update.set_method("PUT");
  }

  std::vector<Sample> port(const Answer& answer, const SystemNode& node) {
    return make_samples(answer, node, {{signals::kSchedulerUp, answers(answer.observation)}});
  }

  std::vector<Sample> leadership(const Answer& answer, const SystemNode& node) {
    std::optional<double> leads;
    const zonequake::Observation& seen = answer.observation;
    believed_leader_.erase(node.id);
    // A standby hangs while it proxies to a partitioned leader, so a timeout leaves `leads` unknown.
    if (seen.outcome() == Outcome::REFUSED) leads = 0;
    if (seen.outcome() == Outcome::ANSWER) {
      if (seen.status() == 404 && says_there_is_no_leader(seen.body())) answering_.insert(node.id);
      // 404 means that this Marathon knows no leader; 502 and 503 mean that it cannot reach the leader.
      if (seen.status() == 404 || seen.status() >= 500) leads = 0;
      if (const auto leader = read_answer(answer, parse_marathon_leader)) {
        answering_.insert(node.id);
        const SystemNode* const named = schedulers_.find(host_of_address(*leader));
        const bool itself = named == nullptr || named->id == node.id;
        leads = itself && !is_proxied(seen) ? 1 : 0;
        if (named != nullptr) believed_leader_[node.id] = named->id;
      }
    }
    const std::optional<double> up = leads ? listens(node, seen) : std::nullopt;
    return make_samples(answer, node, {{signals::kSchedulerLeads, leads}}, process_series(node, up));
  }

  std::vector<Sample> app(const Answer& answer, const SystemNode& node, const std::string& name) {
    const zonequake::Observation& seen = answer.observation;
    const auto app = read_own(answer, parse_marathon_app);
    const bool absent = seen.outcome() == Outcome::ANSWER && seen.status() == 404 && !is_proxied(seen);
    if (absent) watched_[name] = std::nullopt;
    if (app) watched_[name] = app;
    SeriesValues values;
    for (const std::string& zone : app_zones_) {
      values[instance_series(name, zone, "running", "scheduler", node)] = zero_if(app || absent);
    }
    if (app) {
      for (const MarathonTask& task : app->tasks) {
        add_count(values, instance_series(name, zone_of(hosts_.find(task.host)), task.state, "scheduler", node));
      }
    }
    return series_.settle(answer, values, app || absent ? Unnamed::kGone : Unnamed::kUnknown);
  }

  std::vector<Sample> queue(const Answer& answer, const SystemNode& node) {
    const auto waiting = read_own(answer, parse_marathon_queue);
    SeriesValues values;
    for (std::size_t i = 0; i < apps_.apps().size(); ++i) {
      std::optional<double>& value = values[waiting_series(apps_.apps()[i], node)];
      if (!waiting) continue;
      const auto found = waiting->find(apps_.paths()[i]);
      value = found == waiting->end() ? 0 : found->second;
    }
    return series_.settle(answer, values);
  }

  // Counts the instances that became UnreachableInactive after the event stream opened. The stream omits earlier ones.
  std::vector<Sample> events(const Answer& answer, const SystemNode& node) {
    Inactive& inactive = inactive_[node.id];
    const auto event = read_own(answer, parse_marathon_event);
    if (event && event->type == "instance_changed_event") {
      inactive.erase(event->instance);
      const auto app = apps_.app_of_path(event->app);
      if (app && event->condition == "UnreachableInactive") {
        inactive[event->instance] = {*app, zone_of(hosts_.find(event->host))};
      }
    }
    SeriesValues values;
    for (const std::string& app : apps_.apps()) {
      for (const std::string& zone : app_zones_) {
        values[instance_series(app, zone, "unreachable_inactive", "scheduler", node)] = zero_if(event.has_value());
      }
    }
    if (!event) return series_.settle(answer, values);
    for (const auto& [id, where] : inactive) {
      add_count(values, instance_series(where.first, where.second, "unreachable_inactive", "scheduler", node));
    }
    return series_.settle(answer, values, Unnamed::kGone);
  }

  // Reports scheduler.accepts. A proxied response counts too, because clients of the standby are served.
  std::vector<Sample> accepts(const Answer& answer, const SystemNode& node) {
    std::optional<double> accepts;
    const zonequake::Observation& seen = answer.observation;
    if (seen.outcome() == Outcome::REFUSED || seen.outcome() == Outcome::TIMED_OUT) accepts = 0;
    if (seen.outcome() == Outcome::ANSWER) {
      if (seen.status() == 200 || seen.status() == 201) accepts = 1;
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

  std::vector<Sample> apps(const Answer& answer, const SystemNode& /*node*/) {
    if (auto apps = read_answer(answer, parse_marathon_apps)) all_ = std::move(apps);
    return {};
  }

  void add_apps(Facts& facts) const {
    if (!all_) {
      facts.missing.push_back(fmt::format("{}: no leader reported Marathon's apps", system_));
      return;
    }
    for (const MarathonApp& app : *all_) {
      AppFacts& reported = facts.apps.emplace_back();
      reported.system = system_;
      reported.id = app.path;
      reported.instances = app.instances;
      reported.each = app.each;
      reported.constraints = app.constraints;
      // Marathon accepts offers from outside the masters' region only for apps with a region or zone constraint
      // (ResourceMatcher.scala).
      reported.home_region_only = std::ranges::none_of(app.constraints, [](const PlacementConstraint& constraint) {
        return constraint.field == "@region" || constraint.field == "@zone";
      });
      reported.local_volumes = app.local_volumes;
      reported.reschedules = app.unreachable.has_value();
      reported.port = app.port;
      const auto io = app.labels.find(kIoLabel);
      reported.io_intensive = io != app.labels.end() && io->second == "true";
      const auto framework = app.labels.find(kFrameworkLabel);
      if (framework != app.labels.end()) reported.framework = framework->second;
      for (const MarathonTask& task : app.tasks) {
        if (task.state == "running") reported.running_on.push_back(task.agent);
        reported.addresses.insert(reported.addresses.end(), task.addresses.begin(), task.addresses.end());
      }
    }
  }

  using Inactive = std::map<std::string, std::pair<std::string, std::string>>;  // id -> app, zone

  const Options options_;
  const double registration_pause_;  // Mesos agents' maximum registration backoff, in seconds
  const AppNames apps_;
  const std::vector<SystemNode> host_nodes_;
  const MemberNodes schedulers_, hosts_;
  ZooKeeperSettings zookeeper_;
  std::set<std::string> app_zones_;
  std::set<NodeId> answering_;                // nodes on which Marathon has responded
  std::map<NodeId, NodeId> believed_leader_;  // scheduler -> the leader that it reports
  std::map<NodeId, Inactive> inactive_;
  std::map<std::string, std::optional<MarathonApp>> watched_;  // nullopt: the app does not exist
  std::set<std::string> deploying_;                            // paths of apps
  std::optional<std::vector<MarathonApp>> all_;
  std::optional<MarathonInfo> info_;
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
  ZQ_TRY(const Options of_mesos, Options::of(mesos));
  ZQ_TRY(ZooKeeperSettings zookeeper, ZooKeeperSettings::make(cluster, system, options));
  return std::make_unique<MarathonAdapter>(cluster, system, options, endpoints, std::move(hosts), std::move(zookeeper),
                                           of_mesos.seconds("registration_pause_ms"));
}

constexpr std::array kOptions = join(
    join(
        std::array{
            Option{"group", Option::Type::kText, "/",
                   "the Marathon group of the cluster file's apps: with \"/\", app \"web\" is \"/web\""},
            Option{"accepts", Option::Type::kBoolean, "true",
                   "measure scheduler.accepts with a no-op update, which Marathon still stores: PUT "
                   "/v2/apps/GROUP/APP for the first app, every 5 s"},
            Option{"mesos", Option::Type::kText, "",
                   "the [[system]] of kind mesos that Marathon runs apps on; needed only if the cluster has "
                   "several"},
            Option{"agent_ping_ms", Option::Type::kMilliseconds, "15000",
                   "the Mesos masters' --agent_ping_timeout, used for the bound reregister_max; it "
                   "cannot be read through Marathon"},
            Option{"elected_prepare_ms", Option::Type::kMilliseconds, "180000",
                   "Marathon's --on_elected_prepare_timeout, used for the bound "
                   "scheduler_election_max; its API does not report it"},
            Option{"kill_retry_ms", Option::Type::kMilliseconds, "30000",
                   "Marathon's --kill_retry_timeout; its API does not report it"},
            Option{"reconciliation_ms", Option::Type::kMilliseconds, "600000",
                   "Marathon's --reconciliation_interval, if /v2/info does not report it"},
            Option{"scale_apps_ms", Option::Type::kMilliseconds, "300000", "--scale_apps_interval, likewise"},
            Option{"zk_session_ms", Option::Type::kMilliseconds, "10000", "--zk_session_timeout, likewise"},
            Option{"start_ms", Option::Type::kMilliseconds, "60000", "how long a killed Marathon may take to start"},
        },
        kZoneNameOptions),
    kZooKeeperOptions);

constexpr std::array<std::string_view, 2> kMemberProbes{"leader", "apps"};
constexpr std::array<std::string_view, 1> kLivenessProbes{"leader"};

}  // namespace

extern const SystemKind kKind{
    .name = "marathon",
    .software = "Marathon (no version tested)",
    .traits = {.scheduler = true, .promises = {.exits_by_design = true}},
    .endpoint =
        "its URL, \"http://{ip}:8080\" or with a path, \"https://{ip}/service/marathon\", "
        "on every node that runs one (role scheduler)",
    .options = kOptions,
    .servers_know_each_other = false,
    .apps_run_on = "mesos",
    .member_probes = kMemberProbes,
    .liveness_probes = kLivenessProbes,
    .make_adapter = make_adapter,
    .make_scheduler = make_scheduler,
    .canaries =
        "apps /GROUP/NAME (option `group` of the [[system]]) on the hosts' network, spread over "
        "zones by a constraint",
};

}  // namespace zq::marathon
