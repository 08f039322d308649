// Stores the short lists of a run's records, each as one JSON document.
#pragma once

#include <vector>

#include "results/records/cuts.h"
#include "results/records/failover.h"
#include "results/records/suite.h"
#include "results/store/store.h"

namespace zq {

Status put_failovers(Store& store, RunId run, std::vector<FailoverRecord> records);
Status put_cuts(Store& store, RunId run, std::vector<MessageCut> records);
Status put_suite_runs(Store& store, RunId run, std::vector<SuiteRun> records);

// Each returns none if the run had none, if it ended early, or if they are damaged.
Result<std::vector<FailoverRecord>> stored_failovers(const Store& store, RunId run);
Result<std::vector<MessageCut>> stored_cuts(const Store& store, RunId run);
Result<std::vector<SuiteRun>> stored_suite_runs(const Store& store, RunId run);

}  // namespace zq
