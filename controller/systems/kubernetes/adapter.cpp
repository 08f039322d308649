// The adapter for Kubernetes. Each master's agent watches the API server on its node, because API servers disagree
// during a partition. If no master has an agent, as with a managed control plane, the controller watches the
// kubeconfig's server instead. Pitfalls:
// - An isolated API server keeps answering with old data; see ApiView.
// - The API cannot know whether the pods of a lost node run, and a partitioned kubelet refuses its own API after five
//   minutes. So each agent queries the pods on its node.
// - A lease says who should lead. Only a process's own metrics say whether it still believes that it leads.
#include <algorithm>
#include <deque>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/kubernetes/api_view.h"
#include "controller/systems/kubernetes/bounds.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/components.h"
#include "controller/systems/kubernetes/pod_targets.h"
#include "controller/systems/system_kind.h"

namespace zq::kubernetes {
namespace {

using namespace std::chrono_literals;
using Samples = std::vector<Sample>;
using AppViews = std::vector<AppView*>;

constexpr auto kStateInterval = 500ms;
constexpr auto kHealthInterval = 1s;
constexpr auto kUpdateInterval = 2s;
constexpr auto kConfigInterval = 5s;
constexpr auto kTimeout = 2s;
// A component that has lost its lease restarts, and then accepts connections up to 3.5 s before it answers (measured).
constexpr auto kRoleTimeout = 5s;
constexpr auto kListTimeout = 10s;
constexpr std::chrono::milliseconds kWatchSilence = 150s;  // a bookmark comes about once a minute
// Above this many nodes, a node's unchanged values are repeated only with every fourth read of the state.
constexpr std::size_t kManyNodes = 250;
constexpr auto kRepeatInterval = 1750ms;
constexpr int kConfigAttempts = 3;  // including the failure with which every query starts

constexpr const char* kMasterEndpoint = "https://{ip}:6443";
constexpr const char* kKubeletHealth = "http://127.0.0.1:10248/healthz";
constexpr const char* kCoordination = "coordination.k8s.io/v1";
constexpr std::array kControllerKinds{"Deployment", "StatefulSet", "DaemonSet"};

// A process on each master of which one instance leads. Its lease is named "kube-NAME".
struct ElectedComponent {
  std::string_view name, url;
  const char* leads_signal;
  const char* lease_signal;
};
constexpr ElectedComponent kManager{"controller-manager", "https://127.0.0.1:10257", signals::kMasterLeads,
                                    signals::kMasterLease};
constexpr ElectedComponent kScheduler{"scheduler", "https://127.0.0.1:10259", signals::kSchedulerLeads,
                                      signals::kSchedulerLease};

std::optional<double> value_if(bool known, bool value) { return known ? std::optional<double>(value) : std::nullopt; }

enum class ElectedRole { kUnknown, kStandby, kLeader };

// The query of a component's metrics returns only the line that says that it leads.
ElectedRole role_in(const zonequake::Observation& metrics) {
  if (metrics.outcome() == zonequake::Observation::REFUSED) return ElectedRole::kStandby;  // it does not run
  if (!is_ok(metrics)) return ElectedRole::kUnknown;
  return metrics.body().empty() ? ElectedRole::kStandby : ElectedRole::kLeader;
}

// The values of a node's member.* series.
struct NodeValues {
  std::optional<double> ready, unreachable, no_schedule, no_execute;
  bool operator==(const NodeValues&) const = default;
};

// When a read ended, and how long it took.
struct ReadTime {
  MonoTime at;
  Nanos took{};
};

// An API server, and the other components on its node.
struct Server {
  SystemNode node;
  ApiView view = {};
  std::vector<std::string> streams = {};  // the names of its stream queries
  // By ElectedComponent::name: the holder of the lease, and the role that the local process last reported.
  std::map<std::string_view, const SystemNode*> holders = {};
  std::map<std::string_view, ElectedRole> last_roles = {};
  std::optional<ManagerSettings> manager = {};
  std::optional<ElectionSettings> scheduler = {};
  int config_attempts = 0;
  // The Node objects in `view` that stand for a node of the cluster file, by their names.
  std::map<NodeId, std::map<std::string, const NodeState*>> listed = {};
  std::map<NodeId, std::pair<NodeValues, MonoTime>> reported = {};
  ReadTime last_read = {};  // of the state

