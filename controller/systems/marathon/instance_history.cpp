#include "controller/systems/marathon/instance_history.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "agent/api/task_owner.h"
#include "agent/base/list.h"

namespace zq::marathon {
namespace {

// Marathon goes on listing such a task if it has a reservation.
constexpr std::array<std::string_view, 8> kEndedTaskStates{"finished", "failed",  "killed",  "error",
                                                           "gone",     "dropped", "unknown", "gone_by_operator"};

// The keys are those of Marathon's NoOfferMatchReason.
constexpr std::array<std::pair<std::string_view, std::string_view>, 10> kRemediesOfDeclines{{
    {"UnfulfilledRole", "acceptedResourceRoles that the remaining agents offer"},
    {"UnfulfilledConstraint", "constraints that the remaining agents can meet"},
    {"NoCorrespondingReservationFound", "an external volume instead of a local persistent one"},
    {"AgentMaintenance", "an end to the agents' maintenance"},
    {"InsufficientCpus", "lower cpus, or more agents"},
    {"InsufficientMemory", "lower mem, or more agents"},
    {"InsufficientDisk", "lower disk, or more agents"},
    {"InsufficientGpus", "lower gpus, or more agents"},
    {"InsufficientPorts", "no fixed host ports (requirePorts, hostPort)"},
    {"DeclinedScarceResources", "agents without GPUs, or another --gpu_scheduling_behavior"},
}};

void change_report(InstanceHistory::OfApp& app, const SystemNode& observer, MonoTime at,
                   const std::function<void(ReportedApp&)>& change) {
  InstanceHistory::Timeline& timeline = app.timelines[observer.id];
  timeline.observer = &observer;
  if (timeline.changes.empty()) timeline.changes[at] = ReportedApp();
  const auto& [last_at, last] = *timeline.changes.rbegin();
  ReportedApp next = last;
  change(next);
  // The answers of two queries may overtake each other.
  if (next != last) timeline.changes[std::max(at, last_at)] = std::move(next);
}

InstanceEvent state_of_queued(const ReportedQueue& queued) {
  if (queued.backs_off) {
    return {.trouble = InstanceTrouble::kNotDue,
            .count = queued.count,
            .reason = "back-off",
            .message = "Marathon delayed the launch, because earlier tasks had failed",
            .remedy = "a fix for its lastTaskFailure, or a lower maxLaunchDelaySeconds"};
  }
  InstanceEvent state{.trouble = InstanceTrouble::kNotPlaced,
                      .count = queued.count,
                      .reason = "no offer",
                      .message = "Marathon waited for offers, and had declined none",
                      .remedy = "free resources for Marathon's role, or a shorter --min_revive_offers_interval"};
  if (queued.declined.empty()) return state;
  std::vector<std::string> counts;
  for (const auto& [reason, offers] : queued.declined) counts.push_back(fmt::format("{} {}", offers, reason));
  state.message = fmt::format("Marathon declined the agents' last offers ({})", fmt::join(counts, ", "));
  state.reason = queued.declined.begin()->first;
  state.remedy.clear();
  // Marathon reports the first reason in this order, so the offers with the last one came closest to a match.
  for (const auto& [reason, remedy] : kRemediesOfDeclines) {
    if (!queued.declined.contains(std::string(reason))) continue;
    state.reason = reason;
    state.remedy = remedy;
  }
  return state;
}

InstanceEvent state_of_unreachable(std::optional<Nanos> inactive_after, unsigned count) {
  if (!inactive_after) {
    return {.trouble = InstanceTrouble::kNotDue,
            .count = count,
            .reason = "disabled",
            .message = "its unreachableStrategy is \"disabled\", so Marathon never replaces an unreachable instance",
            .remedy = "an unreachableStrategy, unless it keeps data on its node"};
  }
  return {.trouble = InstanceTrouble::kNotDue,
          .count = count,
          .reason = "not inactive",
          .message = fmt::format("Marathon waits {:g} s for an unreachable instance", to_seconds(*inactive_after)),
          .remedy = "a lower unreachableStrategy.inactiveAfterSeconds"};
}

// Adds the records of one app.
class AppEvidence {
 public:
  AppEvidence(const FaultTimes& times, std::optional<double> scale_interval, RecordedInstances& records)
      : times_(times), scale_interval_(scale_interval), records_(records) {}

