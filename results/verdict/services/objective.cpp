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

// Returns whether the stage follows a heal, and its clients were failing until then. They may have been lost ones.
bool begins_in_outage(const PlannedService& service, const ServiceStage& stage,
                      std::span<const RequestInterval> requests) {
  if (stage.has_fault || stage.is_undisturbed) return false;
  const Nanos length = kEndOfStage + service.objective.timeout;  // the heal may have saved the last requests
  const ServiceStage before{.from = stage.from - length, .until = stage.from, .lost = stage.lost};
  return StageRequests(service, before, requests).counts().first_outage({0, slots_in(length)}).has_value();
}

class StageJudge {
 public:
  StageJudge(const PlannedService& service, const ServiceStage& stage, std::span<const RequestInterval> requests)
      : requests_(service, stage, requests),
        counts_(requests_.counts()),
        needed_(stage.is_undisturbed ? kFewestRequests : requests_needed(service.objective)),
        deadline_(stage.is_undisturbed ? 0 : slots_in(service.objective.time_to_recover(stage.has_fault))),
        end_(requests_.judged_until()),
        outage_(outage_before_deadline(begins_in_outage(service, stage, requests))),
        result_(requests_.totals()) {
    result_.unobserved = requests_.unobserved();
  }

  StageResult judge() && {
    if (has_recovered_in_time() && counts_.misses(since(outage_->until))) {
      miss(ObjectiveMiss::kRelapse, since(outage_->until));
    } else if (is_overdue()) {
      const bool lasted = outage_->is_over && !counts_.misses(since(outage_->until));
      miss(lasted ? ObjectiveMiss::kLate : ObjectiveMiss::kNoRecovery, {deadline_, lasted ? outage_->until : end_});
      if (lasted) set_recovery(outage_->until);
    } else if (counts_.misses(since(deadline_))) {
      miss(has_recovered_in_time() ? ObjectiveMiss::kRelapse : ObjectiveMiss::kShare, since(deadline_));
    } else {
      judge_without_miss();
    }
    result_.outage = total_outage();
    return std::move(result_);
  }

  // Returns whether no requests up to `until` can make up for the failures so far.
  [[nodiscard]] bool is_beyond_repair(MonoTime until) const {
    const auto is_spent = [&](std::size_t from) {
      return counts_.misses_among(since(from), requests_.most_requests_in(until - time_of(from)));
    };
    if (is_spent(deadline_)) return true;
    // Requests that are reported late could still move the recovery.
    return result_.unobserved.empty() && has_recovered_in_time() && is_spent(outage_->until);
  }

 private:
  [[nodiscard]] SlotRange since(std::size_t slot) const { return {slot, end_}; }
  [[nodiscard]] MonoTime time_of(std::size_t slot) const { return result_.stage.from + length_of_slots(slot); }

  [[nodiscard]] std::optional<ServiceOutage> outage_before_deadline(bool began_earlier) const {
    const std::optional<ServiceOutage> outage = counts_.first_outage(since(0));
    // Clients that the heal helped at once have recovered too, so their next outage is a relapse.
    if (began_earlier && outage && was_healthy_until(outage->from)) return ServiceOutage{{0, 0}, true};
    return outage && outage->from < deadline_ ? outage : std::nullopt;
  }
  [[nodiscard]] bool was_healthy_until(std::size_t slot) const {
    const SlotRange range{0, slot};
    return slot >= slots_in(kHealthAfterOutage) && counts_.total(range).requests >= needed_ && counts_.holds(range);
  }
  [[nodiscard]] bool has_recovered_in_time() const {
    return outage_ && outage_->is_over && outage_->until <= deadline_;
  }
  [[nodiscard]] bool is_overdue() const { return outage_ && counts_.misses({deadline_, outage_->until}); }

  [[nodiscard]] Nanos total_outage() const {
    Nanos sum{};
    for (auto outage = counts_.first_outage(since(0)); outage; outage = counts_.first_outage(since(outage->until))) {
      // The last requests of a stage are not judged.
      if (end_ - outage->until < slots_in(kEndOfStage)) return sum + (result_.stage.until - time_of(outage->from));
      sum += length_of_slots(outage->until - outage->from);
    }
    return sum;
  }

