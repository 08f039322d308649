#include "results/verdict/busy_machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "experiments/format/expression/signal_names.h"

namespace zq {
namespace {

// A server that has stalled with its machine stays out of its balancer until its next health check. This is the default
// period of Kubernetes' probes.
constexpr Nanos kReachOfStall = std::chrono::seconds(10);
// A testbed's waits for a CPU are sampled once a second, so a shorter time cannot show that it stalled.
constexpr Nanos kShortestTestbedStall = std::chrono::seconds(4);

// Three testbeds on two CPUs waited for up to 22 % of the time; seven waited for 50 to 90 % and made healthy systems
// fail.
bool explains_miss(const CpuWait& wait) {
  return wait.waited > Nanos{} && (wait.waited * 2 >= wait.length || (wait.excess && wait.waited >= *wait.excess));
}

}  // namespace

std::optional<MachineDoubt> doubt_by_busy_machine(const CpuWait& wait) {
  if (!explains_miss(wait)) return std::nullopt;
  return MachineDoubt{VerdictCode::kShortOfCpu,
                      fmt::format("; but the testbed's processes were short of CPU for {} of that time; run it again "
                                  "with less load on the machine",
                                  format_duration(wait.waited))};
}

Nanos waited_for_cpu(std::span<const Series> series, MonoTime from, MonoTime until) {
  const auto waits = std::ranges::find(series, signals::kCpuWait, &Series::signal);
  if (waits == series.end() || waits->segments.empty()) return Nanos{};
  const auto& segments = waits->segments;
  // The CPU wait counter is sampled, so use the last sample before the time range and the first after it.
  const auto first = std::ranges::upper_bound(segments, from, {}, &Segment::from);
  const auto last = std::ranges::lower_bound(segments, until, {}, &Segment::from);
  const auto& before = first == segments.begin() ? *first : *std::prev(first);
  const auto& after = last == segments.end() ? segments.back() : *last;
  const double seconds = after.value.value_or(0) - before.value.value_or(0);
  return Nanos{std::llround(std::max(seconds, 0.0) * 1e9)};
}

bool was_short_of_cpu(std::span<const Series> series, MonoTime from, MonoTime until) {
  return until > from && explains_miss({waited_for_cpu(series, from, until), until - from});
}

std::set<MonoTime> times_of_starvation(std::span<const Series> series, std::span<const RequestInterval> requests) {
  std::set<MonoTime> times;
  const auto waits = std::ranges::find(series, signals::kCpuWait, &Series::signal);
  if (waits == series.end()) return times;
  for (const RequestInterval& interval : requests) {
    const MonoTime at = interval.from();
    // The kernel's counter misses a pause of the whole machine, in which the clients cannot send.
    if (interval.unknown > 0 || was_short_of_cpu({waits, 1}, at, at + kShortestTestbedStall)) times.insert(at);
  }
  return times;
}

void doubt_starved_stage(std::span<const Series> series, std::span<const RequestInterval> requests,
                         const PlannedService& service,
                         const std::function<bool(const std::vector<RequestInterval>&)>& is_missed_with,
                         StageResult& result) {
  if (result.outcome != ObjectiveOutcome::kMissed) return;
  const std::set<MonoTime> starved = times_of_starvation(series, requests);
  const MonoTime postponed = result.judged_from + waited_for_cpu(series, result.stage.from, result.judged_from);
  std::vector<RequestInterval> others;
  for (const RequestInterval& interval : requests) {
    if (interval.service != service.name) continue;
    RequestInterval& copy = others.emplace_back(interval);
    const auto stall = starved.lower_bound(interval.from() - kReachOfStall);
    const bool is_near = stall != starved.end() && *stall <= interval.until() + service.objective.timeout;
    if (!is_near && (interval.from() < result.judged_from || interval.until() > postponed)) continue;
    copy.ok += std::exchange(copy.wrong, 0U) + std::exchange(copy.timed_out, 0U) + std::exchange(copy.errors, 0U);
    copy.failed_by_session.clear();
  }
  if (!is_missed_with(others)) result.outcome = ObjectiveOutcome::kShortOfCpu;
}

}  // namespace zq