  bool is_remote() const { return node.id == kController; }
};

// Returns the handler of a watch that only keeps the collection up to date.
template <class Object, class... Count>
auto filling(Collection<Object>& collection, const Count&... count) {
  return [&collection, count...](const Answer& answer) {
    collection.take(answer.observation, count...);
    return Samples();
  };
}

// Returns a Collection::Count that passes each object to all the apps.
template <class Object>
auto counting(const AppViews& apps, void (AppView::*count)(const Object&, int)) {
  return [apps, count](const Object& object, int sign) {
    for (AppView* const app : apps) (app->*count)(object, sign);
  };
}

class KubernetesAdapter final : public SystemAdapter {
 public:
  KubernetesAdapter(const Cluster& cluster, const SystemSpec& system, const Options& options,
                    const std::vector<SystemNode>& servers)
      : SystemAdapter(system.name, system_nodes(cluster, system)), options_(options), members_(nodes_) {
    for (const AppSpec& app : cluster.apps) {
      if (app.system == system.name) apps_.push_back(app);
    }
    for (const SystemNode& node : servers) {
      Server& server = servers_.emplace_back(Server{.node = node});
      add_api_queries(server);
      add_watches(server);
      if (!server.is_remote()) add_component_queries(server);
    }
    for (const SystemNode& node : nodes_) {
      zones_[node.zone] += 1;
      if (cluster.nodes[node.id].has_agent()) {
        add_node_queries(node);
      } else if (node.has_role("master") && !servers_.front().is_remote()) {
        // No agent runs this query. It only makes the master unknown, so that it is not taken for healthy.
        add(new_query(node, system_ + "/readyz", {}, {}), [this, &node](const Answer& answer) {
          return make_samples(answer, node,
                              {{signals::kMasterUp, std::nullopt}, {signals::kMasterServes, std::nullopt}});
        });
      }
    }
  }

  void spare_own_apps() override {
    queries_own_apps_ = false;
    for (const AppSpec& app : apps_) {
      if (is_queried(app)) continue;
      leave_out("answers/" + app.name);
      leave_out("service/" + app.name);
    }
  }

  std::map<std::string, Bound> bounds() const override {
    if (versions_.empty()) return {};
    // During an upgrade the masters' settings differ, and any of them may lead.
    Bounds all;
    Timeouts timeouts = timeouts_of_objects();
    for (const Server& server : servers_) {
      if (!server.manager) continue;
      timeouts.manager = *server.manager;
      timeouts.scheduler = server.scheduler.value_or(server.manager->election);
      timeouts.manager_is_live = true;
      timeouts.scheduler_is_live = server.scheduler.has_value();
      merge_cautiously(all, bounds_from(timeouts, options_));
    }
    if (!all.empty()) return all;
    timeouts.manager = default_manager_settings(*versions_.rbegin());
    return bounds_from(timeouts, options_);
  }

  bool ready() const override {
    const auto has_settings = [](const Server& server) {
      return server.is_remote() || (server.manager && server.scheduler) || server.config_attempts >= kConfigAttempts;
    };
    const auto has_objects = [](const Server& server) {
      const ApiView& view = server.view;
      return view.is_fresh(view.nodes) && view.is_fresh(view.node_leases) &&
             std::ranges::all_of(view.namespaces, [&](const auto& space) { return view.is_fresh(space.second); });
    };
    return !versions_.empty() && std::ranges::all_of(servers_, has_settings) &&
           std::ranges::any_of(servers_, has_objects);
  }

  std::optional<NodeId> leader() const override { return holder_of(kManager); }
  std::optional<NodeId> scheduler_leader() const override { return holder_of(kScheduler); }

  std::vector<Member> members() const override {
    std::vector<Member> all;
    for (const auto& [name, node] : best_server().view.nodes.objects()) {
      const bool is_master = node.labels.contains(kControlPlaneLabel);
      all.push_back(members_.member(node.hosts, {is_master ? "master" : "agent"}));
      all.back().votes = is_master;
      ZoneLabels(options_, "label").read(node.labels, all.back());
    }
    return all;
  }

  // Adds only what the components themselves reported. Defaults are no facts, and it is etcd's members that vote.
  void add_facts(Facts& facts) const override {
    if (!std::ranges::all_of(servers_, [](const Server& server) { return server.manager && server.scheduler; })) return;
    add_bounds(facts);
    for (const Server& server : servers_) {
      for (const char* const name : {"kube-controller-manager", "kube-scheduler"})
        facts.schedulers.push_back({system_, name, server.node.name, server.node.id, true, {}, {}, {}, {}});
    }
  }

 private:
  zonequake::Query& poll(const SystemNode& node, std::string_view name, Nanos interval, Nanos timeout, Handler take) {
    return add(new_query(node, fmt::format("{}/{}", system_, name), interval, timeout), std::move(take));
  }

  void add_api_queries(Server& server) {
    const SystemNode& node = server.node;
    const auto get = [&](const char* name, const std::string& path, Nanos interval, Nanos timeout,
                         auto take) -> zonequake::Query& {
      auto& query = poll(node, name, interval, timeout, std::bind_front(take, this, std::ref(server)));
      query.mutable_http()->set_url(node.endpoint + path);
      return query;
    };
    const std::string leases = collection_path(kCoordination, "kube-system", "leases");
    get("version", "/version", kHealthInterval, kTimeout, &KubernetesAdapter::take_version);
    // It is slow because it waits for etcd, not because of its load, and a pause would delay the observed recovery.
    get("readyz", "/readyz", kHealthInterval, kTimeout, &KubernetesAdapter::take_readyz).set_backs_off(false);
    // Each result must be reported, because its samples also depend on the watches.
    get("state", leases + "/kube-controller-manager", kStateInterval, kTimeout, &KubernetesAdapter::take_state)
        .set_timed(true);
    get("scheduler-lease", leases + "/kube-scheduler", kHealthInterval, kTimeout,
        &KubernetesAdapter::take_scheduler_lease);
    zonequake::HttpQuery& update = *get("update", run_config_map_path(options_.text("namespace")), kUpdateInterval,
                                        kTimeout, &KubernetesAdapter::take_update)
                                        .mutable_http();
    update.set_method("PATCH");
    update.set_body(kSwapPatch);
    (*update.mutable_headers())["Content-Type"] = "application/json-patch+json";
  }

