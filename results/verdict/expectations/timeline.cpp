#include "results/verdict/expectations/timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>
#include <utility>

namespace zq {
namespace {

// Returns the node whose clock timed the series, or an empty string for the controller's clock.
std::string_view clock_of(const Series& series) {
  for (const char* const observer : {"seen_by", "node"}) {
    if (const auto found = series.labels.find(observer); found != series.labels.end()) {
      return found->second;
    }
  }
  return {};
}

std::set<std::string_view> clocks_of(const SeriesRefs& all) {
  std::set<std::string_view> clocks;
  for (const Series* const series : all) clocks.insert(clock_of(*series));
  return clocks;
}

}  // namespace

Timeline::Timeline(const CompiledExpression& compiled, std::span<const Series> series, const PhaseWindow& window,
                   Nanos uncertainty)
    : compiled_(compiled),
      series_(series),
      window_(window),
      uncertainty_(uncertainty),
      narrator_(compiled, window.from),
      spans_(truth_spans(compiled, window.from, window.until, window.from)) {}

Truth Timeline::truth_before() const { return evaluation_at(compiled_, window_.from - Nanos{1}).truth; }

bool Timeline::is_at_edge(const TruthSpan& span) const {
  return span.until - window_.from <= uncertainty_ || window_.until - span.from <= uncertainty_;
}

bool Timeline::may_be_empty(const TruthSpan& span) const {
  if (span.length() > uncertainty_ + unobserved_before(span.until)) return false;
  const auto began = clocks_of(span.changed);
  const auto ended = clocks_of(changed_at(span.until));
  return !began.empty() && !ended.empty() &&
         std::ranges::none_of(began, [&](std::string_view clock) { return ended.contains(clock); });
}

SeriesRefs Timeline::changed_at(MonoTime instant) const {
  const auto span = std::ranges::lower_bound(spans_, instant, {}, &TruthSpan::from);
  if (span != spans_.end() && span->from == instant) return span->changed;
  return series_changed_at(compiled_, instant);
}

Nanos Timeline::unobserved_before(MonoTime instant) const {
  MonoTime earliest = instant;
  for (const Series* const series : changed_at(instant)) {
    const auto next = std::ranges::lower_bound(series->segments, instant, {}, &Segment::from);
    if (next == series->segments.begin()) continue;
    const Segment& before = *std::prev(next);
    if (before.value) earliest = std::min(earliest, before.last - before.took);
  }
  return instant - std::max(earliest, window_.from);
}

Nanos Timeline::two_query_periods() const {
  Nanos longest{};
  for (const CompiledAggregate& aggregate : compiled_.aggregates) {
    for (const Series* const member : aggregate.members) {
      longest = std::max(longest, member->stale_after);
    }
  }
  return longest / 3 * 2;  // a series is stale after 3 polling periods plus a timeout
}

Nanos Timeline::unconfirmed_end() const {
  MonoTime confirmed = window_.until;
  for (const CompiledAggregate& aggregate : compiled_.aggregates) {
    for (const Series* const member : aggregate.members) {
      if (member->at(window_.until - Nanos{1})) {
        confirmed = std::min(confirmed, member->segments.back().last);
      }
    }
  }
  return window_.until - confirmed;
}

const TruthSpan* Timeline::open_violation() const {
  const auto last = std::find_if(spans_.rbegin(), spans_.rend(),
                                 [](const TruthSpan& span) { return span.first.truth != Truth::kUnknown; });
  if (last == spans_.rend() || last->first.truth == Truth::kTrue) return nullptr;
  return is_at_edge(*last) ? nullptr : &*last;
}

bool Timeline::counts_events() const {
  return std::ranges::any_of(compiled_.aggregates, [](const CompiledAggregate& aggregate) {
    return std::get<AggregateExpr>(aggregate.source->value).function != SeriesFunction::kValue;
  });
}

Nanos Timeline::cpu_wait(MonoTime from, MonoTime until) const { return waited_for_cpu(series_, from, until); }

std::string Timeline::stretch(const TruthSpan& span) const {
  const std::string length = format_duration(span.length());
  if (span.from == window_.from && span.until == window_.until) {
    return fmt::format("throughout '{}' ({})", window_.name, length);
  }
  const std::string end =
      span.until == window_.until ? fmt::format("the end of '{}'", window_.name) : narrator_.instant(span.until);
  return fmt::format("from {} to {} ({})", narrator_.instant(span.from), end, length);
}

std::string Timeline::violation(const TruthSpan& span) const {
  return fmt::format("{} {}: {}", narrator_.statement(span.first), stretch(span), narrator_.cause(span.first));
}

std::string Timeline::gap(const TruthSpan& span) const {
  return fmt::format(
      "{} is unknown {}: {}", narrator_.statement(span.first), stretch(span),
      span.first.waiting ? "no query in this phase had been answered yet" : narrator_.why_unknown(span.first));
}

Reach reach(Nanos length, Nanos limit, Nanos uncertainty) {
  if (limit <= Nanos{} || length - limit >= uncertainty) return Reach::kReached;
  return limit - length >= uncertainty ? Reach::kBelow : Reach::kTooClose;
}

void decide(Verdict& verdict, VerdictCode code, std::string evidence) {
  verdict.code = code;
  verdict.kind = info_of(code).kind;
  verdict.evidence = std::move(evidence);
}

void doubt_if_busy(Verdict& verdict, const CpuWait& wait) {
  if (const auto doubt = doubt_by_busy_machine(wait)) decide(verdict, doubt->code, verdict.evidence + doubt->remark);
}

}  // namespace zq
