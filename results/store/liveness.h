// Whether the controller of a run that has not ended is still there. Exceptions of SQLite pass through.
#pragma once

#include <SQLiteCpp/SQLiteCpp.h>

#include <cstdint>
#include <optional>

#include "results/store/store.h"

namespace zq {

// When the run's newest event or observation was, in ns of the controller's monotonic clock; nothing if it has none.
// A later judging does not count.
std::optional<std::int64_t> newest_instant(SQLite::Database& database, RunId run);

// Where nobody can see the controller, as that of a container from outside, its silence tells.
bool lacks_controller(SQLite::Database& database, const RunRecord& run);

}  // namespace zq
