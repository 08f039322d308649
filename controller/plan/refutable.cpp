#include "controller/plan/refutable.h"

#include <algorithm>
#include <string>
#include <vector>

#include "agent/base/list.h"
#include "controller/plan/services.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// The consecutive phases over which an expectation is evaluated.
struct ExpectedWindow {
  std::string name;
  Nanos lasts{};
  Nanos shortest_fault = Nanos::max();  // duration; for a flapping fault, of one on-period
};

std::vector<ExpectedWindow> windows_of(const Experiment& experiment, const Expectation& expectation,
                                       std::span<const PlannedPhase> phases) {
  std::vector<ExpectedWindow> windows;
  const auto last = std::ranges::find(phases, expectation.through, &PlannedPhase::name);
  for (const PlannedPhase& phase : phases) {
    if (phase.name != expectation.during && !contains(expectation.among, phase.name)) continue;
    const Nanos until = (last == phases.end() ? phase : *last).until;
    ExpectedWindow window{phase.name, until - phase.from};
    for (const PlannedPhase& covered : phases) {
      const Phase* const written = experiment.find_phase(covered.name);
      if (covered.from < phase.from || covered.until > until || written == nullptr) {
        continue;
      }
      for (const Fault& fault : written->faults) {
        const Nanos rest = (fault.through.empty() ? covered.until : until) - covered.from - fault.after;
        const Nanos lasts = fault.period > Nanos{} ? fault.on : fault.lasts.value_or(rest);
        window.shortest_fault = std::min(window.shortest_fault, lasts);
      }
    }
    windows.push_back(window);
  }
  return windows;
}

Status check_tolerance(const Expectation& expectation, const ExpectedWindow& window) {
  const Nanos excused = expectation.tolerate.of(window.lasts);
  if (excused <= Nanos{} || excused < window.lasts) return {};
  return fail(RefusalCode::kNeverRefutable,
              "{}: '{}' could never be refuted: `tolerate` allows violations of {}, and phase '{}' lasts {}",
              expectation.position.to_string(), expectation.id, format_duration(excused), window.name,
              format_duration(window.lasts));
}

// Rejects a [[service]] or [[signal]] that is checked too rarely to detect a failure within the phase or the fault.
Status check_pace(const Expectation& expectation, const ExpectedWindow& window, const RequestSpec& signal,
                  Nanos every) {
  const bool is_used = std::ranges::any_of(expectation.condition.signals(),
                                           [&](const auto& name) { return own_signal(name) == signal.name; });
  const Nanos late = every + signal.timeout;
  const Nanos excused = expectation.tolerate.of(window.lasts);
  if (!is_used) return {};
  if (late + excused <= window.lasts) {
    if (every <= window.shortest_fault) return {};
    return fail(RefusalCode::kNeverRefutable,
                "{}: '{}' could be confirmed without any check during a fault of phase '{}' that "
                "lasts {}: signal '{}' ({}) runs every {}; make its `every` shorter",
                expectation.position.to_string(), expectation.id, window.name, format_duration(window.shortest_fault),
                signal.name, signal.position.to_string(), format_duration(every));
  }
  return fail(RefusalCode::kNeverRefutable,
              "{}: '{}' could never be refuted in phase '{}', which lasts {}: signal '{}' ({}) may "
              "take {} to show a failure (every {} + timeout {}){}; make the phase longer, or the "
              "signal's `every` and `timeout` shorter",
              expectation.position.to_string(), expectation.id, window.name, format_duration(window.lasts), signal.name,
              signal.position.to_string(), format_duration(late), format_duration(every),
              format_duration(signal.timeout),
              excused > Nanos{} ? ", and violations of " + format_duration(excused) + " are tolerated" : "");
}

// Rejects an expectation on net.reachable if a fault is too short for it: it is 0 only after a second without probes.
Status check_reachability(const Expectation& expectation, const ExpectedWindow& window) {
  constexpr Nanos kResolution = std::chrono::seconds(2);
  if (window.shortest_fault >= kResolution || !contains(expectation.condition.signals(), signals::kNetReachable)) {
    return {};
  }
  return fail(RefusalCode::kNeverRefutable,
              "{}: '{}' could miss a fault of phase '{}' that lasts {}: net.reachable shows only "
              "outages of {} or more; use net.loss, or make the fault longer",
              expectation.position.to_string(), expectation.id, window.name, format_duration(window.shortest_fault),
              format_duration(kResolution));
}

}  // namespace

Status check_refutable(const Experiment& experiment, std::span<const PlannedPhase> phases, const Cluster& cluster) {
  for (const Expectation& expectation : experiment.expectations) {
    for (const ExpectedWindow& window : windows_of(experiment, expectation, phases)) {
      ZQ_RETURN_IF_ERROR(check_tolerance(expectation, window));
      ZQ_RETURN_IF_ERROR(check_reachability(expectation, window));
      for (const SignalSpec& signal : cluster.signals)
        ZQ_RETURN_IF_ERROR(check_pace(expectation, window, signal, signal.every));
      for (const ServiceSpec& service : cluster.services) {
        const PlannedClient slowest = std::ranges::min(place_clients(cluster, service), {}, &PlannedClient::rate);
        ZQ_RETURN_IF_ERROR(check_pace(expectation, window, service, request_spacing(slowest)));
      }
    }
  }
  return {};
}

}  // namespace zq
