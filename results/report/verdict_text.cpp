#include "results/report/verdict_text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <iterator>
#include <set>

#include "agent/base/text.h"
#include "experiments/format/expression/expression.h"
#include "results/report/run_report.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

constexpr std::int64_t kSameInstant = 500'000'000;  // ns; phase and fault boundaries this close count as simultaneous

// The single comparison of an `always` or `never` expectation.
struct Comparison {
  CompareOp op{};
  std::string unit;       // see unit_of_amounts()
  bool counts = false;    // the signal is a counter since the run's start
  bool is_check = false;  // a health check: 1 = healthy, 0 = unhealthy
};

// Returns nothing if the condition joins several comparisons, as the stored result does not say which one decided.
std::optional<Comparison> comparison_of(const Check& verdict) {
  const bool never = verdict.kind == CheckKind::kNever;
  if (!never && verdict.kind != CheckKind::kAlways) return std::nullopt;
  const auto condition = Expression::parse_condition(verdict.condition, {});
  if (!condition) return std::nullopt;
  const auto* const compared = std::get_if<CompareExpr>(&condition->root().value);
  if (compared == nullptr) return std::nullopt;
  Comparison comparison;
  // Put the comparison's observed value on the left and its limit on the right, as the evaluation of expectations does.
  const auto* observed = std::get_if<AggregateExpr>(&compared->left->value);
  const auto* const right = std::get_if<AggregateExpr>(&compared->right->value);
  const bool turned = observed == nullptr && right != nullptr;
  if (turned) observed = right;
  const CompareOp op = turned ? mirrored(compared->op) : compared->op;
  comparison.op = never ? opposite(op) : op;
  if (observed != nullptr && observed->op != AggregateOp::kCount) {
    comparison.unit = signals::unit_symbol(observed->signal);
    comparison.counts = signals::kWriteFamily.has(observed->signal) && comparison.unit.empty() &&
                        observed->signal != signals::kWriteLost && !signals::is_request_result(observed->signal) &&
                        observed->function == SeriesFunction::kValue;
    comparison.is_check = signals::is_health_check(observed->signal) && observed->op == AggregateOp::kMin;
  }
  return comparison;
}

std::string_view mark_of(VerdictKind verdict) {
  if (verdict == VerdictKind::kConfirmed) return "ok";
  if (verdict == VerdictKind::kRefuted) return "FAIL";
  if (verdict == VerdictKind::kKnownDeviation) return "bug";
  return verdict == VerdictKind::kFound ? "->" : "?";
}

Style style_of_mark(std::string_view mark) {
  if (mark == "ok") return Style::kGood;
  if (mark == "FAIL") return Style::kBad;
  return mark == "->" ? Style::kStrong : Style::kWarning;
}

// Returns whether the phase begins when a fault is healed and no other fault is in force.
bool begins_with_heal(const RunReport& report, const std::string& name) {
  const auto phase = std::ranges::find(report.phases, name, &PhaseRecord::name);
  if (phase == report.phases.end() || !phase->from_mono_ns) return false;
  const std::int64_t from = *phase->from_mono_ns;
  bool ended = false;
  for (const FaultEvidenceRecord& evidence : report.evidence) {
    const std::int64_t until = evidence.reported.until_mono_ns();
    if (std::abs(until - from) < kSameInstant) {
      ended = true;
    } else if (evidence.reported.from_mono_ns() < from + kSameInstant && until > from) {
      return false;
    }
  }
  for (const ProcessRecord& process : report.processes) {
    if (!process.heals || process.step == ProcessRecord::kBoot) continue;
    if (process.planned_mono_ns > from + kSameInstant) return false;
    ended = ended || process.planned_mono_ns > from - kSameInstant;
  }
  return ended;
}

// Returns the start of the fault that a phase refers to: the newest fault in force at the phase's start, else the first
// one during the phase, else the newest one before it.
std::optional<std::int64_t> fault_of(const RunReport& report, const PhaseRecord& phase) {
  const std::int64_t start = *phase.from_mono_ns + kSameInstant;
  std::set<std::int64_t> begins;
  bool is_faulty = false;
  for (const FaultEvidenceRecord& evidence : report.evidence) {
    begins.insert(evidence.reported.from_mono_ns());
    is_faulty = is_faulty || (evidence.reported.from_mono_ns() <= start && evidence.reported.until_mono_ns() > start);
  }
  for (const ProcessRecord& process : report.processes) {
    if (!process.heals) begins.insert(process.planned_mono_ns);
    is_faulty = is_faulty || (process.heals && process.planned_mono_ns > start);
  }
  if (begins.empty()) return report.run.fault_mono_ns;
  const auto next = begins.upper_bound(start);
  const bool comes_in_it = next != begins.end() && (!phase.until_mono_ns || *next < *phase.until_mono_ns);
  const bool is_next = next == begins.begin() || (comes_in_it && !is_faulty);
  return is_next ? *next : *std::prev(next);
}