  void add(const std::string& name, const InstanceHistory::OfApp& app) {
    const InstanceRecord common{
        .name = "", .workload_kind = app.kind, .workload = app.path, .apps = {name}, .owner = owner_of_task(app.path)};
    if (const ReportedApp* const before = last_before_faults(app)) add_listed(*before, common, /*is_new=*/false);
    if (positions_.empty()) return;
    for (const auto& [id, timeline] : app.timelines) {
      const std::set<MonoTime> edges = edges_of(timeline);
      for (auto edge = edges.find(times_.start); *edge < times_.end; ++edge) {
        const auto next = timeline.changes.upper_bound(*edge);
        // A leader on a lost node takes the surviving nodes for the lost ones.
        if (next == timeline.changes.begin() || is_lost(timeline.observer, *edge)) continue;
        const ReportedApp& report = std::prev(next)->second;
        add_listed(report, common, /*is_new=*/true);
        for (InstanceEvent& state : states_at(report, *edge)) {
          state.seen_by = timeline.observer->name;
          prolong(std::move(state), *edge, *std::next(edge));
        }
      }
    }
  }

 private:
  [[nodiscard]] const ReportedApp* last_before_faults(const InstanceHistory::OfApp& app) const {
    std::map<MonoTime, const ReportedApp*> known;
    for (const auto& [id, timeline] : app.timelines) {
      for (const auto& [at, report] : timeline.changes) {
        if (at < times_.start && report.desired) known[at] = &report;
      }
    }
    return known.empty() ? nullptr : known.rbegin()->second;
  }

  void add_listed(const ReportedApp& report, const InstanceRecord& common, bool is_new) {
    for (const ReportedInstance& instance : report.instances) {
      if (!positions_.try_emplace(instance.id, static_cast<std::uint32_t>(records_.all.size())).second) continue;
      InstanceRecord& record = records_.all.emplace_back(common);
      record.name = instance.id;
      if (instance.node != nullptr) record.node = instance.node->name;
      record.was_ready = !is_new && instance.is_ready;
      record.is_new = is_new;
    }
  }

  // Returns the instants at which states_at() may change.
  [[nodiscard]] std::set<MonoTime> edges_of(const InstanceHistory::Timeline& timeline) const {
    std::set<MonoTime> edges{times_.start, times_.end};
    for (const FaultTimes::Loss& loss : times_.losses) edges.insert({loss.from, loss.until});
    for (const auto& [at, report] : timeline.changes) {
      edges.insert(at);
      for (const ReportedInstance& instance : report.instances) {
        if (instance.unreachable_since && report.inactive_after)
          edges.insert(*instance.unreachable_since + *report.inactive_after);
      }
    }
    return edges;
  }

  [[nodiscard]] bool is_lost(const SystemNode* node, MonoTime at) const {
    return node != nullptr && std::ranges::any_of(times_.losses, [&](const FaultTimes::Loss& loss) {
             return loss.from <= at && at < loss.until && loss.nodes.contains(node->id);
           });
  }

  // Gives each missing instance one reason. "Not queued" is what remains when no other applies.
  [[nodiscard]] std::vector<InstanceEvent> states_at(const ReportedApp& report, MonoTime at) const {
    if (!report.desired || !report.queued) return {};
    std::vector<InstanceEvent> states;
    unsigned present = 0, unnoticed = 0, awaited = 0, overdue = 0;
    for (const ReportedInstance& instance : report.instances) {
      if (instance.unreachable_since) {
        ++(report.inactive_after && at >= *instance.unreachable_since + *report.inactive_after ? overdue : awaited);
      } else if (is_lost(instance.node, at)) {
        ++unnoticed;
      } else {
        ++present;
        if (instance.is_ailing)
          states.push_back({.instance = positions_.at(instance.id),
                            .trouble = InstanceTrouble::kReadiness,
                            .remedy = "a faster start, or healthChecks that test no dependency"});
      }
    }
    unsigned missing = *report.desired - std::min(present, *report.desired);
    const auto explain = [&](InstanceEvent state) {
      state.instance = first_position_;
      state.count = std::min(state.count, missing);
      missing -= state.count;
      if (state.count > 0) states.push_back(std::move(state));
    };
    explain(state_of_queued(*report.queued));
    explain({.trouble = InstanceTrouble::kNotDue,
             .count = unnoticed,
             .reason = "not unreachable",
             .message = "Marathon had not been told that the lost agents were unreachable",
             .remedy = "lower --agent_ping_timeout and --max_agent_ping_timeouts, or a higher "
                       "--agent_removal_rate_limit, on the Mesos masters"});
    explain(state_of_unreachable(report.inactive_after, awaited));
    explain(state_of_unqueued(missing, overdue > 0 && report.inactive_after != Nanos{}));
    return states;
  }

