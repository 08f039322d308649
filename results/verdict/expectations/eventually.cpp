#include "results/verdict/expectations/eventually.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace zq {
namespace {

// An instant from which the expectation may have been met, although the observations do not show it.
struct Possibility {
  MonoTime from;
  VerdictCode code;
  std::string evidence;
};

// The result of searching a timeline for the instant at which the expectation is met, even after its deadline.
struct Search {
  const TruthSpan* success = nullptr;        // the expectation is met from this span's start
  std::optional<Possibility> possible = {};  // the earliest uncertain success
  // The total length and number of the tolerated violations after the expectation was first met.
  Nanos violated{};
  unsigned violations = 0;
};

bool is(const TruthSpan& span, Truth truth) { return span.first.truth == truth; }

// Explains why it is uncertain whether the condition held from span `first` on: a later span is unknown, or is false
// for less than the clock uncertainty.
Possibility doubt_from(const Timeline& timeline, std::size_t first) {
  const auto& spans = timeline.spans();
  const MonoTime from = spans[first].from;
  for (std::size_t i = first; i < spans.size(); ++i) {
    if (is(spans[i], Truth::kUnknown) && !spans[i].first.waiting) {
      return {from, VerdictCode::kNoData, timeline.gap(spans[i])};
    }
  }
  if (spans[first].first.waiting) return {from, VerdictCode::kNoData, timeline.gap(spans[first])};
  return {from, VerdictCode::kClockUncertainty,
          fmt::format("{} from {} on, but the clock uncertainty of {} and the time between queries leave it open "
                      "whether the condition stayed true",
                      timeline.narrator().statement(spans[first].first), timeline.narrator().instant(from),
                      format_duration(timeline.uncertainty()))};
}

Possibility cut_short(const Timeline& timeline, const TruthSpan& span, Nanos held, Nanos needed) {
  return {span.from, VerdictCode::kPhaseTooShort,
          fmt::format("{} from {} on, but only for {} until '{}' ended; it must be observed for {}",
                      timeline.narrator().statement(span.first), timeline.narrator().instant(span.from),
                      format_duration(held), timeline.window().name, format_duration(needed))};
}

// Finds the earliest instant from which the condition holds to the end of the expectation's last phase.
Search search_lasting(const Timeline& timeline, const Expectation& expectation) {
  const auto& spans = timeline.spans();
  const Nanos needed = std::max(expectation.hold, timeline.two_query_periods());
  Search search;
  std::optional<std::size_t> possible;
  std::optional<Nanos> held_briefly;  // how long the condition held, if too briefly to count
  // How long the condition was true, false and uncertain, from the current span to the end of the judged phases.
  Nanos held = -timeline.unconfirmed_end(), violated{}, doubtful{};
  unsigned violations = 0;
  for (std::size_t i = spans.size(); i-- > 0;) {
    const TruthSpan& span = spans[i];
    if (is(span, Truth::kFalse)) {
      const bool certain = !timeline.is_at_edge(span) && !timeline.may_be_empty(span);
      (certain ? violated : doubtful) += span.length();
      doubtful += timeline.unobserved_before(span.from);
      ++violations;
      continue;
    }
    if (!span.first.waiting) (is(span, Truth::kTrue) ? held : doubtful) += span.length();
    // The time before the first answer to a query does not by itself show that the condition began to hold.
    if (span.first.waiting && i + 1 < spans.size() && possible != i + 1) continue;
    const Nanos tolerated = expectation.tolerate.of(timeline.window().until - span.from);
    const Nanos blur = violated > Nanos{} && tolerated > Nanos{} ? timeline.uncertainty() : Nanos{};
    if (violated > tolerated + blur) continue;
    const bool unbroken = is(span, Truth::kTrue) && violated + doubtful + blur <= tolerated;
    if (unbroken && held >= needed) {
      search = {&span, std::nullopt, violated, violations};
    } else if (span.first.waiting && held_briefly) {
      continue;
    }
    possible = i;
    held_briefly.reset();
    if (unbroken && held < needed) held_briefly = std::max(held, Nanos{});
  }
  // The length of a violation that outlasts the judged phases is unknown, so `tolerate` cannot cover it.
  if (const TruthSpan* const open = timeline.open_violation(); open != nullptr && possible) {
    return {.possible =
                Possibility{spans[*possible].from, VerdictCode::kPhaseTooShort,
                            "the condition was still violated at the last observation: " + timeline.violation(*open)}};
  }
  if (!possible || search.success == &spans[*possible]) return search;
  search.possible =
      held_briefly ? cut_short(timeline, spans[*possible], *held_briefly, needed) : doubt_from(timeline, *possible);
  return search;
}

// Finds the first instant at which the condition, having been false, stays true for the expectation's `for` duration.
Search search_transient(const Timeline& timeline, const Expectation& expectation) {
  const auto& spans = timeline.spans();
  const auto lasts = [&](Nanos length) { return reach(length, expectation.hold, timeline.uncertainty()); };
  Search search;
  const Truth before = timeline.truth_before();
  Truth was_false = Truth::kUnknown;
  if (before != Truth::kUnknown) was_false = before == Truth::kFalse ? Truth::kTrue : Truth::kFalse;
  for (std::size_t i = 0; i < spans.size() && search.success == nullptr; ++i) {
    const TruthSpan& span = spans[i];
    if (is(span, Truth::kFalse)) {
      was_false = Truth::kTrue;
      continue;
    }
    const auto next_false = std::find_if(spans.begin() + static_cast<std::ptrdiff_t>(i), spans.end(),
                                         [](const TruthSpan& candidate) { return is(candidate, Truth::kFalse); });
    if (span.first.waiting && next_false != spans.end() && &*next_false == &spans[i + 1]) continue;
    if (is(span, Truth::kUnknown) && !span.first.waiting) {
      was_false = std::max(was_false, Truth::kUnknown);
    }
    const bool shown =
        is(span, Truth::kTrue) && lasts(span.length()) == Reach::kReached && !timeline.may_be_empty(span);
    if (shown && was_false == Truth::kTrue) {
      search.success = &span;
    } else if (search.possible || was_false == Truth::kFalse) {
      continue;
    } else if (shown) {
      search.possible = {
          span.from, VerdictCode::kNoData,
          fmt::format("{} from {} on, but 'once' requires a change from false to true, and no earlier query showed the "
                      "condition to be false",
                      timeline.narrator().statement(span.first), timeline.narrator().instant(span.from))};
    } else if (is(span, Truth::kTrue) && i + 1 == spans.size()) {
      search.possible = cut_short(timeline, span, span.length(), expectation.hold);
    } else if (next_false == spans.end() || lasts(next_false->from - span.from) != Reach::kBelow) {
      search.possible = doubt_from(timeline, i);
    }
  }
  return search;
}

// Judges an expectation by comparing the instant at which it was met with its deadline (`within`).
class DeadlineJudge {
 public:
  DeadlineJudge(const Timeline& timeline, const Expectation& expectation, Nanos within)
      : timeline_(timeline),
        narrator_(timeline.narrator()),
        window_(timeline.window()),
        expectation_(expectation),
        is_once_(expectation.temporal == Temporal::kOnce),
        deadline_(window_.from + within),
        bound_(format_duration(within)),
        search_(is_once_ ? search_transient(timeline, expectation) : search_lasting(timeline, expectation)) {}

