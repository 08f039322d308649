#include "controller/campaign/series.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "experiments/format/expression/signal_names.h"
#include "results/records/recorded_plan.h"
#include "results/store/recorded_context.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

constexpr Nanos kPollOfWorkers = std::chrono::milliseconds(50);

Result<SeriesRun> read_series_run(const Store& store, const RunRecord& record) {
  const std::int64_t ended = record.ended_wall_ns.value_or(record.started_wall_ns);
  SeriesRun run{.outcome = {.id = record.id, .verdict = record.verdict, .reason = record.reason},
                .took = Nanos{ended - record.started_wall_ns},
                .started_wall_ns = record.started_wall_ns,
                .ended_wall_ns = ended};
  ZQ_TRY(run.left_out, comparison::why_left_out(store, record));
  ZQ_TRY(const std::vector<PhaseRecord> phases, store.phases(record.id));
  ZQ_TRY(const std::vector<Series> waits, store.series(record.id, std::vector<std::string>{signals::kCpuWait}));
  run.short_of_cpu = ran_short_of_cpu(record, phases, waits);
  return run;
}

const std::string& variant_of(const SeriesEntry& entry) { return entry.request.options.labels.at(kVariantLabel); }

Status check_same_objectives(const SeriesEntry& first, const SeriesEntry& other) {
  const auto objective = [](const ServiceSpec& spec) {
    return std::tie(spec.recover_within, spec.success, spec.timeout);
  };
  for (const ServiceSpec& service : first.request.target.cluster().services) {
    for (const ServiceSpec& same : other.request.target.cluster().services) {
      if (same.name != service.name || objective(same) == objective(service)) continue;
      return fail(ErrorCode::kInput,
                  "cannot compare the variants {} and {}: they set different objectives for service '{}'; give it the "
                  "same recover_within, success and timeout",
                  variant_of(first), variant_of(other), service.name);
    }
  }
  return {};
}

}  // namespace

Nanos SeriesEntry::took() const {
  Nanos sum{};
  for (const SeriesRun& run : runs) sum += run.took;
  return sum;
}

Result<RunSeries> RunSeries::open(Campaign& campaign, const SeriesPlan& plan, std::vector<SeriesEntry> entries) {
  RunSeries series(campaign, plan, std::move(entries));
  for (SeriesEntry& entry : series.entries_) {
    if (plan.compares) ZQ_RETURN_IF_ERROR(check_same_objectives(series.entries_.front(), entry));
    if (plan.resume) ZQ_RETURN_IF_ERROR(series.take_recorded(entry));
  }
  return series;
}

Status RunSeries::take_recorded(SeriesEntry& entry) {
  // Only a recipe names all that a testbed runs. Without one, an earlier run may be of other software.
  if (const Cluster& cluster = entry.request.target.cluster(); cluster.testbed && !cluster.has_recipe()) return {};
  ZQ_TRY(const std::vector<RunRecord> recorded, campaign_.recorded(entry.request));
  for (const RunRecord& record : recorded) {
    ZQ_TRY(const std::vector<EventRecord> events, campaign_.store().events(record.id));
    // A setup cannot name every input, and users change those once they have an answer.
    if (has_event(events, EventKind::kSeriesFinished)) break;
    // After `judge --save`, the verdict may be that of other expectations than the setup's.
    if (has_event(events, EventKind::kJudged)) continue;
    ZQ_TRY(SeriesRun run, read_series_run(campaign_.store(), record));
    const bool counts = run.left_out.empty() && entry.done < plan_.repeat;
    if (counts) ++entry.done;
    // A comparison must mention the runs that it leaves out, and a replacement must not hide a proven failure.
    const bool is_replaced_failure = record.verdict == RunVerdict::kFailed && !run.left_out.empty();
    if (counts || plan_.compares || is_replaced_failure) entry.runs.insert(entry.runs.begin(), std::move(run));
  }
  return {};
}

