#include "results/verdict/services/objective.h"

#include <algorithm>
#include <cmath>

#include "results/verdict/services/stage_requests.h"

namespace zq {
namespace {

// So many requests show a service that loses a tenth in 97 of 100 stages, and a command sends them in 25 s.
constexpr std::uint64_t kFewestRequests = 50;
// An outage in this last part of a stage prevents a pass, because its length is unknown.
constexpr Nanos kEndOfStage = std::chrono::seconds(2);
// A stage has settled after this time without a failure, and with so many times the requests that it needs.
constexpr Nanos kCleanStretch = std::chrono::seconds(10);
constexpr std::uint64_t kCleanFactor = 6;
// A latency rises if its median grows by this share of the timeout, from one half of that time to the other.
constexpr double kRisingShareOfTimeout = 0.01;

std::size_t deadline_of(const Objective& objective, const ServiceStage& stage) {
  return stage.is_undisturbed ? 0 : slots_in(objective.time_to_recover(stage.has_fault));
}

// Judges a stage under one assumption about its unknown requests.
class StageJudge {
 public:
  StageJudge(const Objective& objective, const StageRequests& requests, UnknownRequests unknown)
      : requests_(requests),
        unknown_(unknown),
        budget_(objective),
        result_(requests.totals()),
        needed_(result_.stage.is_undisturbed ? kFewestRequests : requests_needed(objective)),
        deadline_(deadline_of(objective, result_.stage)) {
    for (const SlotRange outage : outages_) {
      if (outage.from < deadline_) recovery_ = outage.until;
      result_.outage += (is_over(outage.until) ? time_of(outage.until) : result_.stage.until) - time_of(outage.from);
    }
  }

  StageResult judge() && {
    const GroupedRequests measured = requests_.since(deadline_, unknown_);
    const bool is_late =
        recovery_ > deadline_ && budget_.dense_start(std::span(slots_).subspan(deadline_, recovery_ - deadline_));
    if (is_late || budget_.is_spent(measured.total) || any_fails(measured)) {
      describe_miss(measured, is_late);
    } else {
      judge_without_miss(measured);
    }
    return std::move(result_);
  }

 private:
  [[nodiscard]] MonoTime time_of(std::size_t slot) const { return result_.stage.from + length_of_slots(slot); }
  [[nodiscard]] bool is_over(std::size_t outage_end) const {
    return outage_end + slots_in(kEndOfStage) <= slots_.size();
  }

  // Takes the requests of one group or session.
  [[nodiscard]] bool fails(RequestCount count) const {
    return budget_.is_spent_by_group(count, requests_.groups().size() + result_.sessions);
  }

  [[nodiscard]] bool any_fails(const GroupedRequests& counts) const {
    const auto is_failing = [this](RequestCount count) { return fails(count); };
    return std::ranges::any_of(counts.groups, is_failing) || std::ranges::any_of(counts.sessions, is_failing);
  }

  [[nodiscard]] bool is_proof(const GroupedRequests& counts) const {
    const auto was_served = [](RequestCount count) { return count.failed < count.requests; };
    return counts.total.requests >= needed_ && budget_.allows(counts.total) && !any_fails(counts) &&
           std::ranges::all_of(counts.groups, was_served) && std::ranges::all_of(counts.sessions, was_served);
  }

  // The requests between the recovery and the deadline cannot cause a miss, but they can complete the proof.
  void judge_without_miss(const GroupedRequests& measured) {
    const std::size_t recovery = std::min(recovery_, deadline_);
    const GroupedRequests recovered = requests_.since(recovery, unknown_);
    set_judged(recovery, recovered);
    if (!outages_.empty() && !is_over(outages_.back().until)) {
      result_.outcome = ObjectiveOutcome::kStillFailing;
      set_judged(outages_.back().from, requests_.since(outages_.back().from, unknown_));
    } else if (is_proof(measured) || (budget_.allows(measured.total) && is_proof(recovered))) {
      result_.outcome = ObjectiveOutcome::kMet;
      set_recovery(recovery);
    } else {
      result_.outcome = ObjectiveOutcome::kTooFewRequests;
    }
  }

