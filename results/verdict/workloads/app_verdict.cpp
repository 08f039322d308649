#include "results/verdict/workloads/app_verdict.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/text.h"
#include "results/records/enum_names.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"
#include "results/verdict/expectations/rescheduling.h"

namespace zq {
namespace {

// The instances of a deleted app can end a few polls before it leaves the scheduler's list.
constexpr Nanos kDeletionShowsWithin = std::chrono::seconds(5);

std::string describe_shortage(const PlannedApp& app, const AppStage& result) {
  if (!result.empty_balancer.empty()) return fmt::format("Service {} had no ready endpoint", result.empty_balancer);
  if (!result.empty_lease.empty()) return fmt::format("no surviving pod renewed Lease {}", result.empty_lease);
  if (result.ready == 0) return fmt::format("no {} was ready", app.unit());
  return fmt::format("only {} of {} {}s were ready", result.ready, result.wanted, app.unit());
}

std::string describe_app_outcome(const PlannedApp& app, const AppStage& result) {
  switch (result.outcome) {
    case AppOutcome::kMet:
      return fmt::format("{} of {} {}s were ready at the end{}", result.ready, result.wanted, app.unit(),
                         result.outage > Nanos{} ? ", after an outage of " + rounded(result.outage) : "");
    case AppOutcome::kNotObserved:
      return fmt::format("its ready {}s on the surviving nodes were unknown for {}", app.unit(),
                         rounded(result.unobserved));
    case AppOutcome::kNotDue:
      return describe_shortage(app, result) + " near the end, which came before they were due";
    case AppOutcome::kClosed:
      return "it got no requests, as a NetworkPolicy or a mesh admits only certain pods; pass "
             "--client-labels or --client-account that it admits";
    case AppOutcome::kUnsettled:
      return result.restarts > 0 ? "it may have been in a restart loop"
                                 : "its surviving pods failed their probes, but not yet often enough to become "
                                   "unready; raise --measure";
    case AppOutcome::kStaleEndpoint:
      return fmt::format(
          "Service {} keeps sending requests to lost pods, because of publishNotReadyAddresses, and the effect was not "
          "measured",
          result.stale_balancer);
    case AppOutcome::kNoMajority:
      return fmt::format("it may be a quorum, and had only {} of the {} ready {}s that a majority needs; {}",
                         result.ready, result.wanted, app.unit(),
                         app.is_in_group() ? "measure it with a [[service]] that names it in `apps`"
                                           : "if it is none, give it a PodDisruptionBudget that asks for no majority");
    case AppOutcome::kBrokenBefore:
      if (!app.baseline_failure.empty()) return "even before the fault, " + app.baseline_failure;
      return app.no_requests == NoRequests::kUnanswered
                 ? "its Service failed requests even before the fault"
                 : fmt::format("it had no ready {} even before the fault", app.unit());
    case AppOutcome::kNotReplaced:
    case AppOutcome::kNotRestored:
      return fmt::format("{} after {}", describe_shortage(app, result), rounded(*result.missed_at - result.stage.from));
    case AppOutcome::kRestarted:
      return fmt::format("its {}s still restarted after {}", app.unit(),
                         rounded(*result.missed_at - result.stage.from));
    case AppOutcome::kDown:
      break;
  }
  return fmt::format("{} for {}{}", describe_shortage(app, result), rounded(result.outage),
                     app.is_per_node && result.ready > 0 ? ", and each node needs its own" : "");
}

std::string describe_app_objective(const PlannedApp& app) {
  return fmt::format("have a ready {} on {} surviving node within {}{}", app.unit(), app.is_per_node ? "each" : "a",
                     format_duration(app.recover_within),
                     app.replace_within ? ", and all within " + format_duration(*app.replace_within) : "");
}

// A pod stays ready until its probe has failed several times in a row, which may take longer than the fault.
bool survivors_fail_probes(const RecordedInstances& instances, const PlannedApp& app, const ServiceStage& stage) {
  std::set<std::size_t> survivors, failing;
  for (std::size_t i = 0; i < instances.all.size(); ++i) {
    const InstanceRecord& pod = instances.all[i];
    if (pod.was_ready && contains(pod.apps, app.name) && !stage.lost.contains(pod.node)) survivors.insert(i);
  }
  for (const InstanceEvent& event : instances.events) {
    const bool is_probe = event.trouble == InstanceTrouble::kReadiness || event.trouble == InstanceTrouble::kLiveness;
    if (is_probe && event.count > 0 && event.first_mono_ns < to_ns(stage.until) &&
        event.last_mono_ns > to_ns(stage.from + app.recover_within))
      failing.insert(event.instance);
  }
  return !survivors.empty() && std::ranges::includes(failing, survivors);
}

// Returns whether the master that led before the stage was lost, or was seen not to lead within that time.
bool loses_leading_master(std::span<const Series> all, const ServiceStage& stage, Nanos within) {
  const auto steps_down = [&](const Segment& segment) {
    return segment.value == 0 && segment.from >= stage.from &&
           segment.from < std::min(stage.until, stage.from + within);
  };
  return std::ranges::any_of(all, [&](const Series& series) {
    if (series.signal != signals::kMasterLeads || !series.labels.contains("node")) return false;
    bool led = false;
    for (const Segment& segment : series.segments) {
      if (segment.value && segment.from < stage.from) led = segment.value > 0;
    }
    return led && (stage.lost.contains(series.labels.at("node")) || std::ranges::any_of(series.segments, steps_down));
  });
}

// A new leading master waits much longer for the lost agents. No plan foresees one, as the loss of a ZooKeeper server
// can end a leader's term too.
void allow_for_new_master(const RecordedRun& recorded, const std::vector<ServiceStage>& stages, PlannedApp& app) {
  if (!app.is_in_group() || !app.replace_within) return;
  const auto elects = [&, within = *app.replace_within](const ServiceStage& stage) {
    return stage.has_fault && loses_leading_master(recorded.series, stage, within);
  };
  if (std::ranges::none_of(stages, elects)) return;
  const std::map<std::string, double>& bounds = recorded.run.variables;
  const auto bound = [&](const char* name) { return bounds.contains(name) ? bounds.at(name) : 0; };
  const double delay = bound("unreachable_new_leader_max") + bound("reschedule_new_leader_max") -
                       bound("unreachable_max") - bound("reschedule_max");
  *app.replace_within += from_seconds(std::max(delay, 0.0));
}

// Adds the rule of rescheduling.h to judge_app_stage().
AppStage judge_with_launch_bound(const RecordedRun& recorded, PlannedApp app, const ServiceStage& stage,
                                 MonoTime start) {
  AppStage plain = judge_app_stage(app, stage, start, recorded.series);
  if (!stage.has_fault || !app.replace_within || is_failure(plain.outcome)) return plain;
  JudgeContext context;
  context.subject = app.name;
  context.variables = recorded.run.variables;
  context.variables["replicas"] = std::min(plain.before, plain.wanted);
  const auto forgotten = forgotten_deadline(context, recorded.series, stage.from, stage.until);
  if (!forgotten) return plain;
  app.replace_within = std::min<Nanos>(*app.replace_within, *forgotten - stage.from);
  return judge_app_stage(app, stage, start, recorded.series);
}

// Returns whether a workload of a group was seen to be deleted, or scaled to 0, at some instant in that time.
bool is_withdrawn(std::span<const Series> all, const PlannedApp& app, MonoTime from, MonoTime until) {
  const auto wants_none = [&](const Segment& segment) {
    return segment.value == 0 && segment.from <= until && segment.last >= from;
  };
  return app.is_in_group() && std::ranges::any_of(all, [&](const Series& series) {
           return series.signal == signals::kAppDesired && series.labels.at("app") == app.name &&
                  std::ranges::any_of(series.segments, wants_none);
         });
}

VerdictCode code_of_app_stage(const AppStage& result) {
  if (is_failure(result.outcome)) return VerdictCode::kPodsNotReady;
  if (result.outcome == AppOutcome::kBrokenBefore) return VerdictCode::kBrokenBefore;
  if (result.outcome == AppOutcome::kNoMajority) return VerdictCode::kNoMajority;
  if (result.outcome == AppOutcome::kNotDue || result.outcome == AppOutcome::kUnsettled)
    return VerdictCode::kPhaseTooShort;
  return result.outcome == AppOutcome::kMet ? VerdictCode::kHeld : VerdictCode::kNoData;
}

Check check_of_app_stage(const RecordedRun& recorded, const PlannedApp& app, const AppStage* result,
                         Question question) {
  Check check = Check::of(CheckKind::kWorkload, app.name, question);
  if (question == Question::kReadyDuringFault) {
    check.title = fmt::format("{} had enough ready {}s", app.name, app.unit());
    check.definition = describe_app_objective(app);
  } else {
    check.title = fmt::format("{} got its {}s back", app.name, app.unit());
    check.definition =
        fmt::format("have as many ready {}s as before within {}", app.unit(), format_duration(app.return_within));
  }
  check.unit = "s";
  if (result == nullptr) {
    check.evidence = "the run ended before that time";
    return check;
  }
  check.decide(code_of_app_stage(*result));
  check.needed_cpu = {result->stage.from, result->stage.until};
  check.evidence = explain_app_stage(app, *result);
  if (result->outcome != AppOutcome::kMet &&
      is_withdrawn(recorded.series, app, result->stage.from, result->stage.until))
    check.evidence += "; it was deleted or scaled to 0 during the run";
  check.watched = to_seconds(result->stage.until - result->stage.from);
  if (result->missed_at) check.at_mono_ns = to_ns(*result->missed_at);
  check.bound = to_seconds(result->stage.has_fault ? app.recover_within : app.return_within);
  if (result->outcome == AppOutcome::kMet) {
    check.measured = to_seconds(result->outage);
    check.margin = *check.bound - *check.measured;
  }
  return check;
}

}  // namespace

std::string_view to_string(AppOutcome outcome) { return enum_name(outcome); }

std::string explain_app_stage(const PlannedApp& app, const AppStage& result) {
  std::string text = describe_app_outcome(app, result);
  if (result.outcome == AppOutcome::kBrokenBefore) return text;
  if (result.lost > 0 && result.lost == result.before) {
    text += result.lost == 1 ? fmt::format("; its only ready {} was on a lost node", app.unit())
                             : fmt::format("; all {} ready {}s were on lost nodes", result.lost, app.unit());
  }
  // A group's scheduler queues every launch, however soon it succeeds.
  if (result.waiting > 0)
    text += fmt::format("; {} {}", plural(result.waiting, app.unit()),
                        app.is_in_group() ? "waited for a launch" : "cannot be placed");
  if (result.starting > 0)
    text += fmt::format("; {} had not yet passed the startup probe", plural(result.starting, app.unit()));
  if (result.is_blocked) text += "; the creation of new pods is rejected";
  if (result.restarts > 0) text += fmt::format("; {}s restarted {}", app.unit(), plural(result.restarts, "time"));
  if (result.outcome != AppOutcome::kNotObserved && result.unobserved >= std::chrono::seconds(1))
    text += "; there was no data for " + rounded(result.unobserved);
  return text;
}

std::vector<AppResult> judge_apps(const RecordedRun& recorded) {
  const std::int64_t end = recorded.end_of_phases_mono_ns();
  const MonoTime start = mono_from_ns(recorded.run.fault_mono_ns.value_or(end));
  const std::vector<ServiceStage> stages =
      service_stages(recorded.plan.faults, start, mono_from_ns(recorded.healed_mono_ns()), mono_from_ns(end));
  std::vector<AppResult> results;
  for (PlannedApp app : recorded.plan.apps) {
    allow_for_new_master(recorded, stages, app);
    results.push_back({app, {}});
    for (const ServiceStage& stage : stages) {
      AppStage& judged = results.back().stages.emplace_back(judge_with_launch_bound(recorded, app, stage, start));
      if (judged.missed_at &&
          is_withdrawn(recorded.series, app, *judged.missed_at, *judged.missed_at + kDeletionShowsWithin)) {
        judged.outcome = AppOutcome::kNotObserved;
        judged.missed_at.reset();
      }
      if (stage.has_fault && !app.has_sole_service && survivors_fail_probes(recorded.instances, app, stage))
        judged.outcome = std::max(judged.outcome, AppOutcome::kUnsettled);
    }
  }
  return results;
}

const AppStage* worst_app_stage(const AppResult& result, bool has_fault) {
  const AppStage* worst = nullptr;
  for (const AppStage& judged : result.stages) {
    if (judged.stage.has_fault != has_fault || judged.stage.lacks_store) continue;
    // A pause between two faults may be too short for the instances to return.
    if (!has_fault && &judged != &result.stages.back() && !is_failure(judged.outcome)) continue;
    if (worst == nullptr || std::pair(judged.outcome, judged.outage) > std::pair(worst->outcome, worst->outage))
      worst = &judged;
  }
  return worst;
}

bool is_about_workload(const Check& check, const PlannedApp& app) {
  if (check.kind == CheckKind::kWorkload) return check.subject == app.name;
  const bool is_of_requests = check.question == Question::kDuringFault || check.question == Question::kAfterHeal;
  return is_of_requests && contains(app.services, check.subject);
}

std::vector<Check> check_workloads(const RecordedRun& recorded, std::span<const AppResult> results) {
  std::vector<Check> checks;
  for (const AppResult& result : results) {
    const PlannedApp& app = result.app;
    const AppStage* const faulty = recorded.plan.expects_outage ? nullptr : worst_app_stage(result, true);
    // Requests show more than the scheduler does, but no replacements, and a probe shows no quorum.
    const bool requests_suffice = app.has_sole_service && app.stale_balancers.empty() && !app.replace_within &&
                                  (app.has_own_requests || !app.needs_majority);
    if (faulty != nullptr && !(faulty->outcome == AppOutcome::kNotObserved && requests_suffice))
      checks.push_back(check_of_app_stage(recorded, app, faulty, Question::kReadyDuringFault));
    if (app.must_return)
      checks.push_back(check_of_app_stage(recorded, app, worst_app_stage(result, false), Question::kReadyAfterHeal));
  }
  return checks;
}

}  // namespace zq
