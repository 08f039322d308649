// Exports a recorded run as CSV tables.
#pragma once

#include <string>
#include <vector>

#include "results/store/log_mask.h"
#include "results/store/store.h"

namespace zq {

struct CsvFile {
  std::string name;  // "observations.csv"
  std::string text;
};

// Returns RFC 4180 files with a header. Each row begins with the run's id, so files of several runs can be
// concatenated. A time is two columns, NAME_utc (ISO 8601) and NAME_s (seconds since the run's start). An observation
// is a value that was seen from from_s to last_s; an empty value is unknown. Each series label is a column. Returns
// kNotFound if the run does not exist.
Result<std::vector<CsvFile>> render_csv(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);

}  // namespace zq
