// Sums up a series of catalogue experiments by the seven caveats of the DC/OS guide.
#pragma once

#include "controller/campaign/series.h"
#include "experiments/format/experiment/guide.h"
#include "results/report/table.h"

namespace zq {

// Reads guide/guide.toml in data_dir(), and fails like load_guide().
Result<GuideIndex> load_built_in_guide();

// Returns a row for each of `rows`, with the number of runs for each result, and the longest measured time. A run that
// passed with a known deviation or a documented loss of writes is not counted as passed, and an experiment without a
// run counts as not run. Fails if the store does.
Result<Table> overview_table(std::span<const OverviewRow> rows, const RunSeries& series, const Store& store);

}  // namespace zq
