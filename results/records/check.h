// A check answers one question about one subject of a run. The run's verdict follows from the list of its checks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/time.h"
#include "results/records/enum_names.h"
#include "results/verdict/expectations/verdict_codes.h"

namespace zq {

// What is checked. The first four are expectations, by their Temporal operator.
enum class CheckKind { kAlways, kNever, kEventually, kOnce, kInvariant, kService, kWorkload };
[[nodiscard]] inline std::string_view to_string(CheckKind kind) { return enum_name(kind); }

// The name of each but the first ends the check's ID, as in "shop.during-fault".
enum class Question {
  kHolds,        // of an expectation or an invariant
  kDuringFault,  // the service met its objective
  kAfterHeal,
  kWrites,            // the service kept its writes
  kRestarted,         // an instance served again after its restart; the subject is its system, or else its node
  kWhole,             // after the heal, the programs of a node were as before; the subject is "cluster" if all were
  kReadyDuringFault,  // the workload had enough ready instances
  kReadyAfterHeal,
  kCuts,              // each message was lost as planned, and the service served again
  kSuiteDuringFault,  // the user's test suite passed; the subject is "suite"
  kSuiteAfterHeal,
};
[[nodiscard]] inline std::string_view to_string(Question question) { return enum_name(question); }

struct Check {
  std::string expectation = {};  // its ID
  std::string quote = {}, definition = {};
  VerdictKind verdict = VerdictKind::kInconclusive;
  std::string unit = {}, evidence = {}, title = {};
  std::string during = {};  // the expectation's phase; empty if it searches several phases
  std::optional<double> measured = {}, bound = {}, margin = {};
  std::optional<double> watched = {};  // Verdict::watched
  std::optional<std::int64_t> at_mono_ns = {};
  int rules = 0;  // the kJudgeRules that gave this result
  CheckKind kind = CheckKind::kAlways;
  // These three are those of Expectation.
  std::string condition = {}, through = {};
  std::vector<std::string> among = {};
  // The fields of Verdict.
  VerdictCode code = VerdictCode::kNotEvaluated;
  unsigned violations = 0;
  std::optional<double> violated_seconds = {};
  std::vector<std::string> held_in = {};
  std::string failed_in = {}, deviation = {}, deciding_series = {};
  std::string subject = {};  // the name of the service, workload or instance; empty for Question::kHolds
  Question question = Question::kHolds;

  // These tell the judge what can cast doubt on a refutation, and are not stored.
  bool is_of_safety = false;                                     // it is a fact, whatever has caused it
  std::optional<std::pair<MonoTime, MonoTime>> needed_cpu = {};  // a busy machine in this time explains it

  // Returns an undecided check with its ID.
  [[nodiscard]] static Check of(CheckKind kind, const std::string& subject, Question question) {
    return {.expectation = subject + "." + std::string(to_string(question)),
            .kind = kind,
            .subject = subject,
            .question = question};
  }
  // Sets the code, and the verdict that follows from it.
  void decide(VerdictCode by) {
    code = by;
    verdict = info_of(by).kind;
  }

  [[nodiscard]] bool is_confirmed() const { return verdict == VerdictKind::kConfirmed; }
  [[nodiscard]] bool is_refuted() const { return verdict == VerdictKind::kRefuted; }
  [[nodiscard]] bool is_undecided() const { return verdict == VerdictKind::kInconclusive; }
  // Returns whether it is refuted, or would be without a known bug of the system.
  [[nodiscard]] bool did_not_hold() const { return is_refuted() || verdict == VerdictKind::kKnownDeviation; }
  // Returns whether it judges a service or a workload, and not an expectation or invariant.
  [[nodiscard]] bool is_objective() const { return kind >= CheckKind::kService; }
};

}  // namespace zq
