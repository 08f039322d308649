// Recorded runs of sound clusters (recorded/*.json, written by tests/calibration/record), and what a
// misbehaving system would have changed in them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "results/verdict/expectations/judge.h"

namespace zq::test {

struct CalibrationRun {
  Experiment experiment;  // as the catalogue has it today
  JudgeContext context;
  std::vector<Series> series;

  // Throws when recorded/EXPERIMENT.json or the experiment cannot be read.
  static CalibrationRun load(const std::string& experiment);

  // An instant, in seconds after the start of a phase.
  [[nodiscard]] MonoTime at(const std::string& phase, double seconds) const;
  [[nodiscard]] MonoTime end() const { return context.phases.back().until; }
  // Ids of the expectations with this verdict, in the experiment's order.
  [[nodiscard]] std::vector<std::string> with_verdict(VerdictKind kind) const;
};

// Series by a selector of the expression language, "app.answers{zone=cut}". With `begun_in`, only
// those whose first segment lies in that phase or later.
struct Which {
  // NOLINTNEXTLINE(google-explicit-constructor): a selector alone is the usual case
  Which(const char* text, const char* phase = nullptr) : selector(text), begun_in(phase) {}
  std::string selector;
  const char* begun_in;
};

using Change = std::function<void(CalibrationRun&)>;

// Sets the series to `value` from that instant up to the end of the record.
Change becomes(Which which, const char* phase, double seconds, std::optional<double> value);
// Freezes the series at the values that they have at that instant, except unknown ones.
Change stays(Which which, const char* phase, double seconds);
// Delays the beginning of the series by so many seconds; beyond the record's end they never begin.
Change begins_later(Which which, double seconds);
Change never_begins(Which which);
// Adds an instance that answers from then on for each one that answers at that instant.
Change doubles(Which which, const char* phase, double seconds);
// Replaces each instance that answers at that instant by another one, `pause` seconds later.
Change restarts(Which which, const char* phase, double seconds, double pause);

}  // namespace zq::test
