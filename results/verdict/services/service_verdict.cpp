#include "results/verdict/services/service_verdict.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"
#include "results/traffic/request_paths.h"
#include "results/traffic/risks.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/services/service_text.h"

namespace zq {
namespace {

// An unfinished run lacks the requests that ended within this time, which is no gap of their clients.
constexpr Nanos kTimeToRecordRequests = std::chrono::seconds(2);

// Stops counting the silent clients whose nodes left the run. Callers may get other answers in each zone, so a zone
// that still has nodes needs another client.
void excuse_departed_clients(const RecordedRun& recorded, const PlannedService& service,
                             std::vector<ServiceStage>& stages) {
  const std::set<std::string> departed = findings_in(recorded.events).nodes(FindingCode::kNodeLost);
  if (departed.empty()) return;
  std::set<std::string> zones_with_nodes;
  for (const NodeRecord& node : recorded.nodes) {
    if (!departed.contains(node.name)) zones_with_nodes.insert(node.zone);
  }
  for (ServiceStage& stage : stages) {
    const StageResult result = judge_stage(service, stage, recorded.requests);
    std::set<std::string> zones_with_clients;
    for (const PlannedClient& client : service.clients) {
      if (!departed.contains(client.node) && stage.counts(client.node)) zones_with_clients.insert(client.zone);
    }
    if (result.outcome != ObjectiveOutcome::kNotObserved || zones_with_clients.empty()) continue;
    for (const PlannedClient& client : service.clients) {
      const bool is_needed = zones_with_nodes.contains(client.zone) && !zones_with_clients.contains(client.zone);
      if (departed.contains(client.node) && result.unobserved.contains(client.node) && !is_needed)
        stage.lost.insert(client.node);
    }
  }
}

// A fault that ended because one service had failed was too short to show that the others survive it.
void doubt_shortened_fault(ServiceResult& service) {
  const auto last = std::find_if(service.stages.rbegin(), service.stages.rend(),
                                 [](const StageResult& result) { return result.stage.has_fault; });
  if (last == service.stages.rend() || last->outcome != ObjectiveOutcome::kMet) return;
  last->outcome = ObjectiveOutcome::kTooFewRequests;
  last->recovered_after.reset();
}

// Only its content could tell whether such a page has served. Every cause has an example every few seconds.
void doubt_similar_pages(const RecordedRun& recorded, const PlannedService& service, StageResult& result) {
  if (result.outcome != ObjectiveOutcome::kMissed) return;
  std::set<FailureCause> causes;
  for (const FailedRequest& example : recorded.failed_requests) {
    const MonoTime at = mono_from_ns(example.at_mono_ns);
    if (example.service != service.name || !result.stage.counts(example.node)) continue;
    if (at >= result.judged_from && at < result.stage.until) causes.insert(example.cause);
  }
  causes.erase(FailureCause::kNotSent);
  if (causes == std::set{FailureCause::kSimilarPage}) result.outcome = ObjectiveOutcome::kSimilarPage;
}

VerdictCode code_of_stage(const StageResult& result) {
  static const std::map<ObjectiveOutcome, VerdictCode> kCodes{
      {ObjectiveOutcome::kMet, VerdictCode::kHeld},
      {ObjectiveOutcome::kMissed, VerdictCode::kObjectiveMissed},
      {ObjectiveOutcome::kStillFailing, VerdictCode::kPhaseTooShort},
      {ObjectiveOutcome::kTooFewRequests, VerdictCode::kPhaseTooShort},
      {ObjectiveOutcome::kShortOfCpu, VerdictCode::kShortOfCpu},
      {ObjectiveOutcome::kSimilarPage, VerdictCode::kSimilarPage}};
  const auto found = kCodes.find(result.outcome);
  return found == kCodes.end() ? VerdictCode::kNotObserved : found->second;
}

// Returns the worst of the stages with a fault, or of those without; null if none counts.
const StageResult* deciding_stage(const RecordedRun& recorded, const ServiceResult& service, bool has_fault) {
  const StageResult* worst = nullptr;
  for (const StageResult& result : service.stages) {
    if (result.stage.has_fault != has_fault || is_expected_outage(recorded.plan, service, result)) continue;
    if (result.outcome == ObjectiveOutcome::kMissed) return &result;
    if (worst == nullptr || stage_severity(result) >= stage_severity(*worst)) worst = &result;
  }
  return worst;
}

Check check_of_stage(const RecordedRun& recorded, const PlannedService& service, const StageResult* result,
                     Question question) {
  Check check = Check::of(CheckKind::kService, service.name, question);
  const bool is_undisturbed = result != nullptr && result->stage.is_undisturbed;
  check.title = fmt::format("{} served {}", service.name,
                            question == Question::kDuringFault ? "during the fault"
                            : is_undisturbed                   ? "without a fault"
                                                               : "after the heal");
  check.definition = describe_objective(service);
  check.unit = "s";
  check.bound = to_seconds(service.objective.time_to_recover(question == Question::kDuringFault));
  if (result == nullptr) {
    check.evidence = "the run ended before that time";
    return check;
  }
  check.decide(code_of_stage(*result));
  check.evidence = explain_stage(service, *result, recorded.failed_requests);
  check.watched = to_seconds(result->stage.until - result->stage.from);
  if (result->missed_at) check.at_mono_ns = to_ns(*result->missed_at);
  if (result->recovered_after) {
    check.measured = to_seconds(*result->recovered_after);
    check.margin = *check.bound - *check.measured;
  }
  return check;
}

// A proxy accepts connections with nothing behind it.
void doubt_accepted_connections(const RecordedRun& recorded, const PlannedService& service, const ServiceStage& stage,
                                Check& check) {
  if (!service.only_connects || !check.is_confirmed()) return;
  const std::optional<Party> proxy = find_proxy_of_lost_server(recorded, service.name, stage);
  if (!proxy) return;
  check.decide(VerdictCode::kNoData);
  check.evidence = fmt::format(
      "{} on {} accepted the connections, which shows nothing about the servers behind it; send a real request, with a "
      "URL like http://, redis:// or postgres://, or with a command",
      proxy->owner, proxy->node);
}

// A deposed leader still shows the writes that it is going to discard. A replica that stays apart may have other data
// than the one that answered the read-back.
std::string why_unsteady(const RecordedRun& recorded) {
  const Findings findings = findings_in(recorded.events);
  const auto found = std::ranges::find(findings.all(), FindingCode::kWritersStoppedEarly, &RunFinding::code);
  if (found != findings.all().end()) return found->text;
  const std::set<Risk> apart = find_servers_apart(recorded);
  return apart.empty() ? "" : apart.begin()->text();
}

// The earlier writes are read only during the first fault. A restart takes nothing away for long.
bool loses_other_nodes_later(const RecordedPlan& plan) {
  const RecordedFault* first = nullptr;
  for (const RecordedFault& fault : plan.faults) {
    if (fault.lost.empty() || fault.is_partial || fault.from_ns == fault.until_ns) continue;
    if (first == nullptr) first = &fault;
    if (fault.from_ns > first->from_ns && !std::ranges::includes(first->lost, fault.lost)) return true;
  }
  return false;
}

// Returns why the run cannot show that the writes are safe without the lost zone, or nothing.
std::string why_survivors_are_unchecked(const RecordedRun& recorded, const ServiceResult& result) {
  const auto must_be_read = [&](const ServiceWrite& write) {
    return write.service == result.service.name && write.must_be_read;
  };
  if (std::ranges::none_of(recorded.service_writes, must_be_read)) return "";
  if (!recorded.plan.expects_outage && loses_other_nodes_later(recorded.plan))
    return "only the survivors of the first fault were asked for the earlier writes; lose each zone in a run of its "
           "own";
  if (result.writes.were_in_reach) return "";
  const auto is_served_without_zone = [](const StageResult& judged) {
    return judged.stage.tests_survival() && !judged.stage.lost.empty() && judged.outcome == ObjectiveOutcome::kMet;
  };
  const auto takes_zone = [](const RecordedFault& fault) { return !fault.lost.empty() && !fault.is_partial; };
  if (!recorded.plan.expects_outage && std::ranges::any_of(recorded.plan.faults, takes_zone) &&
      std::ranges::any_of(result.stages, is_served_without_zone))
    return "the fault ended before the survivors had shown the writes from before it; raise --measure, or lower "
           "`settle`";
  const bool has_kept_cache = contains(findings_in(recorded.events).codes(), FindingCode::kMilderThanPowerLoss);
  return has_kept_cache && recorded.plan.expects_outage
             ? "the lost nodes kept their unsynced writes, which a real power failure would have lost"
             : "";
}

// A client gives the cause with each write that it has read, but could not decide.
std::string why_writes_are_unread(const RecordedRun& recorded, const PlannedService& service) {
  const char* const unread = recorded.run.goes_on() ? "the read-back is not over"
                             : recorded.run.end_cause || recorded.run.is_cut_short()
                                 ? "the run ended before they were read back"
                                 : "their reads failed, or did not end in time";
  std::set<std::string> causes;
  for (const ServiceWrite& write : recorded.service_writes) {
    if (write.service == service.name && write.must_be_read && !write.copies)
      causes.insert(write.detail.empty() ? unread : write.detail);
  }
  return fmt::to_string(fmt::join(causes, "; or "));
}

Check check_of_writes(const RecordedRun& recorded, const ServiceResult& result, bool is_zone_test) {
  const WriteResult& writes = result.writes;
  Check check = Check::of(CheckKind::kService, result.service.name, Question::kWrites);
  check.title = result.service.name + " kept its writes";
  check.definition = "each acknowledged write took effect once";
  check.evidence = fmt::to_string(fmt::join(describe_writes(result.service, writes), "; "));
  if (writes.unread > 0) check.evidence += ": " + why_writes_are_unread(recorded, result.service);
  if (fails_by_writes(result.service, writes)) {
    check.is_of_safety = true;
    check.decide(VerdictCode::kViolated);
  } else if (writes.unanswered > 0) {
    check.needed_cpu = {result.stages.front().judged_from, result.stages.front().stage.until};
    check.decide(VerdictCode::kObjectiveMissed);
  } else {
    std::string doubt = why_unsteady(recorded);
    if (doubt.empty() && is_zone_test) doubt = why_survivors_are_unchecked(recorded, result);
    if (!doubt.empty()) check.evidence += "; but " + doubt;
    const bool are_known = doubt.empty() && writes.unread == 0 && writes.acknowledged > 0;
    check.decide(are_known ? VerdictCode::kHeld : VerdictCode::kNoData);
  }
  return check;
}

}  // namespace

std::vector<ServiceResult> judge_services(const RecordedRun& recorded) {
  std::vector<ServiceResult> results;
  const std::int64_t end = recorded.end_of_phases_mono_ns();
  const bool is_open = recorded.run.goes_on() || recorded.run.is_cut_short();
  const MonoTime start = mono_from_ns(recorded.run.fault_mono_ns.value_or(end));
  for (const PlannedService& service : recorded.plan.services) {
    const Nanos unreported = is_open ? service.objective.timeout + kTimeToRecordRequests : Nanos{};
    std::vector<ServiceStage> stages = service_stages(
        recorded.plan.faults, start, mono_from_ns(recorded.healed_mono_ns()), mono_from_ns(end) - unreported);
    excuse_departed_clients(recorded, service, stages);
    results.push_back(judge_service(service, stages, recorded.requests));
    std::set<std::string> lost_clients;
    for (const ServiceStage& stage : stages) lost_clients.insert(stage.lost.begin(), stage.lost.end());
    const std::vector<StageResult>& judged = results.back().stages;
    const auto fault =
        std::ranges::find_if(judged, [](const StageResult& each) { return each.stage.tests_survival(); });
    results.back().writes = judge_writes(service, recorded.service_writes, lost_clients,
                                         fault != judged.end() && fault->outcome == ObjectiveOutcome::kMet);
    for (StageResult& result : results.back().stages) {
      doubt_similar_pages(recorded, service, result);
      const auto is_missed_with = [&](const std::vector<RequestInterval>& requests) {
        return judge_stage(service, result.stage, requests).outcome == ObjectiveOutcome::kMissed;
      };
      doubt_starved_stage(recorded.series, recorded.requests, service, is_missed_with, result);
    }
    if (has_event(recorded.events, EventKind::kEarlyEnd)) doubt_shortened_fault(results.back());
  }
  return results;
}

std::pair<int, Nanos> stage_severity(const StageResult& result) {
  if (result.outcome == ObjectiveOutcome::kMet) return {0, *result.recovered_after};
  return {result.outcome == ObjectiveOutcome::kMissed ? 2 : 1, Nanos{}};
}

bool is_expected_outage(const RecordedPlan& plan, const ServiceResult& service, const StageResult& result) {
  if (result.stage.lacks_store || !plan.expects_outage) return result.stage.lacks_store;
  // The outage may outlast a short pause between two faults.
  const bool is_pause = result.stage.until < service.stages.back().stage.until;
  return result.stage.has_fault || (is_pause && result.miss == ObjectiveMiss::kNone);
}

std::vector<Check> check_services(const RecordedRun& recorded, std::span<const ServiceResult> results,
                                  bool is_zone_test) {
  std::vector<Check> checks;
  for (const ServiceResult& result : results) {
    const PlannedService& service = result.service;
    if (const StageResult* const faulty = deciding_stage(recorded, result, true)) {
      checks.push_back(check_of_stage(recorded, service, faulty, Question::kDuringFault));
      if (is_zone_test) doubt_accepted_connections(recorded, service, faulty->stage, checks.back());
    }
    const bool saw_heal = !result.stages.empty() && !result.stages.back().stage.has_fault;
    const StageResult* const healed = saw_heal ? deciding_stage(recorded, result, false) : nullptr;
    checks.push_back(check_of_stage(recorded, service, healed, Question::kAfterHeal));
    if (service.checks_writes || !result.writes.wrong.empty())
      checks.push_back(check_of_writes(recorded, result, is_zone_test));
  }
  return checks;
}

}  // namespace zq
