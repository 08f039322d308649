#include "controller/run/monitors/limit_guard.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/run/context.h"
#include "controller/verify/path_matrix.h"
#include "controller/verify/path_request.h"

namespace zq {
namespace {

constexpr std::size_t kSilentShown = 3;

// Returns the series that the path probes would produce in the window: 0 for partitioned paths and `others_reachable`
// for the rest. Disconnected nodes report nothing, so their paths are omitted.
std::vector<Series> series_of_paths(const Cluster& cluster, const Plan& plan, const std::vector<PlannedPath>& paths,
                                    const MeasureWindow& window, std::optional<double> others_reachable) {
  const PathStage stage{.name = window.stage,
                        .window = PathStage::Inside{.from = MonoTime{window.begin},
                                                    .until = MonoTime{window.end},
                                                    .from_t = window.begin,
                                                    .until_t = window.end}};
  std::map<std::pair<NodeId, NodeId>, bool> cut;
  for (const PlannedPath& path : paths) {
    if (plan.disconnected.contains(path.key.from) || plan.disconnected.contains(path.key.to)) continue;
    bool& is_cut = cut[{path.key.from, path.key.to}];
    is_cut = is_cut || requested_in(stage, plan, path).cut;
  }
  std::vector<Series> all;
  for (const auto& [nodes, is_cut] : cut) {
    const std::optional<double> reachable = is_cut ? 0 : others_reachable;
    const auto add = [&](const char* signal, std::optional<double> value) {
      all.push_back({.signal = signal,
                     .labels = path_labels(cluster, nodes.first, nodes.second),
                     .stale_after = {},
                     .segments = {{.from = MonoTime{window.begin}, .last = MonoTime{window.end}, .value = value}}});
    };
    add(signals::kNetReachable, reachable);
    add(signals::kNetLoss, reachable ? std::optional(1 - *reachable) : std::nullopt);
  }
  return all;
}

}  // namespace

LimitGuard::LimitGuard(const Limits& limits)
    : condition_(*limits.abort_if), beyond_(true), time_limit_(limits.abort_after) {}

LimitGuard::LimitGuard(const GameDayGuard& guard)
    : condition_(guard.holds), beyond_(false), time_limit_(guard.for_), title_(guard.title) {}

Status LimitGuard::check(const JudgeContext& context, std::span<const Series> series, MonoTime now) {
  ZQ_TRY(const std::optional<bool> holds, evaluate_condition(condition_, context, series, now));
  if (holds && *holds != beyond_) {
    beyond_since_.reset();
    unknown_since_.reset();
    return {};
  }
  std::vector<std::string> silent;
  if (!holds) silent = silent_own_signals(condition_, context, series, now);
  const bool beyond = holds || !silent.empty();
  std::optional<MonoTime>& since = beyond ? beyond_since_ : unknown_since_;
  if (!since) since = now;
  const Nanos time_limit = beyond ? time_limit_ : std::max(time_limit_, kUnknownGrace);
  if (now - *since < time_limit) return {};
  const std::string what = title_.empty()
                               ? fmt::format("the limit abort_if = \"{}\" was reached", condition_.text())
                               : fmt::format("the guard '{}' {}", title_, holds ? "no longer holds" : "holds");
  if (holds) return fail(ErrorCode::kRefused, "{}", what);
  if (silent.empty()) silent = condition_.signals();
  return fail(ErrorCode::kRefused, "cannot determine whether {}: no data for {}", what,
              join_first(std::move(silent), kSilentShown));
}

std::string LimitGuard::describe_delay(Nanos foreseen) {
  return foreseen == Nanos{0} ? "at once" : "after " + format_duration(foreseen);
}

std::optional<Nanos> LimitGuard::foresee(const Cluster& cluster, const Plan& plan) const {
  const std::vector<std::string> signals = condition_.signals();
  if (!contains(signals, signals::kNetReachable) && !contains(signals, signals::kNetLoss)) return std::nullopt;
  const std::vector<PlannedPath> paths = planned_paths(cluster, plan);
  const JudgeContext selections = selections_of(cluster, plan);
  const auto is_beyond = [&](const PlannedPhase& phase, const MeasureWindow& window) {
    // A condition may ignore unknown values, so it must trigger both when the other paths are unknown and when they
    // work.
    return std::ranges::all_of(std::array<std::optional<double>, 2>{std::nullopt, 1}, [&](auto others) {
      const auto series = series_of_paths(cluster, plan, paths, window, others);
      const auto holds =
          evaluate_condition(condition_, selections.in_phase(phase.name), series, MonoTime{window.begin});
      return holds && *holds == beyond_;
    });
  };
  std::optional<Nanos> since;
  Nanos end{};  // end of the last window in which the condition triggers
  for (const PlannedPhase& phase : plan.phases) {
    for (const MeasureWindow& window : measure_windows(plan, phase)) {
      if (!is_beyond(phase, window)) continue;
      if (!since || window.begin > end) since = window.begin;
      end = window.end;
      // The probes detect a partition only some time after it starts.
      if (end - *since > time_limit_ + kPathsStale) return *since + time_limit_;
    }
  }
  return std::nullopt;
}

}  // namespace zq