Status RunSeries::record_if_finished() {
  std::vector<RunId> runs;
  for (const SeriesEntry& entry : entries_) {
    const auto counted = std::ranges::count(entry.runs, std::string(), &SeriesRun::left_out);
    if (!abandoned_.empty() || (!entry.is_skipped && std::cmp_less(counted, plan_.repeat))) return {};
    for (const SeriesRun& run : entry.runs) runs.push_back(run.outcome.id);
  }
  Store& store = campaign_.store();
  for (const RunId run : runs) {
    ZQ_TRY(const auto end, store.last_recorded_mono_ns(run));
    ZQ_RETURN_IF_ERROR(store.add_event(run, {end.value_or(0), EventKind::kSeriesFinished, "", "no run is missing"}));
  }
  return {};
}

std::deque<RunSeries::Turn> RunSeries::turns() {
  std::deque<Turn> turns;
  for (std::size_t round = 0; round < plan_.repeat; ++round) {
    for (SeriesEntry& entry : entries_) turns.push_back({&entry, round});
  }
  const std::size_t last_side = entries_.back().side;
  std::ranges::sort(turns, {}, [&](const Turn& turn) {
    const SeriesEntry& entry = *turn.entry;
    if (!plan_.compares) return std::array{entry.side, turn.round, entry.position};
    return std::array{turn.round, entry.position, turn.round % 2 == 0 ? entry.side : last_side - entry.side};
  });
  return turns;
}

// Returns whether any such entry has a run that goes on or waits.
bool RunSeries::is_pending(const std::function<bool(const SeriesEntry&)>& is_meant) const {
  return std::ranges::any_of(waiting_, [&](const Turn& turn) { return !turn.is_taken() && is_meant(*turn.entry); }) ||
         std::ranges::any_of(workers_,
                             [&](const Worker& worker) { return worker.is_busy() && is_meant(*worker.turn.entry); });
}

bool RunSeries::can_begin(const Worker& worker, const SeriesEntry& entry) const {
  // It waits for that entry's whole group, or the last worker could be tied to a group that cannot go on.
  const auto followed = std::ranges::find(entries_, entry.follows, &SeriesEntry::position);
  const auto comes_first = [&](const SeriesEntry& other) {
    return other.group.empty() ? &other == &*followed : other.group == followed->group;
  };
  if (followed != entries_.end() && is_pending(comes_first)) return false;
  const auto is_in_its_group = [&](const SeriesEntry& other) {
    return other.is_tied_to_group() && worker.has_group(other.group);
  };
  if (is_pending(is_in_its_group)) return is_in_its_group(entry);
  return std::ranges::none_of(workers_, [&](const Worker& other) {
    return entry.is_tied_to_group() ? other.has_group(entry.group) : other.is_busy() && other.turn.entry == &entry;
  });
}

Status RunSeries::end_turn(std::vector<Worker>::iterator worker, SeriesListener& listener) {
  ZQ_TRY(const bool was_too_busy, end_run(*worker, listener));
  const Turn turn = worker->turn;
  if (was_too_busy && workers_.size() > 1) workers_.erase(worker);
  if (!turn.is_taken() && turn.tries == kMostTries) abandon(*turn.entry);
  if (!turn.is_taken()) waiting_.push_front({turn.entry, turn.round, turn.tries + 1});
  return add_extra_runs(*turn.entry);
}

Status RunSeries::add_extra_runs(const SeriesEntry& of_group) {
  if (!plan_.extra_runs || is_pending([&](const SeriesEntry& other) { return other.group == of_group.group; }))
    return {};
  ZQ_TRY(const ExtraRuns extra, plan_.extra_runs(*this, of_group));
  for (const std::size_t index : extra.entries | std::views::reverse) {
    SeriesEntry& entry = entries_[index];
    ++entry.extra;
    entry.may_spread = false;
    waiting_.push_front({&entry, entry.done});
  }
  const auto has_run_it = [&](const Worker& worker) { return worker.turn.entry == &of_group; };
  const auto kept = extra.need_new_testbed ? workers_.end() : std::ranges::find_if(workers_, has_run_it);
  for (auto worker = workers_.begin(); worker != workers_.end() && !extra.entries.empty(); ++worker) {
    if (worker == kept || !worker->has_group(of_group.group)) continue;
    if (worker->target().is_replaceable()) ZQ_RETURN_IF_ERROR(worker->target().discard());
    worker->turn = {};
  }
  return {};
}

