#include "results/verdict/workloads/readiness.h"

#include <algorithm>
#include <map>

#include "results/verdict/expectations/sweep.h"

namespace zq {
namespace {

// A scheduler that has missed one query lists its objects again in this time.
constexpr Nanos kToleratedBlindness = std::chrono::seconds(3);
// A pass needs data and enough instances in this last part of a stage. The counts before the fault may be as old.
constexpr Nanos kSettledFor = std::chrono::seconds(5);
// A default liveness probe fails for 30 s, and the container then gets 30 s to stop. It may be ready all that time.
constexpr Nanos kRestartCycle = std::chrono::seconds(60);
// A new leader lists what its predecessor stored, and needs some of this time to learn what has changed.
constexpr Nanos kObservedAfterElection = std::chrono::seconds(15);
// Some failures begin only once the lost instances get requests again, as with a former primary.
constexpr Nanos kObservedAfterReturn = std::chrono::seconds(20);

bool was_ever_positive(const Series* series) {
  return std::ranges::any_of(series->segments, [](const Segment& segment) { return segment.value > 0; });
}

// Returns how many instances a node runs, given its app.answers. The series without an instance shows that it reports.
std::optional<unsigned> running_on_host(const SeriesRefs& answers, MonoTime time) {
  unsigned running = 0;
  for (const Series* const series : answers) {
    const std::optional<double> value = series->at(time);
    if (!value && label_of(*series, "instance").empty()) return std::nullopt;
    running += static_cast<unsigned>(value.value_or(0));
  }
  return running;
}

// Ready instances. Those on nodes that the run does not know may be in the lost zone, and yet not be lost.
// `unlisted` also has those whose node should confirm them, but is silent.
struct ReadyCount {
  unsigned surviving = 0, lost = 0, unlisted = 0;

  [[nodiscard]] unsigned all() const { return surviving + lost + unlisted; }
};

// What one scheduler reported at one instant.
struct AppSnapshot {
  std::map<AppDuty, ReadyCount> ready;
  std::set<AppDuty> own_ready, shared;  // those keys under which it, or a stand-in, has ready instances
  unsigned desired = 0, waiting = 0, starting = 0;
  bool is_blocked = false;

  [[nodiscard]] ReadyCount behind(const AppDuty& duty = {}) const {
    return ready.contains(duty) ? ready.at(duty) : ReadyCount{};
  }
};

// The series of one workload, as they count in one stage.
class AppObservations {
 public:
  AppObservations(const PlannedApp& app, const ServiceStage& stage, std::span<const Series> all)
      : app_(app), lost_(stage.lost), from_(stage.from) {
    for (const Series& series : all) {
      if (!readiness_signals().contains(series.signal)) continue;
      if (const std::string of = label_of(series, "app"); of != app.name && !contains(app.stand_ins, of)) continue;
      if (series.signal != signals::kAppAnswers) {
        by_observer_[label_of(series, "seen_by")].push_back(&series);
      } else if (app.is_in_group() && !stage.has_fault) {
        by_host_[label_of(series, "node")].push_back(&series);
      }
    }
    std::erase_if(by_host_, [](const auto& host) { return std::ranges::none_of(host.second, was_ever_positive); });
  }

  // Once a fault has begun, a scheduler on a lost node takes the surviving nodes for the lost ones.
  void drop_lost_observers() {
    std::erase_if(by_observer_, [&](const auto& observer) { return lost_.contains(observer.first); });
  }

  // Returns both ends, and each instant between them at which a value changes.
  [[nodiscard]] std::set<MonoTime> edges(MonoTime from, MonoTime until) const {
    std::set<MonoTime> all{from, until};
    const auto add = [&](const SeriesRefs& group) {
      for (const Series* const series : group) {
        for (std::size_t i = 0; i < series->segments.size(); ++i) {
          for (const MonoTime edge : {series->segments[i].from, segment_end(*series, i)}) {
            if (edge > from && edge < until) all.insert(edge);
          }
        }
      }
    };
    for (const auto& [observer, group] : by_observer_) add(group);
    for (const auto& [host, group] : by_host_) add(group);
    return all;
  }

  // Returns the worst of the complete reports.
  [[nodiscard]] std::optional<AppSnapshot> at(MonoTime time) const {
    std::optional<AppSnapshot> worst;
    for (const auto& [observer, group] : by_observer_) {
      std::optional<AppSnapshot> seen = snapshot(group, time);
      if (seen && (!worst || seen->behind().surviving < worst->behind().surviving)) worst = std::move(seen);
    }
    return worst;
  }

