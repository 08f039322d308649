// Exports recorded runs as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>
#include <string_view>

#include "results/store/log_mask.h"
#include "results/store/store.h"

namespace zq {

struct RecordedLogs;
struct ReportModel;
struct RunReport;

// Returns a run without its samples and file contents, or kNotFound if it does not exist. With kWhole, it has its logs.
Result<std::string> run_json(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);
// Returns the whole run, including the experiment and cluster files, the plan, network dumps and all samples.
Result<std::string> export_json(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);
// Builds the document of run_json(). With `texts`, it also has the input files, the plan and the network dumps.
[[nodiscard]] nlohmann::json run_document(const RunReport& all, const ReportModel& model, bool texts);
// Returns the keys "log_patterns" and "log_excerpts" of a run, with all their text.
[[nodiscard]] nlohmann::json logs_json(const RecordedLogs& logs);
// Convert a run's identity and verdict to and from JSON. Parsing returns kInput for any other text.
[[nodiscard]] nlohmann::json run_header(const RunRecord& run);
Result<RunRecord> parse_run_header(std::string_view text);
// Returns the runs' headers as a JSON array.
[[nodiscard]] std::string runs_json(std::span<const RunRecord> runs);

}  // namespace zq
