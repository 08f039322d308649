// Expectations x signals -> verdicts. Pure. Everything it needs comes out of the store, so that a
// recorded run can be judged again.
//
// Series are piecewise constant and are evaluated at every change, never on a grid. Three values:
// a statement is true or false only if it is so whatever the unknown series are. Signals are never
// negative, so an unknown member of sum() or max() can only add; one of count() counts as 0 or 1;
// one of min() lies anywhere from 0 up (with `known` it is left out). A series takes part from its
// first segment on (before that its observer did not know of it; what an observer could not see is
// a segment without a value). An aggregate in which no series takes part is unknown, not 0: silence
// is no evidence. Division by what may be zero is unknown.
//
//   always      over [start, end) of `during`. A violation shorter than `for` is forgiven, one that
//               runs past the end of the phase counts with its part inside.
//   never       always of the opposite.
//   eventually  the earliest t in [start of `during`, start + within] from which the condition
//               holds for `for`. That window does not care where the phase ends: later phases count
//               too, up to the end of the last one. A first success after the bound is still
//               measured.
//   baseline    the value at the last instant of the phase "baseline".
//   within      is evaluated at the start of `during`.
//
// A bound met or missed by less than the clocks' uncertainty is inconclusive: the time of
// `eventually`, the length of a violation against `for`, and a violation that lies wholly that
// close to an edge of its phase. So is a moment no longer than that of which different nodes told
// the begin and the end, like two leaders that may have followed each other.
// So is an `eventually` that came true late, and a violation that lasted longer than `for` forgives,
// but by no more than the time for which a testbed's processes had to wait for a CPU meanwhile
// (signal kCpuWait).
// Where they waited for half of the time or more, nothing that never came true, came late or was
// violated for longer than `for` forgives is refuted.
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
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"

namespace zq {

// When a phase really was.
struct PhaseWindow {
  std::string name;
  MonoTime from;
  MonoTime until;
};

// A bug of a known version of the system that makes an expectation fail in a known way.
struct KnownDeviation {
  std::string id;           // where it is recorded
  std::string expectation;  // the one that fails
  Expectation instead;      // what the system does instead, exactly
};

// [select] entries as names of zones and of nodes, for label matchers.
struct SelectedNames {
  std::map<std::string, std::set<std::string>> zones;
  std::map<std::string, std::set<std::string>> nodes;
};

struct JudgeContext {
  std::vector<PhaseWindow> phases;
  std::map<std::string, double> variables;  // replicas, timers (seconds)
  // See SelectedNames.
  std::map<std::string, std::set<std::string>> selected_zones;
  std::map<std::string, std::set<std::string>> selected_nodes;
  // Uncertainty of instants on the controller's clock. A bound that is missed or met by less than
  // this is inconclusive.
  Nanos uncertainty{};
  // Known deviations of the versions that were found. A refuted expectation whose deviation is
  // confirmed becomes kKnownDeviation; one that fails in another way stays refuted.
  std::vector<KnownDeviation> known_deviations;
  // Entries that mean others in a phase, by its name. A statement goes by the phase that it is about.
  std::map<std::string, SelectedNames> selected_in;

  // Returns the context with the selections that hold in the phase.
  [[nodiscard]] JudgeContext in_phase(const std::string& phase) const;
};

// kFound: of an expectation that searches phases. Nothing was predicted, so nothing can fail.
enum class VerdictKind { kConfirmed, kRefuted, kInconclusive, kKnownDeviation, kFound };
[[nodiscard]] std::string_view to_string(VerdictKind kind);

struct Verdict {
  std::string expectation;
  VerdictKind kind = VerdictKind::kInconclusive;
  // What was measured and what was asked, in the unit of the statement: seconds for `eventually`
  // (time until it held; none if it never did), the worst value seen for `always` / `never` (of the
  // comparison that decides, without what `for` forgives; none if nothing is known).
  std::optional<double> measured;
  std::optional<double> bound;
  std::optional<double> margin;  // positive = inside the bound
  std::string unit;              // "s" or ""
  // `eventually`: seconds from the start of `during` to the end of the record. What has not held by
  // then may still have held later.
  std::optional<double> watched;
  std::optional<MonoTime> at;  // the deciding instant
  std::string evidence;        // one sentence for people: the deciding observation, with labels
};

// Three-valued: unknown makes kInconclusive, never kConfirmed.
Verdict judge_expectation(const Expectation& expectation, const JudgeContext& context,
                          std::span<const Series> series);
std::vector<Verdict> judge_all(const Experiment& experiment, const JudgeContext& context,
                               std::span<const Series> series);

// A condition's value at one instant, for steady state and abort conditions: true, false, unknown.
// An error (kNotFound, with its place) only for a variable that the context lacks; a baseline that
// has not been yet is unknown.
Result<std::optional<bool>> evaluate_condition(const Expression& condition,
                                               const JudgeContext& context,
                                               std::span<const Series> series, MonoTime at);

// The series of the user's own signals that the condition asks for and that say nothing at that instant, as
// "shop.ok{node=b1,zone=b}"; the aggregate, if there is none for it.
std::vector<std::string> silent_own_signals(const Expression& condition,
                                            const JudgeContext& context,
                                            std::span<const Series> series, MonoTime at);

// The user's own signals that a condition asks for, with the names of the nodes that watch them for it; "" is the
// controller's machine.
std::set<std::pair<std::string, std::string>> asked_own_signals(const Expression& condition,
                                                                const JudgeContext& context,
                                                                std::span<const Series> series);

// For how long a condition held between two instants, and for how long nobody can say whether it did.
struct TimeHeld {
  Nanos surely{};
  Nanos perhaps{};
  bool to_the_end = false;  // it still did when anybody could last say
};
// Errors as evaluate_condition().
Result<TimeHeld> time_held(const Expression& condition, const JudgeContext& context,
                           std::span<const Series> series, MonoTime from, MonoTime until);

// Whether a testbed's processes waited for a CPU for so long that what was seen between the two instants
// says nothing of the system.
[[nodiscard]] bool was_short_of_cpu(std::span<const Series> series, MonoTime from, MonoTime until);

}  // namespace zq