  [[nodiscard]] bool ends_in_outage() const {
    return counts_.first_outage(since(end_ - std::min(end_, slots_in(kEndOfStage)))).has_value();
  }

  // Returns the slot from which the share must hold. Failures without a clear end get the whole time to recover.
  [[nodiscard]] std::size_t start_of_measuring() const {
    if (has_recovered_in_time()) return outage_->until;
    return counts_.holds(since(0)) ? 0 : deadline_;
  }

  void judge_without_miss() {
    const SlotRange range = since(start_of_measuring());
    set_judged(range.from < end_ ? range : since(0));
    if (requests_.groups().empty() || !result_.unobserved.empty()) {
      result_.outcome = ObjectiveOutcome::kNotObserved;
    } else if (ends_in_outage() || (range.from >= end_ && counts_.misses(since(0)))) {
      result_.outcome = ObjectiveOutcome::kStillFailing;
    } else if (is_proven(range)) {
      result_.outcome = ObjectiveOutcome::kMet;
      set_recovery(outage_ ? std::min(outage_->until, deadline_) : range.from);
    } else {
      result_.outcome = ObjectiveOutcome::kTooFewRequests;
    }
  }

  [[nodiscard]] bool is_proven(SlotRange range) const {
    return counts_.total(range).requests >= needed_ && counts_.each_group_succeeds(range) && counts_.holds(range) &&
           counts_.holds(since(deadline_));
  }

  void miss(ObjectiveMiss how, SlotRange range) {
    result_.outcome = ObjectiveOutcome::kMissed;
    result_.miss = how;
    set_judged(range);
    const auto later = is_overdue() ? std::nullopt : counts_.first_outage(range);
    result_.missed_at = time_of(later ? later->from : range.from);
    const std::vector<ClientGroup>& groups = requests_.groups();
    for (std::size_t i = 0; i < groups.size(); ++i) {
      if (counts_.group_misses(i, range)) result_.failing.push_back(groups[i]);
    }
    if (result_.failing.size() == groups.size()) result_.failing.clear();
  }

  void set_judged(SlotRange range) {
    result_.judged_from = time_of(range.from);
    result_.judged = counts_.total(since(range.from));
  }

  void set_recovery(std::size_t slot) {
    result_.recovered_after = length_of_slots(slot);
    result_.p99 = requests_.latency(since(slot), 0.99);
  }

  const StageRequests requests_;
  const RequestCounts counts_;
  const std::uint64_t needed_;
  const std::size_t deadline_, end_;  // slots; the stage may end before the time to recover does
  const std::optional<ServiceOutage> outage_;
  StageResult result_;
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
  if (objective.success >= 1) return kFewestRequests;  // no number proves 100 %, so it means that none may fail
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
    in_force.push_back({from, std::min({start + Nanos{fault.until_ns}, healed, end}), true, fault.lost});
    edges.insert({from, in_force.back().until});
  }
  std::vector<ServiceStage> stages;
  for (auto edge = edges.begin(); *edge < end; ++edge) {
    ServiceStage stage{.from = *edge, .until = *std::next(edge), .is_undisturbed = true};
    for (const ServiceStage& fault : in_force) {
      if (fault.from > stage.from) continue;
      stage.is_undisturbed = false;
      if (fault.until <= stage.from) continue;
      stage.has_fault = true;
      stage.lost.insert(fault.lost.begin(), fault.lost.end());
    }
    stages.push_back(std::move(stage));
  }
  return stages;
}

StageResult judge_stage(const PlannedService& service, const ServiceStage& stage,
                        std::span<const RequestInterval> requests) {
  return StageJudge(service, stage, requests).judge();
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
  return StageJudge(service, so_far, requests).is_beyond_repair(stage.until);
}

ServiceResult judge_service(const PlannedService& service, std::span<const ServiceStage> stages,
                            std::span<const RequestInterval> requests) {
  ServiceResult result{service, {}};
  std::uint64_t under_faults = 0;
  for (const ServiceStage& stage : stages) {
    result.stages.push_back(judge_stage(service, stage, requests));
    if (stage.has_fault) under_faults += result.stages.back().judged.requests;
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
