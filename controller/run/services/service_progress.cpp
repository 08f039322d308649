#include "controller/run/services/service_progress.h"

#include <algorithm>

#include "agent/base/text.h"
#include "controller/plan/services.h"
#include "controller/run/judging.h"
#include "controller/run/platform.h"
#include "controller/run/services/write_removal.h"
#include "results/records/rate_text.h"
#include "results/store/log_mask.h"
#include "results/store/recorded_run.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/services/objective.h"
#include "results/verdict/services/service_text.h"

namespace zq {
namespace {

constexpr Nanos kHealthyBeforeBaseline = std::chrono::seconds(2);
// A service that is just starting may answer 404, or not be in DNS yet. After this time, waiting is unlikely to help.
constexpr Nanos kWrongRequestGrace = std::chrono::seconds(5);
// How long after the deadline of its last request the report of an interval may take.
constexpr Nanos kReportDelay = std::chrono::seconds(2);
// How long a read-back may make no progress, beyond the time that its writes get to settle.
constexpr Nanos kStalledReadBack = std::chrono::seconds(15);
constexpr Nanos kReadBackProgressEach = std::chrono::seconds(10);
constexpr std::uint64_t kManyWrites = 1'000'000'000;
constexpr Nanos kReportsEach = std::chrono::milliseconds(100);

// Returns the time up to which all clients have reported, except for those on nodes that have left the run.
MonoTime all_reported_until(const RunContext& run, const PlannedService& service) {
  const auto& reported = run.hub.clients().recent(service.name).reported_until;
  const auto departed = run.log.findings().nodes(FindingCode::kNodeLost);
  MonoTime until = run.clock.now();
  for (const PlannedClient& client : service.clients) {
    if (departed.contains(client.node)) continue;
    until = std::min(until, reported.contains(client.node) ? reported.at(client.node) : MonoTime{});
  }
  return until;
}

// Returns whether the client has used all its sessions, and has had the objective's share of successes since `from`.
bool is_client_served(const PlannedClient& client, const Objective& objective, MonoTime from,
                      std::span<const RequestInterval> requests) {
  std::uint64_t kept = 0, ok = 0, failed = 0;
  for (const RequestInterval& interval : requests) {
    if (interval.node != client.node) continue;
    if (interval.kept) kept += interval.ok;
    if (interval.until() <= from) continue;
    ok += interval.ok;
    failed += interval.failed();
  }
  return ok > 0 && kept >= client.sessions &&
         static_cast<double>(ok) >= objective.success * static_cast<double>(ok + failed);
}

// Returns whether no request has ever succeeded, for a reason that lies in the cluster file.
bool has_wrong_request(const ClientLog::Recent& recent) {
  constexpr int kTooManyRequests = 429;
  const auto has_success = [](const RequestInterval& interval) { return interval.ok > 0; };
  if (!recent.last_failure || std::ranges::any_of(recent.requests, has_success)) return false;
  const FailedRequest& failure = *recent.last_failure;
  return failure.cause == FailureCause::kName || failure.cause == FailureCause::kTls ||
         failure.cause == FailureCause::kNotSent || (failure.status / 100 == 4 && failure.status != kTooManyRequests);
}

// Shows what a user needs to tell a wrong request from a broken program, and both from a busy machine.
void show_why_unserved(const RunContext& run, const PlannedService& service) {
  const ClientLog::Recent& recent = run.hub.clients().recent(service.name);
  if (recent.requests.empty()) return;
  std::uint64_t ok = 0, failed = 0;
  for (const RequestInterval& interval : recent.requests) {
    ok += interval.ok;
    failed += interval.failed();
  }
  std::string text = fmt::format("{}: {} of {} {} failed", service.name, failed, ok + failed,
                                 service.has_steps ? "journeys" : "requests");
  std::vector<std::string> steps;
  for (const auto& [step, count] : recent.failures_by_step) steps.push_back(fmt::format("{} in step {}", count, step));
  if (!steps.empty()) text += "; of the recorded examples, " + join_and(steps);
  const bool was_busy = was_short_of_cpu(run.hub.series().recent(), recent.requests.front().from(), run.clock.now());
  run.listener.step(text + (was_busy ? "; the machine was short of CPU, so try a lower --rate" : ""));
  for (const Platform* const platform : run.platforms) {
    for (const std::string& line : platform->last_lines(run.cluster, service.target)) run.listener.step(line);
  }
}

Status give_up_service(const RunContext& run, Preparation& preparation, const PlannedService& service,
                       const std::string& what) {
  show_why_unserved(run, service);
  std::string example;
  if (const auto& failure = run.hub.clients().recent(service.name).last_failure) {
    example = fmt::format(" (from {}: {})", failure->node.empty() ? "the controller" : failure->node, failure->text());
    if (failure->cause == FailureCause::kResponse && !failure->detail.empty()) {
      RecordedRun names;
      names.nodes = run.records.nodes();
      run.listener.step(
          fmt::format("the last response of {}: {}", service.name, LogMask(names).apply(failure->detail)));
    }
  }
  const std::string why = fmt::format("service '{}' at {} {}{}", service.name, service.target, what, example);
  const ServiceSpec& spec = *std::ranges::find(run.cluster.services, service.name, &ServiceSpec::name);
  const char* const remedy = spec.is_discovered_entry
                                 ? "; if it limits the rate, lower --rate, or give it the annotation zonequake/accept"
                                 : "";
  const bool others_remain = std::ranges::any_of(preparation.plan.apps, [&](const PlannedApp& app) {
    return !app.is_shared && app.no_requests != NoRequests::kUnanswered && !contains(app.services, service.name);
  });
  if (!spec.is_probe || !others_remain)
    return run.log.end_with({FindingCode::kNotReady, why + "; no fault was injected" + remedy});
  run.listener.step(why + "; its workloads cannot pass");
  return plan_without_service(run, preparation, service.name, why);
}

std::string why_baseline_is_unmet(const StageResult& result) {
  if (result.outcome == ObjectiveOutcome::kTooFewRequests)
    return fmt::format("needs a higher `rate`: {} requests in the baseline are too few to judge it", result.requests);
  if (result.outcome == ObjectiveOutcome::kNotObserved) return "was not measured by all of its clients in the baseline";
  return fmt::format("failed {} of {} requests in the baseline", result.failed, result.requests);
}

Nanos settle_time(const RunContext& run, const PlannedService& service) {
  return std::ranges::find(run.cluster.services, service.name, &ServiceSpec::name)->settle;
}

// Waits until each client has found a write, and has not found one that was never made.
Status require_proven_read_back(const RunContext& run, Watch& watch, const PlannedService& service) {
  const MonoTime deadline = run.clock.now() + run.experiment.steady.timeout + settle_time(run, service);
  std::string flaw;
  for (const PlannedClient& client : service.clients) {
    while (true) {
      const auto& states = run.hub.clients().recent(service.name).read_backs;
      const ReadBackState state = states.contains(client.node) ? states.at(client.node) : ReadBackState{};
      if (state.is_proven && !state.problem.empty()) flaw = state.problem;
      if (state.is_proven) break;
      if (!state.problem.empty() || run.clock.now() > deadline) {
        return run.log.end_with(
            {FindingCode::kNotReady,
             fmt::format("the check of the writes of service '{}' {}; no fault was injected, and `zonequake try` shows "
                         "its requests",
                         service.name, state.problem.empty() ? "has not proven itself in time" : state.problem)});
      }
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kRequestInterval, {}));
    }
  }
  if (flaw.empty()) return {};
  run.log.announce(EventKind::kNote,
                   fmt::format("the run cannot pass, as the check of the writes of {} {}", service.name, flaw));
  return {};
}

