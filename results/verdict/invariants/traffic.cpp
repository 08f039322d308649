#include "results/verdict/invariants/traffic.h"

#include <algorithm>

namespace zq::invariants {
namespace {

using namespace std::chrono_literals;

// A slow operation exceeds both. A leader with a throttled disk made etcd's writes take 400 ms instead of 10 ms.
constexpr int kSlowFactor = 10;
constexpr Nanos kLeastSlowLatency = 250ms;
// Two failures say nothing about a longer time between them, in which a client may have had no lock to renew.
constexpr Nanos kLongestClientPause = 2s;

bool is_traffic(const Operation& operation) {
  const bool has_own_keys = operation.client == ClientKind::kWrites || operation.client == ClientKind::kChanges;
  if (operation.kind == OperationKind::kRead) return !has_own_keys;
  if (operation.kind == OperationKind::kUnlock) return operation.client != ClientKind::kLeases;
  return operation.kind != OperationKind::kEvent && operation.kind != OperationKind::kReadLocal;
}

// A store may rightly say no to a conditional operation.
bool got_answer(const Operation& operation) {
  const bool is_conditional = operation.kind == OperationKind::kCas || operation.kind == OperationKind::kLock ||
                              operation.kind == OperationKind::kRenew || operation.kind == OperationKind::kUnlock;
  return operation.outcome == OperationOutcome::kOk || (is_conditional && operation.outcome == OperationOutcome::kFail);
}

Stretch time_taken(const Operation& operation) {
  return {mono_from_ns(operation.start_mono_ns), mono_from_ns(operation.end_mono_ns.value_or(operation.start_mono_ns))};
}

std::optional<Nanos> median_duration(const Traffic& traffic, const std::function<bool(const Operation&)>& counts) {
  std::vector<Nanos> all;
  for (const Operation* operation : traffic.operations) {
    if (counts(*operation)) all.push_back(time_taken(*operation).length());
  }
  std::ranges::sort(all);
  return all.empty() ? std::nullopt : std::optional(all[all.size() / 2]);
}

void extend_series(Series& series, Stretch time, bool is_known, bool is_good) {
  const std::optional<double> value = is_known ? std::optional(is_good ? 1.0 : 0.0) : std::nullopt;
  if (series.segments.empty() || series.segments.back().value != value)
    series.segments.push_back({time.from, time.until, value});
  series.segments.back().last = time.until;
}

void derive_series(const Evaluation& run, Traffic& traffic, bool may_pause) {
  std::ranges::stable_sort(traffic.operations, {}, &Operation::start_mono_ns);
  traffic.usual = median_duration(traffic, [&](const Operation& operation) {
    return got_answer(operation) && time_taken(operation).until <= run.before_faults();
  });
  const Nanos limit = std::max(kLeastSlowLatency, kSlowFactor * traffic.usual.value_or(Nanos{}));
  const auto is_quick = [&](const Operation& operation) {
    return got_answer(operation) && time_taken(operation).length() <= limit;
  };
  for (std::size_t i = 1; i < traffic.operations.size(); ++i) {
    const Operation &first = *traffic.operations[i - 1], &second = *traffic.operations[i];
    const Stretch between{time_taken(first).from, time_taken(second).from};
    const bool is_known = !may_pause || between.until - time_taken(first).until <= kLongestClientPause;
    const bool is_served = got_answer(first) || got_answer(second);
    extend_series(traffic.served, between, is_known, is_served);
    extend_series(traffic.quick, between, is_known && is_served && traffic.usual.has_value(),
                  is_quick(first) || is_quick(second));
  }
  // Clients stop when the cluster is steady. From then on, the invariant not-recovered applies.
  const Operation& last = *traffic.operations.back();
  if (time_taken(last).from <= (run.faults.empty() ? run.before_faults() : run.faulty.until)) return;
  if (got_answer(last)) traffic.served.stale_after = run.whole.length();
  if (is_quick(last)) traffic.quick.stale_after = run.whole.length();
}

}  // namespace

Nanos Traffic::median_in(const Stretches& time) const {
  const auto began_then = [&](const Operation& operation) {
    return std::ranges::any_of(time, [&](const Stretch& stretch) { return stretch.has(time_taken(operation).from); });
  };
  return median_duration(*this, began_then).value_or(Nanos{});
}

std::map<TrafficKind, TrafficByNode> traffic_of(const Evaluation& run, const RecordedSystem& system) {
  std::map<TrafficKind, TrafficByNode> all;
  for (const Operation& operation : run.recorded.operations) {
    if (operation.system == system.name && operation.end_mono_ns && is_traffic(operation))
      all[{operation.client, operation.kind}][operation.node].operations.push_back(&operation);
  }
  for (auto& [kind, nodes] : all) {
    for (auto& [node, traffic] : nodes) {
      traffic.served.labels["node"] = node;
      derive_series(run, traffic, kind != kSteadyWrites);
    }
  }
  return all;
}

}  // namespace zq::invariants
