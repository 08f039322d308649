#include "controller/plan/refutable.h"

#include <algorithm>

#include "agent/base/list.h"
#include "experiments/format/expression/signal.h"

namespace zq {
namespace {

// A violation that `for` forgives even when it lasts for the whole phase refutes nothing.
Status check_forgiveness(const Experiment& experiment, std::span<const PlannedPhase> phases) {
  for (const Expectation& expectation : experiment.expectations) {
    if (expectation.temporal == Temporal::kEventually || expectation.hold <= Nanos{}) continue;
    for (const PlannedPhase& phase : phases) {
      const Nanos lasts = phase.until - phase.from;
      const bool asked =
          phase.name == expectation.during || contains(expectation.among, phase.name);
      if (!asked || expectation.hold < lasts) continue;
      return fail(ErrorCode::kInput,
                  "{}: '{}' could never be refuted: `for` forgives violations shorter than {}, and "
                  "phase '{}' lasts {}",
                  expectation.position.to_string(), expectation.id,
                  format_duration(expectation.hold), phase.name, format_duration(lasts));
    }
  }
  return {};
}

bool asks_for(const Expectation& expectation, const SignalSpec& signal) {
  return !expectation.condition.empty() &&
         std::ranges::any_of(expectation.condition.signals(), [&](const std::string& name) {
           return own_signal(name) == signal.name;
         });
}

// An answer counts until the next one comes, so that one from before a short phase would confirm what is said of it.
Status check_pace(const Experiment& experiment, std::span<const PlannedPhase> phases,
                  std::span<const SignalSpec> signals) {
  for (const Expectation& expectation : experiment.expectations) {
    const bool eventually = expectation.temporal == Temporal::kEventually;
    const auto is_asked = [&](std::size_t i) {
      return i < phases.size() &&
             (phases[i].name == expectation.during || contains(expectation.among, phases[i].name));
    };
    for (std::size_t i = 0; i < phases.size(); ++i) {
      // `eventually` begins with the last answer of the phase before.
      if (!is_asked(i) && !(eventually && i > 0 && is_asked(i + 1))) continue;
      const Nanos lasts = phases[i].until - phases[i].from;
      const Nanos forgiven = eventually ? Nanos{} : expectation.hold;
      for (const SignalSpec& signal : signals) {
        const Nanos late = signal.every + signal.timeout;
        if (late + forgiven <= lasts || !asks_for(expectation, signal)) continue;
        return fail(
            ErrorCode::kInput,
            "{}: '{}' could be confirmed by an answer from before phase '{}', which lasts {}: "
            "signal '{}' ({}) may take {} to show a failure (every {} + timeout {}){}; make the "
            "phase longer, or the signal's `every` and `timeout` shorter",
            expectation.position.to_string(), expectation.id, phases[i].name,
            format_duration(lasts), signal.name, signal.position.to_string(), format_duration(late),
            format_duration(signal.every), format_duration(signal.timeout),
            forgiven > Nanos{} ? ", and `for` forgives " + format_duration(forgiven) : "");
      }
    }
  }
  return {};
}

}  // namespace

Status check_refutable(const Experiment& experiment, std::span<const PlannedPhase> phases,
                       std::span<const SignalSpec> signals) {
  ZQ_CHECK(check_forgiveness(experiment, phases));
  return check_pace(experiment, phases, signals);
}

}  // namespace zq