  void watch(Server& server, const std::string& name, const std::string& path, Handler take,
             const std::string& filter = "") {
    auto& stream = *poll(server.node, name, kHealthInterval, kListTimeout, std::move(take)).mutable_stream();
    stream.mutable_request()->set_url(fmt::format("{}{}?{}", server.node.endpoint, path, filter));
    stream.set_framing(zonequake::StreamQuery::LIST_AND_WATCH);
    stream.set_silence_ms(kWatchSilence.count());
    server.streams.push_back(name);
  }

  void add_watches(Server& server) {
    watch(server, "nodes", "/api/v1/nodes",
          filling(server.view.nodes, std::bind_front(&KubernetesAdapter::count_node, this, std::ref(server))));
    watch(server, "node-leases", collection_path(kCoordination, "kube-node-lease", "leases"),
          std::bind_front(&KubernetesAdapter::take_node_lease, this, std::ref(server)));
    std::map<std::string, AppViews> by_namespace;
    for (const AppSpec& app : apps_) {
      NamespaceView& space = server.view.namespaces[app.name_space];
      if (contains(kControllerKinds, app.owner.kind)) space.controllers[app.owner.kind];
      if (!app.leases.empty()) space.leases.emplace();
      AppView& view = server.view.apps[app.name];
      view.spec = app;
      view.space = &space;
      by_namespace[app.name_space].push_back(&view);
    }
    for (const auto& [name, apps] : by_namespace) watch_namespace(server, name, apps);
  }

  void watch_namespace(Server& server, const std::string& name, const AppViews& apps) {
    NamespaceView& space = server.view.namespaces.at(name);
    // The canaries' namespace also has an agent's pod for each node.
    const bool only_canaries = std::ranges::all_of(apps, [](const AppView* app) { return app->spec.is_canary(); });
    std::string ours = only_canaries ? fmt::format("labelSelector={}%3D{}", kCanaryLabel, kCanaryLabelValue) : "";
    if (apps.size() == 1 && apps.front()->spec.is_shared) ours = pods_query(apps.front()->spec);  // as in kube-system
    const auto follow = [&](const char* api_version, const std::string& resource, Handler take,
                            const std::string& filter = "") {
      watch(server, resource + "/" + name, collection_path(api_version, name, resource), std::move(take), filter);
    };
    follow("v1", "pods", std::bind_front(&KubernetesAdapter::take_pods, this, std::ref(server), name, apps), ours);
    follow("apps/v1", "replicasets", filling(space.replica_sets, counting(apps, &AppView::count_set)), ours);
    follow("discovery.k8s.io/v1", "endpointslices", filling(space.slices, counting(apps, &AppView::count_slice)));
    follow("v1", "services", filling(space.services));
    for (auto& [kind, controllers] : space.controllers) follow("apps/v1", lower_case(kind) + "s", filling(controllers));
    if (!space.leases) return;
    follow(kCoordination, "leases", [&space](const Answer& answer) {
      // The pods' clocks may differ from ours.
      space.leases->take(answer.observation,
                         [&](const LeaseState& lease, int) { space.renewed_at[lease.name] = answer.at; });
      return Samples();
    });
  }

  void add_component_queries(Server& server) {
    for (const ElectedComponent* const component : {&kManager, &kScheduler}) {
      const auto get = [&](const char* suffix, const char* path, Nanos interval, Nanos timeout,
                           auto take) -> zonequake::HttpQuery& {
        auto& query = poll(server.node, fmt::format("{}{}", component->name, suffix), interval, timeout,
                           std::bind_front(take, this, std::ref(server), std::cref(*component)));
        query.set_timed(true);
        query.mutable_http()->set_url(fmt::format("{}{}", component->url, path));
        query.mutable_http()->set_insecure(true);  // these components sign their own certificates
        return *query.mutable_http();
      };
      // Without credentials, a component answers without consulting an API server.
      auto& health = get("", "/healthz", kHealthInterval, kTimeout, &KubernetesAdapter::take_health);
      (*health.mutable_headers())["Authorization"] = "";
      get("-leads", "/metrics", kHealthInterval, kRoleTimeout, &KubernetesAdapter::take_belief)
          .set_look_for(fmt::format("leader_election_master_status{{name=\"kube-{}\"}} 1", component->name));
      get("-config", "/configz", kConfigInterval, kTimeout, &KubernetesAdapter::take_config);
    }
  }