// A login page needs nothing of what the user has asked about. An entry that discovery has found gets only a warning.
Status require_named_page(const RunContext& run, const PlannedService& service, MonoTime since) {
  const ClientLog::OtherPage page = run.hub.clients().other_page(service.name, since);
  if (page.url.empty()) return {};
  const ServiceSpec& spec = *std::ranges::find(run.cluster.services, service.name, &ServiceSpec::name);
  if (page.asks_for_login && run.experiment.verify.zone_rules && !spec.is_discovered_entry) {
    return run.log.end_with(
        {FindingCode::kNotReady,
         fmt::format("{} redirects to a login page, so a test would show nothing about what is behind it; log in with "
                     "steps (`zonequake help steps`), or use the URL {} to test that page; no fault was injected",
                     service.target, page.url)});
  }
  run.log.announce(EventKind::kOtherPage,
                   fmt::format("{} redirects to {}, so that is the page that was tested", service.name, page.url));
  return {};
}

// Returns the reads and removals that the clients still have to do. A client that has not begun counts as many.
std::uint64_t pending_writes(const RunContext& run, const PlannedService& service, MonoTime stopped) {
  const ClientLog::Recent& recent = run.hub.clients().recent(service.name);
  const auto departed = run.log.findings().nodes(FindingCode::kNodeLost);
  std::uint64_t pending = 0;
  for (const auto& [node, state] : recent.read_backs) {
    // The report of a time comes only once all its journeys have ended.
    const bool has_stopped = state.has_begun && recent.reported_until.at(node) > stopped + kReportDelay;
    if (!departed.contains(node)) pending += state.pending + (has_stopped ? 0 : kManyWrites);
  }
  return pending;
}

