// Evaluates an expression at an instant or over a time range. Series are piecewise constant, so the results are exact
// and nothing is sampled. Only segment_end() is used outside of the judge.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/expression/signal.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "results/verdict/expectations/interval.h"

namespace zq {

// The numbers of the comparison that decides a condition. A side that is known only as an interval is represented by
// the end that decides.
struct Measure {
  double measured = 0;
  double bound = 0;
  double margin = 0;  // positive = the comparison holds with that much to spare
  bool exact = true;
};

struct Evaluation {
  Truth truth = Truth::kUnknown;
  std::size_t comparison = 0;      // index of the deciding comparison
  std::optional<Measure> measure;  // empty if the truth is unknown
  MonoTime at{};
  // True if the result is unknown because a series has no answer yet to a query sent in this phase.
  bool waiting = false;
};

// Evaluate a condition or a numeric expression at one instant.
[[nodiscard]] Evaluation evaluation_at(const CompiledExpression& compiled, MonoTime at);
[[nodiscard]] Interval number_at(const CompiledExpression& compiled, MonoTime at);

// Returns the expression's series that have a segment that begins at the instant.
[[nodiscard]] SeriesRefs series_changed_at(const CompiledExpression& compiled, MonoTime at);

// A maximal time range in which a condition has one truth value.
struct TruthSpan {
  MonoTime from;
  MonoTime until;
  Evaluation first;  // at `from`
  Evaluation worst;  // the evaluation closest to or farthest past the limit
  Evaluation best;
  SeriesRefs changed;  // series_changed_at() for `from`

  [[nodiscard]] Nanos length() const { return until - from; }
};

// Returns the spans that make up [from, until), in order. Answers to queries that began before
// `queried_since` do not count: their series is unknown meanwhile, and the spans are `waiting`.
[[nodiscard]] std::vector<TruthSpan> truth_spans(const CompiledExpression& compiled, MonoTime from, MonoTime until,
                                                 MonoTime queried_since = MonoTime::min());

// Returns the first instant at which the segment's value no longer applies: the start of the next segment, or one
// nanosecond after the value became stale.
[[nodiscard]] MonoTime segment_end(const Series& series, std::size_t segment);

}  // namespace zq