  void add_node_queries(const SystemNode& node) {
    targets_[node.id];
    if (node.has_role("agent")) {
      add_query(node, "kubelet", kHealthInterval, kTimeout, &KubernetesAdapter::take_kubelet)
          .mutable_http()
          ->set_url(kKubeletHealth);
    }
    // One client in each zone keeps the load on the user's Service independent of the cluster's size.
    const bool is_client = node.has_role("agent") && clients_.emplace(node.zone, node.id).second;
    for (const AppSpec& app : apps_) {
      const auto poll_app = [&](const char* prefix, auto take) {
        auto& query = poll(node, prefix + app.name, kStateInterval, from_seconds(options_.seconds("pod_timeout_ms")),
                           std::bind_front(take, this, std::cref(node), app.name));
        query.mutable_instances();
        query.set_timed(true);
        query.set_backs_off(false);  // waiting for a dead pod puts no load on the node
      };
      poll_app("answers/", &KubernetesAdapter::take_answers);
      if (is_client) poll_app("service/", &KubernetesAdapter::take_service);
    }
  }

  // Unlike /readyz and /livez, this request does not wait for etcd, so it shows whether the process runs.
  Samples take_version(Server& server, const Answer& answer) {
    const auto text = json_string(parse_json(answer.observation.body()), {"gitVersion"});
    if (text && text->starts_with('v')) versions_.insert(text->substr(1));
    return make_samples(answer, server.node, {{signals::kMasterUp, answers(answer.observation)}},
                        process_series(server.node, listens(server.node, answer.observation)));
  }

  Samples take_readyz(Server& server, const Answer& answer) {
    return make_samples(answer, server.node, {{signals::kMasterServes, is_served(answer.observation)}});
  }

  Samples take_update(Server& server, const Answer& answer) {
    const std::optional<double> accepts = is_served(answer.observation);
    return make_samples(answer, server.node,
                        {{signals::kMasterAccepts, accepts}, {signals::kSchedulerAccepts, accepts}});
  }

  Samples take_kubelet(const Answer& answer, const SystemNode& node) {
    if (node.has_role("master")) return {};  // there, process.up is about the API server
    return series_.settle(answer, process_series(node, listens(node, answer.observation)));
  }

  Samples take_health(Server& server, const ElectedComponent& component, const Answer& answer) {
    if (&component != &kScheduler) return {};
    return make_samples(answer, server.node, {{signals::kSchedulerUp, answers(answer.observation)}});
  }

  Samples take_config(Server& server, const ElectedComponent& component, const Answer& answer) {
    if (&component == &kManager) {
      ++server.config_attempts;
      if (auto settings = read_answer(answer, parse_manager_settings)) server.manager = settings;
    } else if (auto settings = read_answer(answer, parse_scheduler_settings)) {
      server.scheduler = settings;
    }
    return {};
  }

  Samples take_belief(Server& server, const ElectedComponent& component, const Answer& answer) {
    ElectedRole role = role_in(answer.observation);
    ElectedRole& last_role = server.last_roles[component.name];
    const std::optional<NodeId> holder = holder_of(component);
    if (role != ElectedRole::kUnknown) {
      last_role = role;
    } else if (holder == server.node.id) {
      last_role = ElectedRole::kUnknown;  // it may have taken over
    } else if (holder.has_value() && last_role == ElectedRole::kStandby) {
      // An isolated component cannot check credentials, so it refuses its metrics. But a standby does not start to lead
      // while the lease names another node.
      role = ElectedRole::kStandby;
    }
    const std::optional<double> leads = value_if(role != ElectedRole::kUnknown, role == ElectedRole::kLeader);
    return series_.settle(answer, {{node_series(component.leads_signal, server.node, system_), leads}});
  }

  Samples take_scheduler_lease(Server& server, const Answer& answer) {
    return series_.settle(answer, lease_series(server, kScheduler, answer));
  }

  // Reports all that the server's watches have delivered, if this answer proves that it is up to date.
  Samples take_state(Server& server, const Answer& answer) {
    if (server.view.take_quorum_read(answer.observation)) {
      // An agent restarts a query whose definition changes.
      for (const std::string& name : server.streams) {
        auto& request = *change_query(server.node.id, name).mutable_stream()->mutable_request();
        (*request.mutable_headers())["Zonequake-List"] = std::to_string(++restarts_);
      }
    }
    SeriesValues values = lease_series(server, kManager, answer);
    for (auto& [name, app] : server.view.apps) {
      add_app_series(server, name, values);
      if (!app.spec.is_canary()) add_workload_series(server, app, answer.at, values);
      if (is_queried(app.spec) && server.view.is_fresh(app.space->pods)) update_targets(name, app);
    }
    Samples samples = series_.settle(answer, values);
    add_node_samples(server, {answer.at, Nanos{answer.observation.took_ns()}}, samples);
    return samples;
  }