  void describe_miss(const GroupedRequests& measured, bool is_late) {
    result_.outcome = ObjectiveOutcome::kMissed;
    result_.missed_at = time_of(deadline_);
    set_judged(deadline_, measured);
    if (!is_late) {
      result_.miss = ObjectiveMiss::kShare;
      const auto later = std::ranges::lower_bound(outages_, deadline_, {}, &SlotRange::from);
      if (later != outages_.end()) result_.missed_at = time_of(later->from);
    } else if (is_over(recovery_) && budget_.allows(requests_.since(recovery_, unknown_).total)) {
      result_.miss = ObjectiveMiss::kLate;
      set_recovery(recovery_);
    } else {
      result_.miss = ObjectiveMiss::kNoRecovery;
    }
    for (std::size_t i = 0; i < measured.groups.size(); ++i) {
      if (fails(measured.groups[i])) result_.failing.push_back(requests_.groups()[i]);
    }
    if (result_.failing.size() == measured.groups.size()) result_.failing.clear();
    for (const RequestCount session : measured.sessions) result_.failing_sessions += fails(session) ? 1U : 0U;
  }

  void set_judged(std::size_t from, const GroupedRequests& counts) {
    result_.judged_from = time_of(from);
    result_.judged = counts.total;
  }

  void set_recovery(std::size_t slot) {
    result_.recovered_after = length_of_slots(slot);
    result_.p99 = requests_.latency(slot, 0.99);
  }

