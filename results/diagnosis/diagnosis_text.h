// The words and the JSON of a diagnosis, which all reports and `zonequake why` share. Texts are not wrapped or escaped.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "results/diagnosis/diagnosis.h"
#include "results/store/log_mask.h"

namespace zq {

// Returns the kind's code, which is also its topic of `zonequake help`, such as "dead-connection".
[[nodiscard]] std::string_view to_string(CauseKind kind);

struct SuspectText {
  std::string destination;  // "a1:5432" or "db-0:5432"; empty without a peer
  std::string finding;      // "orders on b1 kept waiting on 4 connections to a1:5432 (postgres) ..."
  std::string log;          // "orders.log on b1, 212 times: ..."; may be empty
  std::string remedy;       // "Usual remedy: a socket timeout or keepalive."; empty if the evidence fits none
  std::string library;      // "It uses pgJDBC 42.7.3 through HikariCP 7.1.0."; may be empty
  std::string code;         // the lines of the remedy; may be empty
};

struct ExplainedFailure {
  Diagnosis diagnosis;
  std::string title = {};                  // "Why shop failed without zone a"
  std::vector<SuspectText> suspects = {};  // in the order of the diagnosis
  std::vector<std::string> notes = {};     // that no cause was found, if so; gaps in the samples
  std::string when = {};                   // "without zone a"
  // In order, each with its time since the faults began: {"2.1 s", "app-2 exited"}.
  std::vector<std::pair<std::string, std::string>> story = {};
};

// What a verdict shows: the first suspect and what the scheduler reported, or else the first notes.
struct FailureBrief {
  std::string title;
  std::vector<std::string> lines = {};
  std::string code = {};  // of the remedy, which the last line has
};
// Failures that go back to the same workload share one.
[[nodiscard]] std::vector<FailureBrief> failure_briefs(std::span<const ExplainedFailure> failures);

// Puts the results of diagnose_services() into words. The suspects are the same for each `detail`.
[[nodiscard]] std::vector<ExplainedFailure> explain_failures(const RecordedRun& recorded,
                                                             LogDetail detail = LogDetail::kMasked);

// Returns an item of "report.diagnoses" in results/run.schema.json.
[[nodiscard]] nlohmann::json diagnosis_json(const ExplainedFailure& failure);
[[nodiscard]] nlohmann::json diagnoses_json(std::span<const ExplainedFailure> failures);

}  // namespace zq
