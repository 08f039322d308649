#include "controller/systems/marathon/workloads.h"

#include <algorithm>

#include "agent/api/task_owner.h"
#include "controller/systems/marathon/app_facts.h"
#include "controller/systems/marathon/requests.h"

namespace zq::marathon {
namespace {

AppSpec workload_spec_of(const MarathonApp& app) {
  AppSpec spec;
  spec.owner = {app.pod ? AppOwner::kGroupPod : AppOwner::kGroupApp, app.path};
  spec.is_never_replaced = !app.unreachable || app.resident;
  spec.needs_majority = app.may_be_quorum();
  for (const MarathonHealthCheck& check : app.health_checks)
    spec.health_delay = std::max(spec.health_delay, from_seconds(check.interval + check.timeout));
  return spec;
}

// The series without a node has the instances on agents that are not in the cluster file.
SeriesId series_on_host(const char* signal, Labels labels, const SystemNode* node) {
  if (node != nullptr) {
    labels["node"] = node->name;
    labels["zone"] = node->zone;
  }
  return {signal, std::move(labels)};
}

}  // namespace

Result<std::vector<AppSpec>> list_group(const Cluster& cluster, const SystemSpec& system, const std::string& group,
                                        const GetFromSystem& get) {
  const AppNames canaries = AppNames::of_scheduler(cluster, system).canaries();
  std::vector<AppSpec> specs;
  for (const bool pods : {false, true}) {
    const std::string path = pods ? std::string(kAllPods) : fmt::format("{}&id={}", kAllApps, group);
    ZQ_TRY(const std::string body, get(path));
    const auto list = pods ? parse_marathon_pods(body) : parse_marathon_apps(body);
    // An entry without an id may be in the group, which must not pass without it.
    if (!list || std::ranges::any_of(*list, [](const MarathonApp& app) { return app.path.empty(); })) {
      return fail(ErrorCode::kUnavailable,
                  "cannot list group {}: the answer to GET {} is malformed; check the endpoint of {}", group, path,
                  system.name);
    }
    for (const MarathonApp& app : *list) {
      if (group_contains(group, app.path) && !canaries.app_of_path(app.path) && (app.instances > 0 || app.malformed))
        specs.push_back(workload_spec_of(app));
    }
  }
  std::ranges::sort(specs, {}, [](const AppSpec& spec) { return spec.owner.name; });
  return specs;
}

std::optional<PodPlacement> place_instances(const std::vector<MarathonApp>& all, const AppNames& watched,
                                            const HostOf& host_of) {
  const AppNames canaries = watched.canaries();
  PodPlacement placement;
  std::map<std::string, PodPlacement::Host> hosts;
  for (const MarathonApp& app : all) {
    if (canaries.app_of_path(app.path)) continue;
    const std::size_t slash = app.path.rfind('/');
    PodPlacement::Pod instance{.name_space = app.path.substr(0, slash),
                               .name = app.path.substr(slash + 1),
                               .is_app = watched.app_of_path(app.path).has_value(),
                               .may_serve_others = true,
                               .killed_after = earliest_health_kill(app),
                               .socket_owner = owner_of_task(app.path),
                               .workload = app.path};
    placement.workloads[app.path] = {app.instances, app.may_be_quorum(), instance.is_app};
    if (app.unreachable) instance.toleration = app.unreachable->inactive_after;
    for (const MarathonTask& task : app.tasks) {
      if (task.state == "unreachable") continue;
      const SystemNode* const node = host_of(task);
      const std::string name = node != nullptr ? node->name : task.host.empty() ? "a host of " + app.path : task.host;
      PodPlacement::Host& host = hosts.try_emplace(name, PodPlacement::Host{name, task.zone}).first->second;
      if (node != nullptr) host.node = node->id;
      instance.is_ready = task.state == "running" && app.ready(task);
      host.pods.push_back(instance);
    }
  }
  if (hosts.empty()) return std::nullopt;
  for (auto& [name, host] : hosts) placement.hosts.push_back(std::move(host));
  return placement;
}

SeriesValues WorkloadSeries::take(const Labels& labels, const MarathonApp* app, const HostOf& host_of) {
  if (app != nullptr) count_ends(labels, *app);
  SeriesValues values = restarts_[labels];
  values[{signals::kAppReady, labels}] = zero_if(app != nullptr);
  std::optional<double>& desired = values[{signals::kAppDesired, labels}];
  if (app == nullptr) return values;
  desired = app->instances;
  const std::map<std::string, Running> previous = std::exchange(running_, {});
  for (const MarathonTask& task : app->tasks) {
    if (task.state != "running") continue;
    const bool is_ready = app->ready(task);
    // A new leader has no results of health checks at first. Those of its predecessor may show only a partition.
    const bool was_ready = previous.contains(task.id) && previous.at(task.id).was_ever_ready;
    const bool is_unknown = !is_ready && !task.healthy.has_value() && was_ready;
    const SystemNode* const node = host_of(task);
    running_[task.id] = {node, is_ready || was_ready};
    add_count(values, series_on_host(signals::kAppReady, labels, node),
              is_unknown ? std::nullopt : std::optional<double>(is_ready));
  }
  return values;
}

// Marathon restarts no task in place: it starts one with another id.
void WorkloadSeries::count_ends(const Labels& labels, const MarathonApp& app) {
  std::map<std::string, Running> ended = running_;
  for (const MarathonTask& task : app.tasks) {
    if (task.state == "running" || task.state == "unreachable") ended.erase(task.id);
  }
  if (running_.size() - ended.size() >= app.instances) return;  // they were surplus
  for (const auto& [id, task] : ended)
    add_count(restarts_[labels], series_on_host(signals::kAppRestarts, labels, task.node));
}

}  // namespace zq::marathon