  [[nodiscard]] std::optional<AppSnapshot> last_before(MonoTime time) const {
    const std::set<MonoTime> all = edges(time - kSettledFor, time - Nanos{1});
    for (auto edge = all.rbegin(); edge != all.rend(); ++edge) {
      if (auto seen = at(*edge)) return seen;
    }
    return std::nullopt;
  }

  // Returns when instances on surviving nodes were seen to have restarted, by the scheduler that saw the most.
  // In a group, each leader counts from 0 those that it saw first.
  [[nodiscard]] std::multiset<MonoTime> restarts(MonoTime from, MonoTime until) const {
    std::multiset<MonoTime> most;
    for (const auto& [observer, group] : by_observer_) {
      std::multiset<MonoTime> seen;
      for (const Series* const series : group) {
        if (series->signal != signals::kAppRestarts || is_lost(label_of(*series, "node"))) continue;
        std::optional<double> previous;
        if (app_.is_in_group()) previous = 0;
        for (const Segment& segment : series->segments) {
          if (previous && segment.value > previous && segment.from >= from && segment.from < until)
            seen.insert(segment.from);
          if (segment.value) previous = segment.value;
        }
      }
      if (app_.is_in_group()) most.merge(seen);
      if (seen.size() > most.size()) most = std::move(seen);
    }
    return most;
  }

 private:
  // The empty name in `lost_` is the controller.
  [[nodiscard]] bool is_lost(const std::string& node) const { return !node.empty() && lost_.contains(node); }

  [[nodiscard]] std::optional<AppSnapshot> snapshot(const SeriesRefs& group, MonoTime time) const {
    AppSnapshot seen;
    for (const Series* const series : group) {
      if (series->segments.empty() || series->segments.front().from > time) continue;
      const std::optional<double> value = series->at(time);
      const auto number = static_cast<unsigned>(value.value_or(0));
      if (series->signal == signals::kAppDesired) seen.desired += number;
      if (series->signal == signals::kAppWaiting) seen.waiting += number;
      if (series->signal == signals::kAppBlocked) seen.is_blocked |= number > 0;
      const std::string node = label_of(*series, "node");
      if (series->signal == signals::kAppStarting && !is_lost(node)) seen.starting += number;
      const bool is_lease = series->signal == signals::kAppLease;
      if (series->signal != signals::kAppReady && !is_lease) continue;
      if (!value && !is_lost(node)) return std::nullopt;
      const AppDuty duty{label_of(*series, is_lease ? "lease" : "service"), is_lease};
      const bool is_own = label_of(*series, "app") == app_.name;
      if (number > 0) (is_own ? seen.own_ready : seen.shared).insert(duty);
      ReadyCount& count = seen.ready[duty];
      const std::optional<unsigned> running =
          time >= from_ && by_host_.contains(node) ? running_on_host(by_host_.at(node), time) : number;
      if (!running || (node.empty() && !lost_.empty())) {
        count.unlisted += number;
      } else {
        (is_lost(node) ? count.lost : count.surviving) += std::min(number, *running);
      }
    }
    // A workload that is scaled to 0 shows nothing.
    if (seen.ready.empty() || seen.desired == 0) return std::nullopt;
    return seen;
  }

  const PlannedApp& app_;
  const std::set<std::string>& lost_;
  MonoTime from_;
  std::map<std::string, SeriesRefs> by_observer_;
  // What the nodes report that they run. After a short fault, the scheduler of a group may not know of the loss yet.
  std::map<std::string, SeriesRefs> by_host_;
};

class ReadinessJudge {
 public:
  ReadinessJudge(const PlannedApp& app, const ServiceStage& stage, const AppSnapshot& before)
      : app_(app), stage_(stage), before_(before) {
    result_.stage = stage;
    result_.outcome = AppOutcome::kMet;
    result_.before = before.behind().all();
    result_.lost = before.behind().lost;
    for (const auto& [duty, count] : before.ready) result_.has_balancer |= !duty.name.empty() && !duty.is_lease;
    for (const AppDuty& duty : before.own_ready) {
      // Stand-ins share all of its Services, except for a headless one that only names its own pods.
      if (!duty.name.empty() && (app.stand_ins.empty() || duty.is_lease || before.shared.contains(duty)))
        result_.duties.try_emplace(duty);
    }
  }

