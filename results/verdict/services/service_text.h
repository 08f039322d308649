// Words the results of services, for verdicts and all reports.
#pragma once

#include "results/verdict/services/objective.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// Returns the stable name that JSON has, such as "still-failing".
[[nodiscard]] std::string_view to_string(ObjectiveOutcome outcome);

// Returns "recover within 30s, then 99% of requests succeed within 1s".
[[nodiscard]] std::string describe_objective(const PlannedService& service);
// Returns "without zone a", "during the fault" or "after the heal".
[[nodiscard]] std::string name_of_stage(const RecordedRun& recorded, const ServiceStage& stage);
// Returns "38 of 1,200".
[[nodiscard]] std::string describe_failed(RequestCount count);
// Returns a few words for the column "recovered after", such as "no outage", "2.9 s" or "not within 30 s".
[[nodiscard]] std::string describe_recovery(const PlannedService& service, const StageResult& result);
// Returns a sentence without a period: the numbers that decided the stage, and the most frequent of its `examples`.
[[nodiscard]] std::string explain_stage(const PlannedService& service, const StageResult& result,
                                        std::span<const FailedRequest> examples);
// Returns the node's name, or "the controller" if it is empty.
[[nodiscard]] std::string describe_service_client(const std::string& node);

}  // namespace zq
