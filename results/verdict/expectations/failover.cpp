#include "results/verdict/expectations/failover.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "results/verdict/expectations/timeline.h"

namespace zq {
namespace {

constexpr const char* kSchedulerExitMax = "scheduler_exit_max";
constexpr const char* kSchedulerElectionMax = "scheduler_election_max";
constexpr MonoTime kNotSeen = MonoTime::max();

// Returns when the series first changed to the value after the instant, or kNotSeen.
MonoTime first_change_to(double value, const Series& series, MonoTime after) {
  for (const Segment& segment : series.segments) {
    if (segment.from > after && segment.value == value) return segment.from;
  }
  return kNotSeen;
}

// Returns the end of the outage around the instant, or kNotSeen. A slow query may see its start only afterwards.
MonoTime accepts_again(const Series& accepts, MonoTime around) {
  MonoTime back = around;
  for (const Segment& segment : accepts.segments) {
    if (segment.from > around + accepts.stale_after) break;
    if (segment.value != 1.0) back = std::max(back, first_change_to(1, accepts, segment.from));
  }
  return back;
}

// Makes the series 1 in [from, until).
void bridge_outage(Series& accepts, MonoTime from, MonoTime until) {
  for (Segment& segment : accepts.segments) {
    if (segment.from >= from && segment.from < until) segment.value = 1;
  }
}

class FailoverJudge {
 public:
  // The arguments must outlive the object. `context` must have the bounds of a scheduler.
  FailoverJudge(const JudgeContext& context, std::span<const Series> series, const std::set<std::string>& hit,
                const PhaseWindow& phase)
      : context_(context),
        series_(series),
        hit_(hit),
        phase_(phase),
        deadline_(after(kSchedulerElectionMax)),
        led_again_(phase.from) {
    find_exits();
    find_election();
  }

  Verdict judge(const Expectation& expectation, const StatementJudge& judge_plainly) && {
    Verdict strict = judge_plainly(expectation, context_, series_);
    if (causes_.empty()) return strict;
    is_late_ = !is_in_time(led_again_);
    Verdict verdict = strict;
    if (!is_late_ && expectation.within) {
      verdict = judge_plainly(postponed(expectation), context_, series_);
    } else if (!is_late_) {
      verdict = judge_plainly(expectation, context_, without_outages());
      verdict.violations = strict.violations;
      verdict.violated_seconds = strict.violated_seconds;
    }
    verdict.evidence += "; " + describe();
    if (is_late_ && verdict.kind == VerdictKind::kRefuted) doubt_deadline(verdict);
    if (lacks_cause_ && verdict.kind == VerdictKind::kConfirmed) {
      if (strict.kind == VerdictKind::kConfirmed) return strict;
      decide(verdict, VerdictCode::kNoData,
             "a scheduler exited, perhaps because of the fault; add its coordinator to the cluster file; " +
                 strict.evidence);
    }
    return verdict;
  }

 private:
  [[nodiscard]] MonoTime after(const char* bound) const {
    return phase_.from + from_seconds(context_.variables.at(bound));
  }
  [[nodiscard]] bool is_in_time(MonoTime instant) const { return instant <= std::min(deadline_, phase_.until); }
  [[nodiscard]] bool was_set(const Series& series) const { return series.at(phase_.from - Nanos{1}) == 1.0; }
  [[nodiscard]] bool is_hit(const Series& series) const { return hit_.contains(series.labels.at("node")); }

  // Returns whether the series is that signal of a scheduler that exits by design.
  [[nodiscard]] bool is_own(const Series& series, const char* signal) const {
    return series.signal == signal && context_.exits_by_design.contains(label_of(series, "system"));
  }

  [[nodiscard]] bool fault_hits(const char* signal) const {
    return std::ranges::any_of(
        series_, [&](const Series& series) { return series.signal == signal && is_hit(series) && was_set(series); });
  }

  void find_exits() {
    const bool sees_coordinators = std::ranges::count(series_, signals::kCoordinatorServes, &Series::signal) > 0;
    // The leader comes first, because it has one more reason to exit.
    for (const char* const signal : {signals::kSchedulerLeads, signals::kSchedulerUp}) {
      for (const Series& series : series_) {
        if (!is_own(series, signal) || is_hit(series) || !was_set(series)) continue;
        const MonoTime exited = first_change_to(0, series, phase_.from);
        if (exited > std::min(after(kSchedulerExitMax), phase_.until)) continue;
        const bool has_cause = fault_hits(signals::kCoordinatorServes) ||
                               (series.signal == signals::kSchedulerLeads && fault_hits(signals::kMasterLeads));
        const std::string& node = series.labels.at("node");
        if ((!has_cause && sees_coordinators) || !exits_.emplace(node, exited).second) continue;
        lacks_cause_ = lacks_cause_ || !has_cause;
        causes_.push_back(fmt::format("{} exited after {}", node, format_duration(exited - phase_.from)));
      }
    }
  }