  Verdict judge() && {
    verdict_.unit = "s";
    verdict_.bound = to_seconds(deadline_ - window_.from);
    verdict_.watched = to_seconds(window_.until - window_.from);
    if (const TruthSpan* const success = search_.success) {
      verdict_.at = success->from;
      verdict_.measured = to_seconds(success->from - window_.from);
      verdict_.margin = to_seconds(deadline_ - success->from);
      verdict_.violated_seconds = to_seconds(search_.violated);
      verdict_.violations = search_.violations;
      verdict_.deciding_series = narrator_.deciding_series(success->first);
    }
    if (!confirm() && !doubt()) refute();
    return std::move(verdict_);
  }

 private:
  // Sets the verdict and returns true if the condition was met in time, or within the clock uncertainty of the bound.
  bool confirm() {
    if (search_.success == nullptr) return false;
    const Nanos margin = deadline_ - search_.success->from;
    const Nanos blur = timeline_.uncertainty();
    if (margin > -blur && margin < blur) {
      decide(verdict_, VerdictCode::kClockUncertainty,
             fmt::format("{}; the clocks cannot show if that met the bound of {} (uncertainty {})", success_text(),
                         bound_, format_duration(blur)));
      return true;
    }
    if (margin < Nanos{}) return false;
    decide(verdict_, VerdictCode::kHeld,
           fmt::format("{}, {} before the bound of {}: {}", success_text(), format_duration(margin), bound_,
                       narrator_.cause(search_.success->first)));
    return true;
  }