Status RunSeries::run(SeriesListener& listener, std::span<const TestbedCopy> copies) {
  workers_.clear();
  for (const TestbedCopy& copy : copies) workers_.push_back({&copy.campaign, &copy.target});
  if (workers_.empty()) workers_.push_back({&campaign_});
  waiting_ = turns();
  const bool all_spread = workers_.size() > most_at_once() && testbeds_to_use(workers_.size()) == testbeds_for_all();
  for (SeriesEntry& entry : entries_) entry.may_spread = workers_.size() > 1 && (entry.may_spread || all_spread);
  for (std::set<std::string> groups; const SeriesEntry& entry : entries_) {
    if (groups.insert(entry.group).second) ZQ_RETURN_IF_ERROR(add_extra_runs(entry));
  }
  const auto has_ended = [](const Worker& worker) {
    return worker.is_busy() && worker.outcome.wait_for(kPollOfWorkers) != std::future_status::timeout;
  };
  Status status;  // after an error, the runs that have begun still end and count
  while (true) {
    std::erase_if(waiting_, std::mem_fn(&Turn::is_taken));
    for (Worker& worker : workers_) {
      if (status && !worker.is_busy()) status = begin_run(worker, listener);
    }
    if (std::ranges::none_of(workers_, &Worker::is_busy)) break;
    const auto worker = std::ranges::find_if(workers_, has_ended);
    if (worker == workers_.end()) continue;
    if (Status ended = end_turn(worker, listener); status) status = std::move(ended);
  }
  ZQ_RETURN_IF_ERROR(std::move(status));
  ZQ_RETURN_IF_ERROR(record_if_finished());
  for (const Worker& worker : workers_) ZQ_RETURN_IF_ERROR(worker.campaign->release());
  if (done() > 0 || plan_.compares) return {};
  return fail(ErrorCode::kInput, "no experiment was run: the cluster's timeouts rule out each of them");
}

// A default recovery time depends on the cluster's timeouts, so a slower variant would otherwise get more time.
Status RunSeries::share_recovery_times(RunTarget& target) const {
  for (const SeriesEntry& entry : entries_) {
    const auto counted = std::ranges::find(entry.runs, std::string(), &SeriesRun::left_out);
    if (entry.side > 0 || counted == entry.runs.end()) continue;
    ZQ_TRY(const RunRecord record, campaign_.store().run(counted->outcome.id));
    const RecordedPlan recorded = RecordedPlan::parse(record.plan_json);
    for (const PlannedService& service : recorded.services) target.set_recovery_times(service.name, service.objective);
    break;
  }
  return {};
}

Status RunSeries::begin_run(Worker& worker, SeriesListener& listener) {
  const auto next = std::ranges::find_if(waiting_, [&](const Turn& turn) { return can_begin(worker, *turn.entry); });
  if (next == waiting_.end()) return {};
  const SeriesEntry& entry = *next->entry;
  // A flaw would follow its leader into a random zone, and look new to a comparison with the last release.
  const bool needs_new_testbed = worker.turn.entry != nullptr && (!worker.has_group(entry.group) || worker.has_failed);
  worker.turn = *next;
  waiting_.erase(next);
  if (needs_new_testbed && worker.target().is_replaceable()) ZQ_RETURN_IF_ERROR(worker.target().discard());
  if (plan_.compares) ZQ_RETURN_IF_ERROR(share_recovery_times(worker.target()));
  if (plan_.before_run) ZQ_RETURN_IF_ERROR(plan_.before_run(*this, entry));
  const RunRequest& planned = entry.request;
  worker.began = mono_now();
  worker.outcome = std::async(
      worker.copy != nullptr ? std::launch::async : std::launch::deferred, &Campaign::run, worker.campaign,
      RunRequest{worker.target(), planned.experiment, planned.options, planned.is_generated, planned.log_folder},
      listener.begins(entry));
  return {};
}

