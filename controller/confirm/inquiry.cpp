#include "controller/confirm/inquiry.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "agent/base/list.h"
#include "results/store/inventory.h"
#include "results/traffic/failure_scene.h"
#include "results/verdict/proofs/proofs.h"
#include "results/verdict/services/service_text.h"
#include "results/verdict/services/service_verdict.h"

namespace zq {
namespace {

// For one repeat. Three members elect the wanted leader in at least one of ten testbeds with a probability of 98 %.
constexpr unsigned kMostTestbedsForRoles = 10;
// A recovery after this share of its time could be the same one as in the failed run, which was just too late.
constexpr double kClearRecovery = 0.75;
// A path with this many requests a second is busy. With less than this share of them, only health checks remain.
constexpr double kBusyPathRate = 2, kIdlePathShare = 0.25;

std::optional<Exemption> exemption_for(const Suspect& suspect) {
  const Result<IpAddress> address = IpAddress::parse(suspect.to.address);
  // Port 0 would spare the whole host.
  if (!address || suspect.to.port == 0) return std::nullopt;
  Exemption exemption;
  exemption.prefix = IpPrefix::host(*address);
  exemption.protocol = to_string(suspect.to.kind);
  exemption.port = suspect.to.port;
  return exemption;
}

HeldRoles roles_at_fault(const RecordedRun& recorded) {
  return roles_at(recorded.series, mono_from_ns(recorded.run.fault_mono_ns.value_or(0)));
}

// Returns a result without stages if the run has no such service.
ServiceResult result_of_service(const RecordedRun& recorded, const std::string& name) {
  for (const ServiceResult& result : recorded.result.services) {
    if (result.service.name == name) return result;
  }
  return {};
}

bool is_same_service(const PlannedService& a, const PlannedService& b) {
  const auto key = [](const PlannedService& service) {
    const Objective& objective = service.objective;
    return std::tie(service.target, objective.recover_within, objective.success, objective.timeout);
  };
  return key(a) == key(b);
}

// Returns why a run is no repeat of the original's fault, or an empty text.
std::string doubt_about_repeat(const RecordedRun& original, const RecordedRun& repeat) {
  if (!says_something(repeat.run.verdict)) return repeat.run.reason.empty() ? "it has not ended" : repeat.run.reason;
  if (!repeat.missing.empty() || !repeat.plan.unreadable.empty()) return "its record is damaged";
  if (const std::optional<std::string> doubt = repeat.doubt_about_faults()) return *doubt;
  if (repeat.plan.zones_cut != original.plan.zones_cut) return "its faults affected other zones";
  const HeldRoles before = roles_at_fault(original), now = roles_at_fault(repeat);
  return before == now ? "" : describe_role_change(before, now);
}

// Returns the requests a second that the service's programs sent in the baseline to each destination across the fault.
std::map<ServerPort, double> baseline_across_fault(const FailureScene& scene) {
  std::map<ServerPort, double> rates;
  for (const LinkFacts& facts : scene.links) {
    if (facts.crosses_fault && !facts.link.inbound &&
        (scene.reached.empty() || scene.reached.contains(facts.link.party)))
      rates[facts.link.to] += facts.before.offered();
  }
  return rates;
}

// A proxy may avoid a server for a while after an earlier fault. Sparing anything would then seem to help.
std::string doubt_about_traffic(const FailureScene& original, const FailureScene& repeat) {
  std::map<ServerPort, double> rates = baseline_across_fault(repeat);
  for (const auto& [to, rate] : baseline_across_fault(original)) {
    if (rate >= kBusyPathRate && rates[to] < kIdlePathShare * rate)
      return fmt::format("the traffic had not returned to port {} of {} when its fault began", to.port, to.address);
  }
  return "";
}

}  // namespace

Result<RecordedRun> load_for_inquiry(const Store& store, RunId run) {
  ZQ_TRY(RecordedRun recorded, RecordedRun::load(store, run, shows_roles));
  ZQ_TRY(recorded.missing, missing_data(store, run));
  return recorded;
}

Result<std::vector<RunRecord>> recorded_repeats(const Store& store, const RunRecord& original) {
  const RunFilter filter{.labels = {{kRepeatsLabel, original.session}}, .limit = RunFilter::kAll};
  ZQ_TRY(std::vector<RunRecord> runs, store.runs(filter));
  const std::string hash = runs.empty() ? "" : runs.front().setup_hash;
  std::erase_if(runs, [&](const RunRecord& run) { return run.setup_hash != hash; });
  return runs;
}

std::string Inquiry::why_not_testable(std::size_t suspect) const {
  const std::vector<Suspect>& all = failure_.diagnosis.suspects;
  const Suspect& tested = all.at(suspect);
  if (failure_.diagnosis.is_about_writes) return "a repeat is judged by its requests, and not by its writes";
  if (!tested.has_peer()) return "it has no path that a fault could spare";
  // A repeat would fail, and so seem to clear the suspect.
  if (!tested.via.empty() && tested.crosses_fault && tested.alternatives.empty())
    return "Kubernetes takes the pods of a lost node out of their Service, whatever is spared";
  if (!failure_.diagnosis.has_requests) return "no requests failed by which a repeat could be judged";
  if (!failure_.diagnosis.stage.has_fault) return "the service failed while no fault was in force";
  if (tested.kind == CauseKind::kOverload) return "an overload has no path that a fault could spare";
  const std::vector<RecordedFault>& faults = original_->plan.faults;
  const auto stops_peer = [&](const RecordedFault& fault) {
    return fault.processes && contains(fault.nodes, tested.peer.node);
  };
  if (std::ranges::any_of(faults, stops_peer) || std::ranges::none_of(faults, &RecordedFault::packets))
    return "the fault stopped processes, and only packets can be spared";
  if (!tested.crosses_fault || !exemption_for(tested)) return "this traffic did not cross the fault";
  // An exemption covers the connections to and from its address.
  if (&*std::ranges::find(all, tested.to, &Suspect::to) != &tested)
    return "sparing it would also spare a likelier suspect";
  return "";
}

SuspectSet Inquiry::candidates() const {
  SuspectSet testable;
  for (std::size_t i = 0; i < failure_.diagnosis.suspects.size(); ++i) {
    if (only_.value_or(i) == i && why_not_testable(i).empty()) testable.insert(i);
  }
  return testable;
}

std::string Inquiry::destinations(const SuspectSet& suspects) const {
  std::vector<std::string> texts;
  for (const std::size_t suspect : suspects) texts.push_back(failure_.suspects.at(suspect).destination);
  return texts.empty() ? "nothing" : fmt::to_string(fmt::join(texts, " and "));
}

// It does not depend on the suspects' ranks, so that the inquiries into several services share their repeats.
std::string Inquiry::label_of(const SuspectSet& spared) const {
  std::set<std::string> texts;
  for (const std::size_t suspect : spared) {
    const ServerPort& to = failure_.diagnosis.suspects.at(suspect).to;
    texts.insert(fmt::format("{}:{}/{}", to.address, to.port, to_string(to.kind)));
  }
  return texts.empty() ? "nothing" : fmt::to_string(fmt::join(texts, "+"));
}

RunOptions Inquiry::options_for(const SuspectSet& spared, RunOptions options) const {
  RepeatOptions repeat{.roles = roles_at_fault(*original_)};
  for (const std::size_t suspect : spared)
    repeat.spared.push_back(exemption_for(failure_.diagnosis.suspects.at(suspect)).value());
  options.repeat = std::move(repeat);
  options.labels[kRepeatsLabel] = original_->run.session;
  options.labels[kSparedLabel] = label_of(spared);
  // Otherwise `run --resume` would take a repeat for a run of the experiment.
  options.setup.insert({SetupKind::kOption, "--confirm", "true"});
  return options;
}

RepeatResult Inquiry::read(const RecordedRun& repeat, const SuspectSet& spared) const {
  RepeatResult result{.run = repeat.run.id, .spared = spared, .doubt = doubt_about_repeat(*original_, repeat)};
  if (!result.doubt.empty()) return result;
  const Diagnosis& diagnosis = failure_.diagnosis;
  const ServiceResult before = result_of_service(*original_, diagnosis.service);
  const ServiceResult now = result_of_service(repeat, diagnosis.service);
  const auto is_earlier = [&](const StageResult& other) { return other.stage.from < diagnosis.stage.from; };
  const auto index = static_cast<std::size_t>(std::ranges::count_if(before.stages, is_earlier));
  if (!is_same_service(before.service, now.service) || index >= now.stages.size() ||
      !now.stages[index].stage.has_fault) {
    result.doubt = "it did not measure the same service with the same objective during that fault";
    return result;
  }

  const StageResult& judged = now.stages[index];
  result.requests = {judged.requests, judged.failed};
  for (const Diagnosis& again : diagnose_services(repeat)) {
    if (!again.has_requests || again.is_about_writes || again.service != diagnosis.service ||
        again.stage.from != judged.stage.from)
      continue;
    result.failed = true;
    for (const std::size_t i : candidates()) {
      if (std::ranges::count(again.suspects, diagnosis.suspects[i].to, &Suspect::to) > 0) result.suspected.insert(i);
    }
  }
  if (result.failed) return result;
  if (judged.outcome != ObjectiveOutcome::kMet) {
    result.doubt =
        "the service's result is inconclusive: " + explain_stage(now.service, judged, repeat.failed_requests);
  } else if (!spared.empty() && *judged.recovered_after > kClearRecovery * now.service.objective.recover_within) {
    result.doubt = "the service recovered only just in time, as it might have without sparing";
  } else if (!spared.empty()) {
    result.doubt = doubt_about_traffic(FailureScene::of(*original_, before.service, before.stages[index]),
                                       FailureScene::of(repeat, now.service, judged));
  }
  return result;
}

Status Inquiry::take(const Store& store, RunId run) {
  ZQ_TRY(RecordedRun repeat, load_for_inquiry(store, run));
  for (const SuspectSet& spared : suspect_subsets(candidates())) {
    if (label_of(spared) == repeat.run.labels[kSparedLabel]) repeats_.push_back(read(repeat, spared));
  }
  std::ranges::sort(repeats_, {}, &RepeatResult::run);
  return {};
}

Status Inquiry::conduct(Campaign& campaign, const RunRequest& request, const Announce& announce) {
  unsigned testbeds = 0;
  while (state().outcome == SparingOutcome::kOpen) {
    const SuspectSet spared = state().next;
    ZQ_RETURN_IF_ERROR(request.target.discard());
    const RunRequest repeat{request.target, request.experiment, options_for(spared, request.options)};
    ZQ_TRY(const RunOutcome outcome, campaign.run(repeat, announce(spared)));
    ZQ_TRY(const RecordedRun recorded, load_for_inquiry(campaign.store(), outcome.id));
    const bool has_other_roles = recorded.run.end_cause == FindingCode::kRolesChanged;
    if (has_other_roles && request.target.is_disposable() && ++testbeds < kMostTestbedsForRoles) continue;
    testbeds = 0;
    repeats_.push_back(read(recorded, spared));
    if (outcome.verdict == RunVerdict::kAborted)
      return fail(ErrorCode::kCancelled, "run {} was aborted: {}", outcome.id, outcome.reason);
    if (!repeats_.back().doubt.empty()) break;
  }
  return campaign.release();
}

}  // namespace zq