  // Returns whether the expectation may have been met in time or could not be tested, and if so sets the verdict.
  bool doubt() {
    const auto& possible = search_.possible;
    if (possible && (possible->from <= deadline_ || possible->from - deadline_ < timeline_.uncertainty())) {
      decide(verdict_, possible->code,
             search_.success == nullptr
                 ? possible->evidence
                 : fmt::format("{}, after the bound of {}; but {}", success_text(), bound_, possible->evidence));
    } else if (const auto seen = first_seen(); seen && *seen - timeline_.unobserved_before(*seen) <= deadline_) {
      decide(verdict_, VerdictCode::kNoData,
             fmt::format("the condition was first observed at {}, but no query since the bound of "
                         "{} showed that it was false, so it may have held in time; poll more often",
                         narrator_.instant(*seen), bound_));
    } else if (window_.until < deadline_) {
      decide(verdict_, VerdictCode::kPhaseTooShort,
             fmt::format("phase '{}' ended at {}, before the bound of {} (`within`)", window_.name,
                         narrator_.instant(window_.until), bound_));
    } else {
      return false;
    }
    return true;
  }

  // Returns the earliest instant from which the expectation is met, or may be.
  [[nodiscard]] std::optional<MonoTime> first_seen() const {
    if (search_.possible) return search_.possible->from;
    return search_.success != nullptr ? std::optional(search_.success->from) : std::nullopt;
  }

  void refute() {
    if (is_once_ && timeline_.truth_before() == Truth::kTrue && first_violation(window_.from, deadline_) == nullptr) {
      return decide(verdict_, VerdictCode::kAlreadyTrue,
                    fmt::format("'{}' was already true before phase '{}', and never false in its first {}",
                                expectation_.condition.text(), window_.name, bound_));
    }
    const TruthSpan* const success = search_.success;
    const TruthSpan* const held = is_once_ ? nullptr : last_hold_within_bound();
    if (held != nullptr) return refute_relapse(*held);
    verdict_.at = deadline_;
    if (success != nullptr) {
      decide(verdict_, VerdictCode::kLate,
             fmt::format("{}, {} after the bound of {}: {}", success_text(), format_duration(success->from - deadline_),
                         bound_, narrator_.cause(success->first)));
    } else if (search_.possible && search_.possible->code == VerdictCode::kPhaseTooShort) {
      verdict_.measured = to_seconds(search_.possible->from - window_.from);
      decide(verdict_, VerdictCode::kLate,
             fmt::format("the condition held only after its time limit of {}: {}", bound_, search_.possible->evidence));
    } else {
      decide(verdict_, VerdictCode::kNeverHeld, never_held());
    }
    const MonoTime until = success != nullptr ? success->from : window_.until;
    CpuWait wait{timeline_.cpu_wait(window_.from, until), until - window_.from};
    if (success != nullptr) wait.excess = until - deadline_;
    doubt_if_busy(verdict_, wait);
  }