Result<bool> RunSeries::end_run(Worker& worker, SeriesListener& listener) {
  SeriesEntry& entry = *worker.turn.entry;
  ZQ_TRY(const RunOutcome outcome, worker.outcome.get());
  const Result<RunRecord> record = campaign_.store().run(outcome.id);
  if (!record || record->goes_on()) {
    return fail(ErrorCode::kUnavailable, "cannot store that run {} is {} ({}); later commands list it as interrupted",
                outcome.id, to_string(outcome.verdict), outcome.reason);
  }
  ZQ_TRY(SeriesRun run, read_series_run(campaign_.store(), *record));
  run.outcome = outcome;
  worker.has_failed = entry.failure_decides && outcome.verdict == RunVerdict::kFailed;
  run.took = mono_now() - worker.began;  // with the testbed's start, which an estimate must include
  const bool is_undecided = outcome.verdict == RunVerdict::kInconclusive || outcome.verdict == RunVerdict::kInvalid;
  if (plan_.retries_if_busy && worker.turn.tries < kMostTries && is_undecided && worker.target().is_replaceable()) {
    ZQ_TRY(const RecordedRun recorded, RecordedRun::load(campaign_.store(), outcome.id, is_used_by_result));
    if (was_machine_busy(recorded)) run.retry = SeriesRun::Retry::kBusyMachine;
  }
  if (record->end_cause == FindingCode::kNotSteady && outcome.guard.empty() && worker.turn.tries == 1 &&
      worker.target().is_replaceable())
    run.retry = SeriesRun::Retry::kNotSteady;
  if (run.retry != SeriesRun::Retry::kNone) {
    ZQ_RETURN_IF_ERROR(listener.ended(entry, run));
    // A fault has moved leaders and connections out of the zone, so that losing it again would test nothing.
    ZQ_RETURN_IF_ERROR(worker.target().discard());
    return run.retry == SeriesRun::Retry::kBusyMachine;
  }
  entry.is_skipped = outcome.unfit && entry.is_optional;
  if (entry.is_skipped) {
    entry.why_unfit = outcome.reason;
  } else {
    entry.runs.push_back(run);
    if (run.left_out.empty() || !plan_.compares) ++entry.done;
  }
  ZQ_RETURN_IF_ERROR(listener.ended(entry, run));
  if (entry.is_skipped) return false;
  if (plan_.needs_faults && outcome.verdict == RunVerdict::kInvalid && !record->fault_mono_ns && done() < planned())
    return fail(ErrorCode::kUnavailable, "run {} could not inject its fault; remove the cause first", outcome.id);
  if (!plan_.compares) return false;
  if (outcome.unfit) return fail(ErrorCode::kInput, "cannot run the variant {}: {}", variant_of(entry), outcome.reason);
  ZQ_RETURN_IF_ERROR(campaign_.release());
  return false;
}

void RunSeries::abandon(const SeriesEntry& entry) {
  for (SeriesEntry& other : entries_) other.is_skipped |= other.position == entry.position;
  const SeriesRun& last = entry.runs.back();
  abandoned_.push_back(
      fmt::format("{}: {} runs in a row of the variant {} did not count (run {}: {}); remove the cause, "
                  "and repeat the command with --resume",
                  entry.request.experiment.title, kMostTries, variant_of(entry), last.outcome.id, last.left_out));
}

