// The judge evaluates expectations against signals and returns verdicts. It has no side effects and needs only stored
// data, so a recorded run can be judged again.
//
// Series are piecewise constant and are evaluated at every change, never sampled. The logic is three-valued: a
// condition is true or false only if it has that value for all values of the unknown series. Signals are never
// negative, so an unknown member can only increase sum() or max(), adds 0 or 1 to count(), and can be any value from 0
// up in min(); `known` skips it. A series takes part from its first segment on. Before that its query had not
// discovered it, whereas a failed query is a segment without a value. An aggregate without any series is unknown, not
// 0. Division by a value that may be zero is unknown.
//
// An expectation covers its window: from the start of `during` to the end of `through`, or else of `during`. Only
// answers to queries that began in the window count. The wait for the first of them is not judged.
//
//   always      The condition holds throughout the window. `tolerate` bounds the total of the violations, and
//               of the time without data.
//   never       `always` of the opposite.
//   eventually  From some instant within the bound the condition holds to the end of the window, apart from
//               what `tolerate` allows. That must be observed for at least `for`, and for two polling intervals.
//               The measured time is the earliest such instant, also if it is late. An outage that has not ended
//               with the window is not tolerated, but inconclusive.
//   once        At some instant within the bound the condition, having been false, is true for `for`.
//   baseline    The value at the last instant of the phase "baseline".
//   within      It is evaluated at the start of the window. See also failover.h.
//
// A limit that is met or missed by less than the clock uncertainty is inconclusive. So is a violation that close to an
// edge of the window, or one whose start and end different nodes observed, unless their queries show the order (two
// leaders may have followed each other). If a testbed's processes waited for a CPU (signal kCpuWait), a time that
// exceeds its limit by no more than that wait is inconclusive, as is any excess if they waited for half of the time.
// A missed limit that rests on the assumed default of an option is inconclusive too, unless it is also missed with
// the option's plausible maximum.
//
// This folder evaluates expectations over time series.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/settings.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"
#include "results/records/planned_app.h"
#include "results/verdict/expectations/verdict_codes.h"

namespace zq {

// The actual start and end of a phase.
struct PhaseWindow {
  std::string name;
  MonoTime from;
  MonoTime until;
};

// A bug of a known version of the system that makes an expectation fail in a known way.
struct KnownDeviation {
  std::string id;           // its id in the list of known deviations
  std::string expectation;  // id of the expectation that fails
  Expectation instead;      // the system's actual behaviour
};

// The zones and nodes that each entry of the experiment's [select] table resolves to, for matching series labels.
struct SelectedNames {
  std::map<std::string, std::set<std::string>> zones;
  std::map<std::string, std::set<std::string>> nodes;
};

struct JudgeContext {
  std::vector<PhaseWindow> phases;
  std::map<std::string, double> variables;  // app replica count; time limits in seconds
  // See SelectedNames.
  std::map<std::string, std::set<std::string>> selected_zones;
  std::map<std::string, std::set<std::string>> selected_nodes;
  // Uncertainty of instants on the controller's clock. A bound that is missed or met by less than
  // this is inconclusive.
  Nanos uncertainty{};
  // Known bugs (deviations) of the system versions that the cluster runs. A refuted expectation whose deviation is
  // confirmed becomes kKnownDeviation; one that fails in another way stays refuted.
  std::vector<KnownDeviation> known_deviations;
  // [select] entries that resolve differently in a phase, by its name. An expectation uses those of its `during` phase.
  std::map<std::string, SelectedNames> selected_in;
  // The nodes without which the run went on; see results/verdict/expectations/lost_nodes.h.
  std::set<std::string> lost_nodes = {};
  std::map<std::string, Assumptions> assumptions = {};  // by variable
  std::map<std::string, double> maxima = {};       // `variables` with the plausible maximum of each assumed setting
  std::map<std::string, Expression> lengths = {};  // `lasts`, by phase
  Nanos skipped{};                                 // the time at the start of the window that is not judged
  // The user's workloads. The variable `replicas` has only the canaries, and conditions add what these desire.
  std::vector<PlannedApp> apps = {};
  // Limits the signals of apps and `replicas` to one of `apps`, or with "" to the canaries.
  std::optional<std::string> subject = {};
  std::set<std::string> exits_by_design = {};  // the systems with that promise