  AppStage judge(const AppObservations& observations) && {
    const std::set<MonoTime> edges = observations.edges(stage_.from, stage_.until);
    for (auto edge = edges.begin(); *edge < stage_.until; ++edge) {
      const std::optional<AppSnapshot> now = observations.at(*edge);
      if (now) bridge_gap(*now, *edge);
      if (!now || !take(*now, *edge, *std::next(edge))) take_gap(*edge, *std::next(edge));
    }
    const Nanos length = stage_.until - stage_.from;
    if (blind_ > kToleratedBlindness || result_.unobserved >= length) worsen(AppOutcome::kNotObserved);
    for (const std::string& balancer : app_.stale_balancers) {
      if (before_.behind({balancer}).lost > 0 && worsen(AppOutcome::kStaleEndpoint)) result_.stale_balancer = balancer;
    }
    take_restarts(observations.restarts(stage_.from, stage_.until));
    return std::move(result_);
  }

 private:
  [[nodiscard]] MonoTime deadline() const {
    if (stage_.is_undisturbed) return stage_.from;
    return stage_.from + (stage_.has_fault ? app_.recover_within : app_.return_within);
  }

  bool worsen(AppOutcome outcome) {
    if (outcome <= result_.outcome) return false;
    result_.outcome = outcome;
    return true;
  }

  void take_restarts(const std::multiset<MonoTime>& restarts) {
    result_.restarts = static_cast<unsigned>(restarts.size());
    if (!stage_.has_fault || restarts.empty()) return;
    const auto late = restarts.upper_bound(deadline());
    if (late != restarts.end() || *restarts.rbegin() > stage_.until - kRestartCycle) worsen(AppOutcome::kUnsettled);
    // An instance that was not ready before the fault may have been restarting all along.
    if (late != restarts.end() && result_.before >= before_.desired && worsen(AppOutcome::kRestarted))
      result_.missed_at = *late;
  }

  void take_gap(MonoTime from, MonoTime until) {
    result_.unobserved += until - from;
    const MonoTime counts_from = std::max(from, std::min(deadline(), stage_.until - kSettledFor));
    blind_ += std::max(until - counts_from, Nanos{});
  }

  // A number of ready instances that the workload must have from some time on.
  struct Demand {
    AppOutcome failure;
    unsigned wanted;
    MonoTime due;
    AppDuty duty = {};
  };

  // Returns whether the fault has left the duty its instances, and they have taken over one that it has emptied. That
  // is how a database's last replica leaves the Service of the replicas.
  [[nodiscard]] bool is_vacated(const AppDuty& duty, const AppSnapshot& now) const {
    if (before_.behind(duty).surviving == 0 || now.behind(duty).surviving > 0 || now.behind().surviving == 0)
      return false;
    return !duty.is_lease && std::ranges::any_of(before_.own_ready, [&](const AppDuty& other) {
      return !other.is_lease && before_.behind(other).surviving == 0 && now.behind(other).surviving > 0;
    });
  }

  // Returns them with the gravest first.
  [[nodiscard]] std::vector<Demand> demands(const AppSnapshot& now) const {
    const unsigned on_each = std::clamp(before_.behind().surviving, 1U, now.desired);
    std::vector<Demand> all{{AppOutcome::kDown, app_.is_per_node && stage_.has_fault ? on_each : 1U, deadline()}};
    for (const auto& [duty, so_far] : result_.duties) {
      if (!is_vacated(duty, now)) all.push_back({AppOutcome::kDown, 1, deadline(), duty});
    }
    // The fault is not to blame for instances that were missing before it, or that an autoscaler has just asked for.
    const unsigned whole = std::min(result_.before, now.desired);
    if (!stage_.has_fault) {
      all.push_back({AppOutcome::kNotRestored, whole, stage_.from + app_.return_within});
    } else if (app_.replace_within) {
      const Nanos without_leader = app_.is_in_group() ? result_.unobserved : Nanos{};
      all.push_back({AppOutcome::kNotReplaced, whole, stage_.from + *app_.replace_within + without_leader});
    }
    if (app_.needs_majority && stage_.has_fault && !app_.has_own_requests)
      all.push_back({AppOutcome::kNoMajority, now.desired / 2 + 1, deadline()});
    return all;
  }

  // Returns whether the surviving instances meet all demands, except for replacements.
  [[nodiscard]] bool suffices(const AppSnapshot& now) const {
    return std::ranges::all_of(demands(now), [&](const Demand& demand) {
      return now.behind(demand.duty).surviving >= demand.wanted || demand.failure == AppOutcome::kNotReplaced;
    });
  }

  // Only a leader reports on a group, so every election leaves a gap. An instance that ended in it shows as a restart
  // afterwards. Without one, the instances that sufficed before the gap have run throughout. They need not have
  // been healthy, and a new leader has no record of that.
  void bridge_gap(const AppSnapshot& now, MonoTime time) {
    if (!app_.is_in_group() || app_.has_health_check) return;
    if (!stage_.has_fault || time > stage_.until - kObservedAfterElection) return;
    if (blind_ > blind_at_report_ && suffices(last_report_) && suffices(now)) {
      blind_ = blind_at_report_;
      result_.is_bridged = true;
    }
    last_report_ = now;
    blind_at_report_ = blind_;
  }