// The verdict also knows the latencies, and so may leave out one more interval at the end.
ServiceStage reported_part(const RunContext& run, const PlannedService& service, ServiceStage stage) {
  stage.lost.merge(run.log.findings().nodes(FindingCode::kNodeLost));
  stage.until = std::max(stage.from, all_reported_until(run, service) - kRequestInterval);
  return stage;
}

bool is_settled(const RunContext& run, const PlannedService& service, const ServiceStage& stage) {
  const ClientLog::Recent& recent = run.hub.clients().recent(service.name);
  const auto is_reading = [](const auto& client) { return client.second.reads_earlier; };
  return std::ranges::none_of(recent.read_backs, is_reading) &&
         has_settled(service, reported_part(run, service, stage), recent.requests);
}

}  // namespace

bool has_served_for(const RunContext& run, const PlannedService& service, Nanos length) {
  const MonoTime until = all_reported_until(run, service);
  const std::vector<RequestInterval>& requests = run.hub.clients().recent(service.name).requests;
  return std::ranges::all_of(service.clients, [&](const PlannedClient& client) {
    return is_client_served(client, service.objective, until - std::max(length, 2 * request_spacing(client)), requests);
  });
}

ObjectiveOutcome outcome_since_heal(const RunContext& run, const PlannedService& service, MonoTime healed) {
  const ServiceStage stage = reported_part(run, service, {.from = healed, .until = healed});
  if (stage.until == healed) return ObjectiveOutcome::kTooFewRequests;
  return judge_stage(service, stage, run.hub.clients().recent(service.name).requests).outcome;
}

Status wait_for_services(const RunContext& run, Watch& watch, Preparation& preparation) {
  const MonoTime started = run.clock.now();
  const std::vector<PlannedService> services = preparation.plan.services;  // the plan may change
  for (const PlannedService& service : services) {
    run.listener.step(fmt::format("sending {} to {}", describe_rate(service, service.rate()), service.name));
    MonoTime may_be_right = started;  // a program that is slow to listen gets the same grace afterwards
    while (!has_served_for(run, service, kHealthyBeforeBaseline)) {
      const bool is_wrong =
          !run.options.were_requests_served && has_wrong_request(run.hub.clients().recent(service.name));
      if (!is_wrong) may_be_right = run.clock.now();
      const Nanos limit = is_wrong ? kWrongRequestGrace : run.experiment.steady.timeout;
      if (run.clock.now() - (is_wrong ? may_be_right : started) > limit) {
        ZQ_RETURN_IF_ERROR(
            give_up_service(run, preparation, service, "did not serve all clients within " + format_duration(limit)));
        break;
      }
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kRequestInterval, {}));
    }
  }
  return {};
}

Status require_baseline_objectives(const RunContext& run, Watch& watch, Preparation& preparation, MonoTime from) {
  if (const Nanos allowed = longest_allowed_loss(run.cluster); allowed > Nanos{} && !preparation.plan.faults.empty()) {
    run.listener.step(
        fmt::format("writing for {} more, as `allowed_loss` covers the last writes", format_duration(allowed)));
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + allowed, {}));
  }
  const MonoTime deadline = run.clock.now() + run.experiment.steady.timeout;
  while (run.options.judges_baseline) {
    const MonoTime until = run.clock.now();
    ZQ_RETURN_IF_ERROR(await_requests(run, watch, preparation.plan));
    bool are_all_met = true;
    const std::vector<PlannedService> services = preparation.plan.services;  // the plan may change
    for (const PlannedService& service : services) {
      const std::vector<RequestInterval>& requests = run.hub.clients().recent(service.name).requests;
      // Memory has only the end of a very long baseline.
      const MonoTime since = requests.empty() ? from : std::max(from, requests.front().from());
      const StageResult result = judge_baseline(service, since, until, requests);
      if (result.outcome == ObjectiveOutcome::kMet) continue;
      are_all_met = false;
      // New requests decide it sooner than they would outweigh the unknown ones.
      if (result.outcome == ObjectiveOutcome::kNotObserved) from = until;
      if (result.outcome == ObjectiveOutcome::kMissed || until > deadline)
        ZQ_RETURN_IF_ERROR(give_up_service(run, preparation, service, why_baseline_is_unmet(result)));
    }
    if (are_all_met) break;
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kRequestInterval, {}));
  }
  for (const PlannedService& service : preparation.plan.services) {
    if (service.checks_writes) ZQ_RETURN_IF_ERROR(require_proven_read_back(run, watch, service));
    ZQ_RETURN_IF_ERROR(require_named_page(run, service, from));
  }
  return {};
}

std::vector<ServiceStage> planned_stages(const Plan& plan, MonoTime start) {
  std::vector<RecordedFault> faults;
  for (const PlannedFault& planned : plan.faults) {
    faults.push_back({.kind = planned.kind,
                      .phase = planned.phase,
                      .from_ns = planned.window.from.count(),
                      .until_ns = planned.window.until.count(),
                      .lost = planned.lost,
                      .degraded = planned.degraded,
                      .outage_ns = planned.outage.count()});
  }
  const PlannedPhase& recovery = plan.phases.back();
  return service_stages(faults, start, start + recovery.from, start + recovery.until);
}