  // Refutes an `eventually` whose condition held by its deadline, but not until the end of the judged phases.
  void refute_relapse(const TruthSpan& held) {
    const TruthSpan& relapse = *first_violation(held.until, window_.until);
    verdict_.at = relapse.from;
    verdict_.deciding_series = narrator_.deciding_series(relapse.first);
    std::string evidence =
        fmt::format("the condition held {}, but then {}", timeline_.stretch(held), timeline_.violation(relapse));
    if (search_.success != nullptr) {
      evidence += fmt::format("; it held to the end only from {}, after the bound of {} (`within`)",
                              narrator_.instant(search_.success->from), bound_);
    }
    decide(verdict_, VerdictCode::kRelapsed, std::move(evidence));
    Nanos violated{}, waited{};
    for (const TruthSpan& span : timeline_.spans()) {
      if (span.from < held.until || !is(span, Truth::kFalse)) continue;
      violated += span.length();
      waited += std::min(timeline_.cpu_wait(span.from, span.until), span.length());
    }
    const Nanos tolerated = expectation_.tolerate.of(window_.until - held.from);
    doubt_if_busy(verdict_, {waited, violated, violated - tolerated});
  }

  // Returns the last time span in which the condition held that begins by the deadline, if a violation follows it. A
  // span at the phase's very start may be left over from before it, and counts only if it outlasts the deadline.
  [[nodiscard]] const TruthSpan* last_hold_within_bound() const {
    const TruthSpan* last = nullptr;
    for (const TruthSpan& span : timeline_.spans()) {
      if (span.from > deadline_) break;
      const bool lingers = span.from == window_.from && span.until <= deadline_;
      if (is(span, Truth::kTrue) && !lingers) last = &span;
    }
    return last != nullptr && first_violation(last->until, window_.until) != nullptr ? last : nullptr;
  }

  // Returns the first false span that begins in [from, until], or null.
  [[nodiscard]] const TruthSpan* first_violation(MonoTime from, MonoTime until) const {
    for (const TruthSpan& span : timeline_.spans()) {
      if (span.from >= from && span.from <= until && is(span, Truth::kFalse)) return &span;
    }
    return nullptr;
  }

  [[nodiscard]] std::string never_held() {
    std::string text = fmt::format("the condition {} the end of '{}', at {}; its time limit was {}",
                                   is_once_ ? fmt::format("did not become true{} by", for_hold()) : "did not hold at",
                                   window_.name, narrator_.instant(window_.until), bound_);
    const TruthSpan* last = nullptr;
    const Evaluation* nearest = nullptr;
    for (const TruthSpan& span : timeline_.spans()) {
      if (!is(span, Truth::kFalse)) continue;
      last = &span;
      if (nearest == nullptr || span.best.measure->margin > nearest->measure->margin) {
        nearest = &span.best;
      }
    }
    if (nearest == nullptr) return text;
    // Series that have recovered since the closest value are not to blame.
    const Evaluation end = timeline_.at_end_of(*last);
    verdict_.deciding_series = narrator_.deciding_series(end);
    return fmt::format("{}; the closest value was {} at {}; it stayed false because {}", text,
                       narrator_.statement(*nearest), narrator_.instant(nearest->at), narrator_.cause(end));
  }

  // Returns a text like "sum(app.answers) = 3 (expected >= 3) from +12.3s in 'partition'".
  [[nodiscard]] std::string success_text() const {
    std::string text = fmt::format("{} from {} in '{}'{}", narrator_.statement(search_.success->first),
                                   narrator_.instant(search_.success->from), window_.name, is_once_ ? for_hold() : "");
    if (search_.violated <= Nanos{}) return text;
    return fmt::format("{} (except for {}, which is tolerated)", text, format_duration(search_.violated));
  }

  [[nodiscard]] std::string for_hold() const {
    if (expectation_.hold <= Nanos{}) return "";
    return fmt::format(" for {}", format_duration(expectation_.hold));
  }

  const Timeline& timeline_;
  const Narrator& narrator_;
  const PhaseWindow& window_;
  const Expectation& expectation_;
  const bool is_once_;
  const MonoTime deadline_;
  const std::string bound_;
  const Search search_;
  Verdict verdict_;
};

}  // namespace

Verdict judge_bounded(const Timeline& timeline, const Expectation& expectation, Nanos within) {
  return DeadlineJudge(timeline, expectation, within).judge();
}

}  // namespace zq
