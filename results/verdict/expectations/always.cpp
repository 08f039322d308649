#include "results/verdict/expectations/always.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace zq {
namespace {

class Always {
 public:
  Always(const Timeline& timeline, const Expectation& expectation)
      : timeline_(timeline),
        narrator_(timeline.narrator()),
        length_(timeline.window().until - timeline.window().from),
        tolerated_(expectation.tolerate.of(length_)) {}

  Verdict judge() && {
    for (const TruthSpan& span : timeline_.spans()) {
      if (!span.first.waiting) take(span);
    }
    verdict_.violated_seconds = to_seconds(violated_);
    if (!refute()) confirm_or_doubt();
    if (worst_) {
      verdict_.measured = worst_->measure->measured;
      verdict_.bound = worst_->measure->bound;
      verdict_.margin = worst_->measure->margin;
      if (!verdict_.at) verdict_.at = worst_->at;
    }
    return std::move(verdict_);
  }

 private:
  struct Doubt {
    VerdictCode code;
    MonoTime at;
    std::string evidence;
  };

  void take(const TruthSpan& span) {
    if (span.first.truth == Truth::kTrue) {
      held_ = true;
      note_worst(span);
    } else if (span.first.truth == Truth::kFalse) {
      take_violation(span);
    } else {
      // Only the first doubt is reported, and describing a gap visits every series.
      doubt(span, VerdictCode::kNoData, doubt_ ? "" : timeline_.gap(span));
    }
  }

  void take_violation(const TruthSpan& span) {
    ++verdict_.violations;
    const auto stated = [&] { return fmt::format("{} {}", narrator_.statement(span.first), timeline_.stretch(span)); };
    if (timeline_.may_be_empty(span)) {
      return doubt(span, VerdictCode::kClockUncertainty,
                   stated() +
                       ", but different nodes observed its start and its end, and their timing is too imprecise to "
                       "show that it happened at all");
    }
    if (timeline_.is_at_edge(span)) {
      return doubt(span, VerdictCode::kClockUncertainty,
                   fmt::format("{}, but that is within the clock uncertainty ({}) of the start or end of the phase",
                               stated(), format_duration(timeline_.uncertainty())));
    }
    violations_.push_back(&span);
    violated_ += span.length();
    earlier_ += timeline_.unobserved_before(span.from);
    shorter_ += std::min(timeline_.unobserved_before(span.until), span.length());
  }

  void doubt(const TruthSpan& span, VerdictCode code, std::string evidence) {
    doubtful_ += span.length();
    if (!doubt_) doubt_ = Doubt{code, span.from, std::move(evidence)};
  }

  void note_worst(const TruthSpan& span) {
    if (!span.worst.measure) return;
    if (!worst_ || span.worst.measure->margin < worst_->measure->margin) worst_ = span.worst;
  }

  // Refutes the expectation if the violations exceed the tolerance. Returns whether they do.
  bool refute() {
    const Nanos blur = tolerated_ > Nanos{} ? timeline_.uncertainty() + shorter_ : Nanos{};
    if (violated_ <= tolerated_ + blur) return false;
    for (const TruthSpan* span : violations_) note_worst(*span);
    const TruthSpan& first = *violations_.front();
    verdict_.at = first.from;
    verdict_.deciding_series = narrator_.deciding_series(first.first);
    std::string evidence = timeline_.violation(first);
    if (worst_->measure->margin < first.first.measure->margin) {
      evidence += fmt::format("; at worst, {}, at {}", narrator_.statement(*worst_), narrator_.instant(worst_->at));
    }
    if (tolerated_ > Nanos{}) evidence += fmt::format("; {}", total());
    decide(verdict_, tolerated_ > Nanos{} ? VerdictCode::kOverTolerance : VerdictCode::kViolated, std::move(evidence));
    Nanos waited{};
    for (const TruthSpan* span : violations_) waited += cpu_wait(*span);
    // A CPU shortage can lengthen a violation, so it explains one only if the expectation allows short violations.
    if (tolerated_ > Nanos{}) doubt_if_busy(verdict_, {waited, violated_, violated_ - tolerated_});
    return true;
  }