const PlannedService* find_failed_service(const RunContext& run, const Plan& plan, const ServiceStage& stage) {
  for (const PlannedService& service : plan.services) {
    if (is_certain_to_miss(service, stage, run.clock.now(), run.hub.clients().recent(service.name).requests))
      return &service;
  }
  return nullptr;
}

bool services_have_settled(const RunContext& run, const Plan& plan, const ServiceStage& stage) {
  return std::ranges::all_of(plan.services,
                             [&](const PlannedService& service) { return is_settled(run, service, stage); });
}

bool has_failed_beyond_doubt(const RunContext& run, const PlannedService& service, const ServiceStage& stage) {
  const auto is_missed_with = [&](const std::vector<RequestInterval>& requests) {
    return is_certain_to_miss(service, stage, run.clock.now(), requests);
  };
  const std::vector<RequestInterval>& requests = run.hub.clients().recent(service.name).requests;
  const std::vector<Series>* const series = run.hub.series().history();
  if (series == nullptr || !is_missed_with(requests)) return false;
  StageResult result = judge_stage(service, reported_part(run, service, stage), requests);
  doubt_starved_stage(*series, requests, service, is_missed_with, result);
  return result.outcome == ObjectiveOutcome::kMissed;
}

bool has_to_serve(const Plan& plan, const ServiceStage& stage) {
  return !stage.lacks_store && (!stage.has_fault || !plan.expects_outage);
}

void announce_failures(const RunContext& run, const Plan& plan, MonoTime start, std::set<std::string>& announced) {
  if (announced.size() == plan.services.size()) return;
  const MonoTime now = run.clock.now();
  for (const ServiceStage& stage : planned_stages(plan, start)) {
    if (now < stage.from || now >= stage.until || !has_to_serve(plan, stage)) continue;
    for (const PlannedService& service : plan.services) {
      if (announced.contains(service.name) || !has_failed_beyond_doubt(run, service, stage)) continue;
      announced.insert(service.name);
      run.listener.trouble(service.name + " has missed its objective");
    }
  }
}

bool services_are_decided(const RunContext& run, const Plan& plan, const ServiceStage& stage) {
  return std::ranges::all_of(plan.services, [&](const PlannedService& service) {
    return is_settled(run, service, stage) || has_failed_beyond_doubt(run, service, stage);
  });
}

bool services_need_longer(const RunContext& run, const Plan& plan, MonoTime healed) {
  return std::ranges::any_of(plan.services, [&](const PlannedService& service) {
    const ObjectiveOutcome outcome = outcome_since_heal(run, service, healed);
    return outcome != ObjectiveOutcome::kMet && outcome != ObjectiveOutcome::kMissed;
  });
}

Status await_requests(const RunContext& run, Watch& watch, const Plan& plan) {
  const MonoTime until = run.clock.now();
  for (const PlannedService& service : plan.services) {
    const MonoTime deadline = until + service.objective.timeout + kReportDelay;
    while (all_reported_until(run, service) < until && run.clock.now() < deadline)
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kReportsEach, {}));
  }
  return {};
}

Status read_back_writes(const RunContext& run, Watch& watch, const Plan& plan) {
  const MonoTime stopped = run.clock.now();
  run.hub.clients().begin_read_back();
  for (const PlannedService& service : plan.services) {
    if (!service.checks_writes) continue;
    run.listener.step("reading back the writes of " + service.name);
    const Nanos timeout = settle_time(run, service) + service.objective.timeout + kStalledReadBack;
    MonoTime deadline = run.clock.now() + timeout, shown_at = run.clock.now();
    for (std::uint64_t left = pending_writes(run, service, stopped); left > 0 && run.clock.now() < deadline;) {
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kRequestInterval, {}));
      const std::uint64_t before = std::exchange(left, pending_writes(run, service, stopped));
      // A missing write adds reads.
      if (left != before) deadline = run.clock.now() + timeout;
      if (left == 0 || left >= kManyWrites || run.clock.now() < shown_at + kReadBackProgressEach) continue;
      shown_at = run.clock.now();
      run.listener.step(fmt::format("reading back the writes of {}: {} left", service.name, left));
    }
    for (const auto& [node, state] : run.hub.clients().recent(service.name).read_backs) {
      if (state.pending > 0 && !state.problem.empty())
        run.log.announce(EventKind::kNote, fmt::format("{} cannot read back the writes of {}: {}",
                                                       describe_service_client(node), service.name, state.problem));
    }
  }
  report_unremoved_writes(run, plan);
  return {};
}

}  // namespace zq
