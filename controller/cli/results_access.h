// The option --db: its default, and the opening of the results that it names.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "results/report/run_summary.h"
#include "results/store/store.h"

namespace zq {

inline constexpr const char* kDbHelp =
    "SQLite file with the results (default: $ZONEQUAKE_DB, else from zonequake.toml, else zonequake.db)";
// Returns $ZONEQUAKE_DB, else the `db` of zonequake.toml, else zonequake.db in the current directory.
std::string default_db();

// Returns the program path and --db option to use in the follow-up commands that the output suggests.
Invocation own_invocation(const std::string& db);

// Opens the results database and reports (to stderr) runs whose controller died.
Result<Store> open_store(const std::string& path);
// Help text of --db for the commands that only read results.
inline constexpr const char* kResultsHelp =
    "SQLite file with the results, or postgresql://HOST/DATABASE (default: $ZONEQUAKE_DB, else from "
    "zonequake.toml, else zonequake.db)";
// Opens results for reading (see Store::open_to_read()) and reports interrupted runs like open_store(). From a
// PostgreSQL server it fetches only the runs that `wanted` selects (see select_runs()).
Result<Store> open_results(const std::string& db, std::span<const std::string> wanted);
// Lists the runs in a results file or on a server, like Store::runs().
Result<std::vector<RunRecord>> list_runs(const std::string& db, const RunFilter& filter);

// Parses a run number or "last".
Result<RunId> parse_run_id(const Store& store, const std::string& text);

}  // namespace zq
