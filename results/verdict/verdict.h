// Decides the verdict of a run, when it ends and when it is judged again. The first rule that applies gives it:
//
// 1. aborted, invalid: a finding has that effect. Such a run, or an interrupted one, keeps its stored verdict.
// 2. A run whose record is damaged is not evaluated. It stays failed, or else it is inconclusive.
// 3. failed: a check is refuted; all_checks() lists them. Only safety can be refuted without proven faults.
// 4. inconclusive: a fault is unproven, a check is undecided, there is none, or a finding says so.
// 5. passed.
#pragma once

#include "results/records/digest.h"
#include "results/store/store.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/run_result.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// The reasons for an undecided objective that another try on a less busy machine can remove.
inline constexpr std::array kCodesOfBusyMachine{VerdictCode::kShortOfCpu, VerdictCode::kNotObserved};

struct Judgement {
  RunVerdict verdict = RunVerdict::kInconclusive;
  std::string reason = {};               // why the run did not pass
  std::vector<Check> records = {};       // the expectations, required invariants, services and workloads
  std::string damage = {};               // what the record lacks, if that prevented its evaluation
  std::optional<RunResult> result = {};  // empty if the run was not evaluated
};

// Judges a run that has ended, without side effects. It must have the series of the signals that the expectations, the
// deviations and the result use. `experiment` may differ from the run's own in its expectations.
[[nodiscard]] Judgement judge_run(const RecordedRun& recorded, const Experiment& experiment,
                                  std::span<const KnownDeviation> deviations);

// Applies rule 1 of judge_run(). A run whose store has failed calls it with the findings that it could not record.
void disqualify(Judgement& judgement, const Findings& findings, const Digest& digest);

// Returns a finding if an expectation uses a health check that was never healthy on any node during the baseline.
[[nodiscard]] std::optional<RunFinding> find_unhealthy_checks(const Experiment& experiment,
                                                              std::span<const Series> series,
                                                              const PhaseWindow& baseline);

}  // namespace zq
