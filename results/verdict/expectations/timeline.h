// The truth of a condition over an expectation's window (the time of the phases it covers). Private to the judge.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/expectations/narrator.h"
#include "results/verdict/expectations/sweep.h"

namespace zq {

// The constructor's arguments must outlive the timeline.
class Timeline {
 public:
  // For a `never` expectation, `compiled` is the negated condition. The judged time window must not be empty.
  Timeline(const CompiledExpression& compiled, std::span<const Series> series, const PhaseWindow& window,
           Nanos uncertainty);

  [[nodiscard]] const PhaseWindow& window() const { return window_; }
  [[nodiscard]] const std::vector<TruthSpan>& spans() const { return spans_; }
  [[nodiscard]] const Narrator& narrator() const { return narrator_; }
  [[nodiscard]] Nanos uncertainty() const { return uncertainty_; }

  // Returns the condition's truth just before the expectation's first phase.
  [[nodiscard]] Truth truth_before() const;
  // Evaluates the condition at the last instant of the span.
  [[nodiscard]] Evaluation at_end_of(const TruthSpan& span) const {
    return evaluation_at(compiled_, span.until - Nanos{1});
  }
  // Returns whether the time span may lie outside of the expectation's phases, given the clocks' uncertainty.
  [[nodiscard]] bool is_at_edge(const TruthSpan& span) const;
  // Returns whether the time span may not have existed: different nodes observed the changes that start and end it,
  // and given their clocks and the time between their queries, the second change may have happened first.
  [[nodiscard]] bool may_be_empty(const TruthSpan& span) const;
  // Returns how much earlier the change that was observed at the instant may have happened: since the start of the
  // last query that saw the old value, but not before the window.
  [[nodiscard]] Nanos unobserved_before(MonoTime instant) const;
  // Returns two polling intervals of the least often polled signal that the condition uses.
  [[nodiscard]] Nanos two_query_periods() const;
  // Returns how long before the end of the judged phases the slowest query gave its last recorded answer.
  [[nodiscard]] Nanos unconfirmed_end() const;
  // Returns the violation that was still going on at the last observation in the judged phases, or null.
  [[nodiscard]] const TruthSpan* open_violation() const;
  // Returns whether the condition uses changes() or increase().
  [[nodiscard]] bool counts_events() const;
  // See waited_for_cpu().
  [[nodiscard]] Nanos cpu_wait(MonoTime from, MonoTime until) const;

  // Describes when a span was, such as "from +1.2s to the end of 'partition' (3s)".
  [[nodiscard]] std::string stretch(const TruthSpan& span) const;
  // Describes a time span in which the condition was false: the comparison, its times, and the change that caused it.
  [[nodiscard]] std::string violation(const TruthSpan& span) const;
  // Describes a time span in which the condition was unknown: the comparison, its times, and the series without data.
  [[nodiscard]] std::string gap(const TruthSpan& span) const;

 private:
  // Returns the condition's series that have a segment that begins at the instant.
  [[nodiscard]] SeriesRefs changed_at(MonoTime instant) const;

  const CompiledExpression& compiled_;
  std::span<const Series> series_;
  const PhaseWindow& window_;
  Nanos uncertainty_;
  Narrator narrator_;
  std::vector<TruthSpan> spans_;
};

// The result of comparing a measured time with a limit when clocks are not exact.
enum class Reach { kBelow, kTooClose, kReached };
// Compares `length` with `limit`, allowing for the clock uncertainty. Every length reaches a limit of zero.
[[nodiscard]] Reach reach(Nanos length, Nanos limit, Nanos uncertainty);

// Sets the verdict's code, the kind that follows from the code, and the evidence.
void decide(Verdict& verdict, VerdictCode code, std::string evidence);
// Leaves a refuted verdict undecided if doubt_by_busy_machine() says so.
void doubt_if_busy(Verdict& verdict, const CpuWait& wait);

}  // namespace zq