  // An instance becomes inactive only with the next status update, and task lists do not show whether it has.
  [[nodiscard]] InstanceEvent state_of_unqueued(unsigned count, bool may_be_active) const {
    const std::string every = scale_interval_ ? fmt::format(", every {:g} s", *scale_interval_) : "";
    InstanceEvent state{.trouble = InstanceTrouble::kNotCreated,
                        .count = count,
                        .reason = "not queued",
                        .message = "Marathon can forget a replacement until its next scale check" + every,
                        .remedy = "a shorter --scale_apps_interval"};
    if (may_be_active) {
      state.message += ", and notices the end of inactiveAfterSeconds only when it reconciles";
      state.remedy += " and --reconciliation_interval";
    }
    return state;
  }

  // Joins the state to the same one just before it. The texts are those of its longest part.
  void prolong(InstanceEvent state, MonoTime from, MonoTime until) {
    Latest& latest = latest_[{state.seen_by, state.instance, state.reason, state.count}];
    state.first_mono_ns = to_ns(from);
    if (!latest.position || records_.events[*latest.position].last_mono_ns != to_ns(from)) {
      latest = {.position = records_.events.size()};
      records_.events.push_back(state);
    }
    InstanceEvent& joined = records_.events[*latest.position];
    joined.last_mono_ns = to_ns(until);
    if (until - from <= latest.longest_part) return;
    latest.longest_part = until - from;
    joined.message = std::move(state.message);
    joined.remedy = std::move(state.remedy);
  }

  struct Latest {
    std::optional<std::size_t> position = {};  // among the events
    Nanos longest_part = {};
  };

  const FaultTimes& times_;
  const std::optional<double> scale_interval_;
  RecordedInstances& records_;
  const std::uint32_t first_position_ = static_cast<std::uint32_t>(records_.all.size());
  std::map<std::string, std::uint32_t> positions_;  // of the instances, by id
  std::map<std::tuple<std::string, std::uint32_t, std::string, std::uint32_t>, Latest> latest_;
};

}  // namespace

void InstanceHistory::take_app(const SystemNode& observer, MonoTime at, const std::string& name, const MarathonApp* app,
                               const HostOf& host_of) {
  OfApp& history = apps_[name];
  change_report(history, observer, at, [&](ReportedApp& report) {
    report = {.queued = report.queued};
    if (app == nullptr || app->malformed) return;
    history.kind = app->pod ? "pod" : "app";
    history.path = app->path;
    report.desired = app->instances;
    if (app->unreachable) report.inactive_after = from_seconds(app->unreachable->inactive_after);
    for (const MarathonTask& task : app->tasks) {
      if (contains(kEndedTaskStates, task.state)) continue;
      report.instances.push_back(
          {.id = task.id,
           .node = host_of(task),
           .is_ready = app->ready(task),
           .is_ailing = task.state == "staging" || task.state == "starting" || !task.healthy.value_or(true)});
      if (task.state == "unreachable") {
        report.instances.back().unreachable_since = history.unreachable_since.try_emplace(task.id, at).first->second;
      } else {
        history.unreachable_since.erase(task.id);
      }
    }
    std::ranges::sort(report.instances, {}, &ReportedInstance::id);
  });
}

void InstanceHistory::take_queue(const SystemNode& observer, MonoTime at, const std::string& name,
                                 const std::string& path, const MarathonQueue* queue) {
  change_report(apps_[name], observer, at, [&](ReportedApp& report) {
    report.queued.reset();
    if (queue == nullptr) return;
    const MarathonQueued entry = queue->contains(path) ? queue->at(path) : MarathonQueued();
    report.queued = ReportedQueue{
        .count = static_cast<unsigned>(entry.count), .declined = entry.declined, .backs_off = entry.delay > 0};
  });
}

void InstanceHistory::add_instances(const FaultTimes& times, std::optional<double> scale_interval,
                                    RecordedInstances& records) const {
  for (const auto& [name, app] : apps_) AppEvidence(times, scale_interval, records).add(name, app);
}

}  // namespace zq::marathon
