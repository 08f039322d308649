#include "results/report/masked_records.h"

#include <algorithm>

#include "agent/api/log_pattern.h"
#include "results/diagnosis/log_clues.h"
#include "results/store/record_sql.h"
#include "results/store/run_copy.h"

namespace zq {
namespace {

void mask_records(RecordedRun& recorded) {
  const LogMask mask(recorded);
  for (LogExcerpt& excerpt : recorded.logs.excerpts) excerpt.lines.clear();
  for (LogPattern& pattern : recorded.logs.patterns) {
    pattern.example = mask.apply(pattern.example);
    pattern.pattern = log_pattern_of(pattern.example);
  }
  for (InstanceEvent& event : recorded.instances.events) mask.apply(event);
  for (FailedRequest& failed : recorded.failed_requests) {
    // The other causes have the client's words. Of a response, a diagnosis needs only the news of a demotion.
    if (failed.cause == FailureCause::kResponse)
      failed.detail = tells_of_demotion(failed.detail) ? mask.apply(failed.detail) : "";
  }
  for (Operation& operation : recorded.operations) operation.error = mask.apply(operation.error);
  for (ServiceWrite& write : recorded.service_writes) {
    write.detail = mask.apply(write.detail);
    write.repeats = mask.apply(write.repeats);
  }
}

bool is_quoted_in(const Diagnosis& diagnosis, const LogPattern& pattern) {
  const auto is_it = [&](const QuotedLog& quote) { return quote.example == pattern.example; };
  return std::ranges::any_of(diagnosis.logs, is_it) ||
         std::ranges::any_of(diagnosis.suspects,
                             [&](const Suspect& suspect) { return suspect.log && is_it(*suspect.log); });
}

template <class Record>
Status replace_records(Store& store, RunId run, const std::vector<Record>& records) {
  return guarded("cannot mask the logs", [&] {
    store.database().exec(fmt::format("DELETE FROM {} WHERE run = {}", RecordTable<Record>::kName, run));
    return insert_atomically("cannot mask the logs", store.database(), run, records);
  });
}

}  // namespace

void withhold_logs(RunReport& report, const ReportModel& model) {
  if (report.log_detail == LogDetail::kWhole) return;
  mask_records(report);
  std::erase_if(report.logs.patterns, [&](const LogPattern& pattern) {
    return std::ranges::none_of(
        model.diagnoses, [&](const ExplainedFailure& failure) { return is_quoted_in(failure.diagnosis, pattern); });
  });
}

Result<Store> masked_copy(const Store& store, RunId run) {
  ZQ_TRY(Store draft, Store::in_memory());
  ZQ_TRY(const RunId id, copy_run(store, run, draft));
  ZQ_TRY(RecordedRun recorded, RecordedRun::load_without_result(draft, id, [](const std::string&) { return false; }));
  mask_records(recorded);
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.logs.excerpts));
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.logs.patterns));
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.instances.events));
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.failed_requests));
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.operations));
  ZQ_RETURN_IF_ERROR(replace_records(draft, id, recorded.service_writes));
  // The free pages of the draft may still have the deleted rows.
  ZQ_TRY(Store copy, Store::in_memory());
  ZQ_RETURN_IF_ERROR(copy_run(draft, id, copy));
  return copy;
}

}  // namespace zq
