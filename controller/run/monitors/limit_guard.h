// Evaluates the conditions that abort a run during its faults: an experiment's `abort_if` and the guards of a game day.
// It does no I/O; the caller passes the current series at each check.
//
// This folder has the checks that a run repeats while it waits: addresses, members, nodes that join or leave, quorums
// and `abort_if`.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/gameday/gameday.h"
#include "results/verdict/expectations/judge.h"

namespace zq {

class LimitGuard {
 public:
  // Monitors `limits.abort_if`, which must be set. `limits` must outlive this object.
  explicit LimitGuard(const Limits& limits);
  // Monitors a game-day guard, which must outlive this object.
  explicit LimitGuard(const GameDayGuard& guard);

  // Fails with kRefused if the faults must end, because the limit has been exceeded for longer than allowed or cannot
  // be evaluated. Missing data for a user-defined signal counts as exceeding the limit. Other signals may be unknown
  // for at least kUnknownGrace, because short gaps are normal.
  Status check(const JudgeContext& context, std::span<const Series> series, MonoTime now);

  // Returns the time after the fault's start at which the plan's own partitions are certain to trigger this limit,
  // provided the leaders do not change. Returns nothing if that depends on what happens during the run.
  [[nodiscard]] std::optional<Nanos> foresee(const Cluster& cluster, const Plan& plan) const;

  [[nodiscard]] static std::string describe_delay(Nanos foreseen);  // "at once", "after 2s"

  [[nodiscard]] const Expression& condition() const { return condition_; }
  [[nodiscard]] const std::string& title() const { return title_; }  // empty for `abort_if`

  static constexpr Nanos kUnknownGrace = std::chrono::seconds(30);

 private:
  const Expression& condition_;
  const bool beyond_;  // the value of the condition that ends the faults
  const Nanos time_limit_;
  const std::string title_;
  // When the limit was first exceeded, and when the condition became unknown. A healthy check resets both.
  std::optional<MonoTime> beyond_since_, unknown_since_;
};

}  // namespace zq
