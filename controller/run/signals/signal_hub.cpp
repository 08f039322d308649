#include "controller/run/signals/signal_hub.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/run/signals/names.h"
#include "controller/systems/common/bulk_clients.h"
#include "controller/systems/common/canary.h"
#include "controller/systems/member_roles.h"
#include "experiments/format/experiment/client_nodes.h"
#include "experiments/format/expression/leader_name.h"
#include "results/store/redact.h"

namespace zq {

SystemSpec with_dir(SystemSpec spec, const Site* testbed) {
  const std::string dir = testbed == nullptr ? "" : testbed->node_dir("{name}");
  spec.endpoint = expand_template(spec.endpoint, {{"dir", dir}}, TemplatePass::kPartial);
  std::string& kubeconfig = spec.access.kubeconfig;
  if (testbed != nullptr) kubeconfig = expand_template(kubeconfig, {{"cluster_data", testbed->cluster_data()}});
  return spec;
}

namespace {

constexpr std::size_t kTroublesShown = 3;
constexpr Nanos kMostLagForLeader = std::chrono::seconds(2);

Answer not_queried(NodeId node, const std::string& query, MonoTime now) {
  Answer answer{.node = node, .query = query, .at = now, .observation = {}};
  answer.observation.set_query(query);
  answer.observation.set_outcome(zonequake::Observation::FAILED);
  answer.observation.set_error("not queried yet");
  return answer;
}

// Adds a point at the start of each request that was not served, so that the previous success does not cover the wait
// for its failure. `points` are the interned `samples`.
std::vector<SeriesPoint> with_failure_starts(const std::vector<Sample>& samples, const std::vector<SeriesPoint>& points,
                                             const FaultOutlook& faults) {
  std::vector<SeriesPoint> all;
  all.reserve(points.size());
  for (std::size_t i = 0; i < points.size(); ++i) {
    const SeriesPoint& point = points[i];
    if (point.value == 0 && point.took > Nanos{} && signals::is_request_result(samples[i].signal))
      all.push_back({point.series, faults.failing_since(point.at - point.took, point.at), point.value, Nanos{}});
    all.push_back(point);
  }
  return all;
}

bool needs_answers_of_apps(const Experiment& experiment, std::vector<Expression> conditions) {
  for (const Expression* const own : experiment.conditions()) conditions.push_back(*own);
  for (const Expression& condition : conditions) {
    for (const std::string& signal : condition.signals()) {
      if (signal == signals::kAppAnswers || signal == signals::kAppReachable || signal == signals::kAppInstances)
        return true;
    }
  }
  return false;
}

// Gives each scheduler's adapter those of the systems that may run its apps. `systems` are in the cluster's order.
void introduce_hosts(const Cluster& cluster, const auto& systems) {
  for (std::size_t i = 0; i < systems.size(); ++i) {
    const auto kind = require_kind(cluster.systems[i].kind);
    for (std::size_t host = 0; kind && host < systems.size(); ++host) {
      if (cluster.systems[host].kind == (*kind)->apps_run_on) systems[i].adapter->run_apps_on(systems[host].adapter);
    }
  }
}

}  // namespace

SignalHub::SignalHub(const Cluster& cluster, const Experiment& experiment)
    : cluster_(cluster), liveness_(experiment), series_(experiment) {}

Result<std::unique_ptr<SignalHub>> SignalHub::make(const Cluster& cluster, const Experiment& experiment,
                                                   const std::string& run, const Hosting& hosting,
                                                   std::uint16_t probe_port, const MakeAdapter& adapter_for,
                                                   bool may_write, const std::vector<Expression>& guards) {
  std::unique_ptr<SignalHub> hub(new SignalHub(cluster, experiment));
  const MutexLock lock(hub->mutex_);
  for (const SystemSpec& spec : cluster.systems) {
    if (spec.is_in_pods() && spec.members.empty())
      return fail(ErrorCode::kUnavailable, "cannot observe system '{}': its pods were not found; deploy them first",
                  spec.name);
    ZQ_TRY(std::shared_ptr<Adapter> adapter, adapter_for(cluster, with_dir(spec, hosting.site)));
    if (!may_write) adapter->stop_writing();
    if (!needs_answers_of_apps(experiment, guards)) adapter->spare_own_apps();
    ZQ_TRY(Access access, resolve_access(cluster, with_dir(spec, hosting.site), hosting));
    const Status login = access.log_in_agents(cluster, spec);
    hub->start_source(hub->add_source({adapter, access, user_of(spec), "the endpoint of system '" + spec.name + "'"}));
    hub->liveness_.follow(spec, adapter->queries());
    hub->systems_.push_back({spec.name, user_of(spec), std::move(adapter), access, login});
  }
  introduce_hosts(cluster, hub->systems_);
  for (const AppSpec& app : cluster.apps) {
    if (!app.name_space.empty() || !app.is_canary()) continue;  // the systems' adapters observe these
    hub->start_source(hub->add_source({make_canary_adapter(cluster, app)}));
  }
  for (const ServiceSpec& service : cluster.services) {
    ZQ_TRY(const Access access, resolve_access(service));
    const auto producer = std::make_shared<ServiceClients>(cluster, service, may_write ? &hub->clients_ : nullptr,
                                                           experiment.verify.zone_rules);
    hub->services_.push_back(producer);
    const std::string use = "the target of service '" + service.name + "'";
    Source& source = hub->add_source({producer, access, user_of(service), use, service.name});
    if (!may_write && service.may_act()) continue;
    hub->start_source(source);
  }
  for (const SignalSpec& signal : cluster.signals) {
    ZQ_TRY(const Access access, resolve_access(signal));
    hub->own_.push_back(std::make_shared<OwnSignal>(cluster, signal));
    const std::string use = signal.prometheus.empty() ? "the target of check '" + signal.name + "'" : "";
    Source& source = hub->add_source({hub->own_.back(), access, user_of(signal), use, signal.name});
    if (may_write || !signal.may_write()) hub->start_source(source);
  }
  if (has_bulk(experiment)) {
    ZQ_TRY(std::vector<BulkFlow> flows, bulk_flows(cluster, experiment));
    hub->start_source(hub->add_source({std::make_shared<BulkTraffic>(cluster, std::move(flows), run, probe_port)}));
  }
  for (const ExperimentClient& client : experiment.clients) {
    if (client.kind == LoadKind::kBulk) continue;
    ZQ_TRY(const SystemSpec* spec, find_system_by(cluster, client.system));
    const SystemSpec system = with_dir(*spec, hosting.site);
    const System& target = hub->systems_[static_cast<std::size_t>(spec - cluster.systems.data())];
    if (client.kind == LoadKind::kLaunches) {
      ZQ_TRY(const NodeSet from, client_nodes(cluster, experiment, client.from, "from"));
      ZQ_TRY(const SystemKind* kind, require_kind(system.kind));
      ZQ_TRY(auto launches, kind->make_launches(cluster, system, from, client.every));
      hub->start_source(hub->add_source({std::move(launches), target.access, target.user}));
      continue;
    }
    ZQ_TRY(std::shared_ptr<WriteClients> writer, make_write_clients(cluster, system, run, client));
    hub->writes_.push_back({*writer, hub->add_source({writer, target.access, target.user}), *target.adapter});
  }
  hub->publish_locked();
  return hub;
}

Result<std::unique_ptr<SignalHub>> make_read_only_hub(const Cluster& cluster, const Hosting& hosting) {
  return SignalHub::make(cluster, Experiment{}, "", hosting, 0, make_adapter, /*may_write=*/false);
}

void SignalHub::start_source(Source& source) {
  source.is_started = true;
  source.access_revision = source.access.revision();
  for (const NodeQuery& query : runnable(source.producer->queries(), source)) {
    queries_[{query.node, query.query.id()}] = {.source = &source,
                                                .stale_after = query.stale_after(),
                                                .newest = {},
                                                .latency = latency_labels(cluster_, query),
                                                .is_stream = query.query.has_stream()};
  }
}

std::vector<NodeQuery> SignalHub::runnable(std::vector<NodeQuery> queries, const Source& source) const {
  if (!source.is_started) return {};
  std::erase_if(queries, [&](const NodeQuery& query) { return query.node != kController && !is_made_by_agent(query); });
  for (NodeQuery& query : queries) source.access.attach(query.query);
  return queries;
}

std::vector<zonequake::QuerySet> SignalHub::query_sets(const zonequake::RunRef& run) const {
  const MutexLock lock(mutex_);
  std::vector<zonequake::QuerySet> sets(cluster_.nodes.size());
  for (zonequake::QuerySet& set : sets) *set.mutable_run() = run;
  for (const Source& source : sources_) {
    for (NodeQuery& query : runnable(source.producer->queries(), source)) {
      if (query.node != kController) *sets[query.node].add_queries() = std::move(query.query);
    }
  }
  for (std::size_t node = 0; node < pinned_.size(); ++node)
    *sets[node].mutable_names() = {pinned_[node].begin(), pinned_[node].end()};
  return sets;
}

bool SignalHub::is_made_by_agent(const NodeQuery& query) const {
  return query.node != kController && cluster_.nodes[query.node].has_agent();
}

std::vector<zonequake::Query> SignalHub::own_queries() const {
  const MutexLock lock(mutex_);
  std::vector<zonequake::Query> queries;
  for (const Source& source : sources_) {
    for (NodeQuery& query : runnable(source.producer->queries(), source)) {
      if (query.node == kController) queries.push_back(std::move(query.query));
    }
  }
  return queries;
}

std::vector<std::set<SignalHub::UsedName>> SignalHub::used_names() const {
  const MutexLock lock(mutex_);
  std::vector<std::set<UsedName>> names(cluster_.nodes.size());
  for (const Source& source : sources_) {
    if (source.user.empty()) continue;
    for (const NodeQuery& query : source.producer->queries()) {
      if (!is_made_by_agent(query)) continue;
      for (const std::string& name : names_used(query)) names[query.node].insert({name, source.user});
    }
  }
  return names;
}

void SignalHub::seed(MonoTime now) {
  const MutexLock lock(mutex_);
  for (auto& [key, state] : queries_) answer_locked(state, not_queried(key.first, key.second, now));
  // Without these series, "all members serve" would hold while such a member is down.
  for (const System& system : systems_) {
    for (const NodeQuery& query : system.adapter->queries()) {
      if (query.node == kController || is_made_by_agent(query)) continue;
      add(system.adapter->interpret(not_queried(query.node, query.query.id(), now)), query.stale_after());
    }
  }
  publish_locked();
}

void SignalHub::start_clients(MonoTime now) {
  const MutexLock lock(mutex_);
  for (const auto& [writers, source, system] : writes_) {
    const std::vector<Member> listed = system.members();
    for (const NodeQuery& query : writers.queries()) {
      if (!takes_clients(cluster_, query.node, listed)) writers.leave_out(query.node);
    }
    start_source(source);
    for (const NodeQuery& query : writers.queries())
      answer_locked(queries_.at({query.node, query.query.id()}), not_queried(query.node, query.query.id(), now));
    publish_queries(runnable(writers.queries(), source));
  }
  publish_locked();
}

void SignalHub::expect_faults(FaultOutlook faults, std::vector<ServiceStage> stages,
                              std::vector<PlannedService> services) {
  queue_.post([this, expected = std::move(faults), planned = std::move(stages), judged = std::move(services)]()
                  ZQ_REQUIRES(mutex_) {
                    faults_ = expected;
                    for (const auto& signal : own_) signal->expect_faults(expected);
                    for (const auto& service : services_) {
                      const auto own = std::ranges::find(judged, service->name(), &PlannedService::name);
                      service->expect_stages(planned, own == judged.end() ? Nanos{} : own->objective.recover_within);
                    }
                  });
}

void SignalHub::read_back(ReadBackScope scope) {
  queue_.post([this, scope]() ZQ_REQUIRES(mutex_) {
    for (const Writes& writes : writes_) writes.writers.read_back(scope);
  });
}

void SignalHub::publish_locked() {
  Summary summary;
  summary.dropped_observations = dropped_;
  std::vector<Operation> operations;
  for (const auto& [name, user, adapter, access, login] : systems_) {
    summary.leaders[name] = adapter->leader();
    summary.scheduler_leaders[name] = adapter->scheduler_leader();
  }
  for (Source& source : sources_) {
    if (!source.is_started) continue;
    std::ranges::move(source.producer->problems(), std::back_inserter(summary.problems));
    std::vector<NodeQuery> changed = source.producer->take_changed_queries();
    const std::uint64_t revision = source.access.revision();
    if (std::exchange(source.access_revision, revision) != revision) changed = source.producer->queries();
    publish_queries(runnable(std::move(changed), source));
  }
  for (const auto& [writers, source, system] : writes_) {
    if (!source.is_started) continue;
    for (Operation& operation : writers.take_operations()) {
      if (!operation.error.empty()) operation.error = redact_line(operation.error);
      operations.push_back(std::move(operation));
    }
    summary.clients_complete = summary.clients_complete && writers.complete();
    summary.unfinished_read_backs.merge(writers.unfinished_read_backs());
    summary.keys_left.merge(writers.keys_left());
  }
  clients_.add(std::move(operations));
  const MutexLock lock(published_mutex_);
  summary_ = std::move(summary);
}

void SignalHub::publish_queries(std::vector<NodeQuery> queries) {
  const MutexLock lock(published_mutex_);
  std::ranges::move(queries, std::back_inserter(changed_queries_));
}

std::vector<NodeQuery> SignalHub::take_changed_queries() {
  const MutexLock lock(published_mutex_);
  return std::exchange(changed_queries_, {});
}

Result<NodeId> SignalHub::leader(const std::string& system) const {
  ZQ_TRY(const SystemSpec* spec, find_system_by(cluster_, system));
  if (const Nanos lag = queue_.lag(); lag > kMostLagForLeader) {
    return fail(
        ErrorCode::kUnavailable,
        "cannot determine the leader of {}: the controller is {} behind the agents' observations; give it more CPU",
        system, format_duration(lag));
  }
  const MutexLock lock(published_mutex_);
  const auto& leaders = system == kSchedulerLeader ? summary_.scheduler_leaders : summary_.leaders;
  if (const std::optional<NodeId> node = leaders.at(spec->name)) return *node;
  return fail(ErrorCode::kUnavailable, "{} has no leader that a majority agrees on", system);
}

void SignalHub::on_batch(NodeId node, const zonequake::ObservationBatch& batch, Nanos offset, Nanos uncertainty) {
  queue_.post(std::bind_front(&SignalHub::batch_locked, this, node, batch, offset, uncertainty),
              sizeof batch + batch.ByteSizeLong());
}

void SignalHub::batch_locked(NodeId node, const zonequake::ObservationBatch& batch, Nanos offset, Nanos uncertainty) {
  liveness_.take_batch(node, batch, offset);
  dropped_ += batch.dropped();
  for (const zonequake::Observation& observation : batch.observations()) {
    const auto found = queries_.find({node, observation.query()});
    if (found == queries_.end()) continue;
    answer_locked(found->second, {.node = node,
                                  .query = observation.query(),
                                  .at = mono_from_ns(observation.at_mono_ns()) - offset,
                                  .observation = observation,
                                  .clock_uncertainty = uncertainty});
  }
  for (const zonequake::Confirmation& confirmation : batch.confirmations()) {
    const auto found = queries_.find({node, confirmation.query()});
    if (found == queries_.end()) continue;
    confirm_locked(found->second, confirmation, offset);
  }
  const MutexLock lock(published_mutex_);
  for (zonequake::PathsReply counts : batch.paths()) {
    counts.set_at_mono_ns(counts.at_mono_ns() - offset.count());
    kept_paths_[node].push_back(std::move(counts));
  }
  if (batch.caught_up()) caught_up_.insert(node);
}

void SignalHub::confirm_locked(QueryState& state, const zonequake::Confirmation& confirmation, Nanos offset) {
  const MonoTime last = mono_from_ns(confirmation.at_mono_ns()) - offset;
  if (state.has_latency) state.newest.back().value = latency_ms(Nanos{confirmation.took_ns()});
  const bool is_span = confirmation.since_mono_ns() != 0;
  MonoTime at = is_span ? mono_from_ns(confirmation.since_mono_ns()) - offset : last;
  while (true) {
    for (SeriesPoint& point : state.newest) {
      point.at = at;
      point.took = Nanos{confirmation.took_ns()};
    }
    series_.add(state.newest);
    if (at >= last) return;
    at = std::min(last, at + state.stale_after);  // repeat samples before they expire
  }
}

std::optional<SignalHub::KeptPaths> SignalHub::take_kept_paths(const std::set<NodeId>& nodes) {
  const MutexLock lock(published_mutex_);
  if (!std::ranges::includes(caught_up_, nodes)) return std::nullopt;
  return std::exchange(kept_paths_, {});
}

void SignalHub::answer_locked(QueryState& state, const Answer& answer) {
  const Source& source = *state.source;
  std::vector<Sample> samples = source.producer->interpret(answer);
  if (!source.name.empty()) {  // the reason is published before the sample, which may abort the run
    const MutexLock lock(published_mutex_);
    own_troubles_[{source.name, answer.node}] = source.producer->trouble(answer.node);
  }
  const MonoTime began = answer.at - Nanos{state.is_stream ? 0 : answer.observation.took_ns()};
  for (Sample& sample : samples) sample.took = std::max(sample.at - began, sample.took);
  const std::string earlier = std::exchange(state.trouble, trouble_in(answer.observation));
  state.addresses.insert(answer.observation.addresses().begin(), answer.observation.addresses().end());
  const Nanos took{answer.observation.took_ns()};
  state.has_latency = state.latency && took > Nanos{0};
  if (state.has_latency) samples.push_back({signals::kProbeLatency, *state.latency, answer.at, latency_ms(took)});
  state.newest = series_.intern(samples, state.stale_after);
  if (!earlier.empty() || !state.trouble.empty()) series_.set_error(state.newest, state.trouble);
  series_.add(with_failure_starts(samples, state.newest, faults_));
}

std::vector<SeriesPoint> SignalHub::add(const std::vector<Sample>& samples, Nanos stale_after) {
  liveness_.take_paths(samples);
  std::vector<SeriesPoint> points = series_.intern(samples, stale_after);
  series_.add(points);
  return points;
}

std::vector<std::string> SignalHub::not_ready(const std::string& except) const {
  const MutexLock lock(mutex_);
  std::vector<std::string> found;
  for (const System& system : systems_) {
    if (system.name == except || system.adapter->ready()) continue;
    const auto silent = std::ranges::find_if(queries_, [&](const auto& query) {
      return query.second.source->user == system.user && !query.second.trouble.empty();
    });
    found.push_back(silent == queries_.end()
                        ? system.user
                        : fmt::format("{} ({}: {})", system.user,
                                      silent->first.first == kController ? "the controller"
                                                                         : cluster_.nodes[silent->first.first].name,
                                      shorten(redact_line(silent->second.trouble))));
  }
  return found;
}

std::vector<SignalHub::Target> SignalHub::targets() const {
  const MutexLock lock(mutex_);
  std::vector<Target> all;
  for (const Source& source : sources_) {
    if (source.use.empty()) continue;
    std::vector<NodeQuery> queries = source.producer->queries();
    if (source.name.empty()) {  // completes a system's relative URLs; the user's commands would get their secrets
      for (NodeQuery& query : queries) source.access.attach(query.query);
    }
    const std::size_t first = all.size();
    add_targets(queries, pinned_, source.use, all);
    for (const auto& [key, state] : queries_) {
      if (state.source != &source) continue;
      for (const std::string& address : state.addresses) all.push_back({key.first, address, source.use});
    }
    if (!contains(names_of(cluster_.services), source.name)) continue;
    for (Target& target : std::span(all).subspan(first)) target.service = source.name;
  }
  return all;
}

std::string SignalHub::own_troubles(const Expression& condition, const JudgeContext& context,
                                    std::span<const Series> series) const {
  const auto requested = used_own_signals(condition, context, series);
  const MutexLock lock(published_mutex_);
  std::vector<std::string> troubles;
  for (const auto& [key, trouble] : own_troubles_) {
    const auto& [name, node] = key;
    if (trouble.empty() || !requested.contains({name, node == kController ? "" : cluster_.nodes[node].name})) continue;
    // The others are only counted.
    troubles.push_back(troubles.size() <= kTroublesShown ? redact_line(trouble) : "");
  }
  if (troubles.empty()) return "";
  return fmt::format(" ({})", join_first(std::move(troubles), kTroublesShown));
}

std::vector<std::pair<std::string, std::string>> SignalHub::own_signals(
    std::map<NodeId, std::string> (OwnSignal::*which)() const) const {
  const MutexLock lock(mutex_);
  std::vector<std::pair<std::string, std::string>> all;
  for (const auto& signal : own_) {
    for (const auto& [node, why] : (signal.get()->*which)()) {
      all.emplace_back(node == kController ? "" : cluster_.nodes[node].name, redact_line(why));
    }
  }
  return all;
}

SignalHub::Summary SignalHub::summary() const {
  MutexLock lock(published_mutex_);
  Summary summary = summary_;
  lock.unlock();
  std::vector<ObserverProblem>& all = summary.problems;
  if (queue_.has_overflowed()) {
    all.push_back(
        {"cannot process the agents' observations: they arrive too fast; give the controller more CPU, or observe "
         "fewer apps and signals",
         true});
  }
  for (ObserverProblem& problem : all) problem.text = redact_line(problem.text);
  std::ranges::stable_partition(all, &ObserverProblem::is_final);
  return summary;
}

}  // namespace zq