  SeriesValues lease_series(Server& server, const ElectedComponent& component, const Answer& answer) {
    const std::string name = LeaseState::parse(parse_json(answer.observation.body())).holder;
    const SystemNode* const holder = server.holders[component.name] = node_of(name);
    SeriesValues values;
    for (const SystemNode& node : nodes_) {
      if (!node.has_role("master")) continue;
      values[member_series(component.lease_signal, node, server.node)] = value_if(holder != nullptr, holder == &node);
    }
    return values;
  }

  void count_node(Server& server, const NodeState& node, int sign) {
    const std::optional<NodeId> id = members_.member(node.hosts, {}).node;
    if (!id) return;
    server.listed[*id].erase(node.hosts.front());
    if (sign < 0) return;
    for (const std::string& host : node.hosts) members_.learn(host, *find_node(nodes_, *id));
    server.listed[*id][node.hosts.front()] = &node;
    registered_.insert(*id);
  }

  void add_node_samples(Server& server, ReadTime read, Samples& samples) const {
    const ReadTime previous = std::exchange(server.last_read, read);
    // After a late read, the reported values may be too old to be extended.
    const bool may_skip = nodes_.size() > kManyNodes && read.at - previous.at < 2 * kStateInterval;
    const bool known = server.view.is_fresh(server.view.nodes);
    // A cloud controller deletes the Node of a machine that is gone.
    const NodeState deleted{.hosts = {}, .labels = {}, .ready = "Unknown", .taint_effects = {}};
    for (const SystemNode& node : nodes_) {
      const bool was_listed = registered_.contains(node.id);
      if (!was_listed && !node.has_role("agent")) continue;  // a master without a kubelet
      const auto& listed = server.listed[node.id];
      const NodeState& state = listed.empty() ? deleted : *listed.rbegin()->second;
      const NodeValues now{value_if(known, state.ready == "True"),
                           value_if(known && was_listed, state.ready == "Unknown"),
                           value_if(known, state.taint_effects.contains("NoSchedule")),
                           value_if(known, state.taint_effects.contains("NoExecute"))};
      const auto [entry, is_new] = server.reported.try_emplace(node.id, now, previous.at);
      const auto& [before, reported_at] = entry->second;
      const bool goes_on = may_skip && !is_new && now == before;
      if (goes_on && read.at - reported_at < kRepeatInterval) continue;
      // With the last skipped read, the stored series is the same as if none had been skipped.
      if (!goes_on && reported_at < previous.at) add_values(server, node, before, previous, samples);
      add_values(server, node, now, read, samples);
      entry->second = {now, read.at};
    }
  }

  void add_values(const Server& server, const SystemNode& node, const NodeValues& values, ReadTime read,
                  Samples& samples) const {
    Labels labels = member_series("", node, server.node).second;
    samples.push_back({signals::kMemberState, labels, read.at, values.ready, read.took});
    samples.push_back({signals::kMemberUnreachable, labels, read.at, values.unreachable, read.took});
    labels["effect"] = "NoSchedule";
    samples.push_back({signals::kMemberTainted, labels, read.at, values.no_schedule, read.took});
    labels["effect"] = "NoExecute";
    samples.push_back({signals::kMemberTainted, std::move(labels), read.at, values.no_execute, read.took});
  }

  void add_app_series(const Server& server, const std::string& name, SeriesValues& values) const {
    const ApiView& view = server.view;
    const AppView& app = view.apps.at(name);
    const bool known = view.is_fresh(app.space->pods) && view.is_fresh(view.nodes);
    const SeriesId waiting = waiting_series(name, server.node);
    const auto instances = [&](const std::string& zone, const std::string& state) {
      return instance_series(name, zone, state, "scheduler", server.node);
    };
    const auto endpoints = [&](const std::string& zone) {
      Labels labels = waiting.second;
      labels["zone"] = zone;
      return SeriesId{signals::kAppEndpoints, labels};
    };
    for (const auto& [zone, size] : zones_) {
      for (const char* const state : {"running", "unready", "pending", "terminating"})
        values[instances(zone, state)] = zero_if(known);
      values[endpoints(zone)] = zero_if(known && view.is_fresh(app.space->slices));
    }
    values[waiting] = zero_if(known);
    values[{signals::kAppBlocked, waiting.second}] =
        value_if(view.is_fresh(app.space->replica_sets) && app.sets > 0, app.blocked_sets > 0);
    if (!known) return;
    values[waiting] = app.unschedulable;
    std::map<std::string, AppView::OnNode> by_zone;
    for (const auto& [host, pods] : app.nodes) {
      if (host.empty()) continue;  // not scheduled yet
      AppView::OnNode& sum = by_zone[zone_of(node_of(host))];
      for (const auto& [state, count] : pods.in_state) sum.in_state[state] += count;
      sum.ready_endpoints += pods.ready_endpoints;
    }
    for (const auto& [zone, sum] : by_zone) {
      for (const auto& [state, count] : sum.in_state) add_count(values, instances(zone, state), count);
      add_count(values, endpoints(zone), sum.ready_endpoints);
    }
  }