  // Returns when the scheduler of the series exited, or else the start of the phase.
  [[nodiscard]] MonoTime exit_of(const Series& series) const {
    const auto found = exits_.find(series.labels.at("node"));
    return found == exits_.end() ? phase_.from : found->second;
  }

  void find_election() {
    bool lost_leader = false;
    MonoTime elected = kNotSeen;
    for (const Series& leads : series_) {
      if (!is_own(leads, signals::kSchedulerLeads)) continue;
      if (!is_hit(leads)) elected = std::min(elected, first_change_to(1, leads, exit_of(leads)));
      if (!was_set(leads)) continue;
      if (is_hit(leads)) causes_.push_back("the fault hit the leader " + leads.labels.at("node"));
      lost_leader = lost_leader || is_hit(leads) || exit_of(leads) > phase_.from;
    }
    if (lost_leader) led_again_ = elected;
  }

  [[nodiscard]] Expectation postponed(Expectation expectation) const {
    const Expression within = *expectation.within;
    const std::string longer = fmt::format("{} + {:.3f}s", within.text(), to_seconds(led_again_ - phase_.from));
    expectation.within = Expression::parse_number(longer, within.position()).value_or(within);
    return expectation;
  }

  // An election affects all schedulers, and the restart of a standby only that standby.
  std::vector<Series> without_outages() {
    std::vector<Series> all(series_.begin(), series_.end());
    for (Series& accepts : all) {
      if (!is_own(accepts, signals::kSchedulerAccepts) || is_hit(accepts)) continue;
      const MonoTime affected = std::max(led_again_, exit_of(accepts));
      if (affected == phase_.from) continue;
      const MonoTime back = accepts_again(accepts, affected);
      // The bound has the polling delay of the leader's query, which is the faster one.
      const Nanos query_period = accepts.stale_after / 3;
      if (back <= phase_.until && is_in_time(back - query_period)) {
        bridge_outage(accepts, phase_.from, back);
      } else {
        is_late_ = true;
      }
    }
    return all;
  }

  [[nodiscard]] std::string describe() const {
    std::string text = fmt::format("the scheduler failed over: {}", fmt::join(causes_, ", "));
    if (led_again_ > phase_.from && led_again_ <= phase_.until)
      text += ", and it had a leader again after " + format_duration(led_again_ - phase_.from);
    if (is_late_) text += "; it was not back within the " + format_duration(deadline_ - phase_.from) + " allowed";
    return text;
  }

  void doubt_deadline(Verdict& verdict) const {
    const auto assumed = context_.assumptions.find(kSchedulerElectionMax);
    if (phase_.until < deadline_) {
      decide(verdict, VerdictCode::kPhaseTooShort, "the phase ended during a failover; " + verdict.evidence);
    } else if (assumed != context_.assumptions.end() && !assumed->second.empty()) {
      decide(verdict, VerdictCode::kAssumption, describe_assumptions(assumed->second) + "; " + verdict.evidence);
    }
  }

  const JudgeContext& context_;
  const std::span<const Series> series_;
  const std::set<std::string>& hit_;  // nodes
  const PhaseWindow& phase_;
  const MonoTime deadline_;
  MonoTime led_again_;                     // the start of the phase if the leader stayed
  std::map<std::string, MonoTime> exits_;  // by node
  std::vector<std::string> causes_;        // for the evidence; empty without a failover
  bool lacks_cause_ = false;               // only a coordinator that the run did not observe can explain an exit
  bool is_late_ = false;                   // a scheduler was not back by the deadline or the end of the phase
};

}  // namespace

Verdict judge_with_failover(const Expectation& expectation, const JudgeContext& context, std::span<const Series> series,
                            const StatementJudge& judge) {
  const PhaseWindow* const phase = find_phase(context, expectation.during);
  if (expectation.allow_failover.empty() || phase == nullptr || !context.variables.contains(kSchedulerExitMax) ||
      !context.variables.contains(kSchedulerElectionMax)) {
    return judge(expectation, context, series);
  }
  JudgeContext there = context.in_phase(expectation.during);
  return FailoverJudge(there, series, there.selected_nodes[expectation.allow_failover], *phase)
      .judge(expectation, judge);
}

}  // namespace zq
