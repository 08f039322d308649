#include "results/store/logs.h"

#include <fmt/ranges.h>

#include <map>

#include "results/store/record_sql.h"

namespace zq {
namespace {

// Makes later reads find the results of SQL expressions in place of the columns with those names.
void replace_columns(SQLite::Database& database, std::string_view table, const std::map<std::string, std::string>& by) {
  SQLite::Statement names(database, "SELECT name FROM pragma_table_info(?, 'main')");
  bind_all(names, table);
  std::vector<std::string> columns;
  while (names.executeStep()) {
    const std::string name = names.getColumn(0).getString();
    columns.push_back(fmt::format(R"({} "{}")", by.contains(name) ? by.at(name) : "", name));
  }
  database.exec(
      fmt::format("CREATE TEMP VIEW IF NOT EXISTS {0} AS SELECT {1} FROM main.{0}", table, fmt::join(columns, ",")));
}

}  // namespace

Status put_logs(Store& store, RunId run, const RecordedLogs& logs) {
  return insert_atomically("cannot write the logs", store.database(), run, logs.excerpts, logs.patterns);
}

Result<RecordedLogs> recorded_logs(const Store& store, RunId run) {
  return guarded("cannot read the logs", [&]() -> Result<RecordedLogs> {
    RecordedLogs logs;
    ZQ_TRY(logs.excerpts, read_records<LogExcerpt>(store.database(), run));
    ZQ_TRY(logs.patterns, read_records<LogPattern>(store.database(), run));
    return logs;
  });
}

Status hide_logs(Store& store) {
  return guarded("cannot leave out the logs", [&] {
    // SQLite looks for a name in the connection's temporary schema first.
    for (const std::string_view table : {RecordTable<LogExcerpt>::kName, RecordTable<LogPattern>::kName}) {
      store.database().exec(fmt::format("CREATE TEMP VIEW IF NOT EXISTS {0} AS SELECT * FROM main.{0} WHERE 0", table));
    }
    // These quote a program's output or a server's response.
    replace_columns(store.database(), "instance_events", {{"message", "''"}});
    replace_columns(store.database(), RecordTable<FailedRequest>::kName, {{"detail", "''"}});
    replace_columns(store.database(), RecordTable<Operation>::kName, {{"error", "''"}});
    // The verdict needs to know that a value was repeated.
    replace_columns(store.database(), RecordTable<ServiceWrite>::kName,
                    {{"detail", "''"}, {"repeats", "iif(repeats = '', '', 'a value')"}});
    return Status();
  });
}

}  // namespace zq