  void add_workload_series(const Server& server, AppView& app, MonoTime now, SeriesValues& values) const {
    const bool known = server.view.is_fresh(*app.space) && server.view.is_fresh(server.view.nodes);
    if (known && !app.live_at_first) app.live_at_first = app.live;
    Labels labels = waiting_series(app.spec.name, server.node).second;
    values[{signals::kAppDesired, labels}] = known || is_api_down() ? app.desired() : std::nullopt;
    // The series without a node has the pods on nodes that are not in the cluster file.
    values[{signals::kAppReady, labels}] = zero_if(known);
    if (!known) return;
    const auto& services = app.space->services.objects();
    for (auto& [host, pods] : app.nodes) {
      Labels there = labels;
      if (const SystemNode* const node = host.empty() ? nullptr : node_of(host)) {
        there["node"] = node->name;
        there["zone"] = node->zone;
      }
      add_count(values, {signals::kAppReady, there}, pods.in_state["running"]);
      add_count(values, {signals::kAppRestarts, there}, pods.restarts);
      add_count(values, {signals::kAppStarting, there}, pods.starting);
      for (const std::string& lease : app.spec.leases) {
        Labels of_lease = there;
        of_lease["lease"] = lease;
        add_count(values, {signals::kAppLease, of_lease}, !host.empty() && app.node_with_lease(lease, now) == host);
      }
      for (const auto& [service, count] : pods.ready_behind) {
        if (service.empty()) continue;
        there["service"] = service;
        const bool counts = services.contains(service) && !services.at(service).is_member_address;
        add_count(values, {signals::kAppReady, there}, counts ? count : 0);
      }
    }
  }

  // Waiting for the next take_state() would add to the observed time at which a new pod answers.
  Samples take_pods(Server& server, const std::string& name_space, const AppViews& apps, const Answer& answer) {
    Collection<PodState>& pods = server.view.namespaces.at(name_space).pods;
    const PodState* const pod = pods.take(answer.observation, counting(apps, &AppView::count_pod));
    if (!server.view.is_fresh(pods) || pod == nullptr) return {};
    for (AppView* const app : apps) {
      if (is_queried(app->spec) && app->nodes.contains(pod->node))
        update_targets_on(pod->node, app->nodes.at(pod->node), app->spec.name, *app);
    }
    return {};
  }

  bool is_queried(const AppSpec& app) const { return app.is_canary() || queries_own_apps_; }

  // Tells the agents about new pods, and about the app's Service.
  void update_targets(const std::string& name, AppView& app) {
    hidden_apps_.erase(name);
    for (auto& [host, pods] : app.nodes) update_targets_on(host, pods, name, app);
    const std::string url = app.service_url();
    if (url.empty() || !with_service_.insert(name).second) return;
    for (const auto& [zone, client] : clients_)
      change_query(client, "service/" + name).mutable_instances()->add_instances()->set_url(url);
  }

  void update_targets_on(const std::string& host, AppView::OnNode& pods, const std::string& name, const AppView& app) {
    const SystemNode* const node = node_of(host);
    const bool has_agent = node != nullptr && targets_.contains(node->id);
    if (!has_agent && pods.with_address > 0) hidden_apps_.insert(name);
    if (!has_agent) return;
    bool has_news = false;
    for (const std::string& pod : std::exchange(pods.changed, {}))
      has_news |= targets_.at(node->id).learn(name, app.space->pods.objects().at(pod));
    if (has_news) send_targets(node->id);
  }

  void send_targets(NodeId node) {
    for (const AppSpec& app : apps_) {
      if (is_queried(app))
        *change_query(node, "answers/" + app.name).mutable_instances() = targets_.at(node).query(app.name);
    }
  }

  // While no API server works, no object can change.
  bool is_api_down() const {
    return std::ranges::all_of(servers_, [](const Server& server) {
      return !server.is_remote() && server.view.quorum == ApiView::Quorum::kLost;
    });
  }

  // Returns whether the agents know all pods of the app.
  bool queries_all_pods(const std::string& app) const {
    const auto lists_pods = [&](const Server& server) {
      return server.view.is_fresh(server.view.apps.at(app).space->pods);
    };
    return !hidden_apps_.contains(app) && (std::ranges::any_of(servers_, lists_pods) || is_api_down());
  }

  // Returns the app's pods on the node that have no port to query, each with whether it runs by its status. That is
  // unknown unless the kubelet can report it.
  std::map<std::string, std::optional<double>> unqueried_pods(const SystemNode& node, const std::string& name) const {
    const Server& server = best_server();
    const AppView& app = server.view.apps.at(name);
    std::map<std::string, std::optional<double>> pods;
    if (!server.listed.contains(node.id)) return pods;
    for (const auto& [host, state] : server.listed.at(node.id)) {
      if (!app.nodes.contains(host)) continue;
      const bool known = server.view.is_fresh(app.space->pods) && state->ready != "Unknown";
      for (const auto& [pod, runs] : app.nodes.at(host).unqueried) pods[pod] = value_if(known, runs);
    }
    return pods;
  }