  // Returns false if the outcome depends on instances on unknown nodes.
  bool take(const AppSnapshot& now, MonoTime from, MonoTime until) {
    take_duties(now, from, until);
    bool is_certain = true, lacks_replacements = false;
    for (const Demand& demand : demands(now)) {
      const ReadyCount count = now.behind(demand.duty);
      if (count.surviving + count.unlisted >= demand.wanted) {
        is_certain = is_certain && count.surviving >= demand.wanted;
        continue;
      }
      if (demand.failure == AppOutcome::kDown) result_.outage += until - from;
      // A pod may take as long to start as its own startup probe allows.
      const bool may_come = demand.failure <= AppOutcome::kNotRestored && demand.failure >= AppOutcome::kNotReplaced &&
                            count.surviving + count.unlisted + now.starting >= demand.wanted;
      if (until > demand.due && !may_come && worsen(demand.failure)) {
        note(now, demand);
        result_.missed_at = std::max(from, demand.due);
      } else if (until > stage_.until - kSettledFor && worsen(AppOutcome::kNotDue)) {
        note(now, demand);
      }
      // A majority is due long before the replacements are.
      if (demand.failure != AppOutcome::kNotReplaced) return true;
      lacks_replacements = true;
    }
    if (!lacks_replacements && result_.outcome == AppOutcome::kMet) note(now, {AppOutcome::kMet, now.desired, until});
    return is_certain;
  }

  void take_duties(const AppSnapshot& now, MonoTime from, MonoTime until) {
    for (auto& [duty, so_far] : result_.duties) {
      if (now.behind(duty).surviving + now.behind(duty).unlisted > 0) continue;
      if (is_vacated(duty, now)) {
        so_far.is_vacated = true;
      } else {
        so_far.outage += until - from;
        so_far.is_down |= until > deadline();
      }
    }
  }

  void note(const AppSnapshot& now, const Demand& demand) {
    result_.ready = now.behind().surviving;
    result_.wanted = demand.wanted;
    result_.waiting = now.waiting;
    result_.is_blocked = now.is_blocked;
    result_.starting = now.starting;
    result_.empty_balancer = demand.duty.is_lease ? "" : demand.duty.name;
    result_.empty_lease = demand.duty.is_lease ? demand.duty.name : "";
  }

  const PlannedApp& app_;
  const ServiceStage& stage_;
  const AppSnapshot& before_;
  AppStage result_;
  Nanos blind_{};  // the time without data in which the workload could have failed
  AppSnapshot last_report_ = before_;
  Nanos blind_at_report_{};
};

}  // namespace

const std::set<std::string>& readiness_signals() {
  static const std::set<std::string> kNames{signals::kAppReady,   signals::kAppDesired,  signals::kAppRestarts,
                                            signals::kAppWaiting, signals::kAppBlocked,  signals::kAppAnswers,
                                            signals::kAppLease,   signals::kAppStarting, signals::kMasterLeads};
  return kNames;
}

AppStage judge_app_stage(const PlannedApp& app, const ServiceStage& stage, MonoTime start,
                         std::span<const Series> series) {
  AppObservations observations(app, stage, series);
  const std::optional<AppSnapshot> before = observations.last_before(start);
  observations.drop_lost_observers();
  if (before && before->own_ready.empty()) return {.stage = stage, .outcome = AppOutcome::kBrokenBefore};
  AppStage result{.stage = stage, .unobserved = stage.until - stage.from};
  if (before && stage.from < stage.until) result = ReadinessJudge(app, stage, *before).judge(observations);
  if (app.no_requests == NoRequests::kUnanswered) result.outcome = std::max(result.outcome, AppOutcome::kBrokenBefore);
  if (app.no_requests == NoRequests::kNeedsClientPods && !app.has_own_requests && stage.has_fault)
    result.outcome = std::max(result.outcome, AppOutcome::kClosed);
  return result;
}

bool needs_longer_after_heal(const PlannedApp& app, const ServiceStage& stage, MonoTime start,
                             std::span<const Series> series) {
  const MonoTime since = stage.until - kObservedAfterReturn;
  if (!app.must_return || since > stage.from + app.return_within) return false;
  if (since < stage.from) return true;
  PlannedApp overdue = app;
  overdue.return_within = Nanos{};
  const AppOutcome lately = judge_app_stage(overdue, {.from = since, .until = stage.until}, start, series).outcome;
  return lately != AppOutcome::kMet && lately != AppOutcome::kBrokenBefore;
}

}  // namespace zq