  // Returns the context with the zones and nodes that the [select] entries stand for in the phase.
  [[nodiscard]] JudgeContext in_phase(const std::string& phase) const;
};

// The version of the rules, which is stored with each verdict. Raise it when a recorded run can get another verdict.
inline constexpr int kJudgeRules = 6;

struct Verdict {
  std::string expectation;
  VerdictKind kind = VerdictKind::kInconclusive;
  VerdictCode code = VerdictCode::kNotEvaluated;
  // The measured and the required value, in the expectation's unit. For `eventually` and `once`, `measured` is the
  // seconds until the condition held, or empty if it never did. For `always` and `never`, it is the worst value of the
  // deciding comparison outside of excused violations, or empty if there is no data.
  std::optional<double> measured;
  std::optional<double> bound;
  std::optional<double> margin;  // positive = inside the bound
  std::string unit;              // "s" or ""
  // For `eventually` and `once`: the judged phases' length in seconds. The condition may have become true later.
  std::optional<double> watched;
  std::optional<MonoTime> at;  // the deciding instant
  std::string evidence;        // a sentence that describes the deciding observation
  // The first series that the evidence names, as "app.answers{node=b1,zone=b}"; empty if there is none.
  std::string deciding_series = {};
  // The total length and the number of violations, excused or not. For `eventually`, only those after it was met.
  double violated_seconds = 0;
  unsigned violations = 0;
  // For an expectation with `among`: the phases in which it held, and the first in which it did not.
  std::vector<std::string> held_in = {};
  std::string failed_in = {};
  std::string deviation = {};  // id of the system's known bug that explains the verdict
};

// Judges one expectation. Missing data leads to kInconclusive, never to kConfirmed.
Verdict judge_expectation(const Expectation& expectation, const JudgeContext& context, std::span<const Series> series);
// Returns a verdict for each expectation of the experiment, in its order.
std::vector<Verdict> judge_all(const Experiment& experiment, const JudgeContext& context,
                               std::span<const Series> series);

// Evaluates a steady-state or abort condition at one instant. The value is empty if it is unknown, for example before
// the baseline has ended. Returns kNotFound, with the source location, for a variable that is not in the context.
Result<std::optional<bool>> evaluate_condition(const Expression& condition, const JudgeContext& context,
                                               std::span<const Series> series, MonoTime at);

// Returns the series that an aggregate of a condition selects. They point into `series`.
[[nodiscard]] std::vector<const Series*> selected_series(const AggregateExpr& aggregate, const JudgeContext& context,
                                                         std::span<const Series> series);

// Returns the series of user-defined signals that the condition uses and that have no data at that instant, such as
// "shop.ok{node=b1,zone=b}". For an aggregate that matches no series, it returns the aggregate's text.
std::vector<std::string> silent_own_signals(const Expression& condition, const JudgeContext& context,
                                            std::span<const Series> series, MonoTime at);

// Returns the user-defined signals that a condition uses, each paired with a node that polls it. An empty node name
// stands for the controller's machine.
std::set<std::pair<std::string, std::string>> used_own_signals(const Expression& condition, const JudgeContext& context,
                                                               std::span<const Series> series);

// Returns the names of the health checks that expectations use and that were healthy on no node between the two
// instants. Expectations on such a check would pass or fail regardless of the fault.
[[nodiscard]] std::vector<std::string> checks_never_healthy(const Experiment& experiment,
                                                            std::span<const Series> series, MonoTime since,
                                                            MonoTime until);

// How long a condition was true (`surely`) and unknown (`perhaps`) between two instants.
struct TimeHeld {
  Nanos surely{};
  Nanos perhaps{};
  bool to_the_end = false;  // the condition was still true at the last observation
};
// Measures how long a condition held. The errors are those of evaluate_condition().
Result<TimeHeld> time_held(const Expression& condition, const JudgeContext& context, std::span<const Series> series,
                           MonoTime from, MonoTime until);

}  // namespace zq