  Samples take_answers(const SystemNode& node, const std::string& app, const Answer& answer) {
    const nlohmann::json statuses = parse_json(answer.observation.body());
    const auto series = [&](const std::string& pod) {
      return SeriesId{signals::kAppAnswers,
                      {{"app", app}, {"instance", pod}, {"node", node.name}, {"zone", node.zone}}};
    };
    // The series without an instance stands for the pods that are not queried, as that of a canary does.
    SeriesValues values{{series(""), zero_if(statuses.is_object() && queries_all_pods(app))}};
    std::optional<double>& running = values[instance_series(app, node.zone, "running", "node", node)];
    if (!statuses.is_object()) return series_.settle(answer, values);
    const std::map<std::string, bool> pods = targets_.at(node.id).read(app, statuses);
    if (queries_all_pods(app)) running = static_cast<double>(pods.size());
    for (const auto& [pod, is_healthy] : pods) {
      if (is_healthy) values[series(pod)] = 1;
    }
    for (const auto& [pod, runs] : unqueried_pods(node, app)) {
      SeriesId id = series(pod);
      id.second["source"] = "scheduler";
      values[id] = runs;
      running = running && runs ? std::optional(*running + *runs) : std::nullopt;
    }
    const auto is_gone = [&](const std::string& pod) {
      return !pods.contains(pod) && std::ranges::none_of(servers_, [&](const Server& server) {
        return server.view.apps.at(app).space->pods.objects().contains(pod);
      });
    };
    if (targets_.at(node.id).forget(app, is_gone)) send_targets(node.id);
    return series_.settle(answer, values, Unnamed::kGone);
  }

  Samples take_service(const SystemNode& node, const std::string& app, const Answer& answer) {
    const nlohmann::json statuses = parse_json(answer.observation.body());
    const SeriesId id{signals::kAppReachable, {{"app", app}, {"node", node.name}, {"zone", node.zone}}};
    return series_.settle(answer,
                          {{id, value_if(statuses.is_object() && with_service_.contains(app), !statuses.empty())}});
  }

  // A kubelet that renews its lease reaches the control plane. A managed one is on no node, but it connects all
  // nodes that reach it.
  Samples take_node_lease(Server& server, const Answer& answer) {
    const LeaseState* const renewed = server.view.node_leases.take(answer.observation);
    const SystemNode* const node = renewed == nullptr ? nullptr : node_of(renewed->holder);
    if (node == nullptr) return {};
    if (!server.is_remote()) {
      note_contact({node->id, server.node.id, answer.at, answer.at});
      return {};
    }
    for (const auto& [zone, other] : last_renewals_) note_contact({node->id, other.first, other.second, answer.at});
    last_renewals_[node->zone] = {node->id, answer.at};
    return {};
  }

  const SystemNode* node_of(const std::string& host) const {
    const SystemNode* const known = members_.of(host);
    return known != nullptr ? known : members_.find(host);
  }

  std::optional<NodeId> holder_of(const ElectedComponent& component) const {
    std::map<NodeId, NodeId> beliefs;
    for (const Server& server : servers_) {
      const auto holder = server.holders.find(component.name);
      if (holder != server.holders.end() && holder->second != nullptr) beliefs[server.node.id] = holder->second->id;
    }
    return leader_of_most(beliefs, beliefs.size());  // each of these reads had etcd's quorum
  }

  const Server& best_server() const {
    return *std::ranges::max_element(servers_, {},
                                     [](const Server& server) { return server.view.is_fresh(server.view.nodes); });
  }

  Timeouts timeouts_of_objects() const {
    Timeouts timeouts;
    std::optional<double> node_lease;
    for (const Server& server : servers_) {
      for (const auto& [name, lease] : server.view.node_leases.objects())
        node_lease = std::max(node_lease, {lease.duration_s});
      for (const auto& [name, app] : server.view.apps) {
        for (const auto& [pod_name, pod] : app.space->pods.objects()) {
          if (app.spec.is_shared || !app.owns(pod.owner, pod.labels)) continue;
          timeouts.toleration = std::max(timeouts.toleration, pod.toleration_s);
          timeouts.stop_grace = std::max(timeouts.stop_grace, {pod.stop_grace_s});
        }
      }
    }
    if (node_lease) timeouts.node_lease_duration = *node_lease;
    for (const auto& [zone, size] : zones_) timeouts.largest_zone = std::max(timeouts.largest_zone, size);
    return timeouts;
  }