  [[nodiscard]] Nanos cpu_wait(const TruthSpan& span) const {
    return std::min(timeline_.cpu_wait(span.from, span.until), span.length());
  }

  void confirm_or_doubt() {
    const PhaseWindow& window = timeline_.window();
    const Nanos blur = violated_ > Nanos{} ? timeline_.uncertainty() : Nanos{};
    if (doubt_ && (violated_ + doubtful_ + blur > tolerated_ || !held_)) {
      verdict_.at = doubt_->at;
      return decide(verdict_, doubt_->code, doubt_->evidence);
    }
    if (violated_ + blur > tolerated_ && earlier_ + shorter_ == Nanos{}) {
      return decide(verdict_, VerdictCode::kClockUncertainty,
                    fmt::format("{}, but the clock uncertainty is {}", total(), format_duration(blur)));
    }
    if (violated_ + doubtful_ + earlier_ + blur > tolerated_) {
      return decide(verdict_, VerdictCode::kNoData,
                    fmt::format("{}; because the state between two queries is unknown, the violations' real total "
                                "duration is between {} and {}",
                                total(), format_duration(violated_ - shorter_),
                                format_duration(violated_ + doubtful_ + earlier_)));
    }
    // changes() and increase() never decrease, so this violation would not end and would exceed any `tolerate`.
    if (const TruthSpan* const open = timeline_.open_violation(); open != nullptr && timeline_.counts_events()) {
      verdict_.at = open->from;
      return decide(verdict_, VerdictCode::kPhaseTooShort, "a violation had not ended: " + timeline_.violation(*open));
    }
    if (!held_) {
      return decide(
          verdict_, VerdictCode::kPhaseTooShort,
          fmt::format("phase '{}' ended after {}, before any query made during it had confirmed {}", window.name,
                      format_duration(length_), narrator_.statement(timeline_.spans().front().first)));
    }
    verdict_.deciding_series = narrator_.deciding_series(*worst_);
    std::string evidence =
        fmt::format("{} was the closest to the limit, at {}; the condition held throughout '{}' ({})",
                    narrator_.statement(*worst_), narrator_.instant(worst_->at), window.name, format_duration(length_));
    if (violated_ > Nanos{}) evidence += fmt::format(", except that {}", total());
    decide(verdict_, VerdictCode::kHeld, std::move(evidence));
  }

  [[nodiscard]] std::string violations() const {
    return fmt::format("{} violation{}", verdict_.violations, verdict_.violations == 1 ? "" : "s");
  }

  // Returns a text like "5 violations lasted 11s in total, and 3s is tolerated".
  [[nodiscard]] std::string total() const {
    return fmt::format("{} lasted {} in total, and {} is tolerated", violations(), format_duration(violated_),
                       format_duration(tolerated_));
  }

  const Timeline& timeline_;
  const Narrator& narrator_;
  const Nanos length_;
  const Nanos tolerated_;  // the key `tolerate`

  Verdict verdict_;
  bool held_ = false;                         // the condition was observed to hold at least once
  std::optional<Evaluation> worst_;           // closest to or farthest past the condition's limit
  std::vector<const TruthSpan*> violations_;  // the definite ones
  Nanos violated_{};                          // their total length
  Nanos earlier_{}, shorter_{};               // unseen time between queries, before violations' starts and ends
  std::optional<Doubt> doubt_;                // the first span that may or may not be a violation
  Nanos doubtful_{};                          // total length of the spans that may be violations
};

}  // namespace

Verdict judge_always(const Timeline& timeline, const Expectation& expectation) {
  return Always(timeline, expectation).judge();
}

}  // namespace zq
