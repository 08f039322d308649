// Takes what the user's software has printed or responded out of the records that an output copies. A diagnosis reads
// those texts, so make it first.
#pragma once

#include "results/report/report_model.h"
#include "results/report/run_report.h"

namespace zq {

// Unless the report's `log_detail` is kWhole: removes the lines of excerpts, the bodies of responses and the patterns
// that the model does not quote, and applies LogMask to the other texts.
void withhold_logs(RunReport& report, const ReportModel& model);

// Returns a store in memory with only this run, without the lines of excerpts and the bodies of responses. It keeps all
// patterns, masked, so that the copy can be diagnosed and judged again. Fails like copy_run().
Result<Store> masked_copy(const Store& store, RunId run);

}  // namespace zq