Result<ComparedVariants> RunSeries::compare() const {
  std::vector<std::set<RunId>> runs(entries_.back().side + 1);
  for (const SeriesEntry& entry : entries_) {
    for (const SeriesRun& run : entry.runs) runs[entry.side].insert(run.outcome.id);
  }
  std::vector<std::string> selectors, names;
  for (std::size_t side = 0; side < runs.size(); ++side) {
    if (runs[side].empty()) return fail(ErrorCode::kUnavailable, "cannot compare: {}", fmt::join(abandoned_, "\n"));
    const std::string& name = variant_of(*std::ranges::find(entries_, side, &SeriesEntry::side));
    names.push_back(fmt::format("{}={}", kVariantLabel, name));
    // Other commands may have used the same name for other programs.
    const RunFilter filter{.labels = {{kVariantLabel, name}}, .limit = RunFilter::kAll};
    ZQ_TRY(const std::vector<RunRecord> named, campaign_.store().runs(filter));
    selectors.push_back(named.size() == runs[side].size() ? names.back() : fmt::to_string(fmt::join(runs[side], ",")));
  }
  ZQ_TRY(comparison::Comparison found, comparison::compare_runs(campaign_.store(), selectors));
  found.arguments = std::move(names);
  found.incomplete = abandoned_;
  return ComparedVariants{std::move(found), std::move(selectors)};
}

std::size_t RunSeries::planned() const {
  std::size_t runs = 0;
  for (const SeriesEntry& entry : entries_) runs += entry.is_skipped ? entry.done : plan_.repeat + entry.extra;
  return runs;
}

std::size_t RunSeries::done() const {
  std::size_t runs = 0;
  for (const SeriesEntry& entry : entries_) runs += entry.done;
  return runs;
}

std::vector<RunOutcome> RunSeries::outcomes() const {
  std::vector<RunOutcome> all;
  for (const SeriesEntry& entry : entries_) {
    for (const SeriesRun& run : entry.runs) all.push_back(run.outcome);
  }
  return all;
}

std::size_t RunSeries::most_at_once() const {
  std::set<std::string> groups;
  std::size_t others = 0;
  for (const SeriesEntry& entry : entries_) {
    if (entry.done >= plan_.repeat) continue;
    if (entry.is_tied_to_group()) {
      groups.insert(entry.group);
    } else {
      ++others;
    }
  }
  return groups.size() + others;
}

std::optional<std::size_t> RunSeries::testbeds_for_all() const {
  if (!std::ranges::all_of(entries_, &SeriesEntry::failure_decides)) return std::nullopt;
  const auto lacks_runs = [&](const SeriesEntry& entry) { return entry.done < plan_.repeat; };
  return static_cast<std::size_t>(std::ranges::count_if(entries_, lacks_runs));
}

// With fewer testbeds than entries, a group that is spread and then has to run in turn would take longer than without.
std::size_t RunSeries::testbeds_to_use(std::size_t room) const {
  const std::optional<std::size_t> all = testbeds_for_all();
  return all && *all <= room ? *all : std::min(room, most_at_once());
}

bool RunSeries::has_run_side_by_side(const std::string& group) const {
  std::vector<std::pair<std::int64_t, std::int64_t>> times;
  for (const SeriesEntry& entry : entries_) {
    if (entry.group != group || entry.runs.empty()) continue;
    times.emplace_back(entry.runs.back().started_wall_ns, entry.runs.back().ended_wall_ns);
  }
  std::ranges::sort(times);
  const auto overlaps = [](const auto& earlier, const auto& later) { return later.first < earlier.second; };
  return std::ranges::adjacent_find(times, overlaps) != times.end();
}

std::optional<Nanos> RunSeries::time_left() const {
  const auto all_done = static_cast<Nanos::rep>(done());
  if (all_done == 0) return std::nullopt;
  Nanos spent{}, left{};
  for (const SeriesEntry& entry : entries_) spent += entry.took();
  for (const SeriesEntry& entry : entries_) {
    const Nanos each = entry.done > 0 ? entry.took() / static_cast<Nanos::rep>(entry.done) : spent / all_done;
    if (!entry.is_skipped) left += each * static_cast<Nanos::rep>(plan_.repeat + entry.extra - entry.done);
    for (const Worker& worker : workers_) {
      if (worker.is_busy() && worker.turn.entry == &entry) left -= std::min(each, mono_now() - worker.began);
    }
  }
  return left;
}

}  // namespace zq
