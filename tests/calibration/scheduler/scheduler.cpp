#include "tests/calibration/scheduler/scheduler.h"

#include <algorithm>
#include <boost/uuid/random_generator.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <utility>

#include "controller/systems/common/json.h"

namespace zq::scheduler {

using nlohmann::json;

namespace {

constexpr int kReviveRepetitions = 3;  // --revive_offers_repetitions
// Marathon holds the lock until it has stored the new instances, which took up to 1.8 s in the recordings. The upper
// end makes the defect certain if the agents of a zone are marked within one ping interval of 1 s.
constexpr Nanos kScaleLock = std::chrono::seconds(2);

std::string new_uuid() { return to_string(boost::uuids::random_generator()()); }

// An instant in Marathon's form, later than `previous` even within its millisecond.
std::string next_version(std::int64_t wall_ns, const std::string& previous) {
  constexpr std::int64_t kMillisecond = 1'000'000;
  std::string version = format_wall(wall_ns);
  while (version <= previous) version = format_wall(wall_ns += kMillisecond);
  return version;
}

}  // namespace

Scheduler::Scheduler(Settings settings, Defects defects, Outlet& outlet, std::function<Now()> now)
    : settings_(settings), defects_(std::move(defects)), outlet_(outlet), now_(std::move(now)) {}

Status Scheduler::load(const Nodes& nodes) {
  ZQ_TRY(state_, parse_nodes(nodes));
  stored_ = nodes;
  const MonoTime now = now_().mono;
  next_reconciliation_ = now + settings_.reconciliation_initial_delay;
  next_scaling_ = now + settings_.scale_apps_initial_delay;
  next_expunge_ = now + settings_.expunge_initial_delay;
  for (const auto& [id, instance] : state_.instances) {
    if (instance.waits()) launches_[instance.app_id].queued_since = wall_ns();
    if (instance.decommissioned) kills_[instance.task_id()] = {instance.agent_id, now};
  }
  revives_left_ = kReviveRepetitions;
  return {};
}

Status Scheduler::commit() {
  Nodes nodes = to_nodes(state_);
  if (const auto steps = changes(stored_, nodes); !steps.empty()) {
    ZQ_RETURN_IF_ERROR(outlet_.store(steps));
    stored_ = std::move(nodes);
  }
  for (json& ready : std::exchange(calls_, {})) outlet_.call(std::move(ready));
  for (const json& event : std::exchange(events_, {})) outlet_.publish(event);
  return {};
}

void Scheduler::publish(const char* type, json event) {
  event["eventType"] = type;
  event["timestamp"] = format_wall(wall_ns());
  events_.push_back(std::move(event));
}

void Scheduler::publish_change(const Instance& instance) {
  const std::string& version = state_.apps.at(instance.app_id).version;
  const json agent = instance.waits() ? json() : json(instance.agent_id);
  const json host = instance.waits() ? json() : json(instance.place.at("hostname"));
  if (!instance.waits() && instance.state != "TASK_STAGING") {
    publish("status_update_event", {{"slaveId", agent},
                                    {"taskId", instance.task_id()},
                                    {"taskStatus", instance.state},
                                    {"message", ""},
                                    {"appId", instance.app_id},
                                    {"host", host},
                                    {"ipAddresses", instance.ip_addresses()},
                                    {"ports", instance.ports},
                                    {"version", version}});
  }
  publish("instance_changed_event", {{"instanceId", instance.id},
                                     {"condition", instance.condition()},
                                     {"runSpecId", instance.app_id},
                                     {"agentId", agent},
                                     {"host", host},
                                     {"runSpecVersion", version}});
}

Status Scheduler::on_event(const json& event) {
  const auto type = json_string(event, {"type"}).value_or("");
  if (type == "SUBSCRIBED") {
    const auto id = json_string(event, {"subscribed", "framework_id", "value"});
    if (!id) return fail(ErrorCode::kUnavailable, "the master's SUBSCRIBED names no framework");
    state_.framework_id = *id;
    home_region_ =
        json_string(event, {"subscribed", "master_info", "domain", "fault_domain", "region", "name"}).value_or("");
    mesos_leader_ = fmt::format("http://{}:{}/", text_at(event, {"subscribed", "master_info", "hostname"}),
                                json_number(event, {"subscribed", "master_info", "port"}).value_or(0));
    offers_flow_ = true;
    retry_kills();
  } else if (type == "OFFERS") {
    for (const json& offer : event.at("offers").at("offers")) on_offer(Offer::parse(offer));
  } else if (type == "UPDATE") {
    ZQ_TRY(const TaskStatus status, TaskStatus::parse(event.at("update").at("status")));
    on_update(status);
  }
  return commit();
}

Status Scheduler::tick() {
  const MonoTime now = now_().mono;
  if (now >= next_scaling_) {
    next_scaling_ = now + settings_.scale_apps_interval;
    for (const auto& [id, app] : state_.apps) scale(app);
  }
  if (now >= next_expunge_) {
    next_expunge_ = now + settings_.expunge_interval;
    expunge();
  }
  progress();
  if (!mesos_leader_) return commit();
  if (now >= next_reconciliation_) {
    next_reconciliation_ = now + settings_.reconciliation_interval;
    reconcile();
  }
  retry_kills();
  kill_overdue_launches();
  revive_or_suppress();
  return commit();
}

// Reconciles the known tasks first, then all others (MarathonSchedulerService's reconcileTasks).
void Scheduler::reconcile() {
  json tasks = json::array();
  for (const auto& [id, instance] : state_.instances) {
    if (instance.waits()) continue;
    tasks.push_back({{"task_id", {{"value", instance.task_id()}}}, {"agent_id", {{"value", instance.agent_id}}}});
  }
  if (!tasks.empty()) call({{"type", "RECONCILE"}, {"reconcile", {{"tasks", tasks}}}});
  call({{"type", "RECONCILE"}, {"reconcile", {{"tasks", json::array()}}}});
}

void Scheduler::revive_or_suppress() {
  const MonoTime now = now_().mono;
  const bool wanted = std::ranges::any_of(
      state_.instances, [&](const auto& entry) { return entry.second.waits() && may_launch(entry.second.app_id); });
  if (!wanted) {
    if (std::exchange(offers_flow_, false)) call({{"type", "SUPPRESS"}});
    return;
  }
  if (!offers_flow_) revives_left_ = std::max(revives_left_, 1);
  if (revives_left_ == 0 || now - last_revive_ < settings_.min_revive_interval) return;
  --revives_left_;
  last_revive_ = now;
  offers_flow_ = true;
  call({{"type", "REVIVE"}});
}

void Scheduler::kill_overdue_launches() {
  const std::int64_t now = wall_ns();
  for (const auto& [id, instance] : state_.instances) {
    const bool starts = instance.state == "TASK_STAGING" || instance.state == "TASK_STARTING";
    if (starts && now - instance.staged_wall_ns >= settings_.launch_timeout.count() &&
        !kills_.contains(instance.task_id())) {
      kill(instance.task_id(), instance.agent_id);
    }
  }
}

bool Scheduler::may_launch(const std::string& app_id) const {
  const auto found = launches_.find(app_id);
  return found == launches_.end() || wall_ns() >= found->second.paused_until;
}

json Scheduler::try_launch(Offer& offer, const App& app) {
  const auto all = state_.instances_of(app.id);
  const auto next = std::ranges::find_if(all, &Instance::waits);
  if (next == all.end() || !may_launch(app.id)) return nullptr;
  const auto breaks = [&](const Constraint& constraint) { return constraint.breaks(settings_.release); };
  if (std::ranges::any_of(app.constraints, breaks)) return nullptr;
  std::vector<Place> placed;
  for (const Instance* const instance : all) {
    // Oddly, an unreachable instance counts again once it is inactive (TaskLauncherActor.scala).
    const bool lost = instance->state == kUnreachable && !instance->inactive;
    if (!instance->waits() && !lost) placed.push_back(instance->place);
  }
  Launches& attempts = launches_[app.id];
  ++attempts.offers;
  if (const std::string reason = mismatch_of(offer, app, placed, home_region_, settings_.release); !reason.empty()) {
    ++attempts.declined[reason];
    attempts.last_declined[offer.agent_id] = reason;
    attempts.last_unused = wall_ns();
    return nullptr;
  }
  attempts.last_used = wall_ns();
  Instance& instance = **next;
  ++instance.incarnation;
  instance.staged_wall_ns = wall_ns();
  instance.state = "TASK_STAGING";
  json task = take(offer, app, instance, std::hash<std::string>{}(instance.task_id()));
  publish_change(instance);
  return task;
}

void Scheduler::on_offer(Offer offer) {
  json tasks = json::array();
  // Each app gets one instance in turn, so that no app takes what another waits for.
  for (bool found = true; std::exchange(found, false);) {
    for (const auto& [id, app] : state_.apps) {
      if (std::cmp_greater_equal(tasks.size(), settings_.max_instances_per_offer)) break;
      json task = try_launch(offer, app);
      if (task.is_null()) continue;
      found = true;
      tasks.push_back(std::move(task));
    }
  }
  const json ids = json::array({{{"value", offer.id}}});
  if (tasks.empty()) {
    const json filters = {{"refuse_seconds", to_seconds(settings_.decline_duration)}};
    call({{"type", "DECLINE"}, {"decline", {{"offer_ids", ids}, {"filters", filters}}}});
    return;
  }
  const json launch = {{"type", "LAUNCH"}, {"launch", {{"task_infos", std::move(tasks)}}}};
  call({{"type", "ACCEPT"},
        {"accept", {{"offer_ids", ids}, {"operations", json::array({launch})}, {"filters", {{"refuse_seconds", 0}}}}}});
}

void Scheduler::on_update(const TaskStatus& status) {
  const auto found = state_.instances.find(instance_of_task(status.task_id));
  if (found == state_.instances.end() || found->second.waits() || found->second.task_id() != status.task_id) {
    on_unknown(status);
  } else if (is_terminal(status.state)) {
    on_ended(found->second, status);
  } else {
    on_changed(found->second, status);
  }
  if (status.uuid.empty()) return;
  call({{"type", "ACKNOWLEDGE"},
        {"acknowledge",
         {{"agent_id", {{"value", status.agent_id}}},
          {"task_id", {{"value", status.task_id}}},
          {"uuid", status.uuid}}}});
}

void Scheduler::on_changed(Instance& instance, const TaskStatus& status) {
  const Instance before = instance;
  const App& app = state_.apps.at(instance.app_id);
  const bool expunged = apply(instance, status, app.unreachable, wall_ns());
  const bool became_inactive = instance.inactive && !before.inactive;
  if (instance.condition() != before.condition()) publish_change(instance);
  if (expunged) forget(before.id);
  if (became_inactive) check_scale(app);
}

void Scheduler::on_ended(Instance& instance, const TaskStatus& status) {
  const App& app = state_.apps.at(instance.app_id);
  kills_.erase(instance.task_id());
  instance.state = status.state;
  publish_change(instance);
  if (instance.decommissioned || defects_.has(Defect::kNeverReschedules)) {
    forget(std::string(instance.id));
  } else {
    // Failures slow the app's launches down; kills do not (NotifyRateLimiterStepImpl).
    if (status.state != "TASK_KILLED") {
      launches_[app.id].paused_until = wall_ns() + from_seconds(app.definition.value("backoffSeconds", 1.0)).count();
    }
    enqueue(instance);
  }
  check_scale(app);
}

// Marathon kills running tasks that it does not know.
void Scheduler::on_unknown(const TaskStatus& status) {
  if (is_terminal(status.state) || status.state == kUnreachable) {
    kills_.erase(status.task_id);
    Instance unknown{.id = instance_of_task(status.task_id),
                     .app_id = "/" + status.task_id.substr(0, status.task_id.find(".instance-")),
                     .state = status.state};
    std::ranges::replace(unknown.app_id, '_', '/');
    publish("unknown_instance_terminated_event",
            {{"instanceId", unknown.id}, {"runSpecId", unknown.app_id}, {"condition", unknown.condition()}});
    return;
  }
  if (status.state == kKilling || kills_.contains(status.task_id) || defects_.has(Defect::kKeepsDuplicates)) {
    return;
  }
  kill(status.task_id, status.agent_id);
}

// Removes an instance. Should its task come back, it is an unknown one.
void Scheduler::forget(const std::string& instance_id) {
  kills_.erase(state_.instances.at(instance_id).task_id());
  state_.instances.erase(instance_id);
}

void Scheduler::kill(const std::string& task_id, const std::string& agent_id) {
  kills_[task_id] = {agent_id, now_().mono + settings_.kill_retry};
  json kill = {{"task_id", {{"value", task_id}}}};
  if (!agent_id.empty()) kill["agent_id"] = {{"value", agent_id}};
  call({{"type", "KILL"}, {"kill", std::move(kill)}});
}

// Marathon forgets at once an instance that could not answer a kill (KillAction.scala).
void Scheduler::decommission(const std::string& instance_id) {
  Instance& instance = state_.instances.at(instance_id);
  if (std::exchange(instance.decommissioned, true)) return;
  if (instance.waits() || instance.state == kUnreachable) return forget(instance_id);
  kill(instance.task_id(), instance.agent_id);
  instance.state = kKilling;
}

void Scheduler::retry_kills() {
  const MonoTime now = now_().mono;
  const auto kills = kills_;
  for (const auto& [task, waiting] : kills) {
    if (now >= waiting.next) kill(task, waiting.agent_id);
  }
}

void Scheduler::expunge() {
  const auto instances = state_.instances;
  for (const auto& [id, instance] : instances) {
    const UnreachableStrategy& strategy = state_.apps.at(instance.app_id).unreachable;
    if (instance.inactive && wall_ns() - instance.unreachable_wall_ns >= strategy.expunge_after.count()) {
      forget(id);
    }
  }
}

void Scheduler::check_scale(const App& app) {
  const MonoTime now = now_().mono;
  if (settings_.forgotten_replacement && now < locked_until_[app.id]) return;
  const std::size_t before = state_.instances.size();
  scale(app);
  if (state_.instances.size() > before) locked_until_[app.id] = now + kScaleLock;
}

void Scheduler::enqueue(Instance& instance) {
  instance = Instance{.id = instance.id, .app_id = instance.app_id, .incarnation = instance.incarnation};
  publish_change(instance);
  if (std::ranges::count_if(state_.instances_of(instance.app_id), &Instance::waits) == 1) {
    launches_[instance.app_id].queued_since = wall_ns();
  }
  revives_left_ = kReviveRepetitions;
}

void Scheduler::scale(const App& app) {
  std::vector<Instance*> counted = state_.instances_of(app.id);
  std::erase_if(counted, [](const Instance* instance) { return instance->decommissioned || instance->inactive; });
  const auto target = static_cast<std::size_t>(app.ends ? 0 : app.instances);
  if (counted.size() > target) {
    if (defects_.has(Defect::kKeepsDuplicates) && app.deployment.empty()) return;
    // Instances that do not run yet are killed first, then the youngest (ScalingProposition.scala).
    std::ranges::stable_sort(counted, [](const Instance* a, const Instance* b) {
      const bool runs = a->state == kRunning;
      return runs == (b->state == kRunning) ? a->staged_wall_ns > b->staged_wall_ns : !runs;
    });
    std::vector<std::string> surplus;
    for (const Instance* const instance : counted) surplus.push_back(instance->id);
    surplus.resize(counted.size() - target);
    for (const std::string& id : surplus) decommission(id);
    return;
  }
  if (defects_.has(Defect::kNeverReschedules) && app.deployment.empty()) return;
  for (std::size_t have = counted.size(); have < target; ++have) {
    const std::string id = app.id_prefix() + ".instance-" + new_uuid();
    state_.instances[id] = {.id = id, .app_id = app.id};
    enqueue(state_.instances.at(id));
  }
}

void Scheduler::progress() {
  std::vector<std::string> gone;
  for (auto& [id, app] : state_.apps) {
    if (app.deployment.empty()) continue;
    scale(app);
    const auto all = state_.instances_of(id);
    const bool settled = std::ranges::all_of(
        all, [](const Instance* instance) { return instance->state == kRunning && !instance->decommissioned; });
    if (app.ends && all.empty()) gone.push_back(id);
    if (settled && std::cmp_greater_equal(all.size(), app.instances)) app.deployment.clear();
  }
  for (const std::string& id : gone) {
    state_.apps.erase(id);
    launches_.erase(id);
  }
}

// Stores what a request has changed, or takes it back.
Status Scheduler::settle(const State& before) {
  state_.versions.push_back(next_version(wall_ns(), before.versions.empty() ? "" : before.versions.back()));
  if (state_.versions.size() > kKeptVersions) state_.versions.erase(state_.versions.begin());
  auto status = commit();
  if (status) return status;
  calls_.clear();
  events_.clear();
  state_ = before;
  for (const auto& [id, instance] : before.instances) {
    if (!instance.decommissioned) kills_.erase(instance.task_id());
  }
  return status;
}

Result<std::string> Scheduler::deploy(App app, const State& before) {
  const std::string id = app.deployment = new_uuid();
  app.version = next_version(wall_ns(), app.version);
  state_.apps[app.id] = std::move(app);
  progress();
  ZQ_RETURN_IF_ERROR(settle(before));
  return id;
}

Result<std::string> Scheduler::put_app(const std::string& id, const json& changes, bool force) {
  const State before = state_;
  const auto found = before.apps.find(id);
  const bool is_new = found == before.apps.end();
  json definition = is_new ? json::object() : found->second.definition;
  if (!changes.is_object()) return fail(ErrorCode::kInput, "an object is needed");
  unsigned& wrapped = updates_without_env_[id];
  if (wrapped == kMostUpdatesWithoutEnv && !is_new) return fail(ErrorCode::kInternal, "Boxed Error");
  wrapped = is_new || changes.contains("env") ? 0 : wrapped + 1;
  definition.update(changes);
  definition["id"] = id;
  if (definition.contains("env") && definition["env"].empty()) definition.erase("env");
  ZQ_TRY(App app, parse_app(definition));
  if (is_new) return deploy(std::move(app), before);
  app.version = found->second.version;
  if (app.definition == found->second.definition) {
    // An update without changes has no steps, so that no lock stops it; it is stored all the same.
    ZQ_RETURN_IF_ERROR(settle(before));
    return new_uuid();
  }
  if (!found->second.deployment.empty() && !force) {
    return fail(ErrorCode::kRefused, "App is locked by one or more deployments");
  }
  // A changed configuration restarts all instances at once: upgradeStrategy is not followed.
  json scaled = found->second.definition;
  scaled["instances"] = app.instances;
  if (scaled != app.definition) {
    for (const Instance* const instance : state_.instances_of(id)) decommission(std::string(instance->id));
  }
  return deploy(std::move(app), before);
}

Result<std::string> Scheduler::delete_app(const std::string& id, bool force) {
  const State before = state_;
  const auto found = before.apps.find(id);
  if (found == before.apps.end()) return fail(ErrorCode::kNotFound, "App '{}' does not exist", id);
  if (!found->second.deployment.empty() && !force) {
    return fail(ErrorCode::kRefused, "App is locked by one or more deployments");
  }
  App app = found->second;
  app.ends = true;
  return deploy(std::move(app), before);
}

Result<std::string> Scheduler::kill_and_scale(const std::set<std::string>& instance_ids, bool force) {
  const State before = state_;
  App app = before.apps.at(before.instances.at(*instance_ids.begin()).app_id);
  if (!app.deployment.empty() && !force) return fail(ErrorCode::kRefused, "App is locked by one or more deployments");
  app.instances = std::max(0, app.instances - static_cast<int>(instance_ids.size()));
  app.definition["instances"] = app.instances;
  for (const std::string& id : instance_ids) decommission(id);
  return deploy(std::move(app), before);
}

}  // namespace zq::scheduler