  const Options options_;
  bool queries_own_apps_ = true;
  unsigned restarts_ = 0;  // of streams
  MemberNodes members_;
  std::vector<AppSpec> apps_;
  std::deque<Server> servers_;                                        // the queries' handlers refer to its elements
  std::map<std::string, double> zones_;                               // the number of nodes in each
  std::set<NodeId> registered_;                                       // nodes that have or had a Node object
  std::map<NodeId, PodTargets> targets_;                              // for each node with an agent
  std::map<std::string, NodeId> clients_;                             // by zone: the node that connects to Services
  std::set<std::string> with_service_;                                // apps whose Service has been found
  std::set<std::string> hidden_apps_;                                 // apps with a pod that no agent can query
  std::map<std::string, std::pair<NodeId, MonoTime>> last_renewals_;  // by zone
};

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& options) {
  for (const AppSpec& app : cluster.apps) {
    if (app.system == system.name) ZQ_RETURN_IF_ERROR(canary_objects(app, {}, ""));
  }
  SystemSpec masters = system;
  if (masters.endpoint.empty()) masters.endpoint = kMasterEndpoint;
  ZQ_TRY(std::vector<SystemNode> servers, nodes_with_endpoints(cluster, masters));
  std::erase_if(
      servers, [&](const SystemNode& node) { return !node.has_role("master") || !cluster.nodes[node.id].has_agent(); });
  for (SystemNode& server : servers) {
    ZQ_TRY(const HttpEndpoint endpoint, parse_http_endpoint(masters, server.endpoint));
    server.endpoint = endpoint.base;
  }
  // Without an endpoint the URLs are relative, and Access completes them with the kubeconfig's server.
  if (servers.empty())
    servers.push_back({.id = kController, .name = "api", .zone = "", .roles = {}, .addresses = {}, .endpoint = ""});
  return std::make_unique<KubernetesAdapter>(cluster, system, options, servers);
}

constexpr std::array kOptions = join(
    std::array{
        Option{"namespace", Option::Type::kText, kOwnNamespace,
               "the namespace of zonequake's Helm release, and of the ConfigMap that each run updates"},
        Option{"canary_image", Option::Type::kText, "",
               "an image with zonequake-load on its PATH; default: that of the agents' DaemonSet"},
        Option{"client_labels", Option::Type::kText, "",
               "runs the clients as pods with these labels, like \"a=b,c=d\""},
        Option{"client_account", Option::Type::kText, "", "runs the clients as pods of this service account"},
        Option{"grace_period_ms", Option::Type::kMilliseconds, "",
               "the node monitor grace period of a managed control plane; default: that of its version"},
        Option{"eviction_interval_ms", Option::Type::kMilliseconds, "",
               "1 / --node-eviction-rate, as for grace_period_ms"},
        Option{"lease_duration_ms", Option::Type::kMilliseconds, "", "--leader-elect-lease-duration, likewise"},
        Option{"renew_deadline_ms", Option::Type::kMilliseconds, "", "--leader-elect-renew-deadline, likewise"},
        Option{"retry_period_ms", Option::Type::kMilliseconds, "", "--leader-elect-retry-period, likewise"},
        Option{"monitor_period_ms", Option::Type::kMilliseconds, "", "--node-monitor-period, likewise"},
        Option{"api_qps", Option::Type::kNumber, "", "--kube-api-qps, likewise"},
        Option{"pod_timeout_ms", Option::Type::kMilliseconds, "1000",
               "a pod or Service that responds more slowly counts as not answering"},
        Option{"zone_label", Option::Type::kText, "topology.kubernetes.io/zone", "the label that names a node's zone"},
        Option{"region_label", Option::Type::kText, "topology.kubernetes.io/region",
               "the label that names a node's region"},
    },
    kZoneNameOptions);

constexpr std::array kPorts{PeerPort{"master", 6443}, PeerPort{"agent", 10250}};
constexpr std::array<std::string_view, 4> kLivenessQueries{"version", kManager.name, kScheduler.name, "kubelet"};
constexpr std::array<const char*, 1> kVotingRoles{"master"};
constexpr WorkloadTraits kWorkloadTraits{
    .has_api = true,
    .hosts_agents = true,
    .routes_requests = true,
    .voting_roles = kVotingRoles,
    .repairs_nodes_after = std::chrono::minutes(5)};  // as in AKS, and in the health checks of Cluster API

}  // namespace

extern const SystemKind kKind{
    .name = "kubernetes",
    .software = "Kubernetes 1.29 to 1.34",
    .traits = {.scheduler = true,
               .masters = true,
               .voters = Voters::kMasters,
               .pods = true,
               .components = kubernetes::kComponents,
               .workloads = &kWorkloadTraits},
    .endpoint = "the API server on each master; default: \"https://{ip}:6443\"",
    .notes =
        "Nodes with the role master run the control plane, those with the role agent run apps. If no "
        "master has an agent, the controller queries the kubeconfig's server",
    .options = kOptions,
    .ports = kPorts,
    .all_answer_endpoint = false,
    .liveness_queries = kLivenessQueries,
    .make_adapter = make_adapter,
};

}  // namespace zq::kubernetes