// Returns the time from the fault's start to the phase's start. It is negative if the fault began during the phase.
Nanos since_fault(const RunReport& report, const std::string& name) {
  const auto phase = std::ranges::find(report.phases, name, &PhaseRecord::name);
  if (phase == report.phases.end() || !phase->from_mono_ns) return {};
  const std::optional<std::int64_t> fault = fault_of(report, *phase);
  if (!fault) return {};
  const std::int64_t after = *phase->from_mono_ns - *fault;
  const bool is_over = phase->until_mono_ns && *phase->until_mono_ns < *fault + kSameInstant;
  return Nanos{std::abs(after) < kSameInstant || is_over ? 0 : after};
}

// Formats the result of `eventually` and `once`. Times count from the fault or the heal, not from the phase's start.
void describe_timing(const RunReport& report, const Check& verdict, VerdictDisplay& display) {
  const bool healed = begins_with_heal(report, verdict.during);
  Nanos before = healed ? Nanos{} : since_fault(report, verdict.during);
  // If the time limit ends before the fault begins, show times from the phase's start instead of the fault's.
  if (verdict.bound && before + from_seconds(*verdict.bound) <= Nanos{0}) before = Nanos{0};
  const auto in_full = [&](double seconds) { return format_duration(before + from_seconds(seconds)); };
  const std::string bound = verdict.bound ? rounded(before + from_seconds(*verdict.bound)) : "";
  if (verdict.bound) display.bound = "at most " + bound;
  if (!verdict.measured) {
    if (display.mark != "?" && verdict.watched) {
      display.measured = fmt::format("not within {}", rounded(before + from_seconds(*verdict.watched)));
      if (verdict.code == VerdictCode::kRelapsed) display.measured = "did not last";
      display.used = 1;
    }
    return;
  }
  const Nanos after = before + from_seconds(*verdict.measured);
  if (verdict.bound > 0.0) {
    display.used = std::clamp(to_seconds(after) / (to_seconds(before) + *verdict.bound), 0.0, 1.0);
  }
  if (after < Nanos{0}) {
    display.measured = rounded(-after) + " before the fault";
    return;
  }
  std::string measured = rounded(after);
  if (verdict.bound && measured == bound && *verdict.measured != *verdict.bound) {
    measured = in_full(*verdict.measured);
    display.bound = "at most " + in_full(*verdict.bound);
  }
  if (after == Nanos{0}) {
    display.measured = "at once";
  } else if (healed) {
    display.measured = measured + " after the heal";
  } else if (*verdict.measured <= 0) {
    display.measured = "within " + measured;  // it already held when its phase began
  } else {
    display.measured = "after " + measured;
  }
}

// Returns how long an expectation's phases lasted, or nothing if they did not run.
std::optional<Nanos> length_of_phase(const RunReport& report, const std::string& during, const std::string& through) {
  const auto first = std::ranges::find(report.phases, during, &PhaseRecord::name);
  const auto last = std::ranges::find(report.phases, through.empty() ? during : through, &PhaseRecord::name);
  if (first == report.phases.end() || last == report.phases.end() || !first->from_mono_ns || !last->until_mono_ns) {
    return std::nullopt;
  }
  return Nanos{*last->until_mono_ns - *first->from_mono_ns};
}