  const StageRequests& requests_;
  const UnknownRequests unknown_;
  const ErrorBudget budget_;
  const std::vector<RequestCount> slots_ = requests_.by_slot(unknown_);
  const std::vector<SlotRange> outages_ = budget_.outages(slots_);
  StageResult result_;
  const std::uint64_t needed_;
  const std::size_t deadline_;  // a slot; the stage may end before it
  std::size_t recovery_ = 0;    // the end of the last outage that began before the deadline
};

// Joins each loss of nodes with its repetitions in the following phases, so that a new phase gives no new time to
// recover.
std::vector<RecordedFault> without_repetitions(std::span<const RecordedFault> faults) {
  std::vector<RecordedFault> joined;
  for (const RecordedFault& fault : faults) {
    const auto earlier = std::ranges::find_if(joined, [&](const RecordedFault& other) {
      return other.until_ns == fault.from_ns && other.kind == fault.kind && other.lost == fault.lost;
    });
    if (earlier != joined.end() && !fault.lost.empty()) {
      earlier->until_ns = fault.until_ns;
    } else {
      joined.push_back(fault);
    }
  }
  return joined;
}

}  // namespace

std::uint64_t requests_needed(const Objective& objective) {
  // The objective allows half a failure among them, as 99 % does among kFewestRequests.
  return std::max(kFewestRequests, static_cast<std::uint64_t>(std::llround(0.5 / (1 - objective.success))));
}

std::vector<ServiceStage> service_stages(std::span<const RecordedFault> faults, MonoTime start, MonoTime healed,
                                         MonoTime end) {
  if (end <= start) return {};
  std::vector<ServiceStage> in_force;
  std::set<MonoTime> edges{start, end};
  for (const RecordedFault& fault : without_repetitions(faults)) {
    const MonoTime from = start + Nanos{fault.from_ns};
    if (from >= std::min(healed, end)) continue;
    const MonoTime back = std::min({from + Nanos{fault.outage_ns}, healed, end});
    const MonoTime until = std::min({start + Nanos{fault.until_ns}, healed, end});
    in_force.push_back({from, back, true, fault.lost, false, fault.degraded, true});
    if (back <= until) in_force.push_back({back, until, true, fault.lost, false, fault.degraded});
    edges.insert({from, back, std::max(back, until)});
  }
  std::vector<ServiceStage> stages;
  for (auto edge = edges.begin(); *edge < end; ++edge) {
    ServiceStage stage{.from = *edge, .until = *std::next(edge), .is_undisturbed = true};
    for (const ServiceStage& fault : in_force) {
      if (fault.from > stage.from) continue;
      stage.is_undisturbed = false;
      if (fault.until <= stage.from) continue;
      stage.has_fault = true;
      stage.lacks_store |= fault.lacks_store;
      stage.lost.insert(fault.lost.begin(), fault.lost.end());
      stage.degraded.insert(fault.degraded.begin(), fault.degraded.end());
    }
    stages.push_back(std::move(stage));
  }
  return stages;
}

StageResult judge_stage(const PlannedService& service, const ServiceStage& stage,
                        std::span<const RequestInterval> requests) {
  const StageRequests counted(service, stage, requests);
  if (counted.groups().empty()) return counted.totals();
  StageResult result = StageJudge(service.objective, counted, UnknownRequests::kLeftOut).judge();
  result.unobserved = counted.clients_with_unknown(0);
  if (result.outcome == ObjectiveOutcome::kMissed || result.unobserved.empty()) return result;
  if (StageJudge(service.objective, counted, UnknownRequests::kFailed).judge().outcome != result.outcome) {
    result.outcome = ObjectiveOutcome::kNotObserved;
    result.recovered_after.reset();
  }
  return result;
}

StageResult judge_baseline(const PlannedService& service, MonoTime from, MonoTime until,
                           std::span<const RequestInterval> requests) {
  return judge_stage(service, {.from = from, .until = until, .is_undisturbed = true}, requests);
}

bool is_certain_to_miss(const PlannedService& service, const ServiceStage& stage, MonoTime now,
                        std::span<const RequestInterval> requests) {
  // If the stage ended now, the requests of the last `timeout` might not be judged.
  ServiceStage so_far = stage;
  so_far.until = std::min(now, stage.until) - service.objective.timeout;
  const std::size_t deadline = deadline_of(service.objective, stage);
  RequestCount at_best = StageRequests(service, so_far, requests).since(deadline, UnknownRequests::kLeftOut).total;
  // Each of a client's two streams has one request at a random time in each period, and so up to two at the edges.
  const double seconds = std::max(to_seconds(stage.until - stage.from - length_of_slots(deadline)), 0.0);
  at_best.requests =
      std::max(at_best.requests, static_cast<std::uint64_t>(service.rate() * seconds) + 4 * service.clients.size());
  return ErrorBudget(service.objective).is_spent(at_best);
}

bool has_settled(const PlannedService& service, const ServiceStage& stage, std::span<const RequestInterval> requests) {
  const Objective& objective = service.objective;
  const auto needed = static_cast<double>(kCleanFactor * requests_needed(objective));
  const std::size_t length = slots_in(std::max(kCleanStretch, from_seconds(needed / service.rate())));
  const StageRequests all(service, stage, requests);
  if (all.end() < std::max(length, slots_in(objective.recover_within))) return false;
  if (judge_stage(service, stage, requests).outcome != ObjectiveOutcome::kMet) return false;
  if (all.since(all.end() - length, UnknownRequests::kFailed).total.failed > 0) return false;
  ServiceStage first_half = stage;
  first_half.until -= length_of_slots(length / 2);
  const auto earlier = StageRequests(service, first_half, requests).latency(all.end() - length, 0.5);
  const auto later = all.latency(all.end() - length / 2, 0.5);
  return earlier && later && *later <= *earlier + kRisingShareOfTimeout * objective.timeout;
}

ServiceResult judge_service(const PlannedService& service, std::span<const ServiceStage> stages,
                            std::span<const RequestInterval> requests) {
  ServiceResult result{service, {}};
  std::uint64_t under_faults = 0;
  for (const ServiceStage& stage : stages) {
    result.stages.push_back(judge_stage(service, stage, requests));
    if (stage.tests_survival()) under_faults += result.stages.back().judged.requests;
  }
  if (under_faults < requests_needed(service.objective)) return result;
  for (StageResult& brief : std::span(result.stages).first(stages.size() - 1)) {
    if (brief.outcome != ObjectiveOutcome::kTooFewRequests || brief.judged.failed > 0) continue;
    if (brief.judged_from != brief.stage.from) continue;
    brief.outcome = ObjectiveOutcome::kMet;
    brief.recovered_after = Nanos{};
  }
  return result;
}

}  // namespace zq