// Formats the result of `always` and `never`.
void describe_amounts(const RunReport& report, const Check& verdict, VerdictDisplay& display) {
  const bool held = display.mark == "ok";
  const bool at_times = held && verdict.violations > 0;
  const auto comparison = comparison_of(verdict);
  // The measured values of an inconclusive expectation cover only the time with data, so they are not shown.
  const bool compared = comparison && verdict.measured && verdict.bound && display.mark != "?";
  const std::string unit = comparison && !comparison->unit.empty() ? " " + comparison->unit : "";
  const auto amount = [&unit](double value) { return short_number(value) + unit; };
  const bool ordered = compared && comparison->op != CompareOp::kEqual && comparison->op != CompareOp::kNotEqual;
  if (verdict.code == VerdictCode::kOverTolerance && verdict.violated_seconds) {
    display.measured = "violated for " + rounded(from_seconds(*verdict.violated_seconds));
    display.bound = plural(verdict.violations, "time");
    return;
  }
  // A counter's value is its total since the run began, so show only by how much it missed the limit.
  if (ordered && !held && comparison->counts) {
    const double excess = *verdict.measured - *verdict.bound;
    display.measured =
        fmt::format("{} too {}", amount(std::max(std::abs(excess), 1.0)),
                    comparison->op == CompareOp::kLess || comparison->op == CompareOp::kLessEqual ? "many" : "few");
    return;
  }
  // A value that stayed exactly at its bound is not worth showing.
  if (ordered && (!held || at_times || *verdict.measured != *verdict.bound) && !(held && comparison->counts)) {
    const bool floor = comparison->op == CompareOp::kGreaterEqual || comparison->op == CompareOp::kGreater;
    const bool strictly = comparison->op == CompareOp::kLess || comparison->op == CompareOp::kGreater;
    const std::string side = floor ? "below" : "above";
    const std::string measured = amount(*verdict.measured), bound = amount(*verdict.bound);
    display.measured = at_times ? fmt::format("{} {} only briefly", side, bound)
                       : held   ? fmt::format("never {} {}", side, measured)
                                : fmt::format("{} to {}", floor ? "down" : "up", measured);
    display.bound = strictly ? fmt::format("{} than {}", floor ? "more" : "less", bound)
                             : fmt::format("at {} {}", floor ? "least" : "most", bound);
    return;
  }
  if (at_times && verdict.violated_seconds > 0.0) {
    display.measured = "except for " + rounded(from_seconds(*verdict.violated_seconds));
  } else if (held) {
    // Show how long the condition was checked.
    const auto lasted = length_of_phase(report, verdict.during, verdict.through);
    display.measured = at_times ? "held with brief gaps" : lasted ? "held for " + rounded(*lasted) : "held throughout";
  } else if (compared && comparison->is_check && *verdict.measured == 0) {
    display.measured = "was unhealthy";
    display.bound = "must stay healthy";
  } else if (compared) {
    display.measured = "was " + amount(*verdict.measured);
    display.bound = (comparison->op == CompareOp::kEqual ? "must stay " : "must never be ") + amount(*verdict.bound);
  } else if (display.mark != "?" && verdict.measured && verdict.bound) {
    // The stored result has both numbers of the comparison that decided it, but not the operator, so show none.
    display.measured = "was " + amount(*verdict.measured);
    display.bound = "limit " + amount(*verdict.bound);
  } else if (display.mark != "?") {
    display.measured = "was violated";
  }
}

// Formats the result of a service, whose times count from the start of its stage.
void describe_service_result(const Check& verdict, VerdictDisplay& display) {
  if (!verdict.measured || !verdict.bound) {
    display.measured = display.mark == "ok" ? "held" : display.mark == "?" ? "inconclusive" : "missed its objective";
  } else if (*verdict.measured == 0) {
    display.measured = "no outage";
  } else {
    display.measured = "after " + rounded(from_seconds(*verdict.measured));
    display.bound = "at most " + rounded(from_seconds(*verdict.bound));
    display.used = *verdict.measured / std::max(*verdict.measured, *verdict.bound);
  }
}

std::string found(const Check& verdict) {
  if (!verdict.held_in.empty()) return fmt::format("in {}", fmt::join(verdict.held_in, ", "));
  const bool first_failed = !verdict.among.empty() && verdict.failed_in == verdict.among.front();
  return first_failed ? "in no phase" : "unknown";
}

}  // namespace

VerdictDisplay describe_verdict(const RunReport& report, const Check& verdict) {
  VerdictDisplay display;
  display.mark = mark_of(verdict.verdict);
  display.style = style_of_mark(display.mark);
  display.title = verdict.title.empty() ? verdict.expectation : verdict.title;
  if (display.mark == "->") {
    display.measured = found(verdict);
  } else if (verdict.kind == CheckKind::kInvariant || verdict.question == Question::kWrites ||
             verdict.question == Question::kRestarted || verdict.question == Question::kWhole) {
    display.measured = display.mark == "ok" ? "held" : display.mark == "?" ? "inconclusive" : "violated";
  } else if (verdict.is_objective()) {
    describe_service_result(verdict, display);
  } else if (verdict.unit == "s") {
    describe_timing(report, verdict, display);
  } else {
    describe_amounts(report, verdict, display);
  }
  return display;
}

std::string unit_of_amounts(const Check& verdict) {
  const auto comparison = comparison_of(verdict);
  return comparison ? comparison->unit : "";
}

}  // namespace zq
